//! A trip that no running node can read: the others go on, and it can be restored or deleted.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client_sdk::ids::{ShardId, TripId};
use client_sdk::pb::{ChangeKind, Code, GroupAction, UpdateGroupRequest};
use client_sdk::{Client, Error, FeedStart, HoldBest, TripView};
use serde_json::json;
use testkit::blocking::{retry, until};

use super::repair::{Idle, Place, change_byte, places};
use super::{Booking, trips};

/// The tag and the length that precede the id of a hold in a page of the feed.
const IN_FEED: [u8; 2] = [0x32, 16];

/// Damages every stored record of an idle trip on one node, and no page of the feed.
fn damage(idle: &Idle, id: u16, trip: usize) -> Vec<Place> {
    let mut found = places(&idle.hosts.data_dir(id).join("snapshots/long"), &idle.bookings[trip]);
    found.retain(|(path, at)| !fs::read(path).unwrap()[..*at as usize].ends_with(&IN_FEED));
    assert!(!found.is_empty());
    found.iter().for_each(|place| change_byte(place, 1));
    found
}

fn wait_until_damaged(idle: &Idle, trip: &TripId) {
    let client = idle.hosts.client();
    until("the trip is reported as damaged", || {
        let read = idle.hosts.runtime.block_on(client.trip(trip, TripView::default()));
        read.is_err_and(|error| error.code() == Code::TripDamaged)
    });
}

/// The offsets and kinds of the changes that the leader of shard 0 has from `start` on.
fn feed(idle: &Idle, start: FeedStart) -> Result<Vec<(u64, ChangeKind)>, Error> {
    let read = idle.hosts.runtime.block_on(async {
        let client = idle.hosts.connect(Duration::from_secs(2)).await?;
        client.read_feed(ShardId::new(0), start, 1_000, Duration::ZERO).await
    });
    Ok(read?.changes.into_iter().map(|it| (it.offset, it.change.unwrap().kind())).collect())
}

/// Sells a seat on trip 0 that only node 1 can apply, kills that node, and sells on trip 1. The
/// backup `before` precedes that. Returns the booking that only node 1 knows.
fn lose_the_only_intact_replica(idle: &mut Idle) -> Booking {
    idle.hosts.text("backup create before --max-rate 0", 0);
    // Node 1 keeps the trip in memory, and has no record with which the others could be repaired.
    let config = idle.hosts.path("cluster.toml");
    let settings = fs::read_to_string(&config).unwrap();
    fs::write(config, settings.replace("passivate_after_s = 1", "passivate_after_s = 3600"))
        .unwrap();
    idle.hosts.start(1);
    idle.hosts.wait_for_replicas();
    idle.hosts.elect(1, "");
    assert_eq!(idle.hosts.missing(&idle.bookings[..1]), []);
    let records = Vec::from_iter((1..=3).map(|id| damage(idle, id, 0)));
    idle.book(&idle.trip(0));
    idle.hosts.nodes.remove(&1);
    records[0].iter().for_each(|place| change_byte(place, 1));
    let sale = idle.bookings.pop().unwrap();

    idle.book(&idle.trip(1));
    wait_until_damaged(idle, &idle.trip(0));
    sale
}

