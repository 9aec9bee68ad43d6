//! The runtime and the snapshot schedule of the local Raft replicas.

pub(crate) mod membership;
pub(crate) mod snapshots;
pub(crate) mod threads;
