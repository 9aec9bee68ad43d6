//! Bringing a trip into the cache before its turn.
//!
//! A shard has far more trips than fit a cache, so nearly everything that a command touches has to come
//! from memory, one wait after the other. The functions here ask for the lines that a command will need,
//! and do not wait for them. Each reads what the one before it has asked for, so others have their turns in
//! between. Nothing depends on it: leaving it out changes only the speed.

use proto::ids::{HoldId, Legs, SeatNo, Timestamp};

use super::SeatMap;
use super::answer::hold_of;
use super::command::{Command, CommandBody, Seats, Span};
use super::plain::PlainHold;

/// A command that has its turn soon.
#[derive(Clone, Copy)]
pub enum Coming<'a> {
    /// A hold of a few seats.
    Hold(&'a PlainHold),
    /// Any other command.
    Command(&'a Command),
}

impl SeatMap {
    /// Bytes at the beginning of the state that every hold touches.
    pub(crate) const HOT_BYTES: usize = std::mem::offset_of!(Self, open);

    /// First: what is in places that the state's own lines tell, which should be there by now.
    #[inline]
    pub fn prefetch(&self, coming: Coming<'_>) {
        let command = match coming {
            Coming::Command(command) => command,
            Coming::Hold(hold) => {
                self.registry.prefetch(hold.id.into());
                hold.places.seats().iter().for_each(|&seat| self.prefetch_seat(seat, hold.legs));
                return self.deadlines.prefetch();
            }
        };
        self.registry.prefetch(command.id);
        if let Some(hold) = hold_of(&command.body) {
            self.registry.prefetch(hold.into());
            self.registry.prefetch_memory();
        } else if let CommandBody::Hold(hold) = &command.body {
            self.deadlines.prefetch();
            self.prefetch_seats(&hold.seats, &hold.legs);
        }
    }

    /// Then: the record that will be entered, or changed.
    #[inline]
    pub fn prefetch_record(&self, coming: Coming<'_>) {
        match coming.about() {
            Some(hold) => self.registry.prefetch_record_of(hold),
            None => self.registry.prefetch_next(),
        }
    }

    /// Last: what the end of a hold changes.
    #[inline]
    pub fn prefetch_end(&self, coming: Coming<'_>) {
        let slot = coming.about().and_then(|hold| self.registry.probable_record(hold));
        let Some(slot) = slot else { return };
        let record = self.registry.record(slot);
        self.registry.prefetch_end_of(record.id);
        self.deadlines.prefetch_place(slot);
        self.deadlines.prefetch_first();
        record.places.seats().iter().for_each(|&seat| self.prefetch_seat(seat, record.legs));
    }

    /// Whether holds expire before a command has its turn at `at`.
    #[inline]
    pub fn has_due(&self, at: Timestamp) -> bool {
        self.deadlines.earliest().is_some_and(|deadline| deadline <= at)
    }

    /// First, where something expires: what says which holds those are.
    #[inline]
    pub fn prefetch_due(&self) {
        self.deadlines.prefetch_first();
        self.registry.prefetch_memory();
    }

    /// Then: the records of the first of them.
    #[inline]
    pub fn prefetch_due_records(&self, at: Timestamp) {
        for slot in self.deadlines.first_due(at) {
            self.deadlines.prefetch_place(slot);
            self.registry.prefetch_record(slot);
        }
    }

    /// Last: what their end changes.
    #[inline]
    pub fn prefetch_due_ends(&self, at: Timestamp) {
        for slot in self.deadlines.first_due(at) {
            let record = self.registry.record(slot);
            self.registry.prefetch_end_of(record.id);
            record.places.seats().iter().for_each(|&seat| self.prefetch_seat(seat, record.legs));
        }
    }

    #[inline]
    fn prefetch_seats(&self, seats: &Seats, legs: &Span) {
        let legs = match legs {
            Span::Legs(legs) => *legs,
            Span::Whole => self.terms.whole(),
        };
        match seats {
            Seats::Numbers(numbers) => {
                numbers.iter().for_each(|&seat| self.prefetch_seat(seat, legs));
            }
            Seats::Names(names) => {
                let numbers = names.iter().filter_map(|name| self.terms.layout.seat_named(name));
                numbers.for_each(|seat| self.prefetch_seat(seat, legs));
            }
        }
    }

    #[inline(always)]
    fn prefetch_seat(&self, seat: SeatNo, legs: Legs) {
        if seat.index() < self.terms.layout.seats().len() && legs.to() <= self.terms.leg_count {
            self.occupancy.prefetch(seat);
            self.counters.prefetch(self.terms.layout.zone_of(seat), legs);
        }
    }
}

impl Coming<'_> {
    /// The hold that it is about, if that is there already.
    #[inline]
    fn about(self) -> Option<HoldId> {
        match self {
            Self::Hold(_) => None,
            Self::Command(command) => hold_of(&command.body),
        }
    }
}
