//! The idempotency log: a FIFO of finished records and command outcomes.
//!
//! Entries are rarely read, so they stay encoded ([`finished::put`], about 70 bytes each) until a
//! retry or late confirm needs them.
//!
//! They are grouped into pages of [`PAGE_ENTRIES`]. All pages but the last are sealed. Snapshots
//! write a sealed page once and then refer to it by digest, unless a late confirm reacquires one of
//! its holds. Eviction does not rewrite the first page: the number of remaining entries is stored
//! with the digest.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use proto::ids::{CommandId, Timestamp};

use crate::collections::prefetch::{fetch, fetch_whole};
use crate::seat_map::encoding::finished;
use crate::seat_map::encoding::finished::Finished;
use crate::seat_map::model::limits::{MAX_PAGES, PAGE_ENTRIES};

/// Bytes reserved before each append.
const ROOM_BYTES: usize = 96;

/// Initial capacity of the first page. It fits a few holds, which avoids the cache misses and
/// fragmentation of an early reallocation.
const FIRST_ROOM_BYTES: usize = 4 * ROOM_BYTES;

/// Largest buffer reused for the next page, in bytes.
const MAX_REUSED_BYTES: usize = 4 * ROOM_BYTES * PAGE_ENTRIES;

/// Finished records and command outcomes, oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct IdempotencyLog {
    /// How many entries there are.
    len: usize,
    /// When the oldest entry finished.
    since: Timestamp,
    /// Bytes of all entries.
    bytes: usize,
    /// Number of the first page, which equals the count of evicted pages.
    first_page: u64,
    /// All pages; the last one is open.
    pages: VecDeque<Page>,
    /// Sealed pages modified since the last `take_changed`. Not replicated.
    changed: Vec<u64>,
    /// Set while a batch runs.
    undo: Option<Box<Undo>>,
}

/// The log before a batch: its totals, and a copy of each page that has changed since.
#[derive(Clone, Debug)]
struct Undo {
    len: usize,
    since: Timestamp,
    bytes: usize,
    changed: usize,
    numbers: Range<u64>,
    pages: BTreeMap<u64, Page>,
}

/// An entry's location: the low bits of its page number, and its index in the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place(u32);

/// An encoded [`Finished`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Entry<'a>(pub(crate) &'a [u8]);

/// A run of entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct Page {
    /// Length-prefixed entries, including removed ones.
    content: Vec<u8>,
    /// Offset of the first retained entry.
    begin: usize,
    /// Bitmap of retained entries.
    retained: u64,
    /// Number of entries written to `content`.
    written: u32,
    /// Number of retained entries.
    pub(crate) left: u32,
    /// Number of entries ever added, including those omitted by a snapshot restore.
    pub(crate) filled: u32,
    /// Sum of the digests of retained entries.
    pub(crate) digest: u64,
}

const _: () = assert!(PAGE_ENTRIES == u64::BITS as usize, "a page has a bit for each entry");
const _: () =
    assert!(MAX_PAGES < 1 << (Place::BITS - PAGE_ENTRIES.ilog2()), "page locations must be unique");

impl IdempotencyLog {
    /// How many entries there are.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Number of entries in sealed pages.
    pub(crate) fn sealed_entries(&self) -> usize {
        self.len - self.pages.back().map_or(0, |page| page.left as usize)
    }

