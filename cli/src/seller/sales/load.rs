//! `seatgrid booking load`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufWriter, Read as _, Write as _};
use std::path::{Path, PathBuf};

use client_sdk::booking_file::{self, Entry};
use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code};
use client_sdk::{Cancel, Client, Error, Release};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use indicatif::ProgressBar;
use prost::Message as _;
use proto::code::meaning;
use proto::limits::{MAX_LOADED_BOOKINGS, MAX_REQUEST_BYTES};
use serde::Serialize;

use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, pairs, progress, table, table_text};
use crate::context::Context;

/// The whole file is checked in memory before anything is loaded.
const MAX_FILE_BYTES: u64 = 1 << 30;

/// Trips that are loaded at once. The bookings of one trip go in the order of the file.
const CONCURRENT_TRIPS: usize = 8;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum BookingCommand {
    /// Book the places of a file, after a restore or to move from another system.
    ///
    /// No sale rule applies, but a booking never takes another's place. Each conflict is listed,
    /// and the exit code is then 4. It is safe to run again.
    Load(Args),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// JSON lines, or the output of `trip manifest` in JSON or CSV. At most 1 GiB.
    file: PathBuf,
    /// The trip of the bookings that name none, as in a CSV manifest.
    #[arg(long)]
    trip: Option<TripId>,
    /// Write each booking's trip, id and fence to this file, as JSON lines.
    #[arg(long, value_name = "FILE")]
    fences: Option<PathBuf>,
}

#[derive(Debug, Default, Serialize)]
struct Report {
    loaded: usize,
    /// The bookings that their trip already had.
    existing: usize,
    /// The bookings that the file has as cancelled, and that have ended.
    cancelled: usize,
    /// The cancelled bookings that their trip does not know, such as those made after the backup.
    unknown: usize,
    conflicts: Vec<Conflict>,
}

#[derive(Debug, Serialize)]
struct Conflict {
    /// Its line, or its number in a manifest in JSON.
    line: usize,
    trip: String,
    id: String,
    reference: String,
    code: &'static str,
    message: String,
}

#[derive(Serialize)]
struct FenceLine<'a> {
    trip: &'a str,
    id: String,
    fence: u64,
}

/// What has happened to one booking of the file.
enum Outcome {
    Loaded { fence: u64, existed: bool },
    Cancelled,
    Unknown,
    Refused { code: Code, message: String },
}

impl Show for Report {
    fn text(&self) -> String {
        let counts = pairs(&[
            ("loaded", self.loaded.to_string()),
            ("existing", self.existing.to_string()),
            ("cancelled", self.cancelled.to_string()),
            ("unknown", self.unknown.to_string()),
            ("conflicts", self.conflicts.len().to_string()),
        ]);
        if self.conflicts.is_empty() {
            return counts;
        }
        let mut table = table(["LINE", "TRIP", "ID", "REFERENCE", "CODE", "CAUSE"]);
        for Conflict { line, trip, id, reference, code, message } in &self.conflicts {
            table.add_row([line.to_string().as_str(), trip, id, reference, code, message]);
        }
        format!("{}\n\n{counts}", table_text(&table))
    }
}

pub(crate) async fn run(context: &Context, command: BookingCommand) -> Result<(), Failure> {
    let BookingCommand::Load(args) = command;
    let entries = read(&args.file, args.trip.as_ref())?;
    let client = context.client().await?;
    let bar = progress(entries.len() as u64, "{bar:30} {human_pos} of {human_len} bookings");
    let outcomes = load_all(&client, &entries, &bar).await;
    bar.finish_and_clear();
    let mut outcomes = outcomes.map_err(|error| {
        Failure::from(error).prepend_hint("run the command again; it books nothing twice".into())
    })?;
    outcomes.sort_unstable_by_key(|(entry, _)| entry.number);
    if let Some(path) = &args.fences {
        write_fences(path, &outcomes)
            .map_err(|error| Failure::new(format!("cannot write {}: {error}", path.display())))?;
    }
    let report = report(outcomes);
    context.print(&report)?;
    if report.conflicts.is_empty() { Ok(()) } else { Err(Failure::silent(Exit::Refused)) }
}

fn read(path: &Path, trip: Option<&TripId>) -> Result<Vec<Entry>, Failure> {
    let refuse = |why: String| Failure::usage(format!("{}: {why}", path.display()));
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|it| it.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes));
    if read.map_err(|error| refuse(error.to_string()))? as u64 > MAX_FILE_BYTES {
        return Err(refuse("it is larger than 1 GiB; split it".to_owned()));
    }
    let entries =
        booking_file::read(&bytes, trip).map_err(|why| refuse(why).hint("nothing was loaded"))?;
    // A failed export leaves an empty file. Success would suggest that no booking is lost.
    if entries.is_empty() && text_encoding::decode(&bytes).is_some_and(|it| it.trim().is_empty()) {
        return Err(refuse("it is empty".to_owned()).hint("check the program that wrote it"));
    }
    Ok(entries)
}

type Outcomes<'a> = Vec<(&'a Entry, Outcome)>;

