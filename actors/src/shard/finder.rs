//! The trips of an entry's commands, found a window at a time.
//!
//! Among many trips each step from a name to a trip leads to a page that the processor does not have at hand, and it waits until it
//! knows where that lies. It looks for several pages at once only where they are asked for right behind each other: so one step is
//! taken for all commands of a window, and then the next (group prefetching: Chen et al., see `lookahead.rs`).

use std::ops::Range;

use super::prefetch::{Numbers, PREFETCH_WINDOW, find_trips};
use crate::directory::Directory;
use crate::entry::EntryReader;
use crate::fetch::fetch;

/// Gives the commands of an entry in their order, each with its trip.
pub(super) struct Finder<'a> {
    reader: EntryReader<'a>,
    /// The name of each command's trip, and its bytes.
    window: [(&'a str, &'a [u8]); PREFETCH_WINDOW],
    numbers: Numbers,
    /// The places of the window that have not been given yet.
    left: Range<usize>,
}

/// A command of an entry.
pub(super) struct Found<'a> {
    /// The name of its trip.
    pub(super) trip: &'a str,
    /// The number of that trip, if it was there when the window was read.
    pub(super) number: Option<u32>,
    pub(super) bytes: &'a [u8],
}

impl<'a> Finder<'a> {
    pub(super) fn new(reader: EntryReader<'a>) -> Self {
        let (window, numbers) = ([("", &[][..]); PREFETCH_WINDOW], [None; PREFETCH_WINDOW]);
        Self { reader, window, numbers, left: PREFETCH_WINDOW..PREFETCH_WINDOW }
    }

    /// The next command; none at the end of the entry.
    ///
    /// # Errors
    /// Why this command, or one of its window, cannot be read.
    #[inline(always)]
    pub(super) fn next(&mut self, directory: &Directory) -> Result<Option<Found<'a>>, String> {
        // Only a full window has another behind it.
        if self.left.start == PREFETCH_WINDOW {
            self.fill(directory)?;
        }
        Ok(self.left.next().map(|at| {
            let (trip, bytes) = self.window[at];
            Found { trip, number: self.numbers[at], bytes }
        }))
    }

    /// Reads the next window, finds its trips, and asks for the first line of each.
    fn fill(&mut self, directory: &Directory) -> Result<(), String> {
        let mut count = 0;
        while count < PREFETCH_WINDOW
            && let Some(command) = self.reader.next().map_err(|bad| bad.0.to_owned())?
        {
            self.window[count] = command;
            count += 1;
        }
        self.left = 0..count;
        self.numbers = find_trips(directory, self.window[..count].iter().map(|(trip, _)| *trip));
        let trips = self.numbers[..count].iter().filter_map(|&n| directory.active_trip(n?));
        trips.for_each(fetch);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use raft::disk::MemDisk;
    use raft::snapshot::{MemSnapshots, SnapshotStore};

    use super::*;
    use crate::directory::Slot;
    use crate::entry::EntryWriter;
    use crate::ids::{CommandId, Timestamp, TripId};
    use crate::seat_map::codec::Layouts;
    use crate::seat_map::{Command, CommandBody};
    use crate::trip::Recorded;

    fn trip(n: u32) -> TripId {
        TripId::new(&format!("trip-{n}")).unwrap()
    }

    /// Has every other trip.
    fn directory() -> Directory {
        let disk = Arc::new(MemDisk::new());
        let store = SnapshotStore::in_memory(MemSnapshots::new(), disk, Path::new("/snapshots"));
        let mut directory = Directory::new(store.shard(0, |_| true).unwrap());
        for n in 0..100 {
            directory.add(trip(2 * n), Slot::Fenced("".into(), Recorded::No));
        }
        directory
    }

    /// A command for each of the first trips.
    fn entry(count: u32) -> Vec<u8> {
        let command = Command { id: CommandId::from_u128(1).unwrap(), body: CommandBody::Freeze };
        let mut writer = EntryWriter::with_capacity(0);
        for n in 0..count {
            writer.push(&trip(n), &command, Layouts::ByDigest);
        }
        writer.seal(Timestamp::default(), 1).to_vec()
    }

    fn find(entry: &[u8], directory: &Directory) -> Result<Vec<(String, Option<u32>)>, String> {
        let mut finder = Finder::new(EntryReader::new(entry).unwrap());
        let all = std::iter::from_fn(|| finder.next(directory).transpose());
        all.map(|found| found.map(|found| (found.trip.to_owned(), found.number))).collect()
    }

    #[test]
    fn an_entry_is_read_to_its_very_end_wherever_a_window_ends() {
        let directory = directory();
        for count in 0..=3 * PREFETCH_WINDOW as u32 + 1 {
            let mut entry = entry(count);
            let expected = (0..count).map(|n| (trip(n).to_string(), (n % 2 == 0).then_some(n / 2)));
            assert_eq!(find(&entry, &directory), Ok(expected.collect()), "{count} commands");
            entry.push(0);
            assert!(find(&entry, &directory).is_err(), "a byte behind {count} commands");
        }
    }
}
