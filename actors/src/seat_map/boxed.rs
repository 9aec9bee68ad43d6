//! A record in an allocation of its own, which goes to the next record when it ends.
//!
//! Records that are made one after the other lie side by side, in whichever of ten thousand trips, and a trip whose holds
//! have ended keeps none of their memory. But holds end in any order, and what the allocator gives out again nobody has
//! touched of late. A record that has just ended is in the cache: so each thread keeps the last few of their places.

use std::cell::RefCell;
use std::ops::{Deref, DerefMut};

use super::limits::MAX_SPARE_RECORDS;
use super::record::Record;

thread_local! {
    /// Empty lists with room for one record, the one that was emptied last at the end.
    static SPARES: RefCell<Vec<Vec<Record>>> = const { RefCell::new(Vec::new()) };
}

/// A record on the heap. It is a list of one, for a list can be emptied and keep its memory.
#[derive(Clone, Debug)]
pub(super) struct Boxed(Box<[Record; 1]>);

impl Boxed {
    /// Makes a record where it stays.
    #[inline(always)]
    pub(super) fn new(record: impl FnOnce() -> Record) -> Self {
        let mut room = SPARES.with_borrow_mut(Vec::pop).unwrap_or_else(|| Vec::with_capacity(1));
        room.extend(std::iter::once_with(record));
        Self(room.try_into().expect("it was empty"))
    }

    /// Takes the record out, and leaves its place to another one.
    #[inline]
    pub(super) fn into_record(self) -> Record {
        let mut room = Vec::from(self.0 as Box<[Record]>);
        let record = room.pop().expect("it has one");
        SPARES.with_borrow_mut(|spares| {
            if spares.len() < MAX_SPARE_RECORDS {
                spares.push(room);
            }
        });
        record
    }
}

impl Deref for Boxed {
    type Target = Record;

    #[inline]
    fn deref(&self) -> &Record {
        &self.0[0]
    }
}

impl DerefMut for Boxed {
    #[inline]
    fn deref_mut(&mut self) -> &mut Record {
        &mut self.0[0]
    }
}

#[cfg(test)]
mod tests {
    use proto::ids::{BuyerId, Fence, HoldId, Legs, Timestamp};

    use super::super::{HoldState, Places};
    use super::*;

    fn boxed(fingerprint: u64) -> Boxed {
        Boxed::new(|| Record {
            id: HoldId::from_u128(1).expect("one is not zero"),
            buyer: BuyerId::new("ann").expect("a word is a buyer"),
            places: Places::none(),
            legs: Legs::new(0, 1).expect("a leg"),
            state: HoldState::Held,
            fence: Fence::new(1),
            granted_at: Timestamp::default(),
            ttl_ms: 1,
            deadline: Timestamp::default(),
            fingerprint,
            extra: None,
        })
    }

    #[test]
    fn a_record_takes_the_place_that_was_left_last_and_only_so_many_are_kept() {
        let all: Vec<Boxed> = (0..).take(MAX_SPARE_RECORDS + 5).map(boxed).collect();
        let last_kept: *const Record = &*all[MAX_SPARE_RECORDS - 1];
        assert!((0..).zip(all).all(|(made, one)| one.into_record().fingerprint == made));
        assert_eq!(SPARES.with_borrow(Vec::len), MAX_SPARE_RECORDS);
        let next = boxed(u64::MAX);
        assert_eq!((std::ptr::from_ref(&*next), next.fingerprint), (last_kept, u64::MAX));
    }
}
