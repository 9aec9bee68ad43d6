//! A fleet file gives each trip its layout and fare classes.

use std::collections::BTreeMap;
use std::path::Path;

use client_sdk::{Hold, TripView};
use futures::future::join_all;
use serde_json::{Value, json};

use super::closed::closed;
use super::import::{Cluster, FIRST, statuses};
use super::network::network;
use super::property::{FEED, trips};
use crate::gtfs_support::Files;

const COACH: &str = "layout = 'samples/layouts/coach-50.json'";
const MINIBUS: &str = "layout = 'samples/layouts/minibus.txt'";
const IMPORT: &str = "trip import gtfs feed --fleet fleet.toml --from 2090-06-01 --days 1";
const TRAINS: &str = "t ICE-521 A@8:00 B@9:00; u IC-2037 A@10:00 B@11:00; v NJ-421 A@22:00 B@23:00";

/// A [`network`] whose route names have a space in place of a hyphen.
fn trains(trips: &str) -> Files {
    let routes = "route_id,route_short_name,route_long_name\n\
                  ICE-521,ICE 521,Rhein–Main\nIC-2037,IC 2037,\nNJ-421,,NJ 421\n";
    network(trips).with("routes.txt", routes)
}

impl Cluster {
    /// Writes a fleet file with these rules, whose lines are separated by `;`.
    pub(crate) fn write_fleet(&self, rules: &[&str]) {
        let rules = rules.iter().map(|rule| format!("[[rule]]\n{}\n", rule.replace(';', "\n")));
        std::fs::write(self.cli.path("fleet.toml"), String::from_iter(rules)).unwrap();
    }

    /// Imports one day with the fleet file.
    pub(crate) fn with_fleet(&self, files: &Files, options: &str, code: i32) -> Value {
        files.write(&self.cli.path("feed"));
        self.cli.json(&format!("{IMPORT} {options}"), code)
    }

    pub(crate) fn capacity(&self, trip: &str) -> u32 {
        self.trip(trip).totals.unwrap().capacity
    }
}

#[test]
fn the_sample_gives_each_route_its_vehicle_and_skips_the_ferry() {
    let cluster = Cluster::start();
    let line =
        "trip import gtfs samples/gtfs --fleet samples/fleet.toml --from 2030-01-07 --days 1";
    let output = cluster.cli.command(&format!("{line} --dry-run --timeout 60s")).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let words = Vec::from_iter(text.split_whitespace()).join(" ");
    assert!(words.contains("2 (line 8) layouts/coach-50.json classes.json 2 D2"), "{text}");
    assert!(words.contains("3 (line 15) skipped 1 Ferry Rostock - Gedser"), "{text}");
    let result = cluster.cli.json(line, 0);
    assert_eq!(["found", "opened", "skipped"].map(|count| &result[count]), [5, 4, 1]);
    let [night, day] =
        ["n1-south", "d2-morning"].map(|id| cluster.trip(&format!("{id}@2030-01-07")));
    assert_eq!([night.classes.len(), day.classes.len()], [0, 3]);
    assert!(day.totals.unwrap().capacity == 50 && night.totals.unwrap().capacity > 50);
    assert_eq!(cluster.cli.json(line, 0)["unchanged"], 4);
    assert_eq!(cluster.cli.json(&format!("{line} --sync"), 0)["unchanged"], 4);
}

#[test]
fn a_rule_matches_names_ids_and_numbers() {
    let cluster = Cluster::start();
    let numbered = trains(TRAINS)
        .edit("trips.txt", "service_id", "service_id,trip_short_name")
        .edit("trips.txt", "IC-2037,daily", "IC-2037,daily,0077a");
    for (selector, names) in [
        ("routes = 'IC *'", "IC 2037 0077a"),
        ("route = ['ice  521', 'nj*']", "ICE 521,NJ 421"),
        ("routes = 'rhein*main'", "ICE 521"),
        ("routes = '*C*2*1'", "ICE 521"),
        ("routes = ['ICE', 'ICE 521*1']; optional = true", ""),
        ("route_ids = ['NJ-421', 'ice-521']", "NJ 421"),
        ("numbers = [52, 421, 2037]", "NJ 421"),
        ("numbers = ['70 – 80', 521.0]", "IC 2037 0077a,ICE 521"),
        ("numbers = '*7A'", "IC 2037 0077a"),
        ("routes = 'I*'; numbers = '400-599'", "ICE 521"),
        ("", "IC 2037 0077a,ICE 521,NJ 421"),
    ] {
        cluster.write_fleet(&[&format!("{selector};{COACH}"), "skip = true"]);
        let result = cluster.with_fleet(&numbered, "--dry-run", 0);
        let names = Vec::from_iter(names.split_terminator(','));
        assert_eq!(result["fleet"]["rules"][0]["names"], json!(names), "{selector}");
        assert_eq!([&result["new"], &result["skipped"]], [names.len(), 3 - names.len()]);
    }
}

