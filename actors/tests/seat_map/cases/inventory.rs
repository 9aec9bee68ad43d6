//! The refusals and limits of fare classes, selection rules, split seats and bundle parts. What
//! they grant is tested in `crate::inventory`.

use std::sync::Arc;

use proto::ids::{HoldId, TripId};
use seatgrid_actors::seat_map::limits::*;
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

#[track_caller]
fn rejection(trip: &mut Trip, body: CommandBody) -> Rejection {
    let Err(Refusal::Rejected(rejection)) = trip.run(body) else { panic!("not a rejection") };
    *rejection
}

fn long_route(leg_count: usize) -> CommandBody {
    let names: String = ('A'..).filter(|c| c.is_alphabetic()).take(leg_count + 1).collect();
    update(|update| update.stops = Some(stops(&names)))
}

/// A trip on which only one of the two seats is free on each leg, in turn.
fn alternating(leg_count: u16) -> Trip {
    let mut trip = Trip::new(rows(["A B"])).v4();
    trip.ok(long_route(leg_count.into()));
    for (leg, seat) in (0..leg_count).zip(["A", "B"].iter().cycle()) {
        trip.book(hold_on(seat, leg, leg + 1));
    }
    trip
}

#[test]
fn bad_class_updates_are_refused_with_their_cause() {
    type Edit = fn(&mut ClassUpdate);
    let mut trip = Trip::coach().v4();
    trip.ok(class("saver", 2, |_| ()));
    trip.ok(class("flex", 2, |new| new.zone = "main".into()));
    let cases: [(Edit, &str, &str); 12] = [
        (|new| new.name.clear(), "INVALID_ARGUMENT", "name: must not be empty"),
        (|new| new.name.push(' '), "INVALID_ARGUMENT", "end with a space"),
        (|new| new.name.push('\n'), "INVALID_ARGUMENT", "control characters"),
        (|new| new.name = "x".repeat(MAX_CLASS_NAME_BYTES + 1), "INVALID_ARGUMENT", "at most"),
        (|new| new.unlimited = true, "INVALID_ARGUMENT", "unlimited"),
        (|new| new.from_stop = 1, "INVALID_ARGUMENT", "must end after they begin"),
        (
            |new| {
                new.to_stop = 1;
                new.limit = None;
            },
            "INVALID_ARGUMENT",
            "need a limit",
        ),
        (|new| new.to_stop = 3, "INVALID_LEGS", "ends at stop 2"),
        (|new| new.zone = "main".into(), "INVALID_ARGUMENT", "one limit for all zones"),
        (|new| new.name = "flex".into(), "INVALID_ARGUMENT", "name the zone"),
        (
            |new| {
                new.name = "none".into();
                new.remove = true;
            },
            "UNKNOWN_CLASS",
            "no entry",
        ),
        (
            |new| {
                new.opens_at_ms = Some(5);
                new.closes_at_ms = Some(5);
            },
            "INVALID_ARGUMENT",
            "close before it opens",
        ),
    ];
    let version = trip.map.version();
    for (edit, code, cause) in cases {
        let command = trip.command(class("saver", 1, edit));
        let refusal = trip.apply(&command).unwrap_err();
        assert!(refusal.code() == code && format!("{refusal:?}").contains(cause), "{refusal:?}");
    }
    trip.refuses(class("saver", 1, |new| new.zone = "roof".into()), "UNKNOWN_ZONE");
    trip.refuses(in_class("none", hold("1A")), "UNKNOWN_CLASS");
    assert_eq!(trip.map.version(), version);
}

#[test]
fn entries_and_leg_limits_are_bounded() {
    let mut trip = Trip::new(rows(["A"])).v4();
    trip.ok(long_route(MAX_LEG_LIMITS / MAX_CLASSES * 2));
    let leg_count = trip.map.trip().leg_count().into();
    for number in 0..MAX_CLASSES {
        let to_stop = if number < MAX_CLASSES / 2 { leg_count } else { 0 };
        let command = trip.command(class(&format!("c{number}"), 1, |new| new.to_stop = to_stop));
        trip.apply(&command).unwrap();
    }
    trip.refuses(class("another", 1, |_| ()), "INVALID_TRIP");
    let on_one_leg = class("c200", 2, |new| new.to_stop = 1);
    trip.refuses(on_one_leg.clone(), "INVALID_TRIP");
    trip.ok(class("c0", 2, |_| ()));
    trip.ok(on_one_leg);
}

