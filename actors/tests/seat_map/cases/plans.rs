//! What updates keep and list under cluster version 5, and that version 4 replays as before.

use std::sync::Arc;

use prost::Message as _;
use proto::ids::HoldId;
use proto::pb;
use seatgrid_actors::feed::record_changes;
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use super::vehicle_swaps::mapped;
use crate::layouts::rows;
use crate::plan_check::{assert_follows, classes, is_refused};
use crate::venue::commands::*;

const V4: ClusterVersion = ClusterVersion::V4;
const V5: ClusterVersion = ClusterVersion::V5;

fn trip(version: ClusterVersion, layout: &[&str]) -> Trip {
    let mut trip = Trip::new(rows(layout));
    trip.settings.version = version;
    trip
}

fn route(names: &str) -> CommandBody {
    update(|update| update.stops = Some(stops(names)))
}

/// Seats whose names begin with the same capital letter form a unit.
fn with_units(layout: &[&str]) -> CommandBody {
    let spec = rows(layout);
    let unit =
        |seat: &SeatSpec| seat.name.bytes().find(u8::is_ascii_uppercase).map_or(0, u32::from);
    let units = spec.seats.iter().map(unit).collect();
    vehicle_with_units(spec, units)
}

fn selling_whole_units(layout: &[&str]) -> Trip {
    let mut trip = trip(V5, layout);
    trip.ok(with_units(layout));
    trip.ok(rules(|_, policy| policy.whole_units = true));
    trip
}

/// Applies exactly the update's plan, and returns whether that needed force.
#[track_caller]
pub(crate) fn apply(trip: &mut Trip, body: &CommandBody) -> bool {
    let Some(Manage::Update(update)) = body.manage() else { panic!("not an update") };
    let mut before = trip.map.clone();
    before.configure(trip.settings);
    let plan = before.preview(update).unwrap();
    let force = is_refused(&plan, update);
    if force {
        trip.refuses(body.clone(), "BOOKINGS_AFFECTED");
    }
    let (moved, ended) = trip.manage(edited(body, |it| {
        it.force = force;
        it.if_plan = plan.plan_id;
    }));
    assert_eq!((moved + ended) as usize, plan.moves.len());
    assert_follows(&plan, update, [&before, &trip.map]);
    force
}

#[test]
fn a_new_leg_gets_the_limit_of_the_one_that_it_replaces() {
    for (version, leg, names, expected) in [
        (V5, 1, "ABD", &[5, 0][..]),
        (V5, 1, "ABDE", &[5, 0, 0]),
        (V5, 0, "ZBC", &[0, 5]),
        (V5, 1, "ABCD", &[5, 0, 5]),
        (V5, 1, "ACB", &[5, 0]),
        (V5, 1, "XY", &[0]),
        (V4, 1, "ABD", &[5, 5]),
    ] {
        let mut trip = trip(version, &["a"]);
        trip.ok(class("saver", 5, |_| ()));
        trip.ok(class("saver", 0, |new| {
            new.from_stop = leg;
            new.to_stop = leg + 1;
        }));
        assert!(!apply(&mut trip, &route(names)));
        let saver = classes(&trip.map).remove(0);
        let limits = (0..trip.map.trip().leg_count()).filter_map(|leg| saver.limit_on(leg));
        assert_eq!(Vec::from_iter(limits), expected, "{names}");
    }
}

#[test]
fn a_class_ends_with_its_zone_only_by_force() {
    for version in [V4, V5] {
        let mut trip = trip(version, &["second: a", "first: b"]);
        let swap = vehicle(rows(["second: a", "business: x y"]));
        let outdated = trip.preview(&swap).plan_id;
        trip.ok(class("saver", 1, |new| new.zone = "first".into()));
        assert_eq!(trip.preview(&swap).plan_id != outdated, version == V5);
        assert_eq!(apply(&mut trip, &swap), version == V5);
        assert_eq!(classes(&trip.map), []);
    }
}

