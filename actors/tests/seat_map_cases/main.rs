//! Scenarios for the rules of cluster versions 3 and 4.

#![allow(clippy::unwrap_used)]

mod channels;
mod commands;
mod encodings;
mod guards;
mod inventory;
mod layouts;
mod retries;
mod sale_rules;
mod seating;
mod stops;
#[path = "../seat_map_support/store.rs"]
mod store;
mod trip;
mod updates;
mod vehicle_swaps;
mod waitlist;
