//! Decides what a restore does, without changing the trip.
//!
//! 1. A trip that is cancelled, or would be archived at once, is refused.
//! 2. Live records ask for places (`claims.rs`). Parts of cancelled bundles end instead.
//! 3. Each ended record asks for its places too, unless [`verdict`] rules its return out.
//! 4. Their zones and stops go back through the updates (`reversal.rs`), and all are seated in the
//!    layout of the backup (`seating.rs`). Rides that are over can do without (`unseated.rs`).
//! 5. A booking that has had a ride is planned as a whole, and can be displaced (`ride_plan.rs`).
//! 6. The steps are tried on a copy, which shows the effects on the waitlist and the whole trip.
//!
//! # Example
//! When the trip was deleted, Ann had booked 1A, Bob held 2A, and Carl had cancelled 3A. Ann
//! returns to 1A. Bob's hold is listed as lost, but needs no consent. Carl stays cancelled.

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{HoldId, Timestamp, TripId};
use xxhash_rust::xxh3::xxh3_64;

use super::choices::Choices;
use super::claims::{Chosen, is_later, live_groups};
use super::entry::{Entry, State};
use super::group::{Conflict, Group, Presence, Seated, Segment};
use super::itinerary::Itinerary;
use super::ledger::{Ledger, Sale};
use super::plan::{BUNDLE_CANCELLED, OTHER_ZONE, RETIMED, RestorePlan};
use super::report::{ItemAction, ItemKind, NamedPlaces, PlanError, PlanItem};
use super::reversal::{Bases, Reversal, zones_of};
use super::ride_plan::Traveller;
use super::room::unmoved;
use super::seating::seat_all;
use super::settings::{Settings, ride_times};
use super::unseated::{self, Returning};
use super::{notes, run};
use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::encoding::open::Layouts;
use crate::seat_map::encoding::restore::{put_claim, put_rearrangement};
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::{
    Claim, Class, Rearrangement, Record, RestoreAction, Seating, Source, TripDetails, WaitlistEntry,
};
use crate::seat_map::progress::Progress;
use crate::seat_map::state::SeatMap;

const UNPAID: &str = "an unconfirmed hold does not return";
const NEW_PART: &str = "it is a part of a bundle that was sold after the backup";
const UNTRACEABLE: &str = "its seats cannot be traced through the updates";
const OTHER_WISH: &str = "it waits for another zone than it asked for";
const ID_REUSED: &str = "its id was used for another hold";
const NEW_PARTY: &str = "it joined the waitlist after the backup";
const CANNOT_WAIT: &str = "the restored trip cannot serve it, or its waitlist is full";

