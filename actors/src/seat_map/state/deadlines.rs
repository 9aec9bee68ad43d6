//! An indexed 4-ary min-heap of hold deadlines.
//!
//! Holds with equal TTLs arrive in deadline order, so most insertions are appends. The order of
//! ties depends on history, so callers must sort the slots they pop.

use proto::ids::Timestamp;

use crate::collections::prefetch::{fetch, fetch_item};
use crate::seat_map::model::NONE;

/// Children of a node: four share a cache line.
const CHILDREN: usize = 4;

/// Number of holds prefetched before expiry: the root and its children.
const FIRST_DUE: usize = 1 + CHILDREN;

/// Number of nodes in the top three levels.
const TOP: usize = FIRST_DUE + CHILDREN * CHILDREN;

/// The deadlines of all live holds, by slot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Deadlines {
    /// A row for each slot.
    rows: Vec<Row>,
    /// Number of rows that contain a heap node.
    len: usize,
    /// The earliest deadline, if there is any.
    earliest: Timestamp,
    /// Upper bound on all deadlines.
    latest: Timestamp,
}

/// Heap node n and the heap position of slot n. While a trip fills, both belong to the same hold,
/// so an insertion touches one cache line.
#[derive(Clone, Copy, Debug)]
struct Row {
    /// The node's deadline.
    at: Timestamp,
    /// The node's slot.
    slot: u32,
    /// The row of this slot's node, [`NONE`] if it has no deadline.
    place: u32,
}

impl Deadlines {
    /// The earliest deadline.
    #[inline]
    pub(crate) fn earliest(&self) -> Option<Timestamp> {
        (self.len > 0).then_some(self.earliest)
    }

    /// Prefetches the row for the next insertion.
    #[inline]
    pub(crate) fn prefetch(&self) {
        fetch_item(&self.rows, self.len);
    }

    /// Prefetches the top levels and the last node, which a pop reads.
    #[inline]
    pub(crate) fn prefetch_first(&self) {
        self.heap().iter().take(TOP).step_by(CHILDREN).for_each(fetch);
        self.heap().last().into_iter().for_each(fetch);
    }

    /// Prefetches a slot's heap position.
    #[inline]
    pub(crate) fn prefetch_place(&self, slot: u32) {
        fetch_item(&self.rows, slot as usize);
    }

