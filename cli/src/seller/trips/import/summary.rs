//! The result of an import, as a table and as JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client_sdk::code::meaning;
use client_sdk::pb::Code;
use gtfs::report::{Report, Tally};
use gtfs::sync::{AffectedBooking, Import, Mode, Outcome, Plan, Refusal, Status};
use serde::Serialize;

use super::closed::ClosedTrips;
use super::fleet_file::{FleetFile, FleetReport};
use super::notes::{MAX_LISTED, Notes};
use crate::base::escape;
use crate::base::failure::Exit;
use crate::base::output::{Show, pairs, table, table_text};
use crate::base::places::NO_PLACE;

/// Maximum number of failed trips in `examples`.
const MAX_EXAMPLES: usize = 5;

const SHORTENING_HINT: &str = "--shorten-rides is enough for the shorter rides";

fn booking_line(booking: &AffectedBooking, is_applied: bool) -> String {
    let AffectedBooking { hold, state, buyer, seats, zone, quantity, reason, .. } = booking;
    let places = match (&seats[..], quantity) {
        ([], 0) => NO_PLACE.to_owned(),
        ([], _) => format!("{quantity} in {zone}"),
        _ => seats.join(" "),
    };
    let fate = match booking {
        AffectedBooking { ends_if_forced: false, .. } => "",
        AffectedBooking { ends: true, .. } => "; it ends",
        _ if is_applied => "; it is kept",
        _ => "; --displace keeps it, and --force ends it",
    };
    format!("{hold} ({state}, {places}, buyer {buyer:?}): {reason}{fate}")
}

/// The message of a refusal, with the options that resolve it.
fn refusal_text(refusal: Refusal, outcome: &Outcome) -> String {
    let text = usual_refusal_text(refusal, outcome);
    if refusal == Refusal::BookingsAffected && outcome.may_be_shortened {
        return format!("{text}; {SHORTENING_HINT}");
    }
    text
}

fn usual_refusal_text(refusal: Refusal, outcome: &Outcome) -> String {
    let Outcome { status, may_be_renamed, .. } = *outcome;
    match refusal {
        Refusal::OtherStops => format!("{refusal}; see --id-prefix and --previous"),
        Refusal::OtherFeed => {
            "the trip was imported with another --feed-id; pass that, or an --id-prefix".into()
        }
        Refusal::NeedsClasses => {
            format!("{refusal}; pass --classes or the same --fleet, or delete the trip")
        }
        Refusal::NoRule => format!("{refusal}; add a rule with a `layout`, or with `skip = true`"),
        Refusal::OtherLayout => format!("{refusal}; see --sync --swap-vehicles"),
        Refusal::Guessed => format!("{refusal}; correct the feed, or see --sell-anyway"),
        Refusal::Differs => format!("{refusal}; see --sync"),
        Refusal::Ambiguous => format!("{refusal}; pass --match TRIP DEPARTURE, or cancel the trip"),
        Refusal::Overlaps => {
            format!("{refusal}; see --sync and --match, or --id-prefix for another feed")
        }
        Refusal::BookingsAffected if status == Status::Vanished => {
            "not cancelled; --displace keeps the bookings without places, --force ends them, and \
             --match TRIP DEPARTURE keeps everything if the trip runs under another id"
                .into()
        }
        Refusal::BookingsAffected if may_be_renamed => {
            "not updated; --displace accepts these losses, and --rename-stops accepts new names"
                .into()
        }
        Refusal::BookingsAffected
            if outcome.bookings.is_empty() && outcome.shortened.is_empty() =>
        {
            "not changed; --displace accepts these losses, and --classes gives new trips classes"
                .into()
        }
        Refusal::BookingsAffected => {
            "not updated; --displace keeps these bookings, and --force ends those without a place"
                .into()
        }
        _ => refusal.to_string(),
    }
}

