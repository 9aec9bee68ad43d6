//! The result of an import, as a table and as JSON.

use std::collections::BTreeMap;
use std::time::Duration;

use gtfs::Feed;
use gtfs::report::{Report, Tally};
use gtfs::sync::{AffectedBooking, Outcome, Refusal, Status};
use serde::Serialize;

use super::GtfsArgs;
use crate::escape;
use crate::failure::Exit;
use crate::output::{Show, pairs, table, table_text};

/// Maximum number of failed trips in `examples`.
const MAX_EXAMPLES: usize = 5;

/// Maximum trips of each status in table output, besides those with affected bookings.
const MAX_LISTED: usize = 20;

fn booking_line(booking: &AffectedBooking) -> String {
    let AffectedBooking { hold, state, buyer, seats, zone, quantity, reason, .. } = booking;
    let places = if seats.is_empty() { format!("{quantity} in {zone}") } else { seats.join(" ") };
    format!("{hold} ({state}, {places}, buyer {buyer:?}): {reason}")
}

/// The message of a refusal, with the options that resolve it.
fn refusal_text(refusal: Refusal) -> String {
    match refusal {
        Refusal::OtherStops => format!("{refusal}; see --id-prefix and --previous"),
        Refusal::OtherFeed => {
            "the trip was imported with another --feed-id; pass that, or an --id-prefix".into()
        }
        Refusal::Differs => format!("{refusal}; see --sync"),
        Refusal::BookingsAffected => {
            "not updated; --force ends these bookings, or see --rename-stops".into()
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
            Status::Vanished => "vanished from the feed; --sync cancels it",
            Status::Conflict => "conflict",
            Status::Cancelled => "cancelled earlier; delete the trip to import it again",
            Status::Unreadable => "left on sale: its rows were skipped",
            Status::Unclaimed => "left on sale: removed, or from another feed; see --previous",
            _ => "not compared",
        };
        let mut lines = vec![format!("{}: {status}", self.trip)];
        lines.extend(self.details.iter().cloned());
        lines.extend((self.kept > 0).then(|| format!("holds and bookings kept: {}", self.kept)));
        lines.extend(self.bookings.iter().map(booking_line));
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
    pub(super) found: u64,
    /// Trips that are on sale as the feed describes them, including those opened earlier.
    opened: u64,
    new: u64,
    unchanged: u64,
    changed: u64,
    pub(super) vanished: u64,
    /// Trips whose first departure is in the past.
    departed: u64,
    /// Rows of `trips.txt` that were not imported because of unreadable data.
    unreadable: usize,
    /// Trips that failed, by code.
    refused: BTreeMap<&'static str, u64>,
    examples: Vec<(String, String)>,
    seconds: f64,
    skipped_rows: BTreeMap<&'static str, u64>,
    changed_rows: BTreeMap<&'static str, u64>,
    rows: Vec<ExampleRow>,
    /// Every trip that was neither unchanged nor simply opened.
    trips: Vec<Outcome>,
}

impl Summary {
    pub(super) fn new(feed: &Feed, args: &GtfsArgs) -> Self {
        let totals = |tally: &Tally| {
            tally.totals.iter().map(|(reason, &count)| (reason.text(), count)).collect()
        };
        Self {
            dry_run: args.dry_run,
            found: feed.count(args.from, args.days),
            unreadable: feed.count_unreadable(args.from, args.days),
            skipped_rows: totals(&feed.report().skipped),
            changed_rows: totals(&feed.report().notes),
            rows: example_rows(feed.report()),
            ..Self::default()
        }
    }

    pub(super) fn record(&mut self, mut outcome: Outcome) {
        self.departed += u64::from(outcome.departed);
        if let Some(error) = &mut outcome.error
            && let Some(refusal) = error.refusal
        {
            error.message = refusal_text(refusal);
        }
        match outcome.status {
            Status::New => self.new += 1,
            Status::Unchanged => self.unchanged += 1,
            Status::Changed => self.changed += 1,
            Status::Vanished => self.vanished += 1,
            Status::Ignored => return,
            _ => {}
        }
        match (&outcome.error, outcome.status, outcome.applied) {
            (Some(error), ..) => {
                *self.refused.entry(error.code).or_default() += 1;
                if self.examples.len() < MAX_EXAMPLES {
                    self.examples.push((outcome.trip.clone(), error.message.clone()));
                }
            }
            (None, Status::Unchanged, _) | (None, Status::New, true) => {
                self.opened += 1;
                return;
            }
            (None, Status::Changed, true) => self.opened += 1,
            _ => {}
        }
        self.trips.push(outcome);
    }

    pub(super) fn finish(&mut self, elapsed: Duration) {
        self.seconds = elapsed.as_secs_f64();
        self.trips.sort_by(|a, b| (a.status, &a.trip).cmp(&(b.status, &b.trip)));
    }

    /// The exit code, unless the import succeeded.
    pub(super) fn exit(&self) -> Option<Exit> {
        (!self.refused.is_empty() || self.unreadable > 0).then_some(Exit::Refused)
    }

    fn counts_text(&self) -> String {
        let if_any = |count: u64, remark: &str| {
            if count == 0 { String::new() } else { format!("{count}{remark}") }
        };
        let unless_dry = |count: u64| if self.dry_run { String::new() } else { count.to_string() };
        pairs(&[
            ("dry run", if self.dry_run { "nothing was changed" } else { "" }.to_owned()),
            ("trips found", self.found.to_string()),
            ("opened", unless_dry(self.opened)),
            ("not opened", unless_dry(self.found.saturating_sub(self.opened))),
            ("new", if_any(self.new, "")),
            ("unchanged", if_any(self.unchanged, "")),
            ("changed", if_any(self.changed, "")),
            ("vanished", if_any(self.vanished, "")),
            ("unreadable", if_any(self.unreadable as u64, " in trips.txt, not imported")),
            (
                "departed",
                if_any(self.departed, " in the past; see --shift-to and --close-at-departure"),
            ),
            ("seconds", format!("{:.1}", self.seconds)),
        ])
    }

    fn trips_text(&self) -> String {
        let mut lines = Vec::new();
        for group in self.trips.chunk_by(|a, b| a.status == b.status) {
            let shown = group
                .iter()
                .enumerate()
                .filter(|(index, trip)| *index < MAX_LISTED || !trip.bookings.is_empty());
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
        let mut blocks = vec![self.counts_text(), totals, rows, self.trips_text()];
        blocks.retain(|block| !block.is_empty());
        blocks.join("\n\n")
    }
}
