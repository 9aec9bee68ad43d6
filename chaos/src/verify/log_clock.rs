//! Bounds on log time, derived from grants, which have both a position and a time.

use std::collections::BTreeMap;

use super::call::{Kind, Outcome};
use super::history::History;

/// The log time along each shard's log, where it is known.
#[derive(Debug, Default)]
pub struct LogClock {
    /// In log order.
    ticks: BTreeMap<u32, Vec<Tick>>,
    /// Send time of each grant, with the earliest log time of all grants sent then or later.
    asked: BTreeMap<u32, Vec<(u64, u64)>>,
}

/// A position whose log time is known.
#[derive(Clone, Copy, Debug)]
pub struct Tick {
    /// The position.
    pub position: u64,
    /// The log time, in Unix milliseconds.
    pub at_ms: u64,
    /// The grant's line number.
    pub line: u32,
}

impl LogClock {
    /// Builds the bounds from all grants.
    #[must_use]
    pub fn of(history: &History) -> Self {
        let mut clock = Self::default();
        for call in history.calls() {
            if call.kind != Kind::Hold || call.outcome != Outcome::Ok {
                continue;
            }
            if let (Some(fence), Some(at_ms)) = (call.fence, call.granted_at_ms()) {
                let tick = Tick { position: fence.get(), at_ms, line: call.line };
                clock.ticks.entry(call.shard).or_default().push(tick);
                clock.asked.entry(call.shard).or_default().push((call.invoked_us, at_ms));
            }
        }
        for ticks in clock.ticks.values_mut() {
            ticks.sort_unstable_by_key(|tick| (tick.position, tick.line));
        }
        for asked in clock.asked.values_mut() {
            asked.sort_unstable();
            asked.iter_mut().rev().fold(u64::MAX, |earliest, (_, at_ms)| {
                *at_ms = earliest.min(*at_ms);
                *at_ms
            });
        }
        clock
    }

    /// Lower bound on log time at a position (Unix ms).
    #[must_use]
    pub fn at_least_ms(&self, shard: u32, position: u64) -> Option<u64> {
        let ticks = self.ticks.get(&shard)?;
        let end = ticks.partition_point(|tick| tick.position <= position);
        Some(ticks.get(end.checked_sub(1)?)?.at_ms)
    }

    /// Upper bound on log time at a position (Unix ms).
    #[must_use]
    pub fn at_most_ms(&self, shard: u32, position: u64) -> Option<u64> {
        let ticks = self.ticks.get(&shard)?;
        let first = ticks.partition_point(|tick| tick.position < position);
        Some(ticks.get(first)?.at_ms)
    }

    /// Upper bound on log time (Unix ms) at client time `us`, from grants requested later.
    #[must_use]
    pub fn at_most_ms_by(&self, shard: u32, us: u64) -> Option<u64> {
        let asked = self.asked.get(&shard)?;
        Some(asked.get(asked.partition_point(|(asked_us, _)| *asked_us < us))?.1)
    }

    /// All ticks of each shard, in log order.
    pub fn shards(&self) -> impl Iterator<Item = (u32, &[Tick])> {
        self.ticks.iter().map(|(shard, ticks)| (*shard, ticks.as_slice()))
    }
}
