//! Uploaded GTFS feeds, and what a run found in them.

use std::collections::BTreeMap;

use base::error::{Error, Result};
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Executor, row, sql, text_enum};
use base::time::Time;
use gtfs::error::GtfsError;
use gtfs::fleet::Matched;
use gtfs::sync::{Cause, Outcome, Plan, Status};
use gtfs::{Feed, Options};
use identity::orgs::Org;
use sales::catalog::local::Day;
use sales::catalog::pricing::Price;
use sales::catalog::time_zones;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use utoipa::ToSchema;

use super::import_rules::ImportRule;

/// Bounds on the stored difference. The counts cover all trips.
const MAX_LISTED_PER_STATUS: u64 = 50;
const MAX_LISTED_WITH_BOOKINGS: usize = 1000;
const MAX_DETAILS: usize = 8;
const MAX_NAMES_PER_RULE: usize = 50;

/// A feed within the reader's limits can take several hundred megabytes while it is read.
static READING: Semaphore = Semaphore::const_new(1);

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum ImportState {
    Uploaded,
    Previewing,
    Previewed,
    Applying,
    Applied,
    Failed,
}
text_enum!(ImportState);

#[derive(Serialize, ToSchema)]
#[schema(as = TimetableImport)]
pub(super) struct Import {
    pub(super) id: String,
    #[serde(skip)]
    pub(super) tenant_id: String,
    /// Uploads with the same name are versions of one timetable.
    pub(super) name: String,
    pub(super) time_zone: Option<String>,
    pub(super) state: ImportState,
    pub(super) feed: FeedSummary,
    pub(super) settings: Option<ImportSettings>,
    /// What the preview found, or what was applied.
    pub(super) difference: Option<Difference>,
    #[serde(skip)]
    pub(super) forced: u32,
    #[serde(skip)]
    pub(super) run: i64,
    /// Why it failed.
    error: Option<String>,
    created_at: Time,
}
row!(Import: id, tenant_id, name, time_zone, state, feed, settings, difference, forced, run, error,
    created_at);

#[derive(Serialize, Deserialize, ToSchema)]
pub(super) struct FeedSummary {
    /// Rows of `trips.txt` that can be sold.
    trips: u64,
    pub(super) first_day: Day,
    pub(super) last_day: Day,
    time_zones: String,
    skipped_rows: u64,
    corrected_rows: u64,
    /// The first rows of each reason.
    warnings: Vec<String>,
    /// The columns that have values but are not read, by file.
    #[serde(default)]
    unused_columns: BTreeMap<String, Vec<String>>,
}
stored_as!(FeedSummary, String, to_json, from_json);

impl FeedSummary {
    /// Fails if no trip of the feed ever runs.
    pub(super) fn new(feed: &Feed) -> Result<Self> {
        let report = feed.report();
        let rows = report.skipped.examples.iter().chain(&report.notes.examples);
        let warnings = Vec::from_iter(rows.map(|row| {
            let what = row.what.replace(char::is_control, " ");
            format!("{}, line {}: {what}: {}", row.file, row.line, row.reason)
        }));
        let Some((first, last)) = feed.service_span() else {
            let cause = warnings.first().map(|first| format!("; {first}")).unwrap_or_default();
            let error = Error::invalid("file", format!("no trip runs on any day{cause}"));
            return Err(error.detail("warnings", warnings));
        };
        let unused = report.unused_columns.iter();
        Ok(Self {
            unused_columns: unused.map(|(&file, names)| (file.into(), names.clone())).collect(),
            trips: report.trips,
            first_day: Day::nearest(first),
            last_day: Day::nearest(last),
            time_zones: feed.time_zone(),
            skipped_rows: report.skipped.total(),
            corrected_rows: report.notes.total(),
            warnings,
        })
    }
}

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ImportSettings {
    /// The vehicle of new trips that no rule of `fleet` matches. Trips on sale keep their vehicle
    /// and prices.
    pub(super) bus_id: String,
    /// The first day, as a date of the feed.
    pub(super) from: Day,
    #[schema(minimum = 1, maximum = 366)]
    pub(super) days: u32,
    /// Moves all dates so that `from` falls on this one.
    pub(super) shift_to: Option<Day>,
    /// The default is the organisation's.
    pub(super) currency: Option<String>,
    pub(super) prices: Vec<Price>,
    /// Matches stops by position instead of id or name, on trips that keep their number of stops.
    #[serde(default)]
    pub(super) rename_stops: bool,
    /// Resolves ambiguities: for a `trip` of the difference, one of its `candidates`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) matches: BTreeMap<String, String>,
    /// Gives some trips other vehicles and prices, or skips them. The first rule that matches a
    /// trip decides. A trip that matches none gets `bus_id` and `prices`. If absent, the timetable
    /// keeps its rules. An empty list removes them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) fleet: Option<Vec<ImportRule>>,
    /// Also undoes the changes that staff have made to trips, such as a closed stop.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) discard_changes: bool,
    /// Consents to shorter rides, so that these alone need no `force`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) shorten_rides: bool,
    /// Sells the rides that would be off sale for these causes. Later imports leave them on sale.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) sell_anyway: Vec<AcceptedCause>,
}
stored_as!(ImportSettings, String, to_json, from_json);