impl Show for Outcome {
    fn text(&self) -> String {
        let status = match self.status {
            Status::New => "new",
            Status::Unchanged | Status::Ignored => "unchanged",
            Status::Changed if self.applied => "updated",
            Status::Changed => "changed",
            Status::Vanished if self.applied => "vanished from the feed, cancelled",
            Status::Vanished if self.affects_sales() => {
                "vanished from the feed; --sync --displace cancels it, or see --match"
            }
            Status::Vanished => "vanished from the feed; --sync cancels it",
            Status::Past => "left as it is",
            Status::Conflict => "conflict",
            Status::Cancelled => "cancelled earlier; delete the trip to import it again",
            Status::Unreadable => "left as it is: the feed is damaged",
            Status::Uncovered => "left on sale: the feed does not cover this day",
            Status::Ambiguous => "ambiguous",
            Status::NoRule => "matches no rule",
            Status::Unclaimed => "left on sale: removed, or from another feed; see --previous",
            _ => "not compared",
        };
        let mut lines = vec![format!("{}: {status}", self.trip)];
        lines.extend(self.details.iter().cloned());
        lines.extend((self.kept > 0).then(|| format!("holds and bookings kept: {}", self.kept)));
        let bookings = self.bookings.iter().chain(&self.retimed).chain(&self.renamed);
        lines.extend(bookings.chain(&self.shortened).map(|it| booking_line(it, self.applied)));
        let is_preview = !self.applied && self.error.is_none();
        if is_preview && self.may_be_shortened {
            lines.push(SHORTENING_HINT.into());
        }
        lines.extend(self.allocations.iter().cloned());
        lines.extend(self.error.iter().map(|error| format!("{}: {}", error.code, error.message)));
        Vec::from_iter(lines.iter().map(|line| escape::inline(line))).join("\n  ")
    }
}

/// A skipped or corrected row of the feed.
#[derive(Debug, Serialize)]
pub(super) struct ExampleRow {
    /// File and line, such as `stops.txt:3`.
    at: String,
    result: &'static str,
    value: String,
    reason: &'static str,
}

impl Show for ExampleRow {
    fn text(&self) -> String {
        escape::inline(&format!("{}: {}: {}: {}", self.at, self.result, self.value, self.reason))
    }
}

