//! `seatgrid trip import`: opens trips from a timetable.

mod difference;
mod importer;
mod ownership;
mod summary;
mod sync;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Subcommand;
use client_sdk::layout::Layout;
use client_sdk::{Client, Options, source_tag, wire_layout};
use jiff::civil::Date;
use jiff::tz::TimeZone;

use self::importer::Importer;
use self::ownership::Ownership;
use self::summary::{Summary, example_rows};
use super::rules::Rules;
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::gtfs::{self, Feed};
use crate::output::Show as _;

/// Longer than the SDK's default: resending layouts to a busy node only adds to its backlog.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);

/// Minimum timeout of one call, including retries.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

const MAX_NAME_BYTES: usize = 32;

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
    /// Time zone of all trips, such as Europe/Berlin. Default: that of each trip's agency.
    #[arg(long, value_name = "ZONE", value_parser = TimeZone::get)]
    time_zone: Option<TimeZone>,
    /// Name of the feed, stored with its trips. Use the same name for every import of the feed.
    #[arg(long, value_name = "NAME", value_parser = name)]
    feed_id: Option<String>,
    /// Prefix for trip ids, if another feed uses the same ids.
    #[arg(long, value_name = "PREFIX", value_parser = name)]
    id_prefix: Option<String>,
    /// An earlier version of the feed, to recognize trips that were imported without --feed-id.
    #[arg(long, value_name = "FEED")]
    previous: Option<PathBuf>,
    /// Refuse to import more trips than this.
    #[arg(long, value_name = "N", default_value_t = 500_000)]
    max_trips: u64,
    /// Show the difference to what is on sale, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Also update changed trips, and cancel trips that the feed no longer runs on these days.
    #[arg(long)]
    sync: bool,
    /// End bookings that do not fit a changed trip, and accept days outside the feed's calendar.
    #[arg(long, requires = "sync")]
    force: bool,
    /// Match stops by position instead of name, on trips that keep their number of stops.
    #[arg(long, requires = "sync")]
    rename_stops: bool,
    #[command(flatten)]
    rules: Rules,
}

impl GtfsArgs {
    fn key_prefix(&self) -> String {
        self.id_prefix.clone().unwrap_or_default()
    }

    /// The tag of the feed's trips, or 0 for none.
    fn source(&self) -> u64 {
        self.feed_id.as_deref().map_or(0, source_tag)
    }

    /// Whether the import only opens trips, rather than previewing or applying differences.
    fn only_opens(&self) -> bool {
        !self.sync && !self.dry_run
    }

    /// The day on which the trips of `--from` are sold.
    fn first_day(&self) -> Date {
        self.shift_to.unwrap_or(self.from)
    }
}

fn name(text: &str) -> Result<String, String> {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if (1..=MAX_NAME_BYTES).contains(&text.len()) && text.bytes().all(allowed) {
        return Ok(text.to_owned());
    }
    Err(format!("expected 1 to {MAX_NAME_BYTES} ASCII letters, digits, `.`, `_` or `-`"))
}

pub(crate) async fn run(context: &Context, command: ImportCommand) -> Result<(), Failure> {
    let ImportCommand::Gtfs(args) = command;
    if args.days == 0 {
        return Err(Failure::usage("--days must be at least 1"));
    }
    let layout = wire_layout(&Layout::read(&args.layout)?);
    context.output.status("reading the feed");
    let options =
        gtfs::Options { time_zone: args.time_zone.clone(), key_prefix: args.key_prefix() };
    let feed = gtfs::read(&args.feed, &options)?;
    let previous = args.previous.as_ref().map(|path| gtfs::read(path, &options)).transpose();
    let previous = previous.map_err(|error| Failure::new(format!("--previous: {error}")))?;
    context.output.status(&format!("times are in {}", feed.time_zone()));

    let mut summary = Summary::new(&feed, &args);
    let found = summary.found;
    if found > args.max_trips {
        let failure = Failure::usage(format!("{found} trips run in these {} days", args.days));
        return Err(
            failure.hint(format!("reduce --days, or pass --max-trips {found} to import all"))
        );
    }
    // An expired or unreadable feed must not cancel everything.
    let end = gtfs::add_days(args.from, args.days.into());
    let covered = feed.service_span().is_some_and(|(first, last)| first < end && args.from <= last);
    if args.sync && !covered && !args.force {
        return Err(no_trips(&feed).prepend_hint("--force cancels the trips on sale".into()));
    }
    let ownership = Ownership::new(args.source(), &feed, previous.as_ref());
    let client = connect(context).await?;
    let rules = args.rules.clone().into();
    let started = Instant::now();
    Importer { client, args: &args, feed: &feed, ownership, layout, rules }
        .run(&mut summary)
        .await?;
    summary.finish(started.elapsed());
    if found == 0 && summary.vanished == 0 {
        return Err(no_trips(&feed));
    }
    context.print(&summary)?;
    match summary.exit() {
        None if found == 0 && args.only_opens() => Err(no_trips(&feed)),
        None => Ok(()),
        Some(exit) => Err(Failure::silent(exit)),
    }
}

/// Finds the cluster within `--timeout`, then connects with the longer timeouts of an import.
async fn connect(context: &Context) -> Result<Client, Failure> {
    context.client().await?;
    let context = Context { timeout: context.timeout.max(CALL_TIMEOUT), ..context.clone() };
    context.client_with(Options { attempt_timeout: ATTEMPT_TIMEOUT, ..Options::default() }).await
}

/// Lists the skipped rows, since they may be the cause.
fn no_trips(feed: &Feed) -> Failure {
    let mut lines = vec!["no trip runs on these days".to_owned()];
    let empty = feed.report().files.iter().filter(|file| file.rows == 0);
    lines.extend(empty.map(|empty| format!("{} has no rows", empty.file)));
    lines.extend(example_rows(feed.report()).iter().map(|row| row.text()));
    let failure = Failure::with_exit(Exit::NotFound, lines.join("\n"));
    match feed.service_span() {
        Some((first, last)) => failure.hint(format!("the feed runs from {first} to {last}")),
        None => failure,
    }
}
