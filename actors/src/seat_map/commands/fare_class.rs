//! SetClass, and the fare classes' part in updates.

use std::collections::BTreeMap;

use mutants::InventoryMutant;

use super::waitlist;
use crate::seat_map::model::bounds::{invalid_option, unknown_zone};
use crate::seat_map::model::limits::{MAX_CLASSES, MAX_LEG_LIMITS};
use crate::seat_map::model::{
    ClassUpdate, FareClass, Open, Receipt, Refusal, RejectionCode, Replaced,
};
use crate::seat_map::state::classes::overlap;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Creates, changes or removes an entry. Holds and bookings stay, even above a lowered limit.
pub(super) fn set(
    map: &mut SeatMap,
    ctx: ApplyContext,
    update: &ClassUpdate,
) -> Result<Receipt, Refusal> {
    update.validate().map_err(invalid_option)?;
    let zone = match update.zone.as_str() {
        "" => "",
        name => {
            let zone = map.layout().find_zone(name).ok_or_else(|| unknown_zone(name))?;
            &map.layout().zones()[zone.index()].name
        }
    };
    let is_same = |spec: &FareClass| spec.name == update.name && spec.zone == zone;
    let index = map.classes.iter().position(|class| is_same(&class.spec));
    let spec = match (index, update.remove) {
        (Some(_), true) => None,
        (None, true) => return Err(unknown_entry(&update.name, zone)),
        (Some(index), false) => Some(changed(map, map.classes[index].spec.clone(), update)?),
        (None, false) => Some(changed(map, new_entry(map, &update.name, zone)?, update)?),
    };
    map.put_class(index, spec);
    map.record_update(ctx, None, Vec::new());
    Ok(Receipt::default())
}

fn unknown_entry(name: &str, zone: &str) -> Refusal {
    let scope = if zone.is_empty() { "all zones".to_owned() } else { format!("zone {zone}") };
    RejectionCode::UnknownClass.because(format!("class {name} has no entry for {scope}"))
}

fn new_entry(map: &SeatMap, name: &str, zone: &str) -> Result<FareClass, Refusal> {
    let specs = || map.classes.iter().map(|class| &class.spec);
    let dearest = specs().map(|spec| spec.rank.saturating_add(1)).max().unwrap_or(1);
    let rank = specs().find(|spec| spec.name == name).map_or(dearest, |spec| spec.rank);
    let new = FareClass { name: name.into(), zone: zone.into(), rank, ..FareClass::default() };
    if specs().any(|spec| overlap(spec, &new)) {
        let cause = match zone {
            "" => format!("class {name} has limits per zone; name the zone"),
            _ => format!("class {name} has one limit for all zones; name no zone, or remove it"),
        };
        return Err(RejectionCode::InvalidArgument.because(cause));
    }
    if map.classes.len() >= MAX_CLASSES {
        let cause = format!("a trip has at most {MAX_CLASSES} entries of fare classes");
        return Err(RejectionCode::InvalidTrip.because(cause));
    }
    waitlist::check_room_for_class(map)?;
    Ok(new)
}

fn changed(map: &SeatMap, mut spec: FareClass, update: &ClassUpdate) -> Result<FareClass, Refusal> {
    let leg_limits_before = spec.leg_settings();
    match update.limit {
        Some(limit) if update.names_legs() => {
            let last = map.terms.leg_count;
            if update.to_stop > last.into() {
                let cause = format!("the trip ends at stop {last}, not {}", update.to_stop);
                return Err(RejectionCode::InvalidLegs.because(cause));
            }
            spec.leg_limits.extend((update.from_stop..update.to_stop).map(|leg| (leg, limit)));
            spec.leg_limits.retain(|_, limit| Some(*limit) != spec.limit);
        }
        None if !update.unlimited => {}
        limit => (spec.limit, spec.leg_limits) = (limit, BTreeMap::new()),
    }
    spec.rank = update.rank.unwrap_or(spec.rank);
    spec.nested = update.nested.unwrap_or(spec.nested);
    spec.opens_at_ms = update.opens_at_ms.unwrap_or(spec.opens_at_ms);
    spec.closes_at_ms = update.closes_at_ms.unwrap_or(spec.closes_at_ms);
    if spec.closes_at_ms != 0 && spec.closes_at_ms <= spec.opens_at_ms {
        return Err(RejectionCode::InvalidArgument.because("the class would close before it opens"));
    }
    let total: usize = map.classes.iter().map(|class| class.spec.leg_settings()).sum();
    check_leg_limits(total - leg_limits_before + spec.leg_settings()).map(|()| spec)
}

