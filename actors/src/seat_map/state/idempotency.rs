//! What is finished but still remembered: a list in order of finishing, oldest first, forgotten in that order.
//!
//! Nearly all of it is never looked at again, so it is kept as its bytes ([`finished::put`]), some 70 each,
//! and read when a late retry or confirm asks for it.
//!
//! It is kept in *pages* of [`PAGE_ENTRIES`]. The last one is open; those before it are sealed: what a snapshot
//! writes of a trip each time has only their digests, and their content is written once. A sealed page changes
//! when a late confirm brings one of its holds back to life. What is forgotten at the beginning of the first
//! page is still in its content; how many are left is told with the digest.

use std::collections::VecDeque;
use std::ops::Range;

use proto::ids::{CommandId, Timestamp};

use crate::collections::prefetch::{fetch, fetch_whole};
use crate::seat_map::codec::values::finished;
use crate::seat_map::codec::values::finished::Finished;
use crate::seat_map::model::limits::{MAX_PAGES, PAGE_ENTRIES};

/// Bytes for which a page has room when something is added to it.
const ROOM_BYTES: usize = 96;

/// Bytes for which a trip's first page has room: its first few holds end there. To move it later is a wait for memory, and
/// leaves a hole for which the next trip waits.
const FIRST_ROOM_BYTES: usize = 4 * ROOM_BYTES;

/// The largest piece of memory that the next page takes over from the one before it, in bytes.
const MAX_REUSED_BYTES: usize = 4 * ROOM_BYTES * PAGE_ENTRIES;

/// The list.
#[derive(Clone, Debug)]
pub(crate) struct IdempotencyLog {
    /// How many entries there are.
    len: usize,
    /// When the oldest entry finished.
    since: Timestamp,
    /// Bytes of all entries.
    bytes: usize,
    /// The number of the first page: so many have been forgotten as a whole.
    first_page: u64,
    /// All pages; the last one is open.
    pages: VecDeque<Page>,
    /// Sealed pages that changed since somebody took them. No part of the state: only for who keeps pages.
    changed: Vec<u64>,
}

/// Where an entry is: the low bits of its page's number, and its place among those that were written there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place(u32);

/// Something finished, as its bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Entry<'a>(pub(crate) &'a [u8]);

/// A run of entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct Page {
    /// The entries, each behind its length; also those that are no longer there.
    content: Vec<u8>,
    /// Where the first one that is still there begins.
    begin: usize,
    /// A bit for each that was written and is still there.
    there: u64,
    /// How many were written.
    written: u32,
    /// How many are still there.
    pub(crate) left: u32,
    /// How many have been put into the page, by whomever: those that a snapshot did not keep are not written here.
    pub(crate) filled: u32,
    /// The sum of the digests of all that are still there.
    pub(crate) digest: u64,
}

const _: () = assert!(PAGE_ENTRIES == u64::BITS as usize, "a page has a bit for each entry");
const _: () =
    assert!(MAX_PAGES < 1 << (Place::BITS - PAGE_ENTRIES.ilog2()), "a place tells pages apart");

impl Default for IdempotencyLog {
    fn default() -> Self {
        let (pages, changed) = (VecDeque::new(), Vec::new());
        Self { len: 0, since: Timestamp::default(), bytes: 0, first_page: 0, pages, changed }
    }
}

impl IdempotencyLog {
    /// How many entries there are.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// How many of them are in sealed pages.
    pub(crate) fn sealed_entries(&self) -> usize {
        self.len - self.pages.back().map_or(0, |page| page.left as usize)
    }