#[test]
fn new_stops_cannot_multiply_the_leg_limits_past_their_bound() {
    let mut trip = Trip::new(rows(["A"])).v4();
    let with_stops = |between: usize| {
        let inner: String = ('C'..).filter(|c| c.is_alphabetic()).take(between).collect();
        update(|update| update.stops = Some(stops(&format!("A{inner}B"))))
    };
    trip.ok(with_stops(0));
    for number in 0..MAX_CLASSES {
        let command = trip.command(class(&format!("c{number}"), 1, |new| new.to_stop = 1));
        trip.apply(&command).unwrap();
    }
    let most_legs = MAX_LEG_LIMITS / MAX_CLASSES;
    trip.refuses(with_stops(most_legs), "INVALID_TRIP");
    trip.ok(with_stops(most_legs - 1));
}

#[test]
fn a_closed_class_says_what_is_left_and_when_it_opens() {
    let mut trip = Trip::coach().v4();
    trip.ok(class("saver", 1, |_| ()));
    trip.ok(class("late", 5, |new| new.opens_at_ms = Some(9000)));
    trip.ok(class("standing", 5, |new| new.zone = "floor".into()));
    assert_eq!(rejection(&mut trip, cheapest(hold("1A 1B"))).retry_at_ms, 9000);
    trip.ok(class("flex", 5, |_| ()));
    for (name, cause, available, retry_at_ms) in [
        ("saver", "has only 1 left", 1, 0),
        ("late", "is not on sale yet", 0, 9000),
        ("standing", "is not sold in zone main", 0, 0),
    ] {
        let closed = rejection(&mut trip, in_class(name, hold("1A 1B")));
        assert_eq!(closed.message, format!("class {name} {cause}; the next open class is flex"));
        assert_eq!((closed.available, closed.retry_at_ms), (available, retry_at_ms));
    }
    let command = trip.command(cheapest(hold("1A")));
    for _ in 0..2 {
        trip.send(&command).unwrap();
        assert_eq!(trip.status.fare_class, "saver");
    }
}

#[test]
fn a_unit_is_small_and_in_one_zone() {
    let row: String = (0..=MAX_UNIT_SEATS).map(|seat| format!("s{seat} ")).collect();
    for (spec, cause) in [
        (rows(["a: A", "b: B"]), "the unit of seat A includes B of another zone"),
        (rows([row]), "the unit of seat s0 has more than 32 seats"),
    ] {
        let units = vec![1; spec.seats.len()];
        assert_eq!(Layout::new(spec).unwrap().with_units(units).unwrap_err().reason, cause);
    }
}

#[test]
fn selection_refusals_offer_the_nearest_choice_also_after_a_resize() {
    let mut trip = Trip::new(rows(["A B C D", "T U"])).v4();
    trip.ok(vehicle_with_units(rows(["A B C D", "T U"]), vec![0, 0, 0, 0, 1, 1]));
    trip.ok(selection_rules());
    trip.ok(capacity(5));
    assert_eq!(rejection(&mut trip, hold("U")).alternatives, ["T", "U"]);
    assert_eq!(rejection(&mut trip, hold("B")).alternatives, ["A"]);
}

#[test]
fn a_split_booking_has_a_bounded_number_of_segments() {
    let mut trip = alternating(MAX_SEGMENTS as u16);
    trip.refuses(best(1, Attributes::NONE), "INSUFFICIENT_STOCK");
    trip.ok(split(1));
    assert_eq!(trip.status.places.unwrap().segments.len(), MAX_SEGMENTS);
    alternating(MAX_SEGMENTS as u16 + 1).refuses(split(1), "INSUFFICIENT_STOCK");
}

#[test]
fn a_split_booking_counts_once_for_its_buyer() {
    let mut trip = alternating(2);
    trip.ok(rules(|rules, _| rules.max_seats_per_buyer = 4));
    trip.book(split(1));
    trip.ok(hold("1"));
    trip.refuses(hold("1"), "MAX_PER_BUYER_EXCEEDED");
}

#[test]
fn unsupported_combinations_get_a_typed_refusal() {
    let mut trip = alternating(2);
    let booking = trip.book(split(1));
    let part = trip.ok(with(hold("1"), as_part));
    let mut batch = |body| CommandBody::Batch(vec![trip.command(body)]);
    for body in [
        batch(split(1)),
        batch(with(hold("1"), as_part)),
        swap(booking, "B", "A"),
        cancel(booking, "B"),
        cancel(derived_id::of_segment(booking, 1), ""),
        confirm(part),
        join(1, |join| join.options.split_seats = true),
        join(2, |join| join.options.override_rules = true),
        join(3, |join| as_part(&mut join.options)),
        with(best(1, Attributes::NONE), |options| {
            options.split_seats = true;
            as_part(options);
        }),
    ] {
        let command = trip.command(body);
        assert_eq!(trip.apply(&command).unwrap_err().code(), "NOT_SUPPORTED", "{command:?}");
    }
}

