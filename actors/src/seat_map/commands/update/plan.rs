//! Works out what an update does, without changing the trip.

use std::collections::BTreeSet;
use std::sync::Arc;

use proto::ids::{HoldId, ZoneNo};
use xxhash_rust::xxh3::xxh3_64;

use super::effects::{AllocationChange, ClassChange, Retiming, UnitChange};
use super::{carry_classes, match_seats, match_stops, match_zones, reallocate, unit_changes};
use crate::seat_map::commands::reseat::occupants::Occupants;
use crate::seat_map::commands::reseat::placement::{Placed, Placement};
use crate::seat_map::commands::reseat::split;
use crate::seat_map::commands::{reseat, waitlist};
use crate::seat_map::encoding::open::{self, Layouts};
use crate::seat_map::encoding::wire::{put_legs, put_message, put_moment, put_places, put_text};
use crate::seat_map::model::bounds::{check_update_details, unknown_zone};
use crate::seat_map::model::limits::MAX_REVISIONS;
use crate::seat_map::model::stored_wording::ARCHIVED;
use crate::seat_map::model::{
    Channel, FareClass, HoldState, Layout, LayoutMatch, Open, Refusal, Replaced, Route, SeatMatch,
    Stop, StopDetails, TripDetails, TripPolicy, Update, ZoneKind, ZoneMapping, gate,
    stored_wording,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::revisions::map_legs;

/// A new definition, and where the trip's records and channels go in it.
pub(crate) struct UpdatePlan {
    pub(crate) open: Arc<Open>,
    pub(crate) policy: TripPolicy,
    pub(crate) details: Arc<TripDetails>,
    pub(crate) replaced: Replaced,
    /// Whether the old definition must be kept.
    pub(crate) is_revision: bool,
    /// Whether all records and indexes stay as they are, so that none has to be visited.
    pub(crate) keeps_all: bool,
    /// Every live record, unless `keeps_all`.
    pub(crate) placements: Vec<Placed>,
    /// The channels that change, each as it is and as it will be.
    pub(crate) channels: Vec<(Channel, Channel)>,
    /// All fare classes as they will be, unless `keeps_all`.
    pub(crate) classes: Vec<FareClass>,
    pub(crate) class_changes: Vec<ClassChange>,
    /// Empty before cluster version 5.
    pub(crate) unit_changes: Vec<UnitChange>,
    /// The waiting parties that only a forced update drops.
    pub(crate) displaced: BTreeSet<HoldId>,
}

/// A new definition, and how the trip's stops, zones and seats relate to it.
pub(crate) struct Redefinition {
    pub(crate) open: Arc<Open>,
    pub(crate) policy: TripPolicy,
    details: Arc<TripDetails>,
    pub(crate) replaced: Replaced,
    seats: SeatMatch,
    /// Whether the old definition must be kept.
    pub(crate) is_revision: bool,
}

impl Redefinition {
    pub(crate) fn new(map: &SeatMap, update: &Update) -> Result<Self, Refusal> {
        check_update_details(update)?;
        let old = &map.open;
        let (rules, policy) = update.rules_after(&old.rules, map.policy);
        let policy = TripPolicy { source: update.source.unwrap_or(map.policy.source), ..policy };
        let open = Arc::new(Open {
            title: update.title.as_ref().unwrap_or(&old.title).clone(),
            stops: update.stops.as_ref().unwrap_or(&old.stops).clone(),
            layout: resize(update.layout.as_ref().unwrap_or(&old.layout), &update.capacities)?,
            rules,
        });
        open.check().and(policy.check()).map_err(stored_wording::invalid_new_trip)?;
        let stops = match_all_stops(map, update)?;
        let seats = match map.has(gate::SEAT_IDENTITY)
            && update.layout.is_some()
            && old.layout != open.layout
        {
            true => match_seats::find(map, &open, policy, update),
            false => SeatMatch::default(),
        };
        let zones = match map.has(gate::UPDATE_PLANS) && update.layout.is_some() {
            true => match_zones::renamed(&old.layout, &open.layout, &update.zone_mapping, &seats)?,
            false => ZoneMapping::new(),
        };
        let is_reused = |seat| SeatMatch::BY_NAME.find(&old.layout, &open.layout, seat).is_some();
        let keeps_stops = stops.iter().copied().eq((0..=open.leg_count()).map(Some));
        let is_revision = !keeps_stops
            || !zones.is_empty()
            || !seats.renamed.is_empty()
            || !resolves_alike(old, &open)
            || map.has(gate::NAMES_ID) && old.names_id() != open.names_id();
        if is_revision && map.revisions.len() >= MAX_REVISIONS {
            return Err(stored_wording::too_many_revisions());
        }
        let details = Arc::new(new_details(map, update, &stops));
        let replaced = Replaced {
            open: Arc::clone(old),
            policy: map.policy,
            details: Arc::clone(&map.trip_details),
            stops,
            zones,
            reuses_seat_names: seats.renamed.keys().copied().any(is_reused),
        };
        Ok(Self { open, policy, details, replaced, seats, is_revision })
    }

    pub(crate) fn layouts(&self) -> LayoutMatch<'_> {
        LayoutMatch { seats: &self.seats, ..self.replaced.layouts(&self.open) }
    }
}

