//! How far a shard has come in its log.

use crate::ids::{LogPosition, Timestamp};
use crate::log::history::{History, LostPositions};
use crate::log::outage::GapTotals;
use crate::seat_map::{ClusterVersion, EntrySettings};

/// What the applied entries say about the shard as a whole. Only applying an entry, loading a
/// snapshot and an offline restore change it.
pub(super) struct Progress {
    /// The active cluster version. It never decreases.
    pub(super) version: ClusterVersion,
    /// The newest entry that the state includes. After a restore, older ones are replayed, because
    /// trip records can be older than the rest of their snapshot.
    pub(super) applied: Applied,
    /// The history of that entry.
    pub(super) history: History,
    /// The last entry that was applied, or replayed after a snapshot was loaded.
    pub(super) replayed_index: u64,
    /// One range for each restore or unsafe recovery.
    pub(super) lost_positions: Vec<LostPositions>,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Applied {
    pub(super) index: u64,
    pub(super) at: Timestamp,
    pub(super) gaps: GapTotals,
}

impl Progress {
    pub(super) fn new() -> Self {
        Self {
            version: ClusterVersion::V1,
            applied: Applied::default(),
            history: History::default(),
            replayed_index: 0,
            lost_positions: Vec::new(),
        }
    }

    /// The position up to which every trip includes the log.
    pub(super) fn included_position(&self) -> LogPosition {
        // The trips of a snapshot can be older than `applied`, until the replay has got there.
        if self.replayed_index < self.applied.index {
            return LogPosition::default();
        }
        self.history.last_position(self.applied.index)
    }

    /// The settings for reading a trip between two entries, under the rules of `version`.
    pub(super) fn read_settings(&self, version: ClusterVersion) -> EntrySettings {
        EntrySettings { retention_lag: self.applied.gaps.retention_lag, ..version.into() }
    }

    /// The position of the newest entry that this replica has seen applied.
    pub(super) fn newest_position(&self) -> LogPosition {
        self.history.last_position(self.applied.index.max(self.replayed_index))
    }

    /// Whether a restore or unsafe recovery has lost the command at `position`.
    pub(super) fn has_lost(&self, position: LogPosition) -> bool {
        self.lost_positions.iter().any(|range| range.contains(position))
    }
}
