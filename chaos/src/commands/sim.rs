//! `seatgrid-chaos sim`: simulates a range of seeds or one plan file.

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use raft::mutant::Mutant;
use seatgrid_chaos::sim::{
    Plan, Recording, Report, RunMode, Shrunk, shrink, simulate, simulate_recorded,
};

use super::{exit, page};
use crate::options::{Output, SEEDS_END, mutant};
use crate::progress;
use crate::verdict::Verdict;

/// Simulation budget for `--shrink`.
const SHRINK_SIMULATIONS: u64 = 400;

/// Budget for shrinking a failure automatically: a minute or two in an optimised build.
const AUTO_SHRINK_SIMULATIONS: u64 = 150;

/// Arguments of `sim`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The first seed.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(..SEEDS_END))]
    seed: u64,
    /// Number of consecutive seeds.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// Simulate this many consecutive seeds, starting at a random one.
    #[arg(long, value_name = "SEEDS", conflicts_with_all = ["seed", "seeds"],
          value_parser = clap::value_parser!(u64).range(1..))]
    fresh: Option<u64>,
    /// Simulate this plan file instead of generating a plan from a seed.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seed", "seeds", "fresh", "faults_s", "calm"])]
    plan: Option<PathBuf>,
    /// Minimise the plan of a failing seed and print it.
    #[arg(long, conflicts_with_all = ["seeds", "fresh", "trace", "twice"])]
    shrink: bool,
    /// Duration of the fault phase, in virtual seconds.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=86_400))]
    faults_s: Option<u64>,
    /// Inject no faults.
    #[arg(long)]
    calm: bool,
    /// Enable this planted bug on every node. Requires a build with `--features mutants`.
    #[arg(long, value_name = "NAME", value_parser = mutant)]
    mutant: Option<Mutant>,
    /// Simulate every seed twice and compare the traces.
    #[arg(long)]
    twice: bool,
    /// Print every state change. Requires a single seed.
    #[arg(long, conflicts_with_all = ["seeds", "fresh", "twice"])]
    trace: bool,
    /// Number of seeds to simulate in parallel.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=64))]
    threads: u64,
    /// Also write a self-contained HTML report of the first failing seed, or of the first seed if
    /// all pass.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["shrink", "twice"])]
    report: Option<PathBuf>,
    /// Write a history for `verify`, of the same seed that `--report` would show.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["shrink", "twice"])]
    history: Option<PathBuf>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

/// A finished seed: its index, its report, and whether a second run gave the same trace.
type Done = (u64, Report, bool);

/// The seed chosen for `--report`: whether it passed, its index and its recording.
type Shown = (bool, u64, Recording);

impl Args {
    /// The first seed, and how many.
    fn seeds(&self) -> (u64, u64) {
        match self.fresh {
            Some(fresh) => (rand::random_range(0..SEEDS_END - fresh), fresh),
            None => (self.seed, self.seeds),
        }
    }

    /// Arguments that reproduce one seed.
    fn again(&self, seed: u64) -> String {
        let mut again = match &self.plan {
            Some(plan) => format!("--plan {}", plan.display()),
            None => format!("--seed {seed}"),
        };
        if let Some(seconds) = self.faults_s {
            again += &format!(" --faults-s {seconds}");
        }
        if self.calm {
            again += " --calm";
        }
        if let Some(mutant) = self.mutant {
            again += &format!(" --mutant {}", mutant.name());
        }
        again
    }

    fn plan_of(&self, seed: u64) -> Plan {
        let plan = match self.faults_s {
            Some(seconds) => Plan::lasting(seed, seconds * 1_000),
            None => Plan::of(seed),
        };
        let plan = Plan { mutant: self.mutant, ..plan };
        if self.calm { plan.without_faults() } else { plan }
    }
}

pub(crate) fn run(args: &Args) -> ExitCode {
    let written = match args.plan.as_ref().map(|path| (path, Plan::read(path))) {
        Some((path, Err(error))) => {
            eprintln!("error: {}: {error}", path.display());
            return ExitCode::from(exit::USAGE);
        }
        Some((_, Ok(plan))) => Some(plan),
        None => None,
    };
    let planted = args.mutant.or(written.as_ref().and_then(|plan| plan.mutant));
    if let Some(mutant) = planted.filter(|_| !cfg!(feature = "mutants")) {
        eprintln!("error: cannot enable {}: this binary was built without mutants", mutant.name());
        eprintln!("hint: build it with --features mutants");
        return ExitCode::from(exit::USAGE);
    }
    let (first, seeds) = args.seeds();
    if args.shrink {
        return print_shrunk(&written.unwrap_or_else(|| args.plan_of(first)));
    }
    if args.fresh.is_some() {
        eprintln!("fresh seeds: --seed {first} --seeds {seeds}");
    }
    let plan = |nth| written.clone().unwrap_or_else(|| args.plan_of(first.wrapping_add(nth)));
    let (verdict, shown) = simulate_all(args, seeds, &plan);
    match args.output {
        Output::Text => print!("{verdict}"),
        Output::Json => match serde_json::to_string_pretty(&verdict) {
            Ok(json) => println!("{json}"),
            Err(error) => eprintln!("error: cannot serialise the verdict: {error}"),
        },
    }
    if let Some((_, nth, recording)) = shown
        && let Err(why) = write(args, &plan(nth), &verdict, nth, &recording)
    {
        eprintln!("error: {why}");
        return ExitCode::from(exit::USAGE);
    }
    if !verdict.is_good() {
        let violated = verdict.reports.iter().position(|report| !report.violations.is_empty());
        if let Some(nth) = violated.filter(|_| args.plan.is_none() && !args.trace) {
            save_shrunk(&plan(nth as u64));
        }
        return ExitCode::from(exit::VIOLATED);
    }
    if verdict.invalid.is_empty() { ExitCode::SUCCESS } else { ExitCode::from(exit::INVALID) }
}

