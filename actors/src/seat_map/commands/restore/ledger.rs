//! Follows the bookings of a backup, and those made since, through the trip's later changes.
//!
//! What a buyer did stays. What a command of an operator did to a booking is undone: a deletion, an
//! update, or the cancellation of the trip. The changes of one command share its log position.
//! The places that an earlier restore has assigned count as chosen by their buyers.

use std::collections::BTreeMap;

use proto::ids::{BuyerId, HoldId, Legs, LogPosition, Timestamp, TripId};

use super::changes::TripChanges;
use super::report::{NamedPlaces, PlanError};
use super::settings::Timeline;
use crate::seat_map::model::{
    Change, ChangeKind, Claim, Layout, NewDefinition, Places, Seating, TripChange, WaitlistEntry,
};
use crate::seat_map::state::SeatMap;

fn by_command(changes: &[TripChange]) -> impl Iterator<Item = &[TripChange]> {
    changes.chunk_by(|a, b| a.change.pos == b.change.pos)
}

/// Whether the changes are those of a command for the whole trip.
fn is_by_operator(changes: &[TripChange]) -> bool {
    use ChangeKind::{Archived, Deleted, TripCancelled, Updated};
    changes.iter().any(|it| matches!(it.change.kind, Updated | Deleted | Archived | TripCancelled))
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
    /// Whether the trip was opened again by hand, and no restore has followed.
    is_replacement: bool,
    /// The position of the last change.
    pub(super) position: LogPosition,
    pub(super) timeline: Timeline,
    /// Where an operator first ended or moved anything, or changed the places. A restore from
    /// before that position clears it.
    disrupted_at: Option<LogPosition>,
    /// Whether any restore has put the settings of the backup in place.
    was_restored: bool,
}

/// Why a trip is off sale.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sale {
    pub(super) frozen: bool,
    pub(super) closed: bool,
}

