//! Commands that say which meaning of seat names, zones and stops they were written against.

use std::sync::Arc;

use prost::Message as _;
use proto::pb;
use seatgrid_actors::seat_map::*;

use super::stops::route;
use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

fn trip() -> Trip {
    let mut trip = Trip::new(rows(["vip: 1A 1B", "main: 2A 2B 2C 2D"]));
    trip.settings.version = ClusterVersion::V6;
    trip
}

fn id_of(trip: &Trip) -> u64 {
    trip.map.trip().names_id()
}

fn with_zones(first: &str, second: &str, mapping: &[(&str, &str)]) -> CommandBody {
    let layout = vehicle(rows([format!("{first}: 1A 1B"), format!("{second}: 2A 2B 2C 2D")]));
    let mapping = mapping.iter().map(|&(old, new)| (old.into(), new.into()));
    edited(&layout, |update| update.zone_mapping = mapping.collect())
}

fn with_geometry(trip: &Trip, geometry: &pb::Geometry) -> CommandBody {
    let geometry = Geometry::new(geometry.encode_to_vec().into()).unwrap();
    let layout = Layout::clone(&trip.map.trip().layout).with_geometry(Some(geometry));
    update(|update| update.layout = Some(Arc::new(layout)))
}

#[test]
fn every_command_that_names_places_is_refused_after_a_stop_was_added() {
    let mut trip = trip();
    let booking = trip.book(hold("2A 2B"));
    let blocked = trip.ok(block("2C"));
    let seen = id_of(&trip);
    trip.ok(route("Essen@1 A@2 B@3 C@4"));
    let bodies = [
        hold_on("1A", 1, 2),
        hold("2"),
        swap(booking, "2A", "2D"),
        cancel(booking, "2B"),
        block("2A"),
        unblock(blocked, "2C"),
        best(1, Attributes::NONE),
        join(1, |_| ()),
        channel("floor=2"),
        class("saver", 1, |_| ()),
        capacity(20),
    ];
    for body in bodies {
        let version = trip.map.version();
        let guarded = body.clone().if_names(seen).unwrap();
        let mut command = trip.command(guarded);
        assert_eq!(trip.send(&command).unwrap_err().code(), "NAMES_CHANGED");
        assert_eq!(trip.map.version(), version);
        // The refusal has not used up the id.
        command.body = body.if_names(id_of(&trip)).unwrap();
        trip.send(&command).unwrap();
    }
    assert!(confirm(booking).if_names(seen).is_err(), "a confirm names no place");
}

#[test]
fn a_vanished_seat_is_reported_as_a_change_also_in_a_batch() {
    let mut trip = trip();
    let stale = hold("2D").if_names(id_of(&trip)).unwrap();
    trip.ok(vehicle(rows(["vip: 1A 1B"])));
    trip.refuses(stale.clone(), "NAMES_CHANGED");
    let parts = vec![trip.command(hold("1A")), trip.command(stale)];
    let refusal = trip.run(CommandBody::Batch(parts)).unwrap_err();
    assert!(matches!(refusal, Refusal::InBatch { place: 1, .. }), "{refusal:?}");
    assert_eq!((refusal.code(), trip.map.view().live().len()), ("NAMES_CHANGED", 0));
    assert!(refusal.to_string().ends_with("zones or stops have changed since it was read"));
}

#[test]
fn a_granted_hold_is_replayed_whatever_its_retry_requires() {
    let mut trip = trip();
    let seen = id_of(&trip);
    let mut command = trip.command(hold("1A").if_names(seen).unwrap());
    let first = trip.send(&command).unwrap();
    trip.ok(route("Essen@1 A@2 B@3 C@4"));
    for names_id in [seen, id_of(&trip), 0] {
        command.body = hold("1A").if_names(names_id).unwrap();
        assert_eq!(trip.send(&command), Ok(first.clone()));
        assert!(trip.status.replayed);
    }
}

