//! Decides what has become of a backup's bookings if some of the trip's changes are missing.
//!
//! 1. The changes up to the gap are followed as usual.
//! 2. After it, seat numbers have no known meaning. Only what buyers ended or transferred counts.
//! 3. What is live now stays live. Whatever else was live before the gap is to return.
//!
//! The plan then needs consent, and leaves the trip frozen.
//!
//! # Example
//! The backup has Ann on 1A and Carl on 2A. The feed has lost Carl's cancellation and the deletion
//! of the trip. Both bookings return, and the operator cancels Carl's before the sale resumes.

use super::changes::TripChanges;
use super::entry::State;
use super::exchanges;
use super::itinerary::booking_of;
use super::ledger::{Ledger, Waiting, by_command, check_source, is_by_operator};
use super::report::PlanError;
use super::settings::Settings;
use crate::seat_map::model::{ChangeKind, Claim, Seating, TripChange};
use crate::seat_map::state::SeatMap;

impl<'a> Ledger<'a> {
    /// Like [`Ledger::new`], for changes that do not lead from `backup` to `present`.
    pub fn across_gap(
        backup: &'a SeatMap,
        changes: &TripChanges,
        present: Option<&'a SeatMap>,
    ) -> Result<Self, PlanError> {
        check_source(backup, present)?;
        let (changes, in_sequence) = changes.around_gap(backup, present);
        let mut ledger = Self::of_backup(backup, present);
        let followed = ledger.follow_all(&changes[..in_sequence]);
        let (before, after) = changes.split_at(followed);
        let since = before.last().map_or(backup.clock, |last| last.change.at);
        ledger.unknown_since = Some(since);
        for command in by_command(after).filter(|command| !is_by_operator(command)) {
            let command = &*exchanges::as_sales(command);
            let whole = ledger.itinerary_changes(command);
            let is_of_record =
                |one: &&TripChange| booking_of(one).is_none_or(|id| !whole.contains_key(&id));
            command.iter().filter(is_of_record).for_each(|one| ledger.follow_buyer(one));
            whole.iter().for_each(|(&id, changes)| ledger.follow_party(id, changes));
            ledger.follow_links(command);
        }

        for entry in ledger.entries.values_mut().filter(|entry| entry.state.is_live()) {
            let is_missing =
                present.is_none_or(|map| map.registry.live_slot(entry.claim.id).is_none());
            if is_missing {
                entry.revoke_at(since);
            }
        }
        ledger.waiting.values_mut().for_each(|party| party.is_revoked = true);
        match present {
            Some(present) => ledger.adopt(present),
            // The restored trip is frozen in any case, and a closed sale stays closed.
            None => ledger.deleted_sale.closed |= backup.closed,
        }
        Ok(ledger)
    }

    fn follow_buyer(&mut self, one: &TripChange) {
        use ChangeKind::*;
        let Some(id) = one.change.hold else { return };
        match one.change.kind {
            Cancelled | Unblocked | Transferred | Confirmed => {
                // The legs of the change may be those of an unknown route.
                let Some(entry) = self.entries.get(&id) else { return };
                let chosen = (entry.claim.seating.legs, entry.basis.unwrap_or_default());
                self.change(id, entry.moved_to.unwrap_or(chosen), one, false);
            }
            WaitlistOffered | WaitlistLeft | WaitlistDropped => _ = self.waiting.remove(&id),
            _ => {}
        }
    }

    /// Takes the definition, the live records and the waitlist as they are now.
    fn adopt(&mut self, present: &'a SeatMap) {
        self.timeline.jump_to(Settings::of(present), self.backup);
        let is_swapped = present.open.names_id() != self.backup.open.names_id();
        for (_, record) in present.registry.records() {
            // The party has had its offer.
            self.waiting.remove(&record.id);
            let Some(entry) = self.entries.get_mut(&record.id) else { continue };
            entry.state = if record.state.can_expire() { State::Held } else { State::Booked };
            // Without a swap, other seats are its buyer's choice, or that of an earlier restore.
            if is_swapped {
                continue;
            }
            if entry.itinerary.is_some() || record.sold_ride().is_some() {
                // It then asks for the ride and places that it has.
                entry.basis = None;
            } else if !record.is_unseated() {
                entry.claim.seating = Seating::of(record);
                entry.claim.options.split = Claim::of(record).options.split;
                entry.basis = Some(self.timeline.basis());
            }
        }
        for party in present.waitlist() {
            let join = &party.join;
            let entry = self.waiting.get(&join.hold).and_then(|known| known.entry);
            let buyer = join.request.buyer.clone();
            let reference = join.options.reference.clone();
            self.waiting.insert(join.hold, Waiting { entry, buyer, reference, is_revoked: false });
        }
    }
}
