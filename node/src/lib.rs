//! The Seatgrid server: one node of a cluster.
//!
//! This crate wires together configuration, listeners, gRPC services and telemetry. Seat rules are
//! in `actors` and replication is in `raft`. Start reading at [`Node::start`].

#![warn(missing_docs)]

mod admin;
pub mod clock;
pub mod config;
mod connection;
mod detours;
mod drain;
mod faults;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod identity;
mod node;
#[doc(hidden)]
pub mod ports;
mod service;
pub mod shards;
mod snapshots;
mod status;
mod stop;
mod supervisor;
pub mod telemetry;
pub mod text_file;
mod threads;
mod traffic;
mod wire;

/// Error conversions that let simulated nodes reply like real ones.
#[doc(hidden)]
pub mod simulation {
    pub use crate::wire::{failure_problem, read_problem};
}

pub use config::{Config, ConfigError};
pub use node::{Node, StartError};
pub use stop::told_to_stop;
