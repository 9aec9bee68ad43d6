//! Decides the fare classes of a trip after an update.
//!
//! 1. A new leg gets the lowest limit of the legs that it replaces, and is closed if one of them
//!    was. A leg that replaces none has the entry's general limit.
//! 2. An entry follows its zone, and ends with it.
//! 3. Where zones merge, the entries of one class merge. Their limits add up, and the first entry's
//!    sale window remains. The result is closed wherever one of them was, which needs no consent.
//! 4. An entry that ends, or loses a limit or a part of its window, needs consent.
//!
//! # Example
//! Saver may sell 4 places in the zone Front (1A to 5D), and any number in Rear (6A to 9D). If the
//! zones merge, Saver has no limit at all, so the update needs `force`.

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

/// The entries under a new definition, and those that change. Refuses new stops that would multiply
/// the limits for single legs.
pub(super) fn carry_over(
    map: &SeatMap,
    old: &Replaced,
    new: &Open,
) -> Result<(Vec<FareClass>, Vec<ClassChange>), Refusal> {
    let layouts = old.layouts(new);
    let legs = new.leg_count();
    let stretches = stretches(map, &old.stops, legs);
    let follow = |spec: &FareClass| {
        let mut spec = on_new_legs(spec, &stretches, legs);
        // An entry for all zones names none.
        if let Some(zone) = layouts.old.zone_named(&spec.zone) {
            let new_zone = layouts.zone(zone)?;
            spec.zone = layouts.new.zones()[new_zone.index()].name.to_string();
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

    let mut changes = Vec::new();
    for (class, own) in map.classes.iter().zip(&followed) {
        let merged = own.as_ref().and_then(|own| carried.iter().find(|new| overlap(new, own)));
        if merged == Some(&class.spec) {
            continue;
        }
        let is_loss = match (own, merged) {
            (Some(own), Some(merged)) => lifts_bound(own, merged, legs),
            _ => true,
        };
        changes.push(ClassChange {
            old: class.spec.clone(),
            new: merged.cloned(),
            needs_force: is_loss && map.has(gate::CLASS_CONSENT),
        });
    }
    Ok((carried, changes))
}

/// The stretches between the stops that remain. From cluster version 5 on they include those before
/// the first and after the last of these stops, and those whose ends change their order.
fn stretches(map: &SeatMap, stops: &[Option<u16>], legs: u16) -> Vec<Stretch> {
    let has_route_ends = map.has(gate::ROUTE_ENDS);
    let kept = (0..).zip(stops).filter_map(|(old, new): (u16, _)| Some((old, (*new)?)));
    let mut ends = Vec::from_iter(kept);
    if has_route_ends {
        ends.insert(0, (0, 0));
        ends.push((map.open.leg_count(), legs));
    }
    let mut stretches = Vec::new();
    for (&(old_from, from), &(old_to, to)) in ends.iter().zip(ends.iter().skip(1)) {
        let keeps_order = from < to;
        if keeps_order || has_route_ends {
            stretches.push((old_from..old_to, from.min(to)..from.max(to)));
        }
    }
    stretches
}

/// The entry with its limits and closures for single legs in the new numbering.
fn on_new_legs(spec: &FareClass, stretches: &[Stretch], legs: u16) -> FareClass {
    if spec.leg_settings() == 0 {
        return spec.clone();
    }
    let mut spans = Vec::new();
    let mut is_closed = vec![false; legs.into()];
    for (old, new) in stretches {
        if let Some(lowest) = old.clone().filter_map(|leg| spec.limit_on(leg)).min() {
            spans.push((lowest, new.start, new.end));
        }
        // An entry that is closed as a whole lists no closed legs.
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
    // If either has no limit, neither has the sum.
    let sum = |a: Option<u32>, b: Option<u32>| Some(a?.saturating_add(b?));
    let limit = sum(into.limit, other.limit);
    let mut leg_limits = BTreeMap::new();
    for leg in 0..legs {
        if let Some(on_leg) = sum(into.limit_on(leg), other.limit_on(leg))
            && Some(on_leg) != limit
        {
            leg_limits.insert(u32::from(leg), on_leg);
        }
    }
    into.limit = limit;
    into.leg_limits = leg_limits;

    into.closed |= other.closed;
    into.closed_legs = if into.closed {
        Vec::new()
    } else {
        let is_closed = |&leg: &u16| into.is_closed_on(leg) || other.is_closed_on(leg);
        (0..legs).filter(is_closed).map(u32::from).collect()
    };
}

/// Whether a merge lets an entry sell what it could not sell before.
fn lifts_bound(own: &FareClass, merged: &FareClass, legs: u16) -> bool {
    let loses_limit =
        (0..legs).any(|leg| own.limit_on(leg).is_some() && merged.limit_on(leg).is_none());
    let opens_earlier = merged.opens_at_ms < own.opens_at_ms;
    // A closing time of 0 means never.
    let closes_later = match (own.closes_at_ms, merged.closes_at_ms) {
        (0, _) => false,
        (_, 0) => true,
        (own, merged) => merged > own,
    };
    loses_limit || opens_earlier || closes_later
}
