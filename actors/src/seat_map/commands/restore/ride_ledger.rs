//! Follows the bookings whose places have differed from what was sold. Their segments come and go,
//! so each has one entry, with an [`Itinerary`] instead of the places of one record.
//!
//! 1. A booking gets one with its first ride, or with more segments than its buyer chose. It begins
//!    as what the buyer had chosen until then.
//! 2. Losing places is no cancellation. Only a `Cancelled` that leaves nobody ends the booking.
//! 3. Before the disruption, the itinerary follows every change. After it, only a seat change or a
//!    partial cancel by the buyer counts, and makes the booking a later one.
//!
//! # Example
//! Ann has 12A. A wrong swap leaves her without a seat, and she gets 3C when Bob cancels. Her
//! itinerary still has 12A, to which the restore moves her.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::HoldId;

use super::claims::{Chosen, is_later};
use super::entry::{Entry, State};
use super::itinerary::{Itinerary, booking_of};
use super::ledger::Ledger;
use super::report::NamedPlaces;
use crate::seat_map::model::{ChangeKind, Claim, Ride, Seating, TripChange};
use crate::seat_map::state::SeatMap;

/// What one command has done to one booking.
#[derive(Default)]
struct Outcome<'c> {
    /// The changes that have given it places.
    taken: Vec<&'c TripChange>,
    /// The seats that it has left.
    left: BTreeSet<&'c str>,
    /// The last change of its places or ride.
    last: Option<&'c TripChange>,
    /// Whether its buyer has given places back.
    is_reduced: bool,
}

impl Entry {
    /// A booking of the backup that has a ride.
    pub(super) fn with_ride(backup: &SeatMap, slot: u32) -> Self {
        let mut entry = Self::of_backup(backup.layout(), backup.registry.record(slot));
        let itinerary = Itinerary::of(backup, slot);
        entry.last = NamedPlaces::of_all(backup.layout(), &itinerary.segments);
        entry.set_itinerary(itinerary, 0);
        entry
    }

    fn party_size(&self) -> u32 {
        self.itinerary.as_ref().map_or(self.claim.seating.places.count(), |it| it.ride.quantity())
    }

    /// Keeps the places that it had last up to date, as the sum of all its segments.
    fn follow_places(&mut self, one: &TripChange) {
        let places = NamedPlaces::of_change(one);
        match one.change.kind {
            ChangeKind::Held | ChangeKind::Reacquired if one.options.split_of().is_none() => {
                self.last = places;
            }
            ChangeKind::Held | ChangeKind::Reacquired | ChangeKind::SwappedIn => {
                self.last.add(places)
            }
            ChangeKind::SwappedOut | ChangeKind::Cancelled => self.last.remove(&places),
            _ => {}
        }
    }

    fn set_itinerary(&mut self, itinerary: Itinerary, basis: usize) {
        self.itinerary = Some(Box::new(itinerary));
        self.basis = Some(basis);
        self.moved_to = None;
        self.claim.options.split = None;
        self.claim.options.ride = None;
    }
}

