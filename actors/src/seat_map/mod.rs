//! The deterministic state machine of one trip.
//!
//! [`SeatMap::apply`] takes a log time, a log position and a command, and returns an [`Outcome`].
//! Replicas that apply the same log reach the same outcomes and the same [`SeatMap::digest`]. This
//! module uses no async code, clock, I/O or randomness.
//!
//! # Layers
//! Each layer imports only those below it; a test checks this.
//!
//! | Folder | Contents |
//! |---|---|
//! | `commands`, `codec` | Sale rules; snapshots of the state, and the public encoders and decoders |
//! | `state` | Occupancy, holds, deadlines, idempotency records, the waitlist |
//! | `encoding` | Encodings and fingerprints of model types |
//! | `prepare` | Size checks and the ranking of seats, before a command is logged |
//! | `matching`, `progress` | Which seats of two layouts are the same; how far a trip has come |
//! | `hashes` | Derived command ids, names ids, layout hashes |
//! | `model` | Commands, replies, refusals, layouts, rules |
//!
//! # Idempotency
//! A retry with the same id and body gets the first outcome, including a logged refusal. A refusal
//! by [`SeatMap::check`] is not recorded. Clients keep the id while the outcome is unknown, and use
//! a new one after a refusal.
//!
//! # Time
//! `apply` first expires the holds that are due at the command's log time, whether or not an
//! `Expire` command was proposed for them.
//! Freed places go to displaced bookings and then to the waitlist, before the command runs.

pub mod codec;
mod commands;
#[cfg(test)]
mod cost_tests;
mod encoding;
mod hashes;
mod matching;
mod model;
mod prepare;
mod progress;
#[doc(hidden)]
pub mod restore;
mod state;

pub use crate::collections::InlineVec;
pub(crate) use commands::Boarding;
pub use commands::{
    AllocationChange, ClassChange, Departures, KeptBooking, Move, NameMapping, Retiming,
    UnitChange, UpdatePreview, WaitlistChange,
};
pub use commands::{Availability, Availability as WholeTripAvailability, ClassStatus};
#[doc(hidden)]
pub use commands::{ClassPlaces, Enquiry, EnquiryAnswer, SaleStatus, Summary, ZonePlaces};
#[doc(hidden)]
pub use commands::{Departure, DepartureQuery, rebook};
pub use hashes::derived_id;
pub use model::*;
pub use progress::Progress;
pub(crate) use state::CountStage;
pub(crate) use state::Rewind;
pub use state::{
    Counts, DisplacedTotals, HoldDetails, HoldFilter, HoldView, Journal, KeptPages, Link, Owner,
    PagesToWrite, RetiredIds, SeatMap, SeatStory, SpillStore, View, invariants,
};
#[doc(hidden)]
pub use state::{SearchKey, SearchKeys};
