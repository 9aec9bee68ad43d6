//! Plans the move of a trip's bookings to other trips. Nothing here changes a trip.
//!
//! `parties.rs` reads who has to move, and `target.rs` copies what is taken on another trip. Both
//! results travel to one node. There `rides.rs` finds each party's ride on each target, and
//! `planner.rs` chooses among them.

mod parties;
mod planner;
mod rides;
mod target;

pub use parties::{Parties, Party, RideTimes, Selection};
pub use planner::{NewPlaces, Unplaced, plan};
pub use target::{Target, TargetState};
