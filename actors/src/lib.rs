//! The replicated state machine: seat maps and the actors that host them.
//!
//! [`seat_map`] is the synchronous, deterministic core, with one trip's state and all sale rules. A
//! [`trip::Trip`] is the virtual actor that owns an active seat map. A [`shard`] is the ractor
//! actor that hosts the trips of one shard, batches their commands into log entries and
//! applies committed entries.

#![warn(missing_docs)]

// Lets unit tests use the builders of the integration tests.
#[cfg(test)]
extern crate self as seatgrid_actors;

mod collections;
pub mod feed;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
pub mod limits;
mod log;
pub mod request;
pub mod seat_map;
pub mod shard;
mod storage;
pub mod telemetry;
mod trips;

pub use log::{clock, entry};
pub use proto::ids;
pub use shard::machine;
#[doc(hidden)]
pub use trips::damaged::left_out_trip;
#[doc(hidden)]
pub use trips::salvage;
pub use trips::{audit, trip, watch};