#[derive(Clone, Copy, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum AcceptedCause {
    Duplicate,
    Guess,
    Vehicle,
}

impl From<AcceptedCause> for Cause {
    fn from(accepted: AcceptedCause) -> Self {
        match accepted {
            AcceptedCause::Duplicate => Self::Duplicate,
            AcceptedCause::Guess => Self::Guess,
            AcceptedCause::Vehicle => Self::Vehicle,
        }
    }
}

#[derive(Default, Serialize, Deserialize, ToSchema)]
#[schema(as = TimetableDifference)]
pub(super) struct Difference {
    /// Trips by status: `new`, `unchanged`, `changed`, `vanished` and others.
    pub(super) counts: BTreeMap<String, u64>,
    /// Holds and bookings that lose their places or get others, and without `shorten_rides` those
    /// whose ride gets shorter.
    bookings: u64,
    /// Holds and bookings that get other times.
    #[serde(default)]
    retimed: u64,
    /// Channels and blocks that lose places.
    #[serde(default)]
    shrunk: u64,
    /// Identifies the changes and their effects on bookings.
    #[serde(default)]
    pub(super) plan_id: String,
    /// Stored, but not part of the API.
    #[serde(default, skip_serializing)]
    pub(super) plan: Plan,
    /// Trips that could not be imported.
    errors: u64,
    /// Rows of `trips.txt` that may run on these days, but could not be read.
    pub(super) unreadable_rows: u64,
    /// Trips that are off sale as a whole or in part, by cause: `duplicate`, `guess`, `vehicle` or
    /// `pending`. A preview does not count the changes that `force` would make.
    #[serde(default)]
    closed: BTreeMap<String, u64>,
    /// The first trips of each cause.
    #[serde(default)]
    closures: Vec<ClosedTrip>,
    /// Trips that have the route, stops and times of another trip, or its number and some of its
    /// legs. They are in `closed`, unless staff sell them anyway.
    #[serde(default)]
    repeated: u64,
    /// The first of those.
    #[serde(default)]
    repeats: Vec<RepeatedTrip>,
    /// What each rule of `fleet` matches, and then the trips that match none. Empty without rules.
    #[serde(default)]
    pub(super) rules: Vec<RuleMatches>,
    /// Trips that keep changes by staff, or another vehicle than the import has for them.
    #[serde(default)]
    kept: u64,
    /// The first trips of each status, the first of `kept`, and those with affected bookings.
    trips: Vec<TripDifference>,
}
stored_as!(Difference, String, Difference::to_stored, from_json);

#[derive(Serialize, Deserialize, ToSchema)]
struct TripDifference {
    /// The feed's trip id and the day.
    trip: String,
    status: String,
    details: Vec<String>,
    bookings: u64,
    #[serde(default)]
    retimed: u64,
    /// The departures of the feed that an ambiguous trip could be.
    #[serde(default)]
    candidates: Vec<String>,
    error: Option<String>,
}

#[derive(Serialize, Deserialize, ToSchema, PartialEq, Eq, PartialOrd, Ord)]
struct ClosedTrip {
    cause: String,
    trip: String,
    reason: String,
    /// Only the rides from and to these stops are off sale. If it is empty, all are.
    stops: Vec<String>,
}

#[derive(Serialize, Deserialize, ToSchema, PartialEq, Eq, PartialOrd, Ord)]
struct RepeatedTrip {
    trip: String,
    /// The trip that sells these legs.
    repeats: String,
    /// The first and the last shared stop, unless all are shared.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    section: Vec<String>,
}

#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = TimetableRuleMatches)]
pub(super) struct RuleMatches {
    trips: u64,
    /// The first of their routes and train numbers.
    names: Vec<String>,
}

impl From<Matched> for RuleMatches {
    fn from(matched: Matched) -> Self {
        let names = matched.names.into_iter().take(MAX_NAMES_PER_RULE).collect();
        Self { trips: matched.trips, names }
    }
}

/// What the import leaves as it is on a trip, one line each.
fn kept_lines(outcome: &Outcome) -> Vec<String> {
    let mut lines = Vec::from_iter(outcome.kept_changes.iter().map(|line| format!("kept: {line}")));
    if outcome.may_be_feed_changes {
        lines.push("the feed may have changed these, and not staff".into());
    }
    if let Some(layout) = &outcome.other_layout {
        lines.push(format!("kept: its vehicle, which has other places than {layout}"));
    }
    if outcome.outside_fleet {
        lines.push("kept, although a rule skips it".into());
    }
    lines
}

