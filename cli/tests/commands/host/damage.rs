//! Damage to the files of all nodes at once, and the ways out of it.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use testkit::blocking::until;

use super::{Booking, Hosts, TRIPS, contents, copy_dir};

const ALL: &str = "data-1 data-2 data-3";

fn stopped_cluster(count: u16) -> (Hosts, Vec<Booking>) {
    let mut hosts = Hosts::running(count, "");
    let bookings = hosts.book_with_snapshots();
    hosts.nodes.clear();
    (hosts, bookings)
}

/// Flips a bit of the `nth` last occurrence of `text` in the files below `dir`.
fn flip(dir: &Path, text: &[u8], nth: usize) {
    let files =
        contents(dir).into_iter().filter(|(path, _)| !path.to_string_lossy().contains("spare"));
    let places = files.flat_map(|(path, bytes)| {
        let found = bytes.windows(text.len()).enumerate().filter(|(_, it)| *it == text);
        Vec::from_iter(found.map(|(at, _)| (path.clone(), at)))
    });
    let (path, at): (PathBuf, usize) = Vec::from_iter(places).into_iter().nth_back(nth).unwrap();
    let mut bytes = fs::read(&path).unwrap();
    bytes[at] ^= 1;
    fs::write(path, bytes).unwrap();
}

/// Flips a bit in the `nth` last place that has the id of this booking.
fn flip_booking(dir: &Path, (_, hold): &Booking, nth: usize) {
    flip(dir, hold.as_bytes(), nth);
}

/// Salvages `dirs`, recovers node 1 from the result, starts the others empty, and reopens.
pub(super) fn salvage(hosts: &mut Hosts, dirs: &str) -> Value {
    hosts.nodes.clear();
    let all = || (1..=hosts.count).map(|id| contents(&hosts.data_dir(id))).collect::<Vec<_>>();
    let before = all();
    let report = hosts.json(&format!("data salvage {dirs} --to saved"), 0);
    assert!(all() == before, "the salvage has changed its sources");
    assert!(hosts.text(&format!("data salvage {dirs} --to saved"), 2).contains("not empty"));
    assert!(hosts.text("node --id 1 --data-dir saved", 1).contains("unsafe-recover"));
    hosts.json("cluster unsafe-recover --data-dir saved --confirm test", 0);
    (1..=hosts.count).for_each(|id| fs::remove_dir_all(hosts.data_dir(id)).unwrap());
    copy_dir(&hosts.path("saved"), &hosts.data_dir(1));
    hosts.start_all();
    hosts.reopen();
    report
}

#[test]
fn nodes_with_the_same_damaged_generation_and_leftover_file_return_by_themselves() {
    let (mut hosts, mut bookings) = stopped_cluster(3);
    for id in 1..=3 {
        // Only the newest generation has the booking from before the third snapshot.
        flip_booking(&hosts.data_dir(id).join("snapshots/long"), &bookings[4], 0);
        fs::write(hosts.data_dir(id).join("snapshots/snap.00000000000F0000.generating"), "")
            .unwrap();
    }
    let report = hosts.json(&format!("data inspect {ALL}"), 1);
    assert_eq!(report["parts"].to_string().matches("generation 3: record").count(), 3, "{report}");
    assert_eq!(report["groups"][0]["last_index"], report["groups"][0]["highest_index"]);
    hosts.start_all();
    hosts.book(&mut bookings);
    assert_eq!(hosts.missing(&bookings), []);
    hosts.wait_until_healthy("");
    assert!(hosts.text("data inspect data-1", 1).contains("in use by a running node"));
}

#[test]
fn a_replica_keeps_its_data_until_a_peer_has_replaced_it() {
    let (mut hosts, mut bookings) = stopped_cluster(3);
    let [store, retained] = ["snapshots/long", "retained-1"].map(|it| hosts.data_dir(1).join(it));
    fs::remove_dir_all(store).unwrap();
    for _ in 0..2 {
        hosts.start(1);
        hosts.client();
    }
    assert!(retained.join("wal").exists() && !hosts.data_dir(1).join("retained-2").exists());
    hosts.start_all();
    hosts.book(&mut bookings);
    until("the copy is deleted", || !retained.exists());
    hosts.wait_for_replicas();
    assert_eq!(hosts.missing(&bookings), []);
}