#[test]
fn contradictory_options_name_their_field() {
    type Edit = fn(&mut HoldOptions);
    let cases: [(Edit, &str); 4] = [
        (
            |new| {
                new.fare_class = "saver".into();
                new.cheapest_class = true;
            },
            "cheapest_class",
        ),
        (|new| new.split_seats = true, "split_seats"),
        (|new| new.bundle = Some(Box::default()), "bundle"),
        (|new| new.bundle.get_or_insert_default().set_stage(BundleStage::Committed), "options"),
    ];
    for (edit, field) in cases {
        let mut options = HoldOptions::default();
        edit(&mut options);
        assert_eq!(hold("A").with_options(options).unwrap_err().field, field);
    }
}

#[test]
fn a_pinned_part_keeps_its_trip_until_it_is_decided() {
    let mut trip = Trip::coach().v4();
    let part = trip.ok(with(hold("1A"), as_part));
    trip.ok(step(part, BundleAction::Pin(None)));
    trip.now_ms = 10 * HOUR_MS;
    let cancel_trip = trip.command(Manage::CancelTrip.into());
    assert_eq!(trip.send(&cancel_trip).unwrap_err().code(), "PINNED");
    trip.refuses(Manage::Delete { archive: false, force: true }.into(), "PINNED");
    let other = BundleStep::new(part, TripId::new("other").unwrap(), BundleAction::Confirm);
    trip.refuses(Manage::Bundle(other).into(), "UNKNOWN_HOLD");
    trip.ok(step(part, BundleAction::Confirm));
    trip.send(&cancel_trip).unwrap();
    assert_eq!(trip.get(part).state, HoldState::Cancelled);
}

/// The commands of [`fixture`] that define the trip.
fn definitions(trip: &Trip) -> [(&'static str, CommandBody); 5] {
    let layout = Layout::ranked(rows(["A B", "T U"]), vec![2]).unwrap();
    let layout = Arc::new(layout.with_units(vec![0, 0, 300, 300]).unwrap());
    let open = Arc::new(Open { layout: layout.clone(), ..Open::clone(trip.map.trip()) });
    let saver = class("saver", 3, |new| {
        new.zone = "main".into();
        new.from_stop = 1;
        new.to_stop = 2;
        new.rank = Some(4);
        new.nested = Some(true);
        new.opens_at_ms = Some(5);
        new.closes_at_ms = Some(HOUR_MS);
    });
    [
        ("open-units", CommandBody::Open(open)),
        ("update-units", update(|update| update.layout = Some(layout))),
        ("update-selection", selection_rules()),
        ("class", saver),
        (
            "class-unlimited",
            class("flex", 0, |new| {
                new.limit = None;
                new.unlimited = true;
            }),
        ),
    ]
}

/// A trip with classes, units, a split booking and bundle parts, and the commands that made it.
/// `encodings.rs` checks their bytes.
pub(crate) fn fixture() -> (Trip, Vec<(&'static str, Command)>) {
    let mut trip = alternating(2);
    let mut commands = Vec::new();
    trip.now_ms = 7;
    let definitions = definitions(&trip);
    let mut run = |name, body| -> HoldId {
        let command = trip.command(body);
        assert_eq!(trip.send(&command).is_err(), name == "open-units", "{name}");
        commands.push((name, command.clone()));
        command.id.into()
    };
    for (name, body) in definitions {
        run(name, body);
    }
    run("hold-split", split(1));
    run("hold-class", in_class("saver", hold("T U")));
    run("hold-cheapest", cheapest(hold("1")));
    run("hold-override", with(hold("1"), |options| options.override_rules = true));
    run("join-class", join(1, |join| join.options.fare_class = "saver".into()));
    let lead = with(hold("1"), |options| {
        as_part(options);
        let mark = options.bundle.get_or_insert_default();
        mark.request_hash = 9;
        mark.trips = vec!["lead".into()];
        mark.follows_lead = true;
    });
    let [lead, other] = [run("hold-lead", lead), run("hold-part", with(hold("1"), as_part))];
    run("pin", step(lead, BundleAction::Pin(Some(LatePolicy::Reacquire))));
    run("commit", step(lead, BundleAction::Commit));
    run("pin-refuse", step(other, BundleAction::Pin(Some(LatePolicy::Refuse))));
    run("pin-default", step(other, BundleAction::Pin(None)));
    run("abort", step(other, BundleAction::Abort { failure: vec![1], failed_to_confirm: true }));
    run("class-remove", class("flex", 0, |new| new.remove = true));
    let mut conditions = Conditions::default();
    conditions.unavailable = vec![5];
    for (name, body) in [
        ("hold-unavailable", best(1, Attributes::NONE).with_conditions(conditions).unwrap()),
        ("confirm-part", step(lead, BundleAction::Confirm)),
    ] {
        commands.push((name, trip.command(body)));
    }
    trip.ok(class("flex", 0, |_| ()));
    trip.refuses(in_class("flex", hold("1")), "CLASS_CLOSED");
    (trip, commands)
}
