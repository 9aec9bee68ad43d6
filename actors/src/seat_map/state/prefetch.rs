//! Prefetches a trip's state before a command is applied or an enquiry is answered.
//!
//! A shard's trips do not fit in the CPU cache, so a command would incur a series of dependent
//! misses. Each stage reads what the previous one prefetched, and the shard applies other commands
//! in between. Prefetching affects only performance.

use proto::ids::{Legs, SeatNo, Timestamp};

use super::map::SeatMap;
use crate::collections::prefetch::{fetch, fetch_first, fetch_whole};
use crate::seat_map::model::{Class, CommandRef, HoldRef, OpRef, SeatsRef, Span, hold_of};

/// Prefetch stages, in order, for the holds that a command targets or expires. Each stage also
/// prefetches one more claim on each requested seat.
#[derive(Clone, Copy)]
pub enum Link {
    /// The holds' positions in the deadline heap.
    Slot,
    /// The holds' records.
    Record,
    /// The state that is updated when the holds end.
    End,
}

/// Prefetch stages, in order, for an enquiry.
#[derive(Clone, Copy)]
pub(crate) enum CountStage {
    /// The fields of the state.
    Fields,
    /// What those fields point to.
    Tables,
}

impl SeatMap {
    /// Bytes at the beginning of the state that every hold touches.
    pub(crate) const HOT_BYTES: usize = std::mem::offset_of!(Self, open);

    /// Prefetches the table entries for a command applied at `at`. The hot prefix should already be
    /// cached. Returns whether the [`Link`] stages are needed.
    #[inline]
    pub(crate) fn prefetch_tables(&self, command: &CommandRef<'_>, at: Timestamp) -> bool {
        self.registry.prefetch(command.id);
        let target = hold_of(&command.body);
        if let Some(hold) = target {
            self.registry.prefetch(hold.into());
        } else if let OpRef::Hold(hold) = &command.body.op {
            self.prefetch_seats(&hold.seats, &hold.legs);
            self.deadlines.prefetch();
        }
        let ends_holds = target.is_some() || self.has_due(at);
        if ends_holds {
            self.deadlines.prefetch_first();
            self.registry.prefetch_idempotency();
        }
        ends_holds || self.occupancy.has_lists()
    }

    /// Prefetches the data for [`SeatMap::next_deadline`].
    #[inline]
    pub(crate) fn prefetch_deadline(&self) {
        fetch_whole(&self.deadlines);
    }

    /// Prefetches the data that [`SeatMap::archive_at`] reads first.
    #[inline]
    pub(crate) fn prefetch_policy(&self) {
        fetch(&self.policy.archive_after_ms);
    }

    /// Runs one prefetch stage for an enquiry.
    #[inline]
    pub(crate) fn prefetch_counts(&self, stage: CountStage) {
        match stage {
            CountStage::Fields => fetch_first(self, Self::HOT_BYTES + size_of_val(&self.open)),
            CountStage::Tables => {
                fetch_whole(&raw const *self.open);
                self.counters.prefetch_class(Class::Blocked);
                self.occupancy.prefetch_seats();
            }
        }
    }

    /// Runs one prefetch stage for a command.
    #[inline]
    pub(crate) fn prefetch_holds(&self, link: Link, command: &CommandRef<'_>, at: Timestamp) {
        if let Some(slot) =
            hold_of(&command.body).and_then(|hold| self.registry.probable_record(hold))
        {
            self.prefetch_hold(link, slot);
        }
        if self.has_due(at) {
            self.deadlines.first_due(at).for_each(|slot| self.prefetch_hold(link, slot));
        }
        if let OpRef::Hold(HoldRef { seats: SeatsRef::Numbers(seats), .. }) = &command.body.op
            && self.occupancy.has_lists()
        {
            let known = seats.iter().filter(|&&seat| self.has_seat(seat));
            known.for_each(|&seat| self.occupancy.prefetch_claim(seat, link as usize));
        }
    }

    #[inline]
    fn prefetch_hold(&self, link: Link, slot: u32) {
        match link {
            Link::Slot => self.deadlines.prefetch_place(slot),
            Link::Record => self.registry.prefetch_record(slot),
            Link::End => {
                let record = self.registry.record(slot);
                self.registry.prefetch_end_of(record.id);
                for &seat in record.places.seats() {
                    self.prefetch_seat(seat, record.legs);
                }
            }
        }
    }

    #[inline]
    fn has_due(&self, at: Timestamp) -> bool {
        self.deadlines.earliest().is_some_and(|deadline| deadline <= at)
    }

    #[inline]
    fn has_seat(&self, seat: SeatNo) -> bool {
        seat.index() < self.terms.layout.seats().len()
    }

    #[inline]
    fn prefetch_seats(&self, seats: &SeatsRef<'_>, legs: &Span) {
        let legs = match legs {
            Span::Legs(legs) => *legs,
            Span::Whole => self.terms.whole(),
        };
        match seats {
            SeatsRef::Numbers(numbers) => {
                numbers.iter().for_each(|&seat| self.prefetch_seat(seat, legs));
            }
            SeatsRef::Names(names) => {
                let numbers = names.iter().filter_map(|name| self.terms.layout.seat_named(name));
                numbers.for_each(|seat| self.prefetch_seat(seat, legs));
            }
        }
    }

    #[inline]
    fn prefetch_seat(&self, seat: SeatNo, legs: Legs) {
        if self.has_seat(seat) && legs.to() <= self.terms.leg_count {
            self.occupancy.prefetch(seat);
            self.counters.prefetch(self.terms.layout.zone_of(seat), legs);
        }
    }
}
