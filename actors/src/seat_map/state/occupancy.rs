//! Seat ownership: one bit per seat and leg, and a list of claims per seat.
//!
//! The bits give availability and the claims identify owners. A seat's only claim is stored next to
//! its bits; multiple claims form a linked list.
//!
//! The table is allocated once a trip has two claims at the same time. Most scheduled trips are
//! idle for weeks, and this spares their first buyer an access to cold memory.

use std::ops::{Range, RangeInclusive};

use mutants::{Mutant, planted};
use proto::ids::{Legs, SeatNo};

use crate::collections::prefetch::{fetch, fetch_item};
use crate::seat_map::model::NONE;

/// Tags a packed value as a list head rather than an owner.
const IS_LIST: u32 = 1 << 31;

/// Ownership of every seat on every leg.
#[derive(Clone, Debug)]
pub(crate) struct Occupancy {
    /// Words of 64 legs for each seat: at least 1.
    words_per_seat: u16,
    /// Legs of the trip.
    leg_count: u16,
    /// Seats of the trip.
    seat_count: u32,
    /// The first free cell of `lists`, or [`NONE`].
    free: u32,
    /// Each seat's occupancy bits, then its packed [`Claims`]. Empty until there are two claims.
    seats: Box<[u64]>,
    /// The only claim, before the table is allocated.
    only: Option<(SeatNo, Claim)>,
    /// The claims on seats that have more than one: lists in order of legs, and one list of free
    /// cells.
    lists: Vec<Cell>,
}

/// Ownership of a seat on a range of legs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Claim {
    /// The slot of the hold, booking or block.
    pub(crate) owner: u32,
    /// The legs covered.
    pub(crate) legs: Legs,
}

/// A claim in a list.
#[derive(Clone, Copy, Debug)]
struct Cell {
    claim: Claim,
    /// The next claim on the same seat, or [`NONE`].
    next: u32,
}

/// The claims on one seat.
#[derive(Clone, Copy, Debug)]
enum Claims {
    /// The seat is free.
    None,
    /// A single claim, stored inline.
    One(Claim),
    /// The head of a list of claims.
    List(u32),
}

impl Claims {
    /// Reads the packed form: an owner or a marked cell, then the legs.
    #[inline]
    fn unpack(packed: u64) -> Self {
        let number = (packed >> 32) as u32;
        match Legs::new((packed >> 16) as u16, packed as u16) {
            Ok(legs) => Self::One(Claim { owner: number, legs }),
            Err(_) if number & IS_LIST != 0 => Self::List(number & !IS_LIST),
            Err(_) => Self::None,
        }
    }

    #[inline]
    fn pack(self) -> u64 {
        match self {
            Self::None => 0,
            Self::One(Claim { owner, legs }) => {
                u64::from(owner) << 32 | u64::from(legs.from()) << 16 | u64::from(legs.to())
            }
            Self::List(first) => u64::from(first | IS_LIST) << 32,
        }
    }
}

impl Occupancy {
    /// All seats free on all legs.
    pub(crate) fn new(seats: usize, leg_count: u16) -> Self {
        let words_per_seat = leg_count.div_ceil(64);
        let seat_count = u32::try_from(seats).expect("seats are numbered in 32 bits");
        let (seats, lists) = (Box::default(), Vec::new());
        Self { words_per_seat, leg_count, seat_count, free: NONE, seats, only: None, lists }
    }

    /// Whether the seat is free on all of the legs.
    #[inline]
    pub(crate) fn is_free(&self, seat: SeatNo, legs: Legs) -> bool {
        if self.words_per_seat == 1 {
            return self.word(seat.index() * 2) & short_mask(legs) == 0;
        }
        self.is_free_in_all_words(seat, legs)
    }

    #[inline(never)]
    fn is_free_in_all_words(&self, seat: SeatNo, legs: Legs) -> bool {
        let start = self.start_of(seat);
        words_touched(legs).all(|word| self.word(start + word) & mask(legs, word) == 0)
    }