#[test]
fn followers_that_cannot_read_a_trip_sell_the_others_and_catch_up_when_its_copy_returns() {
    let mut idle = Idle::start(3, "");
    let sale = lose_the_only_intact_replica(&mut idle);
    assert!(feed(&idle, FeedStart::Oldest).is_err(), "the offsets after the sale are not known");
    // The shop keeps its counter in a consumer group, and takes no payment without it.
    let client = idle.hosts.client();
    let claim = UpdateGroupRequest {
        group: "counter".into(),
        consumer: "edge".into(),
        action: GroupAction::Claim.into(),
        cursor: Some(FeedStart::Offset(0).into()),
        ..Default::default()
    };
    idle.hosts.runtime.block_on(client.update_group(claim)).unwrap();
    until("both feeds are described", || {
        let feeds = idle.hosts.runtime.block_on(client.describe_feed()).unwrap();
        let before_sale = 4 + 2 * 9;
        assert_eq!((feeds.len(), feeds[0].end_offset), (2, before_sale));
        feeds[0].groups.len() == 1
    });
    let lacking = idle.hosts.json("backup create during --max-rate 0", 0);
    assert_eq!(lacking["damaged_trips"], json!([sale.0.as_str()]));
    // A restore compares the digest of the state with that of the export.
    idle.hosts.text("backup restore during --config cluster.toml --id 1 --data-dir restored", 0);

    idle.hosts.start(1);
    idle.bookings.push(sale);
    (2..=3).for_each(|id| idle.wait_for_repair(id));
    idle.hosts.wait_for_replicas();
    idle.hosts.elect(2, "");
    // Four openings, and a hold and a confirm for each booking.
    let offsets = retry("the feed is served", || feed(&idle, FeedStart::Oldest));
    assert!(offsets.iter().map(|it| it.0).eq(0..4 + 2 * 11), "{offsets:?}");
    idle.assert_whole();
}

#[test]
fn a_replica_that_returns_with_sales_which_a_forced_restore_gave_up_reaches_the_same_state() {
    let mut idle = Idle::start(3, "");
    let sale = lose_the_only_intact_replica(&mut idle);
    // This does without the log, as a backup must that is older than it.
    let restore = format!("trip restore {} --from before --to backup", sale.0);
    assert!(idle.hosts.text(&restore, 4).contains("need --force"));
    assert!(idle.hosts.text(&format!("{restore} --force"), 0).contains("it is frozen"));

    // A reader that has seen nothing of the lost sale misses no change of another trip.
    let before_sale = 4 + 2 * 9;
    let later = retry("the feed is served", || feed(&idle, FeedStart::Offset(before_sale)));
    let kinds = Vec::from_iter(later.iter().take(4).map(|it| it.1));
    use ChangeKind::{Confirmed, Deleted, Held, Opened};
    assert_eq!(kinds, [Held, Confirmed, Deleted, Opened]);
    let within_sale = feed(&idle, FeedStart::Offset(before_sale + 1));
    assert_eq!(within_sale.unwrap_err().code(), Code::CursorExpired);

    idle.hosts.start(1);
    idle.hosts.wait_for_replicas();
    idle.hosts.elect(1, "");
    assert_eq!(retry("node 1 serves the feed", || feed(&idle, FeedStart::Oldest)), later[2..]);
    assert_eq!(idle.hosts.missing(std::slice::from_ref(&sale)), [sale]);
    idle.assert_whole();
}

#[test]
fn a_restore_takes_the_sales_that_a_restart_has_skipped_from_the_log() {
    let mut idle = Idle::start(1, "");
    let trip = idle.trip(0);
    idle.hosts.text("backup create saved --max-rate 0", 0);
    idle.book(&trip);
    idle.hosts.nodes.clear();
    damage(&idle, 1, 0);
    idle.hosts.start(1);
    wait_until_damaged(&idle, &trip);
    assert!(idle.hosts.log(1).contains("skipping the commands"));

    idle.hosts.text(&format!("trip restore {trip} --from saved"), 0);
    idle.book(&trip);
    idle.assert_whole();
}

