//! No hold, offer or late confirm takes a fare class over its limit on any leg, and a closed class
//! gets no new hold. Only `SetClass` and `SetClasses` change classes, and do so atomically.
//!
//! The classes are tracked from the commands, and their sales are recounted from the holds. The
//! workload keeps its zones and gives each class one entry. It does change stops, and then the
//! limits and closures of single legs are taken from the seat map.
//!
//! An exchange counts from its hold on, also if it shares places. The places that it replaces count
//! as free only for that hold.

use std::collections::BTreeMap;

use actors::ids::{Legs, TripId};
use actors::seat_map::{
    ChangeKind, ClassUpdate, FareClass, HoldDetails, HoldFilter, Manage, Places, Replacement,
    SeatMap,
};

use super::bookings::covers;
use super::exchanges::{ends_of, is_unreported, places_ended};
use super::grants::{Decision, GrantRule};

/// The classes of a trip by name.
type Classes = BTreeMap<String, FareClass>;

/// Places that were granted in a class.
struct Sale<'a> {
    class: &'a str,
    legs: Legs,
    /// Whether closures apply. A pin reports a late confirm as a new hold, and they do not apply then.
    is_new_hold: bool,
}

#[derive(Default)]
pub(super) struct ClassLimits {
    trips: BTreeMap<TripId, Classes>,
}

impl GrantRule for ClassLimits {
    const NAME: &str = "class_limits";
    const DEMANDS: &str =
        "no grant exceeds the limit of a fare class on any leg, and classes survive updates";

    fn check(&mut self, decision: &Decision<'_>) -> Result<(), String> {
        let Decision { trip, command, outcome, map, ref grants, ref sharing } = *decision;
        let classes = self.trips.entry(trip.clone()).or_default();
        let kept = match command.body.manage().filter(|_| outcome.is_ok() && !map.was_replayed()) {
            Some(Manage::SetClass(update)) => {
                set(classes, update, map);
                compare(classes, map, false)
            }
            Some(Manage::SetClasses(all)) => {
                classes.retain(|_, _| !all.replace);
                all.changes.iter().for_each(|update| set(classes, update, map));
                compare(classes, map, false)
            }
            Some(Manage::Update(update)) => compare(classes, map, update.stops.is_some()),
            _ => Ok(()),
        };
        // The workload has one numbered zone, so a swap leaves all counts as they are.
        let adds = |kind| matches!(kind, ChangeKind::Held | ChangeKind::Reacquired);
        let is_step = matches!(command.body.manage(), Some(Manage::Bundle(_)));
        for grant in grants.iter().filter(|it| adds(it.change.kind)) {
            let Some((id, legs)) = grant.change.hold.zip(grant.change.legs) else { continue };
            let is_new_hold = grant.change.kind == ChangeKind::Held && !is_step;
            let options = map.view().hold_options(id);
            let replaced = if is_new_hold { ends_of(&options) } else { &[] };
            check(
                classes,
                map,
                &Sale { class: &grant.options.fare_class, legs, is_new_hold },
                replaced,
            )?;
        }
        if let Some(part) = sharing {
            let sale =
                Sale { class: &part.options.fare_class, legs: part.hold.legs, is_new_hold: true };
            check(classes, map, &sale, ends_of(&part.options))?;
        }
        kept
    }
}

fn set(classes: &mut Classes, update: &ClassUpdate, map: &SeatMap) {
    if update.remove {
        classes.remove(&update.name);
        return;
    }
    let class = classes.entry(update.name.clone()).or_default();
    class.name = update.name.clone();
    class.zone = update.zone.clone();
    match (update.limit, update.from_stop..update.to_stop) {
        (None, _) => {}
        (limit, legs) if legs.is_empty() => {
            class.limit = limit;
            class.leg_limits = [].into();
        }
        (Some(limit), legs) => class.leg_limits.extend(legs.map(|leg| (leg, limit))),
    }
    class.leg_limits.retain(|_, limit| Some(*limit) != class.limit);
    match (update.closed, update.from_stop..update.to_stop) {
        (None, _) => {}
        (Some(closed), legs) if legs.is_empty() => {
            class.closed = closed;
            class.closed_legs = vec![];
        }
        (Some(true), legs) => class.closed_legs.extend(legs.filter(|_| !class.closed)),
        (Some(false), legs) => {
            if std::mem::take(&mut class.closed) {
                class.closed_legs.extend(0..u32::from(map.trip().leg_count()));
            }
            class.closed_legs.retain(|leg| !legs.contains(leg));
        }
    }
    class.closed_legs.sort_unstable();
    class.closed_legs.dedup();
    class.rank = update.rank.unwrap_or(class.rank);
    class.nested = update.nested.unwrap_or(class.nested);
    class.opens_at_ms = update.opens_at_ms.unwrap_or(class.opens_at_ms);
}

