//! Decides what has become of each booking of a backup, and of those made since, by following the
//! trip's later changes. The changes of one command share its log position.
//!
//! 1. What a buyer did stays: a cancellation, a seat change or a transfer.
//! 2. What a command of an operator did to a booking is to be undone: a deletion, an update, or the
//!    cancellation of the trip.
//! 3. The first such command that ends or moves anything, or changes the places, is the
//!    *disruption*. Places that are chosen after it are *later* ones.
//! 4. A restore from before the disruption ends it. The places that it has assigned count as chosen
//!    by their buyers.
//! 5. A booking that has had a ride is followed as a whole (`ride_ledger.rs`).
//! 6. An exchange is a cancellation and a sale (`exchanges.rs`).
//!
//! # Example
//! The backup has Ann on 1A and Carl on 2A. Carl cancels. The trip is deleted and opened again, and
//! Bob buys 1A. Ann is revoked, Carl is cancelled, and Bob is live, new and later.

use std::collections::BTreeMap;

use proto::ids::{BuyerId, HoldId, Legs, LogPosition, Timestamp, TripId};

use super::changes::TripChanges;
use super::entry::{Entry, State};
use super::exchanges;
use super::itinerary::booking_of;
use super::report::{NamedPlaces, PlanError};
use super::timeline::Timeline;
use crate::seat_map::model::{
    Change, ChangeKind, Claim, NewDefinition, Seating, Suspension, TripChange, WaitlistEntry,
};
use crate::seat_map::state::SeatMap;

pub(super) fn by_command(changes: &[TripChange]) -> impl Iterator<Item = &[TripChange]> {
    changes.chunk_by(|a, b| a.change.pos == b.change.pos)
}

/// Whether the changes are those of a command for the whole trip.
pub(super) fn is_by_operator(changes: &[TripChange]) -> bool {
    use ChangeKind::{Archived, Deleted, TripCancelled, Updated};
    changes.iter().any(|it| matches!(it.change.kind, Updated | Deleted | Archived | TripCancelled))
}

/// Refuses a backup with which a restore would put the trip on sale without its bookings.
pub(super) fn check_source(backup: &SeatMap, present: Option<&SeatMap>) -> Result<(), PlanError> {
    if backup.is_restoring() {
        return Err(PlanError::HalfRestored);
    }
    let status = present.and_then(SeatMap::restore_status);
    let Some(begun) = status.filter(|it| it.running && it.plan_id != 0) else { return Ok(()) };
    // A later backup than that of the unfinished restore may contain the mistake.
    let is_later_trip = backup.opened_at.packed() > begun.source_incarnation;
    let is_later_state =
        begun.source_position != 0 && backup.position.packed() > begun.source_position;
    if is_later_trip || is_later_state {
        return Err(PlanError::LaterThanUnfinished);
    }
    Ok(())
}

/// A part of a bundle that can return, or that a restore has brought back.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RevokedPart {
    /// The id of the part and its bundle.
    pub id: HoldId,
    /// The trips of the bundle.
    pub trips: Vec<TripId>,
    /// From this time on, a cancellation of the bundle may not have reached the part.
    pub ended_at: Timestamp,
    /// Until this time it may have belonged to another buyer, so that a cancellation spared it.
    pub transferred_at: Timestamp,
}

/// What has become of a trip's holds, bookings, blocks and waiting parties since its backup.
#[derive(Debug)]
pub struct Ledger<'a> {
    pub(super) backup: &'a SeatMap,
    /// `None` if the trip is deleted.
    pub(super) present: Option<&'a SeatMap>,
    pub(super) entries: BTreeMap<HoldId, Entry>,
    /// Revoked entries whose ids were then used for other holds.
    pub(super) superseded: Vec<Entry>,
    pub(super) waiting: BTreeMap<HoldId, Waiting<'a>>,
    /// The state of the sale at the last deletion that was not of a replacement.
    pub(super) deleted_sale: Sale,
    sale: Sale,
    /// The last ones of the original trip, for the stops of the backup.
    pub(super) suspensions: Vec<Suspension>,
    /// Whether the trip was opened again by hand, and no restore has followed.
    is_replacement: bool,
    /// The position of the last change.
    pub(super) position: LogPosition,
    pub(super) timeline: Timeline,
    /// Where an operator first ended or moved anything, or changed the places. A restore from
    /// before that position clears it.
    pub(super) disrupted_at: Option<LogPosition>,
    /// Whether any restore has put the settings of the backup in place.
    was_restored: bool,
    /// Whether the last update was that of a restore. The next one then marks its end.
    is_restoring: bool,
    /// The time after which some of the trip's changes are missing.
    pub(super) unknown_since: Option<Timestamp>,
}

