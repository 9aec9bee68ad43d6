//! Decides how the definitions since the backup lead back to it, and when that needs the operator.
//!
//! 1. The operator's mapping must name a zone of an undone layout, and one of the backup.
//! 2. If that zone was merged or added, the mapping leaves other zones of the same name alone.
//! 3. A sale or waiting party in a merged zone is refused without such a mapping.
//! 4. One in an added zone has no place. The plan names the zone, so that it can be mapped.
//!
//! # Example
//! A swap merges VIP into Stalls, and Bob buys a seat there. Nothing says whether he has paid for
//! VIP or for Stalls, so the restore is refused until the operator decides.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::ZoneNo;

use super::group::Group;
use super::ledger::Ledger;
use super::origins::same_kind;
use super::rearrange::redefinition;
use super::report::PlanError;
use super::timeline::Timeline;
use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::model::{Claim, Layout, Places, Renaming, Ride, Source, ZoneMapping};
use crate::seat_map::state::SeatMap;

/// How each layout and list of stops that an entry refers to relates to those of the backup.
pub(super) type Bases = BTreeMap<usize, Redefinition>;

/// The way back to the backup from the present definition, and from each earlier one.
pub(super) struct Reversal<'a> {
    ledger: &'a Ledger<'a>,
    /// The operator's mapping, with the names as the layouts spell them.
    chosen: ZoneMapping,
    pub(super) present: Redefinition,
    /// Like `present`, but with the seats as the replicas match them. It says who needs no move.
    pub(super) step: Redefinition,
    pub(super) bases: Bases,
}

impl<'a> Reversal<'a> {
    pub(super) fn new(
        ledger: &'a Ledger<'a>,
        source: &Source,
        chosen: &ZoneMapping,
    ) -> Result<Self, PlanError> {
        let Ledger { backup, timeline, .. } = ledger;
        let chosen = resolve(ledger, chosen)?;
        let for_replicas = |map: &SeatMap, basis: usize| {
            let chosen = chosen_for(timeline, basis, &chosen);
            let mapping = timeline.origins(basis).reversal(backup.layout(), &chosen);
            redefinition(map, source, Some(&mapping))
        };
        let relate = |map: &SeatMap, basis: usize| {
            let seats = timeline.origins(basis).renamed_seats(map.layout(), backup.layout());
            for_replicas(map, basis).map(|relation| relation.with_renamed_seats(seats))
        };
        let map = ledger.present.unwrap_or(*backup);
        let basis = if ledger.present.is_some() { timeline.basis() } else { 0 };
        let step = for_replicas(map, basis)?;
        let present = relate(map, basis)?;
        let mut bases = Bases::new();
        for basis in BTreeSet::from_iter(ledger.entries.values().filter_map(|entry| entry.basis)) {
            bases.insert(basis, relate(timeline.map(basis, backup), basis)?);
        }
        Ok(Self { ledger, chosen, present, step, bases })
    }

    /// The mapping for the replicas. It is left out if they would find the same one, so that such a
    /// restore also works with cluster version 6.
    pub(super) fn for_step(&self, source: &Source) -> Result<Option<Renaming>, PlanError> {
        let mapping = self.step.mapping();
        let map = self.ledger.present.unwrap_or(self.ledger.backup);
        let matched = redefinition(map, source, None)?.mapping();
        Ok(if mapping == matched { None } else { Some(mapping) })
    }

    /// The added zones that the groups, rides or waiting parties are in. Fails for a merged one.
    pub(super) fn unmapped_zones(
        &self,
        groups: &[Group<'_>],
        rides: &[(&Redefinition, &Ride)],
    ) -> Result<Vec<String>, PlanError> {
        let timeline = &self.ledger.timeline;
        let mut unmapped = BTreeSet::new();
        let mut check = |basis: usize, relation: &Redefinition, zone: ZoneNo| {
            let layouts = relation.layouts();
            let name = &*layouts.old.zones()[zone.index()].name;
            let origins = timeline.origins(basis).merged_into(name);
            if !origins.is_empty() && !self.chosen.contains_key(name) {
                return Err(PlanError::MergedZone { zone: name.to_owned(), origins });
            }
            if layouts.zone(zone).is_none() {
                unmapped.insert(name.to_owned());
            }
            Ok(())
        };
        let number_of = |relation: &Redefinition| {
            let earlier = self.bases.iter().find(|(_, it)| std::ptr::eq(*it, relation));
            earlier.map_or(timeline.basis(), |(&basis, _)| basis)
        };
        // An earlier restore has already given the settled ones their zones.
        for group in groups.iter().filter(|group| !group.is_settled() && group.ride.is_none()) {
            let basis = number_of(group.basis);
            for segment in &group.segments {
                for zone in zones_of(&group.basis.replaced.open.layout, &segment.claim) {
                    check(basis, group.basis, zone)?;
                }
            }
        }
        for &(relation, ride) in rides {
            let layout = &relation.replaced.open.layout;
            for zone in ride.groups.iter().filter_map(|group| group.zone_in(layout)) {
                check(number_of(relation), relation, zone)?;
            }
        }
        for party in self.ledger.present.iter().flat_map(|map| map.waitlist()) {
            if let Some(zone) = &party.join.request.zone {
                check(timeline.basis(), &self.present, zone.number())?;
            }
        }
        Ok(unmapped.into_iter().collect())
    }
}

/// The zones that a claim was sold in. A block of seats has none, because it keeps them in any.
pub(super) fn zones_of(layout: &Layout, claim: &Claim) -> BTreeSet<ZoneNo> {
    match &claim.seating.places {
        Places::Seats(_) if claim.is_block => BTreeSet::new(),
        Places::Seats(seats) => seats.iter().map(|&seat| layout.zone_of(seat)).collect(),
        Places::Quantity { zone, .. } => BTreeSet::from([*zone]),
    }
}

/// The entries of the operator's mapping that apply to the sales under one basis.
fn chosen_for(timeline: &Timeline, basis: usize, chosen: &ZoneMapping) -> ZoneMapping {
    // The zones of the backup are themselves, also when an interrupted restore is repeated.
    if basis == 0 {
        return ZoneMapping::new();
    }
    let mut applicable = chosen.clone();
    applicable.retain(|zone, _| {
        // Who bought VIP before Stalls was merged into it has paid for VIP, whatever the mapping.
        let is_meant_for_another = timeline.later_origins().any(|it| it.lacks_inverse(zone));
        timeline.origins(basis).lacks_inverse(zone) || !is_meant_for_another
    });
    applicable
}

/// Checks the operator's mapping against every undone layout that has the zone.
fn resolve(ledger: &Ledger<'_>, chosen: &ZoneMapping) -> Result<ZoneMapping, PlanError> {
    let backup = ledger.backup.layout();
    let mut resolved = ZoneMapping::new();
    for (from, to) in chosen {
        let invalid = |why: String| PlanError::InvalidMapping(format!("{from}={to}: {why}"));
        if backup.find_zone(to).is_none() {
            return Err(invalid(format!("the backup has no zone {to}")));
        }
        let mut is_known = false;
        for layout in ledger.timeline.later_layouts() {
            let Some(zone) = layout.find_zone(from) else { continue };
            let Some(origin) = same_kind(layout, from, backup, to) else {
                return Err(invalid("only one of them has numbered seats".to_owned()));
            };
            resolved.insert(layout.zones()[zone.index()].name.to_string(), origin.to_owned());
            is_known = true;
        }
        if !is_known {
            return Err(invalid(format!("no layout since the backup has a zone {from}")));
        }
    }
    Ok(resolved)
}