impl RestorePlan {
    /// Plans the restore of `trip`, and tries its steps on a copy.
    pub fn new(
        trip: &TripId,
        ledger: &Ledger<'_>,
        choices: &Choices,
        now: Timestamp,
    ) -> Result<Self, PlanError> {
        check_restorable(ledger, now)?;
        let backup = ledger.backup;
        let mut plan = Self::without_items(trip, ledger);
        plan.leaves_frozen = ledger.unknown_since.is_some() || choices.is_earlier_history;
        let reversal = Reversal::new(ledger, &plan.rearrangement.source, &choices.zone_mapping)?;
        plan.rearrangement.mapping = reversal.for_step(&plan.rearrangement.source)?;
        let Reversal { present, step, bases, .. } = &reversal;

        let progress = unseated::restored_progress(ledger, &plan.rearrangement.source, step, now);
        let departed_stops = progress.departed_stops;
        let mut groups = live_groups(ledger, bases, present);
        groups.retain(|group| plan.keeps_part(ledger, choices, group.segments[0].claim.id));
        let mut travellers = Traveller::all_live(ledger, &reversal, departed_stops);
        travellers.retain(|it| plan.keeps_part(ledger, choices, it.claim.id));
        let ended = plan.sort_ended(ledger, bases, choices, &progress);
        travellers.extend(ended.travellers);
        groups.extend(travellers.iter().filter_map(Traveller::group));
        groups.extend(ended.groups);
        let rides =
            travellers.iter().filter(|it| !it.is_settled).map(|it| (it.basis, &it.chosen.ride));
        plan.unmapped_zones = reversal.unmapped_zones(&groups, &Vec::from_iter(rides))?;
        let seated = seat_all(backup, present, &groups, choices.prefer);
        let mut places_of_rides = BTreeMap::new();
        for (group, to) in groups.iter().zip(&seated) {
            if group.ride.is_some() {
                places_of_rides.insert(group.segments[0].claim.id, to);
                continue;
            }
            // Whether it needs room is decided below.
            let stays_unseated = to.seatings.is_none() && group.is_unseated();
            if !stays_unseated {
                plan.add(ledger, step, group, to);
            }
        }
        plan.end_unseated(ledger, step, &progress);
        plan.return_unseated(ended.without_places);
        for traveller in &travellers {
            let to = places_of_rides.get(&traveller.claim.id).copied();
            plan.add_traveller(ledger, step, traveller, to, departed_stops);
        }

        let revoked = ledger.waiting.values().filter(|party| party.is_revoked);
        plan.rejoining = revoked.filter_map(|party| party.entry.cloned()).collect();
        plan.rejoining.sort_by_key(|entry| entry.position);
        let restored = run::try_out(&plan, ledger, now)?;
        plan.report_rides(&travellers, &restored);
        plan.add_waitlist(ledger, &restored);
        notes::mark_rebooked(&mut plan.items);
        notes::mark_uncertain(&mut plan.items, ledger, choices);
        plan.notes = notes::all(&plan, ledger, choices, &restored);
        plan.items.sort_by_key(|it| (!it.is_loss, !it.is_conflict, it.action, it.id));
        plan.set_id();
        Ok(plan)
    }

    fn without_items(trip: &TripId, ledger: &Ledger<'_>) -> Self {
        let backup = ledger.backup;
        let settings = ledger.timeline.get(0);
        let source = Source {
            open: Arc::clone(&backup.open),
            policy: backup.policy,
            details: Arc::new(TripDetails {
                correction: backup.trip_details.correction,
                suspensions: ledger.suspensions.clone(),
                ..TripDetails::clone(&settings.details)
            }),
            incarnation: backup.opened_at.packed(),
            position: backup.position,
            plan_id: 0,
        };
        let Sale { frozen, closed } = ledger.deleted_sale;
        let mut opening = None;
        let mut definition = Vec::new();
        match ledger.present {
            Some(present) => definition = settings.differences(&Settings::of(present)),
            None => opening = Some(RestoreAction::Open { source: source.clone(), frozen, closed }),
        }
        let has_derived_id = backup.opened_by == derived_id::of_open(trip.as_str());
        Self {
            id: 0,
            definition,
            notes: Vec::new(),
            items: Vec::new(),
            kept: 0,
            unmapped_zones: Vec::new(),
            leaves_frozen: false,
            opening,
            opened_as: if has_derived_id { Some(trip.clone()) } else { None },
            rearrangement: Rearrangement {
                source,
                channels: backup.channel_specs(),
                classes: backup.class_specs(),
                moves: Vec::new(),
                rides: Vec::new(),
                ends: Vec::new(),
                mapping: None,
            },
            returning: Vec::new(),
            rejoining: Vec::new(),
        }
    }

    /// Ends a live booking if it is a part of a cancelled bundle. An earlier run has then brought it
    /// back, after the cancellation missed it.
    fn keeps_part(&mut self, ledger: &Ledger<'_>, choices: &Choices, id: HoldId) -> bool {
        let is_cancelled = choices.cancelled_bundles.contains(&id);
        if is_cancelled {
            self.rearrangement.ends.push((id, Class::Sold));
            let item = |entry| ended_item(entry, ItemAction::Ends, BUNDLE_CANCELLED);
            self.items.extend(ledger.entries.get(&id).map(item));
        }
        !is_cancelled
    }

