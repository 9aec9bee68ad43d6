//! The occupancy of a summary: one bit per seat and leg, without owners.

use std::ops::Range;

use proto::ids::Legs;

use super::occupancy::{mask, words_touched};
use crate::collections::prefetch::fetch_start;

/// The legs on which each seat is occupied, in the narrowest words that fit the trip.
#[derive(Clone, Debug)]
pub(super) enum LegBits {
    /// For up to 16 legs, which most trips have.
    Short(Box<[u16]>),
    /// For up to 32 legs.
    Medium(Box<[u32]>),
    Long {
        words_per_seat: usize,
        words: Box<[u64]>,
    },
}

impl LegBits {
    /// `words` has each seat's words of 64 legs in turn.
    pub(super) fn new(leg_count: u16, words: &[u64]) -> Self {
        match leg_count {
            0..=16 => Self::Short(words.iter().map(|&word| word as u16).collect()),
            17..=32 => Self::Medium(words.iter().map(|&word| word as u32).collect()),
            _ => Self::Long { words_per_seat: leg_count.div_ceil(64).into(), words: words.into() },
        }
    }

    /// One of a seat's words of 64 legs.
    #[inline]
    pub(super) fn word(&self, seat: usize, word: usize) -> u64 {
        match self {
            Self::Short(words) => words[seat].into(),
            Self::Medium(words) => words[seat].into(),
            Self::Long { words_per_seat, words } => words[seat * words_per_seat + word],
        }
    }

    /// Whether the seat has no bit on any of the legs.
    #[inline]
    pub(super) fn is_clear(&self, seat: usize, legs: Legs) -> bool {
        words_touched(legs).all(|word| self.word(seat, word) & mask(legs, word) == 0)
    }

    /// How many of the seats have no bit on any of the legs.
    pub(super) fn count_clear(&self, seats: Range<u32>, legs: Legs) -> u32 {
        let seats = seats.start as usize..seats.end as usize;
        match self {
            Self::Short(words) => {
                let mask = mask(legs, 0) as u16;
                words[seats].iter().map(|word| u32::from(word & mask == 0)).sum()
            }
            Self::Medium(words) => {
                let mask = mask(legs, 0) as u32;
                words[seats].iter().map(|word| u32::from(word & mask == 0)).sum()
            }
            Self::Long { .. } => seats.map(|seat| u32::from(self.is_clear(seat, legs))).sum(),
        }
    }

    /// Prefetches the first seats.
    #[inline]
    pub(super) fn prefetch(&self) {
        match self {
            Self::Short(words) => fetch_start(words),
            Self::Medium(words) => fetch_start(words),
            Self::Long { words, .. } => fetch_start(words),
        }
    }

    fn heap_bytes(&self) -> usize {
        match self {
            Self::Short(words) => size_of_val(&**words),
            Self::Medium(words) => size_of_val(&**words),
            Self::Long { words, .. } => size_of_val(&**words),
        }
    }
}

/// What a summary knows about its seats.
#[derive(Clone, Debug)]
pub(super) struct Packed {
    pub(super) occupied: LegBits,
    /// The bits of `occupied` that belong to blocks; `None` if there are none.
    pub(super) blocked: Option<LegBits>,
}

impl Packed {
    /// Whether the seat is blocked on any of the legs.
    pub(super) fn has_block(&self, seat: usize, legs: Legs) -> bool {
        self.blocked.as_ref().is_some_and(|blocked| !blocked.is_clear(seat, legs))
    }

    /// Whether a hold or booking has the seat on any of the legs.
    pub(super) fn has_party(&self, seat: usize, legs: Legs) -> bool {
        words_touched(legs).any(|word| {
            let blocked = self.blocked.as_ref().map_or(0, |blocked| blocked.word(seat, word));
            self.occupied.word(seat, word) & !blocked & mask(legs, word) != 0
        })
    }

    /// Its size in memory, in a box.
    pub(super) fn boxed_bytes(&self) -> usize {
        size_of::<Self>()
            + self.occupied.heap_bytes()
            + self.blocked.as_ref().map_or(0, LegBits::heap_bytes)
    }
}
