//! `seatgrid capacity`: estimates the cluster size for a target throughput.

use std::path::Path;
use std::time::Duration;

use benches::capacity::{Goal, Plan, Unit, plan};
use benches::comparison::{Load, Target, Trial};
use benches::load_driver::LoadDriver;
use benches::results::Spread;
use benches::system::{Caller, System};
use benches::workload::Workload;
use indicatif::ProgressBar;
use serde::Serialize;

use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, pairs, progress};
use crate::base::value::duration;
use crate::context::Context;

/// Memory each node reserves at startup; more than the workloads need.
const RESERVE_MIB: u32 = 512;

/// Long enough that no trip is evicted during a trial.
const PASSIVATE_AFTER_S: u32 = 3_600;

/// Enough concurrency to reach peak throughput.
const LOAD: Load = Load { lanes: 4, depth: 1_024 };

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Target hold requests per second across all trips.
    #[arg(long, default_value_t = 100_000.0, value_parser = per_second)]
    goal: f64,
    /// Target requests per second for the busiest trip.
    #[arg(long, default_value_t = 10_000.0, value_parser = per_second)]
    one_trip: f64,
    /// Percentage of requests refused because the seat is taken.
    #[arg(long, default_value_t = 0, value_name = "PERCENT", value_parser = clap::value_parser!(u8).range(0..=100))]
    refused: u8,
    /// CPU cores per node.
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=1_024))]
    cores: u32,
    /// Target CPU utilisation. The rest is headroom for bursts and failover.
    #[arg(long, default_value_t = 60, value_name = "PERCENT", value_parser = clap::value_parser!(u8).range(1..=100))]
    busy: u8,
    /// Node failures to tolerate at peak load.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(0..=1_000))]
    spare: u32,
    /// Shard count for the multi-trip measurement.
    #[arg(long, default_value_t = 3)]
    shards: u32,
    /// Trials per measurement; the median is used.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: u32,
    /// Duration of a trial.
    #[arg(long, default_value = "3s", value_parser = duration)]
    duration: Duration,
}

fn per_second(text: &str) -> Result<f64, String> {
    let rate = text.parse().ok().filter(|rate| (1.0..=1e9).contains(rate));
    rate.ok_or_else(|| format!("{text:?} is not a number from 1 to 1000000000"))
}

/// Measurements and the estimate derived from them.
#[derive(Debug, Serialize)]
struct Report {
    /// CPU cores shared by the three nodes and the clients.
    measured_on_cores: usize,
    measured: Unit,
    goal: Goal,
    plan: Plan,
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let goal = Goal {
        requests_per_second: args.goal,
        one_trip_per_second: args.one_trip,
        refused: f64::from(args.refused) / 100.0,
        cores: args.cores,
        busy: f64::from(args.busy) / 100.0,
        spare: args.spare,
    };
    let measured = measure(&args).await?;
    let measured_on_cores = std::thread::available_parallelism().map_or(1, usize::from);
    let plan = plan(&measured, &goal);
    context.print(&Report { measured_on_cores, measured, goal, plan })
}

async fn measure(args: &Args) -> Result<Unit, Failure> {
    let program = std::env::current_exe()?;
    let bar = progress(4 * u64::from(args.rounds), "{wide_bar} {pos}/{len} trials, {eta} left");
    let [mut spread, mut hot, mut trip, mut shard] = [const { Vec::new() }; 4];
    for round in 0..args.rounds {
        let turns = [(Workload::spread(1), &mut spread), (Workload::hot(1), &mut hot)];
        run_trials(args, &program, args.shards, round, turns, &bar).await?;
        // A trip belongs to one shard, so measure the trip and shard limits with a single shard.
        let turns = [(Workload::one_trip(1), &mut trip), (Workload::turnover(1), &mut shard)];
        run_trials(args, &program, 1, round, turns, &bar).await?;
    }
    bar.finish_and_clear();
    let median = |turns: &[Trial], of: fn(&Trial) -> f64| Spread::of(turns.iter().map(of)).median;
    Ok(Unit {
        holds_per_second: median(&spread, |trial| trial.per_second),
        hold_us: median(&spread, |trial| trial.server_us),
        trip_changes_per_second: median(&trip, |trial| trial.per_second),
        shard_changes_per_second: median(&shard, |trial| trial.per_second),
        trip_refusals_per_second: median(&hot, |trial| trial.per_second),
        refusal_us: median(&hot, |trial| trial.server_us),
    })
}