    /// The entries with their places, oldest first.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Place, Entry<'_>)> {
        let numbers = self.first_page..self.first_page + self.pages.len() as u64;
        numbers.flat_map(|number| self.page(number))
    }

    /// The entry at a place.
    pub(crate) fn entry(&self, place: Place) -> Entry<'_> {
        let page = &self.pages[self.page_at(place)];
        let found = page.entries().find(|(at, _)| *at == place.in_page());
        found.expect("who knows a place knows what is there").1
    }

    /// When the oldest entry finished, if there is one.
    pub(crate) fn since(&self) -> Option<Timestamp> {
        (self.len > 0).then_some(self.since)
    }

    /// Bytes of all entries.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The sealed pages by their numbers.
    pub(crate) fn sealed(&self) -> Range<u64> {
        self.first_page..self.first_page + self.pages.len().saturating_sub(1) as u64
    }

    /// All pages, the open one last; none before anything has finished.
    pub(crate) fn pages(&self) -> impl ExactSizeIterator<Item = &Page> {
        self.pages.iter()
    }

    /// The entries of a page by its number, as far as they are still there.
    pub(crate) fn page(&self, number: u64) -> impl Iterator<Item = (Place, Entry<'_>)> {
        let page = number.checked_sub(self.first_page).and_then(|at| self.pages.get(at as usize));
        let entries = page.into_iter().flat_map(Page::entries);
        entries.map(move |(at, entry)| (Place::new(number, at), entry))
    }

    /// Takes the numbers of the sealed pages that changed since they were taken last. One that changes from now
    /// on is told the next time.
    pub(crate) fn take_changed(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.changed)
    }

    /// A sealed page has changed.
    pub(crate) fn changes(&mut self, number: u64) {
        if !self.changed.contains(&number) {
            self.changed.push(number);
        }
    }

    /// Asks for what says where something would be remembered.
    #[inline]
    pub(crate) fn prefetch(&self) {
        if let Some(page) = self.pages.back() {
            fetch(page);
        }
    }

    /// Asks for the place itself: after [`IdempotencyLog::prefetch`].
    #[inline]
    pub(crate) fn prefetch_end(&self) {
        if let Some(page) = self.pages.back() {
            fetch_whole::<[u8; ROOM_BYTES]>(page.content.as_ptr_range().end.cast());
        }
    }

    /// Adds what finishes now, as `write` writes it ([`finished::put`]).
    #[inline]
    pub(crate) fn append(&mut self, at: Timestamp, write: impl FnOnce(&mut Vec<u8>)) -> Place {
        if self.pages.back().is_none_or(|page| page.filled as usize >= PAGE_ENTRIES) {
            self.begin_page();
        }
        if self.len == 0 {
            self.since = at;
        }
        self.len += 1;
        let number = self.first_page + self.pages.len() as u64 - 1;
        let page = self.pages.back_mut().expect("a page was begun");
        let (place, bytes) = page.append(write);
        self.bytes += bytes;
        Place::new(number, place)
    }

    /// Takes an entry out, wherever it stands.
    pub(crate) fn take_out(&mut self, place: Place) {
        let at = self.page_at(place);
        let number = self.first_page + at as u64;
        if self.sealed().contains(&number) {
            self.changes(number);
        }
        let bytes = self.pages[at].take_out(place.in_page());
        self.taken_out(1, bytes);
    }

    /// Forgets what finished first, for as long as `is_over` says so of when it did, up to the end of a page. Tells
    /// each id and where it was.
    pub(crate) fn forget_first(
        &mut self,
        mut is_over: impl FnMut(Timestamp) -> bool,
        mut tell: impl FnMut(CommandId, Place),
    ) {
        let number = self.first_page;
        let Some(page) = self.pages.front_mut() else { return };
        let (count, bytes) = page.forget_first(|at, entry| {
            let (finished, id) = finished::name(entry.0);
            let over = is_over(finished);
            if over {
                tell(id, Place::new(number, at));
            }
            over
        });
        self.taken_out(count, bytes);
    }

    /// Bytes on the heap.
    pub(crate) fn heap_bytes(&self) -> usize {
        let content: usize = self.pages.iter().map(|page| page.content.capacity()).sum();
        content + self.pages.capacity() * size_of::<Page>()
    }

    /// Begins with another number than 0, for who restores pages: those before it have been forgotten.
    pub(crate) fn begin_at(&mut self, first_page: u64) {
        debug_assert!(self.pages.is_empty(), "it is done before anything is remembered");
        self.first_page = first_page;
    }

    /// Begins the next page, also when the last one is not full, for who restores pages.
    #[cold]
    pub(crate) fn begin_page(&mut self) {
        let first = || Vec::with_capacity(FIRST_ROOM_BYTES);
        let content = self.pages.back_mut().map_or_else(first, Page::seal);
        if self.pages.is_empty() {
            // Trips where little ends are many.
            self.pages.reserve_exact(1);
        }
        self.pages.push_back(Page { content, ..Page::default() });
        self.drop_empty_pages();
    }

    /// Says how many have been put into the last page, for who restores it: some may be forgotten.
    pub(crate) fn filled(&mut self, count: u32) {
        if let Some(page) = self.pages.back_mut() {
            page.filled = count;
        }
    }

    /// Whether what is counted is there, and digests are right.
    pub(crate) fn is_sound(&self) -> bool {
        let filled = self.pages.len() <= 1 || self.pages.front().is_some_and(|page| page.left > 0);
        let left: usize = self.pages.iter().map(|page| page.left as usize).sum();
        let bytes: usize = self.iter().map(|(_, entry)| entry.0.len()).sum();
        filled
            && bytes == self.bytes
            && left == self.len
            && self.pages.len() <= MAX_PAGES
            && self.pages.iter().all(Page::is_sound)
    }

    /// Where the page of a place stands.
    fn page_at(&self, place: Place) -> usize {
        let first = Place::new(self.first_page, 0);
        (place.0.wrapping_sub(first.0) & Place::MASK) as usize / PAGE_ENTRIES
    }

    /// So many entries have been taken out, and so many bytes with them.
    fn taken_out(&mut self, count: usize, bytes: usize) {
        self.len -= count;
        self.bytes -= bytes;
        self.drop_empty_pages();
        let oldest = self.pages.front().and_then(|page| page.entries().next());
        self.since = oldest.map_or(Timestamp::default(), |(_, entry)| entry.at());
    }

    /// Forgets sealed pages at the beginning that have nothing left.
    fn drop_empty_pages(&mut self) {
        while self.pages.len() > 1 && self.pages.front().is_some_and(|page| page.left == 0) {
            self.pages.pop_front();
            self.first_page += 1;
        }
    }
}

