//! What is in doubt stays off sale, until the feed or staff settle it.

use serde_json::{Value, json};

use super::import::{Cluster, FIRST, feed};
use super::network::network;
use super::sync::timetable;

const OTHER: &str = "u@2090-06-01";
const MINIBUS: &str = "--layout samples/layouts/minibus.txt";

impl Cluster {
    /// Whether a hold of these legs is granted. It is released again.
    pub(crate) fn sells(&self, trip: &str, legs: &str) -> bool {
        let line = format!("hold {trip} --best 1 --legs {legs} -o json --timeout 30s");
        let output = self.cli.command(&line).output().unwrap();
        if !output.status.success() {
            let error = String::from_utf8(output.stderr).unwrap();
            assert!(error.contains("off sale"), "{error}");
            return false;
        }
        let held: Value = serde_json::from_slice(&output.stdout).unwrap();
        self.cli.json(&format!("release {trip} {}", held["hold"].as_str().unwrap()), 0);
        true
    }

    /// Runs the command that the report names for selling the trip of its first entry.
    fn resume_as_reported(&self, result: &Value) {
        let way = result["closed"][0]["settle"][1].as_str().unwrap();
        self.cli.json(way.split_once("seatgrid ").unwrap().1, 0);
    }
}

/// The trip, cause and stops of each closure in a result.
pub(crate) fn closed(result: &Value) -> Value {
    let all = result["closed"].as_array().unwrap();
    all.iter().map(|it| json!([it["trip"], it["cause"], it["stops"]])).collect()
}

#[test]
fn one_vehicle_under_two_ids_is_sold_once_until_staff_say_that_they_are_two() {
    let cluster = Cluster::start();
    let files = timetable("t=8:00 u=8:00 v=12:00");
    for options in ["--dry-run", "", "--sync"] {
        let result = cluster.import(&files, &format!("--days 1 --feed-id rail {options}"), 4);
        assert_eq!(closed(&result), json!([[OTHER, "duplicate", []]]), "{options}");
    }
    let refusal = cluster.cli.error(&format!("hold {OTHER} 1A"), 4);
    assert!(refusal.contains(&format!("it repeats {FIRST}")), "{refusal}");
    assert!(cluster.sells(FIRST, "0..2") && cluster.sells("v@2090-06-01", "0..2"));
    let text = cluster.text(&files, "--days 1 --feed-id rail --sync", 4);
    assert!(text.contains(&format!("seatgrid trip cancel {OTHER}")), "{text}");

    cluster.resume_as_reported(&cluster.sync(&files, "", 4));
    cluster.book(OTHER, "1A");
    for files in [files, timetable("u=8:00 t=8:00 v=12:05")] {
        assert_eq!(closed(&cluster.sync(&files, "", 0)), json!([]));
        assert!(cluster.sells(FIRST, "0..2") && cluster.sells(OTHER, "0..2"));
    }
}

#[test]
fn the_trip_that_is_on_sale_stays_so_whatever_the_order_of_the_feed() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00"), "", 0);
    let result = cluster.sync(&timetable("u=8:00 t=8:00"), "", 4);
    assert_eq!(closed(&result), json!([[OTHER, "duplicate", []]]));

    // The booking on the original has a seat of the same vehicle.
    cluster.book(FIRST, "1A");
    let result = cluster.sync(&timetable("u=8:00"), "", 4);
    assert_eq!(closed(&result), json!([[OTHER, "duplicate", []], [FIRST, "pending", []]]));
    cluster.sync(&timetable("u=8:00"), &format!("--match {FIRST} {OTHER}"), 0);
    assert!(cluster.sells(FIRST, "0..2") && cluster.trip(OTHER).cancelled);
}

#[test]
fn a_duplicate_sells_only_the_legs_that_the_original_lacks() {
    let cluster = Cluster::start();
    let original = "t IC7 A@8:00 B@9:00 C@10:00 D@11:00";
    let result = cluster.sync(&network(&format!("u IC7 A@8:00 B@9:00 C@10:00; {original}")), "", 4);
    assert_eq!(closed(&result), json!([[OTHER, "duplicate", []]]));

    let cluster = Cluster::start();
    cluster.sync(&network(original), "", 0);
    let branch = "u IC7 X@7:00 B@9:00 C@10:00 Y@11:30 Z@12:00";
    let result = cluster.sync(&network(&format!("{original}; {branch}")), "", 4);
    assert_eq!(closed(&result), json!([[OTHER, "duplicate", ["X", "B"]]]));
    let rides = ["0..4", "1..2", "2..4"].map(|legs| cluster.sells(OTHER, legs));
    assert_eq!(rides, [false, false, true]);
}

