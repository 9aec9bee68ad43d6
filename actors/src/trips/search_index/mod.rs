//! Which trips of a shard may have a buyer or a reference. See ADR 36 in `docs/adr`.
//!
//! The index never misses a trip, but can name one that does not match: keys are hashes, and a
//! command only adds them. The keys of a trip are replaced when it leaves memory, or when most of
//! them are outdated.
//!
//! An entry names its trip by a label. To drop all entries of a trip, the index retires its label.
//! A sweep removes the entries of retired labels in short steps, and then frees those labels.
//!
//! Example: trip 7 has label 3 and the keys of Ann and Bob. Ann's hold expires, and the trip leaves
//! memory. It gets label 4 with Bob's key. A search for Ann still meets label 3, which has no trip.

mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use self::table::Table;
use crate::seat_map::{SearchKey, SearchKeys};

/// New keys enter the table together, so that their cache misses overlap.
const MAX_PENDING: usize = 256;

/// A sweep starts once this part of the entries is outdated.
const SWEEP_DIVISOR: usize = 8;

/// The entries that one step of a sweep visits, in about 0.1 ms.
const SWEEP_STEP_ENTRIES: usize = 1 << 16;

/// A label or an empty bucket costs about as much as this many entries.
const OVERHEAD_ENTRIES: usize = 8;

#[derive(Default)]
pub(crate) struct SearchIndex {
    /// Keys and trip numbers that are not in the table yet.
    pending: Vec<(SearchKey, u32)>,
    table: Table,
    /// By trip number. `None` for a trip whose keys were never set.
    trips: Vec<Option<Indexed>>,
    /// The trips whose records could not be read. They may have any key.
    unknown: BTreeSet<u32>,
    labels: Labels,
    sweep: Option<Sweep>,
}

/// What the table has of one trip.
#[derive(Clone, Copy, Default)]
struct Indexed {
    /// `None` until its first key.
    label: Option<u32>,
    entries: u32,
    /// The sum of those keys. It shows whether they need to be replaced.
    sum: u64,
    /// Whether it had a hold or booking when its keys were last set.
    has_bookings: bool,
}

#[derive(Default)]
struct Labels {
    /// The trip number of each label that is in use.
    owners: Vec<Option<u32>>,
    /// Labels without a trip that may still have entries.
    retired: Vec<u32>,
    /// The number of those entries, with [`OVERHEAD_ENTRIES`] for each label.
    retired_entries: usize,
    /// Labels without entries.
    free: Vec<u32>,
}

impl Labels {
    fn assign(&mut self, number: u32) -> u32 {
        let label = self.free.pop().unwrap_or_else(|| {
            self.owners.push(None);
            u32::try_from(self.owners.len() - 1).expect("a shard has fewer than 2^32 labels")
        });
        self.owners[label as usize] = Some(number);
        label
    }

    fn retire(&mut self, trip: Indexed) {
        let Some(label) = trip.label else { return };
        self.owners[label as usize] = None;
        self.retired.push(label);
        self.retired_entries += trip.entries as usize + OVERHEAD_ENTRIES;
    }
}

struct Sweep {
    next_bucket: usize,
    /// The labels that were retired at its start. Later ones may have entries in swept buckets.
    labels: Vec<u32>,
}

impl SearchIndex {
    /// Notes a new trip. Unless it has its keys already, they are unknown until they are set.
    pub(crate) fn add_trip(&mut self, number: u32) {
        if self.slot(number).is_none() {
            self.unknown.insert(number);
        }
    }

    pub(crate) fn remove_trip(&mut self, number: u32) {
        self.flush();
        self.unknown.remove(&number);
        if let Some(trip) = self.slot(number).take() {
            self.labels.retire(trip);
        }
    }

    /// Replaces the keys of a trip.
    pub(crate) fn set_keys(&mut self, number: u32, keys: &SearchKeys) {
        self.flush();
        let sum = keys.keys.iter().map(|key| u64::from(key.0)).sum::<u64>();
        let is_same = |old: Indexed| (old.entries as usize, old.sum) == (keys.keys.len(), sum);
        // A trip that was only read leaves memory with the keys that it had.
        if !self.slot(number).is_some_and(is_same) {
            self.remove_trip(number);
            keys.keys.iter().for_each(|&key| self.insert(key, number));
        }
        self.slot(number).get_or_insert_default().has_bookings = keys.has_bookings;
    }

    /// Adds keys to a trip whose keys have been set.
    #[inline]
    pub(crate) fn add_keys(&mut self, number: u32, keys: &[SearchKey]) {
        keys.iter().for_each(|&key| self.pending.push((key, number)));
        if self.pending.len() >= MAX_PENDING {
            self.flush();
        }
    }

    /// The trips that have the key, without those whose keys are unknown.
    pub(crate) fn find(&self, key: SearchKey) -> BTreeSet<u32> {
        let pending = self.pending.iter().filter(|(own, _)| *own == key);
        let mut numbers = Vec::from_iter(pending.map(|&(_, number)| number));
        self.table.find(key, |label| numbers.extend(self.labels.owners[label as usize]));
        numbers.into_iter().collect()
    }

    pub(crate) fn unknown(&self) -> &BTreeSet<u32> {
        &self.unknown
    }

    /// Whether a passive trip may have a hold or booking.
    pub(crate) fn may_have_bookings(&self, number: u32) -> bool {
        let indexed = self.trips.get(number as usize).copied().flatten();
        indexed.is_none_or(|trip| trip.has_bookings)
    }

    /// Runs one step of a sweep, if enough entries are outdated.
    pub(crate) fn sweep_step(&mut self) {
        if self.sweep.is_none() && self.labels.retired_entries > self.table.len() / SWEEP_DIVISOR {
            self.labels.retired_entries = 0;
            let labels = std::mem::take(&mut self.labels.retired);
            self.sweep = Some(Sweep { next_bucket: 0, labels });
        }
        let Some(sweep) = &mut self.sweep else { return };
        let has_trip = |label: u32| self.labels.owners[label as usize].is_some();
        let mut work = 0;
        while sweep.next_bucket < self.table.bucket_count() {
            if work >= SWEEP_STEP_ENTRIES {
                return;
            }
            work += self.table.retain(sweep.next_bucket, has_trip) + OVERHEAD_ENTRIES;
            sweep.next_bucket += 1;
        }
        self.labels.free.append(&mut sweep.labels);
        self.sweep = None;
    }

    #[inline(never)]
    fn flush(&mut self) {
        for at in 0..self.pending.len() {
            let (key, number) = self.pending[at];
            self.insert(key, number);
        }
        self.pending.clear();
    }

    /// The trip must have a slot.
    #[inline]
    fn insert(&mut self, key: SearchKey, number: u32) {
        let trip = self.trips[number as usize].get_or_insert_default();
        trip.entries += 1;
        trip.sum += u64::from(key.0);
        let label = *trip.label.get_or_insert_with(|| self.labels.assign(number));
        self.table.insert(key, label);
    }

    fn slot(&mut self, number: u32) -> &mut Option<Indexed> {
        let number = number as usize;
        if self.trips.len() <= number {
            self.trips.resize(number + 1, None);
        }
        &mut self.trips[number]
    }
}
