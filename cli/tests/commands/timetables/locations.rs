//! Stops are recognised by their codes and coordinates, and regardless of spacing.

use serde_json::json;

use super::import::{Cluster, FIRST};
use super::network::network;
use crate::gtfs_support::Files;

const OLD: &str = "t R a@8:00 b@9:00 c@10:00";
const NEW: &str = "u R 1@8:00 2@9:00 3@10:00";
const STOPS: &str = "a,Aach,A1,48.1,8.1\nb,Bad Berg,B1,48.2,8.2\nc,Celle,C1,48.3,8.3";

fn located(trips: &str, stops: &str) -> Files {
    let header = "stop_id,stop_name,stop_code,stop_lat,stop_lon";
    network(trips).with("stops.txt", format!("{header}\n{stops}\n"))
}

/// New ids throughout, and this row for the second stop.
fn renumbered(trips: &str, second: &str) -> Files {
    located(trips, &format!("1,Aach,A1,48.1,8.1\n2,{second}\n3,Celle,C1,48.3,8.3\n4,Dorf,,,"))
}

fn booked(files: &Files) -> (Cluster, String) {
    let cluster = Cluster::start();
    cluster.sync(files, "", 0);
    let hold = cluster.book(FIRST, "1A --legs 1..2");
    (cluster, hold)
}

#[test]
fn a_stop_with_a_new_id_keeps_its_bookings_by_spacing_code_or_coordinates() {
    let (cluster, hold) = booked(&located(OLD, STOPS));
    for (trips, second, route, legs) in [
        (NEW, "Bad  Berg,B1,48.2,8.2", "t=Aach,Bad Berg,Celle", "1..2"),
        (NEW, "BadBerg,,,", "t=Aach,Bad Berg,Celle", "1..2"),
        (NEW, "Kurhaus,B1,,", "t=Aach,Kurhaus,Celle", "1..2"),
        (NEW, "Kurhaus,,\"48,2001\",8.2", "t=Aach,Kurhaus,Celle", "1..2"),
        ("u R 1@8:00 4@8:30 2@9:00 3@10:00", "Kur,B1,48.203,8.2", "t=Aach,Dorf,Kur,Celle", "2..3"),
    ] {
        let files = renumbered(trips, second);
        cluster.sync(&files, "", 0);
        assert_eq!(cluster.routes(), route);
        assert_eq!(cluster.lookup(FIRST, &hold)["legs"], legs);
        assert_eq!(cluster.sync(&files, "", 0)["unchanged"], 1, "{second}");
        cluster.sync(&located(OLD, STOPS), "", 0);
    }
}

#[test]
fn a_code_or_id_at_another_place_and_an_ambiguous_position_move_no_booking() {
    let (cluster, hold) = booked(&located(OLD, STOPS));
    for files in [
        renumbered(NEW, "Kurhaus,B1,49.2,8.2"),
        renumbered("u R 1@8:00 2@9:20 3@10:00", "Kurhaus,B1,,"),
        renumbered(NEW, "Kurhaus,,48.203,8.2"),
        renumbered("u R 1@8:00 2@9:00 5@9:05 3@10:00", "Nord,,48.2,8.2\n5,Süd,,48.2,8.2"),
        located(OLD, &STOPS.replace("Bad Berg,B1,48.2", "Xanten,X1,51.6")),
    ] {
        assert_eq!(cluster.sync(&files, "", 4)["trips"][0]["bookings"][0]["hold"], hold);
        assert_eq!(cluster.routes(), "t=Aach,Bad Berg,Celle");
    }
}

/// Earlier releases stored what this one stores for a feed without codes and coordinates.
#[test]
fn a_trip_without_stored_locations_takes_them_from_the_previous_feed_or_the_next_sync() {
    let (cluster, _) = booked(&located(OLD, "a,Aach,,,\nb,Bad Berg,,,\nc,Celle,,,"));
    assert!(!cluster.trip(FIRST).source_key.contains("stops"));
    let old = located(OLD, STOPS);
    let new = renumbered(NEW, "Kurhaus,B1,48.2,8.2");
    let ended = |options: &str| {
        let preview = cluster.sync(&new, &format!("--dry-run {options}"), 0);
        preview["trips"][0]["bookings"].as_array().unwrap().len()
    };
    old.write(&cluster.cli.path("old"));
    assert_eq!([ended(""), ended("--previous old")], [1, 0]);
    assert_eq!(cluster.import(&old, "--days 1 --feed-id rail", 0)["unchanged"], 1);
    let result = cluster.sync(&old, "", 0);
    assert_eq!(result["trips"][0]["details"], json!(["stop codes and coordinates updated"]));
    assert_eq!(ended(""), 0);
}

#[test]
fn a_long_trip_stores_the_locations_of_both_its_ends() {
    let files = |ids: &str, end: &str| {
        let calls = String::from_iter((0..60).map(|at| format!(" {ids}{at}@8:{at:02}")));
        let stops = String::from_iter((0..60).map(|at| format!("{ids}{at},S{at},,48.{at:02},8\n")));
        located(&format!("t R{calls}"), &stops.replace("S59", end))
    };
    let cluster = Cluster::start();
    cluster.sync(&files("a", "Harbour"), "", 0);
    let hold = cluster.book(FIRST, "1A");
    assert_eq!(cluster.sync(&files("b", "Pier"), "", 0)["trips"][0]["renamed"][0]["hold"], hold);
}

#[test]
fn the_departure_decides_between_two_levels_of_a_station() {
    let (cluster, _) = booked(&located(OLD, STOPS));
    let trips = format!("{NEW}; v Q 5@15:00 3@16:00");
    cluster.sync(&renumbered(&trips, "Upper,,48.2,8.2\n5,Lower,,48.2,8.2"), "", 0);
    assert_eq!(cluster.routes(), "t=Aach,Upper,Celle v=Lower,Celle");
}
