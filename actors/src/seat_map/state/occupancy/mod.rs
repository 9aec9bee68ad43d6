//! Seat ownership: one bit per seat and leg, and a list of claims per seat.
//!
//! The bits give availability and the claims identify owners. One table has the bits of all seats,
//! and after them a word for the claims of each seat. Multiple claims form a linked list.
//!
//! The table is allocated once a trip has two claims at the same time. Most scheduled trips are
//! idle for weeks, and this spares their first buyer an access to cold memory.

mod bits;
mod summary;

use std::collections::BTreeMap;
use std::ops::Range;

use mutants::hook;
use proto::ids::{Legs, SeatNo};

use self::bits::{SeatBits, mask, short_mask, words_touched};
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
    seat_bits: SeatBits,
    /// Legs of the trip.
    leg_count: u16,
    /// Seats of the trip.
    seat_count: u32,
    /// The first free cell of `lists`, or [`NONE`].
    free: u32,
    /// False only in a summary, whose table ends after the bits and never changes.
    has_owners: bool,
    /// The bits of all seats, then each seat's packed [`Claims`]. Empty until there are two claims.
    table: Box<[u64]>,
    /// The only claim, before the table is allocated.
    only: Option<(SeatNo, Claim)>,
    /// The claims on seats that have more than one: lists in order of legs, and one list of free
    /// cells.
    lists: Vec<Cell>,
    /// Only on trips with more than [`MAX_UNINDEXED_LEGS`].
    index: Option<Box<CellIndex>>,
    /// Only in a summary with blocks: the seats and legs that are blocked.
    blocks: Option<Box<Self>>,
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
        Self {
            seat_bits: SeatBits::of(leg_count),
            leg_count,
            seat_count: u32::try_from(seats).expect("seats are numbered in 32 bits"),
            free: NONE,
            has_owners: true,
            table: Box::default(),
            only: None,
            lists: Vec::new(),
            index: (leg_count > MAX_UNINDEXED_LEGS).then(Box::default),
            blocks: None,
        }
    }

    /// Whether the seat is free on all of the legs.
    #[inline]
    pub(crate) fn is_free(&self, seat: SeatNo, legs: Legs) -> bool {
        step();
        if self.seat_bits.fit_one_word() {
            return self.word(seat, 0) & short_mask(legs) == 0;
        }
        self.is_free_in_all_words(seat, legs)
    }

    #[inline(never)]
    fn is_free_in_all_words(&self, seat: SeatNo, legs: Legs) -> bool {
        words_touched(legs).all(|word| self.word(seat, word) & mask(legs, word) == 0)
    }

    /// How many of these seats are free on all of the legs.
    pub(crate) fn count_free(&self, seats: Range<u32>, legs: Legs) -> u32 {
        let all = seats.len() as u32;
        if self.table.is_empty() {
            let taken =
                |(seat, _): (SeatNo, _)| seats.contains(&seat.get()) && !self.is_free(seat, legs);
            return all - u32::from(self.only.is_some_and(taken));
        }
        if self.seat_bits.fit_one_word() {
            return all - self.seat_bits.count_taken(&self.table, seats, legs);
        }
        seats.map(|seat| u32::from(self.is_free_in_all_words(SeatNo::new(seat), legs))).sum()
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
        (0..self.seat_bits.words_per_seat()).map(move |word| self.word(seat, word))
    }

    /// Length of the seat's run of free legs that contains `legs`, which must be free.
    pub(crate) fn free_run(&self, seat: SeatNo, legs: Legs) -> u16 {
        if self.seat_bits.fit_one_word() {
            let word = self.word(seat, 0);
            let before = word << (63 - legs.from()) << 1;
            let before = (before.leading_zeros() as u16).min(legs.from());
            let after = if legs.to() == 64 { 0 } else { word >> legs.to() };
            let after = (after.trailing_zeros() as u16).min(self.leg_count - legs.to());
            return before + legs.count() + after;
        }
        let taken = |part: Legs| {
            words_touched(part)
                .map(move |at| (at as u32 * 64, self.word(seat, at) & mask(part, at)))
                .filter(|&(_, bits)| bits != 0)
        };
        let before = Legs::new(0, legs.from()).ok().and_then(|part| taken(part).next_back());
        let after = Legs::new(legs.to(), self.leg_count).ok().and_then(|part| taken(part).next());
        let from = before.map_or(0, |(first, bits)| first + 64 - bits.leading_zeros());
        let to = after.map_or(self.leg_count.into(), |(first, bits)| first + bits.trailing_zeros());
        (to - from) as u16
    }

    /// Prefetches a seat's bits and claims.
    #[inline]
    pub(crate) fn prefetch(&self, seat: SeatNo) {
        fetch_item(&self.table, self.seat_bits.locate(seat).0);
        fetch_item(&self.table, self.claims_at(seat));
    }

    /// Prefetches the first seats, for [`Occupancy::count_free`].
    #[inline]
    pub(crate) fn prefetch_seats(&self) {
        fetch_start(self.bits());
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
        if self.table.is_empty() {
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
        if self.table.is_empty() {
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
        size_of_val(&*self.table)
            + self.lists.capacity() * size_of::<Cell>()
            + self.blocks.as_ref().map_or(0, |blocks| size_of::<Self>() + blocks.heap_bytes())
            + self.index.as_ref().map_or(0, |index| index.0.len() * size_of::<(SeatNo, u16, u32)>())
    }

    /// Allocates the table and inserts the existing claim.
    #[cold]
    fn make_table(&mut self) {
        self.table = vec![0; self.claims_at(SeatNo::new(self.seat_count))].into();
        let Some((seat, claim)) = self.only.take() else { return };
        self.flip(seat, claim.legs);
        self.set_claims(seat, Claims::One(claim));
    }

    /// The part of the table that has the bits.
    #[inline]
    fn bits(&self) -> &[u64] {
        self.table.get(..self.seat_bits.words_for(self.seat_count)).unwrap_or_default()
    }

    /// One of a seat's words of 64 legs.
    #[inline]
    fn word(&self, seat: SeatNo, word: usize) -> u64 {
        if self.table.is_empty() {
            return self.word_without_table(seat, word);
        }
        self.seat_bits.read(&self.table, seat, word)
    }

    #[inline(never)]
    fn word_without_table(&self, seat: SeatNo, word: usize) -> u64 {
        match self.claims(seat) {
            Claims::One(claim) if words_touched(claim.legs).contains(&word) => {
                mask(claim.legs, word)
            }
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
        if !self.table.is_empty() && self.has_owners {
            return Claims::unpack(self.table[self.claims_at(seat)]);
        }
        match self.only {
            Some((taken, claim)) if taken == seat => Claims::One(claim),
            _ => Claims::None,
        }
    }

    #[inline]
    fn set_claims(&mut self, seat: SeatNo, claims: Claims) {
        let at = self.claims_at(seat);
        self.table[at] = claims.pack();
    }

    /// Where the table has a seat's claims.
    #[inline]
    fn claims_at(&self, seat: SeatNo) -> usize {
        self.seat_bits.words_for(self.seat_count) + seat.index()
    }

    /// Toggles the bits of the legs.
    #[inline]
    fn flip(&mut self, seat: SeatNo, legs: Legs) {
        hook!(let legs = super::planted::drop_last_leg(legs));
        self.seat_bits.flip(&mut self.table, seat, legs);
    }
}