    /// How many of these seats are free on all of the legs.
    pub(crate) fn count_free(&self, seats: Range<u32>, legs: Legs) -> u32 {
        if self.seats.is_empty() {
            let taken =
                |(seat, _): (SeatNo, _)| seats.contains(&seat.get()) && !self.is_free(seat, legs);
            return seats.len() as u32 - u32::from(self.only.is_some_and(taken));
        }
        if self.words_per_seat == 1 {
            let mask = short_mask(legs);
            let (pairs, _) = self.seats.as_chunks::<2>();
            let pairs = &pairs[seats.start as usize..seats.end as usize];
            return pairs.iter().map(|[word, _]| u32::from(word & mask == 0)).sum();
        }
        seats.map(|seat| u32::from(self.is_free(SeatNo::new(seat), legs))).sum()
    }

    /// The words of a seat.
    pub(crate) fn words_of(&self, seat: SeatNo) -> impl Iterator<Item = u64> {
        (self.start_of(seat)..).take(self.words_per_seat.into()).map(|at| self.word(at))
    }

    /// Whether the seat is free on one leg.
    fn is_leg_free(&self, seat: SeatNo, leg: u16) -> bool {
        self.word(self.start_of(seat) + usize::from(leg) / 64) >> (leg % 64) & 1 == 0
    }

    /// Length of the seat's run of free legs that contains `legs`, which must be free.
    pub(crate) fn free_run(&self, seat: SeatNo, legs: Legs) -> u16 {
        if self.words_per_seat == 1 {
            let word = self.word(seat.index() * 2);
            let before = word << (63 - legs.from()) << 1;
            let before = (before.leading_zeros() as u16).min(legs.from());
            let after = if legs.to() == 64 { 0 } else { word >> legs.to() };
            let after = (after.trailing_zeros() as u16).min(self.leg_count - legs.to());
            return before + legs.count() + after;
        }
        let before = (0..legs.from()).rev().take_while(|&leg| self.is_leg_free(seat, leg)).count();
        let after =
            (legs.to()..self.leg_count).take_while(|&leg| self.is_leg_free(seat, leg)).count();
        legs.count() + u16::try_from(before + after).expect("legs are counted in 16 bits")
    }

    /// Prefetches a seat's table entry.
    #[inline]
    pub(crate) fn prefetch(&self, seat: SeatNo) {
        fetch_item(&self.seats, self.start_of(seat));
    }

    /// Whether any seat has, or had, more than one claim.
    #[inline]
    pub(crate) fn has_lists(&self) -> bool {
        !self.lists.is_empty()
    }

    /// Prefetches a seat's `nth` claim; call in ascending order. For 0, also prefetches a free
    /// cell.
    #[inline]
    pub(crate) fn prefetch_claim(&self, seat: SeatNo, nth: usize) {
        if nth == 0 {
            fetch_item(&self.lists, self.lists.len().min(self.free as usize));
        }
        let Claims::List(first) = self.claims(seat) else { return };
        let cell = |at: u32| self.lists.get(at as usize);
        let at = (0..nth).try_fold(first, |at, _| Some(cell(at)?.next));
        at.and_then(cell).into_iter().for_each(fetch);
    }

    /// The claims on a seat, in order of legs.
    pub(crate) fn claims_on(&self, seat: SeatNo) -> impl Iterator<Item = Claim> {
        let (one, mut at) = match self.claims(seat) {
            Claims::None => (None, NONE),
            Claims::One(claim) => (Some(claim), NONE),
            Claims::List(first) => (None, first),
        };
        let list = std::iter::from_fn(move || {
            let cell = *self.lists.get(at as usize)?;
            at = cell.next;
            Some(cell.claim)
        });
        one.into_iter().chain(list)
    }

