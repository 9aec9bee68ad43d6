//! What replicas with different copies of a trip do with its discard.

use std::fs;
use std::time::Duration;

use bytes::Bytes;
use raft::{Committed, Machine as _};
use seatgrid_actors::feed::Cursor;
use seatgrid_actors::request::{Answer, Failure};
use seatgrid_actors::seat_map::{ChangeKind, Manage};

use crate::rig::*;

/// Unloads the trips, and overwrites all stored records.
pub(crate) async fn damage(rig: &Rig) {
    rig.snapshot().await;
    rig.wait_for("the trip is passive", async |rig| rig.handle.count().await.active == 0).await;
    for file in fs::read_dir(rig.dir.path().join("long/0")).unwrap() {
        let path = file.unwrap().path();
        fs::write(&path, vec![0; fs::read(&path).unwrap().len()]).unwrap();
    }
}

/// A new replica that has applied these entries.
async fn follower_of(payloads: &[&Bytes]) -> Rig {
    let rig = Rig::follower().await;
    let committed =
        |(index, payload): (u64, &&Bytes)| Committed { index, payload: Bytes::clone(payload) };
    rig.handle.machine().apply((1..).zip(payloads).map(committed).collect()).await.unwrap();
    rig
}

#[tokio::test]
async fn a_discard_removes_an_intact_copy_unless_that_has_had_a_later_command() {
    let leader = Rig::new(Duration::from_millis(1)).await;
    let opening = leader.log.newest.lock().clone();
    assert_eq!(leader.entries(), 1);
    damage(&leader).await;
    let delete = |force| Manage::Delete { archive: false, force }.into();
    let early = leader.ask(1, delete(true)).await;
    assert!(matches!(early, Answer::Failed(Failure::NotLeader { .. })), "a repair comes first");
    leader.snapshots.note_failed_repair();
    assert!(matches!(leader.hold(2, "1A").await, Answer::Failed(Failure::TripDamaged)));
    assert!(matches!(leader.ask(3, delete(false)).await, Answer::Failed(Failure::TripDamaged)));
    assert_eq!(leader.ask(1, delete(true)).await.code(), "OK");
    let discard = leader.log.newest.lock().clone();

    let intact = follower_of(&[&opening, &discard]).await;
    assert_eq!(intact.handle.count().await.trips, 0);
    let changes = intact.handle.read_feed(Cursor::Start, 10).await.unwrap().changes;
    let kinds = Vec::from_iter(changes.iter().map(|one| one.change.kind));
    assert_eq!(kinds, [ChangeKind::Opened, ChangeKind::Deleted]);
    assert_eq!(leader.handle.feed_info().await.unwrap().end_offset, 2);

    let other_leader = Rig::new(DEADLINE).await;
    assert!(is_held(&other_leader.hold(4, "1A").await));
    let hold = other_leader.log.newest.lock().clone();
    let changed = follower_of(&[&opening, &hold, &discard]).await;
    assert_eq!(changed.handle.count().await.live_holds, 1);
}