/// Checks that the seat map has exactly these classes.
fn compare(classes: &mut Classes, map: &SeatMap, has_new_stops: bool) -> Result<(), String> {
    let first_leg = Legs::new(0, 1).expect("from is smaller than to");
    let statuses = map.fare_classes(map.clock(), first_leg).into_iter();
    let found: Classes = statuses.map(|it| (it.class.name.clone(), it.class.clone())).collect();
    for (name, class) in classes.iter_mut().filter(|_| has_new_stops) {
        class.leg_limits = found.get(name).map(|it| it.leg_limits.clone()).unwrap_or_default();
        class.closed_legs = found.get(name).map(|it| it.closed_legs.clone()).unwrap_or_default();
    }
    if found == *classes { Ok(()) } else { Err(format!("classes are {found:?}, not {classes:?}")) }
}

/// Checks the class of a grant on each of its legs. A nested class shares one limit with the
/// cheaper ones, and so does each dearer class.
fn check(
    classes: &Classes,
    map: &SeatMap,
    sale: &Sale<'_>,
    replaced: &[Replacement],
) -> Result<(), String> {
    let Sale { class, legs, is_new_hold } = *sale;
    let Some(own) = classes.get(class) else { return Ok(()) };
    if is_new_hold && (legs.from()..legs.to()).any(|leg| own.is_closed_on(leg)) {
        return Err(format!("class {} is closed, but got a hold on legs {legs}", own.name));
    }
    let shares = |class: &&FareClass| {
        class.name == own.name || own.nested && class.nested && class.zone == own.zone
    };
    let mut nest = Vec::from_iter(classes.values().filter(shares));
    nest.sort_by_key(|class| class.rank);
    let holds = map.list_holds(&HoldFilter::default(), usize::MAX);
    for leg in legs.from()..legs.to() {
        let mut limit = 0;
        let mut sold = 0;
        for class in &nest {
            let own_limit = class.leg_limits.get(&leg.into()).copied().or(class.limit);
            limit += u64::from(own_limit.unwrap_or(u32::MAX));
            sold += u64::from(count(map, &holds, class, leg, replaced));
            if class.rank >= own.rank && sold > limit {
                let name = &own.name;
                let of = &class.name;
                return Err(format!(
                    "a grant in {name} puts {of} at {sold} of {limit} on leg {leg}"
                ));
            }
        }
    }
    Ok(())
}

/// The places that a class has held or booked on a leg, without the replaced ones.
fn count(
    map: &SeatMap,
    holds: &[HoldDetails<'_>],
    class: &FareClass,
    leg: u16,
    replaced: &[Replacement],
) -> u32 {
    let layout = map.layout();
    let is_in_zone = |places: &Places| {
        let zone = match places {
            Places::Seats(seats) => layout.seats()[seats[0].index()].zone,
            Places::Quantity { zone, .. } => *zone,
        };
        class.zone.is_empty() || *layout.zones()[zone.index()].name == class.zone
    };
    let mut count = 0;
    for HoldDetails { hold, options, .. } in holds {
        let has_places = !options.is_unseated() || is_unreported(options);
        let is_of_class = options.fare_class == class.name && covers(hold.legs, leg);
        if has_places && is_of_class && is_in_zone(&hold.places) {
            let booking = options.split_of().unwrap_or(hold.id);
            let end = replaced.iter().find(|end| end.hold == booking.as_bytes());
            let places = hold.places.count();
            count += places - end.map_or(0, |end| places_ended(end, places));
        }
    }
    count
}