    /// Assigns a free seat to an owner.
    ///
    /// # Panics
    /// If the seat is occupied on any of the legs, so that a double sale is never stored.
    #[inline]
    pub(crate) fn take(&mut self, seat: SeatNo, legs: Legs, owner: u32) {
        assert!(self.is_free(seat, legs), "seat {seat} is taken on {legs}");
        let claim = Claim { owner, legs };
        if self.seats.is_empty() {
            let Some(first) = self.only.take() else {
                self.only = Some((seat, claim));
                return;
            };
            self.make_table(first);
        }
        self.flip(seat, legs);
        let claims = match self.claims(seat) {
            Claims::None => Claims::One(claim),
            Claims::One(other) => {
                let (first, last) =
                    if other.legs.from() < legs.from() { (other, claim) } else { (claim, other) };
                let last = self.cell(last, NONE);
                Claims::List(self.cell(first, last))
            }
            Claims::List(first) => Claims::List(self.insert_claim(first, claim)),
        };
        self.set_claims(seat, claims);
    }

    /// Takes a seat back from its owner.
    ///
    /// # Panics
    /// If the owner does not have it on exactly these legs.
    pub(crate) fn give_back(&mut self, seat: SeatNo, legs: Legs, owner: u32) {
        let claim = Claim { owner, legs };
        if self.only.take_if(|only| *only == (seat, claim)).is_some() {
            return;
        }
        let claims = match self.claims(seat) {
            Claims::One(one) if one == claim => Claims::None,
            Claims::List(first) => self.remove_claim(first, claim),
            claims => panic!("seat {seat} cannot be freed by {claim:?}: found {claims:?}"),
        };
        self.set_claims(seat, claims);
        let more = Legs::new(legs.from(), legs.to() + 1).ok();
        self.flip(seat, more.filter(|_| planted(Mutant::FreesALegTooMany)).unwrap_or(legs));
    }

    /// Bytes on the heap.
    pub(crate) fn heap_bytes(&self) -> usize {
        size_of_val(&*self.seats) + self.lists.capacity() * size_of::<Cell>()
    }

    /// Allocates the table and inserts the existing claim.
    #[cold]
    fn make_table(&mut self, (seat, claim): (SeatNo, Claim)) {
        self.seats = vec![0; self.start_of(SeatNo::new(self.seat_count))].into();
        self.flip(seat, claim.legs);
        self.set_claims(seat, Claims::One(claim));
    }

    /// Reads a table word, or computes it if the table is not allocated.
    #[inline]
    fn word(&self, at: usize) -> u64 {
        if self.seats.is_empty() { self.word_without_table(at) } else { self.seats[at] }
    }

    #[inline(never)]
    fn word_without_table(&self, at: usize) -> u64 {
        let Some((seat, claim)) = self.only else { return 0 };
        match at.wrapping_sub(self.start_of(seat)) {
            word if word == usize::from(self.words_per_seat) => Claims::One(claim).pack(),
            word if words_touched(claim.legs).contains(&word) => mask(claim.legs, word),
            _ => 0,
        }
    }

    /// Inserts a claim in leg order and returns the list head.
    fn insert_claim(&mut self, first: u32, claim: Claim) -> u32 {
        let (mut before, mut next) = (NONE, first);
        while next != NONE && self.lists[next as usize].claim.legs.from() < claim.legs.from() {
            (before, next) = (next, self.lists[next as usize].next);
        }
        let cell = self.cell(claim, next);
        if before == NONE {
            return cell;
        }
        self.lists[before as usize].next = cell;
        first
    }

    /// Removes a claim and returns the remaining ones.
    fn remove_claim(&mut self, first: u32, claim: Claim) -> Claims {
        let (mut before, mut at) = (NONE, first);
        while at != NONE && self.lists[at as usize].claim != claim {
            (before, at) = (at, self.lists[at as usize].next);
        }
        let next = self.lists.get(at as usize).expect("the owner has a claim on the seat").next;
        self.release(at);
        let first = if before == NONE { next } else { first };
        if before != NONE {
            self.lists[before as usize].next = next;
        }
        let left = self.lists[first as usize];
        if left.next != NONE {
            return Claims::List(first);
        }
        self.release(first);
        Claims::One(left.claim)
    }