impl<'c> Outcome<'c> {
    fn of(id: HoldId, changes: &[&'c TripChange]) -> Self {
        use ChangeKind::{Cancelled, Held, Reacquired, SwappedIn, SwappedOut};
        let mut outcome = Self::default();
        for &one in changes {
            match one.change.kind {
                Held | Reacquired | SwappedIn if one.options.is_unseated() => {}
                Held | Reacquired | SwappedIn => outcome.taken.push(one),
                SwappedOut => {
                    outcome.left.extend(one.names.iter().map(String::as_str));
                    // One command can seat a booking twice.
                    outcome.taken.retain(|_| one.change.hold != Some(id));
                }
                Cancelled => outcome.is_reduced = true,
                _ => continue,
            }
            outcome.last = Some(one);
        }
        outcome
    }

    /// Whether the buyer has changed seats. Seating a displaced booking takes none away.
    fn is_swapped(&self) -> bool {
        let taken = self.taken.iter().flat_map(|one| &one.names);
        !self.left.is_subset(&taken.map(String::as_str).collect())
    }
}

/// How many of a party of `size` remain after the cancels among these changes of a buyer's command.
fn party_after(mut size: u32, changes: &[&TripChange]) -> u32 {
    let mut is_rewritten = false;
    let mut first_segment = 0;
    for one in changes.iter().filter(|one| one.options.split_of().is_none()) {
        let places = one.change.places.count();
        match (one.change.kind, one.options.sold_ride()) {
            (ChangeKind::SwappedOut | ChangeKind::SwappedIn, _) => {
                is_rewritten = true;
                first_segment = places;
            }
            // Swaps report the places after a partial cancel. The cancel itself then has none.
            (ChangeKind::Cancelled, ride) if places == 0 => {
                let left = ride.map_or(first_segment, Ride::quantity);
                size = if std::mem::take(&mut is_rewritten) { left } else { 0 };
            }
            // A booking that ends still has its whole party in its ride.
            (ChangeKind::Cancelled, Some(ride)) => {
                size = if ride.quantity() < size { ride.quantity() } else { 0 };
            }
            (ChangeKind::Cancelled, None) => size = size.saturating_sub(places),
            _ => {}
        }
    }
    size
}

impl Ledger<'_> {
    /// The itinerary that a buyer has chosen and its basis, if it can be traced.
    pub(super) fn chosen_itinerary(&self, first: &Entry) -> Option<(Itinerary, usize)> {
        if let Some(itinerary) = &first.itinerary {
            return Some((Itinerary::clone(itinerary), first.basis?));
        }
        let Chosen { claims, basis } = Chosen::of(self, first)?;
        let segments = claims.iter().map(|claim| claim.seating.clone()).collect();
        Some((
            Itinerary::implied(self.timeline.map(basis, self.backup), &claims[0], segments)?,
            basis,
        ))
    }

