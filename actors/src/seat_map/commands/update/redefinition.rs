//! Decides a trip's definition after an update, and how its stops, zones and seats relate to the
//! present ones. No record is visited.
//!
//! 1. What the update leaves out stays as it is, and the result must be a valid trip.
//! 2. Stops are matched, then seats, and then zones, which can match by their seats.
//! 3. If a number, name or default changes its meaning, the old definition is kept as a revision.
//!    Retries and expired holds still refer to it.
//!
//! # Example
//! A new layout adds 0A before 1A, so the seat number of 1A changes. The old definition is kept,
//! and a retried hold of 1A is still recognised. A delay changes no meaning, and adds no revision.

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::SeatNo;

use super::{match_seats, match_stops, match_zones, stop_patches};
use crate::seat_map::matching::{LayoutMatch, SeatMatch};
use crate::seat_map::model::limits::MAX_REVISIONS;
use crate::seat_map::model::{
    Correction, Layout, Open, Refusal, Renaming, Replaced, Route, Stop, StopDetails, Suspension,
    TripDetails, TripPolicy, Update, ZoneKind, ZoneMapping, gate, stored_wording,
};
use crate::seat_map::prepare::bounds::{check_suspensions, check_update_details, unknown_zone};
use crate::seat_map::state::SeatMap;

/// A new definition, and how the trip's stops, zones and seats relate to it.
pub(crate) struct Redefinition {
    pub(crate) open: Arc<Open>,
    pub(crate) policy: TripPolicy,
    pub(crate) details: Arc<TripDetails>,
    pub(crate) replaced: Replaced,
    /// The index of the stop of each patch.
    pub(super) patched: Vec<usize>,
    seats: SeatMatch,
    /// Whether the old definition must be kept.
    pub(crate) is_revision: bool,
}

impl Redefinition {
    pub(crate) fn new(map: &SeatMap, update: &Update) -> Result<Self, Refusal> {
        Self::with_mapping(map, update, None)
    }

    /// A `given` mapping replaces the matching of stops and zones. The caller has checked it.
    pub(crate) fn with_mapping(
        map: &SeatMap,
        update: &Update,
        given: Option<&Renaming>,
    ) -> Result<Self, Refusal> {
        check_update_details(update)?;
        let old = &map.open;
        let (rules, policy) = update.rules_after(&old.rules, map.policy)?;
        let policy = TripPolicy { source: update.source.unwrap_or(map.policy.source), ..policy };
        let patches = &update.stop_patches;
        let patched = stop_patches::find_stops(map.route(), patches)?;
        let patched_stops = || stop_patches::patch_stops(&old.stops, patches, &patched);
        let open = Arc::new(Open {
            title: update.title.as_ref().unwrap_or(&old.title).clone(),
            stops: update.stops.clone().unwrap_or_else(patched_stops),
            layout: resize(update.layout.as_ref().unwrap_or(&old.layout), &update.capacities)?,
            rules,
        });
        open.check().and(policy.check()).map_err(stored_wording::invalid_new_trip)?;

        let stops = match given {
            Some(given) => given.stops.clone(),
            None => match_all_stops(map, update)?,
        };
        let has_other_layout = update.layout.is_some() && old.layout != open.layout;
        let seats = if has_other_layout && map.has(gate::SEAT_IDENTITY) {
            match_seats::find(map, &open, policy, update)
        } else {
            SeatMatch::default()
        };
        let zones = if let Some(given) = given {
            given.zones.clone()
        } else if update.layout.is_some() && map.has(gate::UPDATE_PLANS) {
            // A mapping can merge zones even if the layout is the same.
            match_zones::renamed(&old.layout, &open.layout, &update.zone_mapping, &seats)?
        } else {
            ZoneMapping::new()
        };

        let keeps_stops = stops.iter().copied().eq((0..=open.leg_count()).map(Some));
        let renames_places = !zones.is_empty() || !seats.renamed.is_empty();
        let is_revision = !keeps_stops || renames_places || changes_meanings(map, &open);
        if is_revision && map.revisions.len() >= MAX_REVISIONS {
            return Err(stored_wording::too_many_revisions());
        }

        // An expired hold finds its seats by name, which is wrong if another seat has that name.
        let name_remains =
            |seat| SeatMatch::BY_NAME.find(&old.layout, &open.layout, seat).is_some();
        let reuses_seat_names = seats.renamed.keys().copied().any(name_remains);
        let correction = map.trip_details.correction.map(|old| carry_over(old, &stops));
        let stop_details = match &update.stops {
            Some(listed) => listed_details(map, listed, &update.stop_details, &stops),
            None => stop_patches::patch_details(map.route(), &open.stops, patches, &patched),
        };
        let source_key = update.source_key.as_ref().unwrap_or(&map.trip_details.source_key);
        let details = TripDetails::new(stop_details, source_key.clone());
        let suspensions = suspensions_after(map, update, &stops);
        check_suspensions(&suspensions, open.stops.len())?;
        let details = Arc::new(TripDetails { correction, suspensions, ..details });
        let replaced = Replaced {
            open: Arc::clone(old),
            policy: map.policy,
            details: Arc::clone(&map.trip_details),
            stops,
            zones,
            reuses_seat_names,
        };
        Ok(Self { open, policy, details, replaced, patched, seats, is_revision })
    }

