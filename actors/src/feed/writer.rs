//! Appends changes to pages, applies retention and selects pages for readers.

use std::ops::Range;

use bytes::Bytes;
use prost::Message as _;

use super::gaps::{Gap, Gaps};
use super::reader::{Cursor, FeedError, SelectedPage, Selection};
use super::record::PageHeader;
use crate::ids::{Timestamp, TripId};
use crate::limits::MAX_JOURNAL_CHANGES;
use crate::seat_map::Journal;
use crate::storage::changed::Changed;
use crate::storage::key_prefix;
use crate::storage::page_log::{PageLog, PageRef};

/// The number of the feed's only page queue.
const QUEUE: u8 = 0;

/// Size at which a page is sealed: about 700 changes. With its header it stays within the
/// allocator's size class of 64 KiB; the next one is a quarter larger.
const PAGE_BYTES: usize = 62 << 10;

/// Pages per read by offset.
const BATCH_PAGES: usize = 16;

pub(crate) struct Feed {
    pub(crate) pages: PageLog<PageHeader>,
    /// The last changes of all trips.
    pub(crate) journal: Journal,
    /// The page being filled: its header, its changes in the journal, and their size.
    header: PageHeader,
    open: Range<u64>,
    open_bytes: usize,
    /// Every change after this time is retained.
    pub(crate) complete_after: Timestamp,
    pub(crate) gaps: Gaps,
}

/// The changes that a reader has yet to read.
pub(crate) struct Backlog {
    pub(crate) bytes: usize,
    pub(crate) age_ms: u64,
}

impl Default for Feed {
    fn default() -> Self {
        Self {
            pages: PageLog::new(key_prefix::FEED_PAGE, QUEUE),
            header: PageHeader::new(0),
            journal: Journal::with_feed(MAX_JOURNAL_CHANGES),
            open: 0..0,
            open_bytes: 0,
            complete_after: Timestamp::default(),
            gaps: Gaps::default(),
        }
    }
}

impl Feed {
    pub(crate) fn first_offset(&self) -> u64 {
        self.header_at(0).first_retained()
    }

    pub(crate) fn end_offset(&self) -> u64 {
        self.header.end_offset
    }

    pub(crate) fn bytes(&self) -> usize {
        self.pages.bytes() + self.open_bytes
    }

    /// The number of changes in the journal that were neither appended nor discarded.
    pub(crate) fn pending(&self) -> u64 {
        self.journal.next_number() - self.open.end
    }

    /// Takes the pending changes, which are those of one command.
    pub(crate) fn append(&mut self, trip: &str) {
        for number in self.open.end..self.journal.next_number() {
            let change = self.journal.pinned(number);
            self.open.end += 1;
            self.open_bytes += change.bytes.len();
            self.header.add_trip(trip);
            self.header.end_offset += 1;
            self.header.last_at_ms = change.at().as_unix_ms();
            if self.open_bytes >= PAGE_BYTES {
                self.seal();
            }
        }
    }

    /// Leaves the pending changes to watchers.
    pub(crate) fn discard(&mut self) {
        self.seal();
        self.open_at(self.journal.next_number());
    }

    fn open_at(&mut self, number: u64) {
        self.open = number..number;
        self.open_bytes = 0;
        self.journal.unpin_before(number);
    }

    /// Continues at `offset` without retaining anything before it.
    pub(crate) fn skip_to(&mut self, offset: u64, at: Timestamp) {
        self.trim(Timestamp::MAX, 0);
        self.resume(offset, at);
    }

    /// Continues at `offset`, and keeps the earlier changes.
    pub(crate) fn leave_gap(&mut self, offset: u64) {
        self.seal();
        let gap = Gap { start: self.end_offset(), end: offset.max(self.end_offset()) };
        self.header = PageHeader::new(gap.end);
        self.gaps.0.push(gap);
    }

    /// Continues at `offset`, after the restored pages.
    pub(crate) fn resume(&mut self, offset: u64, complete_after: Timestamp) {
        self.header = PageHeader::new(offset);
        self.complete_after = complete_after;
    }

    /// Drops the pages that end before `before`, and the oldest beyond `max_bytes`.
    pub(crate) fn trim(&mut self, before: Timestamp, max_bytes: usize) {
        if self.header.last_at_ms < before.as_unix_ms() {
            self.seal();
        }
        loop {
            let is_full = self.pages.bytes() > max_bytes;
            let is_obsolete = |page: &PageHeader| {
                let has_nothing = page.first_retained() == page.end_offset;
                is_full || has_nothing || page.last_at_ms < before.as_unix_ms()
            };
            let Some(page) = self.pages.pop_if(is_obsolete) else { return };
            self.complete_after = Timestamp::from_unix_ms(page.last_at_ms);
        }
    }

