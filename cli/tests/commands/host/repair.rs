//! Damage to the files of running nodes: who finds it, and how it is repaired.

use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use client_sdk::HoldBest;
use client_sdk::ids::TripId;
use serde_json::Value;
use testkit::blocking::until;

use super::{Booking, Hosts, SHARDS, contents};

/// Trips leave memory soon.
const SETTINGS: &str = "[trips]\npassivate_after_s = 1\n";

/// A place in a file.
pub(super) type Place = (PathBuf, u64);

/// Flips the bits of `mask` in one byte, and leaves the rest of the file to its running node.
pub(super) fn change_byte((path, at): &Place, mask: u8) {
    let file = fs::File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, *at).unwrap();
    file.write_all_at(&[byte[0] ^ mask], *at).unwrap();
    file.sync_data().unwrap();
}

/// The places below `dir` that have the id of a booking, newest first.
pub(super) fn places(dir: &Path, (_, hold): &Booking) -> Vec<Place> {
    places_of(dir, hold.as_bytes())
}

fn places_of(dir: &Path, wanted: &[u8]) -> Vec<Place> {
    let mut found = Vec::new();
    for (path, bytes) in contents(dir) {
        let windows = bytes.windows(wanted.len()).enumerate();
        let matches = windows.filter(|(_, window)| *window == wanted);
        found.extend(matches.map(|(at, _)| (path.clone(), at as u64)));
    }
    found.reverse();
    found
}

/// A cluster whose shard 0 has three idle trips. No log is whole any more.
pub(super) struct Idle {
    pub(super) hosts: Hosts,
    /// The first three are the first ones of each trip.
    pub(super) bookings: Vec<Booking>,
}

impl Idle {
    pub(super) fn start(count: u16, settings: &str) -> Self {
        let hosts = Hosts::running(count, &format!("{SETTINGS}{settings}"));
        let ids = (0..).map(|n| TripId::new(&format!("idle-{n}")).unwrap());
        let trips =
            Vec::from_iter(ids.filter(|id| proto::ring::shard_of(id, SHARDS).get() == 0).take(3));
        for trip in &trips {
            hosts.json(&format!("trip open {trip} --layout coach.json"), 0);
        }
        let mut idle = Self { hosts, bookings: Vec::new() };
        for _ in 0..3 {
            trips.iter().for_each(|trip| idle.book(trip));
            idle.hosts.wait_for_replicas();
            idle.hosts.json("cluster snapshot", 0);
        }
        let is_idle = |id| idle.status(id).replicas.iter().all(|it| it.active_trips == 0);
        until("all trips have left memory", || (1..=count).all(is_idle));
        idle
    }

    pub(super) fn status(&self, id: u16) -> client_sdk::pb::GetStatusResponse {
        let client = self.hosts.client();
        self.hosts.runtime.block_on(client.status(&self.hosts.endpoint(id))).unwrap()
    }

    pub(super) fn trip(&self, number: usize) -> TripId {
        self.bookings[number].0.clone()
    }

    pub(super) fn book(&mut self, trip: &TripId) {
        let client = self.hosts.client();
        let held = self.hosts.runtime.block_on(client.hold_best(HoldBest::new(trip, 1))).unwrap();
        self.hosts.runtime.block_on(client.book(&held)).unwrap();
        self.bookings.push((trip.clone(), held.hold));
    }

    /// Damages a trip's record in the newest `generations` of a node, and returns the places.
    pub(super) fn damage(&self, id: u16, trip: usize, generations: usize) -> Vec<Place> {
        let dir = self.hosts.data_dir(id).join("snapshots/long");
        let mut places = places(&dir, &self.bookings[trip]);
        places.truncate(generations);
        places.iter().for_each(|place| change_byte(place, 1));
        places
    }

    pub(super) fn wait_for_repair(&self, id: u16) {
        until("the node has repaired itself", || {
            let scrub = self.status(id).scrub.unwrap();
            scrub.damage_repaired > 0 && scrub.damage_repaired == scrub.damage_found
        });
    }