impl UpdatePlan {
    pub(crate) fn new(map: &SeatMap, update: &Update) -> Result<Self, Refusal> {
        let Redefinition { open, policy, details, replaced, ref seats, is_revision } =
            Redefinition::new(map, update)?;
        let layouts = LayoutMatch { seats, ..replaced.layouts(&open) };
        let ends_all = map.has(gate::UPDATE_PLANS)
            && archives_early(map, Route { stops: &open.stops, details: &details }, policy);
        let keeps_all = !ends_all && !is_revision && keeps_records(map, &open);
        let (classes, class_changes) = match keeps_all {
            true => Default::default(),
            false => carry_classes::carry_over(map, &replaced, &open)?,
        };
        let mut placements = if ends_all {
            map.live_slots().into_iter().map(|slot| (slot, Err(ARCHIVED))).collect()
        } else if keeps_all {
            Vec::new()
        } else {
            reseat::place_all(map, &open, policy, &replaced.stops, layouts)?
        };
        split::end_together(map, &mut placements);
        split::join_segments(map, &mut placements);
        let (mut unit_changes, mut displaced) = (Vec::new(), BTreeSet::new());
        if map.has(gate::RESEAT_UNITS) {
            let new = Occupants::none(&open.layout, open.leg_count());
            unit_changes = unit_changes::find(map, new, policy, &placements);
            displaced = waitlist::displaced(map, &open, &replaced);
        }
        // Rides can get longer when stops change their order.
        let changes_room = layouts.old != layouts.new
            || !layouts.zones.is_empty()
            || !replaced.stops.iter().flatten().is_sorted();
        let channels = match map.has(gate::UPDATE_PLANS) && changes_room {
            true => reallocate::channels(map, layouts, open.leg_count(), &placements),
            false => Vec::new(),
        };
        Ok(Self {
            open,
            policy,
            details,
            replaced,
            is_revision,
            keeps_all,
            placements,
            channels,
            classes,
            class_changes,
            unit_changes,
            displaced,
        })
    }

    /// The records that move or do not fit.
    pub(crate) fn moves(&self) -> impl Iterator<Item = &Placed> {
        self.placements.iter().filter(|(_, to)| !matches!(to, Ok(Placement { moved: false, .. })))
    }

    pub(crate) fn allocations(&self, map: &SeatMap) -> Vec<AllocationChange> {
        let channels = self.channels.iter().map(|(old, new)| AllocationChange {
            channel: old.name.clone(),
            block: None,
            places: old.places(),
            new_places: new.places(),
            new_seats: new.seats.clone(),
            new_zone: if new.quota > 0 { new.zone.clone() } else { String::new() },
        });
        let blocks =
            self.moves().filter(|_| map.has(gate::UPDATE_PLANS)).filter_map(|(slot, to)| {
                let (record, new) = (map.registry.record(*slot), &to.as_ref().ok()?.places);
                let names =
                    new.seats().iter().map(|seat| &self.open.layout.seats()[seat.index()].name);
                (record.state.is_block() && new.count() < record.places.count()).then(|| {
                    AllocationChange {
                        block: Some(record.id),
                        places: record.places.count(),
                        new_places: new.count(),
                        new_seats: names.map(ToString::to_string).collect(),
                        ..AllocationChange::default()
                    }
                })
            });
        channels.chain(blocks).collect()
    }

