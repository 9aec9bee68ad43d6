//! The report of what an import keeps off sale, with the commands that settle it.

use std::collections::HashSet;

use gtfs::sync::{Cause, Closed, Outcome};
use serde::Serialize;

use super::notes::MAX_LISTED;
use crate::base::escape;
use crate::base::output::Show;

#[derive(Debug, Default, Serialize)]
#[serde(transparent)]
pub(super) struct ClosedTrips(Vec<Entry>);

#[derive(Debug, Serialize)]
struct Entry {
    trip: String,
    #[serde(flatten)]
    closed: Closed,
    /// The ways to settle it.
    settle: Vec<String>,
}

impl ClosedTrips {
    /// Takes the closures out of an outcome, whose error must already name the options.
    pub(super) fn record(&mut self, outcome: &mut Outcome) {
        for closed in std::mem::take(&mut outcome.closed) {
            let settle = ways_to_settle(&closed, outcome);
            self.0.push(Entry { trip: outcome.trip.clone(), closed, settle });
        }
    }

    pub(super) fn sort(&mut self) {
        self.0.sort_by(|a, b| (a.closed.cause, &a.trip).cmp(&(b.closed.cause, &b.trip)));
    }

    /// The number of trips with a closure.
    pub(super) fn trips(&self) -> usize {
        self.0.iter().map(|it| &it.trip).collect::<HashSet<_>>().len()
    }
}

fn ways_to_settle(closed: &Closed, outcome: &Outcome) -> Vec<String> {
    let cause = closed.cause;
    let trip = shell_word(&outcome.trip);
    let resume = format!("seatgrid sale resume {trip} --owner {}", cause.owner());
    match cause {
        Cause::Duplicate => {
            let remove = if closed.stops.is_empty() {
                format!("seatgrid trip cancel {trip}")
            } else {
                format!("seatgrid trip update {trip} --stops STOPS, without the shared legs")
            };
            vec![format!("if they are one vehicle: {remove}"), format!("if they are two: {resume}")]
        }
        Cause::Guess => vec![
            "correct the feed, and repeat the import with --sync".into(),
            format!("if the trip is right as it is: {resume}"),
        ],
        Cause::Vehicle => {
            let swap = "repeat the import with --sync --swap-vehicles";
            let swap = match outcome.other_layout {
                Some(_) => swap.to_owned(),
                None => format!("give it its layout with a rule of the fleet, and {swap}"),
            };
            vec![swap, format!("if its seats are right: {resume}")]
        }
        _ => {
            let options = match &outcome.error {
                Some(error) => &error.message,
                None => "it needs a feed that has the trip, or consent",
            };
            vec![format!("repeat the import with --sync and the same options: {options}")]
        }
    }
}

/// A trip id comes from the feed, so a pasted command must not run any part of it.
fn shell_word(text: &str) -> String {
    let is_plain = |it: char| it.is_alphanumeric() || "@._:/%+=,-".contains(it);
    if text.chars().all(is_plain) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

impl Show for ClosedTrips {
    fn text(&self) -> String {
        let mut lines = Vec::new();
        for group in self.0.chunk_by(|a, b| a.closed.cause == b.closed.cause) {
            for Entry { trip, closed, settle } in group.iter().take(MAX_LISTED) {
                let rides = match &closed.stops[..] {
                    [] => String::new(),
                    stops => format!(" from and to {}", stops.join(", ")),
                };
                lines.push(escape::inline(&format!("{trip}: off sale{rides}: {}", closed.reason)));
                lines.extend(settle.iter().map(|way| format!("  {}", escape::inline(way))));
            }
            if group.len() > MAX_LISTED {
                lines.push(format!("and {} more; `-o json` lists all", group.len() - MAX_LISTED));
            }
            let cause = group[0].closed.cause;
            if group.len() > 1 && cause != Cause::Pending {
                lines.push(format!("--sync --sell-anyway {} sells all of these", cause.name()));
            }
        }
        lines.join("\n")
    }
}
