//! A long gap in log time, as after an outage or a jump of all clocks.

use std::sync::atomic::Ordering;
use std::time::Duration;

use raft::{Committed, Machine as _};
use seatgrid_actors::ids::CommandId;
use seatgrid_actors::limits::TICK_MS;
use seatgrid_actors::request::NEVER;
use seatgrid_actors::seat_map::{CommandBody, Confirm, LatePolicy, Manage, Release};

use crate::rig::*;

const GAP_MS: u64 = 30 * 86_400_000;
const WINDOW_MS: u64 = 600_000;
const PAYMENT_WINDOW_MS: u64 = 900_000;
const HOLDS: std::ops::Range<u128> = 100..270;

async fn release(rig: &Rig, id: u128) -> &'static str {
    let hold = CommandId::from_u128(id).unwrap().into();
    rig.ask(10_000 + id, CommandBody::Release(Release { hold })).await.code()
}

async fn delete(rig: &Rig) -> &'static str {
    let delete = Manage::Delete { archive: false, force: true };
    rig.ask_trip("other", NEVER, 2, delete.into()).await.code()
}

/// A shard that has released holds and deleted a trip before a gap.
async fn rig_after_gap(spills: bool) -> Rig {
    let rig = Rig::remembering(DEADLINE, if spills { 32 << 10 } else { usize::MAX }).await;
    rig.ask_trip("other", NEVER, 1, CommandBody::Open(trip().into())).await;
    assert_eq!(delete(&rig).await, "OK");
    for id in HOLDS {
        assert!(is_held(&rig.hold(id, "1A").await));
        assert_eq!(release(&rig, id).await, "OK");
    }
    if spills {
        rig.wait_for("a spill", async |rig| {
            rig.time.0.fetch_add(100, Ordering::SeqCst);
            rig.handle.wants_snapshot()
        })
        .await;
        rig.snapshot().await;
    }
    rig.time.0.fetch_add(GAP_MS, Ordering::SeqCst);
    rig
}

/// Lets time pass as on a running shard, with an entry every ten seconds.
pub(crate) async fn pass(rig: &Rig, ms: u64) {
    for _ in 0..ms / 10_000 {
        rig.time.0.fetch_add(10_000, Ordering::SeqCst);
        rig.audit().await;
    }
}

async fn assert_retries_succeed(rig: &Rig) {
    for id in HOLDS {
        assert_eq!(release(rig, id).await, "OK", "{id}");
    }
    assert_eq!(delete(rig).await, "OK");
}

#[tokio::test]
async fn a_gap_does_not_use_up_the_idempotency_window() {
    for spills in [false, true] {
        let rig = rig_after_gap(spills).await;
        assert_retries_succeed(&rig).await;

        // A new leader that has only the snapshot.
        rig.snapshot().await;
        rig.handle.machine().restore(rig.snapshots.current()).await.unwrap();
        rig.log.newest.lock().clear();
        rig.log.term.fetch_add(1, Ordering::SeqCst);
        pass(&rig, WINDOW_MS / 2).await;
        assert_retries_succeed(&rig).await;

        pass(&rig, PAYMENT_WINDOW_MS - WINDOW_MS / 2).await;
        assert_eq!(release(&rig, HOLDS.start).await, "UNKNOWN_HOLD");
        assert_eq!(delete(&rig).await, "TRIP_NOT_FOUND");
    }
}

#[tokio::test]
async fn a_gap_does_not_use_up_the_payment_window_of_an_expired_hold() {
    let rig = Rig::new(DEADLINE).await;
    assert!(is_held(&rig.hold(1, "1A").await));
    rig.wait_for("the hold expires", async |rig| {
        rig.time.0.fetch_add(1_000, Ordering::SeqCst);
        rig.audit().await.tally.held == 0
    })
    .await;
    rig.time.0.fetch_add(GAP_MS, Ordering::SeqCst);
    pass(&rig, WINDOW_MS + 60_000).await;
    let hold = CommandId::from_u128(1).unwrap().into();
    let late = Some(LatePolicy::Reacquire);
    let confirm = CommandBody::Confirm(Confirm { hold, fence: None, late });
    assert_eq!(rig.ask(2, confirm).await.code(), "OK");
}

/// After a restart, log time may still be ahead from an earlier jump of the clocks.
#[tokio::test]
async fn the_feed_does_not_age_before_the_clocks_are_compared() {
    let source = Rig::new(DEADLINE).await;
    assert!(is_held(&source.hold(1, "1A").await));
    source.snapshot().await;
    let before = source.handle.feed_info().await.unwrap();
    assert!(before.first_offset < before.end_offset);

    // A follower whose peers have not answered. Its log ends with an entry from the future.
    let follower = Rig::follower().await;
    follower.handle.machine().restore(source.snapshots.current()).await.unwrap();
    source.time.0.fetch_add(GAP_MS, Ordering::SeqCst);
    source.audit().await;
    let payload = source.log.newest.lock().clone();
    follower.time.0.fetch_add(GAP_MS, Ordering::SeqCst);
    follower.handle.machine().apply(vec![Committed { index: 1_000, payload }]).await.unwrap();
    tokio::time::sleep(Duration::from_millis(4 * TICK_MS)).await;
    assert_eq!(follower.handle.feed_info().await.unwrap().first_offset, before.first_offset);
    // The leader knows the time, so there the changes have expired.
    source
        .wait_for("the feed is trimmed", async |rig| {
            rig.handle.feed_info().await.unwrap().first_offset > before.first_offset
        })
        .await;
}