    pub(crate) fn retimings(&self, map: &SeatMap) -> impl Iterator<Item = Retiming> {
        let new = Route { stops: &self.open.stops, details: &self.details };
        let kept = if self.keeps_all { map.live_slots() } else { Vec::new() };
        let kept = kept.into_iter().map(|slot| (slot, map.registry.record(slot).legs));
        let placed =
            self.placements.iter().filter_map(|(slot, to)| Some((*slot, to.as_ref().ok()?.legs)));
        let redivided = self.redivided(map);
        kept.chain(placed).filter_map(move |(slot, legs)| {
            let record = map.registry.record(slot);
            let mut rides = [(map.route(), record.legs), (new, legs)];
            if record.split().is_some_and(|split| redivided.contains(&split.booking())) {
                let ride = split::whole_ride(map, record).filter(|_| !record.is_continuation())?;
                rides = [(map.route(), ride), (new, map_legs(&self.replaced.stops, ride)?)];
            }
            let departure = rides.map(|(route, legs)| route.departure(legs.from().into()));
            let arrival = rides.map(|(route, legs)| route.arrival(legs.to().into()));
            let is_retimed = departure[0] != departure[1] || arrival[0] != arrival[1];
            (is_retimed && !record.state.is_block()).then_some(Retiming {
                hold: record.id,
                departure,
                arrival,
            })
        })
    }

    /// The split bookings that change seats at other stops. Only their whole rides are comparable.
    fn redivided(&self, map: &SeatMap) -> BTreeSet<HoldId> {
        let booking = |(slot, to): &Placed| {
            let (record, to) = (map.registry.record(*slot), to.as_ref().ok()?);
            let split = record.split()?;
            (map_legs(&self.replaced.stops, record.legs) != Some(to.legs)).then(|| split.booking())
        };
        self.moves().filter_map(booking).collect()
    }

    /// A hash of both definitions and of what a preview lists. It is never 0. Of the waitlist it
    /// covers only the losses, because the rest depends on the time and on every sale.
    pub(crate) fn id(&self, map: &SeatMap) -> u64 {
        let out = &mut map.opened_at.packed().to_le_bytes().to_vec();
        open::put_replaced(out, &self.replaced);
        open::put(out, &self.open, Layouts::ByDigest);
        put_message(out, &self.policy);
        put_message(out, &*self.details);
        self.channels
            .iter()
            .flat_map(|(old, new)| [old, new])
            .for_each(|one| put_message(out, one));
        for ClassChange { old, new, .. } in
            self.class_changes.iter().filter(|_| map.has(gate::CLASS_CONSENT))
        {
            [old].into_iter().chain(new).for_each(|class| put_message(out, class));
        }
        self.displaced.iter().for_each(|hold| out.extend_from_slice(hold.as_bytes()));
        // A sum does not depend on the order, which changes when a hold is confirmed.
        let mut id = xxh3_64(out);
        for (slot, to) in self.moves() {
            let record = map.registry.record(*slot);
            record.id.as_bytes()[..].clone_into(out);
            put_text(out, record.buyer.as_str());
            put_places(out, &record.places);
            match to {
                Ok(to) => put_places(out, &to.places),
                // Consent to ending a hold does not cover the payment or booking that it has become.
                Err(_) => out.push(record.state as u8),
            }
            to.iter().filter(|_| map.has(gate::PLAN_LEGS)).for_each(|to| put_legs(out, to.legs));
            id = id.wrapping_add(xxh3_64(out));
        }
        for Retiming { hold, departure, .. } in self.retimings(map) {
            hold.as_bytes()[..].clone_into(out);
            put_moment(out, departure[1]);
            id = id.wrapping_add(xxh3_64(out));
        }
        for UnitChange { hold, needs_force, unsellable } in &self.unit_changes {
            hold.as_bytes()[..].clone_into(out);
            out.push((*needs_force).into());
            out.extend(unsellable.iter().flat_map(|seat| seat.get().to_le_bytes()));
            id = id.wrapping_add(xxh3_64(out));
        }
        id.max(1)
    }
}

/// For a definition with the same seats, zones and stops: whether every record is certain to fit,
/// and to be counted as before. Delays and raised capacities are frequent updates of this kind.
fn keeps_records(map: &SeatMap, new: &Open) -> bool {
    let old = &map.open;
    let still_serves =
        |(was, is): (&Stop, &Stop)| was.boarding <= is.boarding && was.alighting <= is.alighting;
    let only_grows = || {
        let mut zones = (0..).map(ZoneNo::new).take(old.layout.zones().len());
        old.layout.rows() == new.layout.rows()
            && (!map.has(gate::RESEAT_UNITS) || old.layout.units() == new.layout.units())
            && zones.all(|zone| old.layout.capacity(zone) <= new.layout.capacity(zone))
    };
    old.stops.iter().zip(&new.stops).all(still_serves)
        && (old.rules.max_seats_per_buyer == 0) == (new.rules.max_seats_per_buyer == 0)
        && (old.layout == new.layout || map.channels.is_empty() && only_grows())
}

