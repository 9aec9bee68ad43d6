//! `seatgrid bench --enquiries`: counts free places on Seatgrid, Redis and PostgreSQL.

use std::io;
use std::path::Path;
use std::time::Duration;

use benches::enquiries::Plan;
use benches::enquiries::trial::{Running, Subject, Trial};
use benches::results::{Run, Size};
use serde::Serialize;

use super::args::Args;
use super::metadata;
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, table, table_text};
use crate::context::Context;
use crate::process::cpu_idle::disable_idle_states;

const WARMUP: Duration = Duration::from_millis(500);

/// The results of one run.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    run: Run,
    size: Size,
    trials: Vec<Row>,
    /// Why trials are missing.
    absent: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Row {
    system: &'static str,
    round: u32,
    callers: usize,
    /// Trips per second, in an open loop.
    rate: Option<f64>,
    #[serde(flatten)]
    trial: Trial,
}

/// One system of a round.
#[derive(Clone, Copy)]
struct Case<'a> {
    subject: Subject,
    /// The binary of Seatgrid's nodes, unless it is this one.
    baseline: Option<&'a Path>,
}

impl Case<'_> {
    fn name(self) -> &'static str {
        if self.baseline.is_some() { "Baseline" } else { self.subject.name() }
    }
}

fn cases(args: &Args) -> Vec<Case<'_>> {
    let mut cases = Vec::new();
    for subject in args.enquiry_subjects() {
        cases.push(Case { subject, baseline: None });
        if matches!(subject, Subject::Seatgrid { .. }) && args.baseline.is_some() {
            cases.push(Case { subject, baseline: args.baseline.as_deref() });
        }
    }
    cases
}

/// Runs all trials. The systems take turns, so that drift in machine speed affects them alike.
pub(super) async fn measure(context: &Context, args: &Args) -> Result<Report, Failure> {
    let _awake = args.awake.then(|| disable_idle_states("--awake")).transpose()?;
    let size = args.enquiry_size();
    let mut report =
        Report { run: metadata::this_run(), size, trials: Vec::new(), absent: Vec::new() };
    for round in 0..args.rounds {
        for case in cases(args) {
            context.output.status(&format!("round {}: {}", round + 1, case.name()));
            if let Err(why) = report.run_trials(args, case, round).await {
                report.absent.push(format!("{}: {why}", case.name()));
            }
            if matches!(case.subject, Subject::Seatgrid { .. }) {
                tokio::time::sleep(args.cool_down).await;
            }
        }
    }
    report.absent.sort();
    report.absent.dedup();
    Ok(report)
}

fn plans(args: &Args, round: u32) -> Vec<Plan> {
    let rates = match &args.rates[..] {
        [] => vec![None],
        rates => rates.iter().copied().map(Some).collect(),
    };
    let mut plans = Vec::new();
    for &trips_per_call in &args.enquiry.trips_per_call {
        for &callers in &args.enquiry.callers {
            plans.extend(rates.iter().map(|&rate| Plan {
                callers: callers.into(),
                trips_per_call: trips_per_call.into(),
                rate,
                warmup: WARMUP,
                duration: args.duration,
                seed: round.into(),
            }));
        }
    }
    plans
}

impl Report {
    async fn run_trials(&mut self, args: &Args, case: Case<'_>, round: u32) -> io::Result<()> {
        let program = case.baseline.map_or_else(std::env::current_exe, std::path::absolute)?;
        let running =
            Running::start(case.subject, &program, self.size.trips, self.size.seats).await?;
        tokio::time::sleep(args.rest).await;
        for plan in plans(args, round) {
            let trial = running.run_trial(plan, args.enquiry.bookings.map(f64::from)).await?;
            let Plan { callers, rate, .. } = plan;
            self.trials.push(Row { system: case.name(), round, callers, rate, trial });
        }
        Ok(())
    }
}

impl Show for Report {
    fn text(&self) -> String {
        let mut rows = table([
            "SYSTEM",
            "PER CALL",
            "CALLERS",
            "RATE",
            "TRIPS/S",
            "P99 MS",
            "SERVER µS/TRIP",
            "BOOKINGS/S",
            "BOOKING P99 MS",
            "FAILED",
        ]);
        let millis = |us: u64| format!("{:.2}", us as f64 / 1e3);
        for Row { system, callers, rate, trial, .. } in &self.trials {
            let Trial { enquiries, bookings, server_us_per_trip } = trial;
            let loads = bookings.iter().chain([enquiries]);
            let failed: u64 = loads.map(|it| it.failed.values().sum::<u64>() + it.not_sent).sum();
            rows.add_row([
                (*system).to_owned(),
                enquiries.trips_per_call.to_string(),
                callers.to_string(),
                rate.map_or("closed".to_owned(), |rate| format!("{rate:.0}")),
                format!("{:.0}", enquiries.trips_per_second),
                millis(enquiries.p99_us),
                format!("{server_us_per_trip:.2}"),
                optional(bookings.as_ref().map(|it| format!("{:.0}", it.trips_per_second))),
                optional(bookings.as_ref().map(|it| millis(it.p99_us))),
                failed.to_string(),
            ]);
        }
        let mut text = table_text(&rows);
        text.extend(self.absent.iter().map(|why| format!("\nskipped: {why}")));
        text
    }
}
