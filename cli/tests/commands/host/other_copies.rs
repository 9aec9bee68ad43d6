//! Salvage and backups take from other copies what is damaged in one.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::time::Duration;

use client_sdk::ids::{ShardId, TripId};
use client_sdk::{FeedStart, HoldBest, pb};
use serde_json::json;
use testkit::blocking::retry;

use super::damage::salvage;
use super::{Booking, Hosts, SHARDS, contents, copy_dir};

const ALL: &str = "data-1 data-2 data-3";

/// Without a feed, only its trip's record has the id of a booking.
const NO_FEED: &str = "[retention]\nfeed_mib = 0\n";

/// Flips a bit of every occurrence of `text` in the files below `dir`, which a node may have open.
fn flip_all(dir: &Path, text: &[u8]) {
    let mut flipped = 0;
    for (path, bytes) in contents(dir) {
        for (at, _) in bytes.windows(text.len()).enumerate().filter(|(_, it)| *it == text) {
            let file = File::options().write(true).open(&path).unwrap();
            file.write_all_at(&[bytes[at] ^ 1], at as u64).unwrap();
            flipped += 1;
        }
    }
    assert!(flipped > 0, "{} does not have {text:?}", dir.display());
}

fn damage_record(data_dir: &Path, (_, hold): &Booking) {
    flip_all(&data_dir.join("snapshots/long"), hold.as_bytes());
}

/// Segments keep purged entries until they are recycled. This makes the log unusable up to there.
fn damage_log(data_dir: &Path, (_, hold): &Booking) {
    flip_all(&data_dir.join("wal"), hold.as_bytes());
}

/// Opens trips of shard 0, and books a seat on each.
fn booked_trips<const N: usize>(hosts: &Hosts) -> [Booking; N] {
    let ids = (0..).map(|number| TripId::new(&format!("idle-trip-{number}")).unwrap());
    let mut ids = ids.filter(|id| proto::ring::shard_of(id, SHARDS).get() == 0);
    [(); N].map(|()| open_and_book(hosts, &ids.next().unwrap()))
}

fn open_and_book(hosts: &Hosts, trip: &TripId) -> Booking {
    hosts.json(&format!("trip open {trip} --layout coach.json --title Coach"), 0);
    book(hosts, trip)
}

fn book(hosts: &Hosts, trip: &TripId) -> Booking {
    let client = hosts.client();
    hosts.runtime.block_on(async {
        let held = client.hold_best(HoldBest::new(trip, 1)).await.unwrap();
        client.book(&held).await.unwrap();
        (trip.clone(), held.hold)
    })
}

#[test]
fn each_trip_is_salvaged_from_a_node_on_which_it_is_intact() {
    let mut hosts = Hosts::running(3, NO_FEED);
    let idle: [Booking; 3] = booked_trips(&hosts);
    let bookings = [hosts.book_with_snapshots(), idle.to_vec()].concat();
    hosts.nodes.clear();
    for (id, booking) in (1..=3).zip(&idle) {
        damage_record(&hosts.data_dir(id), booking);
        damage_log(&hosts.data_dir(id), &idle[0]);
    }
    let report = salvage(&mut hosts, ALL);
    assert_eq!(report["groups"][0]["lost_trips"], json!([]), "{report}");
    assert_eq!(hosts.missing(&bookings), []);
    hosts.wait_for_replicas();
}