#[test]
fn distant_stops_with_one_name_make_no_duplicate() {
    let cluster = Cluster::start();
    for (latitude, code) in [("48.101", 4), ("48.110", 0)] {
        let stops = format!("1,Church,48.1,8\n2,Church,{latitude},8\n3,Market,48.2,8\n");
        // A third one in another town makes the reader group the two.
        let stops = format!("{stops}4,Church,49,8\n");
        let files = network("t R 1@8:00 3@8:20; u R 2@8:00 3@8:20")
            .with("stops.txt", format!("stop_id,stop_name,stop_lat,stop_lon\n{stops}"));
        cluster.sync(&files, "--dry-run", code);
    }
}

#[test]
fn a_feed_under_a_second_prefix_is_off_sale_while_the_first_trips_run() {
    let cluster = Cluster::start();
    let copy = "b-t@2090-06-01";
    let import =
        |options: &str, code| cluster.import(&feed(), &format!("--days 1 {options}"), code);
    import("--id-prefix a-", 0);
    assert_eq!(closed(&import("--id-prefix b-", 4)), json!([[copy, "duplicate", []]]));
    assert_eq!(closed(&import("--dry-run", 4)), json!([[FIRST, "duplicate", []]]));
    import("--id-prefix a- --sync", 0);
    cluster.cli.json("trip update a-t@2090-06-01 --expected-delay 10m", 0);
    import("--id-prefix b- --sync", 4);
    assert!(cluster.sells("a-t@2090-06-01", "0..2") && !cluster.sells(copy, "0..2"));
    cluster.cli.json("trip cancel a-t@2090-06-01", 0);
    import("--id-prefix b- --sync", 0);
    assert!(cluster.sells(copy, "0..2"));
}

#[test]
fn a_change_that_waits_closes_what_it_would_remove() {
    let cluster = Cluster::start();
    let whole = "t R A@8:00 B@9:00 C@10:00; u Q A@12:00 B@13:00";
    cluster.sync(&network(whole), "", 0);
    let hold = cluster.book(FIRST, "12A");
    let rides = || ["0..1", "0..2"].map(|legs| cluster.sells(FIRST, legs));
    let swap = format!("{MINIBUS} --swap-vehicles");
    for seats in ["1A 1B 1C 1D 3A 3B 3C 3D", "4A 4B 4C 4D 5A 5B 5C 5D"] {
        cluster.book(FIRST, seats);
    }
    for (trips, options, stops, expected) in [
        ("u Q A@12:00 B@13:00", "", json!([]), [false, false]),
        ("t R A@8:00 B@9:00; u Q A@12:00 B@13:00", "", json!(["C"]), [true, false]),
        (whole, &swap, json!([]), [false, false]),
    ] {
        cluster.sync(&network(trips), &format!("{options} --dry-run"), 0);
        assert_eq!(rides(), [true, true], "{trips}");
        let result = cluster.sync_twice(trips, options, 4);
        assert_eq!(closed(&result), json!([[FIRST, "pending", stops]]), "{trips}");
        assert!(result["closed"][0]["settle"][0].as_str().unwrap().contains("--displace"));
        assert_eq!(rides(), expected, "{trips}");
        assert!(cluster.sells(OTHER, "0..1"));
        // A feed that takes the change back settles it.
        cluster.sync(&network(whole), "--swap-vehicles", 0);
    }
    let shorter = network("t R A@8:00 B@9:00; u Q A@12:00 B@13:00");
    cluster.sync(&shorter, "", 4);
    cluster.sync(&shorter, "--displace", 0);
    assert!(cluster.sells(FIRST, "0..1") && cluster.trip(FIRST).suspensions.is_empty());
    assert_eq!(cluster.lookup(FIRST, &hold)["state"], "confirmed");
}