#[test]
fn only_what_a_visitor_sees_changes_the_id() {
    let mut trip = trip();
    let drawn = |x, label: &str| pb::Geometry {
        x: vec![x; 6],
        y: vec![0; 6],
        row_labels: vec![label.into(), "2".into()],
        ..Default::default()
    };
    let renamed = edited(&route("A@1 Bonn@2 C@3"), |update| update.rename_stops = true);
    let updates = [
        (update(|update| update.title = Some("U".into())), false),
        (route("A@5 B@6 C@7"), false),
        (capacity(30), false),
        (rules(|rules, _| rules.max_seats_per_hold = 3), false),
        (with_geometry(&trip, &drawn(1, "1")), true),
        (with_geometry(&trip, &drawn(9, "1")), false),
        (with_geometry(&trip, &drawn(9, "I")), true),
        (renamed, true),
        (with_zones("premium", "main", &[("vip", "premium")]), true),
        (vehicle(rows(["premium: 1A", "main: 1B 2A 2B 2C 2D"])), true),
        (vehicle(rows(["premium: 1A/a", "main: 1B 2A 2B 2C 2D"])), true),
    ];
    for (index, (body, changes)) in updates.into_iter().enumerate() {
        let seen = id_of(&trip);
        trip.ok(body);
        assert_eq!(id_of(&trip) != seen, changes, "update {index}");
        assert!(trip.map.map_names(seen).is_some(), "update {index}");
    }
}

#[test]
fn a_reopened_trip_keeps_its_id_but_not_the_earlier_ones() {
    let mut trip = trip();
    let first = id_of(&trip);
    trip.ok(route("A@1 C@2"));
    let second = id_of(&trip);
    trip.reopen(false);
    trip.refuses(hold("1A").if_names(first).unwrap(), "NAMES_CHANGED");
    trip.ok(hold("1A").if_names(second).unwrap());
    assert_eq!(trip.map.map_names(first), None);
}

#[test]
fn earlier_names_follow_the_mappings_of_all_updates() {
    let mut trip = trip();
    let seen = id_of(&trip);
    trip.ok(route("Essen@1 A@2 B@3 C@4"));
    trip.ok(with_zones("premium", "main", &[("vip", "premium")]));
    trip.ok(route("Essen@1 A@2 C@4"));
    // The name `vip` passes to another zone.
    trip.ok(with_zones("premium", "vip", &[("main", "vip")]));
    let NameMapping { stops, zones, .. } = trip.map.map_names(seen).unwrap();
    assert_eq!(stops, [Some(1), None, Some(2)]);
    let zones = Vec::from_iter(zones.iter().map(|(old, new)| format!("{old}={new}")));
    assert_eq!(zones, ["floor=floor", "main=vip", "vip=premium"]);
}

/// Log entries and callers store ids.
#[test]
fn an_id_never_changes() {
    assert_eq!(format!("{:016x}", id_of(&trip())), "c0d50e8d140a3500");
}

#[test]
fn bare_legs_are_refused_once_an_index_has_passed_to_another_stop() {
    let mut trip = trip();
    trip.settings.version = ClusterVersion::V8;
    let granted = trip.command(hold_on("1A", 1, 2));
    let first = trip.send(&granted);
    trip.ok(route("Essen@1 A@2 B@3 C@4"));
    assert_eq!(trip.send(&granted), first);
    let legs = Span::Legs(legs(1, 2));
    let stock = Stock::Seats(Seats::Names(["2A".into()].into_iter().collect()));
    let bodies = [
        hold_on("1B", 1, 2),
        hold_on("1", 1, 2),
        CommandBody::Block(Block { stock, legs, note: Note::default() }),
        join(1, |join| join.request.legs = legs),
        class("saver", 1, |class| (class.from_stop, class.to_stop) = (1, 2)),
    ];
    for body in bodies {
        let mut command = trip.command(body.clone());
        assert_eq!(trip.send(&command).unwrap_err().code(), "NAMES_CHANGED");
        command.body = body.if_names(id_of(&trip)).unwrap();
        trip.send(&command).unwrap();
    }
    let mut stops = Conditions::default();
    stops.from_stop = "B".into();
    trip.refuses(hold_on("1", 2, 3).with_conditions(stops.clone()).unwrap(), "NAMES_CHANGED");
    stops.to_stop = "C".into();
    trip.ok(hold_on("1", 2, 3).with_conditions(stops).unwrap());
    trip.ok(hold("1"));

    // Entries of the previous version replay as they ran.
    trip.settings.version = ClusterVersion::V7;
    trip.ok(hold_on("1", 0, 1));
}

#[test]
fn bare_legs_are_accepted_while_each_index_keeps_its_stop() {
    let mut trip = trip();
    trip.settings.version = ClusterVersion::V8;
    for stops in ["A@1 B@2 C@3 D@4", "A@1 B@2"] {
        trip.ok(route(stops));
        trip.ok(hold_on("1", 0, 1));
    }
    trip.ok(route("A@1 B@2 Z@3"));
    trip.refuses(hold_on("1", 1, 2), "NAMES_CHANGED");
}
