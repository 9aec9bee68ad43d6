//! Updates with loops, renamed or reordered stops and renamed or merged zones. The model cannot
//! predict them, so they are checked against their own plans and against the feed.

use std::sync::Arc;

use proto::ids::{LogIndex, LogPosition, Timestamp};
use seatgrid_actors::seat_map::*;

use super::commands::{START_MS, Setting, Step, command_id};
use super::consumer::Consumer;
use super::{consume, expired, replay};
use crate::plan_check::{assert_follows, needs_force};
use crate::store::Store;

pub(crate) fn run(setting: &Setting, steps: &[(Step, u64)], version: ClusterVersion) {
    let mut at = Timestamp::from_unix_ms(START_MS);
    let position = |index| LogPosition::new(LogIndex::new(index), 3);
    let mut map = SeatMap::open(at, position(1), command_id(0), &Arc::new(setting.open())).unwrap();
    let store = Arc::<Store>::default();
    let mut consumer = Consumer::default();
    let mut sent = Vec::new();
    map.configure(version.into());
    consume(&mut consumer, &mut map, |_| ());
    map.spill_to(store.clone());
    for (index, (step, bits)) in (2..).zip(steps) {
        // Short pauses leave more holds to be moved.
        at = at.plus_ms(step.after_ms % 3_000);
        let pos = position(index);
        let mut command = step.command(index, &map, &sent, version);
        let before = expired(&map, at, pos);
        let mut plan = None;
        if let CommandBody::Manage(manage) = &mut command.body
            && let Manage::Update(update) = &mut **manage
            && sent.iter().all(|earlier| earlier.id != command.id)
        {
            vary(update, map.layout(), *bits);
            if version >= ClusterVersion::V5 {
                update.keep_seats = [None, Some(false), Some(true)][(bits >> 56) as usize % 3];
            }
            if version >= ClusterVersion::V7 {
                vary_progress(update, bits >> 48);
            }
            if version >= gate::LAYOUT_FILES && bits >> 47 & 1 == 1 {
                update.layout_file = update.layout.as_ref().map(|it| FileHash::of(&it.digest().0));
            }
            plan = before.preview(update).ok().map(|plan| (plan, update.force));
            update.if_plan = plan.as_ref().and_then(|(plan, _)| plan.plan_id);
        }
        let mut twin = store.restored(&map);
        twin.configure(version.into());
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
            assert_eq!(outcome.is_ok(), force || !needs_force(&plan), "{outcome:?}");
            if outcome.is_ok() {
                assert_follows(&plan, &before, &map);
            }
        }
        sent.push(command);
    }
}

pub(crate) fn vary(update: &mut Update, old: &Layout, mut bits: u64) {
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
        let from = &old.zones()[below(3)];
        let to = &spec.zones[below(4)];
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
            1 => {
                stop.name = "stop 0".into();
                details.id = String::new();
            }
            2 => details.expected_departure_ms = START_MS + 7,
            _ => {}
        }
        update.stop_details.push(details);
    }
}

pub(crate) fn vary_progress(update: &mut Update, bits: u64) {
    update.shorten_rides = bits & 1 == 1;
    update.keep_past_departures = bits & 2 == 2;
    update.departed_stops = Some((bits >> 2 & 7) as u32).filter(|&count| count <= 3);
}
