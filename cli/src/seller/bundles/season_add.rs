//! `seatgrid season add`: adds a date to a season and its tickets.

use client_sdk::ids::TripId;
use client_sdk::pb;
use serde::Serialize;

use crate::base::failure::{Exit, Failure};
use crate::base::output::{Output, Show, table, table_text};
use crate::changes::metadata_change::{Change, Wait};
use crate::context::Context;
use crate::seller::sales::hold_view::HoldView;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Season name.
    name: TripId,
    /// The new date: a trip with the seats, labels and zones of the season.
    trip: TripId,
    #[command(flatten)]
    wait: Wait,
}

#[derive(Debug, Serialize)]
struct Report {
    season: String,
    trip: String,
    served: u32,
    unserved: Vec<Unserved>,
}

#[derive(Debug, Serialize)]
struct Unserved {
    /// The ticket's part on another date.
    part: HoldView,
    code: &'static str,
    message: String,
}

impl Show for Report {
    fn text(&self) -> String {
        let Self { season, trip, served, unserved } = self;
        let summary =
            format!("season {season} has trip {trip}; {served} ticket(s) have places on it");
        if unserved.is_empty() {
            return summary;
        }
        let mut table = table(["BUNDLE", "BUYER", "REFERENCE", "PLACES", "REASON"]);
        for Unserved { part, message, .. } in unserved {
            table.add_row([&part.hold, &part.buyer, &part.reference, &part.places(), message]);
        }
        let next = "remove the causes and run this command again, or sell them other places";
        let table = table_text(&table);
        let count = unserved.len();
        format!("{table}\n\n{summary}\n{count} ticket(s) could not be served: {next}")
    }
}

pub(crate) async fn run(context: &Context, Args { name, trip, wait }: Args) -> Result<(), Failure> {
    let client = context.client().await?;
    let added = client.add_season_trip(name.as_str(), &trip).await?;
    let unserved = |ticket: pb::UnservedTicket| Unserved {
        code: ticket.code().as_str_name().trim_start_matches("CODE_"),
        part: ticket.part.unwrap_or_default().into(),
        message: ticket.message,
    };
    let report = Report {
        season: name.to_string(),
        trip: trip.to_string(),
        served: added.served,
        unserved: added.unserved.into_iter().map(unserved).collect(),
    };
    // A node that lacks the date would sell tickets without it.
    let change = Change::SeasonTrip { name: name.as_str(), trip: &trip };
    let confirmed = change.confirm(context, &client, &wait).await;
    if confirmed.is_ok() || context.output == Output::Table {
        context.print(&report)?;
    }
    confirmed.map_err(|failure| failure.with_field("unserved", &report.unserved))?;
    if report.unserved.is_empty() { Ok(()) } else { Err(Failure::silent(Exit::Failed)) }
}
