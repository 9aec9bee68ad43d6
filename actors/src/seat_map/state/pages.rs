//! What a trip remembers, for who keeps it in pages (`memory.rs`).

use std::ops::Range;

use mutants::{Mutant, planted};
use proto::ids::Timestamp;

use super::map::SeatMap;

/// Bytes that the table of ids has for each of them, on average.
const ID_BYTES: usize = 24;

impl SeatMap {
    /// When what is remembered longest finished.
    pub fn remembers_since(&self) -> Option<Timestamp> {
        self.registry.memory().since()
    }

    /// About how many bytes of memory all that is remembered takes.
    pub fn remembered_bytes(&self) -> usize {
        let memory = self.registry.memory();
        memory.bytes() + ID_BYTES * memory.len()
    }

    /// The sealed pages of what is remembered, by their numbers: their content changes seldom and can be kept
    /// apart ([`crate::seat_map::codec::encode_page`]). Those before them have been forgotten.
    pub fn sealed_pages(&self) -> Range<u64> {
        self.registry.memory().sealed()
    }
}

/// The pages of a trip that somebody keeps, by their numbers: a snapshot writes what is new or has changed.
#[derive(Debug, Default)]
pub struct KeptPages {
    kept: Range<u64>,
    /// They are not with the trip yet, but records of their own, as earlier versions wrote them.
    apart: bool,
    /// What will be kept once the snapshot that is being written counts, and the changed pages that it has.
    writing: Option<(Range<u64>, Vec<u64>)>,
}

/// What a snapshot does about the pages of a trip.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PagesToWrite {
    /// Those that stay as they were written, unless they are among the next ones.
    pub keep: Range<u64>,
    /// Those to be written, as they are now, in order.
    pub write: Vec<u64>,
    /// Those to be removed as records of their own.
    pub remove: Range<u64>,
}

impl KeptPages {
    /// All sealed pages of a trip that has just come back from where they are kept. `apart`: as records of their own.
    pub fn all(map: &SeatMap, apart: bool) -> Self {
        Self { kept: map.sealed_pages(), apart, writing: None }
    }

    /// A snapshot takes the pages of a trip. Until [`KeptPages::settle`] the trip goes on: a page that changes
    /// meanwhile is for the next snapshot.
    pub fn take(&mut self, map: &mut SeatMap) -> PagesToWrite {
        self.settle(map, false);
        let (sealed, kept) = (map.sealed_pages(), self.kept.clone());
        let (kept, remove) = if self.apart { (0..0, kept) } else { (kept, 0..0) };
        let keep = kept.start.max(sealed.start)..kept.end;
        let all_changed = map.registry.memory_mut().take_changed();
        let changed = all_changed.iter().copied();
        let changed = changed.filter(|_| !planted(Mutant::KeepsPagesAsTheyWere));
        let changed = changed.filter(|page| keep.contains(page));
        let new = sealed.start.max(kept.end)..sealed.end;
        let mut write: Vec<u64> = changed.chain(new).collect();
        write.sort_unstable();
        self.writing = Some((sealed, all_changed));
        PagesToWrite { keep, write, remove }
    }

    /// The snapshot that took pages, if one did, counts or is lost.
    pub fn settle(&mut self, map: &mut SeatMap, committed: bool) {
        match self.writing.take() {
            Some((kept, _)) if committed => (self.kept, self.apart) = (kept, false),
            Some((_, changed)) => {
                let memory = map.registry.memory_mut();
                changed.into_iter().for_each(|page| memory.changes(page));
            }
            None => {}
        }
    }
}