    /// Replaces the seats that were matched by their labels. This is for planning only, because the
    /// replicas match the seats themselves.
    pub(crate) fn with_renamed_seats(mut self, renamed: BTreeMap<SeatNo, Option<SeatNo>>) -> Self {
        self.seats.renamed = renamed;
        self
    }

    pub(crate) fn mapping(&self) -> Renaming {
        Renaming { stops: self.replaced.stops.clone(), zones: self.replaced.zones.clone() }
    }

    pub(super) fn route(&self) -> Route<'_> {
        Route { stops: &self.open.stops, details: &self.details }
    }

    pub(crate) fn layouts(&self) -> LayoutMatch<'_> {
        LayoutMatch { seats: &self.seats, ..self.replaced.layouts(&self.open) }
    }
}

/// The new index of each old stop.
fn match_all_stops(map: &SeatMap, update: &Update) -> Result<Vec<Option<u16>>, Refusal> {
    let old = map.route();
    let by_index = || (0..=map.open.leg_count()).map(Some).collect();
    let Some(stops) = update.stops.as_deref() else { return Ok(by_index()) };
    if update.rename_stops {
        if stops.len() != old.stops.len() {
            return Err(stored_wording::renamed_stops_differ());
        }
        return Ok(by_index());
    }
    if !map.has(gate::STOP_DETAILS) {
        return Ok(match_stops::by_name(old.stops, stops));
    }
    let details = &TripDetails::new(update.stop_details.clone(), String::new());
    Ok(match_stops::by_identity(old, Route { stops, details }))
}

/// The details of a full list of stops, corrected by those of the matching old stops.
fn listed_details(
    map: &SeatMap,
    stops: &[Stop],
    given: &[StopDetails],
    matched: &[Option<u16>],
) -> Vec<StopDetails> {
    let old = &map.trip_details;
    let mut details = given.to_vec();
    details.resize(stops.len(), StopDetails::default());
    for ((old, old_stop), index) in old.stops.iter().zip(&map.open.stops).zip(matched) {
        let Some(index) = index.map(usize::from) else { continue };
        let new = &mut details[index];
        let new_stop = &stops[index];

        // An expected time does not outlast its planned time, because it would hide the change.
        let arrival_is_stale = old_stop.arrives_at != new_stop.arrives_at
            && new.expected_arrival_ms == old.expected_arrival_ms;
        if arrival_is_stale {
            new.expected_arrival_ms = 0;
        }
        let departure_is_stale = old_stop.departs_at != new_stop.departs_at
            && new.expected_departure_ms == old.expected_departure_ms;
        if departure_is_stale {
            new.expected_departure_ms = 0;
        }

        // A caller that knows only names does not erase the ids.
        let lacks_identity = new.id.is_empty() && new.station.is_empty();
        if lacks_identity {
            new.id.clone_from(&old.id);
            new.station.clone_from(&old.station);
            if new.platform.is_empty() {
                new.platform.clone_from(&old.platform);
            }
        }
    }
    details
}

/// The same correction for the new stops: it counts them up to the last one that was left.
fn carry_over(old: Correction, matched: &[Option<u16>]) -> Correction {
    let last_left = matched.iter().take(old.departed_stops as usize).flatten().max();
    Correction { departed_stops: last_left.map_or(0, |&stop| u32::from(stop) + 1), ..old }
}

/// Those that the update leaves, at the new indexes of their stops, and its own.
fn suspensions_after(map: &SeatMap, update: &Update, matched: &[Option<u16>]) -> Vec<Suspension> {
    let mut all = update.suspend.clone();
    for old in &map.trip_details.suspensions {
        let is_replaced = update.suspend.iter().any(|new| new.owner == old.owner);
        if !is_replaced && !update.resume.contains(&old.owner) {
            all.extend(old.carried_over(matched));
        }
    }
    all.sort_by(|a, b| a.owner.cmp(&b.owner));
    all
}

/// Whether a name or default of a command means something else under the new definition.
fn changes_meanings(map: &SeatMap, new: &Open) -> bool {
    let old = &*map.open;
    let has_same_defaults = old.rules.ttl_default_ms == new.rules.ttl_default_ms
        && old.rules.payment_window_ms == new.rules.payment_window_ms
        && old.rules.late == new.rules.late;
    let has_same_zones = zone_meanings(&old.layout).eq(zone_meanings(&new.layout));
    // Layouts compare by their digests, so a delay does not visit the seats.
    let has_same_seats = old.layout == new.layout || old.layout.seats() == new.layout.seats();
    if !has_same_defaults || !has_same_zones || !has_same_seats {
        return true;
    }
    // A client can ask where the names of any earlier names id are now.
    map.has(gate::NAMES_ID) && old.names_id() != new.names_id()
}

/// The name of each zone, and whether it is numbered. Its capacity does not matter.
fn zone_meanings(layout: &Layout) -> impl Iterator<Item = (&str, bool)> {
    layout.zones().iter().map(|zone| (&*zone.name, zone.kind == ZoneKind::Numbered))
}

/// The layout with other capacities for some of its general-admission zones.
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
