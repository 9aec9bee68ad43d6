//! `seatgrid trip rebook`: moves the passengers of a trip to other trips.

use std::time::{Duration, Instant};

use bytes::Bytes;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::{Client, Error, pb};
use serde::Serialize;

use super::departures::{DepartureView, departures_text};
use super::rebook_report::Report;
use crate::base::failure::Failure;
use crate::base::output::{Show, progress};
use crate::context::Context;

/// The pause before another call for bookings that were changing.
const RETRY_PAUSE: Duration = Duration::from_millis(250);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Id of the trip whose passengers move.
    trip: TripId,
    /// Up to 16 trips to move them to. Without it, suggests the next departures.
    #[arg(long, value_delimiter = ',', value_name = "TRIP,…")]
    to: Vec<TripId>,
    /// Move every booking whose ride is not over. Default: only the displaced ones.
    #[arg(long)]
    all: bool,
    /// Move only these bookings, whether or not they are displaced.
    #[arg(long, value_delimiter = ',', value_name = "HOLD,…", conflicts_with = "all")]
    only: Vec<HoldId>,
    /// Print the plan, and change nothing. The trips stay on sale, so the places can differ later.
    #[arg(long)]
    dry_run: bool,
}

impl Args {
    fn request(&self) -> pb::RebookRequest {
        pb::RebookRequest {
            trip_id: self.trip.to_string(),
            to_trip_ids: self.to.iter().map(TripId::to_string).collect(),
            all: self.all,
            dry_run: self.dry_run,
            hold_ids: self.only.iter().map(|id| Bytes::copy_from_slice(id.as_bytes())).collect(),
        }
    }

    /// This command, for the given trips.
    fn command_line(&self, targets: &[&str]) -> String {
        let mut line = format!("seatgrid trip rebook {} --to {}", self.trip, targets.join(","));
        if self.all {
            line += " --all";
        }
        if !self.only.is_empty() {
            line += " --only ";
            line += &Vec::from_iter(self.only.iter().map(HoldId::to_string)).join(",");
        }
        line + " --dry-run"
    }
}

#[derive(Debug, Serialize)]
struct Suggestions {
    suggestions: Vec<DepartureView>,
    /// Plans the rebooking onto these trips. `None` if there are none.
    command: Option<String>,
}

impl Show for Suggestions {
    fn text(&self) -> String {
        let Some(command) = &self.command else {
            return "no booking needs a new trip, or no later trip serves their rides".to_owned();
        };
        let table = departures_text(&self.suggestions);
        format!("{table}\n\nNothing was changed. To see who would go where:\n  {command}")
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let client = context.client().await?;
    if args.to.is_empty() {
        return suggest(context, &client, &args).await;
    }
    let mut report = Report::new(args.dry_run);
    let bar = progress(0, "{spinner} {elapsed}  {msg}");
    bar.set_message(if args.dry_run { "planning" } else { "rebooking" });
    let show_progress = |report: &Report| {
        let moved = report.moved();
        let remaining = report.remaining();
        bar.set_message(format!("moved {moved} booking(s), {remaining} more to look at"));
    };
    let result = rebook(context, &client, &args, &mut report, show_progress).await;
    bar.finish_and_clear();
    // Those who have moved must be told, also if a later call has failed.
    if result.is_ok() || report.moved() > 0 {
        context.print(&report)?;
    }
    result.map_err(explain)?;
    let looks_only_at_displaced = !args.all && args.only.is_empty();
    if report.is_empty() && looks_only_at_displaced {
        context.output.status("no booking is displaced; --all also moves those that have places");
    } else if args.dry_run {
        context.output.status("nothing was changed; run it without --dry-run to move them");
    }
    report.exit().map_or(Ok(()), |exit| Err(Failure::silent(exit)))
}

/// Calls until all bookings were looked at, or none has moved for the time of `--timeout`.
async fn rebook(
    context: &Context,
    client: &Client,
    args: &Args,
    report: &mut Report,
    show_progress: impl Fn(&Report),
) -> Result<(), Error> {
    let mut advanced_at = Instant::now();
    loop {
        let moved_before = report.moved();
        report.add(client.rebook(args.request()).await?);
        if args.dry_run {
            return Ok(());
        }
        show_progress(report);
        let has_advanced = report.moved() > moved_before;
        if has_advanced {
            advanced_at = Instant::now();
        }
        if has_advanced && report.remaining() > 0 {
            continue;
        }
        if !report.has_passing_failure() || advanced_at.elapsed() >= context.timeout {
            return Ok(());
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

fn explain(error: Error) -> Failure {
    let is_answer = matches!(error, Error::Refused(_) | Error::Invalid(_));
    let failure = Failure::from(error);
    if is_answer {
        return failure;
    }
    failure.hint("run the command again; each booking has moved completely or not at all")
}

async fn suggest(context: &Context, client: &Client, args: &Args) -> Result<(), Failure> {
    let response = client.rebook(args.request()).await?;
    let suggestions = Vec::from_iter(response.suggestions.into_iter().map(DepartureView::from));
    let targets = Vec::from_iter(suggestions.iter().map(|departure| departure.trip.as_str()));
    let command = (!targets.is_empty()).then(|| args.command_line(&targets));
    context.print(&Suggestions { suggestions, command })
}
