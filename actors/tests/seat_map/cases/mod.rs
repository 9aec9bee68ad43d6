//! Scenarios for the rules of cluster versions 3 and 4.

mod channels;
mod encodings;
mod guards;
mod inventory;
mod retries;
mod sale_rules;
mod seating;
mod stops;
mod trip;
mod updates;
mod vehicle_swaps;
mod waitlist;
