//! Tests of the etcd driver.

use std::time::Duration;

use seatgrid_benches::lane::{Answer, Lane as _};
use seatgrid_benches::load_driver::LoadDriver;
use seatgrid_benches::systems::etcd::{Etcd, Leases};
use seatgrid_benches::workload::{RequestGenerator, SeatRequest, Step, Workload};

fn driver(workload: Workload) -> LoadDriver {
    LoadDriver {
        warmup: Duration::ZERO,
        ..LoadDriver::closed(workload, 16, Duration::from_secs(20))
    }
}

#[tokio::test]
#[ignore = "needs etcd; .ci/run runs it"]
async fn etcd_holds_every_seat_once() {
    let mut etcd = Etcd::start().await.unwrap();
    assert_eq!(etcd.processes().len(), 3);
    for (leases, kind) in [
        (Leases::Shared, Workload::spread(2)),
        (Leases::PerHold, Workload::spread(2)),
        (Leases::Shared, Workload::legs(1)),
    ] {
        let workload = Workload { trips: 4, ..kind };
        let driver = driver(workload);
        etcd.empty().await.unwrap();
        // Without a reset, the second pass finds every seat taken.
        for expected in [(workload.capacity(), 0, 0), (0, workload.capacity(), 0)] {
            let lanes = [etcd.lane(leases).await.unwrap(), etcd.lane(leases).await.unwrap()];
            let measured = driver.run(lanes.into()).await.unwrap();
            assert_eq!((measured.held, measured.taken, measured.failed), expected, "{leases:?}");
        }
    }
}

#[tokio::test]
#[ignore = "needs etcd; .ci/run runs it"]
async fn etcd_frees_only_released_seats() {
    let etcd = Etcd::start().await.unwrap();
    let workload = Workload { trips: 4, ..Workload::life(1) };
    let next =
        RequestGenerator::new(workload, (0, 1), 1).filter_map(|ask| workload.follow_up(&ask));
    let free = next.filter(|next| next.step == Step::Release).count() as u64;
    for expected in [(workload.capacity(), 0), (free, workload.capacity() - free)] {
        let lanes = vec![etcd.lane(Leases::Shared).await.unwrap()];
        let measured = driver(workload).run(lanes).await.unwrap();
        assert_eq!((measured.held, measured.taken, measured.failed), (expected.0, expected.1, 0));
        assert!(measured.ended > measured.held / 2, "{} were ended", measured.ended);
    }
}

#[tokio::test]
#[ignore = "needs etcd; .ci/run runs it"]
async fn a_hold_that_meets_a_taken_seat_takes_none() {
    let etcd = Etcd::start().await.unwrap();
    let ask =
        |first, count| SeatRequest { first, count, buyer: 1, ttl_s: 60, ..SeatRequest::default() };
    for (first, leases) in [(0, Leases::Shared), (100, Leases::PerHold)] {
        let mut lane = etcd.lane(leases).await.unwrap();
        for (ask, expected) in [
            (ask(first + 1, 1), Answer::Held),
            (ask(first, 2), Answer::Taken),
            (ask(first, 1), Answer::Held),
        ] {
            lane.ask(&ask, 7);
            let mut answers = Vec::new();
            lane.answers(&mut answers).await.unwrap();
            assert_eq!(answers, [(7, expected)], "{leases:?} {ask:?}");
        }
    }
}