    /// Stores a claim in a free cell.
    fn cell(&mut self, claim: Claim, next: u32) -> u32 {
        let cell = Cell { claim, next };
        if self.free == NONE {
            self.lists.push(cell);
            return u32::try_from(self.lists.len() - 1).expect("at most seats times legs");
        }
        let at = self.free;
        self.free = self.lists[at as usize].next;
        self.lists[at as usize] = cell;
        at
    }

    /// Returns a cell to the free list.
    fn release(&mut self, at: u32) {
        self.lists[at as usize].next = self.free;
        self.free = at;
    }

    #[inline]
    fn claims(&self, seat: SeatNo) -> Claims {
        Claims::unpack(self.word(self.start_of(seat) + usize::from(self.words_per_seat)))
    }

    #[inline]
    fn set_claims(&mut self, seat: SeatNo, claims: Claims) {
        let at = self.start_of(seat) + usize::from(self.words_per_seat);
        self.seats[at] = claims.pack();
    }

    /// Where a seat begins in `seats`.
    #[inline]
    fn start_of(&self, seat: SeatNo) -> usize {
        seat.index() * (usize::from(self.words_per_seat) + 1)
    }

    /// Toggles the bits of the legs.
    #[inline]
    fn flip(&mut self, seat: SeatNo, legs: Legs) {
        let legs = match Legs::new(legs.from(), legs.to() - 1) {
            Ok(shorter) if planted(Mutant::ForgetsALeg) => shorter,
            _ => legs,
        };
        let start = self.start_of(seat);
        if self.words_per_seat == 1 {
            self.seats[start] ^= short_mask(legs);
            return;
        }
        for word in words_touched(legs) {
            self.seats[start + word] ^= mask(legs, word);
        }
    }
}

/// The words of a seat in which the legs have bits.
#[inline]
fn words_touched(legs: Legs) -> RangeInclusive<usize> {
    usize::from(legs.from()) / 64..=usize::from(legs.to() - 1) / 64
}

/// The bits of legs that lie within the first 64.
#[inline]
fn short_mask(legs: Legs) -> u64 {
    u64::MAX >> (64 - legs.count()) << legs.from()
}

/// The bits of the legs within one word of 64 legs that they touch.
#[inline]
pub(crate) fn mask(legs: Legs, word: usize) -> u64 {
    let start = word * 64;
    let from = usize::from(legs.from()).max(start) - start;
    let to = usize::from(legs.to()).min(start + 64) - start;
    u64::MAX >> (64 - (to - from)) << from
}

#[cfg(test)]
mod tests {
    use super::*;

    fn legs(from: u16, to: u16) -> Legs {
        Legs::new(from, to).expect("from is smaller")
    }

    #[test]
    fn a_mask_covers_exactly_its_legs() {
        assert_eq!(mask(legs(0, 1), 0), 1);
        assert_eq!(mask(legs(0, 64), 0), u64::MAX);
        assert_eq!(mask(legs(63, 64), 0), 1 << 63);
        assert_eq!(mask(legs(60, 70), 0), 0xf << 60);
        assert_eq!(mask(legs(60, 70), 1), 0x3f);
        assert_eq!(mask(legs(60, 200), 1), u64::MAX);
    }

    /// The one-word path and the many-word path must agree with counting leg by leg.
    #[test]
    fn a_free_run_ends_at_the_next_claim_and_at_the_last_stop() {
        for leg_count in [1, 2, 5, 63, 64, 65, 118, 128] {
            let seat = SeatNo::new(1);
            for taken in 0..leg_count {
                let mut occupancy = Occupancy::new(3, leg_count);
                occupancy.take(seat, legs(taken, taken + 1), 7);
                for from in 0..leg_count {
                    let to = leg_count.min(from + 3);
                    let asked = legs(from, to);
                    let free = !asked.contains(taken);
                    assert_eq!(occupancy.is_free(seat, asked), free);
                    let run = if taken < from { leg_count - taken - 1 } else { taken };
                    if free {
                        assert_eq!(occupancy.free_run(seat, asked), run, "{asked} of {leg_count}");
                    }
                }
            }
        }
    }