#[test]
fn merging_zones_needs_force_if_a_limit_or_window_is_lost() {
    type Edit = fn(&mut ClassUpdate);
    let cases: [(Edit, bool); 3] = [
        (|_| (), false),
        (
            |new| {
                new.limit = None;
                new.unlimited = true;
            },
            true,
        ),
        (|new| new.closes_at_ms = Some(HOUR_MS), true),
    ];
    for (edit, force) in cases {
        let mut trip = trip(V5, &["one: a", "two: b"]);
        trip.ok(class("saver", 1, |new| new.zone = "one".into()));
        trip.ok(class("saver", 1, |new| {
            new.zone = "two".into();
            edit(new);
        }));
        assert_eq!(apply(&mut trip, &mapped(&vehicle(rows(["one: a b"])), "two", "one")), force);
    }
}

#[test]
fn owners_keep_the_seats_of_a_row_that_changes_its_zone() {
    let kept = ["b1 b2", "b4"];
    let moved = ["c1 c2", "c3"];
    for (version, names, is_labelled, keep_seats, expected) in [
        (V5, "AB", true, None, kept),
        (V5, "ABC", false, Some(true), kept),
        (V5, "AB", false, None, moved),
        (V5, "ABC", true, None, moved),
        (V5, "AB", true, Some(false), moved),
        (V4, "AB", true, None, moved),
    ] {
        let mut trip = trip(version, &["front: a1", "back: b1 b2 b3 b4", "back: c1 c2 c3"]);
        trip.ok(route(names));
        let booking = trip.book(hold("b1 b2"));
        let blocked = trip.ok(block("b3"));
        trip.ok(channel("b4"));
        let spec = rows(["front: a1", "front: b1/a b2 b3 b4", "back: c1 c2 c3 c4"]);
        let seat_labels = spec.seats.iter().map(|seat| seat.name[1..].to_owned()).collect();
        let labels = pb::Geometry { seat_labels, ..Default::default() };
        let swap = if is_labelled { hall(spec, &labels) } else { vehicle(spec) };
        assert!(!apply(&mut trip, &edited(&swap, |it| it.keep_seats = keep_seats)));
        let listed = trip.map.channels().next().unwrap().0.seats.join(" ");
        assert_eq!([trip.places(booking), listed], expected);
        assert_eq!(trip.places(blocked), "b3");
    }
}

#[test]
fn units_replace_units_and_others_get_open_seats_first() {
    for (layout, expected, listed, force) in [
        (&["P1 P2 _ P3 P4", "w x y z"][..], ["P1 P2 P3 P4", "w", "x"], 0, false),
        (&["P1 P2 P3 P4 P5", "Q1 Q2 Q3 Q4", "w x"], ["Q1 Q2 Q3 Q4", "w", "x"], 0, false),
        (&["P1 P2", "Q1 Q2", "w x y z"], ["P1 P2 Q1 Q2", "w", "x"], 0, false),
        (&["P1 P2 P3 P4 P5", "w x y z"], ["P1 P2 P3 P4", "w", "x"], 1, false),
        (&["P1 P2 P3 P4 P5", "Q1 Q2", "R1 R2"], ["P1 P2 P3 P4", "Q1", "Q2"], 1, false),
        (&["w x y z", "a b"], ["w x y z", "a", "b"], 1, true),
    ] {
        let mut trip = selling_whole_units(&["K1 K2 _ K3 K4", "a b"]);
        let parties = ["K1 K2 K3 K4", "a", "b"].map(|seats| trip.book(hold(seats)));
        let swap = with_units(layout);
        assert_eq!(trip.preview(&swap).units.len(), listed, "{layout:?}");
        assert_eq!(apply(&mut trip, &swap), force);
        assert_eq!(parties.map(|id| trip.places(id)), expected);
    }
}

#[test]
fn seats_of_the_same_name_are_given_up_if_the_units_are_elsewhere() {
    for (version, expected) in [(V5, ["a b", "K1"]), (V4, ["K1 K2", "a"])] {
        let mut trip = selling_whole_units(&["K1 K2", "a b"]);
        trip.settings.version = version;
        let parties = ["K1 K2", "a"].map(|seats| trip.book(hold(seats)));
        trip.ok(vehicle_with_units(rows(["K1 K2", "a b"]), vec![0, 0, 1, 1]));
        assert_eq!(parties.map(|id| trip.places(id)), expected);
    }
}

