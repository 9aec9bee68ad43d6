//! The state of a trip, its indexes, and the mutations that keep them consistent.

mod buyers;
pub(super) mod channels;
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
mod queries;
pub(super) mod registry;
pub(super) mod revisions;
mod rewind;
#[cfg(test)]
mod rewind_tests;
mod spill;
pub(super) mod terms;
mod view;
mod waitlist;

pub use journal::Journal;
pub(super) use map::ApplyContext;
pub use map::SeatMap;
pub use pages::{KeptPages, PagesToWrite};
pub use prefetch::Link;
pub use queries::{HoldDetails, HoldFilter};
pub(crate) use rewind::Rewind;
pub use spill::{RetiredIds, SpillStore};
pub use view::{Counts, HoldView, Owner, SeatStory, View};