    /// The entries with their places, oldest first.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Place, Entry<'_>)> {
        self.numbers().flat_map(|number| self.page(number))
    }

    /// The entry at a place.
    pub(crate) fn entry(&self, place: Place) -> Entry<'_> {
        let page = &self.pages[self.page_at(place)];
        let found = page.entries().find(|(at, _)| *at == place.in_page());
        found.expect("the id index points to a retained entry").1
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

    /// The retained entries of a page.
    pub(crate) fn page(&self, number: u64) -> impl Iterator<Item = (Place, Entry<'_>)> {
        let page = number.checked_sub(self.first_page).and_then(|at| self.pages.get(at as usize));
        let entries = page.into_iter().flat_map(Page::entries);
        entries.map(move |(at, entry)| (Place::new(number, at), entry))
    }

    /// Returns and clears the list of modified sealed pages.
    pub(crate) fn take_changed(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.changed)
    }

    /// Marks a sealed page as modified.
    pub(crate) fn changes(&mut self, number: u64) {
        if !self.changed.contains(&number) {
            self.changed.push(number);
        }
    }

    /// Prefetches the header of the open idempotency page.
    #[inline]
    pub(crate) fn prefetch(&self) {
        if let Some(page) = self.pages.back() {
            fetch(page);
        }
    }

    /// Prefetches the append position. Call after [`IdempotencyLog::prefetch`].
    #[inline]
    pub(crate) fn prefetch_end(&self) {
        if let Some(page) = self.pages.back() {
            fetch_whole::<[u8; ROOM_BYTES]>(page.content.as_ptr_range().end.cast());
        }
    }

    /// Appends an entry, which `write` must encode in the format of [`finished::put`].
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

    /// Removes the entry at `place`.
    pub(crate) fn take_out(&mut self, place: Place) {
        let at = self.page_at(place);
        let number = self.first_page + at as u64;
        if self.sealed().contains(&number) {
            self.changes(number);
        }
        self.save_page(at);
        let bytes = self.pages[at].take_out(place.in_page());
        self.taken_out(1, bytes);
    }

    /// Evicts entries from the first page while their finish time satisfies `is_over`. Reports each
    /// id and location to the callback.
    pub(crate) fn forget_first(
        &mut self,
        mut is_over: impl FnMut(Timestamp) -> bool,
        mut on_evict: impl FnMut(CommandId, Place, Entry<'_>),
    ) {
        self.save_page(0);
        let number = self.first_page;
        let Some(page) = self.pages.front_mut() else { return };
        let (count, bytes) = page.forget_first(|at, entry| {
            let (finished, id) = finished::name(entry.0);
            let over = is_over(finished);
            if over {
                on_evict(id, Place::new(number, at), entry);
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

    /// Sets the first page number during a restore.
    pub(crate) fn begin_at(&mut self, first_page: u64) {
        debug_assert!(self.pages.is_empty(), "restore requires an empty log");
        self.first_page = first_page;
    }

    /// Seals the open page and starts a new one. A restore may seal a page that is not full.
    #[cold]
    pub(crate) fn begin_page(&mut self) {
        let first = || Vec::with_capacity(FIRST_ROOM_BYTES);
        let content = self.pages.back_mut().map_or_else(first, Page::seal);
        if self.pages.is_empty() {
            // Many trips never need a second page.
            self.pages.reserve_exact(1);
        }
        self.pages.push_back(Page { content, ..Page::default() });
        self.drop_empty_pages();
    }

    /// Restores the last page's fill count, which includes evicted entries.
    pub(crate) fn filled(&mut self, count: u32) {
        if let Some(page) = self.pages.back_mut() {
            page.filled = count;
        }
    }

    /// Checks counts and digests against the entries.
    pub(crate) fn is_consistent(&self) -> bool {
        let filled = self.pages.len() <= 1 || self.pages.front().is_some_and(|page| page.left > 0);
        let left: usize = self.pages.iter().map(|page| page.left as usize).sum();
        let bytes: usize = self.iter().map(|(_, entry)| entry.0.len()).sum();
        filled
            && bytes == self.bytes
            && left == self.len
            && self.pages.len() <= MAX_PAGES
            && self.pages.iter().all(Page::is_consistent)
    }

    /// Makes the following changes revertible.
    pub(super) fn begin_undo(&mut self) {
        let Self { len, since, bytes, .. } = *self;
        let changed = self.changed.len();
        let numbers = self.numbers();
        let pages = BTreeMap::new();
        self.undo = Some(Box::new(Undo { len, since, bytes, changed, numbers, pages }));
        self.save_page(self.pages.len().saturating_sub(1));
    }

    pub(super) fn discard_undo(&mut self) {
        self.undo = None;
    }

    /// The numbers of the pages that were changed, dropped or added.
    pub(super) fn pages_to_undo(&self) -> Vec<u64> {
        let undo = self.undo.as_ref().expect("a batch is running");
        undo.pages.keys().copied().chain(undo.numbers.end..self.numbers().end).collect()
    }

    pub(super) fn undo(&mut self) {
        let undo = self.undo.take().expect("a batch is running");
        self.pages.truncate(undo.numbers.end.saturating_sub(self.first_page) as usize);
        for (number, page) in undo.pages.into_iter().rev() {
            match number.checked_sub(self.first_page) {
                Some(at) => self.pages[at as usize] = page,
                None => self.pages.push_front(page),
            }
        }
        self.changed.truncate(undo.changed);
        self.len = undo.len;
        self.since = undo.since;
        self.bytes = undo.bytes;
        self.first_page = undo.numbers.start;
    }

    /// Call this before changing or dropping a page.
    fn save_page(&mut self, at: usize) {
        let number = self.first_page + at as u64;
        if let Some(undo) = self.undo.as_mut().filter(|undo| undo.numbers.contains(&number)) {
            undo.pages.entry(number).or_insert_with(|| self.pages[at].clone());
        }
    }

    fn numbers(&self) -> Range<u64> {
        self.first_page..self.first_page + self.pages.len() as u64
    }

    /// Index into `pages` for a location.
    fn page_at(&self, place: Place) -> usize {
        let first = Place::new(self.first_page, 0);
        (place.0.wrapping_sub(first.0) & Place::MASK) as usize / PAGE_ENTRIES
    }

    /// Updates the totals and the oldest timestamp after a removal.
    fn taken_out(&mut self, count: usize, bytes: usize) {
        self.len -= count;
        self.bytes -= bytes;
        self.drop_empty_pages();
        let oldest = self.pages.front().and_then(|page| page.entries().next());
        self.since = oldest.map_or(Timestamp::default(), |(_, entry)| entry.at());
    }

    /// Drops leading sealed pages that are empty.
    fn drop_empty_pages(&mut self) {
        while self.pages.len() > 1 && self.pages.front().is_some_and(|page| page.left == 0) {
            self.save_page(0);
            self.pages.pop_front();
            self.first_page += 1;
        }
    }
}

impl Place {
    /// Width of a location. Callers may use the higher bits as tags.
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

    /// The entry's index in its page.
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

    /// Decodes the entry.
    pub(crate) fn read(self) -> Finished {
        finished::read(self.0)
    }
}

impl Page {
    /// Retained entries with their indexes.
    fn entries(&self) -> impl Iterator<Item = (u32, Entry<'_>)> {
        self.walk().map(|(at, _, entry)| (at, entry))
    }

    /// Retained entries with their indexes and byte offsets.
    fn walk(&self) -> impl Iterator<Item = (u32, usize, Entry<'_>)> {
        let mut rest = &self.content[self.begin..];
        let entries = std::iter::from_fn(move || {
            let begin = self.content.len() - rest.len();
            let (entry, behind) = finished::split_entry(rest)?;
            rest = behind;
            Some((begin, Entry(entry)))
        });
        let first = self.retained.trailing_zeros();
        let placed = (first..).zip(entries).map(|(at, (begin, entry))| (at, begin, entry));
        placed.filter(|(at, ..)| self.retained >> at & 1 == 1)
    }

    /// Appends an entry and returns its index and length.
    #[inline]
    fn append(&mut self, write: impl FnOnce(&mut Vec<u8>)) -> (u32, usize) {
        self.content.reserve(ROOM_BYTES);
        let begin = self.content.len();
        let at = self.written;
        let entry = finished::put_entry(&mut self.content, write);
        self.digest = self.digest.wrapping_add(finished::digest(&self.content[entry..]));
        if self.retained == 0 {
            self.begin = begin;
        }
        self.retained |= 1 << at;
        self.written += 1;
        self.left += 1;
        self.filled += 1;
        (at, self.content.len() - entry)
    }

    /// Removes an entry and returns its length.
    fn take_out(&mut self, at: u32) -> usize {
        let (_, _, entry) =
            self.walk().find(|(place, ..)| *place == at).expect("the entry is retained");
        let digest = finished::digest(entry.0);
        let bytes = entry.0.len();
        let first = self.walk().find(|(place, ..)| *place != at).map(|(_, begin, _)| begin);
        self.digest = self.digest.wrapping_sub(digest);
        self.begin = first.unwrap_or(self.content.len());
        self.retained &= !(1 << at);
        self.left -= 1;
        self.make_room();
        bytes
    }

    /// Evicts leading entries while `is_over` is true. Returns their count and total size.
    fn forget_first(&mut self, mut is_over: impl FnMut(u32, Entry<'_>) -> bool) -> (usize, usize) {
        let mut retained = self.retained;
        let mut count = 0;
        let mut bytes = 0;
        let mut begin = self.content.len();
        for (at, entry_begin, entry) in self.walk() {
            if !is_over(at, entry) {
                begin = entry_begin;
                break;
            }
            retained &= !(1 << at);
            count += 1;
            bytes += entry.0.len();
        }
        // Usually the page is now empty, so nothing needs rehashing.
        self.digest = match retained {
            0 => 0,
            _ => self.walk().take(count).fold(self.digest, |left, (.., entry)| {
                left.wrapping_sub(finished::digest(entry.0))
            }),
        };
        self.retained = retained;
        self.begin = begin;
        self.left -= count as u32;
        self.make_room();
        (count, bytes)
    }

    /// Reclaims the space of evicted entries, since a quiet trip keeps its page for a long time.
    fn make_room(&mut self) {
        if self.begin * 2 > self.content.len() {
            self.content.drain(..self.begin);
            self.begin = 0;
        }
    }

    /// Copies the content to an exact-size buffer and returns the old buffer for reuse.
    fn seal(&mut self) -> Vec<u8> {
        let exact = self.content.as_slice().to_vec();
        let mut room = std::mem::replace(&mut self.content, exact);
        room.clear();
        if room.capacity() > MAX_REUSED_BYTES { Vec::new() } else { room }
    }

    /// Checks counts and digests against the entries.
    fn is_consistent(&self) -> bool {
        let digests = self.entries().map(|(_, entry)| finished::digest(entry.0));
        self.digest == digests.fold(0, u64::wrapping_add)
            && self.left == self.retained.count_ones()
            && self.left <= self.written
            && self.written <= self.filled
            && self.filled as usize <= PAGE_ENTRIES
    }
}
