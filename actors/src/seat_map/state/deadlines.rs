//! Which hold expires next: a heap of four children a node, in which every hold knows its place.
//!
//! Holds that live equally long come in order, so an insertion is nearly always one write at the end.
//! The order of holds with equal deadlines depends on history: whoever takes several out sorts them.

use proto::ids::Timestamp;

use crate::collections::prefetch::{fetch, fetch_item};
use crate::seat_map::model::NONE;

/// Children of a node: four share a cache line.
const CHILDREN: usize = 4;

/// Holds that are looked at ahead of their end: the earliest, and its children.
const FIRST_DUE: usize = 1 + CHILDREN;

/// Nodes among which a gap sinks at first: three levels of the heap.
const TOP: usize = FIRST_DUE + CHILDREN * CHILDREN;

/// The deadlines of all live holds, by slot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Deadlines {
    /// A row for each slot.
    rows: Vec<Row>,
    /// So many rows have a node of the heap: no node is later than its children.
    len: usize,
    /// The earliest deadline, if there is any.
    earliest: Timestamp,
    /// No deadline is later.
    latest: Timestamp,
}

/// The n-th node of the heap, and the place of the n-th slot. While a trip fills these are of the same hold, and entering
/// it touches one line.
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

    /// Asks for the place where the next deadline will be entered.
    #[inline]
    pub(crate) fn prefetch(&self) {
        fetch_item(&self.rows, self.len);
    }

    /// Asks for what says which holds are due first, and which take their places.
    #[inline]
    pub(crate) fn prefetch_first(&self) {
        self.heap().iter().take(TOP).step_by(CHILDREN).for_each(fetch);
        self.heap().last().into_iter().for_each(fetch);
    }

    /// Asks for what says where a slot stands.
    #[inline]
    pub(crate) fn prefetch_place(&self, slot: u32) {
        fetch_item(&self.rows, slot as usize);
    }

    /// The slots that are due at `at`, as far as they are the earliest or stand next to it.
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
        // The latest stands behind its parent, which need not be looked at.
        let place = if at >= self.latest { place } else { self.rise(place, at) };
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
            let place = self.rise(place, last.at);
            let place = self.sink(place, last.at);
            self.set(place, last.at, last.slot);
        }
        match self.heap().first() {
            Some(first) => self.earliest = first.at,
            None => self.latest = Timestamp::default(),
        }
    }

    /// Takes out a slot that is due at `at`.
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

    /// Whether the heap is in order and every place is right.
    pub(crate) fn is_sound(&self) -> bool {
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

    /// Moves a gap up until its parent is not later than `at`; says where it came to rest.
    fn rise(&mut self, mut gap: usize, at: Timestamp) -> usize {
        while gap > 0 && self.rows[(gap - 1) / CHILDREN].at > at {
            gap = self.fill(gap, (gap - 1) / CHILDREN);
        }
        gap
    }

    /// Moves a gap down until no child is earlier than `at`; says where it came to rest.
    fn sink(&mut self, mut gap: usize, at: Timestamp) -> usize {
        loop {
            let children = (gap * CHILDREN + 1..self.len).take(CHILDREN);
            match children.min_by_key(|&child| self.rows[child].at) {
                Some(child) if self.rows[child].at < at => gap = self.fill(gap, child),
                _ => return gap,
            }
        }
    }

    /// Moves a node into a gap; gives the gap that it leaves.
    #[inline]
    fn fill(&mut self, gap: usize, from: usize) -> usize {
        self.set(gap, self.rows[from].at, self.rows[from].slot);
        from
    }

    /// Writes a node and remembers its place.
    #[inline]
    fn set(&mut self, place: usize, at: Timestamp, slot: u32) {
        let node = &mut self.rows[place];
        (node.at, node.slot) = (at, slot);
        self.rows[slot as usize].place = u32::try_from(place).expect("as many as holds");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compared with a sorted list under a fixed, irregular order of insertions and removals.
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
            assert!(step % 100 != 0 || deadlines.is_sound());
        }
    }
}
