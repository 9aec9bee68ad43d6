//! Short simulations. They are slow in a debug build, so the default run takes a sample of seeds.

use std::collections::BTreeSet;

use seatgrid_chaos::sim::fault::Fault;
use seatgrid_chaos::sim::run::simulate_scenario;
use seatgrid_chaos::sim::scenario::Scenario;
use seatgrid_chaos::sim::{
    INVENTORY_SEEDS, Plan, RESTORE_SEEDS, Report, RunMode, TRAVEL_SEEDS, simulate,
    simulate_recorded,
};
use testkit::sample;

/// Fault phase of the short simulations, in virtual time.
const SHORT_MS: u64 = 10_000;

pub(crate) fn assert_passes(plan: &Plan) -> Report {
    let report = simulate(plan, RunMode::Whole);
    assert!(
        report.violations.is_empty(),
        "{:#?}\nREPRODUCE WITH: seatgrid-chaos sim --plan FILE, where FILE is:\n{}",
        report.violations,
        plan.to_toml()
    );
    report
}

#[test]
fn seeds_pass_with_repeatable_and_distinct_traces() {
    let mut traces = BTreeSet::new();
    for seed in sample::cases(3).map(|n| 1_000 + n as u64) {
        let plan = Plan::lasting(seed, SHORT_MS);
        let first = assert_passes(&plan);
        let second = simulate(&plan, RunMode::Whole);
        assert_eq!(first.trace_hash, second.trace_hash, "seed {seed}");
        assert!(first.trace_lines > 100, "seed {seed} traced {} lines", first.trace_lines);
        assert!(traces.insert(first.trace_hash), "seed {seed} repeats another seed's trace");
    }
    for seed in sample::cases(6).map(|n| 2_000 + n as u64) {
        let report = assert_passes(&Plan::lasting(seed, SHORT_MS));
        assert!(traces.insert(report.trace_hash), "seed {seed} repeats another seed's trace");
    }
}

#[test]
fn seeds_with_a_memory_budget_for_trips_pass() {
    for seed in sample::cases(4).map(|n| 3 + 7 * n as u64) {
        assert_passes(&Plan::lasting(seed, SHORT_MS));
    }
}

#[test]
fn without_faults_every_call_is_answered() {
    let report = assert_passes(&Plan::lasting(11, SHORT_MS).without_faults());
    assert_eq!((report.buyers.unknown, report.buyers.unavailable), (0, 0));
    assert!(report.buyers.yes > 20, "{:?}", report.buyers);
}

