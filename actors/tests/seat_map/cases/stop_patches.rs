//! Patches of single stops, and expected times, under cluster version 8. The stops A to D are left
//! hourly from 1:00 on, and reached five minutes before.

use proto::ids::Timestamp;
use seatgrid_actors::seat_map::limits::{MAX_NOTE_BYTES, MAX_OTHER_ZONES, MAX_STOP_NAME_BYTES};
use seatgrid_actors::seat_map::*;

use super::stops::route;
use super::travel::corrected;
use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

const MINUTE_MS: u64 = 60_000;

fn time(hour: u64, minute: u64) -> Option<u64> {
    Some(hour * HOUR_MS + minute * MINUTE_MS)
}

/// The timetable, later by this much.
fn timetable(minutes: u64) -> Box<[Stop]> {
    let mut stops = stops("ABCD");
    for stop in &mut stops {
        let departure_ms = stop.departs_at.unwrap().as_unix_ms() + minutes * MINUTE_MS;
        stop.departs_at = Some(Timestamp::from_unix_ms(departure_ms));
        stop.arrives_at = Some(Timestamp::from_unix_ms(departure_ms - 5 * MINUTE_MS));
    }
    stops
}

fn retimed(minutes: u64) -> CommandBody {
    update(|update| update.stops = Some(timetable(minutes)))
}

fn coach() -> Trip {
    let mut trip = Trip::new(rows(["1A 1B", "2A 2B"]));
    trip.settings.version = ClusterVersion::V8;
    trip.ok(retimed(0));
    trip.ok(rules(|_, policy| policy.close_at_departure = true));
    trip
}

fn arriving(stop: &str, at: Option<u64>) -> CommandBody {
    patch(stop, |patch| patch.expected_arrival_ms = at)
}

fn departing(stop: &str, at: Option<u64>) -> CommandBody {
    patch(stop, |patch| patch.expected_departure_ms = at)
}

/// All stops as the trip has them, with the details that `set` changes.
fn listed(trip: &Trip, set: impl FnOnce(&mut [StopDetails])) -> CommandBody {
    let stops = trip.map.trip().stops.clone();
    let mut details =
        Vec::from_iter((0..stops.len()).map(|it| trip.map.trip_details().stop(it).clone()));
    set(&mut details);
    update(|update| {
        update.stops = Some(stops);
        update.stop_details = details;
    })
}

/// The expected arrival and departure of each stop, such as `-/2:30`.
fn expected(trip: &Trip) -> String {
    let clock = |ms: u64| match ms / MINUTE_MS {
        0 => "-".to_owned(),
        minutes => format!("{}:{:02}", minutes / 60, minutes % 60),
    };
    let stops = (0..trip.map.trip().stops.len()).map(|stop| trip.map.trip_details().stop(stop));
    let times =
        stops.map(|it| [it.expected_arrival_ms, it.expected_departure_ms].map(clock).join("/"));
    Vec::from_iter(times).join(" ")
}

#[track_caller]
fn assert_refuses(trip: &mut Trip, body: CommandBody, text: &str) {
    let refusal = trip.run(body).unwrap_err();
    assert_eq!(refusal.code(), "INVALID_ARGUMENT");
    assert!(refusal.to_string().contains(text), "{refusal}");
}

#[test]
fn no_stop_is_left_before_it_is_reached() {
    for is_patch in [true, false] {
        let mut trip = coach();
        trip.set_clock(1, 55);
        let list = listed(&trip, |stops| stops[1].expected_arrival_ms = time(2, 25).unwrap());
        trip.ok(if is_patch { arriving("B", time(2, 25)) } else { list });
        assert_eq!(expected(&trip), "-/- 2:25/2:30 3:25/3:30 4:25/4:30");
        trip.set_clock(2, 29);
        trip.ok(hold_on("1A", 1, 2));
        trip.set_clock(2, 30);
        trip.refuses(hold_on("1B", 1, 2), "SALE_CLOSED");
    }
}

#[test]
fn a_time_in_the_future_says_that_a_stop_was_not_left() {
    for (is_patch, is_corrected) in [(true, false), (true, true), (false, false), (false, true)] {
        let mut trip = coach();
        trip.set_clock(3, 10);
        if is_corrected {
            trip.ok(corrected(3));
        }
        let list = listed(&trip, |stops| stops[1].expected_departure_ms = time(3, 30).unwrap());
        let delay = if is_patch { departing("B", time(3, 30)) } else { list };
        let departures = trip.preview(&delay).departures.unwrap();
        assert_eq!((departures.kept, departures.reopened), (0, vec![1, 2]));
        trip.ok(delay);
        assert_eq!(expected(&trip), "-/- -/3:30 4:25/4:30 5:25/5:30");
        assert_eq!(trip.departed_stops(), 1);
        trip.ok(hold_on("1A", 1, 2));
        trip.set_clock(3, 30);
        assert_eq!(trip.departed_stops(), 2);
    }
}

