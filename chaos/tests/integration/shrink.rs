//! Failures caused by planted bugs shrink to short plans.
#![cfg(feature = "mutants")]

use raft::mutant::Mutant;
use seatgrid_chaos::sim::{Plan, RunMode, shrink, simulate};

/// Maximum events in a shrunk plan.
const FEW: usize = 20;

fn assert_small(mutant: Mutant, plan: Plan) {
    let plan = Plan { mutant: Some(mutant), ..plan };
    let small = shrink(&plan, 60).expect("the defect is found");
    assert!(small.plan.events.len() <= FEW, "{:#?}", small.plan.events);
    let written = small.plan.to_toml();
    let again: Plan = toml::from_str(&written).expect("it is read back as it was written");
    let again = simulate(&again, RunMode::UntilViolated);
    assert_eq!(again.trace_hash, small.report.trace_hash, "{written}");
}

#[test]
fn shrinking_removes_all_faults_for_a_bug_that_needs_none() {
    assert_small(Mutant::ForgetsALeg, Plan::lasting(1, 5_000));
}

#[test]
fn shrinking_keeps_few_faults_for_a_bug_that_needs_one() {
    assert_small(Mutant::ForgetsTheVote, Plan::lasting(1, 60_000));
}