/// The first rows of each reason.
pub(super) fn example_rows(report: &Report) -> Vec<ExampleRow> {
    let mut rows = Vec::new();
    for (result, tally) in [("skipped", &report.skipped), ("changed", &report.notes)] {
        rows.extend(tally.examples.iter().map(|row| ExampleRow {
            at: format!("{}:{}", row.file, row.line),
            result,
            value: row.what.clone(),
            reason: row.reason.text(),
        }));
    }
    rows
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Summary {
    dry_run: bool,
    /// The id of a dry run's plan.
    plan_id: Option<String>,
    /// The id given with `--plan`, if the plan has changed since.
    outdated_plan_id: Option<String>,
    pub(super) found: u64,
    /// Trips found that are on sale as the feed describes them, including those opened earlier.
    pub(super) opened: u64,
    /// Trips that this import opened.
    #[serde(skip)]
    opened_now: u64,
    new: u64,
    unchanged: u64,
    changed: u64,
    pub(super) vanished: u64,
    ambiguous: u64,
    uncovered: u64,
    /// Departures that a sync did not open, change or cancel because they have already arrived.
    past: u64,
    /// Departures that are not on sale because the fleet file skips them.
    skipped: u64,
    /// Holds and bookings that get other times.
    retimed: u64,
    /// Bookings that are kept, but lack a place after their trip's change.
    displaced: u64,
    /// Trips whose first departure is in the past.
    departed: u64,
    /// Rows of `trips.txt` that were not imported because of unreadable or missing data.
    unreadable: usize,
    /// Trips that failed, by code.
    refused: BTreeMap<&'static str, u64>,
    examples: Vec<(String, String)>,
    seconds: f64,
    skipped_rows: BTreeMap<&'static str, u64>,
    changed_rows: BTreeMap<&'static str, u64>,
    rows: Vec<ExampleRow>,
    /// The columns that have values but are not read, by file.
    unused_columns: BTreeMap<&'static str, Vec<String>>,
    /// What each rule of the fleet file matched.
    fleet: Option<FleetReport>,
    /// The rides that are off sale until something is settled.
    closed: ClosedTrips,
    #[serde(flatten)]
    notes: Notes,
    /// Every trip that was neither unchanged nor simply opened.
    trips: Vec<Outcome>,
}

impl Summary {
    pub(super) fn new(import: &Import<'_>, fleet: Option<&FleetFile>) -> Self {
        let Import { feed, from, days, mode, .. } = *import;
        let totals = |tally: &Tally| {
            tally.totals.iter().map(|(reason, &count)| (reason.text(), count)).collect()
        };
        Self {
            dry_run: mode == Mode::Preview,
            found: feed.count(from, days),
            unreadable: feed.count_unreadable(from, days),
            skipped_rows: totals(&feed.report().skipped),
            changed_rows: totals(&feed.report().notes),
            rows: example_rows(feed.report()),
            unused_columns: feed.report().unused_columns.clone(),
            fleet: fleet.map(|file| file.report(feed, from, days)),
            ..Self::default()
        }
    }

    pub(super) fn record(&mut self, mut outcome: Outcome) {
        if outcome.status == Status::Skipped {
            self.skipped += 1;
            return;
        }
        self.notes.record(&mut outcome);
        self.departed += u64::from(outcome.departed);
        if outcome.error.is_none() {
            self.retimed += outcome.retimed.len() as u64;
            let displaced = outcome.bookings.iter().filter(|it| it.displaced && !it.ends);
            self.displaced += displaced.count() as u64;
        }
        let refusal = outcome.error.as_ref().and_then(|error| error.refusal);
        let text = refusal.map(|refusal| refusal_text(refusal, &outcome));
        if let Some((error, text)) = outcome.error.as_mut().zip(text) {
            error.message = text;
        }
        self.closed.record(&mut outcome);
        match outcome.status {
            Status::New => self.new += 1,
            Status::Unchanged => self.unchanged += 1,
            Status::Changed => self.changed += 1,
            Status::Vanished => self.vanished += 1,
            Status::Ambiguous => self.ambiguous += 1,
            Status::Uncovered => self.uncovered += 1,
            Status::Past => {
                self.past += 1;
                // Only a trip that is on sale has details, and is worth a line.
                if outcome.details.is_empty() {
                    return;
                }
            }
            Status::Ignored => return,
            _ => {}
        }
        self.opened_now += u64::from(outcome.status == Status::New && outcome.applied);
        let found = u64::from(!outcome.outside_range);
        match (&outcome.error, outcome.status, outcome.applied) {
            (Some(error), ..) => {
                *self.refused.entry(error.code).or_default() += 1;
                if self.examples.len() < MAX_EXAMPLES {
                    self.examples.push((outcome.trip.clone(), error.message.clone()));
                }
            }
            (None, Status::Unchanged, _) | (None, Status::New, true)
                if outcome.details.is_empty() =>
            {
                self.opened += found;
                return;
            }
            (None, Status::New | Status::Changed, true) => self.opened += found,
            _ => {}
        }
        self.trips.push(outcome);
    }

    pub(super) fn finish(&mut self, elapsed: Duration, plan: &Plan) {
        self.plan_id = self.dry_run.then(|| plan.id());
        // The reader cannot count the rows that are missing.
        let unreadable = self.trips.iter().filter(|trip| trip.status == Status::Unreadable);
        let rows = unreadable.filter_map(|trip| Some(trip.trip.rsplit_once('@')?.0));
        self.unreadable = self.unreadable.max(BTreeSet::from_iter(rows).len());
        self.seconds = elapsed.as_secs_f64();
        self.notes.sort();
        self.closed.sort();
        self.trips.sort_by(|a, b| (a.status, &a.trip).cmp(&(b.status, &b.trip)));
    }

    /// Records that this preview is not the plan that was to be applied.
    pub(super) fn refuse_plan(&mut self, id: &str) {
        self.outdated_plan_id = Some(id.to_owned());
        let changes = self.new + self.changed + self.vanished;
        self.refused
            .extend((changes > 0).then_some((meaning(Code::VersionMismatch).name, changes)));
    }

    pub(super) fn has_unreadable_trips(&self) -> bool {
        self.trips.iter().any(|trip| trip.status == Status::Unreadable)
    }

    /// The exit code, unless the import succeeded.
    pub(super) fn exit(&self) -> Option<Exit> {
        let waits = !self.refused.is_empty() || self.unreadable > 0 || self.closed.trips() > 0;
        waits.then_some(Exit::Refused)
    }

    fn counts_text(&self) -> String {
        let if_any = |count: u64, remark: &str| {
            if count == 0 { String::new() } else { format!("{count}{remark}") }
        };
        let unless_dry = |count: u64| if self.dry_run { String::new() } else { count.to_string() };
        let present = if self.trips.is_empty() {
            "nothing is left to change"
        } else {
            "this is the present plan"
        };
        let outdated = |id| format!("plan {id} is out of date; {present}");
        pairs(&[
            ("refused", self.outdated_plan_id.as_ref().map(outdated).unwrap_or_default()),
            ("dry run", if self.dry_run { "nothing was changed" } else { "" }.to_owned()),
            ("plan", self.plan_id.clone().unwrap_or_default()),
            ("trips found", self.found.to_string()),
            ("opened", unless_dry(self.opened_now)),
            ("not opened", unless_dry(self.found.saturating_sub(self.opened + self.skipped))),
            ("skipped", if_any(self.skipped, " by the fleet file")),
            ("new", if_any(self.new, "")),
            ("unchanged", if_any(self.unchanged, "")),
            ("changed", if_any(self.changed, "")),
            ("vanished", if_any(self.vanished, "")),
            ("ambiguous", if_any(self.ambiguous, "")),
            ("off sale", if_any(self.closed.trips() as u64, " as a whole or in part; see below")),
            ("other layout", if_any(self.notes.other_layout.len() as u64, "")),
            ("kept changes", if_any(self.notes.kept_changes.len() as u64, "")),
            ("uncovered", if_any(self.uncovered, " on days that the feed does not cover")),
            ("past", if_any(self.past, " already arrived; a sync leaves them alone")),
            ("retimed bookings", if_any(self.retimed, "")),
            ("displaced bookings", if_any(self.displaced, "")),
            ("unreadable", if_any(self.unreadable as u64, " in the feed, left as they are")),
            (
                "departed",
                if_any(self.departed, " in the past; see --shift-to and --close-at-departure"),
            ),
            ("seconds", format!("{:.1}", self.seconds)),
        ])
    }

    fn unused_columns_text(&self) -> String {
        let lines = self.unused_columns.iter().map(|(file, columns)| {
            escape::inline(&format!("{file}: columns not used: {}", columns.join(", ")))
        });
        Vec::from_iter(lines).join("\n")
    }

    fn trips_text(&self) -> String {
        let mut lines = Vec::new();
        for group in self.trips.chunk_by(|a, b| a.status == b.status) {
            let shown = group.iter().enumerate().filter(|(index, trip)| {
                *index < MAX_LISTED || trip.affects_sales() || trip.waitlist_dropped > 0
            });
            let omitted = group.len() - shown.clone().count();
            lines.extend(shown.map(|(_, trip)| trip.text()));
            if omitted > 0 {
                lines.push(format!("and {omitted} more; `-o json` lists all"));
            }
        }
        lines.join("\n")
    }
}

impl Show for Summary {
    fn text(&self) -> String {
        let mut table = table(["COUNT", "RESULT", "REASON"]);
        for (result, totals) in [
            ("trip refused", &self.refused),
            ("row skipped", &self.skipped_rows),
            ("row changed", &self.changed_rows),
        ] {
            for (reason, count) in totals {
                table.add_row([&count.to_string(), result, *reason]);
            }
        }
        let totals = if table.is_empty() { String::new() } else { table_text(&table) };
        let rows = Vec::from_iter(self.rows.iter().map(Show::text)).join("\n");
        let mut blocks = vec![
            self.counts_text(),
            self.fleet.as_ref().map(Show::text).unwrap_or_default(),
            totals,
            rows,
            self.unused_columns_text(),
            self.trips_text(),
            self.notes.text(),
            self.closed.text(),
        ];
        blocks.retain(|block| !block.is_empty());
        blocks.join("\n\n")
    }
}