#[test]
fn stores_that_sled_has_refused_on_all_nodes_are_salvaged_with_the_retained_logs() {
    let (mut hosts, mut bookings) = stopped_cluster(3);
    let config = |hosts: &Hosts, id, store: &str| hosts.data_dir(id).join(store).join("conf");
    let original = fs::read(config(&hosts, 2, "snapshots")).unwrap();
    (1..=3)
        .for_each(|id| fs::write(config(&hosts, id, "snapshots"), "not what sled wrote").unwrap());
    hosts.start_all();
    until("health names the way out", || hosts.health("").contains("seatgrid data inspect"));
    hosts.nodes.clear();
    let group = &hosts.json(&format!("data inspect {ALL}"), 1)["groups"][0];
    assert_eq!(group["last_index"], group["highest_index"], "the segments have the purged entries");

    for (id, log) in (1..=3).flat_map(|id| [(id, "wal"), (id, "retained-1/wal")]) {
        flip_booking(&hosts.data_dir(id).join(log), &bookings[0], 0);
    }
    let group = &hosts.json(&format!("data inspect {ALL}"), 1)["groups"][0];
    assert!(group["last_index"].as_u64() < group["highest_index"].as_u64(), "{group}");
    fs::write(config(&hosts, 2, "snapshots.damaged-1"), original).unwrap();
    salvage(&mut hosts, ALL);
    hosts.book(&mut bookings);
    assert_eq!(hosts.missing(&bookings), []);
    hosts.wait_until_healthy("");
    hosts.wait_for_replicas();
}

#[test]
fn what_sled_overwrites_at_a_start_is_kept() {
    let (mut hosts, _) = stopped_cluster(1);
    let store = hosts.data_dir(1).join("snapshots");
    let db = "db";
    let mut bytes = fs::read(store.join(db)).unwrap();
    bytes[30] ^= 1;
    fs::write(store.join(db), &bytes).unwrap();
    assert!(hosts.text("data inspect data-1", 1).contains("sled has lost all manifests"));
    for _ in 0..2 {
        hosts.start(1);
        assert_eq!(hosts.nodes.get_mut(&1).unwrap().exit_code("the node"), Some(1));
    }
    assert!(fs::read(store.join("unopened").join(db)).unwrap() == bytes);
}

#[test]
fn logs_that_are_damaged_in_different_places_are_joined() {
    let mut hosts = Hosts::running(3, "[membership]\ngroups = 2\n");
    let mut bookings = hosts.book_with_snapshots();
    hosts.book(&mut bookings);
    hosts.wait_for_replicas();
    hosts.nodes.clear();
    for (id, booking) in (1..=3).zip(&bookings[6..]) {
        flip_booking(&hosts.data_dir(id).join("wal"), booking, 0);
    }
    hosts.start_all();
    until("all logs are quarantined", || (1..=3).all(|id| hosts.log(id).contains("quarantined")));
    hosts.nodes.clear();
    assert!(hosts.text("data inspect data-1", 1).contains("1 batch is lost"));

    salvage(&mut hosts, ALL);
    hosts.book(&mut bookings);
    assert_eq!(hosts.missing(&bookings), []);
}

#[test]
fn a_single_node_loses_only_a_damaged_trip_and_what_follows_a_gap_in_its_log() {
    let (mut hosts, bookings) = stopped_cluster(1);
    // Both generations have the first booking of the first trip.
    (0..2).for_each(|_| flip_booking(&hosts.data_dir(1).join("snapshots/long"), &bookings[0], 0));
    hosts.start(1);
    assert_eq!(hosts.missing(&bookings), [0, 2, 4, 6].map(|n| bookings[n].clone()));
    hosts.nodes.clear();
    // The purged start of the log, and the last hold of the second trip.
    flip_booking(&hosts.data_dir(1).join("wal"), &bookings[0], 0);
    flip_booking(&hosts.data_dir(1).join("wal"), &bookings[7], 1);

    let report = salvage(&mut hosts, "data-1");
    assert_eq!(report["groups"][0]["lost_trips"], json!([TRIPS[0]]), "{report}");
    let indexes = ["last_index", "highest_index"].map(|it| report["groups"][0][it].as_u64());
    assert!(indexes[0] < indexes[1], "{report}");
    assert_eq!(hosts.missing(&bookings), [0, 2, 4, 6, 7].map(|n| bookings[n].clone()));
    hosts.json(&format!("trip open {} --layout coach.json", TRIPS[0]), 0);
    hosts.book(&mut Vec::new());

    hosts.nodes.clear();
    fs::remove_dir_all(hosts.data_dir(1).join("wal")).unwrap();
    assert!(hosts.text("data inspect data-1", 1).contains("data-1/wal is missing"));
}
