//! The commands of an entry, read ahead of their turns, so that what they touch is in the cache by then.
//!
//! A command's memory is a chain: its trip leads to its tables, those to a
//! record. Every other turn a command that waits here follows one more link. So memory works while the processor
//! decides, and is never asked for more at once than it can have on its way: software-pipelined prefetching (Chen et al.,
//! "Improving Hash Join Performance through Prefetching", ICDE 2004).

use crate::ids::Timestamp;
use crate::log::entry::EntryReader;
use crate::seat_map::codec;
use crate::seat_map::{Command, Link, SeatMap};
use crate::trips::directory::Directory;
use crate::trips::trip::guarded;

/// Steps from one link to the next: memory can take longer than one turn does.
const STEPS_A_LINK: usize = 2;

/// Links from when a command is read to its turn.
const LINKS: usize = 5;

/// The same in steps.
const LEAD_STEPS: usize = LINKS * STEPS_A_LINK;

/// Places of the ring.
const PLACES: usize = (LEAD_STEPS + 1).next_power_of_two();

/// Gives the commands of an entry in their order.
pub(super) struct Lookahead<'a> {
    reader: EntryReader<'a>,
    /// The log time at which they are applied.
    at: Timestamp,
    /// What was read in each of the last steps; nothing before the entry's beginning and behind its end.
    ring: [Option<Upcoming<'a>>; PLACES],
    /// Steps so far.
    steps: usize,
}

/// A command that was read.
pub(super) struct Upcoming<'a> {
    /// The name of its trip.
    pub(super) trip: &'a str,
    /// The number of its trip. Where there is none, one of the commands just before it may have opened the trip.
    pub(super) number: Option<u32>,
    /// It touches more than its trip's tables.
    has_links: bool,
    pub(super) command: Command,
}

impl<'a> Lookahead<'a> {
    pub(super) fn new(reader: EntryReader<'a>, at: Timestamp) -> Self {
        Self { reader, at, ring: [const { None }; PLACES], steps: 0 }
    }

    /// The command whose turn it is; none at the end of the entry.
    ///
    /// # Errors
    /// Why this command, or one shortly behind it, cannot be read.
    #[inline]
    pub(super) fn next(&mut self, directory: &Directory) -> Result<Option<&Upcoming<'a>>, String> {
        loop {
            self.steps += 1;
            // A defect in a trip shows in its own turn, not here, where it would take all trips along.
            let _ = guarded(|| self.fetch_state(directory));
            self.read(directory)?;
            if self.steps > LEAD_STEPS {
                return Ok(self.ring[self.place(LINKS)].as_ref());
            }
        }
    }

    /// The place of what was read so many links ago.
    #[inline]
    fn place(&self, age: usize) -> usize {
        self.steps.wrapping_sub(age * STEPS_A_LINK) % PLACES
    }

    /// Reads one more command, and asks for its trip.
    #[inline]
    fn read(&mut self, directory: &Directory) -> Result<(), String> {
        let place = &mut self.ring[self.place(0)];
        *place = None;
        let Some((trip, bytes)) = self.reader.next().map_err(|bad| bad.0)? else { return Ok(()) };
        let number = directory.find(trip);
        if let Some(trip) = number.and_then(|number| directory.active_trip(number)) {
            trip.prefetch();
        }
        let command = codec::decode_command(bytes, &|digest| directory.layouts.get(digest));
        let command = command.map_err(|bad| bad.to_string())?;
        *place = Some(Upcoming { trip, number, has_links: false, command });
        Ok(())
    }

    /// From a trip to what the command touches there, and to what expires before it.
    #[inline]
    fn fetch_state(&mut self, directory: &Directory) {
        self.follow(4, Link::End, directory);
        self.follow(3, Link::Record, directory);
        self.follow(2, Link::Slot, directory);
        if let Some(one) = &mut self.ring[self.place(1)]
            && let Some(map) = one.map(directory)
        {
            one.has_links = map.prefetch_tables(&one.command, self.at);
        }
    }

    /// Follows a link for what was read so many links ago.
    #[inline]
    fn follow(&self, age: usize, link: Link, directory: &Directory) {
        if let Some(one @ Upcoming { has_links: true, .. }) = &self.ring[self.place(age)]
            && let Some(map) = one.map(directory)
        {
            map.prefetch_holds(link, &one.command, self.at);
        }
    }
}

impl Upcoming<'_> {
    /// Its trip's seat map, if that is in memory.
    #[inline]
    fn map<'a>(&self, directory: &'a Directory) -> Option<&'a SeatMap> {
        Some(directory.active_trip(self.number?)?.map())
    }
}