#[test]
fn a_single_node_backs_up_restores_and_deletes_damaged_trips() {
    let mut idle = Idle::start(1, "");
    let [restored, deleted] = [0, 1].map(|number| idle.trip(number));
    idle.hosts.text("backup create saved/good --max-rate 0", 0);
    (0..2).for_each(|trip| drop(damage(&idle, 1, trip)));
    let printed = idle.hosts.text(&format!("trip delete {deleted}"), 5);
    assert!(printed.contains(&format!("`seatgrid trip restore {deleted} --from")), "{printed}");
    assert_eq!(idle.hosts.json("holds --buyer ann", 0)["holds"], json!([]));
    let printed = idle.hosts.text(&format!("holds --prefix {deleted}"), 5);
    assert!(printed.contains(&format!("trip {deleted} may have a match")), "{printed}");
    let printed = idle.hosts.text("backup create saved/lacking --max-rate 0", 0);
    assert!(printed.contains(&format!("the backup lacks trip {restored}")), "{printed}");
    idle.hosts.text("backup prune saved --keep 1", 0);
    let printed = idle.hosts.text(&format!("trip restore {restored} --from saved/lacking"), 3);
    assert!(printed.contains("use an earlier backup"), "{printed}");

    idle.hosts.start(1);
    idle.book(&idle.trip(2));
    // The node has started without these trips, so it does not know their buyers.
    assert!(idle.hosts.text("holds --buyer ann", 5).contains("may have a match"));
    idle.hosts.text(&format!("trip restore {restored} --from saved/good"), 0);
    let delete = format!("trip delete {deleted} --force --id 0123456789abcdef0123456789abcdef");
    idle.hosts.json(&delete, 0);
    idle.hosts.json(&format!("trip open {deleted} --layout coach.json"), 0);
    // A late retry does not delete the new trip.
    idle.hosts.json(&delete, 0);
    idle.hosts.json(&format!("trip show {deleted}"), 0);
    idle.bookings.retain(|(trip, _)| *trip != deleted);
    idle.hosts.wait_until_healthy("");
    assert_eq!(idle.hosts.missing(&idle.bookings), []);
    assert_eq!(idle.hosts.json("backup create whole --max-rate 0", 0)["damaged_trips"], json!([]));

    // In a cluster from the other backup, the trips are damaged too, and can be restored.
    idle.hosts.nodes.clear();
    fs::remove_dir_all(idle.hosts.data_dir(1)).unwrap();
    let line = "backup restore saved/lacking --config cluster.toml --id 1 --data-dir data-1";
    assert!(idle.hosts.text(line, 0).contains(&format!("the backup lacks trip {deleted}")));
    idle.hosts.start(1);
    wait_until_damaged(&idle, &restored);
    assert!(idle.hosts.health("").contains(&format!("trip {restored} is damaged")));
    idle.hosts.text(&format!("trip restore {restored} --from saved/good --force"), 0);
    assert_eq!(idle.hosts.missing(&idle.bookings[..6]), []);
}

#[test]
fn a_lost_trip_keeps_no_emptied_node_from_voting_and_overwrites_no_last_copy() {
    let mut idle = Idle::start(3, "");
    idle.hosts.text("backup create saved --max-rate 0", 0);
    // Node 3 has the last copy of trip 0, and returns after the log that it needs was purged.
    idle.hosts.nodes.remove(&3);
    (1..=2).for_each(|id| drop(damage(&idle, id, 0)));
    wait_until_damaged(&idle, &idle.trip(0));
    let client = idle.hosts.client();
    for _ in 0..2 {
        idle.book(&idle.trip(1));
        for id in 1..=2 {
            idle.hosts.runtime.block_on(client.snapshot_now(&idle.hosts.endpoint(id))).unwrap();
        }
    }
    idle.hosts.start(3);
    (1..=2).for_each(|id| idle.wait_for_repair(id));

    // No node has trip 2.
    let lost = idle.trip(2);
    idle.hosts.nodes.remove(&3);
    fs::remove_dir_all(idle.hosts.data_dir(3)).unwrap();
    (1..=2).for_each(|id| drop(damage(&idle, id, 2)));
    idle.hosts.start(3);
    until("node 3 votes without the trip", || {
        let status = idle.hosts.runtime.block_on(client.status(&idle.hosts.endpoint(3)));
        status.is_ok_and(|status| {
            let quorum = status.quorum.unwrap_or_default();
            let all_vote = quorum.groups.iter().chain(&quorum.metadata).all(|it| it.may_vote);
            all_vote && status.damaged_trip_ids == [lost.as_str()]
        })
    });
    idle.hosts.nodes.remove(&1);
    idle.book(&idle.trip(1));
    wait_until_damaged(&idle, &lost);
    idle.hosts.text(&format!("trip restore {lost} --from saved"), 0);

    // A late retry of a restored booking's hold takes no second seat.
    let hold = idle.bookings[2].1;
    let retried = idle.hosts.runtime.block_on(client.hold_best(HoldBest::new(&lost, 1).id(hold)));
    assert_eq!(retried.unwrap_err().code(), Code::IdReused);
    let trip = idle.hosts.runtime.block_on(client.trip(&lost, TripView::default())).unwrap();
    assert_eq!(trip.totals.map(|it| (it.sold, it.held)), Some((3, 0)));
    idle.hosts.start(1);
    idle.assert_whole();
}