impl Difference {
    fn to_stored(&self) -> String {
        let mut stored = json!(self);
        stored["plan"] = json!(self.plan);
        stored.to_string()
    }

    /// `may_shorten` if the settings consent to shorter rides.
    pub(super) fn record(&mut self, mut outcome: Outcome, prefix: &str, may_shorten: bool) {
        if outcome.status == Status::Ignored {
            return;
        }
        self.plan.record(&outcome);
        self.record_closures(&mut outcome, prefix);
        let status = to_json(&outcome.status).replace('"', "");
        let count = self.counts.entry(status.clone()).or_default();
        *count += 1;
        let shortened = if may_shorten { 0 } else { outcome.shortened.len() };
        let bookings = (outcome.bookings.len() + shortened) as u64;
        self.bookings += bookings;
        self.retimed += outcome.retimed.len() as u64;
        self.shrunk += outcome.allocations.len() as u64;
        self.errors += u64::from(outcome.error.is_some());
        let short = |id: &String| id.strip_prefix(prefix).unwrap_or(id).to_owned();
        if let Some(first) = &outcome.repeats {
            self.repeated += 1;
            if self.repeated <= MAX_LISTED_PER_STATUS {
                self.repeats.push(RepeatedTrip {
                    trip: short(&outcome.trip),
                    repeats: short(first),
                    section: outcome.repeated_section.take().map(Vec::from).unwrap_or_default(),
                });
            }
        }
        let mut kept = kept_lines(&outcome);
        self.kept += u64::from(!kept.is_empty());
        let is_only_counted = matches!(outcome.status, Status::Unchanged | Status::Skipped);
        let is_early_of_status = *count <= MAX_LISTED_PER_STATUS && !is_only_counted;
        let is_early_of_kept = !kept.is_empty() && self.kept <= MAX_LISTED_PER_STATUS;
        let is_early = is_early_of_status || is_early_of_kept;
        let matters = outcome.affects_sales() || outcome.error.is_some();
        if is_early || matters && self.trips.len() < MAX_LISTED_WITH_BOOKINGS {
            outcome.details.truncate(MAX_DETAILS);
            if outcome.may_be_shortened && !may_shorten {
                outcome.details.push("rides can be shortened".into());
            }
            outcome.details.append(&mut outcome.allocations);
            kept.truncate(MAX_DETAILS);
            outcome.details.append(&mut kept);
            self.trips.push(TripDifference {
                trip: short(&outcome.trip),
                status,
                details: outcome.details.iter().map(|line| line.replace(prefix, "")).collect(),
                bookings,
                retimed: outcome.retimed.len() as u64,
                candidates: outcome.candidates.iter().map(short).collect(),
                error: outcome.error.map(|error| error.message),
            });
        }
    }

    fn record_closures(&mut self, outcome: &mut Outcome, prefix: &str) {
        for closed in std::mem::take(&mut outcome.closed) {
            let cause = closed.cause.name().to_owned();
            let count = self.closed.entry(cause.clone()).or_default();
            *count += 1;
            if *count <= MAX_LISTED_PER_STATUS {
                let trip = outcome.trip.strip_prefix(prefix).unwrap_or(&outcome.trip).to_owned();
                let reason = closed.reason.replace(prefix, "");
                self.closures.push(ClosedTrip { cause, trip, reason, stops: closed.stops });
            }
        }
    }

    /// Names the plan, and puts what needs attention first.
    pub(super) fn finish(&mut self) {
        self.plan_id = self.plan.id();
        self.repeats.sort();
        self.closures.sort();
        self.trips.sort_by_cached_key(|trip| {
            let harmless = trip.error.is_none() && trip.bookings == 0;
            (harmless, trip.status == "new", trip.status.clone(), trip.trip.clone())
        });
    }
}

/// Begins the id of every trip of a timetable.
pub(super) fn trip_prefix(org: &Org, name: &str) -> String {
    format!("{}gtfs/{name}/", org.trip_prefix())
}

pub(super) async fn read(archive: Vec<u8>, prefix: String, zone: Option<&str>) -> Result<Feed> {
    let zone = zone.map(|zone| time_zones::parse("time_zone", zone)).transpose()?;
    let permit = READING.acquire().await.map_err(Error::internal)?;
    let read = spawn_blocking(move || {
        let _permit = permit;
        gtfs::read_archive("the upload", archive, &Options::new(zone, prefix))
    });
    let feed = read.await.map_err(Error::internal)?;
    feed.map_err(|error| {
        let reason = match error {
            GtfsError::NotAZip { source, .. } => format!("expected a zip archive ({source})"),
            other => other.to_string(),
        };
        Error::invalid("file", reason.replace(char::is_control, " "))
    })
}

pub(super) async fn get(db: impl Executor, org: &str, id: &str) -> Result<Import> {
    let select = sql!("SELECT * FROM imports WHERE tenant_id = $1 AND id = $2", org, id);
    select.optional(db).await?.ok_or_else(|| Error::not_found("import"))
}
