//! The state of a trip, its indexes, and the mutations that keep them consistent.

mod buyers;
mod changes;
pub(super) mod channels;
pub(super) mod classes;
mod counters;
mod deadlines;
pub(super) mod demand;
mod displaced;
mod idempotency;
pub mod invariants;
mod journal;
mod listing;
mod map;
mod memory;
pub(super) mod mutations;
mod occupancy;
#[cfg(test)]
mod occupancy_tests;
mod pages;
pub(super) mod pauses;
#[cfg(feature = "mutants")]
mod planted;
mod prefetch;
mod queries;
pub(super) mod registry;
mod report;
pub(super) mod revisions;
mod rewind;
#[cfg(test)]
mod rewind_tests;
mod rides;
mod savepoint;
mod search_keys;
mod spill;
pub(super) mod steps;
mod summary;
pub(super) mod terms;
mod view;
pub(super) mod waitlist;

pub use displaced::DisplacedTotals;
pub use journal::Journal;
pub(super) use map::ApplyContext;
pub use map::SeatMap;
pub(super) use occupancy::Occupancy;
pub use pages::{KeptPages, PagesToWrite};
pub(crate) use prefetch::CountStage;
pub use prefetch::Link;
pub(super) use queries::shown_places;
pub use queries::{HoldDetails, HoldFilter};
pub(crate) use rewind::Rewind;
pub use search_keys::{SearchKey, SearchKeys};
pub use spill::{RetiredIds, SpillStore};
pub use view::{Counts, HoldView, Owner, SeatStory, View};
