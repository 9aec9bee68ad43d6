//! Seatgrid's memory: many Raft groups on one node, one write-ahead log, one snapshot store.
//!
//! This crate carries opaque bytes and knows nothing of seats. A [`machine::Machine`] is what a shard
//! replicates; a [`group::Replica`] is one replica of it, seen by others as a [`ShardLog`]. Consensus is openraft's;
//! the log on disk ([`wal`]), the snapshots ([`snapshot`]) and the network between replicas
//! ([`network`]) are ours. Disk and network stand behind traits, so that a simulator can replace them.

#![warn(missing_docs)]

pub mod config;
mod deprecated;
pub mod disk;
mod election;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
pub mod group;
mod log;
pub mod machine;
pub mod mutant;
pub mod network;
pub mod node;
pub mod runtime;
pub mod snapshot;
mod types;
pub mod wal;

pub use config::RaftConfig;
pub use group::shard_log::{Leadership, OnFailure, ProposeError, ShardLog, Stopped};
pub use group::{Replica, ReplicaStatus};
pub use machine::{Committed, Machine, MachineFailed};
pub use node::{OpenError, RaftNode};