    /// The size of the pages that a reader at `offset` still needs, and the age at `now` of the
    /// first one. [`Feed::trim`] drops pages by both. `None` if the reader has missed changes.
    pub(crate) fn backlog(&self, offset: u64, now: Timestamp) -> Option<Backlog> {
        let offset = self.gaps.resolve(offset).ok().filter(|&it| it >= self.first_offset())?;
        if offset >= self.end_offset() {
            return Some(Backlog { bytes: 0, age_ms: 0 });
        }
        let index = self.pages.pages().partition_point(|page| page.summary.end_offset <= offset);
        let age_ms = now.as_unix_ms().saturating_sub(self.header_at(index).last_at_ms);
        Some(Backlog { bytes: self.pages.bytes_from(index), age_ms })
    }

    pub(crate) fn take_records(&mut self, records: &mut Vec<Changed>) {
        self.seal();
        self.pages.take_records(records);
    }

    pub(crate) fn restore_page(&mut self, key: &[u8], page: &[u8]) -> Result<(), String> {
        let header = match page {
            // See `Feed::place_stand_ins`.
            [] => PageHeader::default(),
            _ => PageHeader::decode_length_delimited(page).map_err(|error| error.to_string())?,
        };
        self.pages.restore(key, header, page.len()).map(drop)
    }

    /// The pages for one read from `cursor`.
    pub(crate) fn select(&self, cursor: Cursor) -> Result<Selection, FeedError> {
        let first_offset = self.first_offset();
        if let Cursor::Offset(offset) = cursor
            && self.gaps.resolve(offset)? < first_offset
        {
            return Err(FeedError::Expired { first_offset });
        }
        let is_behind = |page: &PageHeader| match cursor {
            Cursor::Start => false,
            Cursor::Offset(offset) => page.end_offset <= offset,
            Cursor::Time(at) => page.last_at_ms < at.as_unix_ms(),
            Cursor::End => true,
        };
        let pages = self.pages.pages();
        let indexes = pages.partition_point(|page| is_behind(&page.summary))..=pages.len();
        // A page that takes the place of a damaged one can be empty.
        let is_wanted = |page: &PageHeader| !is_behind(page) && !page.offsets().is_empty();
        let indexes = indexes.filter(|&index| is_wanted(self.header_at(index)));
        Ok(self.selection(indexes.take(BATCH_PAGES)))
    }

    /// The pages that may have changes of a trip after `after`, newest first.
    pub(crate) fn select_trip(
        &self,
        trip: &TripId,
        after: Timestamp,
        max_pages: usize,
    ) -> Selection {
        let is_wanted = |page: &PageHeader| {
            page.last_at_ms > after.as_unix_ms() && page.may_have(trip.as_str())
        };
        self.selection(
            (0..=self.pages.pages().len())
                .rev()
                .filter(|&index| is_wanted(self.header_at(index)))
                .take(max_pages),
        )
    }

    pub(super) fn selection(&self, indexes: impl Iterator<Item = usize>) -> Selection {
        let indexes = Vec::from_iter(indexes);
        let mut lost = Gaps::default();
        if indexes.iter().any(|&index| self.header_at(index).is_lost) {
            let headers = self.pages.pages().iter().map(|page| &page.summary);
            lost.0.extend(headers.filter(|page| page.is_lost).flat_map(|page| &page.missing));
        }
        let locate = |index| {
            if index < self.pages.pages().len() {
                self.pages.locate(index)
            } else {
                PageRef::Memory(self.encode_open())
            }
        };
        let select =
            |index| SelectedPage { offsets: self.header_at(index).offsets(), page: locate(index) };
        Selection {
            pages: indexes.into_iter().map(select).collect(),
            first_offset: self.first_offset(),
            end_offset: self.end_offset(),
            gaps: self.gaps.clone(),
            lost,
        }
    }

    /// The open page follows the sealed ones.
    pub(super) fn header_at(&self, index: usize) -> &PageHeader {
        self.pages.pages().get(index).map_or(&self.header, |page| &page.summary)
    }

    fn encode_open(&self) -> Bytes {
        let mut page = self.header.encode_length_delimited_to_vec();
        page.reserve_exact(self.open_bytes);
        self.journal.copy_to(self.open.clone(), &mut page);
        page.into()
    }

    fn seal(&mut self) {
        if self.open.is_empty() {
            return;
        }
        let content = self.encode_open();
        let next = PageHeader::new(self.end_offset());
        self.pages.push(std::mem::replace(&mut self.header, next), content);
        self.open_at(self.open.end);
    }
}
