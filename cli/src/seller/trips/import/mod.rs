//! `seatgrid trip import`: opens trips from a timetable.

mod closed;
mod fleet_file;
mod fleet_syntax;
mod notes;
mod settings;
mod summary;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Subcommand;
use client_sdk::{Client, Options, source_tag};
use gtfs::Feed;
use gtfs::sync::{Cause, Import, Mode, Plan};
use jiff::civil::Date;
use jiff::tz::TimeZone;

use self::fleet_file::{FleetFile, FleetSource};
use self::settings::Settings;
use self::summary::{Summary, example_rows};
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show as _, progress};
use crate::context::Context;
use crate::seller::options::rules::Rules;

/// Longer than the SDK's default: resending layouts to a busy node only adds to its backlog.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);

/// Minimum timeout of one call, including retries.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

const MAX_NAME_BYTES: usize = 32;
const MAX_PREFIX_BYTES: usize = 64;

#[derive(Debug, Subcommand)]
pub(crate) enum ImportCommand {
    /// Open the trips of a GTFS feed.
    Gtfs(Box<GtfsArgs>),
}

#[derive(Debug, clap::Args)]
pub(crate) struct GtfsArgs {
    /// Zip archive or directory.
    feed: PathBuf,
    /// Layout file used for every trip.
    #[arg(long, required_unless_present_any = ["fleet", "feed_id"])]
    layout: Option<PathBuf>,
    /// What the columns of that seat list mean, such as "Wagon=coach, Note=ignore".
    #[arg(long, value_name = "MAPPING", requires = "layout", conflicts_with = "fleet")]
    columns: Option<String>,
    /// Fare classes of every new trip, in the format of `class apply`.
    #[arg(long, value_name = "FILE")]
    classes: Option<PathBuf>,
    /// TOML file that gives routes or train numbers a layout and fare classes, or skips them.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["layout", "classes"])]
    fleet: Option<PathBuf>,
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
    #[arg(long, value_name = "ZONE", value_parser = time_zones::get)]
    time_zone: Option<TimeZone>,
    /// Name of the feed, stored with its trips. Use the same name for every import of the feed.
    /// The feed keeps its --id-prefix, --time-zone and --fleet under this name.
    #[arg(long, value_name = "NAME", value_parser = name)]
    feed_id: Option<String>,
    /// Prefix for trip ids, if another feed uses the same ids. It follows your tenant's prefix.
    #[arg(long, value_name = "PREFIX", value_parser = prefix)]
    id_prefix: Option<String>,
    /// Replace the settings that the feed has kept with the options given.
    #[arg(long, requires = "feed_id")]
    reset_settings: bool,
    /// An earlier version of the feed, to recognize renamed stops, and trips without --feed-id.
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
    /// Accept changes that take places. Bookings that do not fit, and those of vanished trips, are
    /// kept. Such unpaid holds end, and allocations shrink.
    #[arg(long, requires = "sync")]
    displace: bool,
    /// Like --displace, but end the bookings of vanished trips, and those that get no place and are
    /// not on board.
    #[arg(long, requires = "sync", conflicts_with = "displace")]
    force: bool,
    /// Apply exactly the plan that --dry-run printed with this id, or change nothing.
    #[arg(long, value_name = "ID", requires = "sync", conflicts_with = "dry_run")]
    #[arg(value_parser = plan_id)]
    plan: Option<String>,
    /// Resolve an ambiguity: the trip on sale is this departure of the feed. Can be repeated.
    #[arg(long = "match", num_args = 2, value_names = ["TRIP", "DEPARTURE"])]
    matches: Vec<String>,
    /// Match stops by position instead of id or name, on trips that keep their number of stops.
    #[arg(long, requires = "sync")]
    rename_stops: bool,
    /// Accept shorter rides for those who lose a stop, but no other loss.
    #[arg(long, requires = "sync")]
    shorten_rides: bool,
    /// Give trips on sale their new layout and reseat their bookings, instead of listing them.
    #[arg(long, requires = "sync")]
    swap_vehicles: bool,
    /// Also undo your own changes to trips, such as a closed stop or another platform.
    #[arg(long, requires = "sync")]
    discard_changes: bool,
    /// Sell the rides that would be off sale for these causes. Later syncs leave them on sale.
    #[arg(long, value_name = "CAUSE", value_delimiter = ',')]
    sell_anyway: Vec<Accepted>,
    #[command(flatten)]
    rules: Rules,
}

/// The causes of a closure that need no consent to a loss.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Accepted {
    Duplicate,
    Guess,
    Vehicle,
}

impl Accepted {
    fn cause(self) -> Cause {
        match self {
            Self::Duplicate => Cause::Duplicate,
            Self::Guess => Cause::Guess,
            Self::Vehicle => Cause::Vehicle,
        }
    }
}

impl GtfsArgs {
    fn mode(&self) -> Mode {
        match (self.dry_run, self.sync) {
            (true, _) => Mode::Preview,
            (false, true) => Mode::Sync,
            (false, false) => Mode::Open,
        }
    }
}

fn name(text: &str) -> Result<String, String> {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if (1..=MAX_NAME_BYTES).contains(&text.len()) && text.bytes().all(allowed) {
        return Ok(text.to_owned());
    }
    Err(format!("expected 1 to {MAX_NAME_BYTES} ASCII letters, digits, `.`, `_` or `-`"))
}

