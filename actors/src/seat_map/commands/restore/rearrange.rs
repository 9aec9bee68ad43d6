//! Decides whether the step of a restore that changes the definition still fits the trip. It is an
//! update whose placements are given.
//!
//! 1. A booking that the step ends must still be live. Any other listed record may have ended.
//! 2. A record that it ends must be unpinned, and in the state that the plan saw.
//! 3. A record that it moves must have as many places as planned. All others stay by their names.
//!    An unseated one stays so, unless it is moved.
//! 4. A booking with a ride gets the listed one if its party has the planned size. If none is
//!    listed, it must be able to keep its ride and places (`ride_step.rs`).
//! 5. No two records may share a place, and split bookings must remain whole.
//!
//! # Example
//! The plan moves Ann from 3C and 3D to 12A and 12B. If she gives 3D back before the step, it is
//! refused as outdated. If she cancels both seats, it is applied without her.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::ids::{HoldId, Legs};

use super::itinerary::Itinerary;
use super::origins::same_kind;
use super::ride_step;
use super::room::{is_free, occupy, outdated, unmoved};
use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::reseat::carried::Reseated;
use crate::seat_map::commands::reseat::placement::{Movement, Placed, Placement};
use crate::seat_map::commands::reseat::with_rides::Arrangement;
use crate::seat_map::commands::update::plan::UpdatePlan;
use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::commands::update::{self, Departures};
use crate::seat_map::model::{
    Cause, Channel, Class, Open, Places, Rearrangement, Rebooking, Receipt, Record, Refusal,
    Renaming, Seating, Source, TripDetails, TripPolicy, Update, gate,
};
use crate::seat_map::progress::Progress;
use crate::seat_map::state::revisions::map_legs;
use crate::seat_map::state::{ApplyContext, SeatMap, classes};

pub(super) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    all: &Rearrangement,
) -> Result<Receipt, Refusal> {
    if !classes::are_valid(&all.classes, &all.source.open)
        || !all.rides.iter().all(Rebooking::is_valid)
    {
        return Err(Cause::RestoreMalformed(()).into());
    }
    let new = redefinition(map, &all.source, all.mapping.as_ref())?;
    let details = Arc::new(restored_details(&all.source, &new));
    let departed_stops = Progress::of(&new.open, &details, ctx.at.max(map.clock)).departed_stops;
    let Arrangement { placements, bookings } = place_all(map, &new, all, departed_stops)?;
    check_segments(map, &placements)?;
    if let Some(status) = &mut map.restore {
        let Source { incarnation, position, plan_id, .. } = all.source;
        status.source_incarnation = incarnation;
        status.plan_id = plan_id;
        status.source_position = position.packed();
    }
    let channels = channel_changes(&map.channel_specs(), &all.channels);
    map.set_channels(all.channels.clone());
    let plan = UpdatePlan {
        open: new.open,
        policy: new.policy,
        details,
        replaced: new.replaced,
        is_revision: new.is_revision,
        keeps_all: false,
        placements,
        bookings,
        lifted: Vec::new(),
        block: None,
        channels,
        classes: all.classes.clone(),
        class_changes: Vec::new(),
        unit_changes: Vec::new(),
        displaced: BTreeSet::new(),
        shortened: BTreeMap::new(),
        departures: Departures::default(),
    };
    Ok(update::execute(map, ctx, plan))
}

/// Relates the trip's stops, zones and seats to those of the backup. The steps of cluster version 6
/// have no mapping, and are matched as an update would be.
pub(super) fn redefinition(
    map: &SeatMap,
    source: &Source,
    mapping: Option<&Renaming>,
) -> Result<Redefinition, Refusal> {
    let mut update = update_to(&map.open, &source.open, source.policy, &source.details);
    if let Some(mapping) = mapping {
        if !is_valid(mapping, &map.open, &source.open) {
            return Err(Cause::RestoreMalformed(()).into());
        }
        // As in a swap, a mapping says where the owners of seats belong.
        update.zone_mapping.clone_from(&mapping.zones);
    }
    Redefinition::with_mapping(map, &update, mapping)
}