    /// Slots due at `at` among the root and its children.
    #[inline]
    pub(crate) fn first_due(&self, at: Timestamp) -> impl Iterator<Item = u32> + '_ {
        self.heap().iter().take(FIRST_DUE).filter(move |node| node.at <= at).map(|node| node.slot)
    }

    /// How many deadlines there are.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Every slot that has a deadline, in no order.
    pub(crate) fn slots(&self) -> impl Iterator<Item = u32> + '_ {
        self.heap().iter().map(|node| node.slot)
    }

    /// Sets the deadline of a slot that has none.
    #[inline]
    pub(crate) fn insert(&mut self, slot: u32, at: Timestamp) {
        while self.rows.len() <= slot as usize {
            self.rows.push(Row { at, slot: NONE, place: NONE });
        }
        assert!(self.rows[slot as usize].place == NONE, "slot {slot} has a deadline already");
        let place = self.len;
        self.len += 1;
        if place == 0 || at < self.earliest {
            self.earliest = at;
        }
        // A new maximum needs no comparison with its parent.
        let place = if at >= self.latest { place } else { self.sift_up(place, at) };
        self.latest = self.latest.max(at);
        self.set(place, at, slot);
    }

    /// Removes the deadline of a slot.
    ///
    /// # Panics
    /// If it has none.
    #[inline]
    pub(crate) fn remove(&mut self, slot: u32) {
        let place = std::mem::replace(&mut self.rows[slot as usize].place, NONE) as usize;
        assert!(self.heap()[place].slot == slot, "slot {slot} has no deadline");
        self.len -= 1;
        if place < self.len {
            let last = self.rows[self.len];
            let place = self.sift_up(place, last.at);
            let place = self.sift_down(place, last.at);
            self.set(place, last.at, last.slot);
        }
        match self.heap().first() {
            Some(first) => self.earliest = first.at,
            None => self.latest = Timestamp::default(),
        }
    }

    /// Pops the earliest slot if it is due at `at`.
    pub(crate) fn pop_due(&mut self, at: Timestamp) -> Option<u32> {
        let slot = self.heap().first().filter(|first| first.at <= at)?.slot;
        self.remove(slot);
        Some(slot)
    }

    /// The deadline of a slot.
    pub(crate) fn get(&self, slot: u32) -> Option<Timestamp> {
        let place = self.rows.get(slot as usize)?.place;
        self.heap().get(place as usize).map(|node| node.at)
    }

    /// Checks the heap order, position index and cached bounds.
    pub(crate) fn is_consistent(&self) -> bool {
        let heap = self.heap();
        let ordered =
            (1..heap.len()).all(|place| heap[(place - 1) / CHILDREN].at <= heap[place].at);
        let placed = (0..).zip(heap).all(|(place, node)| {
            self.rows.get(node.slot as usize).is_some_and(|row| row.place == place)
        });
        let listed = self.rows.iter().filter(|row| row.place != NONE).count();
        let first = heap.first().map(|node| node.at);
        let bounded = first == self.earliest() && heap.iter().all(|node| node.at <= self.latest);
        ordered && placed && bounded && listed == heap.len()
    }

    /// Bytes on the heap.
    pub(crate) fn heap_bytes(&self) -> usize {
        self.rows.capacity() * size_of::<Row>()
    }

    #[inline]
    fn heap(&self) -> &[Row] {
        &self.rows[..self.len]
    }

    /// Moves a gap up until its parent is not later than `at`. Returns its final position.
    fn sift_up(&mut self, mut gap: usize, at: Timestamp) -> usize {
        while gap > 0 && self.rows[(gap - 1) / CHILDREN].at > at {
            gap = self.fill(gap, (gap - 1) / CHILDREN);
        }
        gap
    }

    /// Moves a gap down until no child is earlier than `at`. Returns its final position.
    fn sift_down(&mut self, mut gap: usize, at: Timestamp) -> usize {
        loop {
            let children = (gap * CHILDREN + 1..self.len).take(CHILDREN);
            match children.min_by_key(|&child| self.rows[child].at) {
                Some(child) if self.rows[child].at < at => gap = self.fill(gap, child),
                _ => return gap,
            }
        }
    }

    /// Moves a node into a gap and returns the vacated position.
    #[inline]
    fn fill(&mut self, gap: usize, from: usize) -> usize {
        self.set(gap, self.rows[from].at, self.rows[from].slot);
        from
    }

    /// Writes a node and updates the position index.
    #[inline]
    fn set(&mut self, place: usize, at: Timestamp, slot: u32) {
        let node = &mut self.rows[place];
        node.at = at;
        node.slot = slot;
        self.rows[slot as usize].place = u32::try_from(place).expect("as many as holds");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares the heap with a sorted list over seeded random operations.
    #[test]
    fn the_earliest_deadline_is_always_first() {
        let mut deadlines = Deadlines::default();
        let mut model: Vec<(u64, u32)> = Vec::new();
        let mut state = 1_u64;
        for step in 0..20_000_u32 {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            let random = state >> 33;
            if random.is_multiple_of(3) && !model.is_empty() {
                let (_, slot) = model.swap_remove(random as usize % model.len());
                deadlines.remove(slot);
            } else if random % 3 == 1 && !model.is_empty() {
                model.sort_unstable();
                let due = model[0].0;
                let slot = deadlines.pop_due(Timestamp::from_unix_ms(due)).expect("one is due");
                let at = model.iter().position(|&(at, s)| at == due && s == slot);
                model.remove(at.expect("what is taken out is due"));
            } else {
                deadlines.insert(step, Timestamp::from_unix_ms(random % 500));
                model.push((random % 500, step));
            }
            let earliest = model.iter().map(|&(at, _)| Timestamp::from_unix_ms(at)).min();
            assert_eq!(deadlines.earliest(), earliest);
            assert!(step % 100 != 0 || deadlines.is_consistent());
        }
    }
}
