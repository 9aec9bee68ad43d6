//! The memory of the trips of node processes: its budget, and its return to the system.

use std::fs;

use client_sdk::ids::TripId;
use client_sdk::{Client, HoldBest, TripView};
use futures::future::join_all;
use testkit::blocking::until;

use super::Hosts;

const USED: &str = "seatgrid_trip_memory_bytes";
const RESIDENT: &str = "seatgrid_resident_bytes";
const TRAIN: &str = include_str!("../../../../samples/layouts/train-ice-like.json");
const MIB: f64 = 1_048_576.0;

/// A running cluster with these keys in `[memory]`.
fn start(count: u16, memory: &str, settings: &str) -> Hosts {
    let mut hosts = Hosts::new(count, settings);
    let path = hosts.path("cluster.toml");
    let text = fs::read_to_string(&path).unwrap();
    fs::write(path, text.replace("reserve_mib = 0", memory)).unwrap();
    hosts.start_all();
    hosts.open_trips("");
    hosts
}

fn open(hosts: &Hosts, count: usize, flags: &str) -> Vec<TripId> {
    let trips = Vec::from_iter((0..count).map(|n| TripId::new(&format!("ride-{n}")).unwrap()));
    for trip in &trips {
        hosts.json(&format!("trip open {trip} {flags}"), 0);
    }
    trips
}

async fn book(client: &Client, trip: &TripId) {
    let held = client.hold_best(HoldBest::new(trip, 1)).await.unwrap();
    client.book(&held).await.unwrap();
}

/// Books `each` seats on every trip, in turns.
fn fill(hosts: &Hosts, trips: &[TripId], each: usize) {
    let client = hosts.client();
    for _ in 0..each {
        hosts.runtime.block_on(join_all(trips.iter().map(|trip| book(&client, trip))));
    }
}

#[test]
fn all_manifests_are_read_and_no_sale_fails_with_more_trips_than_the_budget_holds() {
    const BOOKINGS: usize = 45;
    let hosts = start(3, "trips_mib = 1", "");
    let trips = open(&hosts, 80, "--layout coach.json");
    fill(&hosts, &trips, BOOKINGS);
    for id in 1..=3 {
        assert_eq!(hosts.metric(id, "seatgrid_trip_memory_budget_bytes"), MIB);
        until("leaders and followers unload trips", || hosts.metric(id, USED) < 0.7 * MIB);
        assert!(hosts.metric(id, "seatgrid_trip_memory_evictions_total") > 0.0);
    }

    let client = hosts.client();
    for (number, trip) in trips.iter().enumerate() {
        let manifest = hosts.runtime.block_on(client.manifest(trip, None)).unwrap();
        assert_eq!(manifest.bookings.len(), BOOKINGS);
        if number % 10 == 9 {
            hosts.runtime.block_on(book(&client, &trips[number / 10]));
            for id in 1..=3 {
                let used = hosts.metric(id, USED);
                assert!(used <= MIB, "node {id} uses {used} bytes");
            }
        }
    }
    hosts.wait_for_replicas();
}

#[test]
fn a_read_that_is_shed_names_the_setting_and_holds_go_on() {
    let hosts = start(1, "trips_mib = 1", "");
    let trips = open(&hosts, 120, "--layout coach.json");
    let client = hosts.client();
    // Live holds keep these trips in memory.
    for _ in 0..45 {
        let holds = trips.iter().map(|trip| client.hold_best(HoldBest::new(trip, 1)));
        for held in hosts.runtime.block_on(join_all(holds)) {
            assert!(held.is_ok(), "{held:?}");
        }
    }
    hosts.json("cluster snapshot", 0);
    let evictions = || hosts.metric(1, "seatgrid_trip_memory_evictions_total");
    until("both unused trips are unloaded", || evictions() >= 2.0);

    let output = hosts.command("trip manifest a --timeout 2s").output().unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains("the trips in memory fill memory.trips_mib of node 1"), "{error}");
    assert!(hosts.metric(1, "seatgrid_trip_memory_shed_reads_total") > 1.0, "the SDK retries");
    let seller = client.clone().with_reads_for_sales(true);
    let trip = TripId::new("a").unwrap();
    let read = hosts.runtime.block_on(seller.trip(&trip, TripView::default()));
    assert!(read.is_ok(), "the read of a sale loads its trip: {read:?}");
    hosts.book(&mut Vec::new());
}

#[test]
fn memory_returns_after_a_rush_although_some_trips_stay_in_use() {
    let hosts = start(1, "reserve_mib = 1", "[trips]\npassivate_after_s = 4\n");
    fs::write(hosts.path("train.json"), TRAIN).unwrap();
    let trips = open(&hosts, 160, "--layout train.json --stops A,B,C,D,E,F,G,H");
    let client = hosts.client();
    // The bookings of these trips will lie between those of all others.
    for trip in &trips[..8] {
        let held = hosts.runtime.block_on(client.hold_best(HoldBest::new(trip, 1)));
        assert!(held.is_ok(), "{held:?}");
    }
    let mut seed = 0;
    until("the trips are large", || {
        seed += 1;
        let rush =
            "load --trips ride- --confirm 100 --leave-seats-taken --legs random --pick random";
        hosts.json(&format!("{rush} --duration 2s --warmup 0s --seed {seed}"), 0);
        hosts.metric(1, USED) > 40.0 * MIB
    });
    let trip_bytes = hosts.metric(1, USED);
    let peak = hosts.metric(1, RESIDENT);
    until("memory returns", || hosts.metric(1, RESIDENT) < peak - 0.75 * trip_bytes);
    assert!(hosts.metric(1, USED) > MIB, "the trips with holds stay");
    hosts.json("check", 0);
}
