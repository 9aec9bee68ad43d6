//! Carries fare classes over to a new definition.

use std::collections::BTreeMap;
use std::ops::Range;

use mutants::InventoryMutant;

use super::effects::ClassChange;
use crate::seat_map::commands::fares::fare_class::check_leg_limits;
use crate::seat_map::model::{FareClass, Open, Refusal, Replaced, gate};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::classes::overlap;

/// Old legs, and the new legs that replace them.
type Stretch = (Range<u16>, Range<u16>);

/// The entries under a new definition, and those that change. They follow their zones, end with
/// them, and add their limits up where zones merge. Refuses new stops that would multiply the limits
/// for single legs.
pub(super) fn carry_over(
    map: &SeatMap,
    old: &Replaced,
    new: &Open,
) -> Result<(Vec<FareClass>, Vec<ClassChange>), Refusal> {
    let (layouts, legs) = (old.layouts(new), new.leg_count());
    let stretches = stretches(map, &old.stops, legs);
    let follow = |spec: &FareClass| {
        let mut spec = on_new_legs(spec, &stretches, legs);
        if let Some(zone) = layouts.old.zone_named(&spec.zone) {
            spec.zone = layouts.new.zones()[layouts.zone(zone)?.index()].name.to_string();
        }
        Some(spec)
    };
    let followed = Vec::from_iter(map.classes.iter().map(|class| follow(&class.spec)));
    let mut carried = Vec::<FareClass>::new();
    for spec in followed.iter().flatten() {
        match carried.iter_mut().find(|other| overlap(other, spec)) {
            Some(other) => merge(other, spec, legs),
            None if InventoryMutant::UpdateDropsClasses.is_planted() => {}
            None => carried.push(spec.clone()),
        }
    }
    check_leg_limits(carried.iter().map(FareClass::leg_settings).sum())?;
    let changes = map.classes.iter().zip(&followed).filter_map(|(class, own)| {
        let new = own.as_ref().and_then(|own| carried.iter().find(|new| overlap(new, own)));
        let is_loss = own.as_ref().zip(new).is_none_or(|(own, new)| lifts_bound(own, new, legs));
        (new != Some(&class.spec)).then(|| ClassChange {
            old: class.spec.clone(),
            new: new.cloned(),
            needs_force: is_loss && map.has(gate::CLASS_CONSENT),
        })
    });
    let changes = changes.collect();
    Ok((carried, changes))
}

/// The stretches between the stops that remain. From cluster version 5 on they include those before
/// the first and after the last of these stops, and those whose ends change their order.
fn stretches(map: &SeatMap, stops: &[Option<u16>], legs: u16) -> Vec<Stretch> {
    let kept = (0..).zip(stops).filter_map(|(old, new): (u16, _)| Some((old, (*new)?)));
    let [start, end] =
        [(0, 0), (map.open.leg_count(), legs)].map(|at| map.has(gate::ROUTE_ENDS).then_some(at));
    let ends = Vec::from_iter(start.into_iter().chain(kept).chain(end));
    let stretch = |(&(old_from, from), &(old_to, to)): (&(u16, u16), &(u16, u16))| {
        (from < to || map.has(gate::ROUTE_ENDS))
            .then(|| (old_from..old_to, from.min(to)..from.max(to)))
    };
    ends.iter().zip(ends.iter().skip(1)).filter_map(stretch).collect()
}

/// A new leg gets the lowest limit of the legs that it replaces, and is closed if any of them was.
fn on_new_legs(spec: &FareClass, stretches: &[Stretch], legs: u16) -> FareClass {
    if spec.leg_settings() == 0 {
        return spec.clone();
    }
    let (mut spans, mut is_closed) = (Vec::new(), vec![false; legs.into()]);
    for (old, new) in stretches {
        let lowest = old.clone().filter_map(|leg| spec.limit_on(leg)).min();
        spans.extend(lowest.map(|limit| (limit, new.start, new.end)));
        if !spec.closed && old.clone().any(|leg| spec.is_closed_on(leg)) {
            is_closed[new.start.into()..new.end.into()].fill(true);
        }
    }
    // Spans overlap if stops change their order. The lowest limit is written last.
    spans.sort_unstable();
    let mut limits = vec![None; legs.into()];
    for (limit, from, to) in spans.into_iter().rev() {
        limits[from.into()..to.into()].fill(Some(limit));
    }
    let own = (0..).zip(limits).filter(|(_, limit)| *limit != spec.limit);
    FareClass {
        leg_limits: own.filter_map(|(leg, limit)| Some((leg, limit?))).collect(),
        closed_legs: (0..u32::from(legs)).filter(|&leg| is_closed[leg as usize]).collect(),
        ..spec.clone()
    }
}

fn merge(into: &mut FareClass, other: &FareClass, legs: u16) {
    let sum = |a: Option<u32>, b: Option<u32>| Some(a?.saturating_add(b?));
    let limit = sum(into.limit, other.limit);
    let on_leg = |leg| Some((u32::from(leg), sum(into.limit_on(leg), other.limit_on(leg))?));
    let leg_limits = (0..legs).filter_map(on_leg).filter(|(_, own)| Some(*own) != limit);
    (into.limit, into.leg_limits) = (limit, BTreeMap::from_iter(leg_limits));
    into.closed |= other.closed;
    let is_closed =
        |&leg: &u16| !into.closed && (into.is_closed_on(leg) || other.is_closed_on(leg));
    into.closed_legs = (0..legs).filter(is_closed).map(u32::from).collect();
}

/// Whether an entry loses a limit or a part of its sale window's restriction in a merge.
fn lifts_bound(own: &FareClass, merged: &FareClass, legs: u16) -> bool {
    (0..legs).any(|leg| own.limit_on(leg).is_some() && merged.limit_on(leg).is_none())
        || merged.opens_at_ms < own.opens_at_ms
        || own.closes_at_ms != 0 && !(1..=own.closes_at_ms).contains(&merged.closes_at_ms)
}
