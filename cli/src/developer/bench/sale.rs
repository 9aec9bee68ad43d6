//! `seatgrid bench --sale`: searches for each system's highest rate in a steady-state sale.

use std::io;

use benches::results::Run;
use benches::sale::{P99_LIMIT_US, SaleTrial, highest_rate, next_rate};
use serde::Serialize;

use super::args::{Args, Case};
use super::metadata;
use crate::base::failure::Failure;
use crate::base::output::{Show, table, table_text};
use crate::context::Context;
use crate::process::cpu_idle::disable_idle_states;

/// The results of one run.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    run: Run,
    trial_seconds: f64,
    p99_limit_us: u64,
    systems: Vec<Search>,
}

/// One system's trials, in the order in which they ran.
#[derive(Debug, Default, Serialize)]
struct Search {
    system: String,
    configuration: Vec<String>,
    /// In buyers per second.
    highest_rate: Option<f64>,
    trials: Vec<SaleTrial>,
    /// Why the remaining trials are missing.
    absent: Option<String>,
}

/// Runs all trials. The systems take turns, so that drift in machine speed affects them alike.
pub(super) async fn measure(context: &Context, args: &Args) -> Result<Report, Failure> {
    let _awake = args.awake.then(|| disable_idle_states("--awake")).transpose()?;
    let run = metadata::this_run();
    let cases = args.cases();
    let mut systems: Vec<Search> = cases.iter().map(Search::new).collect();
    while systems.iter().any(|search| search.next_rate(args).is_some()) {
        for (case, search) in cases.iter().zip(&mut systems) {
            let Some(rate) = search.next_rate(args) else { continue };
            context.output.status(&format!("{}: {rate:.0} buyers/s", search.system));
            let result = search.run_trial(args, case, rate).await;
            search.absent = result.err().map(|error| error.to_string());
            if case.subject.is_seatgrid() {
                tokio::time::sleep(args.cool_down).await;
            }
        }
    }
    let trial_seconds = args.duration.as_secs_f64();
    Ok(Report { run, trial_seconds, p99_limit_us: P99_LIMIT_US, systems })
}

impl Search {
    fn new(case: &Case<'_>) -> Self {
        let size = case.size.map(|size| format!(", {}×{} seats", size.trips, size.seats));
        let name = case.subject.name() + &size.unwrap_or_default();
        Self { system: case.subject.with_round_trip(&name), ..Self::default() }
    }

    fn next_rate(&self, args: &Args) -> Option<f64> {
        match &args.rates[..] {
            _ if self.absent.is_some() => None,
            [] => next_rate(&self.trials),
            rates => rates.get(self.trials.len()).copied(),
        }
    }

    /// Uses new servers, so that a trial does not inherit the records of the previous one.
    async fn run_trial(&mut self, args: &Args, case: &Case<'_>, rate: f64) -> io::Result<()> {
        let program = std::env::current_exe()?;
        let mut target = case.subject.start(&program).await.map_err(io::Error::other)?;
        self.configuration = case.subject.configuration(&target);
        let size = (case.workload.trips, case.workload.seats);
        self.trials.push(target.run_sale(size, rate, args.duration).await?);
        self.highest_rate = highest_rate(&self.trials);
        Ok(())
    }
}

impl Show for Report {
    fn text(&self) -> String {
        let mut rows = table([
            "SYSTEM",
            "BUYERS/S",
            "SUSTAINED",
            "P99 MS",
            "READS",
            "HOLDS",
            "REFUSALS",
            "CONFIRMS",
            "EXPIRED",
            "SNAPSHOTS",
            "FAILED",
        ]);
        let mut summary = format!("\n\nHighest rate with p99 under {} ms:", P99_LIMIT_US / 1_000);
        for Search { system, highest_rate, trials, absent, .. } in &self.systems {
            for trial in trials {
                rows.add_row(cells(system, trial));
            }
            if !trials.is_empty() {
                let rate = highest_rate.map(|rate| format!("{rate:.0} buyers/s"));
                summary += &format!("\n{system}: {}", rate.as_deref().unwrap_or("none"));
            }
            summary.extend(absent.iter().map(|why| format!("\nskipped: {system}: {why}")));
        }
        table_text(&rows) + &summary
    }
}

fn cells(system: &str, trial: &SaleTrial) -> [String; 11] {
    let count = |kind: &str| trial.requests.get(kind).map_or(0, |kind| kind.count).to_string();
    [
        system.to_owned(),
        format!("{:.0}", trial.rate),
        if trial.is_sustained() { "yes" } else { "no" }.to_owned(),
        format!("{:.2}", trial.p99_us() as f64 / 1e3),
        count("read"),
        count("hold"),
        count("refusal"),
        count("confirm"),
        trial.expired.to_string(),
        trial.snapshots.to_string(),
        trial.failed.to_string(),
    ]
}
