//! A ring buffer of recent changes, for watchers.
//!
//! All trips of a shard share one journal. This bounds memory regardless of the trip count, gives
//! busy trips more history and keeps writes sequential. Each trip's changes form a linked list,
//! newest first.

use std::fmt;

use crate::collections::prefetch::fetch_whole;
use crate::seat_map::model::limits::MAX_CHANGES;
use crate::seat_map::model::{Change, ChangeDetail, OwnerState};

/// The end of a chain.
pub(crate) const NOWHERE: u64 = u64::MAX;

/// Prefetch distance in entries. A memory access takes longer than applying one hold.
const FETCHED_AHEAD: usize = 4;

/// Recent changes of one or more trips. Boxed so that lending it is cheap; the default journal
/// allocates on first use. A clone is empty, because a copied trip has its own history.
#[derive(Default)]
pub struct Journal(Option<Box<Ring>>);

/// Changes numbered `oldest..next`, each stored at its number modulo `limit`.
struct Ring {
    entries: Vec<Entry>,
    oldest: u64,
    next: u64,
    /// The index of `next`.
    at: usize,
    /// Capacity in changes.
    limit: u64,
    /// Changes that the feed has not taken yet. One command can make more than the ring holds.
    unsent: Option<Vec<(Change, ChangeDetail)>>,
}

struct Entry {
    change: Change,
    owner: Option<OwnerState>,
    /// The number of the change of the same trip before this one, or [`NOWHERE`].
    before: u64,
}

impl Journal {
    /// A journal of the last `limit` changes.
    ///
    /// # Panics
    /// If `limit` is zero.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self(Some(Box::new(Ring::new(limit))))
    }

    /// Like [`Journal::new`], but also queues every change for [`Journal::unsent`].
    pub(crate) fn with_feed(limit: usize) -> Self {
        Self(Some(Box::new(Ring { unsent: Some(Vec::new()), ..Ring::new(limit) })))
    }

    /// The queue of changes for the feed. The caller empties it after each command.
    pub(crate) fn unsent(&mut self) -> Option<&mut Vec<(Change, ChangeDetail)>> {
        self.0.as_mut()?.unsent.as_mut()
    }

    /// Appends a change linked to `before` and returns its number.
    #[inline]
    pub(crate) fn push(&mut self, before: u64, change: Change, detail: ChangeDetail) -> u64 {
        let owner = detail.owner.clone();
        if let Some(unsent) = self.unsent() {
            unsent.push((change.clone(), detail));
        }
        self.0.get_or_insert_with(|| Box::new(Ring::new(MAX_CHANGES))).push(before, change, owner)
    }

    /// The number of the next change.
    pub(crate) fn next_number(&self) -> u64 {
        self.0.as_ref().map_or(0, |ring| ring.next)
    }

    /// Rolls back all changes from `number` on. Entries that they overwrote are not restored.
    pub(crate) fn forget_from(&mut self, number: u64) {
        if let Some(ring) = &mut self.0 {
            if let Some(unsent) = &mut ring.unsent {
                unsent.truncate(unsent.len() - (ring.next - number) as usize);
            }
            let next = ring.next.min(number.max(ring.oldest));
            ring.go_to(next, (next % ring.limit) as usize);
        }
    }

    /// The changes of a chain that are still kept, newest first.
    pub(crate) fn chain(
        &self,
        newest: u64,
    ) -> impl Iterator<Item = (&Change, Option<&OwnerState>)> {
        let mut at = newest;
        std::iter::from_fn(move || {
            let entry = self.0.as_ref()?.get(at)?;
            at = entry.before;
            Some((&entry.change, entry.owner.as_ref()))
        })
    }

    /// Every change, oldest first.
    pub(crate) fn changes(&self) -> impl Iterator<Item = &Change> {
        let ring = self.0.iter();
        ring.flat_map(|ring| (ring.oldest..ring.next).filter_map(|number| ring.get(number)))
            .map(|entry| &entry.change)
    }
}

impl Ring {
    fn new(limit: usize) -> Self {
        assert!(limit > 0, "a journal keeps at least one change");
        Self { entries: Vec::new(), oldest: 0, next: 0, at: 0, limit: limit as u64, unsent: None }
    }

    #[inline]
    fn push(&mut self, before: u64, change: Change, owner: Option<OwnerState>) -> u64 {
        let number = self.next;
        // A cloned trip still refers to a change in the journal of its original.
        let before = if before < number { before } else { NOWHERE };
        match self.entries.get_mut(self.at) {
            Some(place) => *place = Entry { change, owner, before },
            None => self.entries.push(Entry { change, owner, before }),
        }
        self.go_to(number + 1, self.at + 1);
        // Overwriting an entry reads it first, and it is unlikely to be cached.
        if let Some(place) = self.entries.get(self.at + FETCHED_AHEAD) {
            fetch_whole(place);
        }
        self.oldest = self.oldest.max(self.next.saturating_sub(self.limit));
        number
    }

    /// Sets the next number and its index, wrapping at the end of the buffer.
    #[inline]
    fn go_to(&mut self, next: u64, at: usize) {
        self.next = next;
        self.at = if at as u64 == self.limit { 0 } else { at };
    }

    fn get(&self, number: u64) -> Option<&Entry> {
        let kept = (self.oldest..self.next).contains(&number);
        kept.then(|| &self.entries[(number % self.limit) as usize])
    }
}

impl Clone for Journal {
    fn clone(&self) -> Self {
        Self(None)
    }
}

impl fmt::Debug for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (oldest, next) = self.0.as_ref().map_or((0, 0), |ring| (ring.oldest, ring.next));
        write!(f, "Journal({} changes from {oldest})", next - oldest)
    }
}