/// A hold, booking or block.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    /// With the places that its buyer chose last, less those given back.
    pub(super) claim: Claim,
    /// The layout and stops of the [`Timeline`] that those places refer to; `None` if unknown.
    pub(super) basis: Option<usize>,
    /// The places that it had last, wherever updates have moved it.
    pub(super) last: NamedPlaces,
    pub(super) is_unpaid: bool,
    /// Whether the backup lacks it.
    pub(super) is_new: bool,
    /// Whether its places were chosen after the disruption.
    pub(super) is_later: bool,
    pub(super) fate: Fate,
    /// When a command for the whole trip first ended it.
    revoked_at: Option<Timestamp>,
    /// Its legs and their basis, if an operator has moved it since its buyer chose its places.
    moved_to: Option<(Legs, usize)>,
    /// Its last transfer since the backup; 0 if there was none.
    transferred_at: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Live,
    /// A command for this very booking or block has ended it.
    Cancelled,
    /// A command for the whole trip has ended it.
    Revoked,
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
        let changes = changes.between(backup, present)?;
        let mut ledger = Self::of_backup(backup, present);
        by_command(changes).for_each(|command| ledger.follow(command));
        Ok(ledger)
    }

    /// The parts that may have missed the cancellation of their bundle.
    pub fn revoked_parts(&self) -> impl Iterator<Item = RevokedPart> {
        self.entries.values().filter(|it| !it.is_new && !it.is_unpaid).filter_map(|entry| {
            let is_spared = entry.fate == Fate::Cancelled || entry.claim.is_transferred();
            let ended_at = entry.revoked_at.filter(|_| !is_spared)?;
            let mark = entry.claim.options.bundle.as_ref()?;
            let trips = match &mark.links {
                Some(links) => Vec::from_iter(links.trips()),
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

    fn of_backup(backup: &'a SeatMap, present: Option<&'a SeatMap>) -> Self {
        let entries = backup.registry.records().map(|(_, record)| Entry {
            claim: Claim::of(record),
            basis: Some(0),
            last: NamedPlaces::of(backup.layout(), &record.places),
            is_unpaid: record.state.can_expire(),
            is_new: false,
            is_later: false,
            fate: Fate::Live,
            revoked_at: None,
            moved_to: None,
            transferred_at: Timestamp::default(),
        });
        let waiting = backup.waitlist().iter().map(|entry| {
            let join = &entry.join;
            let (buyer, reference) = (join.request.buyer.clone(), join.options.reference.clone());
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
            is_replacement: false,
            position: backup.position,
            disrupted_at: None,
            was_restored: false,
            timeline: Timeline::new(backup),
        }
    }

    /// Applies the changes of one command.
    fn follow(&mut self, changes: &[TripChange]) {
        use ChangeKind::*;
        let has = |kinds: &[ChangeKind]| changes.iter().any(|one| kinds.contains(&one.change.kind));
        let by_operator = is_by_operator(changes);
        self.position = changes[0].change.pos;
        if by_operator && has(&[Deleted, Archived, TripCancelled, Cancelled, Unblocked, SwappedOut])
        {
            self.disrupted_at.get_or_insert(self.position);
        }
        let opens = has(&[Opened]);
        if opens {
            // Only a restore opens a trip frozen.
            self.is_replacement = !has(&[Frozen]);
            self.sale = if self.is_replacement { Sale::default() } else { self.deleted_sale };
        }
        for one in changes {
            match (one.change.kind, one.change.hold.zip(one.change.legs)) {
                (kind @ (Opened | Updated), _) => {
                    let updated_at = (kind == Updated).then_some(one.change.at);
                    one.definition.iter().for_each(|new| self.redefine(new, updated_at));
                }
                (Deleted | Archived, None) => {
                    if !self.is_replacement {
                        self.deleted_sale = self.sale;
                    }
                    self.timeline.delete(one.change.at);
                }
                (kind @ (Frozen | Thawed), _) if !opens => self.sale.frozen = kind == Frozen,
                (SalesClosed, _) => self.sale.closed |= !by_operator,
                (_, None) => {}
                (WaitlistDropped, Some((id, _))) if by_operator => {
                    self.waiting.entry(id).and_modify(|party| party.is_revoked = true);
                }
                (WaitlistOffered | WaitlistLeft | WaitlistDropped, Some((id, _))) => {
                    self.waiting.remove(&id);
                }
                (WaitlistJoined, Some((id, _))) => self.join(id, one),
                (Held | Blocked | Reacquired, Some((id, legs))) => self.grant(id, legs, one),
                (kind @ (Expired | Released), Some((id, _))) if kind == Expired || !by_operator => {
                    self.entries.remove(&id);
                }
                (_, Some((id, legs))) => self.change(id, legs, one, by_operator),
            }
        }
    }

    fn redefine(&mut self, new: &NewDefinition, updated_at: Option<Timestamp>) {
        self.timeline.redefine(new, updated_at);
        if self.timeline.has_other_places() {
            self.disrupted_at.get_or_insert(self.position);
        }
        let Some(source) = new.restored_from else { return };
        self.is_replacement = false;
        if self.timeline.is_as_in_backup() && self.disrupted_at.is_none_or(|at| source < at) {
            self.end_disruption();
        }
    }

    /// A restore has placed every live record, so all precede the next mistake.
    fn end_disruption(&mut self) {
        (self.disrupted_at, self.was_restored) = (None, true);
        for entry in self.entries.values_mut().filter(|entry| entry.fate == Fate::Live) {
            entry.is_later &= !entry.can_move_alone();
            let moved_to = entry.moved_to.take().filter(|_| entry.claim.options.split.is_none());
            // One that the restore moves has no places until its next change.
            if let Some((legs, basis)) = moved_to.filter(|_| entry.last.count > 0) {
                entry.choose_last(legs, basis, &self.timeline);
            }
        }
    }

    fn join(&mut self, id: HoldId, one: &TripChange) {
        let (buyer, reference) = (one.change.buyer.clone(), one.options.reference.clone());
        let entry = self.waiting.get(&id).and_then(|party| party.entry);
        self.waiting.insert(id, Waiting { entry, buyer, reference, is_revoked: false });
    }

    fn grant(&mut self, id: HoldId, legs: Legs, one: &TripChange) {
        let Change { kind, buyer, places, .. } = &one.change;
        let last = NamedPlaces::of_change(one);
        let seating = Seating { places: places.clone(), legs };
        // A segment that an update has joined with another has no places.
        let can_return = |it: &Entry| it.fate == Fate::Revoked || it.last.count == 0;
        match self.entries.remove(&id).filter(can_return) {
            // An earlier run of the restore has brought it back.
            Some(mut entry) if *kind != ChangeKind::Held && !entry.is_unpaid => {
                if self.disrupted_at.is_none() {
                    (entry.claim.seating, entry.basis, entry.is_later) = (seating, Some(0), false);
                    // Another backup can have other segments.
                    entry.claim.options.split.clone_from(&one.options.split);
                }
                self.entries.insert(id, Entry { last, fate: Fate::Live, moved_to: None, ..entry });
                return;
            }
            other => self.superseded.extend(other.filter(|it| it.fate == Fate::Revoked)),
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
            basis: Some(self.timeline.basis()),
            last,
            is_unpaid: *kind == ChangeKind::Held,
            is_new: true,
            is_later: self.disrupted_at.is_some(),
            fate: Fate::Live,
            revoked_at: None,
            moved_to: None,
            transferred_at: Timestamp::default(),
        };
        self.entries.insert(id, entry);
    }

    fn change(&mut self, id: HoldId, legs: Legs, one: &TripChange, by_operator: bool) {
        use ChangeKind::*;
        let Some(entry) = self.entries.get_mut(&id) else { return };
        let layout = |basis| &*self.timeline.get(basis).open.layout;
        let places = NamedPlaces::of_change(one);
        let is_chosen_anew = match one.change.kind {
            Cancelled | Unblocked | Released | Archived if by_operator => {
                entry.fate = Fate::Revoked;
                entry.revoked_at.get_or_insert(one.change.at);
                entry.claim.set_history(one.history.clone());
                false
            }
            Cancelled | Unblocked => !entry.give_back(entry.basis.map(layout), &places),
            SwappedOut => {
                entry.last.remove(&places);
                false
            }
            SwappedIn => {
                entry.last.add(places);
                entry.moved_to = Some((legs, self.timeline.basis()));
                !by_operator || self.disrupted_at.is_none() && entry.can_move_alone()
            }
            Transferred => {
                entry.transferred_at = one.change.at;
                let previous = std::mem::replace(&mut entry.claim.buyer, one.change.buyer.clone());
                entry.claim.history.first_buyer.get_or_insert(previous);
                entry.claim.options.entitlements = one.options.entitlements;
                false
            }
            kind => {
                entry.is_unpaid &= kind != Confirmed;
                false
            }
        };
        if is_chosen_anew {
            entry.is_later |= self.disrupted_at.is_some();
            entry.choose_last(legs, self.timeline.basis(), &self.timeline);
        }
    }
}

impl Entry {
    /// Takes the places that it had last as its choice.
    fn choose_last(&mut self, legs: Legs, basis: usize, timeline: &Timeline) {
        let places = self.last.find(&timeline.get(basis).open.layout);
        (self.basis, self.moved_to) = (places.as_ref().map(|_| basis), None);
        self.claim.seating = Seating { places: places.unwrap_or_else(Places::none), legs };
    }

    /// Whether it can take places of the backup's layout as its choice. The segments of a split
    /// booking must all refer to one layout.
    fn can_move_alone(&self) -> bool {
        self.claim.options.split.is_none() || self.basis == Some(0)
    }

    /// Applies a cancellation. Returns false if it cannot tell which of the chosen places remain.
    fn give_back(&mut self, layout: Option<&Layout>, freed: &NamedPlaces) -> bool {
        if freed.count >= self.last.count {
            self.fate = Fate::Cancelled;
            return true;
        }
        self.last.remove(freed);
        let Some(layout) = layout else { return true };
        match &mut self.claim.seating.places {
            Places::Quantity { count, .. } => {
                *count = count.saturating_sub(freed.count);
                *count > 0
            }
            Places::Seats(seats) => {
                let left = seats.len().saturating_sub(freed.seats.len());
                let is_kept = |name: &str| !freed.seats.contains(name);
                let kept = seats.iter().filter(|seat| is_kept(&layout.seats()[seat.index()].name));
                let kept = Vec::from_iter(kept.copied());
                // A party that was moved gives back other seats than it chose, but as many.
                *seats = kept.iter().copied().take(left).collect();
                left > 0 && (kept.len() == left || !self.claim.is_block)
            }
        }
    }
}