    /// Lists the ended records that do not return, and returns the others.
    fn sort_ended<'a>(
        &mut self,
        ledger: &Ledger<'_>,
        bases: &'a Bases,
        choices: &Choices,
        progress: &Progress,
    ) -> Ended<'a> {
        for entry in &ledger.superseded {
            self.items.push(ended_item(entry, ItemAction::Lost, ID_REUSED));
        }
        let mut groups = Vec::new();
        let mut without_places = Vec::new();
        let mut travellers = Vec::new();
        for first in ledger.entries.values().filter(|entry| !entry.state.is_live()) {
            // These are none for a later segment, which is decided with the first.
            let ids = first.claim.segment_ids();
            match verdict(ledger, first, choices, progress) {
                Verdict::Asks(Chosen { claims, basis }) => {
                    let (unseated, seated): (Vec<_>, Vec<_>) =
                        claims.into_iter().partition(|claim| claim.options.is_unseated());
                    if !unseated.is_empty() {
                        let seated = seated.first().map(|claim| claim.id);
                        without_places.push(Returning { unseated, seated });
                    }
                    if !seated.is_empty() {
                        groups.push(Group {
                            segments: seated.into_iter().map(Segment::returning).collect(),
                            basis: &bases[&basis],
                            is_later: is_later(ledger, &ids),
                            presence: Presence::Ended,
                            ride: None,
                        });
                    }
                }
                Verdict::Rides(chosen, basis) => {
                    let basis = &bases[&basis];
                    travellers.push(Traveller::returning(
                        first,
                        chosen,
                        basis,
                        progress.departed_stops,
                    ));
                }
                Verdict::StaysEnded(action, reason) => {
                    let entries = ids.iter().filter_map(|id| ledger.entries.get(id));
                    let ended = entries.filter(|entry| !entry.state.is_live());
                    self.items.extend(ended.map(|entry| ended_item(entry, action, reason)));
                }
            }
        }
        Ended { groups, without_places, travellers }
    }

    /// Adds the steps and items for a group that has been seated.
    fn add(&mut self, ledger: &Ledger<'_>, new: &Redefinition, group: &Group<'_>, to: &Seated) {
        if let Presence::Joined(records) = &group.presence {
            self.rearrangement.ends.extend(records.iter().map(|it| (it.id, Class::Sold)));
        }
        let mut returning = Vec::new();
        for (index, segment) in group.segments.iter().enumerate() {
            let Segment { claim, present } = segment;
            let seating = to.seatings.as_ref().map(|all| &all[index]);
            let action = match (present, seating) {
                (Some(record), Some(seating)) => self.place(new, record, seating),
                (Some(record), None) => {
                    self.rearrangement.ends.extend(record.state.class().map(|it| (record.id, it)));
                    ItemAction::Ends
                }
                (None, Some(seating)) => {
                    returning.push(Claim { seating: seating.clone(), ..claim.clone() });
                    ItemAction::Returns
                }
                (None, None) if matches!(group.presence, Presence::Joined(_)) => ItemAction::Ends,
                (None, None) => ItemAction::Lost,
            };

            // Most bookings of the backup are in place, and listing them would hide the others.
            let is_in_backup = ledger.entries.get(&claim.id).is_some_and(|entry| !entry.is_new);
            // If it has its seats from an earlier restore, the change is not this one's.
            let has_them_already = group.is_settled() && action == ItemAction::Stays;
            let changes_zone = !has_them_already
                && seating.is_some_and(|to| gets_other_zone(group.basis, claim, to));
            let is_in_place = action == ItemAction::Stays && to.conflict.is_none() && !changes_zone;
            if is_in_backup && is_in_place {
                self.kept += 1;
                continue;
            }

            let names = |layout, places| NamedPlaces::of(layout, places).texts();
            let from = match present {
                Some(record) if record.is_unseated() => Vec::new(),
                Some(record) => names(&new.replaced.open.layout, &record.places),
                None => names(&group.basis.replaced.open.layout, &claim.seating.places),
            };
            let is_retimed = seating.is_some_and(|to| gets_other_times(ledger, new, segment, to));
            let loses_places =
                seating.is_none_or(|to| to.places.count() < claim.seating.places.count());
            let loses_unit = to.conflict == Some(Conflict::LostUnit);
            let reason = if is_retimed {
                RETIMED
            } else if changes_zone {
                OTHER_ZONE
            } else {
                to.conflict.map_or("", Conflict::reason)
            };
            self.items.push(PlanItem {
                is_later: group.is_later,
                is_conflict: to.conflict.is_some(),
                is_loss: is_retimed || changes_zone || loses_unit || loses_places,
                from,
                to: seating.map(|to| names(&new.open.layout, &to.places)).unwrap_or_default(),
                reason,
                ..PlanItem::new(claim, ItemKind::of(claim, group.is_unpaid()), action)
            });
        }
        if !returning.is_empty() {
            self.returning.push(returning);
        }
    }

    fn place(&mut self, new: &Redefinition, record: &Record, seating: &Seating) -> ItemAction {
        if unmoved(new, record).as_ref() == Some(seating) {
            return ItemAction::Stays;
        }
        self.rearrangement.moves.push((record.id, seating.clone()));
        ItemAction::Moves
    }

    /// Lists the parties that leave or rejoin the waitlist in the trial.
    fn add_waitlist(&mut self, ledger: &Ledger<'_>, restored: &SeatMap) {
        let zone = |entry: &WaitlistEntry| entry.join.request.zone.as_ref().map(|it| it.number());
        for (&id, party) in &ledger.waiting {
            let (action, reason) = match (party.is_revoked, restored.waitlist_entry(id)) {
                // The mapping for a merged zone suits only some of its parties.
                (false, Some((_, now))) if party.entry.is_some_and(|it| zone(it) != zone(now)) => {
                    (ItemAction::Stays, OTHER_WISH)
                }
                (false, Some(_)) => continue,
                (false, None) => (ItemAction::Ends, CANNOT_WAIT),
                (true, Some(_)) => (ItemAction::Returns, ""),
                (true, None) if party.entry.is_none() => (ItemAction::Lost, NEW_PARTY),
                (true, None) => (ItemAction::Lost, CANNOT_WAIT),
            };
            let item = PlanItem::without_places(id, &party.buyer, ItemKind::Waitlist, action);
            let is_loss = action != ItemAction::Returns;
            let reference = party.reference.clone();
            self.items.push(PlanItem { reference, is_loss, reason, ..item });
        }
    }

    /// Sales and cancellations that the restore leaves alone do not change the id.
    fn set_id(&mut self) {
        let out = &mut self.definition.concat().into_bytes();
        put_rearrangement(out, &self.rearrangement, Layouts::ByDigest);
        self.returning.iter().flatten().for_each(|claim| put_claim(out, claim));
        for item in self.items.iter().filter(|item| item.is_loss || item.action.is_change()) {
            out.extend_from_slice(item.id.as_bytes());
            out.extend_from_slice(item.action.name().as_bytes());
        }
        self.notes.iter().for_each(|note| out.extend_from_slice(note.text.as_bytes()));
        self.id = xxh3_64(out).max(1);
        self.rearrangement.source.plan_id = self.id;
        if let Some(RestoreAction::Open { source, .. }) = &mut self.opening {
            source.plan_id = self.id;
        }
    }
}

