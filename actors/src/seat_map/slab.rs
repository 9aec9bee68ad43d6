//! Numbered storage: a value keeps its number until it is taken out, numbers are used again.
//!
//! The numbers depend on the history of the process, not only on the state, so they never show in an
//! answer, an encoding or a digest.

use crate::fetch::fetch_whole;

/// The number that stands for "none".
pub(super) const NONE: u32 = u32::MAX;

/// Cells that are allocated together: four at first, then as many as there are, at last this many. Cells never
/// move, so that growing copies nothing and leaves no old storage behind.
const CHUNK: usize = 64;
const FIRST_CHUNK: usize = 4;

/// Numbered storage.
#[derive(Clone, Debug)]
pub(super) struct Slab<T> {
    chunks: Vec<Vec<Cell<T>>>,
    /// The emptied cell to use next, the head of a list through all of them.
    free: u32,
    /// How many values there are.
    len: u32,
    /// How many cells there are: the number of the next one.
    next: u32,
}

/// The chunk of a cell, and its place there.
#[inline]
fn place(slot: u32) -> (usize, usize) {
    const SMALL_CHUNKS: usize = (CHUNK / FIRST_CHUNK).ilog2() as usize;
    let slot = slot as usize;
    if slot >= CHUNK {
        return (SMALL_CHUNKS + slot / CHUNK, slot % CHUNK);
    }
    if slot < FIRST_CHUNK {
        return (0, slot);
    }
    // Between those, chunks begin at the powers of two.
    let doublings = (slot / FIRST_CHUNK).ilog2() as usize;
    (1 + doublings, slot - (FIRST_CHUNK << doublings))
}

/// Aligned, so that a value is spread over no more cache lines than it fills.
#[derive(Clone, Debug)]
#[repr(align(64))]
struct Cell<T> {
    value: Option<T>,
    /// The next free cell, where this one is free.
    next: u32,
}

impl<T> Default for Slab<T> {
    fn default() -> Self {
        Self { chunks: Vec::new(), free: NONE, len: 0, next: 0 }
    }
}

impl<T> Slab<T> {
    /// How many values there are.
    pub(super) fn len(&self) -> usize {
        self.len as usize
    }

    /// Stores a value and says under which number.
    #[inline]
    pub(super) fn insert(&mut self, value: T) -> u32 {
        self.insert_with(|| value)
    }

    /// Stores a value that is made where it stays.
    #[inline(always)]
    pub(super) fn insert_with(&mut self, value: impl FnOnce() -> T) -> u32 {
        if self.free == NONE {
            return self.push(value);
        }
        let slot = self.free;
        let cell = self.cell_mut(slot);
        assert!(cell.value.is_none(), "the free list names a full cell");
        cell.value = Some(value());
        self.free = cell.next;
        self.len += 1;
        slot
    }

    /// Takes a value out.
    ///
    /// # Panics
    /// If there is none of this number.
    #[inline]
    pub(super) fn remove(&mut self, slot: u32) -> T {
        let next = self.free;
        let cell = self.cell_mut(slot);
        let value = cell.value.take().expect("a cell is emptied once");
        cell.next = next;
        self.free = slot;
        self.len -= 1;
        value
    }

    #[inline]
    fn first_free(&self) -> u32 {
        if self.free == NONE { self.next } else { self.free }
    }

    /// Asks for what says where a value is, or where the next one will be stored.
    #[inline]
    pub(super) fn prefetch_chunk(&self, slot: Option<u32>) {
        if let Some(chunk) = self.chunks.get(place(slot.unwrap_or(self.first_free())).0) {
            fetch_whole(chunk);
        }
    }

    /// Asks for the value, or for the place of the next one: after [`Slab::prefetch_chunk`].
    #[inline]
    pub(super) fn prefetch(&self, slot: Option<u32>) {
        let (chunk, at) = place(slot.unwrap_or(self.first_free()));
        if let Some(chunk) = self.chunks.get(chunk) {
            fetch_whole(chunk.as_ptr().wrapping_add(at));
        }
    }

    /// The values with their numbers, in order of the numbers.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u32, &T)> {
        let cells = (0..).zip(self.chunks.iter().flat_map(|chunk| &**chunk));
        cells.filter_map(|(slot, cell)| Some((slot, cell.value.as_ref()?)))
    }

    /// Bytes on the heap, without what the values own.
    pub(super) fn heap_bytes(&self) -> usize {
        let cells: usize =
            self.chunks.iter().map(|chunk| chunk.capacity() * size_of::<Cell<T>>()).sum();
        cells + self.chunks.capacity() * size_of::<Vec<Cell<T>>>()
    }

    /// Stores a value behind all others, where nothing has been yet: nobody waits for what was there before.
    #[inline(always)]
    fn push(&mut self, value: impl FnOnce() -> T) -> u32 {
        let slot = self.next;
        let (chunk, _) = place(slot);
        if chunk == self.chunks.len() {
            self.grow();
        }
        self.chunks[chunk].push(Cell { value: Some(value()), next: NONE });
        self.next += 1;
        self.len += 1;
        slot
    }

    /// Adds a chunk without cells.
    #[cold]
    fn grow(&mut self) {
        if self.next == 0 {
            // Trips with few holds are many: no room for chunks that they will not have.
            self.chunks.reserve_exact(1);
        }
        self.chunks.push(Vec::with_capacity((self.next as usize).clamp(FIRST_CHUNK, CHUNK)));
    }

    #[inline]
    fn cell(&self, slot: u32) -> &Cell<T> {
        let (chunk, at) = place(slot);
        &self.chunks[chunk][at]
    }

    #[inline]
    fn cell_mut(&mut self, slot: u32) -> &mut Cell<T> {
        let (chunk, at) = place(slot);
        &mut self.chunks[chunk][at]
    }
}

impl<T> std::ops::Index<u32> for Slab<T> {
    type Output = T;

    #[inline]
    fn index(&self, slot: u32) -> &T {
        self.cell(slot).value.as_ref().expect("who has a number reads a full cell")
    }
}

impl<T> std::ops::IndexMut<u32> for Slab<T> {
    #[inline]
    fn index_mut(&mut self, slot: u32) -> &mut T {
        self.cell_mut(slot).value.as_mut().expect("who has a number changes a full cell")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_follow_each_other_from_chunk_to_chunk() {
        let mut slab = Slab::default();
        let slots: Vec<u32> = (0..300).map(|value| slab.insert(value)).collect();
        assert_eq!(slots, (0..300).collect::<Vec<_>>());
        let sizes: Vec<usize> = slab.chunks.iter().map(Vec::capacity).collect();
        assert_eq!(sizes, [4, 4, 8, 16, 32, 64, 64, 64, 64]);
        let mut places =
            sizes.iter().enumerate().flat_map(|(n, &size)| (0..size).map(move |at| (n, at)));
        assert!((0..300).all(|slot| places.next() == Some(place(slot))));
        assert_eq!(slab.remove(7), 7);
        assert_eq!((slab.insert(700), slab[7], slab[299], slab.len()), (7, 700, 299, 300));
    }
}