    /// No node has exited, nothing is lost, and the files alone bring every replica back.
    pub(super) fn assert_whole(mut self) {
        assert!(self.hosts.nodes.values_mut().all(|node| node.is_running()));
        self.hosts.wait_until_healthy("");
        self.hosts.wait_for_replicas();
        assert_eq!(self.hosts.missing(&self.bookings), []);
        self.hosts.nodes.clear();
        for id in 1..=self.hosts.count {
            self.hosts.text(&format!("data inspect data-{id}"), 0);
        }
        self.hosts.start_all();
        assert_eq!(self.hosts.missing(&self.bookings), []);
    }
}

fn column(report: &Value, field: &str) -> Vec<Value> {
    report["nodes"].as_array().unwrap().iter().map(|node| node[field].clone()).collect()
}

#[test]
fn a_leader_that_reads_damage_for_a_backup_steps_down_and_the_backup_succeeds() {
    let idle = Idle::start(3, "");
    idle.hosts.elect(1, "");
    idle.damage(1, 0, 2);
    idle.hosts.text("backup create copy", 0);
    idle.wait_for_repair(1);
    assert!(idle.hosts.log(1).contains("the leader has damaged data and steps down"));
    idle.hosts.text("backup verify copy", 0);
    idle.assert_whole();
}

#[test]
fn a_disk_is_replaced_although_the_leader_has_unseen_damage() {
    let mut idle = Idle::start(3, "");
    idle.hosts.elect(1, "");
    idle.damage(1, 0, 2);
    idle.hosts.nodes.remove(&3);
    fs::remove_dir_all(idle.hosts.data_dir(3)).unwrap();
    idle.hosts.start(3);
    idle.wait_for_repair(1);
    idle.book(&idle.trip(0));
    idle.assert_whole();
}

#[test]
fn commands_and_reads_succeed_on_a_damaged_leader_and_a_damaged_follower() {
    let mut idle = Idle::start(3, "");
    idle.hosts.elect(1, "");
    idle.damage(2, 0, 2);
    idle.book(&idle.trip(0));
    idle.wait_for_repair(2);
    assert!(idle.hosts.log(2).contains("skipping the commands"));

    idle.damage(1, 1, 2);
    idle.book(&idle.trip(1));
    idle.wait_for_repair(1);
    // As a follower, it may skip the command of the next leader.
    let log = idle.hosts.log(1);
    let (as_leader, _) = log.split_once("steps down").unwrap();
    assert!(!as_leader.contains("skipping the commands"), "the command was proposed");

    idle.hosts.elect(3, "");
    idle.damage(3, 2, 2);
    assert_eq!(idle.hosts.missing(&idle.bookings), []);
    idle.wait_for_repair(3);

    // The retry of a deletion needs a page of idempotency records, which all trips share.
    let deleted = idle.trip(2);
    let delete = format!("trip delete {deleted} --force --id {}", "5a".repeat(16));
    idle.hosts.elect(1, "");
    idle.hosts.json(&delete, 0);
    idle.bookings.retain(|(trip, _)| *trip != deleted);
    idle.hosts.wait_for_replicas();
    idle.hosts.json("cluster snapshot", 0);
    let pages = places_of(&idle.hosts.data_dir(2).join("snapshots/long"), &[0x5a; 8]);
    change_byte(&pages[0], 1);
    idle.hosts.json(&delete, 0);
    until("the follower halts", || idle.hosts.log(2).contains("a shard has halted"));
    idle.book(&idle.trip(0));
    idle.assert_whole();
}

#[test]
fn replicas_with_different_damage_repair_each_other() {
    let idle = Idle::start(3, "");
    for id in 1..=3 {
        idle.damage(id, usize::from(id) - 1, 2);
    }
    let report = idle.hosts.json("check --scrub --wait 100s", 0);
    let repaired = column(&report["stored_data"], "repaired");
    assert!(repaired.iter().all(|count| count.as_u64() > Some(0)), "{report}");
    assert_eq!(repaired.len(), 3);
    idle.assert_whole();
}

