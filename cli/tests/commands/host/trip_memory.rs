//! The memory of the trips of node processes: its budget, and its return to the system.

use std::fs;
use std::time::Duration;

use client_sdk::ids::TripId;
use client_sdk::{Client, HoldBest};
use futures::future::join_all;
use testkit::blocking::until;

use super::{Hosts, LAYOUT};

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
fn a_full_budget_sheds_only_searches_and_health_names_it() {
    let hosts = start(1, "trips_mib = 1", "");
    hosts.json("trip open idle --layout coach.json --stops A,B --departure A=2090-01-01T08:00Z", 0);
    fs::write(hosts.path("short.json"), LAYOUT.replace(r#""to": 12"#, r#""to": 11"#)).unwrap();
    let trips = open(&hosts, 120, "--layout coach.json");
    let client = hosts.client();
    let idle = TripId::new("idle").unwrap();
    let booking = hosts.runtime.block_on(client.hold_best(HoldBest::new(&idle, 1))).unwrap();
    hosts.runtime.block_on(client.book(&booking)).unwrap();
    // Live holds keep these trips in memory.
    for _ in 0..45 {
        let holds = trips.iter().map(|trip| client.hold_best(HoldBest::new(trip, 1)));
        for held in hosts.runtime.block_on(join_all(holds)) {
            assert!(held.is_ok(), "{held:?}");
        }
    }
    let evict = || {
        hosts.json("cluster snapshot", 0);
        let list = || hosts.runtime.block_on(client.list_trips("idle", 1)).unwrap();
        until("the trip is unloaded", || !list()[0].active);
    };
    evict();
    let evictions = || hosts.metric(1, "seatgrid_trip_memory_evictions_total");
    until("all three unused trips are unloaded", || evictions() >= 3.0);

    let output = hosts.command("holds").output().unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains("the trips in memory fill memory.trips_mib of node 1"), "{error}");
    let shed_reads = || hosts.metric(1, "seatgrid_trip_memory_shed_reads_total");
    assert!(shed_reads() > 1.0, "the SDK retries");
    assert!(hosts.health("").contains("trip_memory"));

    // Each of these finds its trip evicted.
    let shed_before = shed_reads();
    assert!(hosts.missing(&[(idle, booking.hold)]).is_empty());
    evict();
    assert_eq!(hosts.json("trip manifest idle", 0)["bookings"].as_array().unwrap().len(), 1);
    evict();
    hosts.json("trip update idle --expected-delay 10m", 0);
    evict();
    hosts.json("trip swap-vehicle idle --layout short.json", 0);
    assert_eq!(shed_reads(), shed_before);
    hosts.book(&mut Vec::new());
}

#[test]
fn memory_returns_after_a_rush_although_some_trips_stay_in_use() {
    const LARGE_BYTES: f64 = 40.0 * MIB;
    const MAX_RUSHES: u32 = 100;
    let hosts = start(1, "reserve_mib = 1", "[trips]\npassivate_after_s = 4\n");
    fs::write(hosts.path("train.json"), TRAIN).unwrap();
    let trips = open(&hosts, 160, "--layout train.json --stops A,B,C,D,E,F,G,H");
    let client = hosts.client();
    // A live hold keeps its trip in memory, however slowly the rush runs.
    let holds = trips.iter().map(|trip| {
        let hold = HoldBest::new(trip, 1).ttl(Duration::from_mins(15));
        hosts.runtime.block_on(client.hold_best(hold)).unwrap()
    });
    let holds = Vec::from_iter(holds);
    let rush = "load --trips ride- --confirm 100 --leave-seats-taken --legs random --pick random";
    let mut trip_bytes = 0.0;
    for seed in 1..=MAX_RUSHES {
        hosts.json(&format!("{rush} --duration 5s --warmup 0s --seed {seed}"), 0);
        trip_bytes = hosts.metric(1, USED);
        if trip_bytes > LARGE_BYTES {
            break;
        }
    }
    assert!(trip_bytes > LARGE_BYTES, "the trips take only {trip_bytes} bytes");
    let peak = hosts.metric(1, RESIDENT);
    // The bookings of the first eight trips lie between those of all others.
    for held in &holds[8..] {
        hosts.runtime.block_on(client.release(held)).unwrap();
    }
    until("memory returns", || hosts.metric(1, RESIDENT) < peak - 0.75 * trip_bytes);
    assert!(hosts.metric(1, USED) > MIB, "the trips with holds stay");
    hosts.json("check", 0);
}