/// Why a trip is off sale.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sale {
    pub(super) frozen: bool,
    pub(super) closed: bool,
}

/// A party that has neither left the waitlist nor had its offer.
#[derive(Debug)]
pub(super) struct Waiting<'a> {
    /// `None` if it joined after the backup. The feed does not have its request.
    pub(super) entry: Option<&'a WaitlistEntry>,
    pub(super) buyer: BuyerId,
    pub(super) reference: String,
    pub(super) is_revoked: bool,
}

impl<'a> Ledger<'a> {
    /// `changes` must have been read after `present`.
    pub fn new(
        backup: &'a SeatMap,
        changes: &TripChanges,
        present: Option<&'a SeatMap>,
    ) -> Result<Self, PlanError> {
        check_source(backup, present)?;
        let changes = changes.between(backup, present)?;
        let mut ledger = Self::of_backup(backup, present);
        let followed = ledger.follow_all(changes);
        if followed < changes.len() {
            return Err(PlanError::ChangesMissing);
        }
        Ok(ledger)
    }

    /// The parts that may have missed the cancellation of their bundle.
    pub fn revoked_parts(&self) -> impl Iterator<Item = RevokedPart> {
        self.entries.values().filter_map(|entry| {
            let ended_at = entry.revoked_at?;
            // These do not return anyway.
            if entry.is_unknown_part() || entry.state.is_unpaid() || entry.state == State::Cancelled
            {
                return None;
            }
            // Cancelling a bundle spares a part that belongs to another buyer.
            if entry.claim.is_transferred() {
                return None;
            }
            let mark = entry.claim.options.bundle.as_ref()?;
            let trips = match &mark.links {
                Some(links) => Vec::from_iter(links.trips().filter(|trip| !links.is_ending(trip))),
                None => mark.trips.iter().chain([&mark.lead_trip]).map(String::as_str).collect(),
            };
            let trips = trips.into_iter().flat_map(TripId::new).collect();
            let transferred_at = entry.transferred_at;
            Some(RevokedPart { id: entry.claim.id, trips, ended_at, transferred_at })
        })
    }

    /// Whether a restore has placed the live records, and no mistake has followed.
    pub(super) fn is_settled(&self) -> bool {
        self.was_restored && self.disrupted_at.is_none()
    }

    pub(super) fn of_backup(backup: &'a SeatMap, present: Option<&'a SeatMap>) -> Self {
        let records = backup.registry.records();
        let entries = records.filter_map(|(slot, record)| match record.sold_ride() {
            None => Some(Entry::of_backup(backup.layout(), record)),
            Some(_) if record.is_continuation() => None,
            Some(_) => Some(Entry::with_ride(backup, slot)),
        });
        let waiting = backup.waitlist().iter().map(|entry| {
            let join = &entry.join;
            let buyer = join.request.buyer.clone();
            let reference = join.options.reference.clone();
            (join.hold, Waiting { entry: Some(entry), buyer, reference, is_revoked: false })
        });
        Self {
            backup,
            present,
            entries: entries.map(|entry| (entry.claim.id, entry)).collect(),
            superseded: Vec::new(),
            waiting: waiting.collect(),
            deleted_sale: Sale::default(),
            sale: Sale { frozen: backup.frozen, closed: backup.closed },
            suspensions: backup.trip_details.suspensions.clone(),
            is_replacement: false,
            position: backup.position,
            disrupted_at: None,
            was_restored: false,
            is_restoring: false,
            unknown_since: None,
            timeline: Timeline::new(backup),
        }
    }

    /// Applies the changes up to the first command that cannot follow. Returns their number.
    pub(super) fn follow_all(&mut self, changes: &[TripChange]) -> usize {
        let mut followed = 0;
        for command in by_command(changes) {
            let sales = exchanges::as_sales(command);
            if !self.can_follow(&sales) {
                break;
            }
            self.position = command[0].change.pos;
            self.follow(&sales);
            self.follow_links(&sales);
            followed += command.len();
        }
        followed
    }

    /// A booking that keeps some places returns with the link to the one that has replaced the
    /// rest.
    pub(super) fn follow_links(&mut self, command: &[TripChange]) {
        for one in command.iter().filter(|one| one.options.exchange.is_some()) {
            if let Some(entry) = one.change.hold.and_then(|id| self.entries.get_mut(&id)) {
                entry.claim.options.exchange.clone_from(&one.options.exchange);
            }
        }
    }

