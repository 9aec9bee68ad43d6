//! Bringing trips into the cache before the first of them is looked at: those of a batch of commands, and those that are due.
//!
//! See [`crate::seat_map::SeatMap::prefetch_tables`] for why, and `lookahead.rs` for the same after the log.

use super::Shard;
use crate::collections::prefetch::fetch;
use crate::ids::Timestamp;
use crate::seat_map::{Command, Link};
use crate::trips::directory::Directory;
use crate::trips::trip::{Trip, guarded};

/// Commands that are prefetched together, at most: enough for their waits to overlap, few enough that
/// what they brought is still there when their turns come.
pub(super) const PREFETCH_WINDOW: usize = 32;

/// The numbers of the trips of a window's commands; none for those that were not there yet.
pub(super) type Numbers = [Option<u32>; PREFETCH_WINDOW];

/// Finds the trips of these names.
pub(super) fn find_trips<'a>(
    directory: &Directory,
    names: impl Iterator<Item = &'a str> + Clone,
) -> Numbers {
    let (mut hashes, mut numbers) = ([0; PREFETCH_WINDOW], [None; PREFETCH_WINDOW]);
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
    /// Prefetches what says when something of these trips is due.
    pub(super) fn fetch_deadlines(&self, numbers: &[u32]) {
        numbers.iter().for_each(|&number| fetch(&self.directory.cells()[number as usize]));
        let trips = numbers.iter().filter_map(|&number| self.directory.active_trip(number));
        trips.for_each(Trip::prefetch_deadline);
    }

    /// Prefetches what the check of commands looks at, where their trips are active. A defect in a trip shows in its own
    /// turn, not here, where it would take all trips along.
    pub(super) fn fetch_trips<'a>(
        &self,
        commands: impl Iterator<Item = &'a Command> + Clone,
        numbers: &Numbers,
    ) {
        let trips = numbers.map(|number| self.directory.active_trip(number?));
        // The first lines right behind each other, so that their pages are looked for together.
        trips.into_iter().flatten().for_each(fetch);
        trips.into_iter().flatten().for_each(Trip::prefetch);
        let all = trips.iter().zip(commands);
        let active = all.filter_map(|(trip, command)| Some(((*trip)?.map(), command)));
        // A check lets nothing expire.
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
