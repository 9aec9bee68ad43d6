//! Departures keep their trips when a publisher changes ids.

use client_sdk::pb;
use serde_json::json;

use super::import::{Cluster, FIRST, feed, statuses};
use super::sync::timetable;

/// For tests of matching, in which some trips have the same times.
const SELL_COPIES: &str = "--sell-anyway duplicate";

impl Cluster {
    pub(crate) fn live_trips(&self, prefix: &str) -> Vec<pb::GetTripResponse> {
        let all = self.with_client(async |client| client.list_trips(prefix, 100).await.unwrap());
        all.iter().map(|trip| self.trip(&trip.trip_id)).filter(|trip| !trip.cancelled).collect()
    }

    /// The live trips with this prefix and their local departure times, such as `t=8:00 u=16:00`.
    pub(crate) fn departures(&self, prefix: &str) -> String {
        let texts = self.live_trips(prefix).into_iter().map(|trip| {
            let id = trip.trip_id[prefix.len()..].replace("@2090-06-01", "");
            let minutes = trip.stops[0].departure_ms / 60_000 + 120;
            format!("{id}={}:{:02}", minutes / 60 % 24, minutes % 60)
        });
        Vec::from_iter(texts).join(" ")
    }
}

#[test]
fn renumbered_exchanged_and_reused_ids_leave_bookings_on_their_departure() {
    let cluster = Cluster::start();
    let cases = [
        ("t=8:00 u=16:00", "x=8:00 y=16:00", "t=8:00 u=16:00"),
        ("t=8:00 u=16:00", "u=8:00 t=16:00", "t=8:00 u=16:00"),
        ("t=8:00 u=8:20", "u=8:02 t=8:22", "t=8:02 u=8:22"),
        ("t=8:00 u=9:00", "t=7:00 u=8:05 v=9:05", "t=8:05 t~2=7:00 u=9:05"),
        ("t=8:00 u=8:15 v=8:30", "t=8:10 u=8:25 v=8:40", "t=8:10 u=8:25 v=8:40"),
        ("t=8:00 u=9:00", "t=9:00 u=9:00", "t=9:00 u=9:00"),
        ("t=8:00 u=8:00", "u=8:00 x=8:00", "t=8:00 u=8:00"),
    ];
    for (index, (before, after, expected)) in cases.into_iter().enumerate() {
        for (kind, tag) in [("tagged", "--feed-id rail --reset-settings"), ("untagged", "")] {
            let prefix = format!("{kind}{index}-");
            let options = format!("--sync --days 1 --id-prefix {prefix} {tag} {SELL_COPIES}");
            cluster.import(&timetable(before), &options, 0);
            cluster.book(&format!("{prefix}{FIRST}"), "1A --legs 0..1");
            let after = timetable(after).edit("stops.txt", "Bern", "Berne Gare");
            cluster.import(&after, &options, 0);
            assert_eq!(cluster.departures(&prefix), expected, "{prefix}");
            assert_eq!(cluster.import(&after, &options, 0)["trips"], json!([]), "{prefix}");
        }
    }
}

#[test]
fn a_renumbered_departure_is_not_opened_twice_and_follows_its_new_id() {
    let cluster = Cluster::start();
    cluster.import(&timetable("t=8:00"), "--days 1", 0);
    cluster.book(FIRST, "1A");
    assert_eq!(cluster.import(&timetable("x=8:00"), "--days 1", 0)["unchanged"], 1);
    assert_eq!(cluster.import(&timetable("x=8:05"), "--days 1", 4)["changed"], 1);
    cluster.sync(&timetable("x=8:00"), "", 0);
    cluster.sync(&timetable("x=10:00 t=5:00"), "", 0);
    assert_eq!(cluster.departures(""), "t=10:00 t~2=5:00");
}

