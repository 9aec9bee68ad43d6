//! Log time follows a majority of the nodes' clocks.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use actors::clock::Clock;
use proto::pb::{self, Code, HoldState};
use seatgrid_node::clock::SystemClock;
use testkit::{retry, until};

use crate::calls::{Membership, TRIP, coach, id, now_ms};
use crate::support::{Cluster, hold_request};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

/// A wall clock that is ahead by whole days.
struct ShiftedClock {
    system: SystemClock,
    days: AtomicI64,
}

impl Clock for ShiftedClock {
    fn wall_ms(&self) -> u64 {
        let shift_ms = self.days.load(Ordering::Relaxed) * DAY_MS.cast_signed();
        self.system.wall_ms().saturating_add_signed(shift_ms)
    }

    fn monotonic_ms(&self) -> u64 {
        self.system.monotonic_ms()
    }

    fn monotonic_micros(&self) -> u64 {
        self.system.monotonic_micros()
    }
}

async fn start_shifted(cluster: &mut Cluster, id: u64, days: i64) -> Arc<ShiftedClock> {
    let clock = Arc::new(ShiftedClock { system: SystemClock::start(), days: days.into() });
    cluster.clock = Some(clock.clone());
    cluster.start_node(id).await;
    cluster.clock = None;
    clock
}

fn days(ms: i64) -> i64 {
    (ms as f64 / DAY_MS as f64).round() as i64
}

/// Makes booking 1 and hold 2 on a trip whose sale closes in three hours. It departs in two days
/// and is archived a week later.
async fn sell(cluster: &Cluster) {
    let mut trip = coach(TRIP);
    for (hour, stop) in (48..).zip(&mut trip.stops) {
        stop.departure_ms = now_ms() + hour * HOUR_MS;
    }
    let rules = trip.rules.insert(pb::SaleRules::default());
    rules.sale_closes_at_ms = now_ms() + 3 * HOUR_MS;
    rules.archive_after_ms = 7 * DAY_MS;
    rpc!(cluster, Inventory.open_trip, trip).unwrap();
    cluster.book(1, &["1A"]).await;
    cluster.hold(TRIP, 2, "1B").await.unwrap();
}

/// Holds a seat, and returns by how many days log time was ahead.
async fn days_ahead(cluster: &Cluster, trip: &str, row: u128) -> i64 {
    let held = rpc!(cluster, Inventory.hold, hold_request(trip, 100 + row, &format!("{row}D")));
    days(held.unwrap().expires_at_ms.cast_signed() - now_ms().cast_signed())
}

/// Checks that the sale continues at the true time with `leader`. Each call needs another row.
async fn assert_unharmed(cluster: &Cluster, leader: u64, row: u128) {
    cluster.make_leader(leader).await;
    assert_eq!(days_ahead(cluster, TRIP, row).await, 0);
    assert_eq!(cluster.lookup(1).await.state(), HoldState::Confirmed);
    assert_eq!(cluster.lookup(2).await.state(), HoldState::Held);
}

