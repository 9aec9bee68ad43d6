//! High-water marks: the highest log position that clients had seen by a given time.

use std::collections::BTreeMap;

use super::call::{Call, Kind, Outcome};
use super::history::History;

/// High-water marks over time, per shard and per trip.
#[derive(Debug, Default)]
pub struct Watermarks {
    shards: BTreeMap<u32, Series>,
    trips: BTreeMap<u32, Series>,
}

/// The marks of one shard or trip, in reply order.
#[derive(Debug, Default)]
struct Series(Vec<Known>);

/// A position known to have been reached by a given time.
#[derive(Clone, Copy, Debug)]
pub struct Known {
    /// Reply time in microseconds.
    pub completed_us: u64,
    /// The position.
    pub position: u64,
    /// The line of that answer.
    pub line: u32,
}

impl Watermarks {
    /// Builds the marks from all replies that have a position.
    #[must_use]
    pub fn of(history: &History) -> Self {
        let mut watermarks = Self::default();
        for call in history.calls() {
            let Some(position) = reached(call) else { continue };
            let known = Known { completed_us: call.completed_us, position, line: call.line };
            watermarks.shards.entry(call.shard).or_default().0.push(known);
            watermarks.trips.entry(call.trip).or_default().0.push(known);
        }
        watermarks
            .shards
            .values_mut()
            .chain(watermarks.trips.values_mut())
            .for_each(Series::settle);
        watermarks
    }

    /// The shard's highest position seen before `before_us`.
    #[must_use]
    pub fn of_shard(&self, shard: u32, before_us: u64) -> Option<Known> {
        self.shards.get(&shard)?.before(before_us)
    }

    /// The trip's highest position seen before `before_us`.
    #[must_use]
    pub fn of_trip(&self, trip: u32, before_us: u64) -> Option<Known> {
        self.trips.get(&trip)?.before(before_us)
    }
}

impl Series {
    /// Sorts by time and takes the running maximum.
    fn settle(&mut self) {
        self.0.sort_unstable_by_key(|known| (known.completed_us, known.line));
        for place in 1..self.0.len() {
            let before = self.0[place - 1];
            if before.position > self.0[place].position {
                let completed_us = self.0[place].completed_us;
                self.0[place] = Known { completed_us, ..before };
            }
        }
    }

    fn before(&self, moment_us: u64) -> Option<Known> {
        let end = self.0.partition_point(|known| known.completed_us < moment_us);
        self.0.get(end.checked_sub(1)?).copied()
    }
}

/// The highest position in a reply.
fn reached(call: &Call) -> Option<u64> {
    if !matches!(call.outcome, Outcome::Ok | Outcome::Refused) {
        return None;
    }
    let position = call.position?.get();
    let fence = call.fence.filter(|_| call.kind == Kind::Hold && call.outcome == Outcome::Ok);
    Some(fence.map_or(position, |fence| fence.get().max(position)))
}
