//! The sequential specification for the search: the owners of a few seats and their deadlines.

use crate::verify::call::Legs;

/// An operation of the model.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// A hold was granted.
    Grant {
        /// The hold.
        hold: Wanted,
        /// At this log time, in Unix milliseconds, if it is known.
        at_ms: Option<u64>,
        /// Until this log time, in Unix milliseconds, if it is known.
        until_ms: Option<u64>,
    },
    /// A hold became a booking.
    Confirm(u32),
    /// A late confirm reacquired an expired hold.
    Reacquire(Wanted),
    /// A hold was released.
    Release(u32),
    /// A booking was cancelled.
    Cancel(u32),
    /// A hold was extended to this log time (Unix ms).
    Extend(u32, u64),
    /// A hold was refused with `SEAT_TAKEN`.
    Taken(Wanted),
}

/// A hold and what it asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Wanted {
    /// The hold.
    pub(super) hold: u32,
    /// Its seats, ascending.
    pub(super) seats: Vec<u32>,
    /// Its legs.
    pub(super) legs: Legs,
    /// The latest deadline that an outage may have given it.
    pub(super) postponed_to_ms: u64,
}

impl Wanted {
    /// Whether both want a seat on the same leg.
    #[must_use]
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.legs.shared(other.legs).is_some()
            && self.seats.iter().any(|seat| other.seats.binary_search(seat).is_ok())
    }
}

/// Until when a hold has its seats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Until {
    /// Unknown: the hold may or may not still own its seats.
    Uncertain,
    /// This log time, in Unix milliseconds, unless an outage postpones it.
    At(u64),
    /// It is a booking.
    Booked,
}

/// Possible effects of unanswered calls so far.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Uncertainty {
    /// It may have been released or extended.
    pub(super) may_be_over: bool,
    /// It may be a booking.
    pub(super) may_be_booked: bool,
    /// Its booking may have been cancelled.
    pub(super) may_be_cancelled: bool,
    /// An untracked operation may have changed its state or seats.
    pub(super) may_be_another: bool,
}

/// Current owners. Each hold's seats and legs are constant and come from [`Holds`].
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct State {
    /// The log time, as far as it is known, in Unix milliseconds.
    clock_ms: u64,
    /// Holds that have seats, by their numbers.
    owners: Vec<(u32, Until)>,
}

/// Hold lookups that the model needs.
pub(super) trait Holds {
    /// The hold's seats and legs.
    fn wanted(&self, hold: u32) -> &Wanted;
    /// Possible effects of unanswered calls on the hold.
    fn uncertainty(&self, hold: u32) -> Uncertainty;
    /// Whether an unanswered confirm of another hold may have booked any of these seats.
    fn may_be_booked(&self, wanted: &Wanted) -> bool;
}

impl State {
    /// The state after an action.
    ///
    /// # Errors
    /// The conflicting or missing hold, if the action is impossible.
    pub(super) fn after(&self, action: &Action, holds: &impl Holds) -> Result<Self, u32> {
        let mut next = self.clone();
        match action {
            Action::Grant { hold, at_ms, until_ms } => {
                if let Some(at_ms) = *at_ms {
                    if at_ms < self.clock_ms {
                        return Err(hold.hold);
                    }
                    next.clock_ms = at_ms;
                }
                next.make_room(hold, *at_ms, holds)?;
                let uncertainty = holds.uncertainty(hold.hold);
                let doubted = uncertainty.may_be_over || uncertainty.may_be_cancelled;
                let until = until_ms.filter(|_| !doubted).map_or(Until::Uncertain, Until::At);
                next.set(hold.hold, until);
            }
            Action::Confirm(hold) => {
                next.live(*hold, holds)?;
                if next.until(*hold).is_some() {
                    next.set(*hold, booked(holds.uncertainty(*hold)));
                }
            }
            Action::Reacquire(hold) if holds.uncertainty(hold.hold).may_be_another => {}
            Action::Reacquire(hold) => {
                next.make_room(hold, None, holds)?;
                next.set(hold.hold, booked(holds.uncertainty(hold.hold)));
            }
            Action::Release(hold) => {
                next.live(*hold, holds)?;
                next.owners.retain(|(owner, _)| owner != hold);
            }
            Action::Cancel(hold) => {
                match next.until(*hold) {
                    Some(Until::Booked | Until::Uncertain) => {}
                    _ if holds.uncertainty(*hold).may_be_booked => {}
                    _ if holds.uncertainty(*hold).may_be_another => {}
                    _ => return Err(*hold),
                }
                next.owners.retain(|(owner, _)| owner != hold);
            }
            Action::Extend(hold, until_ms) => {
                if let Until::At(before_ms) = next.live(*hold, holds)? {
                    next.set(*hold, Until::At(before_ms.max(*until_ms)));
                }
            }
            Action::Taken(wanted) if self.is_taken(wanted, holds) => {}
            Action::Taken(wanted) => return Err(wanted.hold),
        }
        Ok(next)
    }