#[test]
fn parties_stay_whole_in_regrouped_units() {
    let mut trip = selling_whole_units(&["K1 K2", "L1 L2"]);
    let parties = ["K1 K2", "L1 L2"].map(|seats| trip.book(hold(seats)));
    assert!(!apply(&mut trip, &vehicle_with_units(rows(["K1 K2", "L1 L2"]), vec![1, 2, 1, 2])));
    assert_eq!(parties.map(|id| trip.places(id)), ["K1 L1", "K2 L2"]);
}

#[test]
fn a_block_reaches_a_replaced_terminus() {
    for (version, end) in [(V5, 3), (V4, 2)] {
        let mut trip = trip(version, &["a"]);
        trip.ok(route("ABCD"));
        let CommandBody::Block(whole) = block("a") else { unreachable!() };
        let blocked = trip.ok(CommandBody::Block(Block { legs: Span::Legs(legs(1, 3)), ..whole }));
        assert!(!apply(&mut trip, &route("ABCE")));
        assert_eq!(trip.get(blocked).legs, legs(1, end));
    }
}

/// A booking that is alone on the trip, and changes between the seats b and a at every stop.
fn split_booking(version: ClusterVersion, names: &str) -> (Trip, HoldId) {
    let mut trip = trip(version, &["a b"]);
    trip.ok(route(names));
    let taken = (0..names.len() as u16 - 1).zip(["a", "b"].iter().cycle());
    let others = Vec::from_iter(taken.map(|(leg, seat)| trip.ok(hold_on(seat, leg, leg + 1))));
    let booking = trip.book(split(1));
    for other in others {
        trip.ok(release(other));
    }
    (trip, booking)
}

#[test]
fn a_split_booking_is_reseated_if_it_loses_the_stop_of_its_change() {
    let mut closed = stops("ABC");
    let mut removed = stops("ABC").into_vec();
    closed[1].boarding = false;
    removed.remove(1);
    for new in [closed, removed.into()] {
        let change = update(|update| update.stops = Some(new));
        split_booking(V4, "ABC").0.refuses(change.clone(), "BOOKINGS_AFFECTED");
        let (mut trip, booking) = split_booking(V5, "ABC");
        assert_eq!(trip.preview(&change).retimings, []);
        assert!(!apply(&mut trip, &change));
        assert_eq!(
            (&*trip.places(booking), trip.get(booking).legs),
            ("b", trip.map.trip().whole())
        );
        trip.ok(swap(booking, "b", "a"));
        trip.ok(cancel(booking, ""));
        assert_eq!(trip.map.view().live(), []);
    }
    assert!(apply(&mut split_booking(V5, "ABC").0, &route("AB")), "its destination is gone");
}

#[test]
fn a_split_booking_keeps_the_changes_that_it_still_needs() {
    let (mut trip, booking) = split_booking(V5, "ABCDE");
    trip.book(hold_on("a", 2, 3));
    trip.book(hold_on("b", 3, 4));
    assert!(!apply(&mut trip, &route("ACDE")));
    let segments = trip.map.hold_details(booking).unwrap().segments;
    let rides = Vec::from_iter(segments.iter().map(|it| (trip.places(it.hold), it.legs)));
    assert_eq!(rides, [("b".to_owned(), legs(0, 2)), ("a".to_owned(), legs(2, 3))]);
    trip.ok(cancel(booking, ""));
    assert_eq!(trip.map.view().live().len(), 2);
}

#[test]
fn segments_on_one_seat_are_joined_without_a_cancellation() {
    use ChangeKind::*;
    let (mut trip, booking) = split_booking(V5, "ABC");
    let swap = trip.command(vehicle(rows(["s7"])));
    let mut copy = trip.map.clone();
    assert!(!apply(&mut trip, &swap.body));
    let HoldDetails { hold, segments, .. } = trip.map.hold_details(booking).unwrap();
    assert_eq!((hold.legs, segments), (legs(0, 2), Vec::new()));
    copy.configure(trip.settings);
    let (_, changes) =
        record_changes(&mut copy, |map| map.apply(map.clock(), trip.map.position(), &swap));
    let kinds = Vec::from_iter(changes.iter().map(|change| change.kind));
    assert_eq!(kinds, [SwappedOut, SwappedOut, Updated, SwappedIn]);
}

