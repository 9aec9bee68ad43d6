//! Recent changes, encoded once into reused pages that watchers and the feed read.
//!
//! All trips of a shard share one journal. This bounds memory regardless of the trip count, gives
//! busy trips more history and keeps writes sequential. Each trip's changes form a linked list,
//! newest first. A change is decoded when it is first read.

use std::collections::VecDeque;
use std::fmt;
use std::ops::Range;
use std::sync::OnceLock;

use prost::Message as _;
use proto::ids::Timestamp;

use crate::collections::prefetch::fetch_to_write;
use crate::seat_map::encoding::change::{self, NewChange, StoredChange};
use crate::seat_map::model::limits::MAX_CHANGES;
use crate::seat_map::model::{Change, Layout, OwnerState};

/// The end of a chain.
pub(crate) const NOWHERE: u64 = u64::MAX;

/// A page is closed at this size, shortly before its buffer would double.
const PAGE_BYTES: usize = 19 << 10;

/// A feed's journal keeps fewer changes than its limit if they average more than this.
const MAX_MEAN_CHANGE_BYTES: u64 = 512;

/// Recent changes of one or more trips. Boxed so that lending it is cheap; the default journal
/// allocates on first use. A clone is empty, because a copied trip has its own history.
#[derive(Default)]
pub struct Journal(Option<Box<Pages>>);

#[derive(Default)]
struct Pages {
    /// The page being filled, and the earlier ones, oldest first.
    open: Page,
    closed: VecDeque<Page>,
    /// The number of the first change that readers of a chain get.
    oldest: u64,
    /// Capacity in changes.
    limit: u64,
    /// With a feed, the first change that it still needs. It may be older than `oldest`.
    pinned: Option<u64>,
    /// The trip whose changes are being written, for the feed.
    trip: String,
}

#[derive(Default)]
struct Page {
    /// The number of the first change.
    first: u64,
    bytes: Vec<u8>,
    entries: Vec<Entry>,
}

struct Entry {
    /// The number of the change of the same trip before this one, or [`NOWHERE`].
    before: u64,
    at: Timestamp,
    /// Its offset in the page.
    start: usize,
    decoded: OnceLock<Box<(Change, Option<OwnerState>)>>,
}