    /// Whether this state can justify a `SEAT_TAKEN` refusal.
    pub(super) fn is_taken(&self, wanted: &Wanted, holds: &impl Holds) -> bool {
        let mut others = self.overlapping(wanted, holds);
        others.any(|(hold, until)| self.may_have(holds.wanted(hold), until))
            || holds.may_be_booked(wanted)
    }

    /// Marks a hold's or booking's ownership as uncertain.
    pub(super) fn uncertainty(&mut self, hold: u32, uncertainty: Uncertainty) {
        for (owner, until) in &mut self.owners {
            let doubted = match until {
                Until::Booked => uncertainty.may_be_cancelled,
                _ => uncertainty.may_be_over || uncertainty.may_be_cancelled,
            };
            if *owner == hold && doubted {
                *until = Until::Uncertain;
            }
        }
    }

    /// Removes conflicting holds that may have ended, or fails with one that is certainly active.
    fn make_room(
        &mut self,
        wanted: &Wanted,
        at_ms: Option<u64>,
        holds: &impl Holds,
    ) -> Result<(), u32> {
        let over = |until| match until {
            Until::Uncertain => true,
            // A grant with unknown time may have followed the expiry.
            Until::At(until_ms) => at_ms.is_none_or(|at_ms| until_ms <= at_ms),
            Until::Booked => false,
        };
        let in_the_way = self.overlapping(wanted, holds).find(|(_, until)| !over(*until));
        if let Some((hold, _)) = in_the_way {
            return Err(hold);
        }
        self.owners
            .retain(|(owner, _)| *owner == wanted.hold || !holds.wanted(*owner).overlaps(wanted));
        Ok(())
    }

    /// Other holds that have any of the seats.
    fn overlapping<'a>(
        &'a self,
        wanted: &'a Wanted,
        holds: &'a impl Holds,
    ) -> impl Iterator<Item = (u32, Until)> + 'a {
        let others = self.owners.iter().copied();
        others.filter(move |(owner, _)| {
            *owner != wanted.hold && holds.wanted(*owner).overlaps(wanted)
        })
    }

    /// Whether a hold may still have its seats.
    fn may_have(&self, hold: &Wanted, until: Until) -> bool {
        match until {
            Until::At(until_ms) => until_ms.max(hold.postponed_to_ms) > self.clock_ms,
            Until::Uncertain | Until::Booked => true,
        }
    }

    /// A hold that may be confirmed or released now.
    fn live(&self, hold: u32, holds: &impl Holds) -> Result<Until, u32> {
        match self.until(hold) {
            _ if holds.uncertainty(hold).may_be_another => Ok(Until::Uncertain),
            Some(until) if !self.may_have(holds.wanted(hold), until) => Err(hold),
            Some(Until::Booked) | None => Err(hold),
            Some(until) => Ok(until),
        }
    }

    fn until(&self, hold: u32) -> Option<Until> {
        self.owners.iter().find(|(owner, _)| *owner == hold).map(|(_, until)| *until)
    }

    fn set(&mut self, hold: u32, until: Until) {
        match self.owners.binary_search_by_key(&hold, |(owner, _)| *owner) {
            Ok(place) => self.owners[place].1 = until,
            Err(place) => self.owners.insert(place, (hold, until)),
        }
    }
}

fn booked(uncertainty: Uncertainty) -> Until {
    if uncertainty.may_be_cancelled { Until::Uncertain } else { Until::Booked }
}