#[test]
fn a_number_matches_as_people_write_it() {
    let cluster = Cluster::start();
    let header = "trip_id,route_id,service_id,trip_short_name";
    for (name, entries, others) in [
        ("EN 476 Aurora /406", "476, 406, '470—479', 'en476', '476 aurora'", "47, 'NJ 476'"),
        ("０５２１-b", "521, '521 B', 'ICE 521', '٥٢١'", "'521 c', 'IC 521'"),
    ] {
        let files = trains("t ICE-521 A@8:00 B@9:00")
            .edit("routes.txt", "ICE 521", "ICE")
            .with("trips.txt", format!("{header}\nt,ICE-521,daily,{name}\n"));
        for entry in entries.split(", ") {
            cluster.write_fleet(&[&format!("numbers = {entry};{COACH}"), "skip = true"]);
            assert_eq!(cluster.with_fleet(&files, "--dry-run", 0)["new"], 1, "{entry}");
        }
        cluster.write_fleet(&[&format!("numbers = [{others}];{COACH}"), "skip = true"]);
        let error = cluster.cli.error(IMPORT, 2);
        assert!(error.contains("rule 1 of the fleet matches no trip"), "{error}");
    }
}

#[test]
fn a_rule_needs_a_trip_on_any_day_of_the_feed() {
    let cluster = Cluster::start();
    let files = trains(TRAINS)
        .plus("calendar.txt", "later,1,1,1,1,1,1,1,20900701,20900731\n")
        .edit("trips.txt", "NJ-421,daily", "NJ-421,later");
    cluster.write_fleet(&[&format!("numbers = 421;{MINIBUS}"), COACH]);
    assert_eq!(cluster.with_fleet(&files, "", 0)["opened"], 2);
}

#[test]
fn a_trip_without_a_rule_is_listed_and_not_opened() {
    let cluster = Cluster::start();
    cluster.write_fleet(&[
        &format!("routes = 'IC*';{COACH}"),
        &format!("numbers = 521; optional = true;{MINIBUS}"),
    ]);
    for options in ["--dry-run", "", "--sync"] {
        let result = cluster.with_fleet(&trains(TRAINS), options, 4);
        assert_eq!(result["fleet"]["unmatched"], json!({"trips": 1, "names": ["NJ 421"]}));
        assert_eq!(result["fleet"]["rules"][1]["trips"], 0);
        let last = statuses(&result).as_array().unwrap().last().cloned();
        assert_eq!(last, Some(json!(["v@2090-06-01", "no_rule"])));
    }
    assert_eq!(cluster.routes(), "t=A,B u=A,B");
    assert_eq!(cluster.capacity(FIRST), 50);
}

#[test]
fn a_trip_that_the_fleet_leaves_out_goes_off_sale_and_still_follows_the_feed() {
    let cluster = Cluster::start();
    cluster.write_fleet(&[COACH]);
    cluster.with_fleet(&trains(TRAINS), "", 0);
    let hold = cluster.book(FIRST, "1A");
    cluster.write_fleet(&["routes = 'ICE *'; skip = true", &format!("routes = 'IC *';{COACH}")]);
    let later = trains(&TRAINS.replace("8:00", "8:05"));
    let result = cluster.with_fleet(&later, "--sync --force --swap-vehicles", 4);
    assert_eq!(closed(&result), json!([[FIRST, "vehicle", []], ["v@2090-06-01", "vehicle", []]]));
    assert_eq!(result["outside_fleet"], json!([FIRST, "v@2090-06-01"]));
    assert_eq!(statuses(&result), json!([[FIRST, "changed"]]));
    assert_eq!(cluster.lookup(FIRST, &hold)["state"], "confirmed");
}

