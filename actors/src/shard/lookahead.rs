//! Decodes an entry's commands ahead of apply and prefetches their state.
//!
//! A command follows a pointer chain from id to trip to tables to record. Every second step, each
//! buffered command prefetches one more link. This overlaps cache misses with computation and
//! bounds the outstanding requests: software-pipelined prefetching (Chen et al., "Improving Hash
//! Join Performance through Prefetching", ICDE 2004).

use crate::ids::Timestamp;
use crate::log::entry::EntryReader;
use crate::seat_map::codec;
use crate::seat_map::{CommandRef, Link, SeatMap};
use crate::trips::directory::Directory;
use crate::trips::trip::guarded;

/// Steps between links. A cache miss can take longer than applying one command.
const STEPS_PER_LINK: usize = 2;

/// Pipeline depth from decode to apply, in links.
const LINKS: usize = 7;

/// Pipeline depth in steps.
const LEAD_STEPS: usize = LINKS * STEPS_PER_LINK;

/// Ring buffer capacity.
const RING_SLOTS: usize = (LEAD_STEPS + 1).next_power_of_two();

/// Yields an entry's commands in order.
pub(super) struct Lookahead<'a> {
    reader: EntryReader<'a>,
    /// The log time at which they are applied.
    at: Timestamp,
    /// The commands decoded in recent steps; `None` outside the entry. Slots are reused.
    ring: [Option<Upcoming<'a>>; RING_SLOTS],
    /// Steps so far.
    steps: usize,
}

/// A decoded command.
#[derive(Default)]
pub(super) struct Upcoming<'a> {
    /// The trip id.
    pub(super) trip: &'a str,
    /// The trip's index. If `None`, a preceding command may still open the trip.
    pub(super) number: Option<u32>,
    /// The hash of the trip id.
    hash: u32,
    /// Whether there is more to prefetch than the trip's tables.
    has_links: bool,
    pub(super) command: CommandRef<'a>,
}

impl<'a> Lookahead<'a> {
    pub(super) fn new(reader: EntryReader<'a>, at: Timestamp) -> Self {
        Self { reader, at, ring: [const { None }; RING_SLOTS], steps: 0 }
    }

    /// The next command to apply; `None` at the end of the entry.
    ///
    /// # Errors
    /// Fails if any command in the lookahead window is malformed.
    #[inline]
    pub(super) fn next(&mut self, directory: &Directory) -> Result<Option<&Upcoming<'a>>, String> {
        loop {
            self.steps += 1;
            // A panic here would stop the whole shard. Leave it to apply, which fences only the
            // trip.
            let _ = guarded(|| self.fetch_state(directory));
            self.find_trips(directory);
            self.read(directory)?;
            if self.steps > LEAD_STEPS {
                return Ok(self.ring[self.place(LINKS)].as_ref());
            }
        }
    }

    /// Ring index of the command decoded `age` links ago.
    #[inline]
    fn place(&self, age: usize) -> usize {
        self.steps.wrapping_sub(age * STEPS_PER_LINK) % RING_SLOTS
    }

    /// Decodes one more command and prefetches its place in the directory.
    #[inline]
    fn read(&mut self, directory: &Directory) -> Result<(), String> {
        let place = &mut self.ring[self.place(0)];
        let Some((trip, bytes)) = self.reader.next().map_err(|bad| bad.0)? else {
            *place = None;
            return Ok(());
        };
        let one = place.get_or_insert_default();
        one.trip = trip;
        one.hash = directory.prefetch(trip);
        one.number = None;
        one.has_links = false;
        codec::read_command(bytes, &|digest| directory.layouts.get(digest), &mut one.command)
            .map_err(|bad| bad.to_string())
    }

    /// Looks up the trips of the newest commands in two steps, and prefetches them.
    #[inline]
    fn find_trips(&mut self, directory: &Directory) {
        if let Some(one) = &mut self.ring[self.place(2)] {
            one.number = one.number.and_then(|candidate| directory.find_at(candidate, one.trip));
            if let Some(trip) = one.number.and_then(|number| directory.active_trip(number)) {
                trip.prefetch();
            }
        }
        if let Some(one) = &mut self.ring[self.place(1)] {
            one.number = directory.candidate(one.hash);
        }
    }

    /// Prefetches the state that buffered commands access, including holds that expire first.
    #[inline]
    fn fetch_state(&mut self, directory: &Directory) {
        self.follow(6, Link::End, directory);
        self.follow(5, Link::Record, directory);
        self.follow(4, Link::Slot, directory);
        if let Some(one) = &mut self.ring[self.place(3)]
            && let Some(map) = one.map(directory)
        {
            one.has_links = map.prefetch_tables(&one.command, self.at);
        }
    }

    /// Prefetches a link for the command decoded `age` links ago.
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