impl Place {
    /// Bits of a place: those above are free for whoever keeps it.
    pub(crate) const BITS: u32 = 30;
    const MASK: u32 = (1 << Self::BITS) - 1;

    fn new(page: u64, at: u32) -> Self {
        Self((page as u32).wrapping_mul(PAGE_ENTRIES as u32) & Self::MASK | at)
    }

    /// The place as a number of [`Place::BITS`].
    pub(crate) fn number(self) -> u32 {
        self.0
    }

    /// The place from its number.
    pub(crate) fn from_number(number: u32) -> Self {
        Self(number & Self::MASK)
    }

    /// Which of the entries of its page it is.
    fn in_page(self) -> u32 {
        self.0 % PAGE_ENTRIES as u32
    }
}

impl Entry<'_> {
    /// When it finished.
    pub(crate) fn at(self) -> Timestamp {
        finished::name(self.0).0
    }

    /// Its id.
    pub(crate) fn id(self) -> CommandId {
        finished::name(self.0).1
    }

    /// What it was.
    pub(crate) fn read(self) -> Finished {
        finished::read(self.0)
    }
}

impl Page {
    /// The entries that are still there, each with its place among those that were written.
    fn entries(&self) -> impl Iterator<Item = (u32, Entry<'_>)> {
        self.walk().map(|(at, _, entry)| (at, entry))
    }

    /// The same, with where each begins.
    fn walk(&self) -> impl Iterator<Item = (u32, usize, Entry<'_>)> {
        let mut rest = &self.content[self.begin..];
        let entries = std::iter::from_fn(move || {
            let begin = self.content.len() - rest.len();
            let (entry, behind) = finished::split_entry(rest)?;
            rest = behind;
            Some((begin, Entry(entry)))
        });
        let first = self.there.trailing_zeros();
        let placed = (first..).zip(entries).map(|(at, (begin, entry))| (at, begin, entry));
        placed.filter(|(at, ..)| self.there >> at & 1 == 1)
    }

    /// Adds an entry; gives its place and its length.
    #[inline]
    fn append(&mut self, write: impl FnOnce(&mut Vec<u8>)) -> (u32, usize) {
        self.content.reserve(ROOM_BYTES);
        let (begin, at) = (self.content.len(), self.written);
        let entry = finished::put_entry(&mut self.content, write);
        self.digest = self.digest.wrapping_add(finished::digest(&self.content[entry..]));
        if self.there == 0 {
            self.begin = begin;
        }
        self.there |= 1 << at;
        self.written += 1;
        self.left += 1;
        self.filled += 1;
        (at, self.content.len() - entry)
    }

    /// Takes an entry out; gives its length.
    fn take_out(&mut self, at: u32) -> usize {
        let (_, _, entry) = self.walk().find(|(place, ..)| *place == at).expect("it is there");
        let (digest, bytes) = (finished::digest(entry.0), entry.0.len());
        let first = self.walk().find(|(place, ..)| *place != at).map(|(_, begin, _)| begin);
        self.digest = self.digest.wrapping_sub(digest);
        self.begin = first.unwrap_or(self.content.len());
        self.there &= !(1 << at);
        self.left -= 1;
        self.make_room();
        bytes
    }

    /// Takes out the first entries for as long as `is_over` says so; gives how many, and their bytes.
    fn forget_first(&mut self, mut is_over: impl FnMut(u32, Entry<'_>) -> bool) -> (usize, usize) {
        let (mut there, mut count, mut bytes, mut begin) = (self.there, 0, 0, self.content.len());
        for (at, entry_begin, entry) in self.walk() {
            if !is_over(at, entry) {
                begin = entry_begin;
                break;
            }
            there &= !(1 << at);
            count += 1;
            bytes += entry.0.len();
        }
        // Nothing is left of most pages then, and nobody has to read their entries again.
        self.digest = match there {
            0 => 0,
            _ => self.walk().take(count).fold(self.digest, |left, (.., entry)| {
                left.wrapping_sub(finished::digest(entry.0))
            }),
        };
        (self.there, self.begin) = (there, begin);
        self.left -= count as u32;
        self.make_room();
        (count, bytes)
    }

    /// A trip where little ends keeps its page for long: what is gone from it gives its room to what comes.
    fn make_room(&mut self) {
        if self.begin * 2 > self.content.len() {
            self.content.drain(..self.begin);
            self.begin = 0;
        }
    }

    /// Keeps no more room than it needs; gives the rest to the page that comes next.
    fn seal(&mut self) -> Vec<u8> {
        let exact = self.content.as_slice().to_vec();
        let mut room = std::mem::replace(&mut self.content, exact);
        room.clear();
        if room.capacity() > MAX_REUSED_BYTES { Vec::new() } else { room }
    }

    /// Whether what is counted is there, in order of finishing, and the digest is right.
    fn is_sound(&self) -> bool {
        let digests = self.entries().map(|(_, entry)| finished::digest(entry.0));
        self.digest == digests.fold(0, u64::wrapping_add)
            && self.left == self.there.count_ones()
            && self.left <= self.written
            && self.written <= self.filled
            && self.filled as usize <= PAGE_ENTRIES
    }
}
