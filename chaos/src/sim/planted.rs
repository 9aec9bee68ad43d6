//! Simulations with a planted bug, each with the plan and scenario that reveal it.

use mutants::{FaultMutant, InventoryMutant};
use raft::mutant::SplitMutant;

use super::plan::Plan;
use super::report::Report;
use super::run::{RunMode, simulate_with};
use super::scenario::{Scenario, splits};

/// Runs [`Scenario::Splits`] with a planted bug, until the first violation.
///
/// # Panics
/// If the thread cannot be spawned.
#[must_use]
pub fn simulate_split_mutant(mutant: SplitMutant) -> Report {
    let plan = Plan::lasting(splits::SEED, 0);
    simulate_with(&plan, RunMode::UntilViolated, Some(Scenario::Splits), move || mutant.plant()).0
}

/// Runs the scenario for a planted [`FaultMutant`], until the first violation.
///
/// # Panics
/// If the thread cannot be spawned.
#[must_use]
pub fn simulate_fault_mutant(mutant: FaultMutant) -> Report {
    let scenario = match mutant {
        FaultMutant::LeadsWhileStalled => Scenario::HungDisk,
        FaultMutant::LeadsWithDamage => Scenario::LatentDamage,
        FaultMutant::ForgetsJumpOnRestart | FaultMutant::ForgetsOutcomesInJump => {
            Scenario::AllClocksJump
        }
        FaultMutant::TrustsUnstoredRefusals
        | FaultMutant::ForwardsWithNewId
        | FaultMutant::CallsUnstoredRefusalsFinal => Scenario::OverlappingAttempts,
        FaultMutant::IgnoresReadPositions => Scenario::Splits,
        FaultMutant::ReadsAfterLostPositions => Scenario::Restore,
        _ => Scenario::WrongClock,
    };
    let plan = match scenario {
        Scenario::Splits => Plan::lasting(splits::SEED, 0),
        _ => Plan { nodes: 3, shards: 1, ..Plan::lasting(11, 0) },
    };
    simulate_with(&plan, RunMode::UntilViolated, Some(scenario), move || mutant.plant()).0
}

/// Simulates one of the [`super::INVENTORY_SEEDS`] with a planted bug, until the first violation.
///
/// # Panics
/// If the thread cannot be spawned.
#[must_use]
pub fn simulate_inventory_mutant(mutant: InventoryMutant, seed: u64) -> Report {
    let plant = move || mutant.plant();
    simulate_with(&Plan::of(seed), RunMode::UntilViolated, Scenario::of(seed), plant).0
}
