//! Tracks which idempotency pages a snapshot must write.

use std::ops::Range;

use mutants::{Mutant, planted};
use proto::ids::Timestamp;

use super::map::SeatMap;

/// Average size of the id index per entry, in bytes.
const ID_BYTES: usize = 24;

impl SeatMap {
    /// Finish time of the oldest idempotency entry.
    pub fn remembers_since(&self) -> Option<Timestamp> {
        self.registry.idempotency().since()
    }

    /// Approximate size of the idempotency log and its index, in bytes.
    pub fn remembered_bytes(&self) -> usize {
        let idempotency = self.registry.idempotency();
        idempotency.bytes() + ID_BYTES * idempotency.len()
    }

    /// Numbers of the sealed idempotency pages; earlier pages were evicted. They rarely change and
    /// can be stored separately with [`crate::seat_map::codec::encode_page`].
    pub fn sealed_pages(&self) -> Range<u64> {
        self.registry.idempotency().sealed()
    }
}

/// The persisted pages of a trip, tracked so that snapshots write only new or modified ones.
#[derive(Debug, Default)]
pub struct KeptPages {
    kept: Range<u64>,
    /// Whether the pages are stored as separate records, the legacy format.
    apart: bool,
    /// The page range and modified pages of the snapshot in progress.
    writing: Option<(Range<u64>, Vec<u64>)>,
}

/// The page operations of one snapshot of a trip.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PagesToWrite {
    /// Pages to retain, unless they are also in `write`.
    pub keep: Range<u64>,
    /// Pages to write, ascending.
    pub write: Vec<u64>,
    /// Legacy page records to remove.
    pub remove: Range<u64>,
}

impl KeptPages {
    /// Marks all sealed pages of a restored trip as persisted, as separate records if `apart`.
    pub fn all(map: &SeatMap, apart: bool) -> Self {
        Self { kept: map.sealed_pages(), apart, writing: None }
    }

    /// Starts a snapshot. Pages modified before [`KeptPages::settle`] go into the next one.
    pub fn take(&mut self, map: &mut SeatMap) -> PagesToWrite {
        self.settle(map, false);
        let sealed = map.sealed_pages();
        let kept = self.kept.clone();
        let (kept, remove) = if self.apart { (0..0, kept) } else { (kept, 0..0) };
        let keep = kept.start.max(sealed.start)..kept.end;
        let all_changed = map.registry.idempotency_mut().take_changed();
        let changed = all_changed.iter().copied();
        let changed = changed.filter(|_| !planted(Mutant::KeepsPagesAsTheyWere));
        let changed = changed.filter(|page| keep.contains(page));
        let new = sealed.start.max(kept.end)..sealed.end;
        let mut write: Vec<u64> = changed.chain(new).collect();
        write.sort_unstable();
        self.writing = Some((sealed, all_changed));
        PagesToWrite { keep, write, remove }
    }

    /// Commits or aborts the snapshot in progress, if any.
    pub fn settle(&mut self, map: &mut SeatMap, committed: bool) {
        match self.writing.take() {
            Some((kept, _)) if committed => {
                self.kept = kept;
                self.apart = false;
            }
            Some((_, changed)) => {
                let idempotency = map.registry.idempotency_mut();
                changed.into_iter().for_each(|page| idempotency.changes(page));
            }
            None => {}
        }
    }
}
