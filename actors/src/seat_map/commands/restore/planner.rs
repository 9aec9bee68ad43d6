//! Works out what a restore does, without changing the trip.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::ids::{HoldId, Timestamp, TripId};
use xxhash_rust::xxh3::xxh3_64;

use super::ledger::{Entry, Fate, Ledger, Sale};
use super::plan::{BUNDLE_CANCELLED, RestorePlan};
use super::rearrange::{redefinition, unmoved};
use super::report::{ItemAction, ItemKind, NamedPlaces, PlanError, PlanItem};
use super::seating::{Group, Prefer, Seated, Segment, seat_all};
use super::settings::{Settings, ride_times};
use super::{notes, run};
use crate::seat_map::commands::update::plan::Redefinition;
use crate::seat_map::encoding::history;
use crate::seat_map::encoding::open::Layouts;
use crate::seat_map::encoding::restore::{put_claim, put_rearrangement};
use crate::seat_map::model::{
    Claim, Class, HoldState, Rearrangement, Record, RestoreAction, Seating, Source, derived_id,
};
use crate::seat_map::state::SeatMap;

const UNPAID: &str = "an unconfirmed hold does not return";
const NEW_PART: &str = "it is a part of a bundle that was sold after the backup";
const UNTRACEABLE: &str = "its seats cannot be traced through the updates";
const RETIMED: &str = "it was sold for other times than the backup has";
const ID_REUSED: &str = "its id was used for another hold";
const NEW_PARTY: &str = "it joined the waitlist after the backup";
const CANNOT_WAIT: &str = "the restored trip cannot serve it, or its waitlist is full";

/// How each layout and list of stops that an entry refers to relates to those of the backup.
type Bases = BTreeMap<usize, Redefinition>;

/// The operator's decisions, and what other trips say.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Choices {
    /// Who keeps a contested place.
    pub prefer: Prefer,
    /// The [parts](Ledger::revoked_parts) whose bundles were cancelled. They end, or stay ended.
    pub cancelled_bundles: BTreeSet<HoldId>,
}

impl RestorePlan {
    /// Plans the restore of `trip`, and tries its steps on a copy.
    pub fn new(
        trip: &TripId,
        ledger: &Ledger<'_>,
        choices: &Choices,
        now: Timestamp,
    ) -> Result<Self, PlanError> {
        let (backup, present) = (ledger.backup, ledger.present);
        if backup.cancelled {
            return Err(PlanError::CancelledInBackup);
        } else if present.is_some_and(|map| map.cancelled) {
            return Err(PlanError::Cancelled);
        } else if backup.archive_at().is_some_and(|due| due <= now) {
            return Err(PlanError::DueForArchiving);
        }
        let mut plan = Self::without_items(trip, ledger);
        let source = &plan.rearrangement.source;
        let new = redefinition(present.unwrap_or(backup), source)?;
        let mut bases = Bases::new();
        for basis in BTreeSet::from_iter(ledger.entries.values().filter_map(|entry| entry.basis)) {
            bases.insert(basis, redefinition(&ledger.timeline.get(basis).to_map(backup), source)?);
        }
        let mut groups = live_groups(ledger, &bases, &new);
        let is_cancelled =
            |group: &mut Group<'_>| choices.cancelled_bundles.contains(&group.segments[0].claim.id);
        for group in groups.extract_if(.., is_cancelled) {
            let id = group.segments[0].claim.id;
            plan.rearrangement.ends.push((id, Class::Sold));
            let item = |entry| ended_item(entry, ItemAction::Ends, BUNDLE_CANCELLED);
            plan.items.extend(ledger.entries.get(&id).map(item));
        }
        groups.extend(plan.sort_ended(ledger, &bases, choices));
        let seated = seat_all(backup, &new, &groups, choices.prefer);
        groups.iter().zip(seated).for_each(|(group, to)| plan.add(ledger, &new, group, &to));
        let revoked = ledger.waiting.values().filter(|party| party.is_revoked);
        plan.rejoining = revoked.filter_map(|party| party.entry.cloned()).collect();
        plan.rejoining.sort_by_key(|entry| entry.position);
        let restored = run::try_out(&plan, ledger, now)?;
        plan.add_waitlist(ledger, &restored);
        notes::mark_rebooked(&mut plan.items);
        plan.notes = notes::all(ledger, &restored);
        plan.items.sort_by_key(|it| (!it.is_loss, !it.is_conflict, it.action, it.id));
        plan.set_id();
        Ok(plan)
    }

