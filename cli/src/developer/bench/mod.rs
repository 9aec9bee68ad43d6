//! `seatgrid bench`: runs one workload against Seatgrid and other systems in interleaved trials.

mod args;
mod call_args;
mod calls;
mod enquiries;
mod enquiry_args;
mod metadata;
mod sale;
mod subject;
mod table;

use std::io;
use std::path::Path;

use benches::comparison::{Load, Trial};
use benches::load_driver::{Arrivals, LoadDriver};
use benches::report;
use benches::results::{Results, Row};
use benches::system::System;
use benches::systems::measure_round_trip;

use crate::base::failure::{Exit, Failure};
use crate::base::output::{Output, progress};
use crate::context::Context;
use crate::process::cpu_idle::disable_idle_states;
pub(crate) use args::Args;
use args::Case;
use subject::Subject;
use table::Table;

/// Begins the name of the configuration that gives a measured round trip.
const ROUND_TRIP: &str = "round trip of";

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    if let Some(message) = args.usage_error() {
        return Err(Failure::usage(message));
    }
    if args.call.calls {
        return calls::run(context, &args).await;
    }
    if args.enquiry.enquiries {
        return context.print(&enquiries::measure(context, &args).await?);
    }
    if args.sale {
        return context.print(&sale::measure(context, &args).await?);
    }
    let mut all = match &args.save {
        Some(path) => load(path)?,
        None => Results::default(),
    };
    if !args.only_report {
        let results = Table(measure(&args).await?);
        context.print(&results)?;
        all.add(results.0);
        if let Some(path) = &args.save {
            std::fs::write(path, serde_json::to_string_pretty(&all).map_err(io::Error::from)?)?;
        }
    }
    if let Some(path) = &args.report {
        std::fs::write(path, report::page(&all))?;
    }
    if let Some(path) = &args.markdown {
        std::fs::write(path, report::markdown(&all))?;
    }
    if args.only_report && context.output == Output::Json {
        context.print(&Table(all))?;
    }
    Ok(())
}

/// Reads saved results. A missing file counts as empty.
fn load(path: &Path) -> Result<Results, Failure> {
    match std::fs::read(path) {
        Ok(text) => serde_json::from_slice(&text).map_err(|error| {
            Failure::with_exit(Exit::Failed, format!("{}: {error}", path.display()))
        }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Results::default()),
        Err(error) => Err(error.into()),
    }
}

/// Runs all rounds for all systems.
async fn measure(args: &Args) -> Result<Results, Failure> {
    let _awake = args.awake.then(|| disable_idle_states("--awake")).transpose()?;
    let cases = args.cases();
    let mut results = Results { runs: vec![metadata::this_run()], ..Results::default() };
    for &added in args.round_trips.iter().filter(|added| !added.is_zero()) {
        let measured = tokio::task::block_in_place(|| measure_round_trip(added))?;
        let lines = vec![format!("{:.2} ms measured", measured.as_secs_f64() * 1e3)];
        results.configurations.insert(format!("{ROUND_TRIP} {added:?}"), lines);
    }
    let each = trial_loads(args, None).len() as u64;
    let turns = cases.len() as u64 * each * u64::from(args.rounds);
    let bar = progress(turns, "{wide_bar} {pos}/{len} trials, {eta} left");
    for round in 0..args.rounds {
        // Rotate the order so that drift in machine speed does not favour one system.
        let first = round as usize % cases.len().max(1);
        for case in cases[first..].iter().chain(&cases[..first]) {
            let subject = case.subject;
            // The nodes start in another directory.
            let program = case.baseline.map_or_else(std::env::current_exe, std::path::absolute)?;
            // Run one system at a time, because idle servers also use CPU.
            let missing = run_trials(args, &program, case, round, &mut results).await;
            let caller = case.caller(args.loads[0]);
            let name = subject.with_round_trip(&format!("{}, {caller}", case.name()));
            results.absent.extend(missing.iter().map(|why| format!("{name}: {why}")));
            if subject.is_seatgrid() {
                tokio::time::sleep(args.cool_down).await;
            }
            bar.inc(each);
        }
    }
    bar.finish_and_clear();
    results.absent.sort();
    results.absent.dedup();
    Ok(results)
}

/// Starts a system and runs its trials for one round, restarting it after a failed trial. Returns
/// the reasons for missing results.
async fn run_trials(
    args: &Args,
    program: &Path,
    case: &Case<'_>,
    round: u32,
    results: &mut Results,
) -> Vec<String> {
    let Case { subject, workload, .. } = case;
    if let Some(message) = subject.unsupported_reason(workload) {
        return vec![message.to_owned()];
    }
    let trial_loads = trial_loads(args, Some(*subject));
    if trial_loads.is_empty() {
        return vec!["supports none of the given --loads".to_owned()];
    }
    let mut running = None;
    let mut missing = Vec::new();
    for (load, arrivals) in trial_loads {
        let mut target = match running.take() {
            Some(target) => target,
            None => match subject.start(program).await {
                Ok(target) => target,
                Err(why) => {
                    missing.push(why.to_string());
                    break;
                }
            },
        };
        let slice = args.slice;
        let rest = args.rest;
        let seed = round.into();
        let driver = LoadDriver::closed(*workload, load.depth, args.duration);
        let driver = LoadDriver { arrivals, rest, slice, seed, ..driver };
        let result = match case.driver {
            Some(program) => target
                .run_driver_trial(program, load.outstanding(), &driver)
                .await
                .map(|(trial, client)| (trial, Some(client))),
            None => target.run_trial(load.lanes, driver).await.map(|trial| (trial, None)),
        };
        let (trial, client) = match result {
            Ok((trial, client)) => (Trial { round, ..trial }, client),
            Err(error) => {
                missing.push(format!("trial {}×{} failed: {error}", load.lanes, load.depth));
                continue;
            }
        };
        let row = row(args, case, load, arrivals);
        let name = format!("{}, {}", row.system, row.caller);
        let mut configuration = subject.configuration(&target);
        configuration.extend(client.map(|client| format!("client: {client}")));
        results.configurations.insert(name, configuration);
        results.record(Row { turns: vec![trial], ..row });
        running = Some(target);
    }
    missing
}

/// Lists the trials for a system (unfiltered if `None`): each supported load in closed loop, or
/// each rate at the first supported load.
fn trial_loads(args: &Args, subject: Option<Subject>) -> Vec<(Load, Arrivals)> {
    let fits = |load: &Load| subject.is_none_or(|subject| subject.takes(*load));
    let loads = args.loads.iter().copied().filter(fits);
    match &args.rates[..] {
        [] => loads.map(|load| (load, Arrivals::Closed)).collect(),
        rates => loads
            .take(1)
            .flat_map(|load| rates.iter().map(move |rate| (load, Arrivals::Open(*rate))))
            .collect(),
    }
}

fn row(args: &Args, case: &Case<'_>, load: Load, arrivals: Arrivals) -> Row {
    let &Case { subject, workload, size, .. } = case;
    Row {
        run: 0,
        workload: subject.with_round_trip(workload.name()),
        per_hold: workload.per_hold,
        legs: workload.legs,
        size,
        system: case.name(),
        caller: case.caller(load).to_owned(),
        rate: match arrivals {
            Arrivals::Closed => None,
            Arrivals::Open(rate) => Some(rate),
        },
        load,
        awake: args.awake,
        reserved: matches!(subject.system(), Some(System::Seatgrid { reserve_mib: 2.., .. })),
        turns: Vec::new(),
    }
}
