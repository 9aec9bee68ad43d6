//! Shard behaviour on followers and during leader changes.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use seatgrid_actors::clock::Clock as _;
use seatgrid_actors::ids::CommandId;
use seatgrid_actors::limits::{FOLLOWER_EXPIRY_LAG_MS, MAX_VACANCY_MS};
use seatgrid_actors::request::{Answer, Failure, NEVER};
use seatgrid_actors::seat_map::{CommandBody, Release};

use super::rig::*;

#[tokio::test]
async fn a_follower_redirects_to_the_leader() {
    let rig = Rig::new(DEADLINE).await;
    rig.log.leads.store(false, Ordering::SeqCst);
    let answer = rig.hold(1, "1A").await;
    assert!(matches!(answer, Answer::Failed(Failure::NotLeader { leader: Some(7) })), "{answer:?}");
}

#[tokio::test(start_paused = true)]
async fn a_follower_drops_past_deadlines_and_keeps_pending_ones() {
    let rig = Rig::new(DEADLINE).await;
    let open = async |name| rig.ask_trip(name, NEVER, 99, CommandBody::Open(trip().into())).await;
    open("overdue").await;
    assert!(is_held(&rig.ask_trip("overdue", NEVER, 1, hold_of("1A")).await));
    assert!(is_held(&rig.hold(1, "1A").await));
    let hold = CommandId::from_u128(1).unwrap().into();
    rig.ask(2, CommandBody::Release(Release { hold })).await;
    rig.time.0.store(60_000 + FOLLOWER_EXPIRY_LAG_MS, Ordering::SeqCst);
    open("much-later").await;
    // Its clock runs ahead while it follows.
    rig.log.leads.store(false, Ordering::SeqCst);
    rig.time.0.fetch_add(10 * FOLLOWER_EXPIRY_LAG_MS, Ordering::SeqCst);
    let entries = rig.entries();
    assert_eq!(rig.handle.count().await.deadlines, 2);
    rig.wait_for("one is dropped", async |rig| rig.handle.count().await.deadlines == 1).await;
    assert_eq!((rig.handle.count().await.live_holds, rig.entries()), (1, entries));

    rig.time.0.fetch_sub(10 * FOLLOWER_EXPIRY_LAG_MS, Ordering::SeqCst);
    rig.log.leads.store(true, Ordering::SeqCst);
    rig.wait_for("the hold expires", async |rig| rig.handle.count().await.live_holds == 0).await;
}

/// Sends a hold to a shard that has just lost its leader.
async fn asked_without_a_leader() -> (Arc<Rig>, tokio::task::JoinHandle<Answer>) {
    let rig = Arc::new(Rig::new(DEADLINE).await);
    rig.log.leads.store(false, Ordering::SeqCst);
    rig.log.other.store(0, Ordering::SeqCst);
    let asking = Arc::clone(&rig);
    let asked = tokio::spawn(async move { asking.hold(1, "1A").await });
    rig.wait_for("the command waits", async |rig| rig.handle.count().await.mailbox == 1).await;
    (rig, asked)
}

#[tokio::test(start_paused = true)]
async fn buffered_commands_run_when_this_replica_is_elected() {
    let (rig, asked) = asked_without_a_leader().await;
    rig.log.leads.store(true, Ordering::SeqCst);
    rig.log.moved.notify_waiters();
    assert!(is_held(&asked.await.unwrap()));
    assert_eq!(rig.handle.count().await.mailbox, 0);
}

/// Otherwise log time would go back by the clock offset between the two leaders.
#[tokio::test(start_paused = true)]
async fn a_new_leader_continues_from_unapplied_timestamps() {
    let (rig, asked) = asked_without_a_leader().await;
    let old = Rig::new(DEADLINE).await;
    old.time.0.store(rig.time.monotonic_ms() + 167, Ordering::SeqCst);
    let late = expiry(&old.hold(2, "1B").await);
    rig.log.newest.lock().clone_from(&old.log.newest.lock());
    rig.log.term.store(2, Ordering::SeqCst);
    rig.log.leads.store(true, Ordering::SeqCst);
    rig.log.moved.notify_waiters();
    assert_eq!(expiry(&asked.await.unwrap()), late);
}

/// A deposed leader's pending commands can still reach the log if it wins the next election.
#[tokio::test]
async fn a_candidate_continues_from_unapplied_timestamps() {
    let rig = Rig::new(DEADLINE).await;
    let old = Rig::new(DEADLINE).await;
    old.time.0.store(167, Ordering::SeqCst);
    let late = expiry(&old.hold(2, "1B").await);
    rig.log.newest.lock().clone_from(&old.log.newest.lock());
    // Leader for the two checks during admission, candidate at the check before the proposal.
    rig.log.looks.store(3, Ordering::SeqCst);
    assert_eq!(expiry(&rig.hold(1, "1A").await), late);
    assert!(!rig.log.leads.load(Ordering::SeqCst));
}

