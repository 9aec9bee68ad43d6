//! A sync ends only what the operator has agreed to.

use client_sdk::{SetChannel, pb};
use serde_json::json;

use super::import::{Cluster, FIRST, feed, statuses};
use super::sync::timetable;

const NOON: &str = "u@2090-06-01";
const LATE: &str = "v@2090-06-01";

#[test]
fn vanished_trips_with_bookings_or_allocations_only_go_off_sale_without_consent() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00 u=12:00 v=16:00 w=20:00"), "", 0);
    let hold = cluster.book(FIRST, "1A");
    cluster.cli.json(&format!("block {NOON} 1A"), 0);
    let channel =
        pb::Channel { name: "kiosk".into(), seats: vec!["1A".into()], ..Default::default() };
    let channel = SetChannel::new(&LATE.parse().unwrap(), channel);
    cluster.with_client(async |client| client.set_channel(channel).await.unwrap());
    let sales = || {
        let trips = [FIRST, NOON, LATE].map(|id| cluster.trip(id));
        trips.map(|trip| (trip.cancelled, trip.totals, trip.channels))
    };
    let before = sales();
    let trips = &cluster.sync(&timetable("w=20:00"), "", 4)["trips"];
    assert_eq!(trips[0]["bookings"][0]["hold"], hold);
    assert_eq!(trips[1]["allocations"], json!(["blocked places: 0 (was 1)"]));
    assert_eq!(trips[2]["allocations"], json!(["places of channel kiosk: 0 (was 1)"]));
    assert_eq!(sales(), before);
    assert_eq!([FIRST, NOON, LATE].map(|id| cluster.takes_holds(id)), [false; 3]);
    cluster.sync(&timetable("w=20:00"), "--force", 0);
    assert_eq!([FIRST, NOON, LATE].map(|id| cluster.trip(id).cancelled), [true; 3]);
}

#[test]
fn a_vanished_trip_keeps_its_bookings_with_displace() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00 w=20:00"), "", 0);
    let hold = cluster.book(FIRST, "1A 1B");
    cluster.cli.json(&format!("hold {FIRST} 3A"), 0);
    let files = timetable("w=20:00");
    let refusal = cluster.text(&files, "--days 1 --feed-id rail --sync", 4);
    assert!(refusal.contains("not cancelled; --displace keeps"), "{refusal}");
    let preview = cluster.sync(&files, "--dry-run", 0);
    let options = format!("--displace --plan {}", preview["plan_id"].as_str().unwrap());
    let result = cluster.sync(&files, &options, 0);
    let bookings = result["trips"][0]["bookings"].as_array().unwrap();
    assert!(bookings.len() == 2 && bookings.iter().all(|it| it["ends"] == (it["hold"] != hold)));

    let trip = cluster.trip(FIRST);
    let totals = trip.totals.unwrap();
    assert_eq!((trip.cancelled, totals.sold, totals.held), (true, 0, 0));
    assert_eq!(trip.displaced, Some(pb::DisplacedTotals { bookings: 1, passengers: 2 }));
    // A later feed must not replace the trip, and the bookings with it.
    let again = cluster.sync(&timetable("t=8:00 w=20:00"), "--force", 0);
    assert_eq!(statuses(&again), json!([[FIRST, "cancelled"]]));
    assert_eq!(cluster.lookup(FIRST, &hold)["state"], "confirmed");
}

#[test]
fn a_plan_is_applied_as_previewed_or_not_at_all() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00 u=12:00 v=16:00"), "", 0);
    let files = timetable("t=8:30 v=16:00");
    let plan = || {
        let preview = cluster.sync(&files, "--dry-run", 0);
        format!("--force --plan {}", preview["plan_id"].as_str().unwrap())
    };
    let [retimed, ended] = [FIRST, NOON].map(|trip| {
        let outdated = plan();
        let hold = cluster.book(trip, "1A");
        assert!(cluster.sync(&files, &outdated, 4).to_string().contains(&hold));
        hold
    });
    let plan = plan();
    cluster.sync(&timetable("t=8:31 v=16:00"), &plan, 4);
    cluster.book(LATE, "1A");
    let trips = &cluster.sync(&files, &plan, 0)["trips"];
    assert_eq!(trips[0]["retimed"][0]["hold"], retimed);
    assert_eq!(trips[1]["bookings"][0]["hold"], ended);
    assert_eq!(cluster.lookup(NOON, &ended)["state"], "cancelled");
}

#[test]
fn a_good_feed_reopens_what_a_bad_one_cancelled_but_not_what_the_operator_did() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00 u=12:00 v=16:00"), "", 0);
    cluster.cli.json(&format!("trip cancel {LATE}"), 0);
    for _ in 0..2 {
        assert_eq!(cluster.sync(&timetable("t=8:00"), "", 0)["vanished"], 1);
        let result = cluster.sync(&timetable("t=8:00 x=12:00 y=16:00"), "", 0);
        assert_eq!(statuses(&result), json!([[NOON, "new"], [LATE, "cancelled"]]));
    }
    assert!(cluster.takes_holds(NOON));
}

#[test]
fn an_archived_trip_is_not_opened_again() {
    let cluster = Cluster::start();
    cluster.import(&feed(), "--from 2001-01-01", 0);
    cluster.cli.json("trip archive t@2001-01-01", 0);
    let result = cluster.import(&feed(), "--from 2001-01-01 --sync", 0);
    assert_eq!([&result["past"], &result["new"], &result["unchanged"]], [1, 0, 1]);
    assert!(!cluster.takes_holds("t@2001-01-01"));
}

#[test]
fn a_repeated_plan_says_that_nothing_is_left() {
    let cluster = Cluster::start();
    let preview = cluster.import(&feed(), "--dry-run", 0);
    let options = format!("--sync --plan {}", preview["plan_id"].as_str().unwrap());
    cluster.import(&feed(), &options, 0);
    let text = cluster.text(&feed(), &options, 4);
    assert!(text.contains("nothing is left to change") && !text.contains("trip refused"), "{text}");
}

#[test]
fn dropped_waitlist_entries_are_reported() {
    let cluster = Cluster::start();
    cluster.sync(&feed(), "--layout samples/layouts/minibus.txt", 0);
    cluster.book(FIRST, "1A 1B 2A 2B 2C 3A 3B 3C");
    cluster.book(FIRST, "4A 4B 4C 5A 5B 5C 5D");
    for legs in ["1..2", "0..2"] {
        cluster.cli.json(&format!("waitlist join {FIRST} --legs {legs}"), 0);
    }
    let vanished = cluster.sync(&timetable("x=20:00"), "--dry-run", 0);
    assert_eq!(vanished["trips"][1]["waitlist_dropped"], 2);
    let direct = feed().edit("stop_times.txt", "t,09:00:00,09:10:00,b,2\n", "");
    let trip = &cluster.sync(&direct, "", 0)["trips"][0];
    assert_eq!(trip["waitlist_dropped"], 1);
    assert_eq!(trip["details"][0], "dropped from the waitlist: 1");
}
