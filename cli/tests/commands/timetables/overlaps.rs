//! No departure, or part of one, is on sale twice.

use serde_json::json;

use super::import::{Cluster, FIRST, statuses};
use super::network::network;
use super::sync::timetable;

const OTHER: &str = "u@2090-06-01";
const THROUGH: &str = "t R A@8:00 B@9:00 C@10:00 D@11:00 E@12:00";
const SPLIT: &str = "t R A@8:00 B@9:00 C@10:00; u R C@10:00 D@11:00 E@12:00";

#[test]
fn a_split_of_a_booked_trip_waits_for_a_match_and_for_consent() {
    let cluster = Cluster::start();
    cluster.sync(&network(THROUGH), "", 0);
    cluster.book(FIRST, "1A");
    for (old, new) in [("t R", "t R"), ("t R", "x R"), ("u R", "u Q"), ("D@11:00", "D@11:05")] {
        let trip = &cluster.sync_twice(&SPLIT.replace(old, new), "--force", 4)["trips"][0];
        assert_eq!(trip["candidates"].as_array().unwrap().len(), 2, "{trip}");
        assert_eq!(cluster.routes(), "t=A,B,C,D,E");
    }
    cluster.sync_twice(SPLIT, &format!("--match {FIRST} {FIRST}"), 4);
    assert_eq!(cluster.routes(), "t=A,B,C,D,E");
    cluster.sync_twice(SPLIT, &format!("--match {FIRST} {FIRST} --force"), 0);
    assert_eq!(cluster.routes(), "t=A,B,C u=C,D,E");
}

#[test]
fn a_trip_is_not_extended_over_a_booked_one() {
    let cluster = Cluster::start();
    cluster.sync(&network(SPLIT), "", 0);
    let hold = cluster.book(OTHER, "1A");
    for merged in [THROUGH, "t R A@8:00 B@9:00 C@10:00 D@11:00; u R D@11:00 E@12:00"] {
        let result = cluster.sync_twice(merged, "--force", 4);
        assert_eq!(statuses(&result), json!([[FIRST, "ambiguous"], [OTHER, "ambiguous"]]));
        assert_eq!(cluster.routes(), "t=A,B,C u=C,D,E");
    }
    cluster.sync_twice(THROUGH, &format!("--match {OTHER} {FIRST}"), 0);
    assert_eq!(cluster.routes(), "u=A,B,C,D,E");
    assert_eq!(cluster.lookup(OTHER, &hold)["legs"], "2..4");
}

#[test]
fn trips_without_sales_are_split_and_merged_as_previewed() {
    let cluster = Cluster::start();
    for (trips, expected) in [(THROUGH, "t=A,B,C,D,E"), (SPLIT, "t=A,B,C u=C,D,E")].repeat(2) {
        let preview = cluster.sync(&network(trips), "--dry-run", 0);
        let plan = format!("--plan {}", preview["plan_id"].as_str().unwrap());
        cluster.sync(&network(trips), &plan, 0);
        assert_eq!(cluster.routes(), expected);
    }
}

#[test]
fn a_replacement_waits_while_its_predecessor_stays_on_sale() {
    let cluster = Cluster::start();
    cluster.import(&network("t R A@8:00 B@9:00"), "--days 1", 0);
    let replacements = ["u R A@8:20 B@9:20", "u Q A@8:00 B@9:00"];
    let assert_held = |trips: &str, options: &str| {
        let text = cluster.text(&network(trips), &format!("--days 1 {options}"), 4);
        assert!(text.contains(&format!("overlaps {FIRST}")), "{text}");
        assert_eq!(cluster.routes(), "t=A,B");
    };
    replacements.iter().for_each(|trips| assert_held(trips, "--sync"));
    cluster.sync(&network("t R A@8:00 B@9:00"), "", 0);
    replacements.iter().for_each(|trips| assert_held(trips, "--feed-id rail"));
    for trips in replacements {
        cluster.sync_twice(&format!("{trips}; stub Z"), "", 4);
        assert_eq!(cluster.routes(), "t=A,B");
    }
    cluster.sync_twice(replacements[0], "", 0);
    assert_eq!(cluster.routes(), "u=A,B");
}