/// The entries under a new definition. They follow their zones, end with them, and add their limits
/// up where zones merge. Refuses new stops that would multiply the limits for single legs.
pub(super) fn carry_over(
    map: &SeatMap,
    old: &Replaced,
    new: &Open,
) -> Result<Vec<FareClass>, Refusal> {
    let (layouts, mut carried) = (old.layouts(new), Vec::<FareClass>::new());
    for mut spec in map.class_specs() {
        if let Some(zone) = layouts.old.zone_named(&spec.zone) {
            let Some(zone) = layouts.zone(zone) else { continue };
            spec.zone = layouts.new.zones()[zone.index()].name.to_string();
        }
        spec.leg_limits = leg_limits_after(&spec, &old.stops, new.leg_count());
        match carried.iter_mut().find(|other| overlap(other, &spec)) {
            Some(other) => merge(other, &spec, new.leg_count()),
            None if InventoryMutant::UpdateDropsClasses.is_planted() => {}
            None => carried.push(spec),
        }
    }
    check_leg_limits(carried.iter().map(|spec| spec.leg_limits.len()).sum()).map(|()| carried)
}

fn check_leg_limits(count: usize) -> Result<(), Refusal> {
    if count <= MAX_LEG_LIMITS {
        return Ok(());
    }
    let cause = format!(
        "a trip has at most {MAX_LEG_LIMITS} class limits for single legs, and would have {count}"
    );
    Err(RejectionCode::InvalidTrip.because(cause))
}

/// Between two stops that remain, each new leg gets the lowest limit of the old legs.
fn leg_limits_after(spec: &FareClass, stops: &[Option<u16>], legs: u16) -> BTreeMap<u32, u32> {
    if spec.leg_limits.is_empty() {
        return BTreeMap::new();
    }
    let kept = (0..).zip(stops).filter_map(|(old, new): (u16, _)| Some((old, (*new)?)));
    let mut spans = Vec::new();
    for ((old_from, from), (old_to, to)) in kept.clone().zip(kept.skip(1)) {
        let lowest = (old_from..old_to).filter_map(|leg| spec.limit_on(leg)).min();
        spans.extend(lowest.filter(|_| from < to).map(|limit| (limit, from, to)));
    }
    // Spans overlap if stops change their order. The lowest limit is written last.
    spans.sort_unstable();
    let mut limits = vec![None; legs.into()];
    for (limit, from, to) in spans.into_iter().rev() {
        limits[from.into()..to.into()].fill(Some(limit));
    }
    let own = (0..).zip(limits).filter(|(_, limit)| *limit != spec.limit);
    own.filter_map(|(leg, limit)| Some((leg, limit?))).collect()
}

fn merge(into: &mut FareClass, other: &FareClass, leg_count: u16) {
    let sum = |a: Option<u32>, b: Option<u32>| Some(a?.saturating_add(b?));
    let limit = sum(into.limit, other.limit);
    let on_leg = |leg| Some((u32::from(leg), sum(into.limit_on(leg), other.limit_on(leg))?));
    let leg_limits = (0..leg_count).filter_map(on_leg).filter(|(_, own)| Some(*own) != limit);
    (into.limit, into.leg_limits) = (limit, leg_limits.collect());
}
