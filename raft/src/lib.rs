//! Multi-Raft for Seatgrid: the groups of a node share one write-ahead log and one snapshot store.
//!
//! Payloads are opaque bytes. Each shard replicates a [`Machine`], and consecutive shards may share
//! the log of one group. A [`Replica`] is a shard's handle to the local member of its group, and
//! implements [`ShardLog`].
//!
//! openraft provides consensus. This crate adds log storage
//! ([`wal`]), snapshots ([`snapshot`]) and the peer transport ([`network`]). Disk and network are
//! traits, so that a simulator can replace them.

#![warn(missing_docs)]

pub mod backup;
pub mod config;
mod damage;
pub mod disk;
mod election;
mod error;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
pub mod group;
mod lease;
mod log;
pub mod machine;
pub mod mutant;
pub mod network;
pub mod node;
pub mod quorum;
mod rank;
pub mod runtime;
#[doc(hidden)]
pub mod salvage;
pub mod snapshot;
mod transport;
mod types;
pub mod wal;

pub use config::RaftConfig;
pub use error::{OpenError, Stopped};
pub use group::clocks::QuorumTime;
pub use group::hand_over::HandOverError;
pub use group::membership::{
    FollowerProgress, MembershipError, MembershipStatus, MembershipStep, MembershipTarget,
};
pub use group::shard_log::{Leadership, OnFailure, ProposeError, ShardLog};
pub use group::split::SplitError;
pub use group::stall::Stall;
pub use group::{Replica, ReplicaStatus};
pub use machine::{Committed, Machine, MachineFailed};
pub use node::{RaftNode, ReplicaOrigin};
pub use transport::version::OldestRelease;
