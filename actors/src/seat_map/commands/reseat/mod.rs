//! Finds places for holds, bookings and blocks in another layout, for updates and restores.
//!
//! Start with `with_rides.rs`, which decides who lacks a place if there is too little room.
//! `planner.rs` decides who keeps their places, and `party.rs` which seats the others get.
//! `carried.rs` takes over the bookings that these cannot place as a whole. `journey.rs` and
//! `past.rs` have the rules for a trip that has departed. `attempts.rs` replays the updates from
//! before cluster version 8.

mod attempts;
mod berths;
pub(super) mod carried;
pub(super) mod companions;
pub(super) mod journey;
mod new_legs;
pub(super) mod occupants;
pub(super) mod party;
mod past;
pub(super) mod placement;
mod planner;
mod remaining;
pub(super) mod split;
pub(super) mod units;
pub(super) mod with_rides;

pub(super) use attempts::place_all;
