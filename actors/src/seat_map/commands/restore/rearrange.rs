//! The step of a restore that changes the definition. It is an update whose placements are given.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::ids::{HoldId, Legs};

use super::room::{is_free, occupy, outdated};
use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::reseat::placement::{Placed, Placement};
use crate::seat_map::commands::update;
use crate::seat_map::commands::update::plan::{Redefinition, UpdatePlan};
use crate::seat_map::model::{
    Cause, Channel, Class, LayoutMatch, Places, Rearrangement, Receipt, Record, Refusal, SeatMatch,
    Seating, Source, Update,
};
use crate::seat_map::state::revisions::map_legs;
use crate::seat_map::state::{ApplyContext, SeatMap, classes};

pub(super) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    all: &Rearrangement,
) -> Result<Receipt, Refusal> {
    if !classes::are_valid(&all.classes, &all.source.open) {
        return Err(Cause::RestoreMalformed(()).into());
    }
    let new = redefinition(map, &all.source)?;
    let placements = place_all(map, &new, all)?;
    check_segments(map, &placements)?;
    if let Some(status) = &mut map.restore {
        let Source { incarnation, position, plan_id, .. } = all.source;
        (status.source_incarnation, status.plan_id) = (incarnation, plan_id);
        status.source_position = position.packed();
    }
    let channels = channel_changes(&map.channel_specs(), &all.channels);
    map.set_channels(all.channels.clone());
    let plan = UpdatePlan {
        open: new.open,
        policy: new.policy,
        details: Arc::clone(&all.source.details),
        replaced: new.replaced,
        is_revision: new.is_revision,
        keeps_all: false,
        placements,
        channels,
        classes: all.classes.clone(),
        class_changes: Vec::new(),
        unit_changes: Vec::new(),
        displaced: BTreeSet::new(),
    };
    Ok(update::execute(map, ctx, plan))
}

/// Relates the trip's stops, zones and seats to those of the backup, as an update would.
pub(super) fn redefinition(map: &SeatMap, source: &Source) -> Result<Redefinition, Refusal> {
    let Source { open, policy, details, .. } = source;
    let [old_names, names] = [&map.open, open].map(|it| it.stops.iter().map(|stop| &stop.name));
    let update = Update {
        title: Some(open.title.clone()),
        stops: Some(open.stops.clone()),
        rename_stops: old_names.eq(names),
        stop_details: details.stops.clone(),
        rules: Some((open.rules.clone(), *policy)),
        layout: Some(Arc::clone(&open.layout)),
        source: Some(policy.source),
        ..Update::default()
    };
    Redefinition::new(map, &update)
}

/// Where a record is in the new numbering if nothing moves it. Feed readers follow its names.
pub(super) fn unmoved(new: &Redefinition, record: &Record) -> Option<Seating> {
    let layouts = new.layouts();
    let places = LayoutMatch { seats: SeatMatch::BY_NAME, ..layouts }.places(&record.places)?;
    let legs = map_legs(&new.replaced.stops, record.legs)?;
    layouts.is_traceable(&record.places, &places).then_some(Seating { places, legs })
}

/// A listed record that has ended since the plan is no obstacle, unless it is a booking that a
/// later step might bring back.
fn place_all(
    map: &SeatMap,
    new: &Redefinition,
    all: &Rearrangement,
) -> Result<Vec<Placed>, Refusal> {
    let moves = BTreeMap::from_iter(all.moves.iter().map(|(id, seating)| (*id, seating)));
    let ends = BTreeMap::from_iter(all.ends.iter().copied());
    if ends.iter().any(|(&id, &class)| class == Class::Sold && map.registry.live_slot(id).is_none())
    {
        return Err(outdated());
    }
    let mut room = SeatMap::empty(Arc::clone(&new.open), map.opened_by);
    let place = |slot| {
        let record = map.registry.record(slot);
        if let Some(&class) = ends.get(&record.id) {
            pins::check_unpinned(record)?;
            let is_as_planned = record.state.class() == Some(class);
            return is_as_planned.then_some((slot, Err("a restore ends it"))).ok_or_else(outdated);
        }
        let seating = match moves.get(&record.id) {
            Some(&seating) => is_same_size(record, &seating.places).then(|| seating.clone()),
            None => unmoved(new, record),
        };
        let seating = seating.filter(|seating| is_free(&room, seating)).ok_or_else(outdated)?;
        occupy(&mut room, &seating);
        let (Seating { places, legs }, moved) = (seating, moves.contains_key(&record.id));
        Ok((slot, Ok(Placement { places, legs, moved, same_seats: !moved })))
    };
    map.live_slots().into_iter().map(place).collect()
}

/// Only a block can regain or lose places.
fn is_same_size(record: &Record, places: &Places) -> bool {
    record.places.seats().is_empty() == places.seats().is_empty()
        && (record.state.is_block() || record.places.count() == places.count())
}

/// The segments of a split booking must all end, or all remain consecutive.
fn check_segments(map: &SeatMap, placements: &[Placed]) -> Result<(), Refusal> {
    let records = placements.iter().map(|(slot, to)| (map.registry.record(*slot), to));
    let segments = records.filter(|(record, _)| record.split().is_some());
    let legs: BTreeMap<HoldId, Option<Legs>> =
        segments.clone().map(|(one, to)| (one.id, to.as_ref().ok().map(|to| to.legs))).collect();
    let is_whole = segments.filter_map(|(record, _)| record.split()).all(|split| {
        split.ids().map(|id| legs[&id]).is_sorted_by(|a, b| a.map(Legs::to) == b.map(Legs::from))
    });
    if is_whole { Ok(()) } else { Err(outdated()) }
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
