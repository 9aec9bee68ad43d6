//! No hold, offer or late confirm takes a fare class over its limit on any leg, and a closed class
//! gets no new hold. Only `SetClass` and `SetClasses` change classes, and do so atomically.
//!
//! The classes are tracked from the commands, and their sales are recounted from the holds. The
//! workload keeps its zones and gives each class one entry. It does change stops, and then the
//! limits and closures of single legs are taken from the seat map.

use std::collections::BTreeMap;

use actors::feed::FeedChange;
use actors::ids::{Legs, TripId};
use actors::seat_map::{ChangeKind, ClassUpdate, FareClass, Manage, Places, SeatMap};

use super::grants::{Decision, GrantRule};

/// The classes of a trip by name.
type Classes = BTreeMap<String, FareClass>;

#[derive(Default)]
pub(super) struct ClassLimits {
    trips: BTreeMap<TripId, Classes>,
}

impl GrantRule for ClassLimits {
    const NAME: &str = "class_limits";
    const DEMANDS: &str =
        "no grant exceeds the limit of a fare class on any leg, and classes survive updates";

    fn check(&mut self, decision: &Decision<'_>) -> Result<(), String> {
        let Decision { trip, command, outcome, map, ref grants } = *decision;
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
        let mut grants = grants.iter().filter(|it| adds(it.change.kind));
        // A pin reports a late confirm as a new hold, and closures do not apply to that.
        let is_step = matches!(command.body.manage(), Some(Manage::Bundle(_)));
        let mut holds = grants.clone().filter(|it| it.change.kind == ChangeKind::Held && !is_step);
        holds.try_for_each(|grant| check_open(classes, grant))?;
        kept.and_then(|()| grants.try_for_each(|grant| check(classes, map, grant)))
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

fn check_open(classes: &Classes, grant: &FeedChange) -> Result<(), String> {
    match (classes.get(&grant.options.fare_class), grant.change.legs) {
        (Some(own), Some(legs)) if (legs.from()..legs.to()).any(|leg| own.is_closed_on(leg)) => {
            Err(format!("class {} is closed, but got a hold on legs {legs}", own.name))
        }
        _ => Ok(()),
    }
}

/// Checks the class of a grant on each of its legs. A nested class shares one limit with the
/// cheaper ones, and so does each dearer class.
fn check(classes: &Classes, map: &SeatMap, grant: &FeedChange) -> Result<(), String> {
    let (Some(own), Some(legs)) = (classes.get(&grant.options.fare_class), grant.change.legs)
    else {
        return Ok(());
    };
    let shares = |class: &&FareClass| {
        class.name == own.name || own.nested && class.nested && class.zone == own.zone
    };
    let mut nest = Vec::from_iter(classes.values().filter(shares));
    nest.sort_by_key(|class| class.rank);
    for leg in legs.from()..legs.to() {
        let mut limit = 0;
        let mut sold = 0;
        for class in &nest {
            let own_limit = class.leg_limits.get(&leg.into()).copied().or(class.limit);
            limit += u64::from(own_limit.unwrap_or(u32::MAX));
            sold += u64::from(count(map, class, leg));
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

/// The places that a class has held or booked on a leg.
fn count(map: &SeatMap, class: &FareClass, leg: u16) -> u32 {
    let view = map.view();
    let layout = map.layout();
    let is_in_zone = |places: &Places| {
        let zone = match places {
            Places::Seats(seats) => layout.seats()[seats[0].index()].zone,
            Places::Quantity { zone, .. } => *zone,
        };
        class.zone.is_empty() || *layout.zones()[zone.index()].name == class.zone
    };
    let holds = view.live().into_iter().filter(|hold| {
        (hold.legs.from()..hold.legs.to()).contains(&leg)
            && is_in_zone(&hold.places)
            && view.hold_options(hold.id).fare_class == class.name
    });
    holds.map(|hold| hold.places.count()).sum()
}
