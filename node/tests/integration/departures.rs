//! `ListDepartures` over trips of all shards, active and passive.

use std::time::Duration;

use proto::pb::{self, Code};

use crate::calls::{id, now_ms};
use crate::support::{Cluster, trip_of};

const HOUR_MS: u64 = 3_600_000;

/// A trip that calls at each stop an hour after the one before, and waits a minute there.
fn line(trip: &str, start_ms: u64, stops: &[&str]) -> pb::OpenTripRequest {
    let stop = |(hour, name): (u64, &&str)| pb::Stop {
        name: (*name).to_owned(),
        id: format!("{name}-1").to_lowercase(),
        station: name.to_uppercase(),
        arrival_ms: start_ms + hour * HOUR_MS - 60_000,
        departure_ms: start_ms + hour * HOUR_MS,
        ..Default::default()
    };
    let stops = (0..).zip(stops).map(stop).collect();
    pb::OpenTripRequest { title: format!("Line {trip}"), stops, ..trip_of(trip, 4) }
}

fn between(from_stop: &str, to_stop: &str) -> pb::ListDeparturesRequest {
    let [from_stop, to_stop] = [from_stop, to_stop].map(str::to_owned);
    pb::ListDeparturesRequest { from_stop, to_stop, ..Default::default() }
}

/// All pages, each from another node.
async fn list(cluster: &Cluster, mut request: pb::ListDeparturesRequest) -> Vec<pb::Departure> {
    let mut all = Vec::new();
    for node in cluster.running().into_iter().cycle() {
        let page = rpc!(cluster, Inventory.list_departures, request, [node]).unwrap();
        all.extend(page.departures);
        if page.next_page_token.is_empty() {
            break;
        }
        request.page_token = page.next_page_token;
    }
    all
}

