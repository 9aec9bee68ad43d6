//! Rebuilds damaged pages from the changes that any replica has.
//!
//! Each replica cuts its feed into pages by itself, but all agree on the offsets. So a replica asks
//! for the offsets of its page, and combines the answers. Changes that it cannot get are left out,
//! and the page says which. It is then intact, and blocks neither a snapshot nor a backup.
//!
//! Example: node 1 cannot read offsets 0 to 699, and node 2 cannot read 500 to 1,199. Each gets the
//! rest of its page from the other. Both ask node 3 for 500 to 699 until it answers. If it lacks
//! them too, they are lost, and a reader is told so.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use prost::Message as _;
use raft::snapshot::ShardSnapshots;

use super::gaps::Gap;
use super::reader::Selection;
use super::record::{FeedChange, PageHeader, split_page};
use super::writer::Feed;
use crate::seat_map::codec::StoredChange;

/// The answer of one replica, or those of several together.
#[derive(prost::Message)]
pub(crate) struct Changes {
    /// The stored form of each change, by offset.
    #[prost(btree_map = "uint64, bytes", tag = "1")]
    by_offset: BTreeMap<u64, Vec<u8>>,
    /// A page could not be read, and its replica may yet recover it.
    #[prost(bool, tag = "2")]
    pub(crate) is_partial: bool,
}

/// A page that needs changes from the peers.
pub(crate) struct Wanted {
    header: PageHeader,
    /// Its only copy on this replica fails its checksum. Otherwise it lacks some changes.
    pub(crate) is_damaged: bool,
}

/// A page to replace the one with the same offsets.
pub(crate) struct Rebuilt {
    header: PageHeader,
    content: Bytes,
}

impl Feed {
    /// The pages whose records are among `damaged`, and those that await changes.
    pub(crate) fn wanted_pages(&self, damaged: &[Vec<u8>]) -> Vec<Wanted> {
        let mut is_listed = vec![false; self.pages.pages().len()];
        damaged
            .iter()
            .filter_map(|key| self.pages.index_of(key))
            .for_each(|at| is_listed[at] = true);
        let mut wanted = Vec::new();
        for (page, is_listed) in self.pages.pages().iter().zip(is_listed) {
            let is_damaged = is_listed && !page.is_in_memory();
            if is_damaged || page.summary.awaits_changes() {
                wanted.push(Wanted { header: page.summary.clone(), is_damaged });
            }
        }
        wanted
    }

    /// Whether a peer may have changes that this replica has left out.
    pub(crate) fn awaits_changes(&self) -> bool {
        self.pages.pages().iter().any(|page| page.summary.awaits_changes())
    }

    /// Whether the next snapshot writes or removes the page with this record key.
    pub(crate) fn rewrites(&self, key: &[u8]) -> bool {
        self.pages.index_of(key).is_none_or(|index| self.pages.pages()[index].is_in_memory())
    }

    /// The pages that have any of these offsets. `None` if the feed has not reached them yet.
    pub(crate) fn select_offsets(&self, offsets: &Range<u64>) -> Option<Selection> {
        let overlaps = |&index: &usize| {
            let page = self.header_at(index);
            page.first_offset < offsets.end && offsets.start < page.end_offset
        };
        let indexes = (0..=self.pages.pages().len()).filter(overlaps);
        (offsets.end <= self.end_offset()).then(|| self.selection(indexes))
    }

    /// Returns `false` if the page has been dropped, or the feed replaced.
    pub(crate) fn replace_page(&mut self, Rebuilt { header, content }: Rebuilt) -> bool {
        let mut pages = self.pages.pages().iter();
        // A feed that has been replaced meanwhile may have the whole page.
        let found = pages.position(|page| {
            let loses_changes = page.is_in_memory() && page.summary.missing.is_empty();
            page.summary.offsets() == header.offsets() && !loses_changes
        });
        found.map(|index| self.pages.replace(index, header, content)).is_some()
    }
}

impl Selection {
    /// Reads the changes with these offsets. Blocks on the disk.
    pub(crate) fn changes(self, snapshots: &ShardSnapshots, offsets: &Range<u64>) -> Changes {
        let mut changes = Changes::default();
        for selected in self.pages {
            let page = selected.page.read(snapshots).ok().flatten().unwrap_or_default();
            let header = split_page(&page, |offset, change| {
                if offsets.contains(&offset) {
                    changes.by_offset.insert(offset, change.to_vec());
                }
                Some(())
            });
            changes.is_partial |= header.is_none_or(|header| header.offsets() != selected.offsets);
        }
        changes
    }
}

/// The offsets that a peer asks for.
pub(crate) fn decode_request(request: &[u8]) -> Option<Range<u64>> {
    Gap::decode(request).ok().map(|offsets| offsets.start..offsets.end)
}

impl Changes {
    pub(crate) fn count(&self) -> u64 {
        self.by_offset.len() as u64
    }
}

impl Wanted {
    pub(crate) fn offsets(&self) -> Range<u64> {
        self.header.offsets()
    }

    pub(crate) fn request(&self) -> Bytes {
        let Range { start, end } = self.offsets();
        Gap { start, end }.encode_to_vec().into()
    }

    /// The number of the page's changes that `found` lacks.
    pub(crate) fn missing(&self, found: &Changes) -> u64 {
        self.header.end_offset - self.header.first_offset - found.count()
    }

    /// Adds a peer's answer to `found`.
    pub(crate) fn add_answer(&self, found: &mut Changes, answer: &[u8]) {
        let Ok(answer) = Changes::decode(answer) else {
            found.is_partial = true;
            return;
        };
        found.is_partial |= answer.is_partial;
        for (offset, change) in answer.by_offset {
            if self.offsets().contains(&offset) && decode_change(offset, &change).is_some() {
                found.by_offset.entry(offset).or_insert(change);
            }
        }
    }

    /// The page with the changes in `found`. The others are lost, unless `found` is partial.
    pub(crate) fn rebuild(&self, found: &Changes) -> Rebuilt {
        let Range { start, end } = self.offsets();
        let mut missing = Vec::new();
        let mut next = start;
        for offset in found.by_offset.keys().copied().chain([end]) {
            if next < offset {
                missing.push(Gap { start: next, end: offset });
            }
            next = offset + 1;
        }
        let mut header = self.header.clone();
        // The old header may be a guess. A page with holes keeps it, because it covers them too.
        if missing.is_empty() {
            header = PageHeader::new(start);
            header.end_offset = end;
            for one in found.by_offset.iter().filter_map(|(&at, it)| decode_change(at, it)) {
                header.add_trip(one.trip.as_str());
                header.last_at_ms = one.change.at.as_unix_ms();
            }
        }
        header.is_lost = !missing.is_empty() && !found.is_partial;
        header.missing = missing;
        let mut content = header.encode_length_delimited_to_vec();
        for change in found.by_offset.values() {
            prost::encode_length_delimiter(change.len(), &mut content).expect("a Vec grows");
            content.extend_from_slice(change);
        }
        Rebuilt { header, content: content.into() }
    }
}

impl Rebuilt {
    pub(crate) fn bytes(&self) -> usize {
        self.content.len()
    }
}

fn decode_change(offset: u64, change: &[u8]) -> Option<FeedChange> {
    FeedChange::new(offset, StoredChange::decode(change).ok()?)
}
