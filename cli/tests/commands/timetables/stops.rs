//! Bookings keep their stations when a feed changes its stops.

use client_sdk::{UpdateTrip, pb};
use serde_json::json;

use super::import::{Cluster, FIRST, feed};
use super::network::network;

#[test]
fn another_platform_or_a_corrected_name_keeps_bookings() {
    let cluster = Cluster::start();
    let stops = "stop_id,stop_name,parent_station,platform_code\n\
                 a,Aach,NULL,NULL\nb,Bern 1,8500.0,1\nb2,Bern 2,8 500,2.0\n\
                 8500,Bern,,\nc,Cele,8E+06,\n";
    let files = feed().with("stops.txt", stops);
    cluster.sync(&files, "", 0);
    let hold = cluster.book(FIRST, "1A --legs 1..2");
    let files = files.edit("stop_times.txt", "b,2", "b2,2").edit("stops.txt", "Cele", "Celle");
    cluster.sync(&files, "", 0);
    let stops = cluster.trip(FIRST).stops.into_iter();
    let stops = Vec::from_iter(stops.map(|it| [it.id, it.name, it.station, it.platform].join(",")));
    assert_eq!(stops, ["a,Aach,,", "b2,Bern 2,8500,2", "c,Celle,,"]);
    assert_eq!(cluster.lookup(FIRST, &hold)["legs"], "1..2");
}

#[test]
fn an_earlier_visit_of_the_boarding_stop_does_not_take_the_booking() {
    let cluster = Cluster::start();
    let later =
        feed().edit("stop_times.txt", ",1\n", ",11\n").edit("stop_times.txt", ",2\n", ",12\n");
    let later = later.edit("stop_times.txt", ",3\n", ",13\n").plus("stops.txt", "x,Xanten\n");
    cluster.sync(&later, "", 0);
    let hold = cluster.book(FIRST, "1A --legs 0..1");
    let result = cluster.sync(&later.plus("stop_times.txt", "t,,6:00,a,1\nt,,7:00,x,2\n"), "", 0);
    assert_eq!(result["retimed"], 0);
    assert_eq!(cluster.lookup(FIRST, &hold)["legs"], "2..3");
}

#[test]
fn stop_ids_that_are_given_to_other_stations_move_no_booking() {
    let cluster = Cluster::start();
    cluster.sync(&feed(), "", 0);
    let hold = cluster.book(FIRST, "1A --legs 1..2");
    let files = feed()
        .with("stops.txt", "stop_id,stop_name\na,Aach\nb,Basel\nc,Bern\nd,Celle\n")
        .edit("stop_times.txt", "c,3", "d,4")
        .edit("stop_times.txt", "b,2", "c,3\nt,8:30,8:30,b,2");
    cluster.sync(&files, "", 0);
    assert_eq!(cluster.lookup(FIRST, &hold)["legs"], "2..3");
    assert_eq!(cluster.sync(&files, "", 0)["unchanged"], 1);
}

#[test]
fn expected_times_stay_until_their_planned_time_changes() {
    let cluster = Cluster::start();
    cluster.sync(&feed(), "", 0);
    let mut stops = cluster.trip(FIRST).stops;
    stops[0].expected_departure_ms = stops[0].departure_ms + 60_000;
    stops[2].expected_arrival_ms = stops[2].arrival_ms + 60_000;
    let update = pb::TripUpdate { stops: stops.clone(), ..Default::default() };
    let update = UpdateTrip::new(&FIRST.parse().unwrap(), update);
    cluster.with_client(async |client| client.update_trip(update).await.unwrap());
    assert_eq!(cluster.sync(&feed(), "", 0)["unchanged"], 1);
    let result = cluster.sync(&feed().edit("stop_times.txt", "10:00:00", "10:30:00"), "", 0);
    let dropped = json!("Celle: expected arrival none (was 2090-06-01T08:01:00Z)");
    assert_eq!(result["trips"][0]["details"][1], dropped);
    assert_eq!(cluster.trip(FIRST).stops[0], stops[0]);
}

const NUMBERED: &str = "t R 1=Aach@8:00 2=Bonn@9:00 3=Celle@10:00";

#[test]
fn a_stop_id_that_is_reused_for_another_place_takes_no_booking_there() {
    let cluster = Cluster::start();
    cluster.sync(&network(NUMBERED), "", 0);
    let hold = cluster.book(FIRST, "1A");
    let stops = cluster.trip(FIRST).stops;
    let shifted = "t R 1=Xanten@7:30 2=Aach-Hbf@8:00 3=Bonn-Hbf@9:00 4=Celle-Hbf@10:00";
    for trips in [
        "t R 1=Aach@8:00 2=Bonn@9:00 3=Dresden@10:00; u Q 4=Celle@12:00 1=Aach@14:00",
        "t R 1=Xanten@7:30 2=Aach-Hbf@8:00 3=Bonn@9:00 4=Celle@10:00",
        shifted,
    ] {
        let trip = &cluster.sync_twice(trips, "", 4)["trips"][0];
        let is_listed = |list: &str| trip[list][0]["hold"] == hold;
        assert!(is_listed("shortened") || is_listed("bookings"), "{trip}");
        assert_eq!(cluster.trip(FIRST).stops, stops);
    }
    assert_eq!(cluster.sync_twice(shifted, "--rename-stops", 0)["retimed"], 0);
    assert_eq!(cluster.lookup(FIRST, &hold)["legs"], "1..3");
}

#[test]
fn renaming_is_neither_offered_nor_applied_against_known_names() {
    let cluster = Cluster::start();
    cluster.sync(&network("t R A@8:00 B@9:00 C@10:00"), "", 0);
    let hold = cluster.book(FIRST, "1A");
    for trips in [
        "t R B@9:00 C@10:00 D@11:00",
        "t R A@8:00 B@9:00",
        "t R A@8:00 B@9:00 D@10:00; u Q C@12:00 A@14:00",
    ] {
        for options in ["", "--rename-stops"] {
            let text = cluster.sync(&network(trips), options, 4).to_string();
            assert!(text.contains(&hold) && !text.contains("--rename-stops"), "{text}");
        }
    }
}

#[test]
fn bookings_at_a_renamed_stop_are_listed() {
    let cluster = Cluster::start();
    cluster.sync(&network(NUMBERED), "", 0);
    cluster.book(FIRST, "1A");
    cluster.book(FIRST, "1B --legs 0..1");
    let [same_id, other_id] = ["3=Zelle", "4=Kelle"].map(|it| NUMBERED.replace("3=Celle", it));
    assert!(cluster.sync(&network(&other_id), "", 4).to_string().contains("--rename-stops"));
    for (trips, options, reason) in [
        (same_id, "", "alights at Zelle (was Celle)"),
        (other_id, "--rename-stops", "alights at Kelle (was Zelle)"),
    ] {
        let result = cluster.sync_twice(&trips, options, 0);
        let listed = result["trips"][0]["renamed"].as_array().unwrap();
        assert_eq!(Vec::from_iter(listed.iter().map(|it| &it["reason"])), [reason]);
    }
}
