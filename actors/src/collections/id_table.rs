//! An open-addressing hash table with linear probing.
//!
//! The first probe depends only on the hash, so it can be prefetched. A cell stores a hash and an
//! index; the caller compares keys. Removal shifts cells back and leaves no tombstones (Knuth, *The
//! Art of Computer Programming* 3, 6.4, algorithm R).

use crate::collections::prefetch::fetch_item;

/// Marks an empty cell.
const NONE: u32 = u32::MAX;

/// Initial capacity: one cache line.
const FIRST_CELLS: usize = 8;

/// Smaller tables grow fourfold: most trips sell a few dozen seats, and each resize misses the
/// cache.
const SMALL_CELLS: usize = 128;

/// Probe length that covers nearly all lookups.
const USUAL_PROBE: usize = 4;

/// Expected resize triggers between load factors 1/2 and 5/8; 95% of tables grow in that range.
const GROWTHS: usize = 3;

/// Maps id hashes to indexes. At a load factor near 1/2, probes rarely leave their cache line.
///
/// Resizing is jittered between load factors 1/2 and 5/8. Otherwise thousands of trips selling at
/// the same rate would resize together and stall the shard. Small tables grow at exactly 1/2, in
/// step with the trip's other tables, so that they are allocated next to each other.
#[derive(Clone, Debug, Default)]
pub(crate) struct IdTable {
    /// The length is zero or a power of two.
    cells: Box<[Cell]>,
    len: usize,
}

#[derive(Clone, Copy, Debug)]
struct Cell {
    hash: u32,
    /// [`NONE`] in a free cell.
    number: u32,
}

const FREE: Cell = Cell { hash: 0, number: NONE };

impl IdTable {
    /// Number of entries.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Prefetches the cache lines of a typical lookup.
    #[inline]
    pub(crate) fn prefetch(&self, hash: u32) {
        let home = self.home(hash);
        fetch_item(&self.cells, home);
        fetch_item(&self.cells, home + USUAL_PROBE - 1);
    }

    /// Returns the index with this hash that satisfies the predicate.
    #[inline]
    pub(crate) fn find(&self, hash: u32, matches: impl Fn(u32) -> bool) -> Option<u32> {
        self.place(hash, matches).map(|place| self.cells[place].number)
    }

    /// Inserts an index, which must not be [`NONE`].
    #[inline]
    pub(crate) fn insert(&mut self, hash: u32, number: u32) {
        debug_assert!(number != NONE, "NONE is reserved for empty cells");
        if (self.len + 1) * 2 > self.cells.len() && self.grows_with(hash) {
            self.grow();
        }
        self.put(Cell { hash, number });
        self.len += 1;
    }

    /// Replaces an existing index, keeping its hash.
    #[inline]
    pub(crate) fn replace(&mut self, hash: u32, number: u32, by: u32) {
        debug_assert!(by != NONE, "NONE is reserved for empty cells");
        let place = self.place(hash, |at| at == number).expect("the entry exists");
        self.cells[place].number = by;
    }

    /// Removes an existing index.
    pub(crate) fn remove(&mut self, hash: u32, number: u32) {
        let mut gap = self.place(hash, |at| at == number).expect("the entry exists");
        self.len -= 1;
        let mut at = gap;
        loop {
            at = self.after(at);
            let cell = self.cells[at];
            if cell.number == NONE {
                break;
            }
            // A cell must not move before its home position.
            let from_home = self.distance(self.home(cell.hash), at);
            let from_gap = self.distance(gap, at);
            if from_home >= from_gap {
                self.cells[gap] = cell;
                gap = at;
            }
        }
        self.cells[gap] = FREE;
    }

    /// Bytes on the heap.
    pub(crate) fn heap_bytes(&self) -> usize {
        size_of_val(&*self.cells)
    }

    #[inline]
    fn place(&self, hash: u32, matches: impl Fn(u32) -> bool) -> Option<usize> {
        let mut at = self.home(hash);
        loop {
            let cell = self.cells.get(at)?;
            if cell.number == NONE {
                return None;
            }
            if cell.hash == hash && matches(cell.number) {
                return Some(at);
            }
            at = self.after(at);
        }
    }