#[tokio::test(start_paused = true)]
async fn commands_that_waited_are_sent_to_a_leader_elsewhere() {
    let (rig, asked) = asked_without_a_leader().await;
    rig.log.other.store(9, Ordering::SeqCst);
    rig.log.moved.notify_waiters();
    let answer = asked.await.unwrap();
    assert!(matches!(answer, Answer::Failed(Failure::NotLeader { leader: Some(9) })), "{answer:?}");
}

/// A partitioned replica must fail fast so that clients try another.
#[tokio::test(start_paused = true)]
async fn commands_are_not_buffered_after_the_wait_for_a_leader_times_out() {
    let (rig, asked) = asked_without_a_leader().await;
    let no_leader =
        |answer: &Answer| matches!(answer, Answer::Failed(Failure::NotLeader { leader: None }));
    let began = tokio::time::Instant::now();
    assert!(no_leader(&asked.await.unwrap()));
    assert!(began.elapsed() <= Duration::from_millis(MAX_VACANCY_MS));
    let began = tokio::time::Instant::now();
    assert!(no_leader(&rig.hold(2, "1A").await));
    assert_eq!(began.elapsed(), Duration::ZERO);
    rig.log.leads.store(true, Ordering::SeqCst);
    assert!(is_held(&rig.hold(3, "1A").await), "a leader is found without being looked for");
}

#[tokio::test(start_paused = true)]
async fn a_leader_buffers_commands_during_a_leadership_transfer() {
    let rig = Arc::new(Rig::new(DEADLINE).await);
    rig.log.handing_over.store(true, Ordering::SeqCst);
    let before = rig.entries();
    let asking = Arc::clone(&rig);
    let asked = tokio::spawn(async move { asking.hold(1, "1A").await });
    rig.wait_for("the command waits", async |rig| rig.handle.count().await.mailbox == 1).await;
    rig.log.leads.store(false, Ordering::SeqCst);
    rig.log.moved.notify_waiters();
    let answer = asked.await.unwrap();
    assert!(matches!(answer, Answer::Failed(Failure::NotLeader { leader: Some(7) })), "{answer:?}");
    assert_eq!(rig.entries(), before, "the log was not asked");
}

/// Sends a hold to a leader whose lease has expired.
async fn asked_while_lapsed() -> (Arc<Rig>, tokio::task::JoinHandle<Answer>) {
    let rig = Arc::new(Rig::new(DEADLINE).await);
    rig.log.lapsed.store(true, Ordering::SeqCst);
    let asking = Arc::clone(&rig);
    let asked = tokio::spawn(async move { asking.hold(1, "1A").await });
    rig.wait_for("it is rejected", async |rig| rig.log.has_rejected.load(Ordering::SeqCst)).await;
    rig.wait_for("the command waits", async |rig| rig.handle.count().await.waiting == 1).await;
    (rig, asked)
}

#[tokio::test(start_paused = true)]
async fn rejected_entries_are_proposed_again_when_the_lease_is_renewed() {
    let (rig, asked) = asked_while_lapsed().await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(!asked.is_finished());
    rig.log.lapsed.store(false, Ordering::SeqCst);
    assert!(is_held(&asked.await.unwrap()));
    assert_eq!(rig.handle.count().await.waiting, 0);
}

#[tokio::test(start_paused = true)]
async fn a_leader_without_a_quorum_redirects_its_callers() {
    let (rig, asked) = asked_while_lapsed().await;
    rig.time.0.fetch_add(MAX_VACANCY_MS, Ordering::SeqCst);
    let answer = asked.await.unwrap();
    assert!(matches!(answer, Answer::Failed(Failure::NotLeader { leader: None })), "{answer:?}");
    let answer = rig.hold(2, "1A").await;
    assert!(matches!(answer, Answer::Failed(Failure::NotLeader { leader: None })), "{answer:?}");
    rig.log.lapsed.store(false, Ordering::SeqCst);
    assert!(is_held(&rig.hold(3, "1A").await));
}

#[tokio::test]
async fn a_stopping_shard_redirects_only_the_commands_that_it_has_not_proposed() {
    let rig = Rig::new(DEADLINE).await;
    rig.log.stalled.store(true, Ordering::SeqCst);
    let queue_and_stop = async {
        rig.wait_for("one is proposed", async |rig| rig.handle.count().await.in_flight == 1).await;
        tokio::join!(rig.hold(2, "1B"), rig.handle.stop()).0
    };
    let (proposed, queued) = tokio::join!(rig.hold(1, "1A"), queue_and_stop);
    assert_eq!([proposed.code(), queued.code()], ["UNKNOWN_OUTCOME", "NOT_LEADER"]);
    assert_eq!(rig.hold(3, "1C").await.code(), "SHUTTING_DOWN");
}
