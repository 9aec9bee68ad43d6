//! Tests of the Redis and PostgreSQL drivers.

use std::process::Command;
use std::time::Duration;

use seatgrid_benches::lane::{Answer, Lane as _};
use seatgrid_benches::load_driver::{Arrivals, LoadDriver};
use seatgrid_benches::systems::postgres::{Postgres, SqlStrategy};
use seatgrid_benches::systems::redis::{Persistence, Redis, RedisStrategy};
use seatgrid_benches::workload::{RequestGenerator, SeatRequest, Step, TTL_S, Workload};

/// A run that ends early once the inventory sells out.
fn driver(workload: Workload) -> LoadDriver {
    LoadDriver {
        warmup: Duration::ZERO,
        ..LoadDriver::closed(workload, 16, Duration::from_secs(120))
    }
}

/// Holds with confirms and releases, and a TTL that outlasts the test.
fn life(trips: u32, per_hold: u16) -> Workload {
    Workload { trips, ttl_s: TTL_S, ..Workload::life(per_hold) }
}

/// The number of holds that two lanes release.
fn freed(workload: Workload) -> u64 {
    let requests = [0, 1].map(|lane| RequestGenerator::new(workload, (lane, 2), 1));
    let next = requests.into_iter().flatten().filter_map(|ask| workload.follow_up(&ask));
    next.filter(|next| next.step == Step::Release).count() as u64
}

#[tokio::test]
#[ignore = "needs Redis; .ci/run runs it"]
async fn redis_holds_every_seat_once() {
    for (persistence, replica, asking) in [
        (Persistence::None, false, RedisStrategy::Lua),
        (Persistence::Always, true, RedisStrategy::Lua),
        (Persistence::None, false, RedisStrategy::SetNx),
    ] {
        let redis = Redis::start(persistence, replica).await.unwrap();
        let kinds = [Workload::spread(2), Workload::legs(2)];
        for workload in kinds.map(|kind| Workload { trips: 20, ..kind }) {
            redis.empty().await.unwrap();
            let lanes = [
                redis.lane(asking, replica).await.unwrap(),
                redis.lane(asking, replica).await.unwrap(),
            ];
            let measured = driver(workload).run(lanes.into()).await.unwrap();
            let answers = (measured.held, measured.taken, measured.failed);
            assert_eq!(answers, (workload.capacity(), 0, 0));
            // Without a reset, every seat is now taken.
            let lane = redis.lane(asking, replica).await.unwrap();
            let again = driver(workload).run(vec![lane]).await.unwrap();
            assert_eq!((again.held, again.taken), (0, workload.capacity()));
        }
    }
}

#[tokio::test]
#[ignore = "needs Redis; .ci/run runs it"]
async fn a_stalled_replica_delays_replies_without_failures() {
    let redis = Redis::start(Persistence::None, true).await.unwrap();
    let signal = |name: &str| {
        let replica = redis.processes()[1].to_string();
        assert!(Command::new("kill").args([name, replica.as_str()]).status().unwrap().success());
    };
    let mut lane = redis.lane(RedisStrategy::Lua, true).await.unwrap();
    signal("-STOP");
    lane.ask(&SeatRequest { count: 1, buyer: 1, ttl_s: 60, ..SeatRequest::default() }, 7);
    let mut answers = Vec::new();
    let early = tokio::time::timeout(Duration::from_millis(300), lane.answers(&mut answers)).await;
    assert!(early.is_err(), "{answers:?}");
    signal("-CONT");
    lane.answers(&mut answers).await.unwrap();
    assert_eq!(answers, [(7, Answer::Held)]);
}

