//! What happened in true time, which only the simulator knows.
//!
//! The log is replayed lazily, so invariants look up the time of a decision here. All times are
//! virtual milliseconds since the start of the simulation.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use actors::ids::{CommandId, LogPosition, ShardId, Timestamp};
use parking_lot::Mutex;

/// The most that one gap in log time adds to a hold.
const MAX_COMPENSATED_GAP_MS: u64 = 15 * 60_000;

/// A shorter outage may be indistinguishable from an idle shard.
const MIN_OUTAGE_MS: u64 = 2_000;

pub(crate) type SharedTimeline = Arc<Mutex<Timeline>>;

/// The true times of requests, entries, outages and clock faults.
#[derive(Default)]
pub(crate) struct Timeline {
    /// When each command id was first sent.
    sent_ms: BTreeMap<CommandId, u64>,
    /// When each entry was first applied, by index and timestamp. The latest if shards share both.
    applied_ms: BTreeMap<(u64, Timestamp), u64>,
    /// The index and timestamp of each shard's latest entry.
    latest: BTreeMap<ShardId, (u64, Timestamp)>,
    /// Finished periods in which no shard could answer, oldest first.
    outages: Vec<Range<u64>>,
    /// The start of the current outage.
    outage_from_ms: Option<u64>,
    /// The time of the first clock fault. Its offset is never corrected.
    clocks_wrong_from_ms: Option<u64>,
    /// The time from which the wrong clocks may be a majority of a group.
    majority_wrong_from_ms: Option<u64>,
    /// What fast monotonic clocks have gained, by the start of their drift.
    gains_ms: Vec<(u64, u64)>,
    /// Periods from a start or a drift to the next comparison of all clocks. The last may be open.
    uncompared: Vec<Range<u64>>,
    /// The end of the latest start or drift.
    unknown_until_ms: u64,
    /// Periods in which a monotonic clock drifted, or a majority of wrong clocks made log time jump
    /// by more than is compensated.
    unmeasurable: Vec<Range<u64>>,
}

impl Timeline {
    pub(crate) fn sent(&mut self, id: CommandId, now_ms: u64) {
        self.sent_ms.entry(id).or_insert(now_ms);
    }

    pub(crate) fn applied(&mut self, shard: ShardId, index: u64, at: Timestamp, now_ms: u64) {
        let latest = self.latest.entry(shard).or_insert((0, at));
        if index <= latest.0 {
            return;
        }
        if at.ms_since(latest.1) > MAX_COMPENSATED_GAP_MS && self.majority_wrong_from_ms.is_some() {
            self.unmeasurable.push(now_ms..now_ms + 1);
        }
        *latest = (index, at);
        self.applied_ms.insert((index, at), now_ms);
    }

    /// The latest log time of any shard, continued from its last entry to `now_ms`.
    pub(crate) fn log_time_ms(&self, now_ms: u64) -> u64 {
        let continued = |last: &(u64, Timestamp)| {
            last.1.as_unix_ms() + now_ms.saturating_sub(self.applied_ms[last])
        };
        self.latest.values().filter(|last| last.0 > 0).map(continued).max().unwrap_or(0)
    }

    /// Records that no shard can answer from `from_ms` on.
    pub(crate) fn quorum_lost(&mut self, from_ms: u64) {
        self.outage_from_ms = Some(self.outage_from_ms.map_or(from_ms, |ms| ms.min(from_ms)));
    }

    pub(crate) fn quorum_restored(&mut self, now_ms: u64) {
        let from_ms = self.outage_from_ms.take().filter(|ms| ms + MIN_OUTAGE_MS < now_ms);
        self.outages.extend(from_ms.map(|from_ms| from_ms..now_ms));
    }

    pub(crate) fn clock_is_wrong(&mut self, now_ms: u64, is_majority: bool) {
        self.clocks_wrong_from_ms.get_or_insert(now_ms);
        if is_majority {
            self.majority_wrong_from_ms.get_or_insert(now_ms);
        }
    }

    pub(crate) fn clock_drifts(&mut self, period: Range<u64>, gain_ms: u64) {
        self.gains_ms.push((period.start, gain_ms));
        self.time_is_unknown(period.clone());
        self.unmeasurable.push(period);
    }

    /// Records that a replica cannot continue from an earlier time, because it starts or drifts.
    pub(crate) fn time_is_unknown(&mut self, period: Range<u64>) {
        self.unknown_until_ms = self.unknown_until_ms.max(period.end);
        if self.uncompared.last().is_none_or(|last| last.end < u64::MAX) {
            self.uncompared.push(period.start..u64::MAX);
        }
    }

    /// Records that all nodes were connected throughout `period`.
    pub(crate) fn clocks_compared(&mut self, period: Range<u64>) {
        if let Some(last) = self.uncompared.last_mut()
            && self.unknown_until_ms <= period.start
        {
            last.end = last.end.min(period.end);
        }
    }

    /// When a command was first sent; `None` for shard maintenance.
    pub(super) fn sent_ms(&self, id: CommandId) -> Option<u64> {
        self.sent_ms.get(&id).copied()
    }

    pub(super) fn applied_ms(&self, position: LogPosition, at: Timestamp) -> Option<u64> {
        self.applied_ms.get(&(position.index().get(), at)).copied()
    }

    pub(super) fn majority_was_right_until(&self, ms: u64) -> bool {
        self.majority_wrong_from_ms.is_none_or(|from_ms| ms < from_ms)
    }

    /// Whether a leader may have had to choose between a right and a wrong clock during `period`.
    pub(super) fn was_ambiguous(&self, period: Range<u64>) -> bool {
        self.clocks_wrong_from_ms.is_some_and(|from_ms| from_ms <= period.end)
            && self.uncompared.iter().any(|it| it.start <= period.end && period.start < it.end)
    }

    /// The most that fast monotonic clocks have gained by `ms`.
    pub(super) fn gained_until(&self, ms: u64) -> u64 {
        self.gains_ms.iter().filter(|(from_ms, _)| *from_ms <= ms).map(|(_, gain)| gain).sum()
    }

    /// Whether the cluster could measure the length of `period`.
    pub(super) fn is_measurable(&self, period: Range<u64>) -> bool {
        self.unmeasurable.iter().all(|it| it.end <= period.start || period.end < it.start)
    }

    /// The end of `life` once every outage that begins during it is added.
    pub(super) fn end_with_outages(&self, mut life: Range<u64>) -> u64 {
        for outage in &self.outages {
            if life.contains(&outage.start) {
                life.end += outage.end - outage.start;
            }
        }
        life.end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_outages_during_a_life_extend_it() {
        let mut timeline = Timeline::default();
        for (from_s, to_s) in [(0, 5), (11, 12), (13, 21), (22, 25), (27, 40)] {
            timeline.quorum_lost(from_s * 1_000);
            timeline.quorum_restored(to_s * 1_000);
        }
        assert_eq!(timeline.end_with_outages(10_000..15_000), 26_000);
    }
}
