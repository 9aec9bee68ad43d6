//! The Seatgrid server: one node of a cluster.
//!
//! This crate wires together configuration, listeners, gRPC services and telemetry. Seat rules are
//! in `actors` and replication is in `raft`. Start reading at [`Node::start`].

#![warn(missing_docs)]

pub mod audit;
pub mod backup;
mod bundle;
mod call_memory;
pub mod clock;
pub mod config;
mod consensus;
mod control;
mod data_dir;
mod directory;
mod error;
mod faults;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
#[doc(hidden)]
pub mod health;
mod history;
mod keyed_lock;
mod lifecycle;
pub mod memory;
mod metadata;
mod monitoring;
mod net;
mod node;
mod peers;
mod placement;
mod quorum;
mod replication;
mod scrub;
mod security;
mod service;
pub mod shards;
mod share;
pub mod telemetry;
pub mod text_file;
mod wire;

/// Conversions and rules that let simulated nodes act like real ones.
#[doc(hidden)]
pub mod simulation {
    pub use crate::bundle::coordinator;
    pub use crate::control::stop_reservations::awaited as awaited_stops;
    pub use crate::placement::stops::awaited_by_target;
    pub use crate::quorum::{Baseline, Statuses, blockers as quorum_blockers};
    pub use crate::wire::bundle::{dry_run_response, new_bundle, part_response};
    pub use crate::wire::exchange::new_exchange;
    pub use crate::wire::feed::change as feed_change;
    pub use crate::wire::{failure_problem, lost_position, owners, read_problem};
}

#[doc(hidden)]
pub use clock::test_clock::TestClock;
pub use config::membership::MembershipOptions;
pub use config::options::{
    AuditOptions, ClientOptions, DiskOptions, MemoryOptions, RetentionOptions, ScrubOptions,
    StartOptions,
};
pub use config::security::{AuthOptions, TlsMode, TlsOptions};
pub use config::{Config, ConfigError};
pub use control::join::identify_cluster;
pub use directory::initial_voters;
pub use error::StartError;
#[doc(hidden)]
pub use lifecycle::salvage;
pub use lifecycle::signals::shutdown_signal;
pub use lifecycle::unsafe_recovery;
pub use metadata::seed::seed_metadata;
#[doc(hidden)]
pub use net::ports;
pub use node::Node;
pub use security::audit_chain;
