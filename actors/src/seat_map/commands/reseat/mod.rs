//! Finds places for holds, bookings and blocks in another layout, for updates and restores.
//!
//! Start with `attempts.rs`, which decides who loses if there is too little room. `planner.rs`
//! decides who keeps their places, and `party.rs` which seats the others get. `journey.rs`
//! and `past.rs` have the rules for a trip that has departed.

mod attempts;
pub(super) mod companions;
pub(super) mod journey;
pub(super) mod occupants;
pub(super) mod party;
mod past;
pub(super) mod placement;
mod planner;
mod remaining;
pub(super) mod split;
pub(super) mod units;

pub(super) use attempts::place_all;
