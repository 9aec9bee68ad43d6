//! Finds a shard's busiest trips in constant time per command and constant memory.
//!
//! A trip's number selects a set of four counters. When a set is full, its trips compete as in the
//! Misra-Gries algorithm: a command of an untracked trip takes a vote from the weakest counter, and
//! replaces it when no votes are left. Trip numbers are dense, so small shards are counted exactly.

use std::cmp::Reverse;

use crate::ids::TripId;

const SETS: usize = 64;
const WAYS: usize = 4;

/// Length of the window over which commands are counted.
const WINDOW_MS: u64 = 2_000;

/// Trips reported per window.
const REPORTED: usize = 10;

/// A trip that received many commands in the last window.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct HotTrip {
    /// The trip.
    pub trip: TripId,
    /// A lower bound of its rate.
    pub commands_per_second: f64,
}

#[derive(Clone, Copy, Default)]
struct Counter {
    trip: u32,
    /// Commands since the trip got this counter.
    commands: u32,
    votes: u32,
}

/// The counters of the current window.
#[derive(Default)]
pub(crate) struct HotTrips {
    /// Allocated by the window's first command, so that followers and idle shards have none.
    sets: Vec<[Counter; WAYS]>,
    started_ms: u64,
}

impl HotTrips {
    /// Counts a command for the trip with this number.
    #[inline]
    pub(crate) fn count(&mut self, trip: u32) {
        if self.sets.is_empty() {
            self.sets = vec![Default::default(); SETS];
        }
        let set = &mut self.sets[trip as usize % SETS];
        if let Some(counter) = set.iter_mut().find(|counter| counter.trip == trip) {
            counter.commands = counter.commands.saturating_add(1);
            counter.votes = counter.votes.saturating_add(1);
        } else if let Some(weakest) = set.iter_mut().min_by_key(|counter| counter.votes) {
            match weakest.votes {
                0 => *weakest = Counter { trip, commands: 1, votes: 1 },
                _ => weakest.votes -= 1,
            }
        }
    }

    /// If the window is over, starts the next one and returns the busiest trips, busiest first.
    pub(crate) fn rotate(
        &mut self,
        now_ms: u64,
        id_of: impl Fn(u32) -> Option<TripId>,
    ) -> Option<Vec<HotTrip>> {
        let elapsed_ms = now_ms.saturating_sub(self.started_ms);
        if elapsed_ms < WINDOW_MS {
            return None;
        }
        self.started_ms = now_ms;
        let mut counters = std::mem::take(&mut self.sets).into_flattened();
        counters.retain(|counter| counter.commands > 0);
        counters.sort_unstable_by_key(|counter| (Reverse(counter.commands), counter.trip));
        let hot = |counter: Counter| {
            let commands_per_second = f64::from(counter.commands) * 1e3 / elapsed_ms as f64;
            Some(HotTrip { trip: id_of(counter.trip)?, commands_per_second })
        };
        Some(counters.into_iter().filter_map(hot).take(REPORTED).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rotate(trips: &mut HotTrips, now_ms: u64) -> Option<Vec<(String, f64)>> {
        let hot = trips.rotate(now_ms, |number| TripId::new(&format!("t{number}")).ok())?;
        Some(hot.iter().map(|hot| (hot.trip.to_string(), hot.commands_per_second)).collect())
    }

    #[test]
    fn a_small_shard_is_counted_exactly_and_each_window_starts_empty() {
        let mut trips = HotTrips::default();
        for trip in 0..256 {
            (0..=trip).for_each(|_| trips.count(trip));
        }
        assert_eq!(rotate(&mut trips, WINDOW_MS - 1), None);
        let hot = rotate(&mut trips, WINDOW_MS).unwrap();
        assert_eq!(hot.len(), REPORTED);
        assert_eq!(hot[..2], [("t255".to_owned(), 128.0), ("t254".to_owned(), 127.5)]);
        assert_eq!(rotate(&mut trips, 2 * WINDOW_MS), Some(Vec::new()));
    }

    #[test]
    fn hot_trips_of_one_set_stand_out_among_a_million_cold_ones() {
        let mut trips = HotTrips::default();
        for cold in 1_000..1_001_000 {
            trips.count(cold);
            if cold % 50 == 0 {
                [7, 7, 7 + SETS as u32].into_iter().for_each(|hot| trips.count(hot));
            }
        }
        let hot = rotate(&mut trips, WINDOW_MS).unwrap();
        assert_eq!((hot[0].0.as_str(), hot[1].0.as_str()), ("t7", "t71"));
        assert!((19_000.0..=20_000.0).contains(&hot[0].1), "{hot:?}");
    }
}