    /// Applies the changes of one command.
    fn follow(&mut self, changes: &[TripChange]) {
        use ChangeKind::*;
        let has = |kinds: &[ChangeKind]| changes.iter().any(|one| kinds.contains(&one.change.kind));
        let by_operator = is_by_operator(changes);
        let mut definitions = changes.iter().filter_map(|one| one.definition.as_ref());
        let ends_restore = self.is_restoring && definitions.any(|new| new.restored_from.is_none());
        // The end of a restore seats the displaced bookings, which is no new mistake.
        let ends_or_moves = !ends_restore
            && has(&[
                Deleted,
                Archived,
                TripCancelled,
                Cancelled,
                Unblocked,
                SwappedOut,
                SwappedIn,
            ]);
        if by_operator && ends_or_moves {
            self.disrupted_at.get_or_insert(self.position);
        }
        let opens = has(&[Opened]);
        if opens {
            // Only a restore opens a trip frozen.
            self.is_replacement = !has(&[Frozen]);
            self.sale = if self.is_replacement { Sale::default() } else { self.deleted_sale };
        }
        let whole = self.itinerary_changes(changes);
        for one in
            changes.iter().filter(|one| booking_of(one).is_none_or(|id| !whole.contains_key(&id)))
        {
            let record = one.change.hold.zip(one.change.legs);
            match (one.change.kind, record) {
                (Opened | Updated, _) => self.redefine(one, ends_or_moves),
                (TripCancelled, None) => self.timeline.cancel(one.change.at),
                (Deleted | Archived, None) => self.delete(&one.change),
                // The freeze with which a restore opens a trip says nothing about its sale.
                (kind @ (Frozen | Thawed), _) if !opens => self.sale.frozen = kind == Frozen,
                // Cancelling the trip closes its sale, and that is undone with it.
                (SalesClosed, _) if by_operator => {}
                (SalesClosed, _) => self.sale.closed = true,
                (_, None) => {}

                (WaitlistJoined, Some((id, _))) => self.join(id, one),
                // A party that the restored trip cannot serve would be dropped again each time.
                (WaitlistDropped, Some((id, _))) if by_operator && !ends_restore => {
                    self.waiting.entry(id).and_modify(|party| party.is_revoked = true);
                }
                (WaitlistOffered | WaitlistLeft | WaitlistDropped, Some((id, _))) => {
                    self.waiting.remove(&id);
                }

                (Held | Blocked | Reacquired, Some((id, legs))) => self.grant(id, legs, one),
                // Any command can begin by expiring holds, so that is never an operator's doing.
                (Expired, Some((id, _))) => {
                    self.entries.remove(&id);
                }
                (Released, Some((id, _))) if !by_operator => {
                    self.entries.remove(&id);
                }
                (_, Some((id, legs))) => {
                    self.change(id, (legs, self.timeline.basis()), one, by_operator);
                }
            }
        }
        for (id, changes) in whole {
            self.follow_itinerary(id, &changes, by_operator);
        }
    }

    fn delete(&mut self, change: &Change) {
        // A restore brings back the original trip, not one that replaced it.
        if !self.is_replacement {
            self.deleted_sale = self.sale;
        }
        if !change.is_discard() {
            return self.timeline.delete(change.at);
        }
        for entry in self.entries.values_mut().filter(|entry| entry.state.is_live()) {
            entry.revoke_at(change.at);
        }
        self.waiting.values_mut().for_each(|party| party.is_revoked = true);
        self.timeline.discard(change.at);
    }

    fn redefine(&mut self, one: &TripChange, moves_records: bool) {
        let Some(new) = &one.definition else { return };
        self.is_restoring = new.restored_from.is_some();
        let at = one.change.at;
        match one.change.kind {
            ChangeKind::Opened if self.is_replacement => {
                self.timeline.open(new, Some(at), self.backup)
            }
            ChangeKind::Opened => self.timeline.open(new, None, self.backup),
            _ => self.timeline.update(new, at, moves_records),
        }
        if !self.is_replacement {
            self.follow_suspensions(new);
        }
        // Sales of places that the backup lacks count as later ones, even if nobody was moved.
        if self.timeline.has_other_places() {
            self.disrupted_at.get_or_insert(self.position);
        }
        let Some(backup_position) = new.restored_from else { return };
        self.is_replacement = false;
        // A restore from a backup that contains the mistake has not undone it.
        let precedes_mistake = self.disrupted_at.is_none_or(|at| backup_position < at);
        if precedes_mistake && self.timeline.is_as_in_backup() {
            self.end_disruption();
        }
    }