#[test]
fn a_replica_that_has_skipped_a_command_before_a_split_is_rebuilt_in_the_new_group() {
    let mut idle = Idle::start(3, "");
    let [_, in_new_group] = trips();
    let first_booking = idle.bookings.len();
    for _ in 0..2 {
        idle.book(&in_new_group);
        idle.hosts.wait_for_replicas();
        idle.hosts.json("cluster snapshot", 0);
    }
    idle.hosts.nodes.remove(&3);
    damage(&idle, 3, first_booking);
    idle.book(&in_new_group);
    assert_eq!(idle.hosts.json("cluster split 1", 0)["groups"], json!([0, 1]));

    // Its peers have the shard in another group by now, so it cannot repair the trip first.
    idle.hosts.start(3);
    until("node 3 splits", || idle.hosts.log(3).contains("split a group without its damaged data"));
    idle.book(&in_new_group);
    idle.assert_whole();
}

/// Holds, reads and releases seats of the other trips. Returns the number of calls.
async fn sell_until(client: Client, is_done: Arc<AtomicBool>) -> Result<u64, Error> {
    let mut calls = 0;
    while !is_done.load(Ordering::Relaxed) {
        for trip in trips() {
            let held = client.hold_best(HoldBest::new(&trip, 1)).await?;
            client.get_hold(&trip, held.hold).await?;
            client.release(&held).await?;
            calls += 3;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Ok(calls)
}

/// `SEATGRID_DAMAGE_ROUNDS` sets the number of rounds.
#[test]
fn a_trip_that_is_damaged_on_all_nodes_under_load_returns_from_a_backup_and_stops_no_other() {
    let rounds: u32 = std::env::var("SEATGRID_DAMAGE_ROUNDS").map_or(2, |it| it.parse().unwrap());
    let mut idle = Idle::start(3, "");
    let is_done = Arc::new(AtomicBool::new(false));
    let load = idle.hosts.runtime.spawn(sell_until(idle.hosts.client(), Arc::clone(&is_done)));
    for round in 0..rounds {
        let number = rand::random_range(0..3);
        let trip = idle.trip(number);
        println!("round {round} damages {trip}");
        idle.hosts.text(&format!("backup create saved-{round} --max-rate 0"), 0);
        // Only the feed has this booking.
        idle.book(&trip);
        idle.hosts.wait_for_replicas();
        until("only the trips under load are in memory", || {
            idle.hosts.json("cluster snapshot", 0);
            (1..=3).all(|id| idle.status(id).replicas.iter().all(|it| it.active_trips <= 1))
        });
        idle.hosts.json("cluster snapshot", 0);
        (1..=3).for_each(|id| drop(damage(&idle, id, number)));
        wait_until_damaged(&idle, &trip);
        idle.book(&idle.trip((number + 1) % 3));

        idle.hosts.text(&format!("trip restore {trip} --from saved-{round}"), 0);
        assert_eq!(idle.hosts.missing(&idle.bookings), []);
        idle.hosts.wait_until_healthy("");
    }
    is_done.store(true, Ordering::Relaxed);
    let calls = idle.hosts.runtime.block_on(load).unwrap().expect("no call on another trip fails");
    println!("{rounds} rounds, {calls} calls on other trips, {} bookings", idle.bookings.len());
    idle.assert_whole();
}