    /// The changes of one command to the bookings that have an itinerary or need one.
    pub(super) fn itinerary_changes<'c>(
        &self,
        command: &'c [TripChange],
    ) -> BTreeMap<HoldId, Vec<&'c TripChange>> {
        let mut bookings = BTreeMap::<_, Vec<_>>::new();
        for (id, one) in command.iter().filter_map(|one| Some((booking_of(one)?, one))) {
            bookings.entry(id).or_default().push(one);
        }
        bookings.retain(|&id, changes| self.needs_itinerary(id, changes));
        bookings
    }

    fn needs_itinerary(&self, id: HoldId, changes: &[&TripChange]) -> bool {
        let entry = self.entries.get(&id);
        let chosen_segments = entry.map_or(usize::MAX, |entry| entry.claim.segment_ids().len());
        let differs_from_sale = |one: &&TripChange| {
            let segments = one.options.split.as_ref().map_or(1, |split| split.count as usize);
            let is_divided = one.change.kind == ChangeKind::SwappedIn && segments > chosen_segments;
            is_divided || one.options.sold_ride().is_some()
        };
        let is_new_hold = changes.iter().any(|one| one.change.kind == ChangeKind::Held);
        let has_one = entry.is_some_and(|entry| entry.itinerary.is_some()) && !is_new_hold;
        has_one || changes.iter().any(differs_from_sale)
    }

    /// Follows the changes that one command has made to such a booking. Its new places refer to the
    /// present basis.
    pub(super) fn follow_itinerary(
        &mut self,
        id: HoldId,
        changes: &[&TripChange],
        by_operator: bool,
    ) {
        use ChangeKind::*;
        self.begin_itinerary(id);
        let mut is_returned = false;
        for one in changes.iter().filter(|one| one.change.hold == Some(id)) {
            let entry = self.entries.get_mut(&id);
            match (one.change.kind, entry) {
                (Expired, _) => _ = self.entries.remove(&id),
                (Released, _) if !by_operator => _ = self.entries.remove(&id),
                (Cancelled | Released | Archived, Some(entry)) if by_operator => entry.revoke(one),
                (Transferred, Some(entry)) => entry.transfer(one),
                (Confirmed, Some(entry)) => entry.confirm(),
                (Reacquired, Some(entry)) if entry.state == State::RevokedBooking => {
                    entry.state = State::Booked;
                    is_returned = true;
                }
                (Held | Reacquired, _) if let Some(legs) = one.change.legs => {
                    self.grant(id, legs, one);
                }
                _ => {}
            }
        }
        let Some(entry) = self.entries.get_mut(&id).filter(|entry| entry.state.is_live()) else {
            return;
        };
        let outcome = Outcome::of(id, changes);
        let had_itinerary = entry.itinerary.is_some();
        let before = entry.last.clone();
        changes.iter().for_each(|one| entry.follow_places(one));
        let needs_places = outcome.last.is_some_and(|one| one.options.sold_ride().is_none());
        let is_empty = party_after(entry.party_size(), changes) == 0
            || (needs_places && entry.last.count == 0);
        if outcome.is_reduced && is_empty {
            entry.state = State::Cancelled;
            entry.last = before;
            return;
        }
        let is_disrupted = self.disrupted_at.is_some();
        let is_by_buyer =
            !by_operator && !is_returned && (outcome.is_reduced || outcome.is_swapped());
        let is_chosen = is_by_buyer || !is_disrupted || !had_itinerary;
        entry.is_later = is_disrupted && (entry.is_later || is_by_buyer);
        if is_chosen {
            self.choose_outcome(id, &outcome);
        }
    }

    /// Like [`Ledger::follow_itinerary`], for a buyer's command whose numbering is unknown.
    pub(super) fn follow_party(&mut self, id: HoldId, changes: &[&TripChange]) {
        self.begin_itinerary(id);
        let Some(entry) = self.entries.get_mut(&id) else { return };
        for one in changes.iter().filter(|one| one.change.hold == Some(id)) {
            match one.change.kind {
                ChangeKind::Transferred => entry.transfer(one),
                ChangeKind::Confirmed => entry.confirm(),
                _ => {}
            }
        }
        let size = entry.party_size();
        match (party_after(size, changes), &mut entry.itinerary) {
            (0, _) => entry.state = State::Cancelled,
            (left, Some(itinerary)) if left < size => itinerary.shrink_to(left),
            _ => {}
        }
    }

    /// Replaces the entries of a booking's segments by one. It gets no itinerary yet if the places
    /// that its buyer chose cannot be traced.
    fn begin_itinerary(&mut self, id: HoldId) {
        let Some(first) = self.entries.get(&id).filter(|it| it.itinerary.is_none()) else { return };
        let chosen = self.chosen_itinerary(first);
        let ids = first.claim.segment_ids();
        let is_later = is_later(self, &ids);
        let later = Vec::from_iter(ids.iter().skip(1).filter_map(|id| self.entries.remove(id)));
        let first = self.entries.get_mut(&id).expect("only later segments were removed");
        first.is_later = is_later;
        later.into_iter().for_each(|segment| first.last.add(segment.last));
        match chosen {
            Some((itinerary, basis)) => first.set_itinerary(itinerary, basis),
            None => first.basis = None,
        }
    }

    /// Takes the ride and places that a command has left a booking with as its choice.
    fn choose_outcome(&mut self, id: HoldId, outcome: &Outcome<'_>) -> Option<()> {
        let basis = self.timeline.basis();
        let map = self.timeline.map(basis, self.backup);
        let entry = self.entries.get(&id)?;
        let last = outcome.last?;
        let seating = |one: &&TripChange| {
            Some(Seating { places: one.change.places.clone(), legs: one.change.legs? })
        };
        let taken = Vec::from_iter(outcome.taken.iter().filter_map(seating));
        let claim = Claim { options: last.options.clone(), ..entry.claim.clone() };
        let segments = match &last.options.split {
            // An update can move single segments of a booking without a ride.
            Some(split) if taken.len() < split.count as usize => return None,
            Some(_) => taken,
            None if last.options.is_unseated() => Vec::new(),
            // A swap or a partial cancel names only some of its places.
            None => {
                let places = entry.last.find(map.layout()).filter(|it| it.count() > 0)?;
                vec![Seating { places, legs: last.change.legs? }]
            }
        };
        let mut itinerary = match last.options.sold_ride() {
            Some(ride) => Itinerary { ride: ride.clone(), segments },
            None => Itinerary::implied(map, &claim, segments)?,
        };
        if self.disrupted_at.is_some()
            && let Some(earlier) = &entry.itinerary
        {
            itinerary.limit_zones_to(&earlier.ride);
        }
        self.entries.get_mut(&id)?.set_itinerary(itinerary, basis);
        Some(())
    }
}
