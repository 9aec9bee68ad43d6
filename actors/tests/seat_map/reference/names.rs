//! Commands with `if_names`, checked against a twin that gets only those that should run.

use std::sync::Arc;

use proto::ids::{LogIndex, LogPosition, Timestamp};
use seatgrid_actors::seat_map::*;

use super::commands::{START_MS, Setting, Step, command_id};
use super::plans::vary;
use super::replay;
use crate::store::Store;

/// What a visitor sees. Generated layouts have no labels.
fn looks(open: &Open) -> String {
    let zones = open.layout.zones().iter().map(|it| (&it.name, it.kind == ZoneKind::Numbered));
    let stops = open.stops.iter().map(|stop| &stop.name);
    format!("{:?}", (Vec::from_iter(stops), Vec::from_iter(zones), open.layout.seats()))
}

pub(crate) fn run(setting: &Setting, steps: &[(Step, u64)]) {
    let version = ClusterVersion::V6;
    let position = |index| LogPosition::new(LogIndex::new(index), 3);
    let mut at = Timestamp::from_unix_ms(START_MS);
    let open = Arc::new(setting.open());
    let opened = || {
        let mut map = SeatMap::open(at, position(1), command_id(0), &open).unwrap();
        map.spill_to(Arc::<Store>::default());
        map.configure(version.into());
        map
    };
    let mut map = opened();
    let mut twin = opened();
    let mut definitions = vec![open];
    let mut sent = Vec::new();
    for (index, (step, bits)) in (2..).zip(steps) {
        at = at.plus_ms(step.after_ms % 3_000);
        let pos = position(index);
        let mut plain = step.command(index, &map, &sent, version);
        if let CommandBody::Manage(manage) = &mut plain.body
            && let Manage::Update(update) = &mut **manage
            && sent.iter().all(|earlier: &Command| earlier.id != plain.id)
        {
            vary(update, map.layout(), *bits);
        }
        let seen = definitions.iter().rev().nth((bits >> 60) as usize % 4).unwrap_or(map.trip());
        let guarded = plain.body.clone().if_names(seen.names_id()).ok();
        let is_stale = guarded.is_some()
            && looks(seen) != looks(map.trip())
            && !matches!(twin.check(at, &plain), Check::Known(..));
        let guarded = Command { id: plain.id, body: guarded.unwrap_or(plain.body.clone()) };
        let outcome = replay(&mut map, at, pos, &guarded);
        if is_stale {
            assert_eq!(outcome.unwrap_err().code(), "NAMES_CHANGED");
            twin.apply(at, pos, &Command { id: command_id(0), body: CommandBody::Expire }).unwrap();
        } else {
            assert_eq!(outcome, twin.apply(at, pos, &plain));
        }
        if map.is_removed() {
            break;
        }
        assert_eq!(map.digest(), twin.digest());
        assert!(definitions.iter().all(|old| map.map_names(old.names_id()).is_some()));
        if definitions.last().is_some_and(|last| !Arc::ptr_eq(last, map.trip())) {
            definitions.push(Arc::clone(map.trip()));
        }
        sent.push(plain);
    }
}