/// Whether a trip with bookings or payments would be archived although it has not run yet.
fn archives_early(map: &SeatMap, new: Route<'_>, policy: TripPolicy) -> bool {
    let is_paid = |state| matches!(state, HoldState::Sold | HoldState::Paying);
    policy.archive_after_ms > 0
        && new.end().is_some_and(|end| end.plus_ms(policy.archive_after_ms) <= map.clock)
        && map.route().end().is_some_and(|end| end > map.clock)
        && map.registry.records().any(|(_, record)| is_paid(record.state))
}

/// The new index of each old stop.
fn match_all_stops(map: &SeatMap, update: &Update) -> Result<Vec<Option<u16>>, Refusal> {
    let old = map.route();
    Ok(match update.stops.as_deref() {
        Some(stops) if !update.rename_stops && map.has(gate::STOP_DETAILS) => {
            let details = &TripDetails::new(update.stop_details.clone(), String::new());
            match_stops::by_identity(old, Route { stops, details })
        }
        Some(stops) if !update.rename_stops => match_stops::by_name(old.stops, stops),
        Some(stops) if stops.len() != old.stops.len() => {
            return Err(stored_wording::renamed_stops_differ());
        }
        _ => (0..=map.open.leg_count()).map(Some).collect(),
    })
}

/// A stop that is given without identity keeps that of its match. A caller that knows only names
/// therefore does not erase the ids. An expected time does not outlast its planned time.
fn new_details(map: &SeatMap, update: &Update, matched: &[Option<u16>]) -> TripDetails {
    let old = &map.trip_details;
    let source_key = update.source_key.as_ref().unwrap_or(&old.source_key).clone();
    let Some(stops) = &update.stops else { return TripDetails::new(old.stops.clone(), source_key) };
    let mut details = update.stop_details.clone();
    details.resize(stops.len(), StopDetails::default());
    for ((old, was), index) in old.stops.iter().zip(&map.open.stops).zip(matched) {
        let Some(index) = *index else { continue };
        let (new, is) = (&mut details[usize::from(index)], &stops[usize::from(index)]);
        if was.arrives_at != is.arrives_at && new.expected_arrival_ms == old.expected_arrival_ms {
            new.expected_arrival_ms = 0;
        }
        if was.departs_at != is.departs_at && new.expected_departure_ms == old.expected_departure_ms
        {
            new.expected_departure_ms = 0;
        }
        if new.id.is_empty() && new.station.is_empty() {
            (new.id, new.station) = (old.id.clone(), old.station.clone());
            if new.platform.is_empty() {
                new.platform.clone_from(&old.platform);
            }
        }
    }
    TripDetails::new(details, source_key)
}

/// Whether names and defaults mean the same in both definitions.
fn resolves_alike(old: &Open, new: &Open) -> bool {
    let [was, is] = [old, new].map(|open| {
        let zones: Vec<_> = open
            .layout
            .zones()
            .iter()
            .map(|zone| (&zone.name, zone.kind == ZoneKind::Numbered))
            .collect();
        (
            open.rules.ttl_default_ms,
            open.rules.payment_window_ms,
            open.rules.late,
            zones,
            open.layout.seats(),
        )
    });
    was == is
}

fn resize(layout: &Arc<Layout>, capacities: &[(Box<str>, u32)]) -> Result<Arc<Layout>, Refusal> {
    if capacities.is_empty() {
        return Ok(Arc::clone(layout));
    }
    if capacities.len() > layout.zones().len() {
        return Err(stored_wording::too_many_capacities());
    }
    let mut spec = layout.spec().clone();
    for (name, new) in capacities {
        let zone = layout.find_zone(name).ok_or_else(|| unknown_zone(name))?;
        let ZoneKind::GeneralAdmission { capacity } = &mut spec.zones[zone.index()].kind else {
            return Err(Refusal::WrongZone { zone, general_admission: false });
        };
        *capacity = *new;
    }
    let resized = Layout::ranked(spec, layout.ranks().to_vec())
        .map_err(stored_wording::invalid_capacities)?;
    let resized =
        resized.with_units(layout.units().to_vec()).map_err(stored_wording::invalid_units)?;
    Ok(Arc::new(resized.with_geometry(layout.geometry().cloned())))
}
