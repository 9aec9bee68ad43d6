//! Seeds that are simulated in every build; `.ci/run` simulates two hundred of them at full length.
//! Those with a name make happen what once showed a defect.

use seatgrid_chaos::sim::fault::Fault;
use seatgrid_chaos::sim::{Plan, Report, RunMode, simulate};

use crate::sweep;

/// How long faults go on in seeds without a name, in virtual milliseconds.
const SHORT_MS: u64 = 10_000;

/// How long in those with one.
const LONG_MS: u64 = 40_000;

fn short(seed: u64) -> Report {
    simulate(&Plan::lasting(seed, SHORT_MS), RunMode::Whole)
}

fn assert_good(report: &Report) {
    let seed = report.seed;
    let found = &report.violations;
    assert!(found.is_empty(), "REPRODUCE WITH: seatgrid-chaos sim --seed {seed}\n{found:#?}");
}

/// A seed in which only these faults happen, for a while.
fn assert_good_under(faults: &[Fault]) {
    let report = simulate(&Plan::with(1, LONG_MS, faults), RunMode::Whole);
    assert!(report.invalid.is_empty(), "{:?}", report.invalid);
    assert_good(&report);
}

#[test]
fn the_same_seed_leaves_the_same_trace() {
    for seed in sweep::cases(3).map(|n| 1_000 + n as u64) {
        let (first, second) = (short(seed), short(seed));
        assert_eq!(first.trace_hash, second.trace_hash, "seed {seed}");
        assert!(first.trace_lines > 100, "seed {seed} left {} lines", first.trace_lines);
    }
}

#[test]
fn another_seed_leaves_another_trace() {
    assert_ne!(short(1).trace_hash, short(2).trace_hash);
}

#[test]
fn without_faults_every_call_is_answered() {
    let report = simulate(&Plan::lasting(11, SHORT_MS).without_faults(), RunMode::Whole);
    assert_good(&report);
    assert_eq!((report.buyers.unknown, report.buyers.unavailable), (0, 0));
    assert!(report.buyers.yes > 20, "{:?}", report.buyers);
}

#[test]
fn no_fault_breaks_a_promise() {
    for seed in sweep::cases(6).map(|n| 2_000 + n as u64) {
        assert_good(&short(seed));
    }
}

/// Regression: a leader retried an unreachable peer in a busy loop.
#[test]
fn a_dead_follower_does_not_keep_its_leader_busy() {
    assert_good_under(&[Fault::Kill, Fault::OneWayCut]);
}

/// Regression: a restarted leader resumed its term without an entry that its followers had
/// committed, and overwrote it or served stale state.
#[test]
fn a_leader_that_comes_back_neither_leads_on_nor_answers_anything_old() {
    assert_good_under(&[Fault::Kill, Fault::PowerCut, Fault::DarkAfterAnswer]);
}

/// Regression: log time, and therefore expiry, stalled while the leader's clock was behind the log.
#[test]
fn holds_expire_under_a_leader_whose_clock_is_slow() {
    assert_good_under(&[Fault::ClockJump, Fault::ClockRate, Fault::HandOver]);
}

/// Regression: a wiped node acknowledged a deposed leader's entries, so two majorities committed
/// different entries.
#[test]
fn a_node_that_forgot_everything_does_not_help_a_deposed_leader() {
    assert_good_under(&[Fault::DeposedLeader, Fault::ForgetfulMajority]);
}

/// Regression: a paused leader resumed without noticing that time had passed.
#[test]
fn a_leader_that_stood_still_answers_nothing_old() {
    assert_good_under(&[Fault::Pause]);
}

/// Regression: a follower that stopped between storing and installing a snapshot could never
/// install that snapshot.
#[test]
fn a_follower_that_stopped_in_the_midst_of_an_install_catches_up() {
    assert_good_under(&[Fault::Laggard]);
    let plan: Plan =
        toml::from_str(include_str!("../fixtures/stopped-in-an-install.toml")).unwrap();
    assert_good(&simulate(&plan, RunMode::Whole));
}

/// Regression: a resumed node overwrote a received snapshot with one of its older state.
#[test]
fn a_snapshot_of_the_own_state_is_not_written_over_a_newer_one() {
    let plan = include_str!("../fixtures/written-over-an-install.toml");
    assert_good(&simulate(&toml::from_str(plan).unwrap(), RunMode::Whole));
}