async fn load_all<'a>(
    client: &Client,
    entries: &'a [Entry],
    bar: &ProgressBar,
) -> Result<Outcomes<'a>, Error> {
    let mut by_trip = BTreeMap::<&TripId, Vec<&Entry>>::new();
    for entry in entries {
        by_trip.entry(&entry.trip).or_default().push(entry);
    }
    // Its connections need a further role, so it exists only if the file has a use for it.
    let canceller = entries.iter().any(|it| it.is_cancelled).then(|| client.while_closed());
    let canceller = canceller.as_ref().unwrap_or(client);
    let loads =
        Vec::from_iter(by_trip.into_values().map(|it| load_trip(client, canceller, it, bar)));
    stream::iter(loads).buffer_unordered(CONCURRENT_TRIPS).try_concat().await
}

/// Cancels first, because a later booking may have the places of a cancelled one.
async fn load_trip<'a>(
    client: &Client,
    canceller: &Client,
    entries: Vec<&'a Entry>,
    bar: &ProgressBar,
) -> Result<Outcomes<'a>, Error> {
    let mut outcomes = Vec::with_capacity(entries.len());
    let (cancelled, mut booked): (Vec<&Entry>, _) =
        entries.into_iter().partition(|it| it.is_cancelled);
    // A file can have both the sale of a booking and its cancellation.
    let cancelled_ids = BTreeSet::from_iter(cancelled.iter().map(|entry| entry.id));
    let superseded = booked.extract_if(.., |entry| cancelled_ids.contains(&entry.id));
    bar.inc(superseded.count() as u64);
    for entry in cancelled {
        outcomes.push((entry, cancel(canceller, entry).await?));
        bar.inc(1);
    }
    booked.retain(|&entry| {
        let Some(obstacle) = entry.obstacle else { return true };
        let refused = Outcome::Refused { code: Code::NotSupported, message: obstacle.to_owned() };
        outcomes.push((entry, refused));
        bar.inc(1);
        false
    });
    let mut rest = &booked[..];
    while let Some(first) = rest.first() {
        let (sent, later) = rest.split_at(request_length(rest));
        let request = pb::LoadBookingsRequest {
            trip_id: first.trip.to_string(),
            bookings: sent.iter().map(|entry| entry.booking.clone()).collect(),
            if_names: 0,
        };
        let results = client.load_bookings(request).await?.results;
        outcomes.extend(sent.iter().copied().zip(results.into_iter().map(outcome)));
        bar.inc(sent.len() as u64);
        rest = later;
    }
    Ok(outcomes)
}

/// How many of the bookings fit one request. At least one.
fn request_length(entries: &[&Entry]) -> usize {
    let mut bytes = 0;
    let fitting = entries.iter().take(MAX_LOADED_BOOKINGS).take_while(|entry| {
        bytes += entry.booking.encoded_len();
        bytes <= MAX_REQUEST_BYTES / 4
    });
    fitting.count().max(1)
}

fn outcome(result: pb::LoadResult) -> Outcome {
    match result.problem {
        Some(problem) => Outcome::Refused { code: problem.code(), message: problem.sentence() },
        None => Outcome::Loaded { fence: result.fence, existed: result.existed },
    }
}

/// Ends the booking, or the hold that a backup has in its place.
async fn cancel(client: &Client, entry: &Entry) -> Result<Outcome, Error> {
    let ended = match client.cancel(Cancel::all(&entry.trip, entry.id)).await {
        Err(error) if error.code() == Code::HoldNotConfirmed => {
            client.release(Release::new(&entry.trip, entry.id)).await.map(drop)
        }
        cancelled => cancelled.map(drop),
    };
    let Err(error) = ended else { return Ok(Outcome::Cancelled) };
    match error.code() {
        Code::UnknownHold => Ok(Outcome::Unknown),
        Code::HoldCancelled | Code::HoldReleased | Code::HoldExpired => Ok(Outcome::Cancelled),
        code if matches!(error, Error::Refused(_)) => {
            Ok(Outcome::Refused { code, message: error.to_string() })
        }
        _ => Err(error),
    }
}

fn write_fences(path: &Path, outcomes: &Outcomes<'_>) -> std::io::Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    for (entry, outcome) in outcomes {
        if let Outcome::Loaded { fence, .. } = *outcome {
            let line = FenceLine { trip: entry.trip.as_str(), id: entry.id.to_string(), fence };
            serde_json::to_writer(&mut file, &line)?;
            writeln!(file)?;
        }
    }
    file.flush()
}

fn report(outcomes: Outcomes<'_>) -> Report {
    let mut report = Report::default();
    for (entry, outcome) in outcomes {
        match outcome {
            Outcome::Loaded { existed: false, .. } => report.loaded += 1,
            Outcome::Loaded { existed: true, .. } => report.existing += 1,
            Outcome::Cancelled => report.cancelled += 1,
            Outcome::Unknown => report.unknown += 1,
            Outcome::Refused { code, message } => report.conflicts.push(Conflict {
                line: entry.number,
                trip: entry.trip.to_string(),
                id: entry.id.to_string(),
                reference: entry.booking.reference.clone(),
                code: meaning(code).name,
                message,
            }),
        }
    }
    report
}
