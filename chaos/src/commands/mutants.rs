//! `seatgrid-chaos mutants`: reports which invariants detect each planted bug, and how soon.

use std::fmt;
use std::ops::Range;
use std::process::ExitCode;
use std::sync::atomic::{AtomicUsize, Ordering};

use mutants::{FaultMutant, InventoryMutant};
use raft::mutant::{Mutant, SplitMutant};
use seatgrid_chaos::sim::{
    INVENTORY_SEEDS, Plan, Report, RunMode, simulate, simulate_fault_mutant,
    simulate_inventory_mutant, simulate_split_mutant,
};

use super::exit;
use super::known::{KNOWN_INVENTORY, seed_of};
use crate::options::{Output, SEEDS_END};
use crate::progress;

/// Arguments of `mutants`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Mutants to test; all by default.
    #[arg(value_parser = Bug::parse)]
    mutants: Vec<Bug>,
    /// The first seed. For the bugs of fare classes, bundles, units and split seats it counts from
    /// 1,000,000.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(..SEEDS_END))]
    seed: u64,
    /// Maximum number of seeds to try per mutant.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// Start with the seed known to detect each mutant.
    #[arg(long)]
    known: bool,
    /// Number of mutants to test in parallel.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=64))]
    threads: u64,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

#[derive(Clone, Copy, Debug)]
enum Bug {
    Seeded(Mutant),
    /// Tested with one scripted scenario instead of seeds.
    Split(SplitMutant),
    /// Likewise.
    Fault(FaultMutant),
    /// Tested with the seeds of [`INVENTORY_SEEDS`].
    Inventory(InventoryMutant),
}

impl Bug {
    fn all() -> impl Iterator<Item = Self> {
        Mutant::ALL
            .iter()
            .copied()
            .map(Self::Seeded)
            .chain(SplitMutant::ALL.iter().copied().map(Self::Split))
            .chain(FaultMutant::ALL.iter().copied().map(Self::Fault))
            .chain(InventoryMutant::ALL.iter().copied().map(Self::Inventory))
    }

    fn name(self) -> &'static str {
        match self {
            Self::Seeded(it) => it.name(),
            Self::Fault(it) => it.name(),
            Self::Split(it) => it.name(),
            Self::Inventory(it) => it.name(),
        }
    }

    fn parse(name: &str) -> Result<Self, String> {
        let names = || Vec::from_iter(Self::all().map(Self::name)).join(", ");
        Self::all()
            .find(|bug| bug.name() == name)
            .ok_or_else(|| format!("expected one of {}", names()))
    }
}

/// Result for one mutant.
#[derive(Debug, serde::Serialize)]
struct MutantResult {
    mutant: &'static str,
    /// The first invariants violated; empty if the mutant was missed.
    found_by: Vec<&'static str>,
    /// The seed that found it.
    seed: Option<u64>,
    /// Seeds that were simulated.
    seeds: u64,
    /// Seconds that were simulated.
    simulated_s: f64,
}

/// Results for all mutants.
#[derive(Debug, serde::Serialize)]
struct Summary {
    hunts: Vec<MutantResult>,
    not_found: Vec<&'static str>,
}

/// Tests each selected mutant.
pub(crate) fn run(args: &Args) -> ExitCode {
    if !cfg!(feature = "mutants") {
        eprintln!("error: this binary was built without mutants");
        eprintln!("hint: cargo run --release -p seatgrid-chaos --features mutants -- mutants");
        return ExitCode::from(exit::USAGE);
    }
    let mutants = if args.mutants.is_empty() { Bug::all().collect() } else { args.mutants.clone() };
    let next = AtomicUsize::new(0);
    let bar = progress::bar(mutants.len() as u64, "mutants");
    let work = || {
        let mut done = Vec::new();
        while let Some(&mutant) = mutants.get(next.fetch_add(1, Ordering::Relaxed)) {
            bar.set_message(mutant.name());
            done.push(test_mutant(mutant, args));
            bar.inc(1);
        }
        done
    };
    let mut hunts: Vec<MutantResult> = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..args.threads).map(|_| scope.spawn(work)).collect();
        let joined = threads.into_iter().map(|thread| thread.join());
        joined.flat_map(|done| done.expect("simulation panics are caught and reported")).collect()
    });
    bar.finish_and_clear();
    hunts.sort_by_key(|result| Bug::all().position(|mutant| mutant.name() == result.mutant));
    let lost = hunts.iter().filter(|result| result.seed.is_none()).map(|result| result.mutant);
    let summary = Summary { not_found: lost.collect(), hunts };
    match args.output {
        Output::Text => print!("{summary}"),
        Output::Json => match serde_json::to_string_pretty(&summary) {
            Ok(json) => println!("{json}"),
            Err(error) => eprintln!("error: cannot serialise the result: {error}"),
        },
    }
    if summary.not_found.is_empty() { ExitCode::SUCCESS } else { ExitCode::from(exit::VIOLATED) }
}

fn test_mutant(bug: Bug, args: &Args) -> MutantResult {
    let seeds = (args.seed..).take(args.seeds as usize);
    match bug {
        Bug::Seeded(mutant) => {
            let plan = |seed| Plan { mutant: Some(mutant), ..Plan::of(seed) };
            let seeds = seed_of(mutant).filter(|_| args.known).into_iter().chain(seeds);
            first_violation(bug, seeds.map(|seed| simulate(&plan(seed), RunMode::UntilViolated)))
        }
        Bug::Fault(mutant) => first_violation(bug, [simulate_fault_mutant(mutant)]),
        Bug::Split(mutant) => first_violation(bug, [simulate_split_mutant(mutant)]),
        Bug::Inventory(mutant) => {
            let Range { start, end } = INVENTORY_SEEDS;
            let seeds = seeds.map(|seed| start + seed % (end - start));
            let seeds = args.known.then_some(KNOWN_INVENTORY).into_iter().chain(seeds);
            first_violation(bug, seeds.map(|seed| simulate_inventory_mutant(mutant, seed)))
        }
    }
}

fn first_violation(bug: Bug, reports: impl IntoIterator<Item = Report>) -> MutantResult {
    let mut seeds = 0;
    let mut simulated_ms = 0;
    for report in reports {
        seeds += 1;
        simulated_ms += report.simulated_ms;
        let found_by: Vec<_> = report.violations_by_invariant.into_keys().collect();
        if !found_by.is_empty() {
            return MutantResult::of(bug, found_by, Some(report.seed), seeds, simulated_ms);
        }
    }
    MutantResult::of(bug, Vec::new(), None, seeds, simulated_ms)
}

impl MutantResult {
    fn of(
        mutant: Bug,
        found_by: Vec<&'static str>,
        seed: Option<u64>,
        seeds: u64,
        simulated_ms: u64,
    ) -> Self {
        let simulated_s = simulated_ms as f64 / 1_000.0;
        Self { mutant: mutant.name(), found_by, seed, seeds, simulated_s }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:<30} {:>7} {:>5} {:>10}  FOUND BY", "MUTANT", "SEED", "SEEDS", "SIMULATED")?;
        for MutantResult { mutant, found_by, seed, seeds, simulated_s } in &self.hunts {
            let seed = seed.map_or("-".to_owned(), |seed| seed.to_string());
            let found_by = if found_by.is_empty() { "none".into() } else { found_by.join(", ") };
            writeln!(f, "{mutant:<30} {seed:>7} {seeds:>5} {simulated_s:>8.0} s  {found_by}")?;
        }
        let found = self.hunts.len() - self.not_found.len();
        let all = self.hunts.len();
        writeln!(f, "\nverdict: {found} of {all} found")
    }
}