#[test]
fn a_withdrawn_trip_is_not_reopened_beside_its_booked_replacement() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00"), "", 0);
    cluster.sync(&timetable("u=8:20"), "", 0);
    cluster.book(OTHER, "1A");
    cluster.sync(&timetable("t=8:00"), "", 4);
    assert_eq!(cluster.departures(""), "u=8:20");
}

#[test]
fn a_frozen_trip_is_not_replaced_by_an_open_one() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00"), "", 0);
    cluster.cli.json(&format!("sale freeze {FIRST}"), 0);
    assert_eq!(statuses(&cluster.sync(&timetable("u=8:20"), "", 4)), json!([[FIRST, "ambiguous"]]));
    cluster.sync(&timetable("u=8:20"), &format!("--match {FIRST} {OTHER}"), 0);
    assert_eq!(cluster.departures(""), "t=8:20");
    assert!(cluster.trip(FIRST).frozen);
}

#[test]
fn a_forgotten_or_misspelt_feed_id_opens_no_copy() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00"), "", 0);
    for trips in ["u=8:00", "u=8:05", "u=8:20", "u=8:00 v=8:00"] {
        for options in ["--days 1", "--days 1 --sync --feed-id rial"] {
            assert!(cluster.text(&timetable(trips), options, 4).contains("another --feed-id"));
            assert_eq!(cluster.departures(""), "t=8:00");
        }
    }
}

#[test]
fn an_untagged_copy_does_not_displace_the_tagged_trip() {
    let cluster = Cluster::start();
    cluster.import(&timetable("t=8:00 u=8:00"), "--days 1 --sell-anyway duplicate", 0);
    cluster.sync(&timetable("t=8:00"), "", 0);
    cluster.book(FIRST, "1A");
    cluster.sync(&timetable("u=8:00"), "", 0);
    assert_eq!(cluster.departures(""), "t=8:00");
}

#[test]
fn a_vanished_trip_can_be_matched_once_the_copy_of_its_departure_is_cancelled() {
    let cluster = Cluster::start();
    cluster.sync(&timetable("t=8:00"), "", 0);
    cluster.book(FIRST, "1A");
    let later = timetable("u=8:40");
    assert!(cluster.sync(&later, "", 4).to_string().contains("--match"));
    let hold = cluster.book(OTHER, "1A");
    cluster.sync(&later, &format!("--match {FIRST} {OTHER}"), 4);
    assert_eq!(cluster.departures(""), "t=8:00 u=8:40");
    cluster.cli.json(&format!("cancel {OTHER} {hold}"), 0);
    cluster.sync(&later, &format!("--match {FIRST} {OTHER}"), 0);
    assert_eq!(cluster.departures(""), "t=8:40");
}

#[test]
fn a_retimed_section_on_another_route_waits_for_the_booked_trip() {
    let cluster = Cluster::start();
    cluster.sync(&network(THROUGH), "", 0);
    cluster.book(FIRST, "1A");
    for trips in [
        "t R A@8:00 B@9:00 C@10:00; u Q C@10:02 D@11:00 E@12:01",
        "t R A@8:00 B@9:00 C@10:00; u Q C@10:02 E@11:57",
        "t R C@10:00 D@11:00 E@12:00; u Q A@7:58 B@8:58 C@9:58",
    ] {
        for options in [String::new(), format!("--match {FIRST} {FIRST}")] {
            cluster.sync_twice(trips, &options, 4);
            assert_eq!(cluster.routes(), "t=A,B,C,D,E");
        }
    }
}

