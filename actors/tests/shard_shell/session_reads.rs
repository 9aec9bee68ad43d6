//! Reads that must include the command at a position.

use std::sync::atomic::Ordering;

use raft::snapshot::Manifest;
use raft::{Committed, Machine as _};
use seatgrid_actors::ids::{Fence, LogIndex, LogPosition, TripId};
use seatgrid_actors::request::Answer;
use seatgrid_actors::seat_map::HoldFilter;
use seatgrid_actors::shard::{ReadFailure, SessionFailure};

use crate::rig::*;

const BEHIND: Result<usize, SessionFailure> =
    Err(SessionFailure::Read(ReadFailure::NotLeader { leader: Some(7), leads: false }));

async fn hold(rig: &Rig, id: u128, seat: &str) -> LogPosition {
    let answer = rig.hold(id, seat).await;
    assert!(is_held(&answer), "{answer:?}");
    let Answer::Decided { position, .. } = answer else { unreachable!() };
    position
}

/// The number of holds that a read after `position` sees.
async fn read(rig: &Rig, position: LogPosition) -> Result<usize, SessionFailure> {
    let trip = TripId::new("trip").unwrap();
    rig.handle
        .read_after(trip, position, |map| map.list_holds(&HoldFilter::default(), 10).len())
        .await
}

/// Writes a snapshot whose records are all at least as new as the entry `index`.
async fn snapshot_at(rig: &Rig, index: u64) {
    let machine = rig.handle.machine();
    let writer = machine.write_snapshot(rig.snapshots.begin().await.unwrap()).await.unwrap();
    let last = Some(proto::pb::LogId { index, ..Default::default() });
    writer.commit(Manifest { last, ..Manifest::default() }).await.unwrap();
    machine.snapshot_done(true);
}

async fn leader() -> Rig {
    Rig::new(DEADLINE).await
}

async fn follower_of(leader: &Rig) -> Rig {
    let follower = Rig::follower().await;
    follower.handle.machine().restore(leader.snapshots.current()).await.unwrap();
    follower
}

async fn replicate_newest(leader: &Rig, follower: &Rig) {
    let entry = Committed { index: leader.entries(), payload: leader.log.newest.lock().clone() };
    follower.handle.machine().apply(vec![entry]).await.unwrap();
}

#[tokio::test]
async fn a_follower_answers_only_once_it_has_applied_the_position() {
    let leader = leader().await;
    let first = hold(&leader, 1, "1A").await;
    snapshot_at(&leader, leader.entries()).await;
    let follower = follower_of(&leader).await;
    let second = hold(&leader, 2, "1B").await;
    assert_eq!(read(&follower, first).await, Ok(1));
    assert_eq!(read(&follower, second).await, BEHIND);
    replicate_newest(&leader, &follower).await;
    assert_eq!(read(&follower, second).await, Ok(2));
}

#[tokio::test]
async fn a_follower_does_not_answer_while_it_replays_what_its_snapshot_covers() {
    let leader = leader().await;
    hold(&leader, 1, "1A").await;
    let second = hold(&leader, 2, "1B").await;
    snapshot_at(&leader, leader.entries() - 1).await;
    let follower = follower_of(&leader).await;
    assert_eq!(read(&follower, second).await, BEHIND, "a trip could be as old as the manifest");
    replicate_newest(&leader, &follower).await;
    assert_eq!(read(&follower, second).await, Ok(2));
}

#[tokio::test]
async fn after_a_restore_only_lost_positions_fail_and_followers_serve_the_new_ones() {
    let leader = leader().await;
    let kept = hold(&leader, 1, "1A").await;
    let lost = LogPosition::new(LogIndex::new(leader.entries() + 1), 0);
    leader.handle.set_history(9, Fence::new(0));
    let new = hold(&leader, 2, "1B").await;
    assert!(new.index().get() > 1 << 30);
    snapshot_at(&leader, leader.entries()).await;
    for replica in [&follower_of(&leader).await, &leader] {
        assert_eq!(read(replica, kept).await, Ok(2));
        assert_eq!(read(replica, lost).await, Err(SessionFailure::Lost));
        assert_eq!(read(replica, new).await, Ok(2));
    }
}

#[tokio::test]
async fn a_restored_leader_answers_no_later_position_before_its_history_has_begun() {
    let leader = leader().await;
    let kept = hold(&leader, 1, "1A").await;
    let lost = LogPosition::new(LogIndex::new(leader.entries() + 1), 0);
    leader.log.stalled.store(true, Ordering::SeqCst);
    leader.handle.set_history(9, Fence::new(0));
    assert_eq!(read(&leader, kept).await, Ok(1));
    let retry_soon = ReadFailure::NotLeader { leader: Some(1), leads: true };
    assert_eq!(read(&leader, lost).await, Err(SessionFailure::Read(retry_soon)));
}

#[tokio::test]
async fn the_leader_refuses_a_position_that_its_log_has_never_reached() {
    let leader = leader().await;
    hold(&leader, 1, "1A").await;
    let foreign = LogPosition::new(LogIndex::new(leader.entries() + 100), 0);
    assert_eq!(read(&leader, foreign).await, Err(SessionFailure::Lost));
    leader.log.may_answer.store(false, Ordering::SeqCst);
    let retry_soon = ReadFailure::NotLeader { leader: Some(1), leads: true };
    assert_eq!(read(&leader, foreign).await, Err(SessionFailure::Read(retry_soon)));
}
