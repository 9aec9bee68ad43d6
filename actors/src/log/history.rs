//! Keeps the positions and feed offsets of a new history apart from those of a lost one.
//!
//! After a restore or unsafe recovery, the leader writes the new history id into each entry, with a
//! number that is added to the entry's index to form log positions, and thus fences.

use crate::ids::{LogIndex, LogPosition, Timestamp};

/// Indexes that are skipped whatever the clock says.
const MIN_SKIP: u64 = 1 << 30;

/// Further indexes per lost millisecond: more than a shard sustains. The skip grows with time, so a
/// second restore of one backup also passes the positions of the first.
const SKIP_PER_MS: u64 = 16;

/// After this much lost time (six days) the skip grows more slowly, because JSON clients need
/// positions below 2^53.
const FULL_RATE_MS: u64 = 1 << 29;
const MS_PER_SLOW_SKIP: u64 = 16;

/// The lost time of a shard that was created again without any entry: two years.
const MAX_LOST_MS: u64 = 1 << 36;

/// History ids are Unix milliseconds, and no shard averages more changes per millisecond.
const OFFSETS_PER_MS: u64 = 1_000;

/// The history of an entry. Both fields are 0 in the first one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, prost::Message)]
#[non_exhaustive]
pub struct History {
    /// The history id.
    #[prost(uint64, tag = "1")]
    pub id: u64,
    /// The indexes that this history and earlier ones have skipped.
    #[prost(uint64, tag = "2")]
    pub(crate) skipped: u64,
}

impl History {
    /// The position of a command in the entry with this index.
    #[must_use]
    pub fn position(self, index: u64, slot: u16) -> LogPosition {
        LogPosition::new(LogIndex::new(index + self.skipped), slot)
    }

    /// The highest position that a command in the entry with this index can have.
    pub(crate) fn last_position(self, index: u64) -> LogPosition {
        self.position(index, u16::MAX)
    }

    pub(crate) fn first_feed_offset(self) -> u64 {
        self.id.saturating_mul(OFFSETS_PER_MS)
    }

    /// `None` for the first history, whose encodings earlier releases can read.
    pub(crate) fn stored(self) -> Option<Self> {
        (self.id > 0).then_some(self)
    }
}

/// The positions that a new history has skipped. Commands that were lost had such positions.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct LostPositions {
    /// The last position that has survived.
    #[prost(uint64, tag = "1")]
    after: u64,
    /// The first position of the new history.
    #[prost(uint64, tag = "2")]
    before: u64,
}

impl LostPositions {
    pub(crate) fn between(after: LogPosition, before: LogPosition) -> Self {
        Self { after: after.packed(), before: before.packed() }
    }

    pub(crate) fn contains(self, position: LogPosition) -> bool {
        self.after < position.packed() && position.packed() < self.before
    }
}

/// Chooses the history of a leader's entries.
#[derive(Default)]
pub(crate) struct HistoryWriter {
    /// The history id of this node.
    pub(crate) wanted: u64,
    /// New histories start after this position.
    pub(crate) after: LogPosition,
    /// The history and the time of the last entry.
    pub(crate) last: (History, Timestamp),
}

impl HistoryWriter {
    /// The history for an entry with this timestamp.
    pub(super) fn next(&mut self, at: Timestamp) -> History {
        let (mut history, previous) = self.last;
        if self.wanted > history.id {
            let lost_ms = at.ms_since(previous).min(MAX_LOST_MS);
            let skip =
                MIN_SKIP + lost_ms.min(FULL_RATE_MS) * SKIP_PER_MS + lost_ms / MS_PER_SLOW_SKIP;
            let skipped = history.skipped.max(self.after.index().get()) + skip;
            history = History { id: self.wanted, skipped };
        }
        self.last = (history, at);
        history
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn restored_after(ms: u64, after: LogPosition) -> History {
        let mut writer = HistoryWriter { wanted: 7, after, ..HistoryWriter::default() };
        let first = writer.next(Timestamp::from_unix_ms(ms));
        assert_eq!(writer.next(Timestamp::from_unix_ms(ms + 60_000)), first);
        first
    }

    #[test]
    fn a_later_restore_of_one_backup_passes_the_positions_of_an_earlier_one() {
        let [first, second] = [1_000, 61_000].map(|ms| restored_after(ms, LogPosition::default()));
        assert!(second.position(1, 0) > first.position(60 * 10_000, 0));
    }

    #[test]
    fn positions_pass_a_given_fence_and_fit_a_json_number() {
        let fence = LogPosition::from_packed(1 << 52);
        let position = restored_after(1 << 42, fence).position(1, 0);
        assert!(position > fence && position.packed() < 1 << 53);
    }
}
