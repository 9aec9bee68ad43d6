//! Seat ownership: one bit per seat and leg, and a list of claims per seat.
//!
//! The bits give availability and the claims identify owners. A seat's only claim is stored next to
//! its bits; multiple claims form a linked list.
//!
//! The table is allocated once a trip has two claims at the same time. Most scheduled trips are
//! idle for weeks, and this spares their first buyer an access to cold memory.

mod summary;

use std::collections::BTreeMap;
use std::ops::Range;

use mutants::hook;
use proto::ids::{Legs, SeatNo};

use super::packed::{LegBits, Packed};
use super::steps::step;
use crate::collections::prefetch::{fetch, fetch_item, fetch_start};
use crate::seat_map::model::NONE;
use crate::seat_map::model::limits::MAX_LEGS;

/// Tags a packed value as a list head rather than an owner.
const IS_LIST: u32 = 1 << 31;

/// With more legs, a list of claims can be too long to walk for each change.
const MAX_UNINDEXED_LEGS: u16 = 128;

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
    /// Only on trips with more than [`MAX_UNINDEXED_LEGS`].
    index: Option<Box<CellIndex>>,
    /// Only in a summary, which has no table and no claims, and never changes.
    packed: Option<Box<Packed>>,
}

/// The cell of each listed claim, by seat and first leg.
#[derive(Clone, Debug, Default)]
struct CellIndex(BTreeMap<(SeatNo, u16), u32>);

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
        let seats = Box::default();
        let lists = Vec::new();
        let index = (leg_count > MAX_UNINDEXED_LEGS).then(Box::default);
        Self {
            words_per_seat,
            leg_count,
            seat_count,
            free: NONE,
            seats,
            only: None,
            lists,
            index,
            packed: None,
        }
    }

    /// What a summary has instead of claims.
    pub(super) fn packed(&self) -> Option<&Packed> {
        self.packed.as_deref()
    }

    /// Whether the seat is free on all of the legs.
    #[inline]
    pub(crate) fn is_free(&self, seat: SeatNo, legs: Legs) -> bool {
        step();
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
        if let Some(packed) = &self.packed {
            return packed.occupied.count_clear(seats, legs);
        }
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

    /// Whether the seat's bits are exactly those of its claims.
    pub(crate) fn bits_match_claims(&self, seat: SeatNo) -> bool {
        let mut words = [0; MAX_LEGS.div_ceil(64)];
        for Claim { legs, .. } in self.claims_on(seat) {
            words_touched(legs).for_each(|word| words[word] |= mask(legs, word));
        }
        self.words_of(seat).zip(words).all(|(own, expected)| own == expected)
    }

    /// The words of a seat.
    pub(super) fn words_of(&self, seat: SeatNo) -> impl Iterator<Item = u64> {
        (self.start_of(seat)..).take(self.words_per_seat.into()).map(|at| self.word(at))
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
        let taken = |part: Legs| {
            words_touched(part)
                .map(move |at| {
                    (at as u32 * 64, self.word(self.start_of(seat) + at) & mask(part, at))
                })
                .filter(|&(_, bits)| bits != 0)
        };
        let before = Legs::new(0, legs.from()).ok().and_then(|part| taken(part).next_back());
        let after = Legs::new(legs.to(), self.leg_count).ok().and_then(|part| taken(part).next());
        let from = before.map_or(0, |(first, bits)| first + 64 - bits.leading_zeros());
        let to = after.map_or(self.leg_count.into(), |(first, bits)| first + bits.trailing_zeros());
        (to - from) as u16
    }

    /// Prefetches a seat's table entry.
    #[inline]
    pub(crate) fn prefetch(&self, seat: SeatNo) {
        fetch_item(&self.seats, self.start_of(seat));
    }

    /// Prefetches the first seats, for [`Occupancy::count_free`].
    #[inline]
    pub(crate) fn prefetch_seats(&self) {
        match self.packed() {
            Some(packed) => packed.occupied.prefetch(),
            None => fetch_start(&self.seats),
        }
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
            if self.only.is_none() {
                self.only = Some((seat, claim));
                return;
            }
            self.make_table();
        }
        self.flip(seat, legs);
        let claims = match self.claims(seat) {
            Claims::None => Claims::One(claim),
            Claims::One(other) => {
                let (first, last) =
                    if other.legs.from() < legs.from() { (other, claim) } else { (claim, other) };
                let last = self.cell(seat, last, NONE);
                Claims::List(self.cell(seat, first, last))
            }
            Claims::List(first) => Claims::List(self.insert_claim(seat, first, claim)),
        };
        self.set_claims(seat, claims);
    }

    /// Like [`Occupancy::take`], without an owner. For planning, where only availability matters.
    pub(crate) fn mark_taken(&mut self, seat: SeatNo, legs: Legs) {
        assert!(self.is_free(seat, legs), "seat {seat} is taken on {legs}");
        if self.seats.is_empty() {
            self.make_table();
        }
        self.flip(seat, legs);
    }

    /// Reverses [`Occupancy::mark_taken`].
    pub(crate) fn mark_free(&mut self, seat: SeatNo, legs: Legs) {
        self.flip(seat, legs);
        assert!(self.is_free(seat, legs), "seat {seat} was not marked on {legs}");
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
            Claims::List(first) => self.remove_claim(seat, first, claim),
            claims => panic!("seat {seat} cannot be freed by {claim:?}: found {claims:?}"),
        };
        self.set_claims(seat, claims);
        hook!(let legs = super::planted::add_leg(legs));
        self.flip(seat, legs);
    }

    /// Bytes on the heap.
    pub(crate) fn heap_bytes(&self) -> usize {
        size_of_val(&*self.seats)
            + self.lists.capacity() * size_of::<Cell>()
            + self.packed().map_or(0, Packed::boxed_bytes)
            + self.index.as_ref().map_or(0, |index| index.0.len() * size_of::<(SeatNo, u16, u32)>())
    }

    /// Allocates the table and inserts the existing claim.
    #[cold]
    fn make_table(&mut self) {
        self.seats = vec![0; self.start_of(SeatNo::new(self.seat_count))].into();
        let Some((seat, claim)) = self.only.take() else { return };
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
        if let Some(packed) = &self.packed {
            let words_per_seat = u32::from(self.words_per_seat);
            let seat = at as u32 / (words_per_seat + 1);
            let word = at as u32 % (words_per_seat + 1);
            if word == words_per_seat {
                return Claims::None.pack();
            }
            return packed.occupied.word(seat as usize, word as usize);
        }
        let Some((seat, claim)) = self.only else { return 0 };
        match at.wrapping_sub(self.start_of(seat)) {
            word if word == usize::from(self.words_per_seat) => Claims::One(claim).pack(),
            word if words_touched(claim.legs).contains(&word) => mask(claim.legs, word),
            _ => 0,
        }
    }

    /// The last cell of a list that begins before the leg, and the following one. Either can be
    /// [`NONE`].
    fn locate(&self, seat: SeatNo, first: u32, leg: u16) -> (u32, u32) {
        let indexed =
            self.index.as_ref().and_then(|index| index.0.range((seat, 0)..(seat, leg)).next_back());
        let mut before = NONE;
        let mut next = indexed.map_or(first, |(_, &cell)| cell);
        while next != NONE && self.lists[next as usize].claim.legs.from() < leg {
            step();
            before = next;
            next = self.lists[next as usize].next;
        }
        (before, next)
    }

    /// Inserts a claim in leg order and returns the list head.
    fn insert_claim(&mut self, seat: SeatNo, first: u32, claim: Claim) -> u32 {
        let (before, next) = self.locate(seat, first, claim.legs.from());
        let cell = self.cell(seat, claim, next);
        if before == NONE {
            return cell;
        }
        self.lists[before as usize].next = cell;
        first
    }

    /// Removes a claim and returns the remaining ones.
    fn remove_claim(&mut self, seat: SeatNo, first: u32, claim: Claim) -> Claims {
        let (before, at) = self.locate(seat, first, claim.legs.from());
        let cell = self.lists.get(at as usize).filter(|cell| cell.claim == claim);
        let next = cell.expect("the owner has a claim on the seat").next;
        self.release(seat, at);
        let first = if before == NONE { next } else { first };
        if before != NONE {
            self.lists[before as usize].next = next;
        }
        let left = self.lists[first as usize];
        if left.next != NONE {
            return Claims::List(first);
        }
        self.release(seat, first);
        Claims::One(left.claim)
    }

    /// Stores a claim in a free cell.
    fn cell(&mut self, seat: SeatNo, claim: Claim, next: u32) -> u32 {
        let cell = Cell { claim, next };
        let mut at = self.free;
        if at == NONE {
            at = u32::try_from(self.lists.len()).expect("at most seats times legs");
            self.lists.push(cell);
        } else {
            self.free = std::mem::replace(&mut self.lists[at as usize], cell).next;
        }
        if let Some(index) = &mut self.index {
            index.0.insert((seat, claim.legs.from()), at);
        }
        at
    }

    /// Returns a cell to the free list.
    fn release(&mut self, seat: SeatNo, at: u32) {
        if let Some(index) = &mut self.index {
            index.0.remove(&(seat, self.lists[at as usize].claim.legs.from()));
        }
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
        hook!(let legs = super::planted::drop_last_leg(legs));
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
pub(super) fn words_touched(legs: Legs) -> Range<usize> {
    usize::from(legs.from()) / 64..usize::from(legs.to()).div_ceil(64)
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
