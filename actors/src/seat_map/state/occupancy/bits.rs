//! Where a table has the bit of each seat and leg, and how free seats are counted in it.
//!
//! The table is a list of 64-bit words. A seat has the same number of bits throughout: a power of
//! two up to 64, or else whole words. So a count reads few cache lines, and tests all seats of a
//! word at once.
//!
//! Example: with 14 legs a seat has 16 bits. Seat 5 has bits 16 to 31 of word 1, and the 404 seats
//! of a train take 808 bytes.

use std::ops::Range;

use proto::ids::{Legs, SeatNo};

const WORD_BITS: usize = u64::BITS as usize;

/// The number of bits that each seat has.
#[derive(Clone, Copy, Debug)]
pub(super) struct SeatBits(u16);

impl SeatBits {
    pub(super) fn of(leg_count: u16) -> Self {
        match leg_count {
            ..=64 => Self(leg_count.next_power_of_two()),
            _ => Self(leg_count.next_multiple_of(64)),
        }
    }

    #[inline]
    fn count(self) -> usize {
        self.0.into()
    }

    /// Whether all bits of a seat are in one word.
    #[inline]
    pub(super) fn fit_one_word(self) -> bool {
        self.count() <= WORD_BITS
    }

    pub(super) fn words_per_seat(self) -> usize {
        self.count().div_ceil(WORD_BITS)
    }

    /// The words that this many seats take.
    #[inline]
    pub(super) fn words_for(self, seats: u32) -> usize {
        (seats as usize * self.count()).div_ceil(WORD_BITS)
    }

    /// The index of a seat's first word, and the position of its first leg in that word.
    #[inline]
    pub(super) fn locate(self, seat: SeatNo) -> (usize, usize) {
        let bit = seat.index() * self.count();
        (bit / WORD_BITS, bit % WORD_BITS)
    }

    /// The seat's bits for legs 0 to 63 if `word` is 0, for the next 64 if it is 1, and so on.
    #[inline]
    pub(super) fn read(self, table: &[u64], seat: SeatNo, word: usize) -> u64 {
        let (first, shift) = self.locate(seat);
        (table[first + word] >> shift) & self.first_seat()
    }

    /// Toggles the seat's bits on the legs.
    #[inline]
    pub(super) fn flip(self, table: &mut [u64], seat: SeatNo, legs: Legs) {
        let (first, shift) = self.locate(seat);
        if self.fit_one_word() {
            table[first] ^= short_mask(legs) << shift;
            return;
        }
        for word in words_touched(legs) {
            table[first + word] ^= mask(legs, word);
        }
    }

    /// How many of the seats have a bit on any of the legs. Needs [`Self::fit_one_word`].
    pub(super) fn count_taken(self, table: &[u64], seats: Range<u32>, legs: Legs) -> u32 {
        if seats.is_empty() {
            return 0;
        }
        // The first and the last bit of every seat in a word.
        let first_bits = FIRST_BITS[self.count().ilog2() as usize];
        let last_bits = first_bits << (self.count() - 1);
        let asked = first_bits * (short_mask(legs) & self.first_seat());
        // Sets the last bit of each seat that is taken, and no other bit. Adding ones to a seat's
        // other bits carries into its last bit unless they are all zero.
        let taken_in = |word: u64| {
            let bits = word & asked;
            (((bits & !last_bits) + !last_bits) | bits) & last_bits
        };
        let (first, first_shift) = self.locate(SeatNo::new(seats.start));
        let (last, last_shift) = self.locate(SeatNo::new(seats.end - 1));
        let in_words: u32 = table[first..=last].iter().map(|&it| taken_in(it).count_ones()).sum();
        // The first and the last word can also have seats outside the range.
        let before = taken_in(table[first]) & !(u64::MAX << first_shift);
        let after = (taken_in(table[last]) >> last_shift) & !self.first_seat();
        in_words - before.count_ones() - after.count_ones()
    }

    /// The bits of the first seat in a word.
    #[inline]
    fn first_seat(self) -> u64 {
        u64::MAX >> WORD_BITS.saturating_sub(self.count())
    }
}

/// The first bit of every seat in a word, for seats of 1, 2, 4, 8, 16, 32 and 64 bits.
const FIRST_BITS: [u64; 7] = [
    u64::MAX,
    0x5555_5555_5555_5555,
    0x1111_1111_1111_1111,
    0x0101_0101_0101_0101,
    0x0001_0001_0001_0001,
    0x0000_0001_0000_0001,
    1,
];

/// The words of a seat in which the legs have bits.
#[inline]
pub(super) fn words_touched(legs: Legs) -> Range<usize> {
    usize::from(legs.from()) / 64..usize::from(legs.to()).div_ceil(64)
}

/// The bits of legs that lie within the first 64.
#[inline]
pub(super) fn short_mask(legs: Legs) -> u64 {
    u64::MAX >> (64 - legs.count()) << legs.from()
}

/// The bits of the legs within one word of 64 legs that they touch.
#[inline]
pub(super) fn mask(legs: Legs, word: usize) -> u64 {
    let start = word * 64;
    let from = usize::from(legs.from()).max(start) - start;
    let to = usize::from(legs.to()).min(start + 64) - start;
    u64::MAX >> (64 - (to - from)) << from
}

#[cfg(test)]
mod tests {
    use super::*;

    fn legs(from: u16, to: u16) -> Legs {
        Legs::new(from, to).unwrap()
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

    #[test]
    fn every_range_of_seats_is_counted_as_seat_by_seat() {
        const SEATS: u32 = 70;
        for leg_count in [1, 2, 3, 4, 8, 14, 16, 17, 32, 33, 64] {
            let bits = SeatBits::of(leg_count);
            let mut table = vec![0; bits.words_for(SEATS)];
            let ride_of = |seat: u32| {
                let from = seat as u16 * 5 % leg_count;
                let to = leg_count.min(from + 1 + seat as u16 % 4);
                (seat % 3 != 1).then(|| legs(from, to))
            };
            for seat in 0..SEATS {
                if let Some(ride) = ride_of(seat) {
                    bits.flip(&mut table, SeatNo::new(seat), ride);
                }
            }
            for asked in [legs(0, leg_count), legs(0, 1), legs(leg_count - 1, leg_count)] {
                for start in 0..=SEATS {
                    let mut taken = 0;
                    for end in start..=SEATS {
                        let counted = bits.count_taken(&table, start..end, asked);
                        assert_eq!(counted, taken, "seats {start}..{end}, {asked} of {leg_count}");
                        taken += u32::from(ride_of(end).is_some_and(|it| it.overlaps(asked)));
                    }
                }
            }
        }
    }
}
