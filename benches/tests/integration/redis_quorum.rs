//! Tests of the Redis driver that waits for a majority's fsync.

use std::num::NonZeroU16;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use seatgrid_benches::comparison::Target;
use seatgrid_benches::lane::{Answer, Lane};
use seatgrid_benches::load_driver::LoadDriver;
use seatgrid_benches::systems::redis::RedisQuorum;
use seatgrid_benches::workload::{SeatRequest, Step, TTL_S, Workload};

const CONNECTIONS: NonZeroU16 = NonZeroU16::new(2).unwrap();

/// A request for two seats.
fn request(step: Step, buyer: u64, first: u32) -> SeatRequest {
    SeatRequest { step, buyer, first, count: 2, ttl_s: TTL_S, ..SeatRequest::default() }
}

async fn answers(lane: &mut impl Lane, count: usize) -> Vec<Answer> {
    let mut answers = Vec::new();
    while answers.len() < count {
        lane.answers(&mut answers).await.unwrap();
    }
    answers.into_iter().map(|(_, answer)| answer).collect()
}

#[tokio::test]
#[ignore = "needs Redis 8; .ci/run runs it"]
async fn every_seat_is_held_once() {
    let redis = RedisQuorum::start(CONNECTIONS).await.unwrap();
    let workload = Workload { trips: 10, ..Workload::legs(2) };
    let driver = LoadDriver::closed(workload, 128, Duration::from_secs(120));
    let driver = LoadDriver { warmup: Duration::ZERO, ..driver };
    for expected in [(workload.capacity(), 0, 0), (0, workload.capacity(), 0)] {
        let measured = driver.run(redis.lanes(4).await.unwrap()).await.unwrap();
        assert_eq!((measured.held, measured.taken, measured.failed), expected);
    }
}

#[tokio::test]
#[ignore = "needs Redis 8; .ci/run runs it"]
async fn a_retry_gets_the_stored_outcome() {
    let redis = RedisQuorum::start(CONNECTIONS).await.unwrap();
    let mut lane = redis.lanes(1).await.unwrap().remove(0);
    for (ask, expected, why) in [
        (request(Step::Hold, 1, 0), Answer::Held, "the seats are free"),
        (request(Step::Hold, 1, 5), Answer::Failed, "the key belongs to another request"),
        (request(Step::Hold, 2, 1), Answer::Taken, "one seat is held"),
        (request(Step::Release, 3, 0), Answer::Failed, "the hold is another buyer's"),
        (request(Step::Release, 1, 0), Answer::Ended, "the hold is the buyer's"),
        (request(Step::Hold, 1, 0), Answer::Held, "the outcome outlives the hold"),
        (request(Step::Hold, 2, 1), Answer::Held, "the retry and the refusal took no seat"),
        (request(Step::Confirm, 2, 1), Answer::Ended, "the hold is the buyer's"),
        (request(Step::Release, 2, 1), Answer::Failed, "the seats are booked"),
    ] {
        lane.ask(&ask, 0);
        lane.ask(&ask, 1);
        assert_eq!(answers(&mut lane, 2).await, [expected; 2], "{why}");
    }
}

#[tokio::test]
#[ignore = "needs Redis 8; .ci/run runs it"]
async fn a_hold_and_its_retry_wait_for_one_of_two_replicas() {
    let redis = RedisQuorum::start(CONNECTIONS).await.unwrap();
    let signal = |server: usize, signal| {
        let id = Pid::from_raw(redis.processes()[server].cast_signed()).unwrap();
        kill_process(id, signal).unwrap();
    };
    let mut lane = redis.lanes(1).await.unwrap().remove(0);
    signal(1, Signal::STOP);
    signal(2, Signal::STOP);
    // The first connection is blocked, so the retry takes the second.
    for token in 0..2 {
        lane.ask(&request(Step::Hold, 1, 0), token);
        let early = tokio::time::timeout(Duration::from_millis(200), answers(&mut lane, 1)).await;
        assert!(early.is_err(), "{early:?}");
    }
    signal(1, Signal::CONT);
    assert_eq!(answers(&mut lane, 2).await, [Answer::Held; 2]);
    signal(2, Signal::CONT);
}

#[tokio::test]
#[ignore = "needs Redis 8; .ci/run runs it"]
async fn a_sale_accounts_for_every_buyer() {
    let mut redis = Target::start_redis_quorum(CONNECTIONS).await.unwrap();
    let trial = redis.run_sale((4, 50), 400.0, Duration::from_secs(1)).await.unwrap();
    let kinds = ["read", "hold", "refusal", "confirm", "release", "cancel"];
    let [reads, holds, refusals, confirms, releases, cancels] =
        kinds.map(|kind| trial.requests[kind].count);
    assert_eq!((trial.failed, trial.snapshots), (0, 3), "{trial:?}");
    assert_eq!([reads, holds + refusals], [trial.buyers; 2], "{trial:?}");
    assert_eq!((cancels, confirms + releases + trial.expired), (confirms, holds), "{trial:?}");
    assert!(trial.expired > 0, "{trial:?}");
}