    fn without_items(trip: &TripId, ledger: &Ledger<'_>) -> Self {
        let (backup, settings) = (ledger.backup, ledger.timeline.get(0));
        let source = Source {
            open: Arc::clone(&backup.open),
            policy: backup.policy,
            details: Arc::clone(&settings.details),
            incarnation: backup.opened_at.packed(),
            position: backup.position,
            plan_id: 0,
        };
        let Sale { frozen, closed } = ledger.deleted_sale;
        let opening = RestoreAction::Open { source: source.clone(), frozen, closed };
        let (channels, classes) = (backup.channel_specs(), backup.class_specs());
        let differences = |present| settings.differences(&Settings::of(present));
        let (moves, ends) = Default::default();
        Self {
            id: 0,
            definition: ledger.present.map(differences).unwrap_or_default(),
            notes: Vec::new(),
            items: Vec::new(),
            kept: 0,
            opening: ledger.present.is_none().then_some(opening),
            opened_as: (backup.opened_by == derived_id::of_open(trip.as_str()))
                .then(|| trip.clone()),
            rearrangement: Rearrangement { source, channels, classes, moves, ends },
            returning: Vec::new(),
            rejoining: Vec::new(),
        }
    }

    /// Lists the ended records that do not return, and returns the others.
    fn sort_ended<'a>(
        &mut self,
        ledger: &Ledger<'_>,
        bases: &'a Bases,
        choices: &Choices,
    ) -> Vec<Group<'a>> {
        for entry in &ledger.superseded {
            self.items.push(ended_item(entry, ItemAction::Lost, ID_REUSED));
        }
        let mut groups = Vec::new();
        for first in ledger.entries.values().filter(|entry| entry.fate != Fate::Live) {
            let Claim { id, options, history, .. } = &first.claim;
            let ids = first.claim.segment_ids();
            let is_waiting = ledger.present.is_some_and(|map| map.waitlist_entry(*id).is_some());
            let (action, reason) = match chosen_claims(ledger, first) {
                _ if first.fate == Fate::Cancelled => (ItemAction::StaysCancelled, ""),
                _ if first.is_unpaid => (ItemAction::Lost, UNPAID),
                _ if choices.cancelled_bundles.contains(id) || history.is_bundle_cancelled => {
                    (ItemAction::StaysCancelled, BUNDLE_CANCELLED)
                }
                _ if first.is_new && options.bundle.is_some() => (ItemAction::Lost, NEW_PART),
                _ if is_waiting => (ItemAction::Lost, ID_REUSED),
                None => (ItemAction::Lost, UNTRACEABLE),
                Some((claims, basis)) => {
                    let segments = claims.into_iter().map(|claim| Segment { claim, present: None });
                    let (segments, is_later) = (segments.collect(), is_later(ledger, &ids));
                    groups.push(Group {
                        segments,
                        basis: &bases[&basis],
                        joined: Vec::new(),
                        is_later,
                        is_unpaid: false,
                        stays: false,
                    });
                    continue;
                }
            };
            let entries = ids.iter().filter_map(|id| ledger.entries.get(id));
            let ended = entries.filter(|entry| entry.fate != Fate::Live);
            self.items.extend(ended.map(|entry| ended_item(entry, action, reason)));
        }
        groups
    }

    /// Adds the steps and items for a group that has been seated.
    fn add(&mut self, ledger: &Ledger<'_>, new: &Redefinition, group: &Group<'_>, to: &Seated) {
        let mut returning = Vec::new();
        self.rearrangement.ends.extend(group.joined.iter().map(|it| (it.id, Class::Sold)));
        for (index, Segment { claim, present }) in group.segments.iter().enumerate() {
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
                (None, None) if group.joined.is_empty() => ItemAction::Lost,
                (None, None) => ItemAction::Ends,
            };
            let entry = ledger.entries.get(&claim.id);
            let is_new = entry.is_none_or(|entry| entry.is_new);
            if action == ItemAction::Stays && to.conflict.is_empty() && !is_new {
                self.kept += 1;
                continue;
            }
            let names = |layout, places| NamedPlaces::of(layout, places).texts();
            let from = match present {
                Some(record) => names(&new.replaced.open.layout, &record.places),
                None => names(&group.basis.replaced.open.layout, &claim.seating.places),
            };
            let shrinks = |to: &Seating| to.places.count() < claim.seating.places.count();
            let is_retimed = seating.zip(entry).is_some_and(|(to, entry)| {
                let times = ride_times(&new.open, to.legs);
                is_sold_for_other_times(ledger, entry, times)
                    && present.is_none_or(|it| ride_times(&new.replaced.open, it.legs) != times)
            });
            self.items.push(PlanItem {
                is_later: group.is_later,
                is_conflict: !to.conflict.is_empty(),
                is_loss: is_retimed || to.loses_unit || seating.is_none_or(shrinks),
                from,
                to: seating.map(|to| names(&new.open.layout, &to.places)).unwrap_or_default(),
                reason: if is_retimed { RETIMED } else { to.conflict },
                ..PlanItem::new(claim, ItemKind::of(claim, group.is_unpaid), action)
            });
        }
        self.returning.extend((!returning.is_empty()).then_some(returning));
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
        for (&id, party) in &ledger.waiting {
            let (action, reason) = match (party.is_revoked, restored.waitlist_entry(id)) {
                (false, Some(_)) => continue,
                (false, None) => (ItemAction::Ends, CANNOT_WAIT),
                (true, Some(_)) => (ItemAction::Returns, ""),
                (true, None) if party.entry.is_none() => (ItemAction::Lost, NEW_PARTY),
                (true, None) => (ItemAction::Lost, CANNOT_WAIT),
            };
            let item = PlanItem::without_places(id, &party.buyer, ItemKind::Waitlist, action);
            self.items.push(PlanItem { reference: party.reference.clone(), reason, ..item });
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

/// The live records, oldest first. Those from before the disruption ask for the places that they
/// had then, and the others for those that they have.
fn live_groups<'a>(
    ledger: &Ledger<'a>,
    bases: &'a Bases,
    present: &'a Redefinition,
) -> Vec<Group<'a>> {
    let Some(map) = ledger.present else { return Vec::new() };
    let mut firsts = Vec::from_iter(map.registry.records().map(|(_, record)| record));
    firsts.retain(|record| !record.is_continuation());
    firsts.sort_unstable_by_key(|record| (record.granted_at, record.id));
    let group = |first: &'a Record| {
        let ids = Claim::of(first).segment_ids();
        let slots = ids.iter().filter_map(|&id| map.registry.live_slot(id));
        let records = Vec::from_iter(slots.map(|slot| map.registry.record(slot)));
        let is_alike = |(claims, _): &(Vec<Claim>, usize)| {
            let is_same_size = |(claim, record): (&Claim, &&Record)| {
                claim.is_block || claim.seating.places.count() == record.places.count()
            };
            claims.len() == records.len() && claims.iter().zip(&records).all(is_same_size)
        };
        let is_later = is_later(ledger, &ids);
        let entry = ledger.entries.get(&first.id).filter(|_| !is_later);
        let chosen = match entry.and_then(|entry| chosen_claims(ledger, entry)) {
            Some((mut claims, basis))
                if first.state == HoldState::Sold && claims.len() > ids.len() =>
            {
                claims[0].history = history::summarize(first);
                let segments = claims.into_iter().map(|claim| Segment { claim, present: None });
                let (segments, basis) = (segments.collect(), &bases[&basis]);
                let joined = records;
                return Group { segments, basis, joined, is_later, is_unpaid: false, stays: false };
            }
            chosen => chosen.filter(is_alike),
        };
        let (is_later, is_unpaid) = (chosen.is_none(), first.state.can_expire());
        let (claims, basis) = match chosen {
            Some((claims, basis)) => (claims, &bases[&basis]),
            None => (records.iter().copied().map(Claim::of).collect(), present),
        };
        let segments = claims.into_iter().zip(records);
        let segments = segments.map(|(claim, record)| Segment { claim, present: Some(record) });
        let (segments, stays) = (segments.collect(), ledger.is_settled());
        Group { segments, basis, joined: Vec::new(), is_later, is_unpaid, stays }
    };
    firsts.into_iter().map(group).collect()
}