fn assert_scenario_passes(scenario: Scenario) {
    let plan = Plan { nodes: 3, shards: 1, ..Plan::lasting(11, 0) };
    let violations = simulate_scenario(&plan, scenario).violations;
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn default_settings_elect_and_keep_a_leader_on_slow_disks() {
    assert_scenario_passes(Scenario::Slow { fsync_ms: 500, round_trip_ms: 0 });
}

#[test]
fn default_settings_elect_and_keep_a_leader_on_slow_links() {
    assert_scenario_passes(Scenario::Slow { fsync_ms: 1, round_trip_ms: 100 });
}

#[test]
fn a_cluster_outage_keeps_log_time_and_holds() {
    assert_scenario_passes(Scenario::ClusterOutage);
}

#[test]
fn a_majority_outage_keeps_log_time_and_holds() {
    assert_scenario_passes(Scenario::MajorityOutage);
}

#[test]
fn a_leader_with_a_wrong_clock_keeps_log_time_and_holds() {
    assert_scenario_passes(Scenario::WrongClock);
}

#[test]
fn a_leader_with_a_hung_disk_steps_down() {
    assert_scenario_passes(Scenario::HungDisk);
}

#[test]
fn running_nodes_with_latent_damage_step_down_and_repair_themselves() {
    assert_scenario_passes(Scenario::LatentDamage);
}

#[test]
fn nodes_that_restart_after_all_clocks_jumped_still_wait_before_archiving() {
    assert_scenario_passes(Scenario::AllClocksJump);
}

#[test]
fn late_retries_are_not_executed_again_with_little_memory() {
    assert_scenario_passes(Scenario::RetriesWithLittleMemory);
}

#[test]
fn a_refused_call_never_runs_with_or_without_an_id() {
    assert_scenario_passes(Scenario::OverlappingAttempts);
}

#[test]
fn session_reads_fail_only_for_the_positions_that_a_restore_has_lost() {
    assert_scenario_passes(Scenario::Restore);
}

#[test]
fn membership_changes_lose_nothing_and_reserved_stops_cost_no_quorum() {
    let plan = Plan::with(46, 3_000, &[Fault::Kill]);
    let plan = Plan { shards: 1, buyers: plan.buyers[..2].to_vec(), ..plan };
    let (report, recording) = simulate_recorded(&plan, RunMode::Whole);
    assert!(report.violations.is_empty(), "{:#?}", report.violations);
    let has_yes = recording.rules.iter().any(|it| it.rule == "reserved_stops" && it.checked > 0);
    assert!(has_yes, "no stop got a yes");
}

#[test]
fn splits_lose_nothing() {
    let plan = Plan::lasting(23, 0);
    let plan = Plan { buyers: plan.buyers[..2].to_vec(), ..plan };
    let report = simulate_scenario(&plan, Scenario::Splits);
    assert!(report.violations.is_empty(), "{:#?}", report.violations);
    assert!(report.coverage.snapshots_installed >= 2, "no follower skipped a split");
}

#[test]
fn classes_bundles_exchanges_and_split_seats_survive_faults() {
    for seed in sample::cases(2).map(|n| INVENTORY_SEEDS.start + 2 + 12 * n as u64) {
        let (report, recording) = simulate_recorded(&Plan::lasting(seed, SHORT_MS), RunMode::Whole);
        assert!(report.violations.is_empty(), "seed {seed}: {:#?}", report.violations);
        for name in ["bundle_atomicity", "bundle_answers", "season_seats", "exchange_sides"] {
            let is_checked = recording.rules.iter().any(|it| it.rule == name && it.checked > 0);
            assert!(is_checked, "seed {seed} gave {name} nothing to check");
        }
        let exchanges = report.coverage.exchanges;
        assert!(exchanges.replaced_wholly > 0, "seed {seed} confirmed no exchange: {exchanges:?}");
    }
}

#[test]
fn trips_are_restored_under_faults() {
    let mut refused_meanwhile = 0;
    for seed in [1, 2].map(|n| RESTORE_SEEDS.start + n) {
        let plan = Plan::lasting(seed, 30_000);
        let plan = Plan { buyers: plan.buyers[..1].to_vec(), ..plan };
        let report = simulate(&plan, RunMode::Whole);
        assert!(report.violations.is_empty(), "seed {seed}: {:#?}", report.violations);
        refused_meanwhile += report.answers.get("TRIP_FROZEN").unwrap_or(&0);
    }
    assert!(refused_meanwhile > 0, "no command met a running restore");
}

#[test]
fn trips_are_changed_during_their_ride_under_faults() {
    let mut refused_for_losses = 0;
    for seed in [1, 3].map(|n| TRAVEL_SEEDS.start + n) {
        let plan = Plan::lasting(seed, 30_000);
        let report = assert_passes(&Plan { buyers: plan.buyers[..1].to_vec(), ..plan });
        refused_for_losses += report.answers.get("BOOKINGS_AFFECTED").unwrap_or(&0);
    }
    assert!(refused_for_losses > 0, "no vehicle was too small");
}

/// The seeds have a plain cluster, an upgrade from the previous version, a split of groups, and
/// restores of single trips.
#[test]
fn displaced_bookings_are_kept_and_seated_first_under_faults() {
    let travel = TRAVEL_SEEDS.start.next_multiple_of(120);
    for seed in [travel + 2, travel + 5, travel + 14, RESTORE_SEEDS.start + 3] {
        let plan = Plan::lasting(seed, 20_000);
        let coverage = assert_passes(&Plan { buyers: plan.buyers[..1].to_vec(), ..plan }).coverage;
        let is_reached = coverage.bookings_displaced > 0 && coverage.bookings_seated > 0;
        assert!(is_reached, "seed {seed}: {coverage:?}");
    }
}

#[test]
fn bundles_are_atomic_wherever_their_coordinator_stops() {
    let plan = Plan { nodes: 3, shards: 2, ..Plan::lasting(INVENTORY_SEEDS.start + 1, 0) };
    let violations = simulate_scenario(&plan, Scenario::BundleSteps).violations;
    assert!(violations.is_empty(), "{violations:#?}");
}
