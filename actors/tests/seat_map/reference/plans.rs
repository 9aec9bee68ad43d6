//! Updates with loops, renamed or reordered stops and renamed or merged zones. The model cannot
//! predict them, so they are checked against their own plans and against the feed.

use std::sync::Arc;

use proto::ids::{Legs, LogIndex, LogPosition, Timestamp};
use seatgrid_actors::seat_map::*;

use super::commands::{START_MS, Setting, Step, command_id};
use super::consumer::{Consumer, names};
use super::{consume, expired, replay};
use crate::store::Store;

pub(crate) fn run(setting: &Setting, steps: &[(Step, u64)]) {
    let (mut at, position) =
        (Timestamp::from_unix_ms(START_MS), |index| LogPosition::new(LogIndex::new(index), 3));
    let mut map = SeatMap::open(at, position(1), command_id(0), &Arc::new(setting.open())).unwrap();
    let (store, mut consumer, mut sent) =
        (Arc::<Store>::default(), Consumer::default(), Vec::new());
    map.configure(ClusterVersion::V4.into());
    consume(&mut consumer, &mut map, |_| ());
    map.spill_to(store.clone());
    for (index, (step, bits)) in (2..).zip(steps) {
        // Short pauses leave more holds to be moved.
        at = at.plus_ms(step.after_ms % 3_000);
        let (pos, mut command) =
            (position(index), step.command(index, &map, &sent, ClusterVersion::V4));
        let (before, mut plan) = (expired(&map, at, pos), None);
        if let CommandBody::Manage(manage) = &mut command.body
            && let Manage::Update(update) = &mut **manage
            && sent.iter().all(|earlier| earlier.id != command.id)
        {
            vary(update, map.layout(), *bits);
            plan = before.preview(update).ok().map(|plan| (plan, update.force));
            update.if_plan = plan.as_ref().and_then(|(plan, _)| plan.plan_id);
        }
        let mut twin = store.restored(&map);
        twin.configure(ClusterVersion::V4.into());
        let outcome = consume(&mut consumer, &mut map, |map| map.apply(at, pos, &command));
        assert_eq!(
            (&replay(&mut twin, at, pos, &command), twin.digest()),
            (&outcome, map.digest())
        );
        invariants::check(&map).unwrap();
        if map.is_removed() {
            break;
        }
        consumer.assert_equals(&map);
        if let Some((plan, force)) = plan {
            let loses = plan.moves.iter().any(|one| one.to.is_err())
                || plan.allocations.iter().any(AllocationChange::shrinks);
            assert_eq!(outcome.is_ok(), force || !loses, "{outcome:?}");
            if outcome.is_ok() {
                assert_follows(&plan, &before, &map);
            }
        }
        sent.push(command);
    }
}

fn vary(update: &mut Update, old: &Layout, mut bits: u64) {
    let mut below = |end: u64| {
        let drawn = bits % end;
        bits /= end;
        drawn as usize
    };
    if let Some(layout) = &mut update.layout {
        let mut spec = layout.spec().clone();
        for zone in spec.zones.iter_mut().filter(|_| below(4) == 0) {
            zone.name = zone.name.to_uppercase().into();
        }
        let kind = ZoneKind::GeneralAdmission { capacity: 3 };
        spec.zones.insert(3, ZoneSpec { name: "lawn".into(), kind });
        let (from, to) = (&old.zones()[below(3)], &spec.zones[below(4)]);
        if (from.kind == ZoneKind::Numbered) == (to.kind == ZoneKind::Numbered) {
            update.zone_mapping.insert(from.name.to_string(), to.name.to_string());
        }
        *layout = Arc::new(Layout::new(spec).unwrap());
    }
    if let Some(stops) = &mut update.stops {
        stops.swap(1, below(4));
    }
    for stop in update.stops.iter_mut().flatten() {
        let mut details = StopDetails::default();
        details.id = stop.name.to_string();
        match below(8) {
            0 => stop.name = "renamed".into(),
            1 => (stop.name, details.id) = ("stop 0".into(), String::new()),
            2 => details.expected_departure_ms = START_MS + 7,
            _ => {}
        }
        update.stop_details.push(details);
    }
}

/// Everything that the plan does not list is unchanged.
fn assert_follows(plan: &UpdatePreview<'_>, before: &SeatMap, after: &SeatMap) {
    for old in before.view().live() {
        let new = after.view().hold(old.id).unwrap();
        match plan.moves.iter().find(|one| one.from.hold.id == old.id).map(|one| &one.to) {
            Some(Err(_)) => {
                assert_eq!(new.state.class(), None);
                continue;
            }
            Some(Ok(places)) => assert_eq!(new.places, *places),
            None => {
                let renamed = |name: &String| plan.zone_mapping.get(name).unwrap_or(name).clone();
                let kept = Vec::from_iter(names(before.layout(), &old.places).iter().map(renamed));
                assert_eq!(names(after.layout(), &new.places), kept);
            }
        }
        let is_listed = plan.allocations.iter().any(|one| one.block == Some(old.id));
        assert_eq!((new.state, new.places.count() != old.places.count()), (old.state, is_listed));
        let is_retimed =
            old.state != HoldState::Blocked && times(before, old.legs) != times(after, new.legs);
        assert_eq!(plan.retimings.iter().any(|one| one.hold == old.id), is_retimed);
    }
    for (old, _) in before.channels() {
        let new = after.channels().map(|(new, _)| new).find(|new| new.name == old.name);
        match plan.allocations.iter().find(|one| one.channel == old.name) {
            Some(one) => {
                assert_eq!(new.map_or(0, |new| new.quota + new.seats.len() as u32), one.new_places)
            }
            None => assert_eq!(new, Some(old)),
        }
    }
}

/// Generated stops have only departure times.
fn times(map: &SeatMap, legs: Legs) -> [u64; 2] {
    [legs.from(), legs.to()].map(usize::from).map(|stop| {
        match map.trip_details().stop(stop).expected_departure_ms {
            0 => map.trip().stops[stop].departs_at.unwrap().as_unix_ms(),
            expected => expected,
        }
    })
}
