//! SetClass and SetClasses.

use std::collections::BTreeMap;

use crate::seat_map::model::limits::{MAX_CLASSES, MAX_LEG_LIMITS, MAX_WAITLIST_WORK};
use crate::seat_map::model::{
    ClassChanges, ClassUpdate, FareClass, Receipt, Refusal, stored_wording,
};
use crate::seat_map::prepare::bounds::unknown_zone;
use crate::seat_map::state::classes::{order, overlap};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Creates, changes or removes an entry. Holds and bookings stay, even above a lowered limit.
pub(crate) fn set(
    map: &mut SeatMap,
    ctx: ApplyContext,
    update: &ClassUpdate,
) -> Result<Receipt, Refusal> {
    update.validate().map_err(stored_wording::invalid_option)?;
    let mut specs = map.class_specs();
    change(map, &mut specs, update)?;
    Ok(commit(map, ctx, specs))
}

/// Like [`set`] for each change, unless one is refused. The waitlist sees only the result.
pub(crate) fn set_all(
    map: &mut SeatMap,
    ctx: ApplyContext,
    all: &ClassChanges,
) -> Result<Receipt, Refusal> {
    all.validate().map_err(stored_wording::invalid_option)?;
    let mut specs = if all.replace { Vec::new() } else { map.class_specs() };
    for (index, update) in all.changes.iter().enumerate() {
        change(map, &mut specs, update).map_err(|refusal| match all.changes.len() {
            1 => refusal,
            _ => stored_wording::in_class_change(index, refusal),
        })?;
    }
    Ok(commit(map, ctx, specs))
}

fn commit(map: &mut SeatMap, ctx: ApplyContext, specs: Vec<FareClass>) -> Receipt {
    map.change_classes(specs);
    map.record_update(ctx, None, Vec::new());
    Receipt::default()
}

/// Applies one update to a copy of the entries, and keeps them in order.
fn change(map: &SeatMap, specs: &mut Vec<FareClass>, update: &ClassUpdate) -> Result<(), Refusal> {
    let zone = match update.zone.as_str() {
        "" => "",
        name => {
            let zone = map.layout().find_zone(name).ok_or_else(|| unknown_zone(name))?;
            &map.layout().zones()[zone.index()].name
        }
    };
    let index = specs.iter().position(|spec| spec.name == update.name && spec.zone == zone);
    let spec = match (index.map(|index| specs.remove(index)), update.remove) {
        (Some(_), true) => return Ok(()),
        (None, true) => return Err(stored_wording::unknown_class_entry(&update.name, zone)),
        (Some(old), false) => changed(map, old, update)?,
        (None, false) if update.only_closes_or_opens() => {
            return Err(stored_wording::unknown_class_entry(&update.name, zone));
        }
        (None, false) => changed(map, new_entry(map, specs, &update.name, zone)?, update)?,
    };
    specs.insert(specs.partition_point(|other| order(other) < order(&spec)), spec);
    check_leg_limits(specs.iter().map(FareClass::leg_settings).sum())
}

fn new_entry(
    map: &SeatMap,
    specs: &[FareClass],
    name: &str,
    zone: &str,
) -> Result<FareClass, Refusal> {
    let dearest = specs.iter().map(|spec| spec.rank.saturating_add(1)).max().unwrap_or(1);
    let rank = specs.iter().find(|spec| spec.name == name).map_or(dearest, |spec| spec.rank);
    let new = FareClass { name: name.into(), zone: zone.into(), rank, ..FareClass::default() };
    if specs.iter().any(|spec| overlap(spec, &new)) {
        return Err(stored_wording::class_entries_overlap(name, zone));
    }
    if specs.len() >= MAX_CLASSES {
        return Err(stored_wording::too_many_classes());
    }
    if specs.len() >= map.classes.len() {
        check_room_for_classes(map, specs.len() + 1)?;
    }
    Ok(new)
}

/// Refuses this many entries of fare classes if the waitlist is too long for them.
fn check_room_for_classes(map: &SeatMap, entries: usize) -> Result<(), Refusal> {
    if entries * map.waiting_legs() <= MAX_WAITLIST_WORK {
        return Ok(());
    }
    Err(stored_wording::waitlist_too_long_for_class(map.waitlist().len()))
}

fn changed(map: &SeatMap, mut spec: FareClass, update: &ClassUpdate) -> Result<FareClass, Refusal> {
    let last = map.terms.leg_count;
    if update.to_stop > last.into() {
        return Err(stored_wording::class_beyond_last_stop(last, update.to_stop));
    }
    match update.closed {
        Some(closed) if !update.names_legs() => {
            spec.closed = closed;
            spec.closed_legs = Vec::new();
        }
        Some(closed) if !(closed && spec.closed) => {
            let named = update.from_stop..update.to_stop;
            let is_closed = |&leg: &u16| {
                if named.contains(&u32::from(leg)) { closed } else { spec.is_closed_on(leg) }
            };
            spec.closed_legs = (0..last).filter(is_closed).map(u32::from).collect();
            spec.closed = false;
        }
        _ => {}
    }
    match update.limit {
        Some(limit) if update.names_legs() => {
            spec.leg_limits.extend((update.from_stop..update.to_stop).map(|leg| (leg, limit)));
            spec.leg_limits.retain(|_, limit| Some(*limit) != spec.limit);
        }
        None if !update.unlimited => {}
        limit => {
            spec.limit = limit;
            spec.leg_limits = BTreeMap::new();
        }
    }
    spec.rank = update.rank.unwrap_or(spec.rank);
    spec.nested = update.nested.unwrap_or(spec.nested);
    spec.opens_at_ms = update.opens_at_ms.unwrap_or(spec.opens_at_ms);
    spec.closes_at_ms = update.closes_at_ms.unwrap_or(spec.closes_at_ms);
    if spec.closes_at_ms != 0 && spec.closes_at_ms <= spec.opens_at_ms {
        return Err(stored_wording::class_closes_before_opening());
    }
    Ok(spec)
}

pub(crate) fn check_leg_limits(count: usize) -> Result<(), Refusal> {
    if count <= MAX_LEG_LIMITS {
        return Ok(());
    }
    Err(stored_wording::too_many_leg_limits(count))
}