impl Journal {
    /// A journal of the last `limit` changes.
    ///
    /// # Panics
    /// If `limit` is zero.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self(Some(Pages::new(limit)))
    }

    /// Like [`Journal::new`], but also keeps every change until [`Journal::unpin_before`].
    pub(crate) fn with_feed(limit: usize) -> Self {
        let mut journal = Self::new(limit);
        journal.unpin_before(0);
        journal
    }

    pub(crate) fn has_feed(&self) -> bool {
        self.0.as_ref().is_some_and(|pages| pages.pinned.is_some())
    }

    pub(crate) fn unpin_before(&mut self, number: u64) {
        self.pages().pinned = Some(number);
    }

    /// Names the trip of the following changes.
    #[inline]
    pub(crate) fn for_trip(&mut self, trip: &str) -> &mut Self {
        let name = &mut self.pages().trip;
        name.clear();
        name.push_str(trip);
        self
    }

    #[inline]
    fn pages(&mut self) -> &mut Pages {
        self.0.get_or_insert_with(|| Pages::new(MAX_CHANGES))
    }

    /// Appends a change linked to `before` and returns its number.
    pub(super) fn push(&mut self, before: u64, change: &NewChange<'_>, layout: &Layout) -> u64 {
        self.append(before, change.at, |out, trip| change::put(out, trip, change, layout))
    }

    /// Appends a change of a whole trip that has no seat map in memory.
    pub(crate) fn push_unlinked(&mut self, change: &Change) {
        self.append(NOWHERE, change.at, |out, trip| change::put_without_places(out, trip, change));
    }

    #[inline]
    fn append(&mut self, before: u64, at: Timestamp, put: impl FnOnce(&mut Vec<u8>, &str)) -> u64 {
        let pages = self.pages();
        if pages.open.bytes.len() >= PAGE_BYTES {
            pages.close_page();
        }
        let Pages { open, oldest, limit, trip, .. } = pages;
        let number = open.end();
        let start = open.bytes.len();
        // A cloned trip still refers to a change in the journal of its original.
        let before = if before < number { before } else { NOWHERE };
        open.entries.push(Entry { before, at, start, decoded: OnceLock::new() });
        put(&mut open.bytes, trip);
        fetch_to_write(&open.bytes);
        *oldest = (number + 1).saturating_sub(*limit).max(*oldest);
        number
    }

    /// The number of the next change.
    #[inline]
    pub(crate) fn next_number(&self) -> u64 {
        self.0.as_ref().map_or(0, |pages| pages.open.end())
    }

    /// Rolls back all changes from `number` on. Changes that they displaced are not restored.
    pub(super) fn forget_from(&mut self, number: u64) {
        let Some(pages) = &mut self.0 else { return };
        while pages.open.first > number {
            pages.open =
                pages.closed.pop_back().unwrap_or(Page { first: number, ..Page::default() });
        }
        pages.oldest = pages.oldest.min(number);
        let page = &mut pages.open;
        page.bytes.truncate(page.offset(number));
        page.entries.truncate((number - page.first) as usize);
    }

    /// The changes of a chain that are still kept, newest first.
    pub(super) fn chain(&self, newest: u64) -> impl Iterator<Item = Kept<'_>> {
        std::iter::successors(self.get(newest), |kept| self.get(kept.entry.before))
    }

    /// Every change, oldest first.
    pub(crate) fn changes(&self) -> impl Iterator<Item = &Change> {
        let oldest = self.0.as_ref().map_or(0, |pages| pages.oldest);
        (oldest..self.next_number()).filter_map(|number| Some(self.get(number)?.read().0))
    }

    fn get(&self, number: u64) -> Option<Kept<'_>> {
        let pages = self.0.as_ref()?;
        (pages.oldest..pages.open.end()).contains(&number).then(|| pages.get(number))
    }

    /// A change that is pinned.
    #[inline]
    pub(crate) fn pinned(&self, number: u64) -> Kept<'_> {
        self.0.as_ref().expect("the journal has a feed").get(number)
    }

    /// Appends the encoding of pinned changes.
    pub(crate) fn copy_to(&self, mut numbers: Range<u64>, out: &mut Vec<u8>) {
        while let Some(pages) = self.0.as_ref().filter(|_| !numbers.is_empty()) {
            let page = pages.page_of(numbers.start);
            out.extend_from_slice(
                &page.bytes[page.offset(numbers.start)..page.offset(numbers.end)],
            );
            numbers.start = page.end();
        }
    }
}

/// A change in a journal.
pub(crate) struct Kept<'a> {
    entry: &'a Entry,
    /// Its encoding, with the length.
    pub(crate) bytes: &'a [u8],
}

impl<'a> Kept<'a> {
    pub(crate) fn at(&self) -> Timestamp {
        self.entry.at
    }

    pub(crate) fn stored(&self) -> StoredChange {
        StoredChange::decode_length_delimited(self.bytes).expect("the journal has encoded it")
    }

    pub(super) fn read(self) -> (&'a Change, Option<&'a OwnerState>) {
        let load = || StoredChange::decode_briefly(self.bytes).ok()?.load();
        let decode = || load().expect("the journal has encoded it").into();
        let (change, owner) = &**self.entry.decoded.get_or_init(decode);
        (change, owner.as_ref())
    }
}

impl Pages {
    fn new(limit: usize) -> Box<Self> {
        assert!(limit > 0, "a journal keeps at least one change");
        Box::new(Self { limit: limit as u64, ..Self::default() })
    }

    #[inline]
    fn page_of(&self, number: u64) -> &Page {
        if number >= self.open.first {
            return &self.open;
        }
        &self.closed[self.closed.partition_point(|page| page.end() <= number)]
    }

    #[inline]
    fn get(&self, number: u64) -> Kept<'_> {
        let page = self.page_of(number);
        let entry = &page.entries[(number - page.first) as usize];
        Kept { entry, bytes: &page.bytes[entry.start..page.offset(number + 1)] }
    }

    /// Drops the pages that are no longer needed, and continues in one of them.
    #[cold]
    fn close_page(&mut self) {
        let mut next = Page::default();
        let mut bytes = 0;
        if self.pinned.is_some() {
            bytes = self.closed.iter().map(|page| page.bytes.len() as u64).sum();
        }
        while let Some(page) = self.closed.pop_front_if(|page| {
            (page.end() <= self.oldest || bytes / MAX_MEAN_CHANGE_BYTES > self.limit)
                && self.pinned.is_none_or(|pinned| page.end() <= pinned)
        }) {
            bytes = bytes.saturating_sub(page.bytes.len() as u64);
            self.oldest = self.oldest.max(page.end());
            next = page;
        }
        next.first = self.open.end();
        next.entries.clear();
        next.bytes.clear();
        next.bytes.shrink_to(2 * PAGE_BYTES);
        self.closed.push_back(std::mem::replace(&mut self.open, next));
    }
}