#[test]
fn a_correction_in_the_same_update_comes_before_a_patched_time() {
    let mut trip = coach();
    trip.set_clock(2, 10);
    trip.ok(edited(&departing("B", time(2, 30)), |update| update.departed_stops = Some(2)));
    assert_eq!(expected(&trip), "-/- -/- 3:25/3:30 4:25/4:30");
    assert_eq!(trip.departed_stops(), 2);
}

#[test]
fn a_past_delay_is_stored_and_puts_no_later_stop_on_sale_again() {
    let mut trip = coach();
    trip.set_clock(2, 2);
    trip.ok(departing("A", time(1, 5)));
    assert_eq!(expected(&trip), "-/1:05 2:00/- 3:00/3:05 4:00/4:05");
    assert_eq!(trip.departed_stops(), 2);
}

#[test]
fn a_delay_that_shrinks_changes_only_the_stops_that_had_it() {
    let mut trip = coach();
    trip.ok(arriving("D", time(4, 45)));
    trip.ok(arriving("B", time(2, 25)));
    assert_eq!(expected(&trip), "-/- 2:25/2:30 3:25/3:30 4:45/4:50");
    trip.ok(arriving("B", time(2, 5)));
    assert_eq!(expected(&trip), "-/- 2:05/2:10 3:05/3:10 4:45/4:50");
    trip.ok(arriving("B", Some(0)));
    assert_eq!(expected(&trip), "-/- -/- -/- 4:45/4:50");
    trip.ok(arriving("B", time(1, 45)));
    assert_eq!(expected(&trip), "-/- 1:45/- -/- 4:45/4:50");
}

#[test]
fn each_of_several_patches_carries_on_to_the_next() {
    let mut trip = coach();
    trip.ok(update(|update| {
        update.stop_patches = vec![
            stop_patch("C", |patch| patch.expected_departure_ms = time(3, 26)),
            stop_patch("A", |patch| patch.expected_departure_ms = time(1, 30)),
        ];
    }));
    assert_eq!(expected(&trip), "-/1:30 2:25/2:30 3:25/3:26 4:21/4:26");
}

#[test]
fn a_list_that_changes_several_stops_is_only_put_in_order() {
    let mut trip = coach();
    trip.ok(listed(&trip, |stops| {
        stops[0].expected_departure_ms = time(2, 10).unwrap();
        stops[2].expected_arrival_ms = time(2, 5).unwrap();
    }));
    assert_eq!(expected(&trip), "-/2:10 2:10/2:10 2:10/- -/-");
}

#[test]
fn a_time_that_is_undone_because_its_stop_was_left_raises_no_other() {
    let mut trip = coach();
    trip.set_clock(2, 10);
    trip.ok(listed(&trip, |stops| {
        stops[0].expected_departure_ms = time(4, 0).unwrap();
        stops[1].expected_departure_ms = time(5, 0).unwrap();
        stops[2].expected_departure_ms = time(3, 30).unwrap();
    }));
    assert_eq!(expected(&trip), "-/- -/- -/3:30 -/-");
}

#[test]
fn a_patched_time_before_an_earlier_one_is_refused_and_a_removed_one_is_raised() {
    let mut trip = coach();
    trip.ok(departing("A", time(2, 30)));
    assert_refuses(&mut trip, arriving("B", time(2, 29)), "before an earlier time");
    assert_refuses(&mut trip, departing("B", time(3, 0)), "before an earlier time");
    trip.ok(arriving("B", Some(0)));
    assert_eq!(expected(&trip), "-/2:30 2:30/2:30 -/- -/-");

    // The trip has left A, although its time has not come.
    trip.set_clock(2, 0);
    trip.ok(corrected(1));
    trip.ok(arriving("B", time(2, 20)));
}

#[test]
fn new_planned_times_are_a_delay_while_the_trip_is_under_way() {
    let mut trip = coach();
    trip.set_clock(1, 10);
    assert_eq!(trip.preview(&retimed(45)).departures.unwrap().kept, 1);
    trip.ok(retimed(45));
    trip.refuses(hold("1A"), "SALE_CLOSED");
    assert_eq!(trip.map.trip().stops[1..], timetable(45)[1..]);

    trip.ok(edited(&retimed(45), |update| update.departed_stops = Some(0)));
    assert_eq!(trip.map.trip().stops, timetable(45));
    trip.ok(hold("1A"));
}

#[test]
fn a_trip_that_has_arrived_and_an_event_without_an_end_move_to_another_day() {
    let mut trip = coach();
    trip.set_clock(4, 0);
    trip.ok(retimed(24 * 60));
    assert_eq!(trip.departed_stops(), 0);

    for (has_end, departed_stops) in [(false, 0), (true, 1)] {
        let mut times = stops("AB");
        times[1].departs_at = times[1].departs_at.filter(|_| has_end);
        let mut event = coach();
        event.ok(update(|update| update.stops = Some(times)));
        event.set_clock(1, 10);
        event.ok(patch("A", |patch| patch.departure_ms = time(25, 0)));
        assert_eq!(event.departed_stops(), departed_stops);
    }
}