/// The update that replaces all of the definition `old`.
pub(super) fn update_to(
    old: &Open,
    new: &Open,
    policy: TripPolicy,
    details: &TripDetails,
) -> Update {
    let [old_names, names] = [old, new].map(|it| it.stops.iter().map(|stop| &stop.name));
    Update {
        title: Some(new.title.clone()),
        stops: Some(new.stops.clone()),
        // With the same names, other ids or times must not move anybody to another stop.
        rename_stops: old_names.eq(names),
        stop_details: details.stops.clone(),
        rules: Some((new.rules.clone(), policy)),
        layout: Some(Arc::clone(&new.layout)),
        source: Some(policy.source),
        ..Update::default()
    }
}

/// Whether the mapping leads from stops and zones of `old` to such of `new`.
fn is_valid(mapping: &Renaming, old: &Open, new: &Open) -> bool {
    let kept = Vec::from_iter(mapping.stops.iter().flatten());
    let covers_stops = mapping.stops.len() == old.stops.len();
    let stops_exist = kept.iter().all(|&&index| usize::from(index) < new.stops.len());
    let stops_differ = BTreeSet::from_iter(&kept).len() == kept.len();
    let zones_exist = mapping.zones.iter().all(|(from, to)| {
        let is_removed = to.is_empty() && old.layout.find_zone(from).is_some();
        is_removed || same_kind(&old.layout, from, &new.layout, to).is_some()
    });
    covers_stops && stops_exist && stops_differ && zones_exist
}

/// Those of the backup, with the latest correction and suspensions. A restore undoes the mistakes
/// of an operator. The trip has still come as far as it has, and no doubt about it is settled.
pub(super) fn restored_details(source: &Source, new: &Redefinition) -> TripDetails {
    let correction = new.details.correction.or(source.details.correction);
    let suspensions = new.details.suspensions.clone();
    TripDetails { correction, suspensions, ..TripDetails::clone(&source.details) }
}

/// The placement of every live record.
fn place_all(
    map: &SeatMap,
    new: &Redefinition,
    all: &Rearrangement,
    departed_stops: u16,
) -> Result<Arrangement, Refusal> {
    let rides = BTreeMap::from_iter(all.rides.iter().map(|one| (one.id, one)));
    let moves = BTreeMap::from_iter(all.moves.iter().map(|(id, seating)| (*id, seating)));
    let ends = BTreeMap::from_iter(all.ends.iter().copied());
    for (&id, &class) in &ends {
        // A later step might bring back a booking that its buyer has cancelled since the plan.
        let has_ended = map.registry.live_slot(id).is_none();
        if class == Class::Sold && has_ended {
            return Err(outdated());
        }
    }

    let mut room = SeatMap::empty(Arc::clone(&new.open), map.opened_by);
    let mut placements = Vec::new();
    let mut bookings = Vec::new();
    for slot in map.live_slots() {
        let record = map.registry.record(slot);
        // The segments of a booking can have changed since the plan.
        let ends_whole =
            if map.has(gate::DISPLACEMENT) { ends.get(&record.booking()) } else { None };
        if let Some(&planned_class) = ends.get(&record.id).or(ends_whole) {
            pins::check_unpinned(record)?;
            // Consent to ending a hold does not cover the payment or booking that it has become.
            if record.state.class() != Some(planned_class) {
                return Err(outdated());
            }
            placements.push((slot, Err("a restore ends it")));
            continue;
        }
        let given = rides.get(&record.booking()).copied();
        if given.is_some() || record.sold_ride().is_some() {
            let is_moved_alone = moves.contains_key(&record.id);
            if is_moved_alone || record.state.is_block() || has_ending_segment(record, &ends) {
                return Err(outdated());
            }
            if !record.is_continuation() {
                let booking = place_booking(map, slot, new, given, &mut room, departed_stops);
                bookings.push(booking.ok_or_else(outdated)?);
            }
            continue;
        }
        if record.is_unseated() && !moves.contains_key(&record.id) {
            let legs = map_legs(&new.replaced.stops, map.legs_of(record)).ok_or_else(outdated)?;
            placements.push((slot, Ok(Placement::unseated(record, legs))));
            continue;
        }
        let (seating, movement) = match moves.get(&record.id) {
            Some(&to) if is_same_size(record, &to.places) => (to.clone(), Movement::Reseated),
            Some(_) => return Err(outdated()),
            None => (unmoved(new, record).ok_or_else(outdated)?, Movement::None),
        };
        if !is_free(&room, &seating) {
            return Err(outdated());
        }
        occupy(&mut room, &seating);
        let Seating { places, legs } = seating;
        placements.push((slot, Ok(Placement { places, legs, movement })));
    }
    Ok(Arrangement { placements, bookings })
}

