//! Batched prefetching of trips for admission, expiry, scans and enquiries.
//!
//! See [`crate::seat_map::SeatMap::prefetch_tables`] for the rationale and `lookahead.rs` for
//! prefetching during apply.

use super::Shard;
use crate::collections::prefetch::fetch;
use crate::ids::Timestamp;
use crate::seat_map::{CommandRef, CountStage, Link};
use crate::trips::directory::{Directory, Slot};
use crate::trips::trip::{Trip, guarded};

/// Commands prefetched together: enough to overlap cache misses, few enough that the data stays
/// cached until it is used.
pub(super) const PREFETCH_WINDOW: usize = 32;

/// The trip index of each command in a window; `None` for unknown trips.
pub(super) type Numbers = [Option<u32>; PREFETCH_WINDOW];

/// Looks up trips by id.
pub(super) fn find_trips<'a>(
    directory: &Directory,
    names: impl Iterator<Item = &'a str> + Clone,
) -> Numbers {
    let mut hashes = [0; PREFETCH_WINDOW];
    let mut numbers = [None; PREFETCH_WINDOW];
    for (name, hash) in names.clone().zip(&mut hashes) {
        *hash = directory.prefetch(name);
    }
    for (hash, number) in hashes.into_iter().zip(&mut numbers).take(names.clone().count()) {
        *number = directory.candidate(hash);
    }
    for (name, number) in names.zip(&mut numbers) {
        *number = number.and_then(|candidate| directory.find_at(candidate, name));
    }
    numbers
}

impl Shard {
    /// Prefetches the deadlines of these trips.
    pub(super) fn fetch_deadlines(&self, numbers: &[u32]) {
        numbers.iter().for_each(|&number| fetch(&self.directory.cells()[number as usize]));
        let trips = numbers.iter().filter_map(|&number| self.directory.active_trip(number));
        trips.for_each(Trip::prefetch_deadline);
    }

    /// Prefetches the trip that the scan for idle trips reaches [`PREFETCH_WINDOW`] after this one.
    #[inline]
    pub(super) fn fetch_for_scan(&self, number: usize) {
        let later = self.directory.cells().get(number + PREFETCH_WINDOW);
        if let Some(Slot::Active(trip)) = later.map(|cell| &cell.slot) {
            trip.prefetch_for_scan();
        }
    }

    /// Prefetches what enquiries read from these trips.
    pub(super) fn fetch_counts(&self, numbers: &Numbers) {
        let cells = self.directory.cells();
        let slots = numbers.iter().flatten().map(|&number| &cells[number as usize].slot);
        for slot in slots.clone() {
            if let Slot::Passive(passive) = slot {
                fetch(&passive.summary);
            }
        }
        for stage in [CountStage::Fields, CountStage::Tables] {
            for slot in slots.clone() {
                match slot {
                    Slot::Active(trip) => trip.map().prefetch_counts(stage),
                    Slot::Passive(passive) => {
                        passive.summary.iter().for_each(|summary| summary.prefetch_counts(stage));
                    }
                    Slot::Fenced(..) | Slot::Vacant => {}
                }
            }
        }
    }

    /// Prefetches the state that the pre-check reads from active trips. Panics are ignored here so
    /// that one faulty trip cannot stop the shard.
    pub(super) fn fetch_trips(&self, commands: &[CommandRef<'_>], numbers: &Numbers) {
        let trips = numbers.map(|number| self.directory.active_trip(number?));
        // Request the first lines back to back to overlap their TLB misses.
        trips.into_iter().flatten().for_each(fetch);
        trips.into_iter().flatten().for_each(Trip::prefetch);
        let all = trips.iter().zip(commands);
        let active = all.filter_map(|(trip, command)| Some(((*trip)?.map(), command)));
        // The pre-check does not expire holds.
        let at = Timestamp::default();
        let _ = guarded(|| {
            if active
                .clone()
                .fold(false, |more, (map, command)| map.prefetch_tables(command, at) | more)
            {
                for link in [Link::Slot, Link::Record] {
                    active.clone().for_each(|(map, command)| map.prefetch_holds(link, command, at));
                }
            }
        });
    }
}
