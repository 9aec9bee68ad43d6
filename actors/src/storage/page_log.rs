//! A queue of immutable pages that move from memory to the snapshot store.

use std::collections::VecDeque;
use std::ops::Range;

use bytes::Bytes;
use raft::snapshot::ShardSnapshots;

use super::changed::Changed;

/// Pages with a summary of type `S`. Page numbers and boundaries differ between replicas.
#[derive(Debug)]
pub(crate) struct PageLog<S> {
    /// A record's key is this and the page number.
    prefix: [u8; 2],
    pages: VecDeque<Page<S>>,
    /// The number of the first page.
    first: u64,
    /// The pages in the committed snapshot, and in the one being written.
    stored: Range<u64>,
    writing: Option<Range<u64>>,
    bytes: usize,
    memory_bytes: usize,
}

#[derive(Debug)]
pub(crate) struct Page<S> {
    pub(crate) summary: S,
    bytes: usize,
    /// `None` once it is stored.
    content: Option<Bytes>,
    /// Whether the last snapshot has taken this content.
    is_taken: bool,
}

impl<S> Page<S> {
    fn in_memory(summary: S, content: Bytes) -> Self {
        Self { summary, bytes: content.len(), content: Some(content), is_taken: false }
    }

    /// Whether it awaits a snapshot.
    pub(crate) fn is_in_memory(&self) -> bool {
        self.content.is_some()
    }
}

/// Where to read a page, also from another thread.
pub(crate) enum PageRef {
    Memory(Bytes),
    Stored(Vec<u8>),
}

impl PageRef {
    /// Returns `None` if the page has been removed.
    pub(crate) fn read(self, snapshots: &ShardSnapshots) -> Result<Option<Bytes>, String> {
        match self {
            Self::Memory(content) => Ok(Some(content)),
            Self::Stored(key) => Ok(snapshots
                .get(&key)
                .map_err(|error| error.to_string())?
                .map(|(content, _)| content.into())),
        }
    }
}

impl<S> PageLog<S> {
    /// `queue` tells apart the page logs that share a key prefix.
    pub(crate) fn new(key_prefix: u8, queue: u8) -> Self {
        Self {
            prefix: [key_prefix, queue],
            pages: VecDeque::new(),
            first: 0,
            stored: 0..0,
            writing: None,
            bytes: 0,
            memory_bytes: 0,
        }
    }

    pub(crate) fn numbers(&self) -> Range<u64> {
        self.first..self.first + self.pages.len() as u64
    }

    pub(crate) fn pages(&self) -> &VecDeque<Page<S>> {
        &self.pages
    }

    /// Size of all pages.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Size of the pages from `index` on.
    pub(crate) fn bytes_from(&self, index: usize) -> usize {
        self.pages.range(index..).map(|page| page.bytes).sum()
    }

    /// Size of the pages that await a snapshot.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// Number of dropped pages that stay on disk until the next snapshot.
    pub(crate) fn obsolete(&self) -> u64 {
        self.stored.end.min(self.first) - self.stored.start
    }

    /// The page at `index` in [`PageLog::pages`].
    pub(crate) fn locate(&self, index: usize) -> PageRef {
        self.pages[index]
            .content
            .clone()
            .map_or_else(|| PageRef::Stored(self.key(self.first + index as u64)), PageRef::Memory)
    }

    pub(crate) fn push(&mut self, summary: S, content: Bytes) {
        self.bytes += content.len();
        self.memory_bytes += content.len();
        self.pages.push_back(Page::in_memory(summary, content));
    }

    /// The index of the page that has this record key.
    pub(crate) fn index_of(&self, key: &[u8]) -> Option<usize> {
        let number = self.number_of(key).filter(|number| self.numbers().contains(number))?;
        Some((number - self.first) as usize)
    }

    /// Replaces a page. The next snapshot writes it again.
    pub(crate) fn replace(&mut self, index: usize, summary: S, content: Bytes) {
        self.bytes += content.len();
        self.memory_bytes += content.len();
        let old = std::mem::replace(&mut self.pages[index], Page::in_memory(summary, content));
        self.bytes -= old.bytes;
        self.memory_bytes -= old.content.map_or(0, |content| content.len());
    }

    /// Drops the first page if it satisfies the predicate.
    pub(crate) fn pop_if(&mut self, predicate: impl FnOnce(&S) -> bool) -> Option<S> {
        self.pages.front().filter(|page| predicate(&page.summary))?;
        let page = self.pages.pop_front()?;
        self.first += 1;
        self.bytes -= page.bytes;
        self.memory_bytes -= page.content.map_or(0, |content| content.len());
        Some(page.summary)
    }

    /// Adds a stored page and returns its number. Pages must come in key order.
    pub(crate) fn restore(&mut self, key: &[u8], summary: S, bytes: usize) -> Result<u64, String> {
        let number =
            self.number_of(key).filter(|&number| number < u64::MAX).ok_or("invalid page key")?;
        if self.pages.is_empty() {
            self.first = number;
        }
        if number != self.numbers().end {
            return Err(format!("page {} is missing", self.numbers().end));
        }
        self.bytes += bytes;
        self.pages.push_back(Page { summary, bytes, content: None, is_taken: true });
        self.stored = self.numbers();
        Ok(number)
    }

    /// Adds the new and the dropped pages to a snapshot.
    pub(crate) fn take_records(&mut self, records: &mut Vec<Changed>) {
        records.extend(
            (self.stored.start..)
                .take(self.obsolete() as usize)
                .map(|number| Changed::removal(self.key(number))),
        );
        for (index, number) in self.numbers().enumerate() {
            if let Some(content) = self.pages[index].content.clone() {
                records.push(Changed::new(self.key(number), content));
                self.pages[index].is_taken = true;
            }
        }
        self.writing = Some(self.numbers());
    }

    pub(crate) fn snapshot_done(&mut self, committed: bool) {
        let Some(stored) = self.writing.take().filter(|_| committed) else { return };
        for page in self.pages.iter_mut().filter(|page| page.is_taken) {
            self.memory_bytes -= page.content.take().map_or(0, |content| content.len());
        }
        self.stored = stored;
    }

    fn number_of(&self, key: &[u8]) -> Option<u64> {
        Some(u64::from_be_bytes(key.strip_prefix(&self.prefix)?.try_into().ok()?))
    }

    fn key(&self, number: u64) -> Vec<u8> {
        [&self.prefix[..], &number.to_be_bytes()].concat()
    }
}
