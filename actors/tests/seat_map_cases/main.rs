//! Scenarios for the rules of cluster version 3.

#![allow(clippy::unwrap_used)]

mod channels;
mod commands;
mod encodings;
mod layouts;
mod retries;
mod sale_rules;
mod seating;
#[path = "../seat_map_support/store.rs"]
mod store;
mod trip;
mod updates;
mod waitlist;
