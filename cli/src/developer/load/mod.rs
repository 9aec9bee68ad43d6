//! `seatgrid load`: a load generator that multiplexes many buyers onto a few tasks.

pub(crate) mod args;
mod buyer;
mod enquiries;
mod enquiry_args;
mod history;
mod outcome;
mod report;
mod seat_pool;
mod stats;
mod worker;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use benches::pace::{Arrivals, Ticker};
use client_sdk::ids::TripId;
use client_sdk::pb::SeatState;
use client_sdk::{Client, Confirm, Error, Hold, Options, TripView};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use tokio::sync::Notify;
use tokio::task::JoinSet;

use self::args::{Args, Mode, Pick, Workload};
use self::buyer::{Buyer, IdGenerator};
use self::enquiries::{Both, Enquirers};
use self::report::Report;
use self::seat_pool::{Demand, SeatPool, Share, Trip};
use self::stats::Stats;
use self::worker::{RunState, Worker};
use crate::base::failure::{Exit, Failure};
use crate::base::ledger::LedgerWriter;
use crate::base::line_file::LineFile;
use crate::base::output::progress;
use crate::context::Context;

/// Maximum concurrent trip reads during setup.
const READERS: usize = 64;

/// Pipeline capacity in commands. A full pipeline applies backpressure.
const WINDOW: usize = 8_192;

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    if let Some(message) = args.usage_error() {
        return Err(Failure::usage(message));
    }
    let options = Options { streams_per_node: args.streams, window: WINDOW, ..Options::default() };
    let plan = args.enquiry.plan(args.warmup, args.duration, args.seed);
    let mut enquirers = None;
    if args.has_enquiries() {
        // A client of their own, as a search service has.
        let client = context.client_with(options.clone()).await?;
        let prefix = args.trips.as_deref().unwrap_or_default();
        enquirers = Some(Enquirers::prepare(client, &args.enquiry, prefix, args.max_trips).await?);
    }
    if args.workload() == Workload::Enquiry {
        settle(args.settle).await;
        let report = enquirers.expect("this workload has enquiries").run(plan).await;
        context.print(&report)?;
        if report.enquiries.trips == 0 {
            return Err(Failure::with_exit(Exit::Unavailable, "no enquiry was answered"));
        }
        return Ok(());
    }
    let client = context.client_with(options).await?;
    let mut trips = read_trips(&client, &args).await?;
    if args.workload() == Workload::Hot {
        trips.truncate(1);
    }
    if args.workload() == Workload::Refusal {
        sell_first_seats(&client, &mut trips).await?;
    }
    let seats: u64 = trips.iter().map(|trip| u64::from(trip.seats)).sum();
    let mut summary = format!("{} trips, {seats} seats", trips.len());
    if args.pick() == Pick::Fresh {
        let free: usize = trips.iter().map(|trip| trip.free.len()).sum();
        summary += &format!(", {free} free");
    }
    context.output.status(&summary);
    settle(args.settle).await;

    let records = Records {
        ledger: args.ledger.as_deref().map(LineFile::create).transpose()?,
        history: args.history.as_deref().map(LineFile::create).transpose()?,
    };
    if let Some(history) = &records.history {
        history::write_header(&mut history.buffer());
    }
    let (state, workers, ticker) = prepare(context, &client, args, trips, &records);
    let enquiries = enquirers.map(|enquirers| tokio::spawn(enquirers.run(plan)));
    let mut tasks: JoinSet<Stats> = JoinSet::new();
    workers.into_iter().for_each(|worker| drop(tasks.spawn(worker.run())));
    let stats = join_workers(&state, tasks).await?;
    let ended = Instant::now().min(state.end);
    drop(ticker);
    for file in [records.ledger, records.history].into_iter().flatten() {
        file.finish()?;
    }
    let interrupted = state.interrupted.load(Ordering::Relaxed);
    let sold_out = ended < state.end && !interrupted && outcome::all_seats_taken(&stats);
    let measured = ended.saturating_duration_since(state.measured_from);
    let report = Report::new(&stats, measured, sold_out);
    match enquiries {
        Some(enquiries) if !interrupted => {
            let enquiries = enquiries.await.map_err(|error| Failure::new(error.to_string()))?;
            context.print(&Both { buyers: &report, enquiries })?;
        }
        _ => context.print(&report)?,
    }
    if interrupted {
        Err(Failure::interrupted())
    } else if report.is_empty() {
        Err(outcome::nothing_measured(&stats, sold_out))
    } else {
        Ok(())
    }
}

/// Output files of a run.
#[derive(Debug)]
struct Records {
    ledger: Option<LineFile>,
    history: Option<LineFile>,
}

/// Waits for `--settle`, showing progress.
async fn settle(time: Duration) {
    let bar = progress(time.as_secs(), "{wide_bar} {pos}/{len} s until the load begins");
    let end = Instant::now() + time;
    while Instant::now() < end {
        let rest = end.saturating_duration_since(Instant::now());
        tokio::time::sleep(rest.min(Duration::from_secs(1))).await;
        bar.inc(1);
    }
    bar.finish_and_clear();
}

