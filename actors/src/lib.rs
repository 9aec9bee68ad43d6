//! What decides: the seat map of every trip, and the actors around it.
//!
//! [`seat_map`] is the pure core: one trip's state and every rule about seats, synchronous and
//! deterministic. Around it stands a thin shell on ractor: a [`trip::Trip`] is the virtual actor that
//! owns one seat map while the trip is active; a [`shard`] is the ractor actor that hosts the trips of
//! one Raft group, packs their commands into log entries and applies what the log brings back.

#![warn(missing_docs)]

mod collections;
mod deprecated;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
pub mod limits;
mod log;
pub mod request;
pub mod seat_map;
pub mod shard;
pub mod telemetry;
mod trips;

#[expect(deprecated)]
pub use deprecated::{ask, line, measures};
pub use log::{clock, entry, machine};
pub use proto::ids;
pub use trips::{audit, trip, watch};