#[test]
fn a_sync_reports_another_layout_and_swaps_the_vehicle_only_on_request() {
    let cluster = Cluster::start();
    let files = trains(TRAINS);
    cluster.write_fleet(&[COACH]);
    cluster.with_fleet(&files, "", 0);
    let moved = cluster.book(FIRST, "12A");
    cluster.write_fleet(&[&format!("numbers = 521;{MINIBUS}"), COACH]);
    assert_eq!(statuses(&cluster.with_fleet(&files, "", 4)), json!([[FIRST, "conflict"]]));
    // A change of the timetable must not end the report.
    let files = trains(&TRAINS.replace("8:00", "8:05"));
    for options in ["--dry-run", "--sync --force", "--sync"] {
        let listed = &cluster.with_fleet(&files, options, 4)["other_layout"];
        assert_eq!((listed.as_array().unwrap().len(), &listed[0]["trip"]), (1, &json!(FIRST)));
    }
    assert!(cluster.capacity(FIRST) == 50 && !cluster.sells(FIRST, "0..1"));
    cluster.with_fleet(&files, "--sync --sell-anyway vehicle", 0);

    let swap = "--sync --swap-vehicles";
    let party = cluster.book(FIRST, "1A 1B 1C 1D 3A 3B 3C 3D 4A 4B 4C 4D 5A 5B 5C 5D");
    assert!(cluster.with_fleet(&files, swap, 4).to_string().contains(&party));
    assert_eq!(cluster.capacity(FIRST), 50);
    let plan = |options: &str| {
        let options = format!("{options} --dry-run --sell-anyway vehicle");
        let preview = cluster.with_fleet(&files, &options, 0);
        format!("{swap} --force --plan {}", preview["plan_id"].as_str().unwrap())
    };
    cluster.with_fleet(&files, &plan("--sync"), 4);
    assert_eq!(cluster.with_fleet(&files, &plan(swap), 0)["changed"], 1);
    assert_eq!(cluster.capacity(FIRST), 15);
    let states = [moved, party].map(|hold| cluster.lookup(FIRST, &hold)["state"].clone());
    assert_eq!(states, ["confirmed"; 2]);
    let trip = cluster.trip(FIRST);
    assert_eq!((trip.totals.unwrap().sold, trip.displaced.unwrap().passengers), (15, 2));
    let again = cluster.with_fleet(&files, swap, 0);
    assert_eq!([&again["unchanged"], &again["other_layout"]], [&json!(3), &json!([])]);
}

#[test]
fn a_replacement_vehicle_stays_until_the_fleet_has_another_layout() {
    let cluster = Cluster::start();
    let files = trains(TRAINS);
    let swap = "--sync --swap-vehicles";
    let break_down = || {
        let line = format!("trip swap-vehicle {FIRST} --layout samples/layouts/minibus.txt");
        cluster.cli.json(&line, 0);
    };
    cluster.write_fleet(&[COACH]);
    cluster.with_fleet(&files, "", 0);
    break_down();
    cluster.with_fleet(&trains(&TRAINS.replace("8:00", "8:05")), swap, 0);
    assert_eq!(cluster.capacity(FIRST), 15);
    cluster.with_fleet(&files, &format!("{swap} --discard-changes"), 0);
    assert_eq!(cluster.capacity(FIRST), 50);

    // An earlier release has not stored the layout, so the first sync looks at the seats.
    cluster.forget_baseline();
    assert_eq!(cluster.with_fleet(&files, "--sync", 0)["other_layout"], json!([]));
    break_down();
    assert_eq!(cluster.with_fleet(&files, swap, 0)["unchanged"], 3);
    cluster.write_fleet(&["layout = 'samples/layouts/double-deck-coach.json'"]);
    assert_eq!(cluster.with_fleet(&files, swap, 0)["changed"], 3);
}

#[test]
fn a_replacement_vehicle_of_an_earlier_release_stays_unless_changes_are_discarded() {
    let cluster = Cluster::start();
    let files = trains(TRAINS);
    cluster.sync(&files, "", 0);
    cluster.cli.json(&format!("trip swap-vehicle {FIRST} --layout samples/layouts/minibus.txt"), 0);
    cluster.forget_baseline();
    for _ in 0..2 {
        let result = cluster.sync(&files, "--swap-vehicles", 0);
        assert_eq!(result["other_layout"][0]["unconfirmed"], true);
        assert_eq!(cluster.capacity(FIRST), 15);
    }
    let text = cluster.text(&files, "--sync --days 1 --feed-id rail", 0);
    assert!(text.contains("--swap-vehicles --discard-changes"), "{text}");
    cluster.sync(&files, "--swap-vehicles --discard-changes", 0);
    assert_eq!(cluster.capacity(FIRST), 50);
}