#[test]
fn a_train_that_follows_a_vanished_one_over_a_few_stops_is_opened() {
    let cluster = Cluster::start();
    let evening = "v R A@20:00 E@23:00";
    cluster.sync(&network(&format!("{THROUGH}; {evening}")), "", 0);
    cluster.book(FIRST, "1A");
    let trips = format!("u Q X@8:00 B@9:03 C@10:03 Y@11:00; {evening}");
    assert_eq!(cluster.sync_twice(&trips, "", 4)["new"], 1);
}

#[test]
fn a_retimed_departure_with_new_ids_and_names_waits_for_the_booked_trip() {
    let cluster = Cluster::start();
    cluster.sync(&network("t R A@8:00 B@9:00 C@10:00"), "", 0);
    let hold = cluster.book(FIRST, "1A --legs 1..2");
    let longer = "u R A-Hbf@8:01 B-Hbf@9:01 C-Hbf@10:01";
    for trips in [
        longer,
        "u R X@8:01 Y@9:01 Z@10:01",
        "u R C=A-Hbf@8:01 A=B-Hbf@9:01 B=C-Hbf@10:01",
        "u Q X@7:00 A-Hbf@8:01 B-Hbf@9:01 C-Hbf@10:01",
    ] {
        let result = cluster.sync_twice(trips, "--force", 4);
        assert_eq!(result["trips"][0]["candidates"], json!([OTHER]), "{trips}");
        assert_eq!(cluster.routes(), "t=A,B,C");
    }
    cluster.sync_twice(longer, &format!("--match {FIRST} {OTHER} --rename-stops"), 0);
    assert_eq!(cluster.routes(), "t=A-Hbf,B-Hbf,C-Hbf");
    assert_eq!(cluster.lookup(FIRST, &hold)["legs"], "1..2");
}

#[test]
fn a_split_with_new_ids_and_a_renamed_stop_waits_for_the_booked_trip() {
    let cluster = Cluster::start();
    cluster.sync(&network("t R A@8:00 B@9:00 C@10:00 D@11:00"), "", 0);
    cluster.book(FIRST, "1A --legs 0..1");
    for trips in [
        "u R X@8:00 2=B@9:00; v R 2=B@9:00 3=C@10:00 4=D@11:00",
        "u R X@8:03 B@9:02; v R B@9:05 C@10:00 D@11:00",
        "u Q X@8:00 B@9:00; v R B@9:00 C@10:00 D@11:00",
        "u R X@8:00 Y@9:00; v R Y@9:00 C@10:00 D@11:00",
        "u R A@8:00 B@9:00 C@10:00; v R C@10:00 Z@11:00",
        "u R X@8:00 B@9:00; v R B@9:00 C@10:00 D@11:00 A@12:00",
    ] {
        cluster.sync(&network(trips), "--force", 4);
        assert_eq!(cluster.routes(), "t=A,B,C,D", "{trips}");
    }
}

#[test]
fn a_merge_with_a_renamed_terminus_waits_for_the_booked_trip() {
    let cluster = Cluster::start();
    cluster.sync(&network("t R A@8:00 B@9:00; u R B@9:00 C@10:00 D@11:00"), "", 0);
    cluster.book(FIRST, "1A");
    cluster.sync_twice("w R X@8:00 B@9:00 C@10:00 D@11:00", "--force", 4);
    assert_eq!(cluster.routes(), "t=A,B u=B,C,D");
}

#[test]
fn close_departures_with_a_renamed_terminus_do_not_wait_for_each_other() {
    let cluster = Cluster::start();
    let trips = "t R A@8:00 B@9:00 C@10:00; u R A@8:10 B@9:10 C@10:10";
    cluster.sync(&network(trips), "", 0);
    for trip in [FIRST, OTHER] {
        cluster.book(trip, "1A");
    }
    cluster.sync_twice(&trips.replace('A', "X"), "--rename-stops", 0);
    assert_eq!(cluster.routes(), "t=X,B,C u=X,B,C");
}