#[test]
fn an_ambiguity_only_stops_the_sale_until_the_operator_resolves_it() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00"), "", 0);
    cluster.book(FIRST, "1A");
    let other_route =
        timetable("x=8:00").plus("routes.txt", "s,9,\n").edit("trips.txt", ",r,", ",s,");
    let others = ["x=8:00 y=8:00", "x=7:56 y=8:05", "t=16:00", "x=8:25"].map(timetable);
    for files in others.iter().chain([&other_route]) {
        assert_eq!(statuses(&cluster.sync(files, "--force", 4)), json!([[FIRST, "ambiguous"]]));
        assert_eq!(cluster.departures(""), "t=8:00");
        assert!(!cluster.sells(FIRST, "0..2"));
    }
    let unknown = cluster.sync(&others[1], &format!("--match {FIRST} z@2090-06-01"), 2);
    assert!(unknown.to_string().contains("no such departure"), "{unknown}");
    cluster.sync(&others[1], &format!("--match {FIRST} y@2090-06-01"), 0);
    assert_eq!(cluster.departures(""), "t=8:05 x=7:56");
    assert!(cluster.sells(FIRST, "0..2"));
    assert_eq!(cluster.sync(&others[1], "", 0)["unchanged"], 2);
}

#[test]
fn an_id_that_survives_a_renumbering_is_no_proof_of_a_delay() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00 u=16:00"), "", 0);
    cluster.book(FIRST, "1A");
    for _ in 0..2 {
        assert_eq!(cluster.sync(&timetable("t=10:00 x=16:00"), "", 4)["ambiguous"], 1);
    }
}

#[test]
fn an_id_reused_for_the_opposite_direction_is_another_departure() {
    let cluster = Cluster::start();
    cluster.sync(&feed(), "", 0);
    cluster.book(FIRST, "1A");
    let back = feed().edit("stop_times.txt", "a,1", "c,1").edit("stop_times.txt", "c,3", "a,3");
    let expected = json!([["t~2@2090-06-01", "new"], [FIRST, "vanished"]]);
    assert_eq!(statuses(&cluster.sync(&back, "", 4)), expected);
}

#[test]
fn frequencies_are_recognised_under_another_id_and_as_single_trips() {
    let cluster = Cluster::start();
    for (id, start) in [("t", "8:00"), ("x", "8:03")] {
        let table = format!("trip_id,start_time,end_time,headway_secs\n{id},{start},9:00,1800\n");
        cluster.sync(&timetable(&format!("{id}=0:00")).with("frequencies.txt", table), "", 0);
    }
    assert_eq!(cluster.sync(&timetable("a=8:03 b=8:33"), "", 0)["changed"], 2);
    assert_eq!(cluster.departures(""), "tT08:00:00=8:03 tT08:30:00=8:33");
}

#[test]
fn a_night_departure_can_move_to_the_next_service_day() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=24:30"), "", 0);
    cluster.book(FIRST, "1A");
    let result = cluster.sync(&timetable("t=0:30"), "--from 2090-06-02", 0);
    assert_eq!(statuses(&result), json!([[FIRST, "changed"]]));
    assert_eq!(cluster.departures(""), "t=0:30");
}

/// Leaves unsold trips as an import at cluster version 3 has stored them: without ids and keys.
fn remove_ids(cluster: &Cluster, trips: &[&str]) {
    for trip in trips {
        let mut stops = cluster.trip(trip).stops;
        for stop in &mut stops {
            stop.id.clear();
            stop.station.clear();
            stop.platform.clear();
        }
        // A stop keeps the id of its match, so the stops are first replaced with other ones.
        let mut others = stops.clone();
        others.iter_mut().for_each(|stop| stop.name.insert_str(0, "Not "));
        for (stops, rename_stops) in [(others, false), (stops, true)] {
            let source_key = Some(String::new());
            let update = client_sdk::pb::TripUpdate {
                stops,
                rename_stops,
                source_key,
                ..Default::default()
            };
            let request = client_sdk::UpdateTrip::new(&trip.parse().unwrap(), update);
            cluster.with_client(async |client| client.update_trip(request).await.unwrap());
        }
        assert_eq!(cluster.trip(trip).stops[1].id, "");
    }
}

#[test]
fn trips_from_cluster_version_3_are_recognised_and_gain_ids() {
    let cluster = Cluster::start();
    let planned = timetable("t=8:00 u=16:00 v=20:00");
    cluster.sync(&planned, "", 0);
    remove_ids(&cluster, &[FIRST, "u@2090-06-01", "v@2090-06-01"]);
    assert_eq!(cluster.import(&planned, "--days 1 --feed-id rail", 0)["unchanged"], 3);

    remove_ids(&cluster, &[FIRST, "u@2090-06-01", "v@2090-06-01"]);
    let hold = cluster.book(FIRST, "1A");
    let exchanged = timetable("u=8:05 t=16:00");
    cluster.sync(&exchanged, "", 0);
    assert_eq!(cluster.sync(&exchanged, "", 0)["trips"], json!([]));
    cluster.sync(&exchanged.edit("stops.txt", "Bern", "Berne"), "", 0);
    assert_eq!(cluster.trip(FIRST).stops[1].id, "b");
    assert_eq!(cluster.departures(""), "t=8:05 u=16:00");
    assert_eq!(cluster.lookup(FIRST, &hold)["state"], "confirmed");
}

