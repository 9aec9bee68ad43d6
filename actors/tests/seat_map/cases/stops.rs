//! The identity of stops, in updates and in holds.

use proto::ids::Timestamp;
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::venue::commands::*;

/// Sets stops such as `Berlin/id/station@8`. The id and the station are optional.
pub(crate) fn route(text: &str) -> CommandBody {
    let parse = |stop: &str| {
        let (names, hour) = stop.split_once('@').unwrap();
        let mut names = names.split('/').map(String::from);
        let [name, id, station] = [(); 3].map(|()| names.next().unwrap_or_default());
        let mut details = StopDetails::default();
        details.id = id;
        details.station = station;
        let departs_at = at(hour.parse().unwrap());
        (Stop { name: name.into(), departs_at, ..stops("A")[0].clone() }, details)
    };
    let (stops, details): (Vec<_>, _) = text.split(' ').map(parse).unzip();
    update(|update| {
        update.stops = Some(stops.into());
        update.stop_details = details;
    })
}

pub(crate) fn between(hold: CommandBody, from: &str, to: &str) -> CommandBody {
    let mut conditions = Conditions::default();
    conditions.from_stop = from.into();
    conditions.to_stop = to.into();
    hold.with_conditions(conditions).unwrap()
}

fn at(hour: u64) -> Option<Timestamp> {
    Some(Timestamp::from_unix_ms(hour * HOUR_MS))
}

fn trip_on(stops: &str) -> Trip {
    let mut trip = Trip::coach().v4();
    trip.ok(route(stops));
    trip
}

#[test]
fn a_booking_on_the_first_leg_follows_its_stops() {
    for (why, old, new, expected) in [
        ("an earlier visit", "A@8 B@9 C@10", "A@6 X@7 A@8 B@9 C@10", Some((2, 3))),
        ("and a delay", "A@8 B@9", "A@2 X@3 A@9 B@10", Some((2, 3))),
        ("a later visit", "A@8 B@9", "A@8 B@9 A@10 B@11", Some((0, 1))),
        ("late by a round", "A@8 B@9 A@10 B@11", "A@10 B@11 A@12 B@13", Some((0, 1))),
        ("its visit is gone", "A@6 B@7 A@8 B@9", "A@8 B@9", None),
        ("only another round remains", "A@8 B@9 C@10", "A@5 B@6 A@8 C@10", None),
        ("a corrected name", "Koln/1@8 B/2@9", "Z/0@7 Köln/1@8 B/2@9", Some((1, 2))),
        ("another platform", "A1/1/A@8 B@9", "A2/2/A@7 B@9", Some((0, 1))),
        ("a platform for a station", "A/A@8 B@9", "A2/2/A@8 B@9", Some((0, 1))),
        ("new ids", "A/1@8 B/2@9", "A/7@8 B/8@9", Some((0, 1))),
        ("shifted ids", "A/1@8 B/2@9 C/3@10", "Z/1@7 A/2@8 B/3@9", Some((1, 2))),
        ("and a new name", "A/1@8 B/2@9 C/3@10", "Z/1@7 Aa/2@8 B/3@9", None),
        ("another order", "A@8 B@9 C@10 D@11", "A@8 C@9 B@10 D@11", Some((0, 2))),
        ("the other direction", "A@8 B@9", "B@8 A@9", None),
        ("first ids", "A@8 B@9", "A/1@8 X/3@9 B/2@10", Some((0, 2))),
        ("two stops of one name", "A/1@8 B@9", "A/2@10 A/1@11 B@12", Some((1, 2))),
        ("another stop", "A/1@8 B@9", "Z/2@8 B@9", None),
    ] {
        let mut trip = trip_on(old);
        let booking = trip.book(hold_on("1A", 0, 1));
        let found = trip.run(route(new)).map(|_| trip.get(booking).legs).map_err(|no| no.code());
        let expected = expected.map(|(from, to)| legs(from, to)).ok_or("BOOKINGS_AFFECTED");
        assert_eq!(found, expected, "{why}");
    }
}

#[test]
fn entries_of_version_3_still_match_the_first_visit() {
    let mut trip = Trip::coach();
    let booking = trip.book(hold_on("1A", 0, 1));
    trip.ok(edited(&route("A@0 X@0 A@1 B@2"), |update| update.stop_details.clear()));
    assert_eq!(trip.get(booking).legs, legs(0, 3));
}

#[test]
fn an_update_without_ids_keeps_them() {
    let mut trip = trip_on("A/1/S@8 B/2@9");
    trip.ok(route("Z@7 A@8 B@9"));
    trip.ok(capacity(3));
    let stops = [0, 1, 2].map(|index| trip.map.trip_details().stop(index));
    assert_eq!(stops.map(|stop| (&*stop.id, &*stop.station)), [("", ""), ("1", "S"), ("2", "")]);
    trip.refuses(route(&format!("A/{}@8 B@9", "x".repeat(129))), "INVALID_TRIP");
}

#[test]
fn a_hold_names_its_stops_by_id_station_or_name() {
    for (from, to, expected) in [
        ("2", "3", Ok(legs(1, 2))),
        ("S", "C", Ok(legs(0, 2))),
        ("C", "S", Ok(legs(2, 3))),
        ("4", "", Ok(legs(3, 4))),
        ("", "B", Ok(legs(0, 1))),
        ("S", "D", Err("the trip runs from A to D more than once; give legs such as 0..4 or 3..4")),
        ("C", "B", Err("the trip does not run from C to B")),
        ("Q", "B", Err("the trip does not stop at Q")),
    ] {
        let mut trip = trip_on("A/1/S@8 B/2@9 C/3@10 A/4/S@11 D@12");
        let outcome = trip.run(between(hold("1A"), from, to));
        let found = outcome.map(|_| trip.status.places.unwrap().legs).map_err(|no| no.to_string());
        assert_eq!(found, expected.map_err(String::from));
    }
}