#[tokio::test]
#[ignore = "needs Redis; .ci/run runs it"]
async fn redis_frees_only_released_seats() {
    let redis = Redis::start(Persistence::None, false).await.unwrap();
    let workload = life(20, 2);
    let all = workload.capacity();
    for expected in [all, freed(workload)] {
        let lanes = [
            redis.lane(RedisStrategy::Lua, false).await.unwrap(),
            redis.lane(RedisStrategy::Lua, false).await.unwrap(),
        ];
        let measured = driver(workload).run(lanes.into()).await.unwrap();
        let answers = (measured.held, measured.taken, measured.failed);
        assert_eq!(answers, (expected, all - expected, 0));
        assert!(measured.ended > measured.held / 2, "{} were ended", measured.ended);
    }
}

#[tokio::test]
#[ignore = "needs Redis; .ci/run runs it"]
async fn set_nx_rolls_back_a_partial_hold() {
    let redis = Redis::start(Persistence::None, false).await.unwrap();
    let mut lane = redis.lane(RedisStrategy::SetNx, false).await.unwrap();
    let ask =
        |first, count| SeatRequest { first, count, buyer: 1, ttl_s: 60, ..SeatRequest::default() };
    for (ask, expected) in [
        (ask(1, 1), Answer::Held),
        (ask(0, 2), Answer::Taken),
        (ask(0, 1), Answer::Held),
        (ask(0, 2), Answer::Taken),
    ] {
        lane.ask(&ask, 7);
        let mut answers = Vec::new();
        lane.answers(&mut answers).await.unwrap();
        assert_eq!(answers, [(7, expected)], "{ask:?}");
    }
}

#[tokio::test]
#[ignore = "needs Redis; .ci/run runs it"]
async fn an_open_loop_keeps_its_arrival_rate() {
    let redis = Redis::start(Persistence::None, false).await.unwrap();
    let duration = Duration::from_secs(1);
    let driver =
        LoadDriver { arrivals: Arrivals::Open(2_000.0), duration, ..driver(Workload::spread(1)) };
    let lane = || redis.lane(RedisStrategy::Lua, false);
    let measured = driver.run(vec![lane().await.unwrap(), lane().await.unwrap()]).await.unwrap();
    // A Poisson process of mean 2,000: six standard deviations to either side.
    assert!((1_730..2_270).contains(&measured.held), "{}", measured.held);
}

#[tokio::test]
#[ignore = "needs PostgreSQL; .ci/run runs it"]
async fn postgres_holds_every_seat_once() {
    let postgres = Postgres::start(true).await.unwrap();
    for (way, depth, kind) in [
        (SqlStrategy::OneStatement, 16, Workload::spread(1)),
        (SqlStrategy::OneStatement, 16, Workload::spread(2)),
        (SqlStrategy::OneStatement, 16, Workload::legs(1)),
        (SqlStrategy::ForUpdate, 1, Workload::spread(2)),
        (SqlStrategy::ForUpdate, 1, Workload::legs(2)),
    ] {
        let workload = Workload { trips: 10, ..kind };
        postgres.fill(&workload).await.unwrap();
        let driver = LoadDriver { depth, ..driver(workload) };
        for expected in [(workload.capacity(), 0), (0, workload.capacity())] {
            let mut lanes = Vec::new();
            for _ in 0..4 {
                lanes.push(postgres.lane(way, &workload).await.unwrap());
            }
            let measured = driver.run(lanes).await.unwrap();
            assert_eq!((measured.held, measured.taken), expected, "{way:?} {workload:?}");
        }
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL; .ci/run runs it"]
async fn postgres_frees_only_released_seats() {
    let postgres = Postgres::start(true).await.unwrap();
    let workload = life(10, 1);
    let all = workload.capacity();
    postgres.fill(&workload).await.unwrap();
    for expected in [all, freed(workload)] {
        let lane = || postgres.lane(SqlStrategy::OneStatement, &workload);
        let lanes = vec![lane().await.unwrap(), lane().await.unwrap()];
        let measured = driver(workload).run(lanes).await.unwrap();
        let answers = (measured.held, measured.taken, measured.failed);
        assert_eq!(answers, (expected, all - expected, 0));
        assert!(measured.ended > measured.held / 2, "{} were ended", measured.ended);
    }
}