    /// The observable state of nine seats on some legs.
    fn seen(occupancy: &Occupancy, asked: Legs) -> impl PartialEq + std::fmt::Debug + use<> {
        let of_seat = |seat: u32| {
            let (free, seat) = (occupancy.count_free(seat..9, asked), SeatNo::new(seat));
            let run = occupancy.is_free(seat, asked).then(|| occupancy.free_run(seat, asked));
            let words: Vec<_> = occupancy.words_of(seat).collect();
            (free, run, words, occupancy.claims_on(seat).collect::<Vec<_>>())
        };
        (0..9).map(of_seat).collect::<Vec<_>>()
    }

    #[test]
    fn a_trip_without_a_table_is_as_one_with_it() {
        for leg_count in [1, 5, 64, 130] {
            let (mut new, whole) = (Occupancy::new(9, leg_count), legs(0, leg_count));
            let mut used = new.clone();
            let two = [0, 8].map(SeatNo::new);
            two.iter().for_each(|&seat| used.take(seat, whole, 3));
            two.iter().for_each(|&seat| used.give_back(seat, whole, 3));
            let spans = [whole, legs(0, 1), legs(leg_count - 1, leg_count)];
            let are_alike = |new: &Occupancy, used: &Occupancy| {
                assert!(new.heap_bytes() == 0 && used.heap_bytes() > 0);
                spans.iter().for_each(|&asked| assert_eq!(seen(new, asked), seen(used, asked)));
            };
            for (seat, taken) in [0, 4, 8].map(SeatNo::new).into_iter().zip(spans) {
                [&mut new, &mut used].into_iter().for_each(|one| one.take(seat, taken, 7));
                are_alike(&new, &used);
                [&mut new, &mut used].into_iter().for_each(|one| one.give_back(seat, taken, 7));
                are_alike(&new, &used);
            }
        }
    }

    #[test]
    #[should_panic(expected = "cannot be freed by")]
    fn the_only_claim_is_not_given_back_by_another() {
        let mut occupancy = Occupancy::new(9, 1);
        occupancy.take(SeatNo::new(4), legs(0, 1), 7);
        occupancy.give_back(SeatNo::new(4), legs(0, 1), 8);
    }

    #[test]
    fn claims_stand_in_order_of_legs_whatever_the_order_of_taking() {
        let mut occupancy = Occupancy::new(1, 70);
        let seat = SeatNo::new(0);
        for (owner, from) in [(1, 40), (2, 0), (3, 69), (4, 20)] {
            occupancy.take(seat, legs(from, from + 1), owner);
        }
        let owners = |o: &Occupancy| o.claims_on(seat).map(|c| c.owner).collect::<Vec<_>>();
        assert_eq!(owners(&occupancy), [2, 4, 1, 3]);
        occupancy.give_back(seat, legs(20, 21), 4);
        occupancy.give_back(seat, legs(0, 1), 2);
        assert_eq!(owners(&occupancy), [1, 3]);
        occupancy.take(seat, legs(10, 30), 5);
        assert_eq!(owners(&occupancy), [5, 1, 3]);
        assert!(occupancy.is_free(seat, legs(0, 10)) && !occupancy.is_free(seat, legs(29, 31)));
        occupancy.give_back(seat, legs(69, 70), 3);
        occupancy.give_back(seat, legs(10, 30), 5);
        assert_eq!(owners(&occupancy), [1]);
        occupancy.give_back(seat, legs(40, 41), 1);
        assert_eq!(owners(&occupancy), [0; 0]);
        assert!(occupancy.is_free(seat, legs(0, 70)));
    }

    #[test]
    #[should_panic(expected = "cannot be freed by")]
    fn a_seat_is_given_back_by_its_owner_on_its_legs() {
        let mut occupancy = Occupancy::new(1, 70);
        occupancy.take(SeatNo::new(0), legs(3, 5), 1);
        occupancy.give_back(SeatNo::new(0), legs(3, 4), 1);
    }
}