#[test]
fn stops_guard_legs_that_were_read_before_an_update() {
    let mut trip = trip_on("A/1@8 B/2@9");
    trip.ok(between(hold_on("1A", 0, 1), "1", "2"));
    trip.ok(route("Z@7 A/1@8 B/2@9"));
    trip.refuses(between(hold_on("1B", 0, 1), "1", "2"), "VERSION_MISMATCH");
}

#[test]
fn commands_with_stops_are_replayed_after_the_ids_have_changed() {
    let mut trip = trip_on("A/1@8 B/2@9 C/3@10");
    let part = trip.command(between(best(2, Attributes::NONE), "2", "3"));
    let waiting = join(1, |join| {
        join.request.quantity = 48;
        join.conditions.from_stop = "2".into();
    });
    let commands = [between(hold("3"), "1", "2"), CommandBody::Batch(vec![part]), waiting]
        .map(|body| trip.command(body));
    let first = commands.each_ref().map(|command| trip.send(command).unwrap());
    trip.ok(route("Z@7 A/7@8 B/8@9 C/9@10"));
    assert_eq!(commands.each_ref().map(|command| trip.send(command).unwrap()), first);
    assert_eq!(trip.map.waitlist()[0].join.request.legs, Span::Legs(legs(2, 3)));
    let other = Command { id: commands[0].id, body: between(hold("3"), "7", "9") };
    assert_eq!(trip.send(&other), Err(Refusal::IdReused));
}

#[test]
fn expected_times_are_listed_and_postpone_closing_and_archiving() {
    let mut trip = trip_on("A@1 B@2 C@3");
    trip.ok(rules(|_, policy| {
        policy.close_at_departure = true;
        policy.archive_after_ms = HOUR_MS;
    }));
    let [_, late] = [(0, 1), (1, 2)].map(|(from, to)| trip.book(hold_on("1A", from, to)));
    let delay = edited(&route("A@1 B@2 C@3"), |update| {
        update.stop_details[1].expected_arrival_ms = 2 * HOUR_MS;
        update.stop_details[1].expected_departure_ms = 5 * HOUR_MS;
        update.stop_details[2].expected_arrival_ms = 6 * HOUR_MS;
    });
    let [one] = trip.preview(&delay).retimings[..] else { panic!("one booking is retimed") };
    assert_eq!((one.hold, one.departure, one.arrival), (late, [at(2), at(5)], [at(3), at(6)]));
    trip.ok(delay);
    trip.now_ms = 4 * HOUR_MS;
    trip.refuses(hold("1B"), "SALE_CLOSED");
    trip.ok(hold_on("1B", 1, 2));
    assert_eq!((trip.map.archive_at(), trip.map.trip().stops[1].departs_at), (at(7), at(2)));
}

#[test]
fn a_new_planned_time_replaces_an_old_expected_one() {
    let expected = |stops| {
        edited(&route(stops), |new| new.stop_details[0].expected_departure_ms = 2 * HOUR_MS)
    };
    let mut trip = Trip::coach().v4();
    trip.ok(expected("A@1 B@9"));
    trip.book(hold("1A"));
    assert_eq!(trip.preview(&expected("A@1 B@10")).retimings[0].departure, [at(2), at(2)]);
    assert_eq!(trip.preview(&expected("A@5 B@9")).retimings[0].departure, [at(2), at(5)]);
}

#[test]
fn a_late_confirm_does_not_book_a_ride_that_was_retimed_after_the_expiry() {
    let mut trip = trip_on("A@8 B@9 C@10");
    let [announced, retimed] = [(0, 1), (1, 2)].map(|(from, to)| trip.ok(hold_on("1A", from, to)));
    trip.now_ms = 1;
    trip.ok(route("A@7 B@9 C@10"));
    trip.now_ms = HOUR_MS;
    trip.ok(route("A@7 B@9 C@15"));
    trip.ok(route("Z@6 A@7 B@9 C@15"));
    trip.ok(reacquire(announced));
    trip.refuses(reacquire(retimed), "HOLD_LOST");
}

#[test]
fn times_that_would_archive_an_upcoming_trip_need_force() {
    let mut trip = trip_on("A@8 B@9");
    trip.ok(rules(|_, policy| policy.archive_after_ms = HOUR_MS));
    trip.now_ms = 5 * HOUR_MS;
    trip.book(hold("1A"));
    trip.refuses(route("A@1 B@2"), "BOOKINGS_AFFECTED");
    assert_eq!(trip.manage(forced(&route("A@1 B@2"))), (0, 1));
}

#[test]
fn a_plan_counts_the_waiting_parties_that_lose_their_stop() {
    let mut trip = trip_on("A@8 B@9 C@10");
    for (number, stop) in [(1, "A"), (2, "B")] {
        trip.ok(join(number, |join| {
            join.request.quantity = 50;
            join.conditions.from_stop = stop.into();
        }));
    }
    assert_eq!(trip.preview(&route("A@8 C@10")).waitlist_dropped, 1);
    trip.ok(route("A@8 C@10"));
    assert_eq!(trip.map.waitlist().len(), 1);
}