fn prefix(text: &str) -> Result<String, String> {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-:/".contains(&byte);
    if (1..=MAX_PREFIX_BYTES).contains(&text.len()) && text.bytes().all(allowed) {
        return Ok(text.to_owned());
    }
    Err(format!(
        "expected 1 to {MAX_PREFIX_BYTES} ASCII letters, digits, `.`, `_`, `-`, `:` or `/`"
    ))
}

fn plan_id(text: &str) -> Result<String, &'static str> {
    let valid = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    valid.then(|| text.to_ascii_lowercase()).ok_or("expected the 16 hex digits of a --dry-run")
}

pub(crate) async fn run(context: &Context, command: ImportCommand) -> Result<(), Failure> {
    let ImportCommand::Gtfs(args) = command;
    if args.days == 0 {
        return Err(Failure::usage("--days must be at least 1"));
    }
    let given = args.fleet.clone().map(|path| FleetSource { path, text: None });
    let mut fleet = given.map(|source| FleetFile::read(context, source)).transpose()?;
    let columns = args.columns.as_deref().unwrap_or_default();
    let layout =
        args.layout.as_ref().map(|path| super::layout::load(context, path, columns)).transpose()?;
    let layout = layout.map(|document| document.to_wire()).unwrap_or_default();
    let client = connect(context).await?;
    let stored = Settings::load(&client, &args).await?;
    let given = fleet.as_ref().map(|file| file.source.clone());
    let tenant_prefix = client.tenant_prefix().await?;
    let settings = Settings::resolve(&args, given, &tenant_prefix, stored.as_ref())?;
    if fleet.is_none() {
        fleet = settings.read_fleet(context)?;
    }
    context.output.status("reading the feed");
    let options = settings.reader_options()?;
    let feed = gtfs::read(&args.feed, &options)?;
    let previous = args.previous.as_ref().map(|path| gtfs::read(path, &options)).transpose();
    let previous = previous.map_err(|error| Failure::new(format!("--previous: {error}")))?;
    context.output.status(&format!("times are in {}", feed.time_zone()));

    let found = feed.count(args.from, args.days);
    if found > args.max_trips {
        let failure = Failure::usage(format!("{found} trips run in these {} days", args.days));
        return Err(
            failure.hint(format!("reduce --days, or pass --max-trips {found} to import all"))
        );
    }
    let rules = |base| args.rules.apply_to(base);
    let mut import = Import::new(&feed, args.from, args.days, layout, args.mode());
    import.previous = previous.as_ref();
    import.first_day = args.shift_to.unwrap_or(args.from);
    import.source = args.feed_id.as_deref().map_or(0, source_tag);
    import.displace = args.displace;
    import.force = args.force;
    import.rename_stops = args.rename_stops;
    import.shorten_rides = args.shorten_rides;
    import.swap_vehicles = args.swap_vehicles;
    import.discard_changes = args.discard_changes;
    import.fleet = fleet.as_ref().map(|file| &file.fleet);
    import.sell_anyway = args.sell_anyway.iter().map(|it| it.cause()).collect();
    import.rules = &rules;
    if let Some(path) = &args.classes {
        import.classes = fleet_file::read_classes(path)?;
    }
    for [trip, departure] in args.matches.as_chunks().0 {
        if import.matches.insert(trip.clone(), departure.clone()).is_some() {
            return Err(Failure::usage(format!("--match names the trip {trip:?} twice")));
        }
    }
    let mut plan = None;
    if let Some(id) = &args.plan {
        import.mode = Mode::Preview;
        let (mut preview, present) = execute(&import, fleet.as_ref(), &client).await?;
        if present.id() != *id {
            preview.refuse_plan(id);
            context.print(&preview)?;
            return Err(Failure::silent(Exit::Refused));
        }
        import.mode = Mode::Sync;
        plan = Some(present);
    }
    import.plan = plan.as_ref();
    let (summary, _) = execute(&import, fleet.as_ref(), &client).await?;
    let only_opens = args.mode() == Mode::Open;
    if found == 0 && summary.vanished == 0 && (only_opens || !summary.has_unreadable_trips()) {
        return Err(no_trips(&feed));
    }
    context.print(&summary)?;
    // An import that got no trip may have had the wrong name or prefix.
    let has_trips = !args.dry_run && summary.opened > 0;
    if let Some(name) = &args.feed_id
        && has_trips
        && stored.as_ref() != Some(&settings)
    {
        settings.store(&client, name).await?;
    }
    match summary.exit() {
        None if found == 0 && only_opens => Err(no_trips(&feed)),
        None => Ok(()),
        Some(exit) => Err(Failure::silent(exit)),
    }
}

async fn execute(
    import: &Import<'_>,
    fleet: Option<&FleetFile>,
    client: &Client,
) -> Result<(Summary, Plan), Failure> {
    let mut summary = Summary::new(import, fleet);
    let mut plan = Plan::default();
    let started = Instant::now();
    let found = summary.found;
    let bar = progress(found, "{pos}/{len} trips  {per_sec}  {wide_bar} {eta}");
    let record = |outcome: gtfs::sync::Outcome| {
        plan.record(&outcome);
        summary.record(outcome);
        bar.set_position(found.min(bar.position() + 1));
    };
    import.run(client, record).await?;
    bar.finish_and_clear();
    summary.finish(started.elapsed(), &plan);
    Ok((summary, plan))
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
