//! Numbered storage: a value keeps its number until it is taken out, numbers are used again.
//!
//! The numbers depend on the history of the process, not only on the state, so they never show in an
//! answer, an encoding or a digest.

use smallvec::SmallVec;

use crate::fetch::fetch_item;

/// The number that stands for "none".
pub(super) const NONE: u32 = u32::MAX;

/// Room for slots grows fourfold up to so many. Most trips sell some dozen seats, and each time is a wait for memory.
const SMALL_ROOM: usize = 64;

/// A table with a row for each slot. The first row takes the place of what would say where the rows are: a trip's first hold
/// allocates none.
pub(super) type BySlot<T> = SmallVec<[T; 1]>;

/// Numbered storage.
#[derive(Clone, Debug)]
pub(super) struct Slab<T> {
    cells: BySlot<Cell<T>>,
    /// The emptied cell to use next, the head of a list through all of them.
    free: u32,
    /// How many values there are.
    len: u32,
}

#[derive(Clone, Debug)]
enum Cell<T> {
    Full(T),
    Free { next: u32 },
}

impl<T> Default for Slab<T> {
    fn default() -> Self {
        Self { cells: BySlot::new(), free: NONE, len: 0 }
    }
}

impl<T> Slab<T> {
    /// How many values there are.
    pub(super) fn len(&self) -> usize {
        self.len as usize
    }

    /// Stores a value, and says under which number.
    #[inline(always)]
    pub(super) fn insert(&mut self, value: T) -> u32 {
        let full = Cell::Full(value);
        self.len += 1;
        if self.free == NONE {
            push_slot(&mut self.cells, full);
            return self.len - 1;
        }
        match std::mem::replace(&mut self.cells[self.free as usize], full) {
            Cell::Free { next } => std::mem::replace(&mut self.free, next),
            Cell::Full(_) => panic!("the free list names a full cell"),
        }
    }

    /// Takes a value out.
    ///
    /// # Panics
    /// If there is none of this number.
    #[inline]
    pub(super) fn remove(&mut self, slot: u32) -> T {
        let free = Cell::Free { next: std::mem::replace(&mut self.free, slot) };
        self.len -= 1;
        match std::mem::replace(&mut self.cells[slot as usize], free) {
            Cell::Full(value) => value,
            Cell::Free { .. } => panic!("a cell is emptied once"),
        }
    }

    /// The number that the next value will have.
    #[inline]
    pub(super) fn next_slot(&self) -> u32 {
        if self.free == NONE { self.len } else { self.free }
    }

    /// Asks for a value.
    #[inline]
    pub(super) fn prefetch(&self, slot: u32) {
        fetch_item(&self.cells, slot as usize);
    }

    /// The values with their numbers, in order of the numbers.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u32, &T)> {
        (0..).zip(&self.cells).filter_map(|(slot, cell)| match cell {
            Cell::Full(value) => Some((slot, value)),
            Cell::Free { .. } => None,
        })
    }

    /// Bytes on the heap, without what the values own.
    pub(super) fn heap_bytes(&self) -> usize {
        heap_bytes(&self.cells)
    }
}

impl<T> std::ops::Index<u32> for Slab<T> {
    type Output = T;

    #[inline]
    fn index(&self, slot: u32) -> &T {
        match &self.cells[slot as usize] {
            Cell::Full(value) => value,
            Cell::Free { .. } => panic!("who has a number reads a full cell"),
        }
    }
}

impl<T> std::ops::IndexMut<u32> for Slab<T> {
    #[inline]
    fn index_mut(&mut self, slot: u32) -> &mut T {
        match &mut self.cells[slot as usize] {
            Cell::Full(value) => value,
            Cell::Free { .. } => panic!("who has a number changes a full cell"),
        }
    }
}

/// Adds a row to a table that has one for each slot.
#[inline(always)]
pub(super) fn push_slot<T>(table: &mut BySlot<T>, row: T) {
    let room = table.capacity();
    if table.len() == room && room < SMALL_ROOM {
        table.reserve_exact(room * 3);
    }
    table.push(row);
}

/// Bytes that such a table has on the heap.
pub(super) fn heap_bytes<T>(table: &BySlot<T>) -> usize {
    if table.spilled() { table.capacity() * size_of::<T>() } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_used_again_before_new_ones() {
        let mut slab = Slab::default();
        assert!((0..300).all(|value| slab.insert(value) == value));
        assert_eq!([7, 299].map(|slot| slab.remove(slot)), [7, 299]);
        assert_eq!((slab.iter().count(), slab.next_slot()), (298, 299));
        assert_eq!([700, 800, 900].map(|value| slab.insert(value)), [299, 7, 300]);
        assert_eq!((slab[7], slab[8], slab[299], slab.len()), (800, 8, 700, 301));
    }
}
