//! `seatgrid trip import`: opens trips from a timetable.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Subcommand;
use client_sdk::ids::TripId;
use client_sdk::layout::Layout;
use client_sdk::pb::pipeline_command::Command;
use client_sdk::pb::pipeline_reply::Reply;
use client_sdk::pb::{self, Code};
use client_sdk::{Advice, Answer, Client, Completion, Lane, Options, wire_layout};
use jiff::civil::Date;
use proto::code::meaning;
use serde::Serialize;

use super::rules::Rules;
use crate::context::Context;
use crate::escape;
use crate::failure::{Exit, Failure};
use crate::gtfs::{self, Shift, TripInstance};
use crate::output::{Show, pairs, progress, table, table_text};

/// Limits on the work in flight. Opening a trip takes time in proportion to its layout.
const MAX_TRIPS_IN_FLIGHT: usize = 256;
const MAX_PLACES_IN_FLIGHT: usize = 16_384;

/// Longer than the SDK's default: resending layouts to a busy node only adds to its backlog.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);

/// Timeout for opening one trip, including retries.
const OPEN_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of failed trips listed.
const MAX_EXAMPLES: usize = 5;

#[derive(Debug, Subcommand)]
pub(crate) enum ImportCommand {
    /// Open the trips of a GTFS feed.
    Gtfs(GtfsArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct GtfsArgs {
    /// Zip archive or directory.
    feed: PathBuf,
    /// Layout file used for every trip.
    #[arg(long)]
    layout: PathBuf,
    /// First day, such as 2026-01-01.
    #[arg(long)]
    from: Date,
    /// Number of days to import.
    #[arg(long)]
    days: u32,
    /// Shift all dates so that --from falls on this date.
    #[arg(long, value_name = "DATE")]
    shift_to: Option<Date>,
    #[command(flatten)]
    rules: Rules,
}

/// The result of an import.
#[derive(Debug, Default, Serialize)]
struct Summary {
    found: u64,
    opened: u64,
    /// Trips that were not opened, by code.
    refused: BTreeMap<&'static str, u64>,
    examples: Vec<(String, String)>,
    seconds: f64,
    skipped_rows: BTreeMap<&'static str, u64>,
    changed_rows: BTreeMap<&'static str, u64>,
}

impl Show for Summary {
    fn text(&self) -> String {
        let refused: u64 = self.refused.values().sum();
        let head = pairs(&[
            ("trips found", self.found.to_string()),
            ("opened", self.opened.to_string()),
            ("not opened", refused.to_string()),
            ("seconds", format!("{:.1}", self.seconds)),
        ]);
        let mut table = table(["COUNT", "RESULT", "REASON"]);
        for (code, count) in &self.refused {
            table.add_row([&count.to_string(), "trip not opened", *code]);
        }
        for (reason, count) in &self.skipped_rows {
            table.add_row([&count.to_string(), "row skipped", *reason]);
        }
        for (reason, count) in &self.changed_rows {
            table.add_row([&count.to_string(), "row changed", *reason]);
        }
        let mut text = head;
        if !table.is_empty() {
            text = format!("{text}\n\n{}", table_text(&table));
        }
        for (trip, why) in &self.examples {
            text = format!("{text}\n{trip}: {}", escape::inline(why));
        }
        text
    }
}

pub(crate) async fn run(context: &Context, command: ImportCommand) -> Result<(), Failure> {
    let ImportCommand::Gtfs(args) = command;
    if args.days == 0 {
        return Err(Failure::usage("--days must be at least 1"));
    }
    let layout = wire_layout(&Layout::read(&args.layout)?);
    let options = Options { attempt_timeout: ATTEMPT_TIMEOUT, ..Options::default() };
    let client = context.client_with(options).await?;
    context.output.status("reading the feed");
    let feed = gtfs::read(&args.feed)?;
    context.output.status(&format!("times are in {}", feed.time_zone()));
    let found = feed.count(args.from, args.days);
    if found == 0 {
        let span = feed.service_span();
        let failure = Failure::with_exit(Exit::NotFound, "no trip runs on these days");
        return Err(match span {
            Some((first, last)) => failure.hint(format!("the feed runs from {first} to {last}")),
            None => failure,
        });
    }
    let mut summary = Summary { found, ..Summary::default() };
    let tally = |tally: &gtfs::report::Tally| {
        tally.totals.iter().map(|(reason, &count)| (reason.text(), count)).collect()
    };
    summary.skipped_rows = tally(&feed.report().skipped);
    summary.changed_rows = tally(&feed.report().notes);

    let rules: pb::SaleRules = args.rules.into();
    let instances: Box<dyn Iterator<Item = TripInstance>> = match args.shift_to {
        Some(to) => {
            let shift = Shift::between(args.from, to);
            Box::new(feed.instances_shifted(args.from, args.days, shift))
        }
        None => Box::new(feed.instances(args.from, args.days)),
    };
    let requests = instances.map(|instance| request(instance, &layout, rules));
    let bar = progress(found, "{pos}/{len} trips  {per_sec}  {wide_bar} {eta}");
    let started = Instant::now();
    let places: usize = layout.rows.iter().map(|row| row.places.len()).sum();
    let in_flight = (MAX_PLACES_IN_FLIGHT / places.max(1)).clamp(1, MAX_TRIPS_IN_FLIGHT);
    open_all(&client, requests, in_flight, &mut summary, || bar.inc(1)).await?;
    summary.seconds = started.elapsed().as_secs_f64();
    bar.finish_and_clear();
    context.print(&summary)?;
    if summary.refused.is_empty() { Ok(()) } else { Err(Failure::silent(Exit::Refused)) }
}

fn request(
    instance: TripInstance,
    layout: &pb::Layout,
    rules: pb::SaleRules,
) -> pb::OpenTripRequest {
    let ms = |time: Option<i64>| time.and_then(|ms| u64::try_from(ms).ok()).unwrap_or(0);
    let stops = instance.stops.into_iter().map(|call| pb::Stop {
        name: call.name.to_string(),
        arrival_ms: ms(call.arrival_ms),
        departure_ms: ms(call.departure_ms),
        no_boarding: !call.boarding,
        no_alighting: !call.alighting,
    });
    pb::OpenTripRequest {
        trip_id: instance.trip_key,
        title: instance.title.to_string(),
        layout: Some(layout.clone()),
        stops: stops.collect(),
        rules: Some(rules),
        ..Default::default()
    }
}

/// An `OpenTrip` command in flight or awaiting a retry.
struct PendingTrip {
    trip: TripId,
    command: Command,
    deadline: Instant,
}

/// Opens trips with bounded concurrency. Command ids are derived from trip ids, so repeating an
/// import replays the original replies.
async fn open_all(
    client: &Client,
    mut requests: impl Iterator<Item = pb::OpenTripRequest>,
    in_flight: usize,
    summary: &mut Summary,
    mut step: impl FnMut(),
) -> Result<(), Failure> {
    let mut lane = client.lane();
    let mut slots: Vec<Option<PendingTrip>> = (0..in_flight).map(|_| None).collect();
    let mut free: Vec<usize> = (0..in_flight).collect();
    let mut waiting: VecDeque<(Instant, usize)> = VecDeque::new();
    let mut done: Vec<Completion> = Vec::new();
    loop {
        while let Some(slot) = free.pop() {
            let Some(request) = requests.next() else {
                free.push(slot);
                break;
            };
            let trip = TripId::new(&request.trip_id).map_err(client_sdk::Error::from)?;
            let command = Command::OpenTrip(request.into());
            let opening = PendingTrip { trip, command, deadline: Instant::now() + OPEN_TIMEOUT };
            submit(client, &mut lane, &opening, slot).await;
            slots[slot] = Some(opening);
        }
        while waiting.front().is_some_and(|(at, _)| *at <= Instant::now()) {
            let slot = waiting.pop_front().map_or(0, |(_, slot)| slot);
            if let Some(opening) = &slots[slot] {
                submit(client, &mut lane, opening, slot).await;
            }
        }
        if free.len() == in_flight {
            return Ok(());
        }
        match waiting.front() {
            Some((at, _)) => {
                let at = (*at).into();
                let _ = tokio::time::timeout_at(at, wait(&mut lane, &mut done)).await;
            }
            None => wait(&mut lane, &mut done).await,
        }
        for completion in done.drain(..) {
            let slot = completion.token as usize;
            let Some(opening) = &slots[slot] else { continue };
            let now = Instant::now();
            if let Advice::Again { after, .. } = completion.advice()
                && now + after < opening.deadline
            {
                waiting.push_back((now + after, slot));
                continue;
            }
            summary.record(&opening.trip, completion);
            slots[slot] = None;
            free.push(slot);
            step();
        }
    }
}

async fn submit(client: &Client, lane: &mut Lane, opening: &PendingTrip, slot: usize) {
    lane.submit(client.shard_of(&opening.trip), &opening.command, slot as u64).await;
}

/// Waits for completions. Never returns if nothing is in flight.
async fn wait(lane: &mut Lane, done: &mut Vec<Completion>) {
    if lane.in_flight() == 0 {
        std::future::pending::<()>().await;
    }
    lane.completed(done).await;
}

impl Summary {
    fn record(&mut self, trip: &TripId, completion: Completion) {
        let (code, message) = match completion.outcome.map(Answer::into_reply) {
            Ok(Reply::Opened(_)) => {
                self.opened += 1;
                return;
            }
            Ok(Reply::Problem(problem)) => (problem.code(), problem.sentence()),
            Ok(_) => (Code::Internal, "unexpected reply type".to_owned()),
            Err(_) => (Code::UnknownOutcome, "no reply received".to_owned()),
        };
        *self.refused.entry(meaning(code).name).or_default() += 1;
        if self.examples.len() < MAX_EXAMPLES {
            self.examples.push((trip.to_string(), message));
        }
    }
}
