//! Decides which places each live record asks for in a restore.
//!
//! 1. A record that chose its places after the mistake asks for those that it has. If an update
//!    has merged their zone or unseated it since, it asks for those that it chose.
//! 2. A booking whose segments an update has joined asks for all the segments that it chose.
//! 3. Any other asks for the places that it chose, if these still have its segments and size.
//! 4. Otherwise it asks for those that it has, and counts as a later one. An unseated record has
//!    none, and asks for nothing.
//!
//! # Example
//! A wrong swap moved Ann from 12A to 3C, and she asks for 12A. It moved Bob from 12B to 3D, but he
//! then changed to 4A himself. He asks for 4A.

use proto::ids::HoldId;

use super::entry::Entry;
use super::group::{Group, Presence, Segment};
use super::ledger::Ledger;
use super::reversal::{Bases, zones_of};
use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::encoding::history;
use crate::seat_map::model::{Claim, HoldState, Record};
use crate::seat_map::state::SeatMap;

/// All segments of a record as its buyer chose them.
pub(super) struct Chosen {
    pub(super) claims: Vec<Claim>,
    pub(super) basis: usize,
}

impl Chosen {
    /// `None` if they cannot be traced, and for a later segment.
    pub(super) fn of(ledger: &Ledger<'_>, first: &Entry) -> Option<Self> {
        Self::from_entries(ledger, first, |entry| Some((entry.claim.clone(), entry.basis?)))
    }

    /// Like [`Chosen::of`], with the claim and basis that `trace` gives for each segment.
    pub(super) fn from_entries(
        ledger: &Ledger<'_>,
        first: &Entry,
        trace: impl Fn(&Entry) -> Option<(Claim, usize)>,
    ) -> Option<Self> {
        let (_, basis) = trace(first)?;
        let mut claims = Vec::<Claim>::new();
        for id in first.claim.segment_ids() {
            let (claim, own_basis) = trace(ledger.entries.get(&id)?)?;
            // Legs and seats of different layouts cannot be compared.
            if own_basis != basis {
                return None;
            }
            if let Some(previous) = claims.last() {
                let next = &claim.seating;
                let continues_ride = previous.seating.legs.to() == next.legs.from();
                let is_same_party = previous.seating.places.count() == next.places.count();
                if !continues_ride || !is_same_party {
                    return None;
                }
            }
            claims.push(Claim { buyer: first.claim.buyer.clone(), ..claim });
        }
        if claims.is_empty() { None } else { Some(Self { claims, basis }) }
    }

    /// Whether a step can move these live records to the chosen places.
    fn suits(&self, records: &[&Record]) -> bool {
        // Only a block can regain or lose places.
        let is_same_size = |(claim, record): (&Claim, &&Record)| {
            claim.is_block || claim.seating.places.count() == record.places.count()
        };
        self.claims.len() == records.len() && self.claims.iter().zip(records).all(is_same_size)
    }
}

/// The live records without an itinerary, oldest first.
/// `present` relates the present trip to the backup.
pub(super) fn live_groups<'a>(
    ledger: &Ledger<'a>,
    bases: &'a Bases,
    present: &'a Redefinition,
) -> Vec<Group<'a>> {
    let Some(map) = ledger.present else { return Vec::new() };
    let mut firsts = Vec::from_iter(map.registry.records().map(|(_, record)| record));
    firsts.retain(|record| !record.is_continuation() && !ledger.is_planned_whole(record));
    firsts.sort_unstable_by_key(|record| (record.granted_at, record.id));
    let groups = firsts.into_iter().map(|first| live_group(ledger, map, first, bases, present));
    groups.filter(|group| !group.segments.is_empty()).collect()
}

fn live_group<'a>(
    ledger: &Ledger<'a>,
    map: &'a SeatMap,
    first: &Record,
    bases: &'a Bases,
    present: &'a Redefinition,
) -> Group<'a> {
    let ids = Claim::of(first).segment_ids();
    let slots = ids.iter().filter_map(|&id| map.registry.live_slot(id));
    let records = Vec::from_iter(slots.map(|slot| map.registry.record(slot)));
    let live = |claims: Vec<Claim>, records: &[&'a Record], basis, is_later| {
        let pairs = claims.into_iter().zip(records);
        let segments = pairs.map(|(claim, &it)| Segment { claim, present: Some(it) }).collect();
        let presence = Presence::Live { state: first.state, is_settled: ledger.is_settled() };
        Group { segments, basis, is_later, presence, ride: None }
    };

    let seated = Vec::from_iter(records.iter().copied().filter(|record| !record.is_unseated()));
    let claims = Vec::from_iter(seated.iter().copied().map(Claim::of));
    let is_unseated = seated.len() < records.len();
    // An earlier restore has found no places for it, and a repeated one must change nothing.
    if is_unseated && ledger.is_settled() {
        return live(claims, &seated, present, true);
    }

    if !is_later(ledger, &ids)
        && let Some(entry) = ledger.entries.get(&first.id)
        && let Some(mut chosen) = Chosen::of(ledger, entry)
    {
        let basis = &bases[&chosen.basis];
        // Its segments have to end and return, and a hold cannot return.
        let was_joined = chosen.claims.len() > ids.len();
        if was_joined && first.state == HoldState::Sold {
            chosen.claims[0].history = history::summarize(first);
            let segments = chosen.claims.into_iter().map(Segment::returning).collect();
            return Group {
                segments,
                basis,
                is_later: false,
                presence: Presence::Joined(records),
                ride: None,
            };
        }
        if chosen.suits(&records) {
            return live(chosen.claims, &records, basis, false);
        }
    }
    // Its present zone, if it has one, no longer says what its buyer has paid for.
    if (is_unseated || !has_known_zones(ledger, ledger.timeline.basis(), &claims))
        && let Some(entry) = ledger.entries.get(&first.id)
        && let Some(chosen) = Chosen::of(ledger, entry)
        && chosen.suits(&records)
        && has_known_zones(ledger, chosen.basis, &chosen.claims)
    {
        return live(chosen.claims, &records, &bases[&chosen.basis], true);
    }
    live(claims, &seated, present, true)
}

/// Whether each zone of these claims stands for exactly one zone of the backup.
fn has_known_zones(ledger: &Ledger<'_>, basis: usize, claims: &[Claim]) -> bool {
    let layout = &ledger.timeline.get(basis).open.layout;
    let origins = ledger.timeline.origins(basis);
    let mut zones = claims.iter().flat_map(|claim| zones_of(layout, claim));
    zones.all(|zone| !origins.lacks_inverse(&layout.zones()[zone.index()].name))
}

/// Whether any of these segments got its places after the mistake, or is unknown.
pub(super) fn is_later(ledger: &Ledger<'_>, ids: &[HoldId]) -> bool {
    ids.iter().any(|id| ledger.entries.get(id).is_none_or(|entry| entry.is_later))
}