#[test]
fn each_rule_has_its_own_column_mapping() {
    let cluster = Cluster::start();
    let files = trains(TRAINS);
    std::fs::write(cluster.cli.path("fleet.csv"), "Series,Seat\nA,1A\nB,1A\nB,1B\n").unwrap();
    cluster.write_fleet(&["layout = 'fleet.csv'"]);
    let error = cluster.cli.error(IMPORT, 1);
    assert!(error.contains(r#""mapping":"Series=?""#) && error.contains("`columns`"), "{error}");
    cluster.write_fleet(&[
        "routes = 'ICE *';layout = 'fleet.csv';columns = 'Series:B=only'",
        "layout = 'fleet.csv';columns = 'Series:A=only'",
    ]);
    cluster.with_fleet(&files, "", 0);
    assert_eq!([FIRST, "u@2090-06-01"].map(|trip| cluster.capacity(trip)), [2, 1]);
}

#[test]
fn an_aisle_or_a_rank_makes_another_layout() {
    let cluster = Cluster::start();
    let files = network("t R A@8:00 B@9:00");
    let sync = |seats: &str, options: &str| {
        std::fs::write(cluster.cli.path("seats.csv"), seats.replace(' ', "\n")).unwrap();
        let options = format!("--sync --days 1 --layout seats.csv -o json {options}");
        // A warning about the gap follows the result.
        let text = cluster.text(&files, &options, 0);
        serde_json::from_str::<Value>(text.lines().next().unwrap()).unwrap()
    };
    sync("Row,Seat 1,A 1,B 1,C 1,D", "");
    for seats in ["Row,Seat 1,A 1,B 1,_ 1,C 1,D", "Row,Seat,Rank 1,A,2 1,B,2 1,_, 1,C,1 1,D,1"] {
        assert_eq!(sync(seats, "")["other_layout"][0]["trip"], FIRST, "{seats}");
        assert_eq!(sync(seats, "--swap-vehicles")["changed"], 1, "{seats}");
        assert_eq!(sync(seats, "--swap-vehicles --discard-changes")["unchanged"], 1, "{seats}");
    }
    let id = FIRST.parse().unwrap();
    let trip =
        cluster.with_client(async |client| client.trip(&id, TripView::with_seats()).await.unwrap());
    assert_eq!(Vec::from_iter(trip.seats.iter().map(|seat| seat.place)), [0, 1, 3, 4]);
}

#[test]
fn a_trip_that_has_departed_keeps_its_vehicle() {
    let cluster = Cluster::start();
    let files = trains(TRAINS);
    cluster.import(&files, "--from 2001-01-01", 0);
    let options = "--from 2001-01-01 --sync --swap-vehicles --layout samples/layouts/minibus.txt";
    assert_eq!(cluster.import(&files, options, 0)["unchanged"], 6);
    assert_eq!(cluster.capacity("t@2001-01-01"), 50);
}

#[test]
fn a_mistake_in_the_file_is_named_and_opens_nothing() {
    let cluster = Cluster::start();
    trains(TRAINS).write(&cluster.cli.path("feed"));
    std::fs::write(cluster.cli.path("roof.json"), r#"[{"name": "a", "zone": "Roof"}]"#).unwrap();
    for (rule, code, cause) in [
        ("rutes = 'ICE *'; skip = true", 2, "line 4: unknown field `rutes`"),
        ("routes = ICE; skip = true", 2, "fleet.toml, line 4"),
        ("routes = []; skip = true", 2, "line 4: the list is empty"),
        ("routes = ' '; skip = true", 2, "`routes` has an empty entry"),
        ("numbers = 1.5; skip = true", 2, "whole number"),
        ("numbers = '9-1'; skip = true", 2, "rule at line 3: the range `9-1` runs backwards"),
        ("routes = 'ICE *'", 2, "expected a `layout`"),
        (&format!("skip = true;{COACH}"), 2, "a rule that skips"),
        ("layout = 'missing.json'", 1, "rule at line 3"),
        (&format!("classes = 'roof.json';{COACH}"), 2, "rule 2 of the fleet"),
        ("route_types = 'train'; skip = true", 2, "unknown route type `train`"),
        ("routes = 'TGV *'; skip = true", 2, "rule 2 of the fleet matches no trip"),
        ("routes = 'NJ *'; skip = true", 2, "because rule 1 matches first"),
    ] {
        cluster.write_fleet(&[COACH, rule]);
        let error = cluster.cli.error(IMPORT, code);
        assert!(error.contains(cause), "{rule}: {error}");
    }
    for (rules, cause) in [(vec![], "no rule"), (vec!["skip = true"; 1001], "more than 1000")] {
        cluster.write_fleet(&rules);
        assert!(cluster.cli.error(IMPORT, 2).contains(cause));
    }
    assert_eq!(cluster.routes(), "");
}

#[test]
fn a_file_from_windows_is_the_same_fleet() {
    let cluster = Cluster::start();
    let text = "\u{feff}[[rule]]\r\nlayout = 'samples\\layouts\\minibus.txt'\r\n";
    std::fs::write(cluster.cli.path("fleet.toml"), text).unwrap();
    assert_eq!(cluster.with_fleet(&trains(TRAINS), "", 0)["opened"], 3);
}

#[test]
#[ignore = "needs third-party feeds; see CONTRIBUTING.md"]
fn real_feed_with_three_layouts_is_booked_and_synced_without_a_change() {
    let cluster = Cluster::start();
    cluster.write_fleet(&[
        "routes = 'ICE *'; layout = 'samples/layouts/train-ice-like.json';\
         classes = 'samples/classes.json'",
        "routes = 'IC *'; layout = 'samples/layouts/compartment-coach.json'",
        "routes = 'NJ *'; layout = 'samples/layouts/night-train-sleeper.json'",
        "routes = 'Bus*'; skip = true",
    ]);
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(FEED);
    std::fs::copy(path, cluster.cli.path("db.zip")).unwrap();
    let line = "trip import gtfs db.zip --fleet fleet.toml --feed-id db \
                --from 2019-04-03 --days 2 --shift-to 2090-06-01";
    let imported = cluster.cli.json(line, 0);
    let matched = [0, 1, 2, 3].map(|at| imported["fleet"]["rules"][at]["trips"].as_u64().unwrap());
    assert_eq!(matched, [215, 110, 35, 88]);
    assert_eq!(imported["repeated"], json!([]));
    let opened: u64 = matched[..3].iter().sum();
    assert_eq!([&imported["opened"], &imported["skipped"]], [opened, matched[3]]);

    let mut kinds = BTreeMap::new();
    for trip in cluster.with_client(async |client| trips(&client, "").await) {
        let kind = trip.title.split(' ').next().unwrap().to_owned();
        let vehicle = (kind, trip.totals.unwrap().capacity, trip.classes.len());
        *kinds.entry(vehicle).or_insert(0) += 1;
    }
    let vehicles = Vec::from_iter(kinds.keys().map(|(_, seats, classes)| (*seats, *classes)));
    assert_eq!(vehicles, [(24, 0), (404, 3), (308, 0)]);
    assert_eq!(Vec::from_iter(kinds.into_values()), [matched[1], matched[0], matched[2]]);

    cluster.with_client(async |client| {
        let bookings = trips(&client, "").await.into_iter().map(async |trip| {
            let id = trip.trip_id.parse().unwrap();
            let seats = client.trip(&id, TripView::with_seats()).await.unwrap().seats;
            let hold = client.hold(Hold::new(&id, [seats[0].name.as_str()])).await.unwrap();
            client.book(&hold).await.unwrap();
        });
        join_all(bookings).await;
    });
    let versions = || {
        let trips = cluster.with_client(async |client| trips(&client, "").await);
        assert!(trips.iter().all(|trip| trip.totals.unwrap().sold == 1));
        Vec::from_iter(trips.into_iter().map(|trip| (trip.trip_id, trip.version)))
    };
    let before = versions();
    let synced = cluster.cli.json(&format!("{line} --sync --swap-vehicles --force"), 0);
    assert_eq!(synced["unchanged"], opened);
    for list in ["trips", "other_layout", "kept_changes", "outside_fleet"] {
        assert_eq!(synced[list], json!([]), "{list}");
    }
    assert_eq!(versions(), before);
}

#[test]
fn a_swap_lists_the_level_and_the_compartment_that_a_passenger_loses() {
    let cluster = Cluster::start();
    let files = network("t Night A@22:00 B@23:00");
    for (name, seats) in [("old.csv", "1,Middle,yes\n2,Upper,yes"), ("new.csv", "1,Upper,no")] {
        let list = format!("Seat,Berth Type,Women only\n{seats}\n");
        std::fs::write(cluster.cli.path(name), list).unwrap();
    }
    cluster.write_fleet(&["layout = 'old.csv'"]);
    cluster.with_fleet(&files, "--feed-id night", 0);
    cluster.cli.json("hold t@2090-06-01 1 --entitled women-only", 0);
    cluster.write_fleet(&["layout = 'new.csv'"]);
    let swap = format!("{IMPORT} --feed-id night --sync --swap-vehicles");
    let text = String::from_utf8(cluster.cli.command(&swap).output().unwrap().stdout).unwrap();
    assert!(text.contains("moves to 1; no longer women-only, berth-middle"), "{text}");
}