/// Waits until status and metrics show these offsets of the clock and of log time, in days.
async fn reports(cluster: &Cluster, id: u64, expected: [i64; 2]) {
    retry("the offsets", async || {
        let metric = async |name| (cluster.metric(id, name).await * 1e3) as i64;
        let mut found = vec![[
            metric("seatgrid_clock_offset_seconds").await,
            metric("seatgrid_log_time_offset_seconds").await,
        ]];
        let status = cluster.status(id).await;
        found.extend(
            status.replicas.iter().map(|it| [status.clock_offset_ms, it.log_time_offset_ms]),
        );
        if found.iter().all(|ms| ms.map(days) == expected) { Ok(()) } else { Err(found) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_with_a_wrong_clock_uses_the_time_of_the_majority_and_reports_it() {
    let mut cluster = Cluster::start().await;
    sell(&cluster).await;
    let follower = cluster.leader_of(TRIP).await % 3 + 1;
    cluster.stop_node(follower).await;
    let clock = start_shifted(&mut cluster, follower, 30).await;
    for (row, days) in (1..).zip([30, -30, 400, 0]) {
        clock.days.store(days, Ordering::Relaxed);
        reports(&cluster, follower, [days, 0]).await;
        assert_unharmed(&cluster, follower, row).await;
        reports(&cluster, follower % 3 + 1, [0, 0]).await;
    }
    cluster.audit().await;
    cluster.stop().await;
}

/// No node has followed a leader, and at first only one right clock opposes the wrong one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_wrong_clock_does_not_move_log_time_in_a_full_restart() {
    let mut cluster = Cluster::start().await;
    sell(&cluster).await;
    for (row, days) in [(1, 30), (3, -30)] {
        cluster.audit().await;
        cluster.stop_all().await;
        start_shifted(&mut cluster, 1, days).await;
        cluster.start_node(2).await;
        assert_unharmed(&cluster, 1, row).await;
        cluster.start_node(3).await;
        reports(&cluster, 1, [days, 0]).await;
        assert_unharmed(&cluster, 1, row + 1).await;
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_creates_or_joins_a_cluster_does_not_impose_its_clock() {
    let mut cluster = Cluster::prepare(4);
    let joining = cluster.config.cluster.nodes.pop().unwrap();
    start_shifted(&mut cluster, 1, 30).await;
    for id in [2, 3] {
        cluster.start_node(id).await;
    }
    sell(&cluster).await;
    assert_unharmed(&cluster, 1, 1).await;
    // The restart corrects its clock.
    cluster.stop_node(1).await;
    cluster.start_node(1).await;

    cluster.config.cluster.nodes.push(joining);
    cluster.options.auto_join = true;
    start_shifted(&mut cluster, 4, 30).await;
    let mut membership = Membership::new(cluster.channel(1).await);
    let drain = pb::UpdateMemberRequest { node_id: 3, draining: Some(true), ..Default::default() };
    retry("draining", async || membership.update_member(drain.clone()).await).await;
    until("node 4 has replaced node 3", async || {
        let replicas = cluster.status(4).await.replicas;
        replicas.iter().filter(|it| it.voters == [1, 2, 4]).count() == 3
    })
    .await;
    assert_unharmed(&cluster, 4, 2).await;
    reports(&cluster, 4, [30, 0]).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_majority_resumes_unattended_after_a_long_outage() {
    let mut cluster = Cluster::start().await;
    sell(&cluster).await;
    cluster.open("undated", 8).await;
    cluster.audit().await;
    cluster.stop_all().await;
    let mut clocks = Vec::new();
    for id in [1, 2] {
        clocks.push(start_shifted(&mut cluster, id, 30).await);
    }
    assert_eq!(days_ahead(&cluster, "undated", 1).await, 30);
    assert_eq!(cluster.hold(TRIP, 3, "1C").await.unwrap_err().code(), Code::SaleClosed);
    reports(&cluster, 1, [0, 0]).await;
    // A shard without these trips may not have a leader yet. This gives each one a new entry.
    cluster.audit().await;

    // The clocks turn out to be wrong. Archiving has waited, so nothing is lost.
    clocks.iter().for_each(|clock| clock.days.store(0, Ordering::Relaxed));
    reports(&cluster, 1, [0, 30]).await;
    assert_eq!(days_ahead(&cluster, "undated", 2).await, 30);
    assert_eq!(cluster.lookup(1).await.state(), HoldState::Confirmed);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retries_get_their_first_answers_after_a_jump_of_all_clocks_and_a_restart() {
    let mut cluster = Cluster::prepare(3);
    let clock = Arc::new(ShiftedClock { system: SystemClock::start(), days: 0.into() });
    cluster.clock = Some(clock.clone());
    cluster.start_all().await;
    cluster.open(TRIP, 8).await;
    let first = hold_and_release(&cluster, 1).await;

    clock.days.store(30, Ordering::Relaxed);
    until("log time has followed the clocks", async || {
        let held = hold_and_release(&cluster, rand::random()).await;
        held.expires_at_ms > now_ms() + 29 * DAY_MS
    })
    .await;
    for from_disk in [false, true] {
        if from_disk {
            cluster.snapshot(&[1, 2, 3]).await;
            cluster.restart(Duration::ZERO).await;
        }
        // A new command comes first, because it lets the trip drop expired records.
        hold_and_release(&cluster, rand::random()).await;
        let retried = hold_and_release(&cluster, 1).await;
        assert_eq!((retried.replayed, retried.fence), (true, first.fence), "{from_disk}");
        cluster.audit().await;
    }
    cluster.stop().await;
}

async fn hold_and_release(cluster: &Cluster, hold: u128) -> pb::HoldResponse {
    let held = cluster.hold(TRIP, hold, "1A").await.unwrap();
    rpc!(cluster, Inventory.release, request!(ReleaseRequest { hold_id: id(hold) })).unwrap();
    held
}