fn has_ending_segment(record: &Record, ends: &BTreeMap<HoldId, Class>) -> bool {
    let first = record.split().filter(|split| split.index == 0);
    first.is_some_and(|split| split.ids().any(|id| ends.contains_key(&id)))
}

/// Takes the places of the booking whose first segment is in `slot`.
fn place_booking(
    map: &SeatMap,
    slot: u32,
    new: &Redefinition,
    given: Option<&Rebooking>,
    room: &mut SeatMap,
    departed_stops: u16,
) -> Option<Reseated> {
    let has_room = |segments: &[Seating]| segments.iter().all(|one| is_free(room, one));
    let settled = match given {
        Some(Rebooking { ride, segments, .. }) => {
            let is_same_party =
                ride.quantity() == map.ride_of(map.registry.record(slot)).quantity();
            if !is_same_party || !has_room(segments) {
                return None;
            }
            let itinerary = Itinerary { ride: ride.clone(), segments: segments.clone() };
            ride_step::settle(map, slot, &itinerary, &new.open, departed_stops)?
        }
        None => ride_step::unchanged(map, slot, new, departed_stops)
            .filter(|it| has_room(&it.segments))?,
    };
    settled.segments.iter().for_each(|one| occupy(room, one));
    Some(Reseated::restored(slot, settled, given.is_some()))
}

fn is_same_size(record: &Record, places: &Places) -> bool {
    let had_seats = !record.places.seats().is_empty();
    let gets_seats = !places.seats().is_empty();
    // An unseated record may have only the number of its former seats.
    if had_seats != gets_seats && !record.is_unseated() {
        return false;
    }
    // Only a block can regain or lose places.
    record.state.is_block() || record.places.count() == places.count()
}

/// The segments of a split booking must all end, or all remain consecutive. Those of a booking with
/// a ride are listed only if all end.
fn check_segments(map: &SeatMap, placements: &[Placed]) -> Result<(), Refusal> {
    let mut splits = Vec::new();
    // `None` for a segment that ends.
    let mut legs = BTreeMap::<HoldId, Option<Legs>>::new();
    for (slot, to) in placements {
        let record = map.registry.record(*slot);
        if let Some(split) = record.split() {
            splits.push(split);
            legs.insert(record.id, to.as_ref().ok().map(|to| to.legs));
        }
    }
    let are_in_step = |first: &Option<Legs>, next: &Option<Legs>| match (first, next) {
        (Some(first), Some(next)) => first.to() == next.from(),
        (None, None) => true,
        _ => false,
    };
    for split in splits {
        if !split.ids().map(|id| legs[&id]).is_sorted_by(are_in_step) {
            return Err(outdated());
        }
    }
    Ok(())
}

/// The channels that differ, each as it is and as it will be. One without places does not exist.
fn channel_changes(old: &[Channel], new: &[Channel]) -> Vec<(Channel, Channel)> {
    let names = BTreeSet::from_iter(old.iter().chain(new).map(|channel| &channel.name));
    let find = |list: &[Channel], name: &String| {
        let found = list.iter().find(|channel| channel.name == *name).cloned();
        found.unwrap_or_else(|| Channel { name: name.clone(), ..Channel::default() })
    };
    let pairs = names.into_iter().map(|name| (find(old, name), find(new, name)));
    pairs.filter(|(old, new)| old != new).collect()
}
