//! The copy of the occupancy that a summary keeps.

use proto::ids::{Legs, SeatNo};

use super::Occupancy;
use super::bits::{mask, words_touched};

impl Occupancy {
    /// A copy without owners. `blocks` has only the seats and legs that are blocked.
    pub(in crate::seat_map) fn without_owners(&self, blocks: Option<&Self>) -> Self {
        // No `..`: a new field must not compile until it is kept or left out here.
        let Self {
            // Kept: the size of the trip.
            seat_count,
            leg_count,
            // Kept as bits: an enquiry asks whether a seat is taken, and not by whom.
            table: _,
            only,
            // Left out: it follows from the number of legs.
            seat_bits,
            // Left out: they find the owners of seats with several claims.
            lists: _,
            free: _,
            index: _,
            // Left out: they differ only in a summary, and none is summarised again.
            has_owners: _,
            blocks: _,
        } = self;
        let mut table = Box::from(self.bits());
        if let Some((seat, claim)) = *only {
            table = vec![0; seat_bits.words_for(*seat_count)].into_boxed_slice();
            seat_bits.flip(&mut table, seat, claim.legs);
        }
        Self {
            has_owners: false,
            table,
            blocks: blocks.map(|blocks| Box::new(blocks.without_owners(None))),
            ..Self::new(*seat_count as usize, *leg_count)
        }
    }

    /// Whether it has claims. Without them, the following two methods tell blocks from sales.
    pub(in crate::seat_map) fn has_owners(&self) -> bool {
        self.has_owners
    }

    /// Whether the seat is blocked on any of the legs.
    pub(in crate::seat_map) fn has_block(&self, seat: SeatNo, legs: Legs) -> bool {
        self.blocks.as_ref().is_some_and(|blocks| !blocks.is_free(seat, legs))
    }

    /// Whether a hold or booking has the seat on any of the legs.
    pub(in crate::seat_map) fn has_party(&self, seat: SeatNo, legs: Legs) -> bool {
        words_touched(legs).any(|word| {
            let blocked = self.blocks.as_ref().map_or(0, |blocks| blocks.word(seat, word));
            self.word(seat, word) & !blocked & mask(legs, word) != 0
        })
    }
}