#[test]
fn the_log_brings_an_older_copy_of_a_trip_up_to_date_even_across_its_deletion() {
    let mut hosts = Hosts::running(1, NO_FEED);
    let [extended, reopened, other]: [Booking; 3] = booked_trips(&hosts);
    let mut bookings = hosts.book_with_snapshots();
    hosts.nodes.clear();
    copy_dir(&hosts.data_dir(1), &hosts.path("older"));

    hosts.start_all();
    bookings.extend([book(&hosts, &extended.0), book(&hosts, &other.0)]);
    hosts.json(&format!("trip delete {} --force", reopened.0), 0);
    let after_reopening = open_and_book(&hosts, &reopened.0);
    hosts.book_with_snapshots();
    hosts.nodes.clear();
    for booking in [&extended, &after_reopening] {
        damage_record(&hosts.data_dir(1), booking);
    }
    damage_record(&hosts.path("older"), &other);
    for dir in [hosts.data_dir(1), hosts.path("older")] {
        damage_log(&dir, &extended);
    }

    let report = salvage(&mut hosts, "data-1 older");
    assert_eq!(report["groups"][0]["lost_trips"], json!([]), "{report}");
    bookings.extend([extended, other, after_reopening, reopened.clone()]);
    assert_eq!(hosts.missing(&bookings), [reopened]);
    hosts.json("check", 0);
}

#[test]
fn a_feed_page_that_is_damaged_on_every_node_costs_only_the_feed_up_to_it() {
    let mut hosts = Hosts::running(3, "");
    let [idle]: [Booking; 1] = booked_trips(&hosts);
    let bookings = [hosts.book_with_snapshots(), vec![idle.clone()]].concat();
    hosts.nodes.clear();
    for id in 1..=3 {
        // A trip's record has the id only in its key, which sled stores.
        flip_all(&hosts.data_dir(id).join("snapshots/long"), idle.0.as_str().as_bytes());
        damage_log(&hosts.data_dir(id), &idle);
    }
    assert!(hosts.text(&format!("data inspect {ALL}"), 1).contains("older feed of shard 0"));
    let report = salvage(&mut hosts, ALL);
    assert_eq!(report["groups"][0]["lost_trips"], json!([]), "{report}");
    assert_eq!(report["groups"][0]["truncated"], json!([{"shard": 0, "what": "feed"}]));
    assert_eq!(hosts.missing(&bookings), []);

    let client = hosts.client();
    let read = |start| {
        hosts.runtime.block_on(client.read_feed(ShardId::new(0), start, 100, Duration::ZERO))
    };
    assert_eq!(read(FeedStart::Offset(0)).unwrap_err().code(), pb::Code::CursorExpired);
    let retained = read(FeedStart::Oldest).unwrap().changes;
    assert_eq!(retained.len(), 6, "the hold and the confirm of the three later bookings");
}

#[test]
fn a_backup_is_read_from_a_follower_when_a_record_is_damaged_on_the_leader() {
    let hosts = Hosts::running(3, NO_FEED);
    let [idle]: [Booking; 1] = booked_trips(&hosts);
    hosts.wait_for_replicas();
    hosts.json("cluster snapshot", 0);
    hosts.elect(1, "");
    damage_record(&hosts.data_dir(1), &idle);
    let printed = hosts.text("backup create saved --max-rate 0", 0);
    assert!(printed.contains("starting it again from http"), "{printed}");
    // A restore compares the digest of the state with that of the export.
    hosts.text("backup restore saved --config cluster.toml --id 1 --data-dir restored", 0);
    let restored = contents(&hosts.path("restored/snapshots/long")).into_values().flatten();
    assert!(Vec::from_iter(restored).windows(16).any(|it| it == idle.1.as_bytes()));
}

#[test]
fn the_log_is_read_from_a_follower_when_an_entry_is_damaged_on_the_leader() {
    let mut hosts = Hosts::running(3, "");
    let [idle]: [Booking; 1] = booked_trips(&hosts);
    hosts.wait_for_replicas();
    hosts.json("cluster snapshot", 0);
    // After a restart, the entries before the snapshot are only on disk.
    hosts.start(1);
    hosts.wait_for_replicas();
    hosts.elect(1, "");
    damage_log(&hosts.data_dir(1), &idle);
    let log = retry("a replica sends the log", || {
        hosts.runtime.block_on(async {
            hosts.connect(Duration::from_secs(2)).await?.read_log(ShardId::new(0), 1).await
        })
    });
    let mut bytes = log.entries.iter().flat_map(|entry| entry.payload.windows(16));
    assert!(bytes.any(|it| it == idle.1.as_bytes()));
}
