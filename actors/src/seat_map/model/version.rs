//! The cluster version, which gates every change to the log format and to apply rules.

use std::fmt;

use proto::ids::Timestamp;

use super::{RetentionLag, retention_time};

/// A set of formats and apply rules. Each log entry states the one under which it is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct ClusterVersion(u32);

impl ClusterVersion {
    /// The formats of release 1e68afa.
    pub const V1: Self = Self(1);
    /// Tagged fields in log entries, commands and snapshots.
    pub const V2: Self = Self(2);
    /// Guaranteed idempotency window, outage credit, trip management and the change feed.
    pub const V3: Self = Self(3);
    /// Stop identity, consent to losses in updates, bounded apply and self-contained changes.
    pub const V4: Self = Self(4);
    /// Holds after a sale was closed.
    pub const V5: Self = Self(5);
    /// A precondition on what names mean, seats that are matched by labels, and trip restores.
    pub const V6: Self = Self(6);
    /// Snapshots record which log positions a restore has lost. Trip restores carry a mapping.
    pub const V7: Self = Self(7);
    /// A command can name the file of its layout. New formats and apply rules go here.
    pub const V8: Self = Self(8);
    /// The highest version that this build supports.
    pub const LATEST: Self = Self::V8;
    /// The version of the previous release, and the lowest at which a shard logs or serves. Every
    /// node of a cluster supports it. Lower versions exist only for replay.
    pub const OLDEST_LIVE: Self = Self::V7;

    /// Returns `None` if this build does not support the version.
    pub fn new(number: u32) -> Option<Self> {
        (Self::V1.0..=Self::LATEST.0).contains(&number).then_some(Self(number))
    }

    /// Whether the rule of a [`gate`](super::gate) applies at this version.
    #[doc(hidden)]
    #[inline]
    pub const fn has(self, gate: Self) -> bool {
        self.0 >= gate.0
    }

    /// The version number.
    pub const fn get(self) -> u32 {
        self.0
    }
}

impl Default for ClusterVersion {
    fn default() -> Self {
        Self::V1
    }
}

impl fmt::Display for ClusterVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Settings that the leader writes into each log entry, so that all replicas apply it alike.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct EntrySettings {
    /// Selects the apply rules.
    pub version: ClusterVersion,
    /// Total time in which the shard could not answer. An increase postpones every live deadline.
    pub outage_ms: u64,
    /// Minimum retention of idempotency records.
    pub idempotency_window_ms: u64,
    pub(crate) retention_lag: RetentionLag,
    /// The cluster may have lost sales, and has not been reopened.
    pub is_closed: bool,
}

impl EntrySettings {
    /// The time by which idempotency records expire, at the log time `at`. It is earlier than `at`
    /// for a while after a long outage or a jump of the clocks.
    #[inline]
    #[must_use]
    pub fn retention_time(&self, at: Timestamp) -> Timestamp {
        retention_time(at, self.retention_lag.lag_ms)
    }
}

impl From<ClusterVersion> for EntrySettings {
    fn from(version: ClusterVersion) -> Self {
        Self { version, ..Self::default() }
    }
}