#[test]
fn without_an_intact_copy_the_damage_is_reported_and_the_other_trips_sell() {
    let mut idle = Idle::start(3, "");
    let places = Vec::from_iter((1..=3).map(|id| idle.damage(id, 0, 2)));
    let report = idle.hosts.json("cluster scrub --wait 1s", 1);
    assert!(
        column(&report, "damage").iter().all(|it| it.to_string().contains("idle-")),
        "{report}"
    );
    assert_eq!(idle.hosts.json("check --wait 1s", 1)["verdict"], "violated");
    let health = idle.hosts.text("cluster health", 5);
    assert!((1..=3).all(|id| health.contains(&format!("node {id}: damaged data of"))), "{health}");
    assert!(idle.hosts.text("member ok-to-stop 1", 4).contains("node 2 has damaged data"));
    assert_eq!(idle.hosts.metric(1, "seatgrid_damaged_replicas"), 1.0);

    let refused = idle.hosts.runtime.block_on(async {
        let client = idle.hosts.connect(Duration::from_secs(2)).await?;
        client.hold_best(HoldBest::new(&idle.trip(0), 1)).await
    });
    refused.unwrap_err();
    for _ in 0..2 {
        idle.book(&idle.trip(1));
        idle.hosts.json("cluster snapshot", 0);
    }

    // Nothing was discarded: once one copy can be read again, all replicas are repaired.
    places[2].iter().for_each(|place| change_byte(place, 1));
    (1..=3).for_each(|id| idle.wait_for_repair(id));
    idle.book(&idle.trip(0));
    idle.assert_whole();
}

#[test]
fn a_repair_takes_each_record_from_the_next_replica_when_its_source_fails() {
    let idle = Idle::start(3, "");
    idle.hosts.elect(3, "");
    // Node 2 learns of its damage only as it reads a record for node 1.
    for id in [1, 2] {
        for path in contents(&idle.hosts.data_dir(id).join("snapshots/long/0")).keys() {
            fs::File::options().write(true).open(path).unwrap().set_len(0).unwrap();
        }
    }
    idle.hosts.json("cluster scrub --node 1 --wait 100s", 0);
    let log = idle.hosts.log(1);
    assert!(log.contains("replaced damaged records with those of the peers"));
    assert!(log.contains("rebuilt a page of the feed from the peers"));
    idle.wait_for_repair(2);
    idle.assert_whole();
}

#[test]
fn a_single_node_repairs_its_newest_snapshot_its_index_its_log_and_its_small_files() {
    let mut idle = Idle::start(1, "");
    idle.damage(1, 0, 1);
    let dir = idle.hosts.data_dir(1);
    let repaired = || column(&idle.hosts.json("cluster scrub --wait 100s", 0), "repaired");
    assert_eq!(repaired(), [1]);
    let first_segment = |log: &str| {
        let mut paths = contents(&dir.join(log)).into_keys();
        paths.find(|path| path.to_string_lossy().contains("seg-")).unwrap()
    };
    let places = [
        (dir.join("snapshots/db"), 30),
        (first_segment("wal"), 520),
        (first_segment("metadata/wal"), 20),
        (dir.join("wal/FORMAT"), 5),
        (dir.join("CLUSTER_MAP"), 5),
        (dir.join("IDENTITY.toml"), 5),
    ];
    for place in &places {
        change_byte(place, 1);
        assert_eq!(repaired(), [1], "{place:?}");
    }
    idle.book(&idle.trip(0));
    idle.assert_whole();
}

#[test]
fn the_background_scrubber_repairs_damage_and_reports_a_pass_that_is_overdue() {
    let mut idle = Idle::start(1, "[scrub]\ninterval_s = 1\n");
    idle.damage(1, 0, 1);
    idle.wait_for_repair(1);

    // A file that cannot be read fails every pass.
    let unreadable = idle.hosts.data_dir(1).join("AUDIT_ALARMS");
    fs::create_dir(&unreadable).unwrap();
    until("the pass is overdue", || idle.hosts.health("").contains("scrub_overdue"));
    assert_eq!(idle.hosts.metric(1, r#"seatgrid_health_warning{kind="scrub_overdue"}"#), 1.0);
    assert!(idle.hosts.text("cluster scrub", 5).contains("not verified: node 1"));
    let completed_at_ms = idle.status(1).scrub.unwrap().completed_at_ms;
    assert!(completed_at_ms > 0);
    idle.hosts.start(1);
    assert_eq!(idle.status(1).scrub.unwrap().completed_at_ms, completed_at_ms);

    fs::remove_dir(unreadable).unwrap();
    until("a pass has completed", || !idle.hosts.health("").contains("scrub_overdue"));
    assert!(idle.hosts.text("cluster scrub --node 9", 2).contains("no node 9"));
}