fn is_later(ledger: &Ledger<'_>, ids: &[HoldId]) -> bool {
    ids.iter().any(|id| ledger.entries.get(id).is_none_or(|entry| entry.is_later))
}

/// Whether a booking that the backup lacks was sold with planned times other than these.
fn is_sold_for_other_times(
    ledger: &Ledger<'_>,
    entry: &Entry,
    times: [Option<Timestamp>; 2],
) -> bool {
    let sold = |basis| ride_times(&ledger.timeline.get(basis).open, entry.claim.seating.legs);
    entry.is_new && !entry.claim.is_block && entry.basis.is_some_and(|basis| sold(basis) != times)
}

/// All segments as their buyer chose them, and their basis. `None` also for a later segment.
fn chosen_claims(ledger: &Ledger<'_>, first: &Entry) -> Option<(Vec<Claim>, usize)> {
    let basis = first.basis?;
    let claim = |id: &HoldId| {
        let entry = ledger.entries.get(id).filter(|entry| entry.basis == Some(basis))?;
        Some(Claim { buyer: first.claim.buyer.clone(), ..entry.claim.clone() })
    };
    let claims = first.claim.segment_ids().iter().map(claim).collect::<Option<Vec<_>>>()?;
    let follows = |a: &&Seating, b: &&Seating| {
        a.legs.to() == b.legs.from() && a.places.count() == b.places.count()
    };
    let is_one_ride = claims.iter().map(|claim| &claim.seating).is_sorted_by(follows);
    (is_one_ride && !claims.is_empty()).then_some((claims, basis))
}

fn ended_item(entry: &Entry, action: ItemAction, reason: &'static str) -> PlanItem {
    let item = PlanItem::new(&entry.claim, ItemKind::of(&entry.claim, entry.is_unpaid), action);
    let is_loss = item.is_loss && !entry.is_unpaid;
    PlanItem { is_later: entry.is_later, is_loss, from: entry.last.texts(), reason, ..item }
}