#[test]
fn a_larger_layout_drops_waiting_parties_only_by_force() {
    let row = |row| (0..100).map(|seat| format!("{row}-{seat} ")).collect::<String>();
    let swap = vehicle(rows((0..200).map(row)));
    let room = limits::MAX_WAITLIST_WORK / 20_004;
    let mut trip = trip(V4, &["a"]);
    trip.book(hold("a"));
    for number in 0..room + 2 {
        let command = trip.command(join(number as u64, |_| ()));
        trip.apply(&command).unwrap();
    }
    trip.ok(CommandBody::Freeze);
    assert_eq!(trip.preview(&swap).shrunk(), 0);
    trip.settings.version = V5;
    assert_eq!(trip.preview(&swap).shrunk(), 2);
    assert!(apply(&mut trip, &swap));
    assert_eq!(trip.map.waitlist().len(), room);
}

#[test]
fn offers_and_parties_that_can_no_longer_be_served_are_listed() {
    let mut trip = trip(V5, &["a b"]);
    trip.book(hold("a b"));
    trip.ok(join(1, |join| join.request.legs = Span::Legs(legs(0, 1))));
    trip.ok(join(2, |join| join.request.quantity = 2));
    trip.ok(join(3, |_| ()));
    trip.ok(join(4, |_| ()));
    let change = edited(&vehicle(rows(["a b c"])), |update| {
        update.stops = Some(stops("AC"));
        update.rules.insert(Default::default()).0.max_seats_per_hold = 1;
    });
    let reasons = Vec::from_iter(trip.preview(&change).waitlist.iter().map(|one| one.drop_reason));
    let stop = "it can no longer board or alight at its stop";
    let rules = "the sale rules no longer allow its request";
    assert_eq!(reasons, [Some(stop), Some(rules), None]);
    assert!(!apply(&mut trip, &change));
}

/// Sections of four seats that are named after their position, as in a seat list with long labels.
/// Each is a zone whose name begins with `prefix`.
fn sections(prefix: &str, sides: &[&str]) -> CommandBody {
    let row = |n: usize| format!("{prefix}{}: S{n}-A-1 S{n}-A-2 S{n}-A-3 S{n}-A-4", sides[n - 1]);
    let mut spec = rows((1..=sides.len()).map(row));
    let mut geometry = pb::Geometry::default();
    for (index, seat) in (0_u8..).zip(&mut spec.seats) {
        seat.deck = index / 4;
        geometry.seat_labels.push((index % 4 + 1).to_string());
    }
    for side in sides {
        let label = format!("Grand balcony on the {side} side");
        geometry.sections.push(pb::Section { label, outline: Vec::new() });
        geometry.row_labels.push("A".into());
    }
    hall(spec, &geometry)
}

fn hall(spec: LayoutSpec, geometry: &pb::Geometry) -> CommandBody {
    let geometry = Geometry::new(geometry.encode_to_vec().into()).ok();
    update(|it| it.layout = Some(Arc::new(Layout::new(spec).unwrap().with_geometry(geometry))))
}

#[test]
fn owners_follow_their_section_when_its_seat_names_pass_to_another() {
    let mut trip = trip(V5, &["a"]);
    trip.ok(sections("old ", &["northern", "southern"]));
    let expired = trip.ok(hold_for("ann", "S2-A-4", Span::Whole, 1_000));
    trip.now_ms = 2_000;
    let owners = [trip.book(hold("S2-A-1")), trip.ok(block("S2-A-2"))];
    trip.ok(channel("S2-A-3"));
    trip.ok(class("saver", 1, |new| new.zone = "old southern".into()));
    assert!(!apply(&mut trip, &sections("new ", &["southern", "northern"])));
    assert_eq!(owners.map(|id| trip.places(id)), ["S1-A-1", "S1-A-2"]);
    assert_eq!(trip.map.channels().next().unwrap().0.seats, ["S1-A-3"]);
    assert_eq!(classes(&trip.map)[0].zone, "new southern");
    trip.refuses(reacquire(expired), "HOLD_LOST");
}
