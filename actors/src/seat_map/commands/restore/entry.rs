//! Decides which places a hold, booking or block asks for in a restore.
//!
//! An entry has two sets of places: those that its buyer chose, and those that it had last.
//!
//! 1. A seat change by the buyer replaces both. An operator's update moves only the last ones.
//! 2. Giving back all places cancels the entry. Giving back some reduces both sets by as many.
//! 3. If it is then unknown which chosen places remain, the last ones count as chosen.
//!
//! # Example
//! Ann chose 12A and 12B. A wrong swap moves her to 3C and 3D, and she gives 3D back. Neither
//! chosen seat has that name, so she keeps the first one, and the restore moves her to 12A.

use proto::ids::{Legs, Timestamp};

use super::exchanges;
use super::itinerary::Itinerary;
use super::report::NamedPlaces;
use super::timeline::Timeline;
use crate::seat_map::encoding::history;
use crate::seat_map::model::{Claim, Layout, Places, Record, Seating, TripChange};

/// A hold, booking or block.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    /// With the places that its buyer chose last, less those given back.
    pub(super) claim: Claim,
    /// Replaces the places of `claim`, once those of its booking have differed from what was sold.
    /// The later segments then have no entries.
    pub(super) itinerary: Option<Box<Itinerary>>,
    /// The layout and stops of the [`Timeline`] that those places refer to; `None` if unknown.
    pub(super) basis: Option<usize>,
    /// The places that it had last, wherever updates have moved it.
    pub(super) last: NamedPlaces,
    pub(super) state: State,
    /// Whether the backup lacks it.
    pub(super) is_new: bool,
    /// Whether its places were chosen after the disruption. That is independent of `is_new`: a
    /// booking of the backup can change seats later, and a new one can precede the disruption.
    pub(super) is_later: bool,
    /// When a command for the whole trip first ended it. This outlasts its return.
    pub(super) revoked_at: Option<Timestamp>,
    /// Its legs and their basis, if an operator has moved it since its buyer chose its places.
    pub(super) moved_to: Option<(Legs, usize)>,
    /// Its last transfer since the backup; 0 if there was none.
    pub(super) transferred_at: Timestamp,
}

/// A hold that expires or is released has no state, because the ledger forgets it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// A live hold.
    Held,
    /// A live booking or block.
    Booked,
    /// A command for this very booking or block has ended it.
    Cancelled,
    /// A command for the whole trip has ended the hold. It does not return.
    RevokedHold,
    /// A command for the whole trip has ended the booking or block. It can return.
    RevokedBooking,
}

impl State {
    pub(super) fn is_live(self) -> bool {
        matches!(self, Self::Held | Self::Booked)
    }

    pub(super) fn is_unpaid(self) -> bool {
        matches!(self, Self::Held | Self::RevokedHold)
    }

    pub(super) fn is_revoked(self) -> bool {
        matches!(self, Self::RevokedHold | Self::RevokedBooking)
    }
}

impl Entry {
    /// A live record of the backup.
    pub(super) fn of_backup(layout: &Layout, record: &Record) -> Self {
        // The backup's layout does not have the places of an unseated record.
        let is_seated = !record.is_unseated();
        let places = if is_seated { record.places.clone() } else { Places::none() };
        // After a discard or a gap in the feed, no change reports the history that it had.
        let mut claim = Claim::of(record);
        claim.set_history(history::summarize(record));
        Self {
            claim,
            itinerary: None,
            basis: is_seated.then_some(0),
            last: NamedPlaces::of(layout, &places),
            state: if record.state.can_expire() { State::Held } else { State::Booked },
            is_new: false,
            is_later: false,
            revoked_at: None,
            moved_to: None,
            transferred_at: Timestamp::default(),
        }
    }

    /// Whether it is a part of a bundle whose other trips are unknown. The feed lists them only for
    /// an exchange.
    pub(super) fn is_unknown_part(&self) -> bool {
        let options = &self.claim.options;
        self.is_new && options.bundle.is_some() && !exchanges::is_new_booking(options)
    }

    pub(super) fn confirm(&mut self) {
        if self.state == State::Held {
            self.state = State::Booked;
        }
    }

    /// A command for the whole trip has ended it.
    pub(super) fn revoke(&mut self, one: &TripChange) {
        self.revoke_at(one.change.at);
        // With its history, a late retry of a partial cancel does not run again after the return.
        self.claim.set_history(one.history.clone());
    }

    pub(super) fn revoke_at(&mut self, at: Timestamp) {
        self.state =
            if self.state.is_unpaid() { State::RevokedHold } else { State::RevokedBooking };
        self.revoked_at.get_or_insert(at);
    }

    /// An earlier restore has brought it back.
    pub(super) fn bring_back(&mut self, one: &TripChange) {
        self.state = State::Booked;
        self.last = NamedPlaces::of_change(one);
        self.moved_to = None;
    }

    /// Takes the places that a restore has assigned as its choice from before any disruption.
    pub(super) fn settle(&mut self, seating: Seating, one: &TripChange) {
        self.claim.seating = seating;
        self.basis = Some(0);
        self.is_later = false;
        // Another backup can have other segments.
        self.claim.options.split.clone_from(&one.options.split);
    }

    pub(super) fn transfer(&mut self, one: &TripChange) {
        self.transferred_at = one.change.at;
        let previous = std::mem::replace(&mut self.claim.buyer, one.change.buyer.clone());
        self.claim.history.first_buyer.get_or_insert(previous);
        self.claim.options.entitlements = one.options.entitlements;
    }

    /// Takes the places that it had last as its choice.
    pub(super) fn choose_last(&mut self, legs: Legs, basis: usize, timeline: &Timeline) {
        let places = self.last.find(&timeline.get(basis).open.layout);
        self.basis = if places.is_some() { Some(basis) } else { None };
        self.moved_to = None;
        self.claim.seating = Seating { places: places.unwrap_or_else(Places::none), legs };
    }

    /// Whether it can take places of the backup's layout as its choice. The segments of a split
    /// booking must all refer to one layout.
    pub(super) fn can_move_alone(&self) -> bool {
        self.claim.options.split.is_none() || self.basis == Some(0)
    }

    /// Applies a cancellation. Returns false if it cannot tell which of the chosen places remain.
    pub(super) fn give_back(&mut self, freed: &NamedPlaces, timeline: &Timeline) -> bool {
        if freed.count >= self.last.count {
            self.state = State::Cancelled;
            return true;
        }
        self.last.remove(freed);
        // Without a basis it has no chosen places to reduce.
        let Some(basis) = self.basis else { return true };
        match &mut self.claim.seating.places {
            Places::Quantity { count, .. } => {
                *count = count.saturating_sub(freed.count);
                *count > 0
            }
            Places::Seats(seats) => {
                let layout = &timeline.get(basis).open.layout;
                let is_kept = |name: &str| !freed.seats.contains(name);
                let kept = seats.iter().filter(|seat| is_kept(&layout.seats()[seat.index()].name));
                let kept = Vec::from_iter(kept.copied());
                let left = seats.len().saturating_sub(freed.seats.len());
                // A party that was moved gives back other seats than it chose, but as many.
                *seats = kept.iter().copied().take(left).collect();
                // A block is about particular seats, so a guess will not do for it.
                let is_guess = kept.len() != left;
                if self.claim.is_block && is_guess {
                    return false;
                }
                left > 0
            }
        }
    }
}