#[test]
fn a_new_platform_changes_nothing_else() {
    let mut trip = coach();
    trip.book(hold("1A"));
    trip.ok(arriving("B", time(2, 25)));
    let before = trip.map.clone();
    let platform = patch("B", |patch| patch.platform = Some("4".into()));
    let plan = trip.preview(&platform);
    assert!(plan.moves.is_empty() && plan.retimings.is_empty());
    trip.ok(platform);
    assert_eq!(trip.map.trip(), before.trip());
    assert_eq!(expected(&trip), "-/- 2:25/2:30 3:25/3:30 4:25/4:30");
    assert_eq!(trip.map.trip_details().stop(1).platform, "4");
}

#[test]
fn a_new_planned_time_clears_its_expected_one_unless_that_is_given_too() {
    let mut trip = coach();
    trip.ok(departing("D", time(4, 30)));
    let moved = |minute: u64, expected_ms: Option<u64>| {
        patch("D", |patch| {
            patch.departure_ms = time(4, minute);
            patch.expected_departure_ms = expected_ms;
        })
    };
    trip.ok(moved(10, time(4, 30)));
    trip.ok(moved(10, None));
    assert_eq!(expected(&trip), "-/- -/- -/- -/4:30");
    trip.ok(moved(20, None));
    assert_eq!(expected(&trip), "-/- -/- -/- -/-");
    trip.ok(patch("D", |patch| patch.departure_ms = Some(0)));
    assert_eq!(trip.map.trip().stops[3].departs_at, None);
}

#[test]
fn closing_a_stop_needs_the_consent_of_any_other_update() {
    let mut trip = coach();
    trip.book(hold_on("1A", 1, 3));
    let closed = patch("B", |patch| patch.boarding = Some(false));
    trip.refuses(closed.clone(), "BOOKINGS_AFFECTED");
    trip.ok(displacing(&closed));
    trip.refuses(hold_on("1B", 1, 3), "NO_BOARDING");
    trip.ok(hold_on("1B", 0, 1));
}

#[test]
fn a_patch_selects_exactly_one_stop() {
    let mut trip = coach();
    trip.ok(route("A/a1/north@1 B@2 A/a2/north@3"));
    let at = |stop: &str, index: Option<u32>| {
        patch(stop, |patch| {
            patch.index = index;
            patch.platform = Some(stop.into());
        })
    };
    for (stop, index, found) in [("a2", None, 2), ("north", Some(0), 0), ("A", Some(2), 2)] {
        trip.ok(at(stop, index));
        assert_eq!(trip.map.trip_details().stop(found).platform, stop);
    }
    assert_refuses(&mut trip, at("A", None), "more than once");
    for (stop, index) in [("X", None), ("A", Some(1)), ("", None), ("", Some(3))] {
        let unknown = as_seen(&trip.map, at(stop, index));
        assert_refuses(&mut trip, unknown, "does not call at this stop");
    }
    let twice = edited(&at("a1", None), |it| it.stop_patches.push(stop_patch("a1", |_| ())));
    assert_refuses(&mut trip, twice, "stop_patches[1]: an earlier patch");
    let with_stops = edited(&at("B", None), |update| update.stops = Some(stops("AB")));
    assert_refuses(&mut trip, with_stops, "cannot be combined");
}

#[test]
fn bare_indexes_need_the_names_once_an_index_has_passed_to_another_stop() {
    let by_index = patch("", |patch| patch.index = Some(1));
    let on_first_leg = update(|update| update.block.insert(new_block("1A")).to = 1);
    let mut trip = coach();
    trip.ok(by_index.clone());
    trip.ok(update(|update| update.stops = Some(stops("ZABCD"))));
    for bare in [by_index, on_first_leg] {
        trip.refuses(bare.clone(), "NAMES_CHANGED");
        trip.ok(as_seen(&trip.map, bare));
    }
    trip.ok(patch("A", |patch| patch.index = Some(1)));
    trip.ok(update(|update| update.block = Some(new_block("1B"))));
}

#[test]
fn oversized_parts_of_an_update_are_refused_before_they_are_logged() {
    let long = "x".repeat(MAX_STOP_NAME_BYTES.max(MAX_NOTE_BYTES) + 1);
    let blocking = |set: &dyn Fn(&mut NewBlock)| update(|it| set(it.block.insert(new_block("1A"))));
    let allowing = |zones: Vec<OtherZone>| update(|update| update.other_zones = zones);
    for (body, code) in [
        (patch(&long, |_| ()), "INVALID_ARGUMENT"),
        (patch("A", |patch| patch.platform = Some(long.clone())), "INVALID_ARGUMENT"),
        (blocking(&|block| block.note.clone_from(&long)), "INVALID_ARGUMENT"),
        (blocking(&|block| block.seats.push(long.clone())), "UNKNOWN_SEAT"),
        (blocking(&|block| block.zone.clone_from(&long)), "UNKNOWN_ZONE"),
        (allowing(vec![other_zone("", &long)]), "UNKNOWN_ZONE"),
        (allowing(vec![other_zone("", "main"); MAX_OTHER_ZONES + 1]), "INVALID_ARGUMENT"),
    ] {
        let command = Command { id: id(9).into(), body };
        assert_eq!(command.check_readable().unwrap_err().code(), code);
        assert_eq!(coach().apply(&command).unwrap_err().code(), code);
    }
}
