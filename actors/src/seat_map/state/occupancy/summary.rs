//! The copy of the occupancy that a summary keeps.

use proto::ids::SeatNo;

use super::{LegBits, Occupancy, Packed};

impl Occupancy {
    /// A copy without owners. `blocks` has only the seats and legs that are blocked.
    pub(in crate::seat_map) fn without_owners(&self, blocks: Option<&Self>) -> Self {
        // No `..`: a new field must not compile until it is kept or left out here.
        let Self {
            // Kept: the size of the trip.
            seat_count,
            leg_count,
            // Kept as bits: an enquiry asks whether a seat is taken, and not by whom.
            seats,
            only,
            // Left out: it follows from the number of legs.
            words_per_seat: _,
            // Left out: they find the owners of seats with several claims.
            lists: _,
            free: _,
            index: _,
            // Left out: only a summary has it, and none is summarised again.
            packed: _,
        } = self;
        let mut copy = Self::new(*seat_count as usize, *leg_count);
        if seats.is_empty() && only.is_none() {
            return copy;
        }
        let packed = Packed { occupied: self.leg_bits(), blocked: blocks.map(Self::leg_bits) };
        copy.packed = Some(Box::new(packed));
        copy
    }

    fn leg_bits(&self) -> LegBits {
        let words = (0..self.seat_count).flat_map(|seat| self.words_of(SeatNo::new(seat)));
        LegBits::new(self.leg_count, &Vec::from_iter(words))
    }
}