async fn trips(cluster: &Cluster, request: pb::ListDeparturesRequest) -> String {
    Vec::from_iter(list(cluster, request).await.into_iter().map(|it| it.trip_id)).join(" ")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn departures_are_listed_by_time_and_activate_no_trip() {
    let mut cluster = Cluster::start().await;
    let start_ms = now_ms() + 24 * HOUR_MS;
    let hour = |hour: u64| start_ms + hour * HOUR_MS;
    let route = ["Ash", "Birch", "Cedar"];
    let mut express = line("express", hour(1), &route);
    express.stops[1].no_boarding = true;
    express.stops[1].no_alighting = true;
    let mut delayed = line("delayed", hour(0), &route);
    for stop in &mut delayed.stops {
        stop.expected_arrival_ms = stop.arrival_ms + 5 * HOUR_MS;
        stop.expected_departure_ms = stop.departure_ms + 5 * HOUR_MS;
    }
    let mut without_times = line("untimed", hour(0), &route);
    for stop in &mut without_times.stops {
        (stop.arrival_ms, stop.departure_ms) = (0, 0);
    }
    for request in [
        line("slow-2", hour(2), &route),
        line("slow-1", hour(2), &route),
        line("ring", hour(3), &["Ash", "Birch", "Ash", "Birch"]),
        line("back", hour(4), &["Cedar", "Birch", "Ash"]),
        line("gone", now_ms() - HOUR_MS / 2, &route),
        line("cancelled", hour(0), &route),
        express,
        delayed,
        without_times,
    ] {
        rpc!(cluster, Inventory.open_trip, request).unwrap();
    }
    let trip_id = "cancelled".to_owned();
    let cancel = pb::CancelTripRequest { trip_id, command_id: id(9), ..Default::default() };
    rpc!(cluster, Management.cancel_trip, cancel).unwrap();
    cluster.hold("slow-1", 1, "1A").await.unwrap();
    cluster.confirm("slow-1", 1).await.unwrap();

    let from_ash = "express slow-1 slow-2 ring delayed";
    for page_size in [0, 1, 2, 5] {
        let request = pb::ListDeparturesRequest { page_size, ..between("Ash", "") };
        assert_eq!(trips(&cluster, request).await, from_ash);
    }
    assert_eq!(trips(&cluster, between("ash-1", "BIRCH")).await, "slow-1 slow-2 ring delayed");
    assert_eq!(trips(&cluster, between("Birch", "Cedar")).await, "gone slow-1 slow-2 delayed");
    assert_eq!(trips(&cluster, between("Cedar", "Ash")).await, "back");
    assert_eq!(trips(&cluster, between("Elm", "")).await, "");
    let slow = pb::ListDeparturesRequest { prefix: "slow".into(), ..between("Ash", "") };
    assert_eq!(trips(&cluster, slow).await, "slow-1 slow-2");
    let window = |after_ms, before_ms| pb::ListDeparturesRequest {
        after_ms,
        before_ms,
        ..between("Ash", "Birch")
    };
    assert_eq!(trips(&cluster, window(hour(2), hour(3))).await, "slow-1 slow-2");
    assert_eq!(trips(&cluster, window(0, 1)).await, "");
    let second_round = pb::Departure {
        trip_id: "ring".into(),
        title: "Line ring".into(),
        legs: Some(pb::Legs { from: 2, to: 3 }),
        from_stop: "Ash".into(),
        to_stop: "Birch".into(),
        departure_ms: hour(5),
        arrival_ms: hour(6) - 60_000,
        names_id: cluster.trip("ring").await.names_id,
    };
    assert_eq!(list(&cluster, window(hour(4), 0)).await[1], second_round);

    for (request, field) in [
        (between("", "Ash"), "from_stop"),
        (between("Ash", &"x".repeat(200)), "to_stop"),
        (window(2, 1), "before_ms"),
        (pb::ListDeparturesRequest { page_token: "1 x".into(), ..window(0, 0) }, "page_token"),
    ] {
        let why = rpc!(cluster, Inventory.list_departures, request).unwrap_err();
        assert_eq!((why.code(), why.field.as_str()), (Code::InvalidArgument, field));
    }

    let active = list(&cluster, between("Ash", "")).await;
    cluster.audit().await;
    cluster.snapshot(&[1, 2, 3]).await;
    cluster.restart(Duration::ZERO).await;
    assert_eq!(list(&cluster, between("Ash", "")).await, active);
    let all = rpc!(cluster, Inventory.list_trips, pb::ListTripsRequest::default()).unwrap().trips;
    assert!(all.len() == 9 && all.iter().all(|trip| !trip.active), "{all:?}");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_follows_the_changes_since_an_earlier_one() {
    let cluster = Cluster::start().await;
    let start_ms = now_ms() + HOUR_MS;
    let at = |trip, hour: u64, stop| line(trip, start_ms + hour * HOUR_MS, &[stop, "Cedar"]);
    let from = async |stop: &str| trips(&cluster, between(stop, "")).await;
    rpc!(cluster, Inventory.open_trip, at("a", 0, "Köln")).unwrap();
    assert_eq!(from("Ko\u{308}ln").await, "a");
    rpc!(cluster, Inventory.open_trip, at("b", 1, "Köln")).unwrap();
    assert_eq!(from("Köln").await, "a b");

    for (number, stop, from_koeln, from_ash) in [(1, "Köln", "b a", ""), (2, "Ash", "b", "a")] {
        let update = pb::UpdateTripRequest {
            trip_id: "a".into(),
            command_id: id(number),
            update: Some(pb::TripUpdate { stops: at("a", 2, stop).stops, ..Default::default() }),
            ..Default::default()
        };
        rpc!(cluster, Management.update_trip, update).unwrap();
        assert_eq!([from("Köln").await, from("Ash").await], [from_koeln, from_ash]);
    }
    let trip_id = "b".to_owned();
    let delete = pb::DeleteTripRequest { trip_id, command_id: id(3), ..Default::default() };
    rpc!(cluster, Management.delete_trip, delete).unwrap();
    assert_eq!(from("Köln").await, "");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shard_with_more_stops_than_one_read_visits_lists_them_all() {
    let cluster = Cluster::start().await;
    let start_ms = now_ms() + HOUR_MS;
    let names = Vec::from_iter((0..1_000).map(|number| format!("Stop{number}")));
    let route = Vec::from_iter(names.iter().map(String::as_str));
    // One of the three shards has at least ten of them.
    let expected = Vec::from_iter((0..30).map(|number| format!("t{}", 99 - number)));
    for (minute, trip) in (0..).zip(&expected) {
        rpc!(cluster, Inventory.open_trip, line(trip, start_ms + minute * 60_000, &route)).unwrap();
    }
    let request = pb::ListDeparturesRequest { page_size: 20, ..between("Stop0", "") };
    assert_eq!(trips(&cluster, request).await, expected.join(" "));
    cluster.stop().await;
}
