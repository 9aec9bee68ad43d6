//! The state of a trip, its indexes, and the mutations that keep them consistent.

mod buyers;
mod counters;
mod deadlines;
mod idempotency;
pub mod invariants;
mod journal;
mod map;
pub(super) mod mutations;
mod occupancy;
mod pages;
mod prefetch;
pub(super) mod registry;
mod terms;
mod view;

pub use journal::Journal;
pub(super) use map::ApplyContext;
pub use map::SeatMap;
pub use pages::{KeptPages, PagesToWrite};
pub use prefetch::Link;
pub use view::{Counts, HoldView, Owner, SeatStory, View};