    #[inline]
    fn put(&mut self, cell: Cell) {
        let mut at = self.home(cell.hash);
        while self.cells[at].number != NONE {
            at = self.after(at);
        }
        self.cells[at] = cell;
    }

    /// Whether a table that is more than half full should grow before this insert.
    #[cold]
    fn grows_with(&self, hash: u32) -> bool {
        let cells = self.cells.len();
        // Use the high bits, because the low bits select the cell.
        let drawn = (hash >> 16) as usize * cells < (8 * GROWTHS) << 16;
        cells < SMALL_CELLS || drawn || (self.len + 1) * 8 > cells * 5
    }

    #[cold]
    fn grow(&mut self) {
        let times = if self.cells.len() < SMALL_CELLS { 4 } else { 2 };
        let cells = vec![FREE; (self.cells.len() * times).max(FIRST_CELLS)].into_boxed_slice();
        let old = std::mem::replace(&mut self.cells, cells);
        old.iter().filter(|cell| cell.number != NONE).for_each(|cell| self.put(*cell));
    }

    /// Where the probe for a hash begins; 0 in an empty table.
    #[inline]
    fn home(&self, hash: u32) -> usize {
        hash as usize & self.cells.len().saturating_sub(1)
    }

    #[inline]
    fn after(&self, at: usize) -> usize {
        (at + 1) & (self.cells.len() - 1)
    }

    /// Probe distance between two cells.
    #[inline]
    fn distance(&self, from: usize, to: usize) -> usize {
        to.wrapping_sub(from) & (self.cells.len() - 1)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// Compares pseudo-random inserts and removals against a map. Few distinct hashes force long
    /// probes and wraparound.
    #[test]
    fn the_table_finds_exactly_the_inserted_keys() {
        for hashes in [3, 40, 5_000] {
            let mut table = IdTable::default();
            let mut model = BTreeMap::new();
            let mut state = 7_u64;
            for number in 0..4_000_u32 {
                state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                let random = (state >> 33) as u32;
                // Start at the end of the table to force wraparound.
                let hash = (random % hashes).wrapping_sub(2);
                if !random.is_multiple_of(3) && model.len() < 200 {
                    table.insert(hash, number);
                    model.insert(number, hash);
                } else if let Some((&first, &hash)) =
                    model.range(number.saturating_sub(random % 300)..).next()
                {
                    table.remove(hash, first);
                    model.remove(&first);
                }
                assert_eq!(table.len(), model.len());
                for (&number, &hash) in model.iter().filter(|_| number.is_multiple_of(16)) {
                    assert_eq!(table.find(hash, |at| at == number), Some(number));
                    assert_eq!(table.find(hash.wrapping_add(1 << 20), |at| at == number), None);
                }
            }
            assert_eq!(table.find(0, |_| false), None);
            for (number, hash) in std::mem::take(&mut model) {
                table.remove(hash, number);
            }
            assert!(table.cells.iter().all(|cell| cell.number == NONE), "something is left over");
        }
    }

    #[test]
    fn tables_that_fill_alike_grow_one_after_the_other() {
        let mut random = 1_u32;
        let mut grown_at = Vec::new();
        for _ in 0..200 {
            let mut table = IdTable::default();
            while table.cells.len() < 4_096 {
                random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
                table.insert(random, 1);
            }
            grown_at.push(table.len());
        }
        assert!(grown_at.iter().all(|len| (1_025..=1_281).contains(len)), "{grown_at:?}");
        grown_at.sort_unstable();
        let most = grown_at.chunk_by(|a, b| a / 32 == b / 32).map(<[_]>::len).max();
        assert!(most.is_some_and(|most| most < 100), "{grown_at:?}");
    }

    #[test]
    fn an_empty_table_has_nothing_and_takes_no_memory() {
        let table = IdTable::default();
        table.prefetch(9);
        assert_eq!((table.find(9, |_| true), table.len(), table.heap_bytes()), (None, 0, 0));
    }
}
