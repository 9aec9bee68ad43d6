//! A repair or a move keeps what may be the last copy, also if several things are damaged.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use testkit::blocking::until;

use super::Booking;
use super::repair::{Idle, Place, change_byte, places};

/// Changing a byte again undoes the damage.
fn change_bytes(places: &[Place]) {
    assert!(!places.is_empty());
    places.iter().for_each(|place| change_byte(place, 1));
}

/// Damages the log entries of a booking, after pushing them out of the node's cache.
fn damage_entries(idle: &mut Idle, id: u16, booking: usize) {
    let config = idle.hosts.path("cluster.toml");
    let settings = fs::read_to_string(&config).unwrap();
    fs::write(config, settings.replace("[storage]\n", "[storage]\nlog_cache_mib = 1\n")).unwrap();
    idle.hosts.start(id);
    idle.hosts.wait_until_healthy("");
    // Each layout has about 200 KB of seat names.
    for trip in 0..6 {
        let seat = |row, place| format!("{trip}{row:0>27}{place}");
        let row = |row| Vec::from_iter(('A'..='Z').map(|place| seat(row, place))).join(" ");
        let rows = Vec::from_iter((0..270).map(row)).join("\n");
        let layout = format!("name: Large\nzone: Standard\n\n{rows}\n");
        fs::write(idle.hosts.path("large.txt"), layout).unwrap();
        idle.hosts.json(&format!("trip open large-{trip} --layout large.txt"), 0);
    }
    idle.hosts.wait_for_replicas();
    change_bytes(&places(&idle.hosts.data_dir(id).join("wal"), &idle.bookings[booking]));
}

/// The oldest log segment of node 1.
fn first_segment(idle: &Idle) -> PathBuf {
    let entries = fs::read_dir(idle.hosts.data_dir(1).join("wal")).unwrap().map(Result::unwrap);
    let segments = entries.filter(|it| it.file_name().to_string_lossy().starts_with("seg-"));
    segments.map(|it| it.path()).min().unwrap()
}

fn bookings_of(idle: &Idle, trip: usize) -> Vec<Booking> {
    idle.bookings.iter().filter(|(id, _)| *id == idle.trip(trip)).cloned().collect()
}

fn wait_for_repair_of_snapshot_and_log(idle: &Idle, id: u16) {
    until("both stores are repaired", || {
        let scrub = idle.status(id).scrub.unwrap();
        scrub.damage_repaired >= 2 && scrub.damage_repaired == scrub.damage_found
    });
}

#[test]
fn an_older_generation_is_not_used_if_the_log_after_it_is_damaged() {
    let mut idle = Idle::start(1, "");
    // The last three bookings are between the two generations.
    damage_entries(&mut idle, 1, 7);
    let record = idle.damage(1, 0, 1);
    idle.hosts.json("cluster scrub --wait 1s", 1);
    until("two attempts have failed", || {
        idle.hosts.log(1).matches("cannot repair a damaged snapshot yet").count() >= 2
    });
    assert_eq!(idle.hosts.missing(&bookings_of(&idle, 1)), []);

    change_bytes(&record);
    wait_for_repair_of_snapshot_and_log(&idle, 1);
    idle.assert_whole();
}

#[test]
fn a_move_deletes_no_replica_while_the_remaining_one_is_damaged() {
    let idle = Idle::start(3, "");
    let records = Vec::from_iter((1..=3).map(|id| idle.damage(id, 0, 2)));
    idle.hosts.json("cluster scrub --wait 1s", 1);
    let line = "cluster rebalance --replication-factor 1";
    until("the plan says why it waits", || {
        let plan = idle.hosts.text(&format!("{line} --dry-run -o json"), 0);
        plan.contains("waiting for the damaged or recovering replica on node")
    });
    let output = idle.hosts.command(&format!("{line} --give-up-after 2s")).output().unwrap();
    assert!(!output.status.success(), "{output:?}");
    assert!(records.iter().flatten().all(|(path, _)| path.exists()));

    change_bytes(&records[2]);
    until("the move has ended", || idle.hosts.command(line).output().unwrap().status.success());
    assert_eq!(idle.hosts.missing(&idle.bookings), []);
}

#[test]
fn the_repair_of_the_log_finds_unseen_damage_in_the_snapshot_first() {
    let mut idle = Idle::start(1, "[scrub]\ninterval_s = 4\n");
    idle.book(&idle.trip(1));
    // The pass then reaches the log before it returns to shard 0.
    until("shard 0 is verified", || (1..=2).contains(&idle.status(1).scrub.unwrap().parts_done));
    idle.damage(1, 0, 1);
    change_byte(&(first_segment(&idle), 20), 1);
    wait_for_repair_of_snapshot_and_log(&idle, 1);
    idle.assert_whole();
}

#[test]
fn a_halted_follower_with_a_damaged_log_entry_is_rebuilt_from_a_peer() {
    let mut idle = Idle::start(3, "");
    idle.book(&idle.trip(1));
    idle.hosts.wait_for_replicas();
    idle.hosts.elect(1, "");
    damage_entries(&mut idle, 2, 9);
    idle.damage(2, 0, 2);
    idle.book(&idle.trip(0));
    wait_for_repair_of_snapshot_and_log(&idle, 2);
    assert!(idle.hosts.log(2).contains("rebuilt a shard from a peer's snapshot"));
    idle.assert_whole();
}

#[test]
fn a_truncated_segment_is_not_reused() {
    let mut idle = Idle::start(1, "");
    fs::File::options().write(true).open(first_segment(&idle)).unwrap().set_len(500_000).unwrap();
    idle.hosts.json("cluster scrub --wait 100s", 0);
    idle.book(&idle.trip(0));
    // This repair takes the next spare file.
    change_byte(&(first_segment(&idle), 20), 1);
    idle.hosts.json("cluster scrub --wait 100s", 0);
    idle.book(&idle.trip(0));
    idle.assert_whole();
}

#[test]
fn a_damaged_shard_keeps_its_trips_in_memory_and_writes_them_again() {
    let mut idle = Idle::start(1, "");
    let other_record = idle.damage(1, 1, 2);
    idle.hosts.json("cluster scrub --wait 1s", 1);
    let bookings = bookings_of(&idle, 0);
    assert_eq!(idle.hosts.missing(&bookings), []);
    idle.damage(1, 0, 2);
    // An intact shard unloads a trip after one second.
    std::thread::sleep(Duration::from_secs(3));
    assert_eq!(idle.hosts.missing(&bookings), []);

    change_bytes(&other_record);
    idle.book(&idle.trip(2));
    idle.hosts.json("cluster snapshot", 0);
    idle.wait_for_repair(1);
    idle.assert_whole();
}