#[test]
fn a_guess_closes_its_rides_until_the_feed_is_corrected() {
    let cluster = Cluster::start();
    let blank = feed().edit("stop_times.txt", "09:00:00,09:10:00", ",");
    assert_eq!(closed(&cluster.sync(&blank, "", 4)), json!([[FIRST, "guess", ["Bern"]]]));
    assert_eq!(["0..1", "1..2", "0..2"].map(|it| cluster.sells(FIRST, it)), [false, false, true]);
    cluster.sync(&feed(), "", 0);
    cluster.book(FIRST, "1A --legs 1..2");

    // Neither the trip nor its booking gets a guessed time.
    let stops = cluster.trip(FIRST).stops;
    let backwards = feed().edit("stop_times.txt", "09:00:00,09:10:00", "02:00:00,02:10:00");
    for files in [blank, backwards, feed().edit("agency.txt", "Europe/Berlin", "")] {
        let result = cluster.sync(&files, &format!("--force --match {FIRST} {FIRST}"), 4);
        assert_eq!(result["closed"][0]["cause"], "guess", "{result}");
        assert!(cluster.trip(FIRST).stops == stops && !cluster.sells(FIRST, "1..2"));
        cluster.sync(&feed(), "", 0);
        assert!(cluster.sells(FIRST, "1..2"));
    }
}

#[test]
fn a_guess_that_staff_accept_stays_on_sale_but_another_does_not() {
    let cluster = Cluster::start();
    let blank = network("t R A@8:00 B@ C@10:00 D@11:00; u R A@12:00 B@ C@14:00");
    let result = cluster.sync(&blank, "", 4);
    cluster.resume_as_reported(&result);
    assert_eq!(closed(&cluster.sync(&blank, "", 4)), json!([[OTHER, "guess", ["B"]]]));
    cluster.sync(&blank, "--sell-anyway guess", 0);
    // The doubts are now on other lines.
    cluster.sync(&network("u R A@12:00 B@ C@14:00; t R A@8:00 B@ C@10:00 D@11:00"), "", 0);
    assert!(cluster.sells(FIRST, "0..1") && cluster.sells(OTHER, "0..1"));
    let moved = network("t R A@8:00 B@9:00 C@ D@11:00; u R A@12:00 B@ C@14:00");
    assert_eq!(closed(&cluster.sync(&moved, "", 4)), json!([[FIRST, "guess", ["C"]]]));
}

#[test]
fn a_replacement_bus_is_off_sale_until_it_has_its_own_seats() {
    let cluster = Cluster::start();
    let run_as = |kind| {
        feed().with("routes.txt", format!("route_id,route_short_name,route_type\nr,7,{kind}\n"))
    };
    cluster.write_fleet(&[
        "route_types = 'bus'; optional = true; layout = 'samples/layouts/minibus.txt'",
        "layout = 'samples/layouts/coach-50.json'",
    ]);
    cluster.import(&run_as(2), "--days 1", 0);
    let hold = cluster.book(FIRST, "12A");
    cluster.import(&run_as(102), "--days 1 --sync", 0);
    assert!(cluster.text(&run_as(714), "--days 1", 4).contains("route type: bus (was rail)"));
    for _ in 0..2 {
        let result = cluster.import(&run_as(714), "--days 1 --sync --swap-vehicles", 4);
        assert_eq!(closed(&result), json!([[FIRST, "vehicle", []]]));
    }
    cluster.with_fleet(&run_as(714), "--sync", 4);
    assert!(!cluster.sells(FIRST, "0..2"));
    for options in ["--sync --swap-vehicles", "--sync"] {
        cluster.with_fleet(&run_as(714), options, 0);
    }
    assert!(cluster.sells(FIRST, "0..2") && cluster.capacity(FIRST) == 15);
    assert_eq!(cluster.lookup(FIRST, &hold)["state"], "confirmed");
}

#[test]
fn a_trip_that_has_arrived_is_not_closed() {
    let cluster = Cluster::start();
    let past = "--from 2001-01-01 --days 1 --feed-id rail";
    cluster.import(&timetable("t=8:00 u=8:00"), &format!("{past} --sell-anyway duplicate"), 0);
    let version = cluster.trip("t@2001-01-01").version;
    let files = timetable("t=8:00 u=8:00").edit("stop_times.txt", "t,9:00", "t,");
    cluster.import(&files, &format!("{past} --sync {MINIBUS}"), 0);
    assert_eq!(cluster.trip("t@2001-01-01").version, version);
}
