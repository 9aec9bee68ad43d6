//! Finds places for holds, bookings and blocks in another layout. `planner.rs` has the order of
//! the rules. Updates and restores both use it.

pub(super) mod companions;
pub(super) mod occupants;
pub(super) mod party;
pub(super) mod placement;
mod planner;
mod remaining;
pub(super) mod split;
pub(super) mod units;

pub(super) use planner::place_all;