/// Writes the `--report` and `--history` files, if requested.
fn write(
    args: &Args,
    plan: &Plan,
    verdict: &Verdict,
    nth: u64,
    recording: &Recording,
) -> Result<(), String> {
    let report = &verdict.reports[nth as usize];
    if let Some(path) = &args.report {
        let reproduce = format!("seatgrid-chaos sim {}", args.again(report.seed));
        page::write_simulation(path, plan, report, recording, reproduce, verdict)?;
    }
    if let Some(path) = &args.history {
        let file = std::fs::File::create(path).map(std::io::BufWriter::new);
        let written = file.and_then(|mut file| {
            recording.history.write(&mut file)?;
            std::io::Write::flush(&mut file)
        });
        written.map_err(|error| format!("{}: {error}", path.display()))?;
    }
    Ok(())
}

/// Simulates all plans in parallel, and keeps one recording if an output file needs it.
fn simulate_all(
    args: &Args,
    seeds: u64,
    plan: &(impl Fn(u64) -> Plan + Sync),
) -> (Verdict, Option<Shown>) {
    #[expect(clippy::disallowed_methods, reason = "measures wall-clock time")]
    let began = std::time::Instant::now();
    let next = AtomicU64::new(0);
    let bar = progress::bar(seeds, "seeds");
    let mode = if args.trace { RunMode::Printed } else { RunMode::Whole };
    let shown: Mutex<Option<Shown>> = Mutex::new(None);
    let is_shown = args.report.is_some() || args.history.is_some();
    let work = || {
        let mut done: Vec<Done> = Vec::new();
        loop {
            let nth = next.fetch_add(1, Ordering::Relaxed);
            if nth >= seeds {
                return done;
            }
            let plan = plan(nth);
            let (report, recording) = simulate_recorded(&plan, mode);
            let again = args.twice.then(|| simulate(&plan, RunMode::Whole));
            let repeated = again.is_none_or(|again| again.trace_hash == report.trace_hash);
            if !report.violations.is_empty() {
                bar.println(format!("seed {} failed", report.seed));
            }
            let mut shown = shown.lock();
            let place = (report.violations.is_empty(), nth);
            if is_shown && shown.as_ref().is_none_or(|(good, nth, _)| place < (*good, *nth)) {
                *shown = Some((place.0, nth, recording));
            }
            drop(shown);
            done.push((nth, report, repeated));
            bar.inc(1);
        }
    };
    let mut done: Vec<Done> = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..args.threads).map(|_| scope.spawn(work)).collect();
        let joined = threads.into_iter().map(|thread| thread.join());
        joined.flat_map(|done| done.expect("simulation panics are caught and reported")).collect()
    });
    bar.finish_and_clear();
    done.sort_by_key(|(nth, ..)| *nth);
    let not_repeated = done.iter().filter(|(.., repeated)| !repeated);
    let not_repeated = not_repeated.map(|(_, report, _)| report.seed).collect();
    let everything = !args.calm && args.plan.is_none() && args.mutant.is_none();
    let reports = done.into_iter().map(|(_, report, _)| report).collect();
    let again = |seed| args.again(seed);
    let verdict = Verdict::of(reports, not_repeated, began.elapsed(), everything, again);
    (verdict, shown.into_inner())
}

/// Shrinks a plan and prints it in the format that `--plan` reads.
fn print_shrunk(plan: &Plan) -> ExitCode {
    let Some(small) = shrink(plan, SHRINK_SIMULATIONS) else {
        eprintln!("seed {} passed; nothing to shrink", plan.seed);
        return ExitCode::SUCCESS;
    };
    print!("{}", text_of(&small));
    ExitCode::from(exit::VIOLATED)
}

/// Shrinks a failing plan into a temporary file and prints its path.
fn save_shrunk(plan: &Plan) {
    eprintln!("seed {}: shrinking the plan", plan.seed);
    let Some(small) = shrink(plan, AUTO_SHRINK_SIMULATIONS) else { return };
    let path = std::env::temp_dir().join(format!("seatgrid-chaos-seed-{}.toml", plan.seed));
    match std::fs::write(&path, text_of(&small)) {
        Ok(()) => eprintln!(
            "seed {}: shrunk to {} events and {} buyers: seatgrid-chaos sim --plan {}",
            plan.seed,
            small.plan.events.len(),
            small.plan.buyers.len(),
            path.display()
        ),
        Err(error) => eprintln!("error: {}: {error}", path.display()),
    }
}

/// A shrunk plan as TOML, with its violations as comments.
fn text_of(small: &Shrunk) -> String {
    let events = small.plan.events.len();
    let buyers = small.plan.buyers.len();
    let simulations = small.simulations;
    let mut text =
        format!("# {events} events and {buyers} buyers, after {simulations} simulations.\n");
    for violation in &small.report.violations {
        let ms = violation.at_ms;
        let invariant = violation.invariant;
        text += &format!("# {}.{:03} {invariant}: {}\n", ms / 1_000, ms % 1_000, violation.what);
    }
    text + "# REPRODUCE WITH: seatgrid-chaos sim --plan THIS-FILE\n" + &small.plan.to_toml()
}