fn check_restorable(ledger: &Ledger<'_>, now: Timestamp) -> Result<(), PlanError> {
    if ledger.backup.cancelled {
        return Err(PlanError::CancelledInBackup);
    }
    // A cancellation is final for its incarnation. The operator can delete the trip first.
    if ledger.present.is_some_and(|map| map.cancelled) {
        return Err(PlanError::Cancelled);
    }
    if ledger.backup.archive_at().is_some_and(|due| due <= now) {
        return Err(PlanError::DueForArchiving);
    }
    Ok(())
}

/// The ended records that are to return.
struct Ended<'a> {
    groups: Vec<Group<'a>>,
    /// The segments that need no places.
    without_places: Vec<Returning>,
    travellers: Vec<Traveller<'a>>,
}

/// What becomes of a record that has ended.
enum Verdict {
    /// It returns if there is room.
    Asks(Chosen),
    /// It returns in any case, and asks for this itinerary of this basis.
    Rides(Itinerary, usize),
    /// With the action and reason that the plan lists.
    StaysEnded(ItemAction, &'static str),
}

fn verdict(ledger: &Ledger<'_>, first: &Entry, choices: &Choices, progress: &Progress) -> Verdict {
    let Claim { id, history, .. } = &first.claim;
    // What a buyer did stays.
    if first.state == State::Cancelled {
        return Verdict::StaysEnded(ItemAction::StaysCancelled, "");
    }
    if first.state == State::RevokedHold {
        return Verdict::StaysEnded(ItemAction::Lost, UNPAID);
    }
    // A bundle is all or nothing, even if this part had ended before the cancellation came.
    let is_bundle_cancelled = choices.cancelled_bundles.contains(id) || history.is_bundle_cancelled;
    if is_bundle_cancelled {
        return Verdict::StaysEnded(ItemAction::StaysCancelled, BUNDLE_CANCELLED);
    }
    // Such a part returns only from a backup that has it, so the operator needs a later `--to`.
    if first.is_unknown_part() {
        return Verdict::StaysEnded(ItemAction::Lost, NEW_PART);
    }
    // The id of a waiting party is reserved for its offer.
    let is_id_reserved = ledger.present.is_some_and(|map| map.waitlist_entry(*id).is_some());
    if is_id_reserved {
        return Verdict::StaysEnded(ItemAction::Lost, ID_REUSED);
    }
    if let Some((itinerary, basis)) = first.itinerary.as_deref().zip(first.basis) {
        return Verdict::Rides(itinerary.clone(), basis);
    }
    let trace = |entry: &Entry| match entry.basis {
        Some(basis) => Some((entry.claim.clone(), basis)),
        None => Some((unseated::claim_of(ledger, entry, progress)?, 0)),
    };
    match Chosen::from_entries(ledger, first, trace) {
        Some(chosen) => Verdict::Asks(chosen),
        None => Verdict::StaysEnded(ItemAction::Lost, UNTRACEABLE),
    }
}

/// Whether a seat is outside the zones that those of the claim lead back to. An owner can keep
/// such a seat in an edited hall, or if there is no other.
fn gets_other_zone(basis: &Redefinition, claim: &Claim, to: &Seating) -> bool {
    let layouts = basis.layouts();
    let sold = Vec::from_iter(zones_of(layouts.old, claim).into_iter().map(|it| layouts.zone(it)));
    let is_outside = |&seat| !sold.contains(&Some(layouts.new.zone_of(seat)));
    !claim.is_block && to.places.seats().iter().any(is_outside)
}

/// Whether the restore gives a hold or booking other planned times than its buyer has agreed to.
fn gets_other_times(
    ledger: &Ledger<'_>,
    new: &Redefinition,
    segment: &Segment<'_>,
    to: &Seating,
) -> bool {
    let Some(entry) = ledger.entries.get(&segment.claim.id) else { return false };
    // A record of the backup gets its own times back, and a block has no passenger.
    if !entry.is_new || entry.claim.is_block {
        return false;
    }
    let Some(basis) = entry.basis else { return false };
    let restored = ride_times(&new.open, to.legs);
    let sold = ride_times(&ledger.timeline.get(basis).open, entry.claim.seating.legs);
    // If it has these times already, the change is not this restore's.
    let has_them_already = segment.present.zip(ledger.present).is_some_and(|(record, map)| {
        ride_times(&new.replaced.open, map.legs_of(record)) == restored
    });
    sold != restored && !has_them_already
}

fn ended_item(entry: &Entry, action: ItemAction, reason: &'static str) -> PlanItem {
    let is_unpaid = entry.state.is_unpaid();
    let item = PlanItem::new(&entry.claim, ItemKind::of(&entry.claim, is_unpaid), action);
    // A hold that has ended already is no loss.
    let is_loss = item.is_loss && !is_unpaid;
    PlanItem { is_later: entry.is_later, is_loss, from: entry.last.texts(), reason, ..item }
}