    fn follow_suspensions(&mut self, new: &NewDefinition) {
        self.suspensions.clone_from(&new.details.suspensions);
        let [names, backup_names] =
            [&new.stops, &self.backup.open.stops].map(|stops| stops.iter().map(|stop| &stop.name));
        // The indexes of other stops mean nothing in the backup, so the whole trip stays off sale.
        if !names.eq(backup_names) {
            self.suspensions.iter_mut().for_each(|suspension| suspension.stops.clear());
        }
    }

    /// A restore has placed every live record, so all precede the next mistake.
    fn end_disruption(&mut self) {
        self.disrupted_at = None;
        self.was_restored = true;
        self.timeline.forget_commands();
        for entry in self.entries.values_mut().filter(|entry| entry.state.is_live()) {
            if entry.can_move_alone() {
                entry.is_later = false;
            }
            let moved_to = entry.moved_to.take();
            let is_segment = entry.claim.options.split.is_some();
            // One that the restore moves has no places until its next change.
            let has_places = entry.last.count > 0;
            if let Some((legs, basis)) = moved_to
                && !is_segment
                && has_places
            {
                entry.choose_last(legs, basis, &self.timeline);
            }
        }
    }

    fn join(&mut self, id: HoldId, one: &TripChange) {
        let buyer = one.change.buyer.clone();
        let reference = one.options.reference.clone();
        // A party that an earlier restore has brought back keeps its entry of the backup.
        let entry = self.waiting.get(&id).and_then(|party| party.entry);
        self.waiting.insert(id, Waiting { entry, buyer, reference, is_revoked: false });
    }

    /// Follows a new hold or block, a late confirm, or a return by an earlier restore.
    pub(super) fn grant(&mut self, id: HoldId, legs: Legs, one: &TripChange) {
        let Change { kind, buyer, places, .. } = &one.change;
        let seating = Seating { places: places.clone(), legs };
        let is_hold = *kind == ChangeKind::Held;

        let earlier = self.entries.remove(&id);
        if let Some(mut entry) = earlier {
            // A segment that an update has joined with another has no places.
            let was_joined = entry.last.count == 0;
            let can_return = !entry.state.is_unpaid() && (entry.state.is_revoked() || was_joined);
            // A restore returns bookings and blocks, so a hold with this id is another one.
            if can_return && !is_hold {
                entry.bring_back(one);
                let has_places = !one.options.is_unseated();
                if self.disrupted_at.is_none() && has_places {
                    entry.settle(seating, one);
                }
                self.entries.insert(id, entry);
                return;
            }
            if entry.state.is_revoked() {
                self.superseded.push(entry);
            }
        }

        let claim = Claim {
            id,
            buyer: buyer.clone(),
            seating,
            is_block: *kind == ChangeKind::Blocked,
            note: one.note.clone(),
            options: one.options.clone(),
            history: one.history.clone(),
        };
        let entry = Entry {
            claim,
            itinerary: None,
            // One that a restore brings back unseated has chosen no places that are known.
            basis: (!one.options.is_unseated()).then(|| self.timeline.basis()),
            last: NamedPlaces::of_change(one),
            state: if is_hold { State::Held } else { State::Booked },
            is_new: true,
            is_later: self.disrupted_at.is_some(),
            revoked_at: None,
            moved_to: None,
            transferred_at: Timestamp::default(),
        };
        self.entries.insert(id, entry);
    }

    /// Follows any other change of a record, whose legs are those of this basis.
    pub(super) fn change(
        &mut self,
        id: HoldId,
        (legs, basis): (Legs, usize),
        one: &TripChange,
        by_operator: bool,
    ) {
        use ChangeKind::*;
        let Some(entry) = self.entries.get_mut(&id) else { return };
        let is_disrupted = self.disrupted_at.is_some();
        let places = NamedPlaces::of_change(one);
        let mut is_chosen_anew = false;
        match one.change.kind {
            Cancelled | Unblocked | Released | Archived if by_operator => entry.revoke(one),
            Cancelled | Unblocked => {
                let knows_chosen_places = entry.give_back(&places, &self.timeline);
                is_chosen_anew = !knows_chosen_places;
            }
            SwappedOut => entry.last.remove(&places),
            SwappedIn => {
                entry.last.add(places);
                entry.moved_to = Some((legs, basis));
                // An update that moves anybody is a disruption, unless it is the restore that ends
                // one.
                let is_by_restore = by_operator && !is_disrupted;
                is_chosen_anew = if is_by_restore { entry.can_move_alone() } else { !by_operator };
            }
            Transferred => entry.transfer(one),
            Confirmed => entry.confirm(),
            _ => {}
        }
        if is_chosen_anew {
            entry.is_later |= is_disrupted;
            entry.choose_last(legs, basis, &self.timeline);
        }
    }
}
