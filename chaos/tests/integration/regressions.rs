//! Plans that have found a bug. Every run includes all of them.

use seatgrid_chaos::sim::Plan;
use seatgrid_chaos::sim::fault::Fault;

use crate::seeds::assert_passes;

/// Fault phase of the generated plans, in virtual time.
const FAULTS_MS: u64 = 40_000;

fn assert_survives(faults: &[Fault]) {
    let report = assert_passes(&Plan::with(1, FAULTS_MS, faults));
    assert!(report.invalid.is_empty(), "{:?}", report.invalid);
}

/// Shrunk plans have too few faults and buyers to guarantee a fault under load.
fn assert_shrunk_plan_passes(text: &str) {
    assert_passes(&Plan::parse(text).unwrap());
}

/// A leader retried an unreachable peer in a busy loop.
#[test]
fn unreachable_peer() {
    assert_survives(&[Fault::Kill, Fault::OneWayCut]);
}

/// A restarted leader resumed its term without an entry that its followers had committed, and
/// overwrote it or served stale state.
#[test]
fn restarted_leader() {
    assert_survives(&[Fault::Kill, Fault::PowerCut, Fault::DarkAfterAnswer]);
}

/// Log time, and therefore expiry, stalled while the leader's clock was behind the log.
#[test]
fn slow_clock() {
    assert_survives(&[Fault::ClockJump, Fault::ClockRate, Fault::HandOver]);
}

/// A wiped node acknowledged a deposed leader's entries, so two majorities committed different
/// entries.
#[test]
fn wiped_voter() {
    assert_survives(&[Fault::DeposedLeader, Fault::ForgetfulMajority]);
}

/// A paused leader resumed without noticing that time had passed.
#[test]
fn paused_leader() {
    assert_survives(&[Fault::Pause]);
}

/// A follower that stopped between storing and installing a snapshot could never install it.
#[test]
fn lagging_follower() {
    assert_survives(&[Fault::Laggard]);
}

/// The shrunk form of [`lagging_follower`].
#[test]
fn interrupted_install() {
    assert_shrunk_plan_passes(include_str!("../fixtures/stopped-in-an-install.toml"));
}

/// A resumed node overwrote a received snapshot with one of its older state.
#[test]
fn overwritten_snapshot() {
    assert_shrunk_plan_passes(include_str!("../fixtures/written-over-an-install.toml"));
}

/// Simulated nodes that had joined a group deleted their replicas of its child before that had a
/// leader, which left the child without a quorum.
#[test]
fn split_after_a_move() {
    assert_shrunk_plan_passes(include_str!("../fixtures/split-after-a-move.toml"));
}

/// A new leader continued from entries that had reached it late, so log time fell behind.
#[test]
fn delayed_entries() {
    assert_shrunk_plan_passes(include_str!("../fixtures/delayed-entries.toml"));
}

/// The simulator left most clocks behind log time, and still expected trips to be archived.
#[test]
fn most_clocks_behind() {
    assert_shrunk_plan_passes(include_str!("../fixtures/most-clocks-behind.toml"));
}

/// A probe with a round trip of seconds confirmed a leader's fast clock, so log time ran ahead.
#[test]
fn fast_clock_on_a_slow_link() {
    assert_shrunk_plan_passes(include_str!("../fixtures/fast-clock-slow-link.toml"));
}

/// The simulator missed the log of a replica that led while its process was still starting, and
/// reported an entry without a quorum.
#[test]
fn leader_during_startup() {
    assert_shrunk_plan_passes(include_str!("../fixtures/leader-during-startup.toml"));
}
