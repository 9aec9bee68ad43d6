//! `seatgrid trip departures`.

use clap::builder::NonEmptyStringValueParser;
use client_sdk::pb;
use jiff::Timestamp;
use proto::limits::MAX_PAGE_SIZE;
use serde::Serialize;

use crate::base::failure::Failure;
use crate::base::output::{Show, optional, table, table_text};
use crate::base::value::{self, non_zero, unix_ms_text};
use crate::context::Context;
use crate::seller::options::names;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Boarding stop, by id, station or name.
    #[arg(long, value_name = "STOP", value_parser = NonEmptyStringValueParser::new())]
    from: String,
    /// Only trips that can then be left at this stop.
    #[arg(long, value_name = "STOP", value_parser = NonEmptyStringValueParser::new())]
    to: Option<String>,
    /// The earliest departure, such as 2030-01-07T09:30:00Z. Default: now.
    #[arg(long, value_name = "TIME")]
    after: Option<Timestamp>,
    /// Only departures before this time.
    #[arg(long, value_name = "TIME")]
    before: Option<Timestamp>,
    /// Only trips whose id starts with this prefix.
    #[arg(long)]
    prefix: Option<String>,
    /// Maximum number of trips to list.
    #[arg(long, default_value_t = 100)]
    limit: u32,
}

#[derive(Debug, Serialize)]
pub(super) struct DepartureView {
    pub(super) trip: String,
    title: String,
    from_stop: String,
    to_stop: String,
    legs: Option<String>,
    departure_ms: u64,
    arrival_ms: Option<u64>,
    names_id: Option<String>,
}

impl From<pb::Departure> for DepartureView {
    fn from(departure: pb::Departure) -> Self {
        Self {
            trip: departure.trip_id,
            title: departure.title,
            from_stop: departure.from_stop,
            to_stop: departure.to_stop,
            legs: departure.legs.map(value::legs_text),
            departure_ms: departure.departure_ms,
            arrival_ms: non_zero(departure.arrival_ms),
            names_id: names::id_text(departure.names_id),
        }
    }
}

pub(super) fn departures_text(departures: &[DepartureView]) -> String {
    let mut table = table(["TRIP", "FROM", "DEPARTS", "TO", "ARRIVES", "LEGS", "TITLE"]);
    for departure in departures {
        let DepartureView { trip, title, from_stop, to_stop, .. } = departure;
        let departs = unix_ms_text(departure.departure_ms);
        let arrives = optional(departure.arrival_ms.map(unix_ms_text));
        let legs = optional(departure.legs.as_ref());
        table.add_row([trip, from_stop, &departs, to_stop, &arrives, &legs, title]);
    }
    table_text(&table)
}

#[derive(Debug, Serialize)]
struct Listing {
    departures: Vec<DepartureView>,
    truncated: bool,
}

impl Show for Listing {
    fn text(&self) -> String {
        departures_text(&self.departures)
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    if args.after.zip(args.before).is_some_and(|(after, before)| before <= after) {
        return Err(Failure::usage("--before must be later than --after"));
    }
    let limit = args.limit as usize;
    let mut request = pb::ListDeparturesRequest {
        from_stop: args.from,
        to_stop: args.to.unwrap_or_default(),
        after_ms: args.after.map_or(0, value::unix_ms),
        before_ms: args.before.map_or(0, value::unix_ms),
        prefix: args.prefix.unwrap_or_default(),
        page_size: args.limit.saturating_add(1).min(MAX_PAGE_SIZE),
        page_token: String::new(),
    };
    let client = context.client().await?;
    let mut departures = Vec::new();
    while departures.len() <= limit {
        let page = client.list_departures_page(request.clone()).await?;
        departures.extend(page.departures.into_iter().map(DepartureView::from));
        if page.next_page_token.is_empty() {
            break;
        }
        request.page_token = page.next_page_token;
    }
    let truncated = departures.len() > limit;
    departures.truncate(limit);
    context.print(&Listing { departures, truncated })?;
    if truncated {
        context.output.status(&format!("showing the first {limit} departures; see --limit"));
    }
    Ok(())
}