/// Starts three nodes and runs one trial of each workload.
async fn run_trials(
    args: &Args,
    program: &Path,
    shards: u32,
    round: u32,
    workloads: [(Workload, &mut Vec<Trial>); 2],
    bar: &ProgressBar,
) -> Result<(), Failure> {
    let failed = |what: String| Failure::with_exit(Exit::Failed, what);
    let system = System::Seatgrid {
        shards,
        reserve_mib: RESERVE_MIB,
        passivate_after_s: PASSIVATE_AFTER_S,
        caller: Caller::Pipeline,
    };
    let started = Target::start(system, program).await;
    let mut nodes = started.map_err(|missing| failed(missing.to_string()))?;
    for (workload, turns) in workloads {
        let driver = LoadDriver::closed(workload, LOAD.depth, args.duration);
        let trial = nodes.run_trial(LOAD.lanes, LoadDriver { seed: round.into(), ..driver }).await;
        turns.push(trial.map_err(|error| failed(error.to_string()))?);
        bar.inc(1);
    }
    Ok(())
}

impl Show for Report {
    fn text(&self) -> String {
        let Self { measured, goal, plan, .. } = self;
        let measured_text = pairs(&[
            ("holds, many trips", format!("{:.0}/s", measured.holds_per_second)),
            ("  CPU per hold, three replicas", format!("{:.1} µs", measured.hold_us)),
            ("holds and releases, one trip", format!("{:.0}/s", measured.trip_changes_per_second)),
            (
                "holds and releases, one shard",
                format!("{:.0}/s", measured.shard_changes_per_second),
            ),
            ("refusals, one sold-out trip", format!("{:.0}/s", measured.trip_refusals_per_second)),
            ("  CPU per refusal, three replicas", format!("{:.1} µs", measured.refusal_us)),
        ]);
        let plan_text = pairs(&[
            (
                "goal",
                format!(
                    "{:.0} requests/s, {:.0} % refused, {:.0}/s for one trip",
                    goal.requests_per_second,
                    goal.refused * 100.0,
                    goal.one_trip_per_second
                ),
            ),
            (
                "node size",
                format!("{} cores at {:.0} % utilisation", goal.cores, goal.busy * 100.0),
            ),
            ("requests per node", format!("{:.0}/s", plan.per_node)),
            ("nodes", format!("{}, including {} spare", plan.nodes, goal.spare)),
            ("shards", format!("at least {}", plan.shards)),
            ("one trip", self.one_trip()),
        ]);
        format!(
            "Measured with three nodes and the clients sharing {} cores:\n{measured_text}\n\n\
             Estimated:\n{plan_text}\n\n\
             The estimate assumes a fixed replication factor, CPU as the only limit, and the\n\
             per-request cost measured at saturation. At lower load, batches are smaller and\n\
             each request costs more.",
            self.measured_on_cores
        )
    }
}

impl Report {
    fn one_trip(&self) -> String {
        let Plan { trip_ceiling, trip_excess, .. } = self.plan;
        if trip_excess > 0.0 {
            return format!(
                "at most {trip_ceiling:.0}/s as measured on {} shared cores, {trip_excess:.0}/s \
                 below the goal. A trip has one leader, so adding nodes does not help; use faster \
                 nodes or split the trip into sections",
                self.measured_on_cores
            );
        }
        format!("up to {trip_ceiling:.0}/s, as measured here")
    }
}
