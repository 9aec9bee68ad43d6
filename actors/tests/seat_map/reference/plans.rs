//! Updates with loops, renamed or reordered stops and renamed or merged zones. The model cannot
//! predict them, so they are checked against their own plans and against the feed.

use std::sync::Arc;

use proto::ids::{LogIndex, LogPosition, Timestamp};
use seatgrid_actors::seat_map::*;

use super::commands::{START_MS, Setting, Step, command_id};
use super::consumer::Consumer;
use super::{consume, expired, replay};
use crate::bookings;
use crate::plan_check::{assert_follows, is_refused};
use crate::promises;
use crate::store::Store;
use crate::venue::commands::{new_block, other_zone, stop_patch};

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
            if version >= gate::DISPLACEMENT {
                vary_occupants(update, &before, bits.reverse_bits().rotate_right(17));
            }
            plan = before.preview(update).ok();
            update.if_plan = plan.as_ref().and_then(|plan| plan.plan_id);
        }
        let _report = bookings::Report { before: &before, command: &command };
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
        if version >= gate::DISPLACEMENT {
            promises::assert_kept(&before, &command.body, &map);
        }
        if let (Some(plan), Some(Manage::Update(update))) = (plan, command.body.manage()) {
            assert_eq!(outcome.is_err(), is_refused(&plan, update), "{outcome:?}");
            if outcome.is_ok() {
                assert_follows(&plan, update, [&before, &map]);
            }
        }
        sent.push(command.clone());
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

/// Adds the consent and the changes of cluster version 8.
fn vary_occupants(update: &mut Update, map: &SeatMap, bits: u64) {
    let field = |index: u32| (bits >> (4 * index) & 15) as usize;
    update.displace = field(0) < 8;
    if field(1) < 3 {
        update.block = Some(new_block(&format!("S{}", field(2) % 10)));
    }
    let blocks = map.view().live().into_iter().filter(|it| it.state == HoldState::Blocked);
    update.unblock.extend(blocks.map(|it| it.id).nth(field(3)));
    let zone = ["main", "floor", "first"].get(field(4));
    update.other_zones.extend(zone.map(|zone| other_zone("", zone)));
    if update.stops.is_none() && field(5) < 4 {
        let name = &map.trip().stops[field(5) % 2].name;
        update.stop_patches.push(stop_patch(name, |patch| match field(6) % 3 {
            0 => patch.boarding = Some(false),
            1 => patch.alighting = Some(false),
            _ => patch.expected_departure_ms = Some(START_MS + field(7) as u64 * 10_000),
        }));
    }
}

pub(crate) fn vary_progress(update: &mut Update, bits: u64) {
    update.shorten_rides = bits & 1 == 1;
    update.keep_past_departures = bits & 2 == 2;
    update.departed_stops = Some((bits >> 2 & 7) as u32).filter(|&count| count <= 3);
}