#[test]
fn ids_do_not_outweigh_much_closer_departures() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00 u=9:00 v=10:00"), "", 0);
    cluster.book(FIRST, "1A");
    for trips in ["t=9:07 u=10:07 v=11:07", "t=9:20 u=10:20 v=11:20"] {
        assert_eq!(cluster.sync(&timetable(trips), "--force", 4)["ambiguous"], 3);
        assert_eq!(cluster.departures(""), "t=8:00 u=9:00 v=10:00");
    }
}

#[test]
fn trips_that_the_operator_has_delayed_keep_their_departures() {
    let cluster = Cluster::start();
    let planned = "t=8:00 u=8:45 v=9:30";
    let adopted = "x=8:45 y=9:30 z=9:30";
    cluster.sync(&timetable(planned), "", 0);
    for (trips, expected) in
        [(planned, planned), ("x=8:00 y=8:45 z=9:30", planned), (adopted, "t=8:45 u=9:30 v=9:30")]
    {
        for trip in [FIRST, "u@2090-06-01"] {
            cluster.cli.json(&format!("trip update {trip} --delay 45m"), 0);
        }
        cluster.sync(&timetable(trips), SELL_COPIES, 0);
        assert_eq!(cluster.departures(""), expected);
        assert_eq!(cluster.sync(&timetable(trips), "", 0)["unchanged"], 3);
    }
}

#[test]
fn a_delayed_trip_without_stored_feed_times_is_ambiguous_under_a_new_id() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00"), "", 0);
    remove_ids(&cluster, &[FIRST]);
    cluster.book(FIRST, "1A");
    cluster.cli.json(&format!("trip update {FIRST} --delay 45m"), 0);
    assert_eq!(statuses(&cluster.sync(&timetable("x=8:00"), "", 4)), json!([[FIRST, "ambiguous"]]));
    assert_eq!(cluster.departures(""), "t=8:45");
}

#[test]
fn a_departure_that_leaves_the_imported_days_is_not_counted_as_opened() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=24:30"), "", 0);
    let result = cluster.sync(&timetable("t=0:30"), "", 0);
    assert_eq!(["found", "opened", "new", "changed"].map(|count| &result[count]), [1; 4]);
}

#[test]
fn a_reused_id_at_the_delayed_time_is_not_taken_as_an_adopted_delay() {
    let cluster = Cluster::start();
    let cases = [
        ("u=8:02 t=9:00", 0, "t=8:02 u=9:00"),
        ("x=8:00 t=9:00", 0, "t=8:00 u=9:00"),
        ("t=9:00 u=9:02", 0, "t=9:00 u=9:02"),
        ("t=9:00", 4, "t=9:00 u=9:00"),
        ("x=8:00 t=9:00 u=9:00", 4, "t=9:00 u=9:00"),
    ];
    for (index, (trips, code, expected)) in cases.into_iter().enumerate() {
        let prefix = format!("p{index}-");
        let options = format!("--id-prefix {prefix} --reset-settings --force {SELL_COPIES}");
        cluster.sync(&timetable("t=8:00 u=9:00"), &options, 0);
        cluster.book(&format!("{prefix}{FIRST}"), "1A");
        cluster.cli.json(&format!("trip update {prefix}{FIRST} --delay 60m"), 0);
        for _ in 0..2 {
            cluster.sync(&timetable(trips), &options, code);
            assert_eq!(cluster.departures(&prefix), expected, "{trips}");
        }
        if code != 0 {
            let options = format!("{options} --match {prefix}{FIRST} {prefix}{FIRST}");
            cluster.sync(&timetable(trips), &options, 0);
        }
    }
}

#[test]
fn the_table_counts_only_new_trips_as_opened() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00 u=12:00"), "", 0);
    let text =
        cluster.text(&timetable("t=8:00 u=12:05 v=16:00"), "--sync --days 1 --feed-id rail", 0);
    assert_eq!(text.lines().find_map(|line| line.strip_prefix("opened")).unwrap().trim(), "1");
}
