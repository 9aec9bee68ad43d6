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