/// Builds the shared run state and the workers.
fn prepare(
    context: &Context,
    client: &Client,
    args: Args,
    trips: Vec<Trip>,
    records: &Records,
) -> (Arc<RunState>, Vec<Worker>, Option<Ticker>) {
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let buyers = args.buyers.min(args.outstanding.unwrap_or(u64::MAX)) as usize;
    let count = args.workers.unwrap_or(processors).clamp(1, buyers);
    let start = Instant::now();
    let state = Arc::new(RunState {
        measured_from: start + args.warmup,
        end: start + args.warmup + args.duration,
        start,
        timeout: context.timeout,
        interrupted: AtomicBool::new(false),
        answered: AtomicU64::new(0),
        args,
        trips,
    });
    let args = &state.args;
    let ttl_ms = u64::try_from(args.ttl.as_millis()).unwrap_or(u64::MAX);
    let demand = Demand { pick: args.pick(), legs: args.legs, skew: args.skew };
    let worker = |number: usize| {
        let seed = args.seed.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(number as u64);
        let mut rng = SmallRng::seed_from_u64(seed);
        let own = (number..buyers).step_by(count);
        let per_worker = |rate: u64| rate as f64 / count as f64;
        let share = Share { worker: number, workers: count };
        Worker {
            lane: client.lane(),
            pool: SeatPool::new(&state.trips, demand, share, &mut rng),
            buyers: own.map(|n| Buyer::new(format!("load-{n}"), ttl_ms)).collect(),
            ledger_writer: records.ledger.as_ref().map(|ledger| LedgerWriter(ledger.buffer())),
            history: records.history.as_ref().map(LineFile::buffer),
            arrivals: args.rate.map(|rate| Arrivals::new(start, per_worker(rate), seed)),
            tick: Arc::new(Notify::new()),
            ids: IdGenerator::default(),
            stats: Stats::default(),
            state: state.clone(),
            rng,
        }
    };
    let workers: Vec<Worker> = (0..count).map(worker).collect();
    let ticks = workers.iter().map(|worker| worker.tick.clone()).collect();
    let rate = args.rate.filter(|_| args.mode == Mode::Open);
    let ticker = rate.map(|rate| Ticker::start(ticks, rate as f64));
    (state, workers, ticker)
}

/// Shows progress until all workers finish. Ctrl-C stops them gracefully.
async fn join_workers(state: &RunState, mut tasks: JoinSet<Stats>) -> Result<Stats, Failure> {
    let length = state.end.saturating_duration_since(state.start).as_secs();
    let bar = progress(length, "{wide_bar} {pos}/{len} s  {msg}");
    let mut all = Stats::default();
    let mut second = tokio::time::interval(Duration::from_secs(1));
    let mut before = 0;
    loop {
        tokio::select! {
            worker = tasks.join_next() => match worker {
                Some(Ok(stats)) => all.add(&stats),
                Some(Err(error)) => return Err(Failure::new(format!("a worker failed: {error}"))),
                None => break,
            },
            _ = second.tick() => {
                let answered = state.answered.load(Ordering::Relaxed);
                bar.set_position(state.start.elapsed().as_secs().min(length));
                bar.set_message(format!("{} commands/s", answered - before));
                before = answered;
            }
            () = node::shutdown_signal(false) => state.interrupted.store(true, Ordering::Relaxed),
        }
    }
    bar.finish_and_clear();
    Ok(all)
}

/// Reads the trip named by `--trips`, or all trips with that prefix.
async fn read_trips(client: &Client, args: &Args) -> Result<Vec<Trip>, Failure> {
    let prefix = args.trips.as_deref().unwrap_or_default();
    if let Ok(id) = TripId::new(prefix) {
        match read_trip(client, id, args.pick()).await {
            Ok(trip) => return Ok(vec![trip]),
            Err(Error::Refused(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    let found = client.list_trips(prefix, args.max_trips).await?;
    let mut names = found.into_iter().filter_map(|trip| TripId::new(&trip.trip_id).ok());
    let mut trips = Vec::new();
    let pick = args.pick();
    let mut readers = JoinSet::new();
    loop {
        while readers.len() < READERS
            && let Some(id) = names.next()
        {
            let client = client.clone();
            readers.spawn(async move { read_trip(&client, id, pick).await });
        }
        match readers.join_next().await {
            Some(Ok(trip)) => trips.push(trip?),
            Some(Err(error)) => return Err(Failure::new(error.to_string())),
            None => break,
        }
    }
    trips.retain(|trip: &Trip| trip.seats > 0);
    trips.sort_by(|a, b| a.id.cmp(&b.id));
    if trips.is_empty() {
        let failure = Failure::with_exit(Exit::NotFound, "no trip with numbered seats is open");
        return Err(failure.hint("open some with `seatgrid trip open` or `seatgrid trip import`"));
    }
    Ok(trips)
}

async fn read_trip(client: &Client, id: TripId, pick: Pick) -> Result<Trip, Error> {
    let view = TripView { seats: pick == Pick::Fresh, ..TripView::default() };
    let trip = client.trip(&id, view).await?;
    let numbered = trip.zones.iter().filter(|zone| !zone.general_admission);
    let seats = numbered.filter_map(|zone| zone.totals).map(|totals| totals.capacity).sum();
    let legs = u16::try_from(trip.stops.len().saturating_sub(1).max(1)).unwrap_or(u16::MAX);
    let free = trip.seats.iter().filter(|seat| seat.state() == SeatState::Free);
    let free = free.map(|seat| seat.number).collect();
    Ok(Trip { shard: client.shard_of(&id), id, seats, free, legs })
}

/// Books seat 0 of every trip and restricts the load to it, so that every hold is refused.
async fn sell_first_seats(client: &Client, trips: &mut [Trip]) -> Result<(), Failure> {
    for trip in trips {
        match client.hold(Hold::numbers(&trip.id, [0]).ttl(Duration::from_secs(60))).await {
            Ok(held) => drop(client.confirm(Confirm::from(&held)).await?),
            Err(Error::Refused(_)) => {}
            Err(error) => return Err(error.into()),
        }
        trip.seats = 1;
    }
    Ok(())
}