impl Page {
    /// The number after its last change.
    #[inline]
    fn end(&self) -> u64 {
        self.first + self.entries.len() as u64
    }

    /// Where a change starts, or the size of the page for a later one.
    #[inline]
    fn offset(&self, number: u64) -> usize {
        self.entries.get((number - self.first) as usize).map_or(self.bytes.len(), |it| it.start)
    }
}

impl Clone for Journal {
    fn clone(&self) -> Self {
        Self(None)
    }
}

impl fmt::Debug for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let oldest = self.0.as_ref().map_or(0, |pages| pages.oldest);
        write!(f, "Journal({} changes from {oldest})", self.next_number() - oldest)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proto::ids::SeatNo;

    use super::*;
    use crate::seat_map::model::{ChangeKind, LayoutSpec, Places, ZoneKind, ZoneSpec};

    fn layout() -> Layout {
        let zone =
            ZoneSpec { name: "floor".into(), kind: ZoneKind::GeneralAdmission { capacity: 1 } };
        Layout::new(LayoutSpec { zones: vec![zone], seats: Vec::new(), rows: Vec::new() }).unwrap()
    }

    fn change(version: u64, seats: u32) -> Change {
        let places = Places::Seats((0..seats).map(SeatNo::new).collect());
        Change {
            version,
            pos: Default::default(),
            at: Default::default(),
            kind: ChangeKind::Held,
            hold: Default::default(),
            buyer: Default::default(),
            legs: Default::default(),
            places,
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(48))]

        #[test]
        fn it_matches_a_list_across_pages_and_rollbacks(
            (limit, has_feed) in (1..40_usize, any::<bool>()),
            commands in prop::collection::vec((1..30_u64, 0..600_u32, 0..3_u8), 1..12),
        ) {
            let mut journal =
                if has_feed { Journal::with_feed(limit) } else { Journal::new(limit) };
            let layout = layout();
            let mut list = Vec::new();
            let mut oldest = 0;
            let mut pinned = 0;
            for (count, seats, ending) in commands {
                let start = list.len() as u64;
                for number in start..start + count {
                    let new = change(number, seats);
                    let before = number.wrapping_sub(1);
                    assert_eq!(journal.push(before, &(&new).into(), &layout), number);
                    list.push(new);
                }
                oldest = list.len().saturating_sub(limit).max(oldest);
                if ending == 0 {
                    journal.forget_from(start);
                    list.truncate(start as usize);
                    oldest = oldest.min(list.len());
                }
                let end = list.len() as u64;
                let chain =
                    Vec::from_iter(journal.chain(end.wrapping_sub(1)).map(|it| it.read().0));
                assert!(list[oldest..].iter().rev().take(chain.len()).eq(chain.iter().copied()));
                assert!(has_feed || chain.len() == list.len() - oldest);
                if has_feed && ending == 1 {
                    let mut copied = Vec::new();
                    let mut expected = Vec::new();
                    journal.copy_to(pinned..end, &mut copied);
                    for one in &list[pinned as usize..] {
                        change::put(&mut expected, "", &one.into(), &layout);
                    }
                    assert!(copied == expected);
                    journal.unpin_before(end);
                    pinned = end;
                }
            }
        }
    }

    #[test]
    fn large_changes_do_not_grow_a_feeds_journal_beyond_its_bytes() {
        let mut journal = Journal::with_feed(1_000);
        let layout = layout();
        let large = change(1, 1_000);
        for _ in 0..1_000 {
            let number = journal.push(NOWHERE, &(&large).into(), &layout);
            journal.unpin_before(number + 1);
        }
        let bytes: usize = journal.pages().closed.iter().map(|page| page.bytes.len()).sum();
        assert!((400_000..600_000).contains(&bytes), "{bytes}");
    }
}
