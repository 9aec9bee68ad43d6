//! `seatgrid trip`: open and list.

use std::path::PathBuf;

use client_sdk::OpenTrip;
use client_sdk::ids::TripId;
use client_sdk::pb::Code;
use serde::Serialize;

use crate::base::failure::Failure;
use crate::base::output::{Show, table, table_text};
use crate::context::Context;
use crate::seller::options::rules::Rules;
use crate::seller::options::stops::{Stops, backward_times};
use crate::seller::outcome::{Status, send};

#[derive(Debug, clap::Args)]
pub(crate) struct OpenArgs {
    /// Trip id: up to 128 bytes, without whitespace.
    trip: TripId,
    /// Layout file.
    #[arg(long)]
    layout: PathBuf,
    #[command(flatten)]
    columns: super::layout::Columns,
    /// Display name.
    #[arg(long, default_value = "")]
    title: String,
    #[command(flatten)]
    stops: Stops,
    #[command(flatten)]
    rules: Rules,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// Only trips whose id starts with this prefix.
    #[arg(long, default_value = "")]
    prefix: String,
    /// Maximum number of trips to list.
    #[arg(long, default_value_t = 100)]
    limit: usize,
}

#[derive(Debug, Serialize)]
struct OpenedView {
    trip: String,
    places: u32,
    legs: u32,
    shard: u32,
    #[serde(flatten)]
    status: Status,
}

impl Show for OpenedView {
    fn text(&self) -> String {
        self.status.after(&[
            ("opened", self.trip.clone()),
            ("places", self.places.to_string()),
            ("legs", self.legs.to_string()),
            ("shard", self.shard.to_string()),
        ])
    }
}

pub(crate) async fn open(context: &Context, args: OpenArgs) -> Result<(), Failure> {
    let stops = args.stops.apply_to(&[], false)?;
    let warnings = [args.stops.ambiguities(&stops), backward_times(&stops)].concat();
    warnings.iter().for_each(|warning| context.output.status(warning));
    let layout = super::layout::load(context, &args.layout, args.columns.mapping())?;
    let client = context.client().await?;
    let request = OpenTrip::from_document(&args.trip, &layout)
        .title(args.title)
        .stops(stops)
        .rules(args.rules.into());
    let (opened, status) = send(&client, None, request).await.map_err(not_opened)?;
    context.print(&OpenedView {
        trip: args.trip.to_string(),
        places: opened.places,
        legs: opened.legs,
        shard: client.shard_of(&args.trip).get(),
        status,
    })
}

fn not_opened(failure: Failure) -> Failure {
    if failure.has_code(Code::TripExists) {
        let hint = "the trip already exists with a different title, layout, stops or rules";
        return failure.hint(format!("{hint}; see `seatgrid trip show` and `trip update`"));
    }
    failure
}

#[derive(Debug, Serialize)]
struct Listing {
    trips: Vec<Listed>,
    truncated: bool,
}

#[derive(Debug, Serialize)]
struct Listed {
    trip: String,
    shard: u32,
    active: bool,
}

impl Show for Listing {
    fn text(&self) -> String {
        let mut table = table(["TRIP", "SHARD", "STATE"]);
        for trip in &self.trips {
            let state = if trip.active { "active" } else { "idle" };
            table.add_row([trip.trip.as_str(), &trip.shard.to_string(), state]);
        }
        table_text(&table)
    }
}

pub(crate) async fn list(context: &Context, args: ListArgs) -> Result<(), Failure> {
    let wanted = args.limit.saturating_add(1);
    let mut found = context.client().await?.list_trips(&args.prefix, wanted).await?;
    let truncated = found.len() > args.limit;
    found.truncate(args.limit);
    let trips = found.into_iter().map(|trip| Listed {
        trip: trip.trip_id,
        shard: trip.shard,
        active: trip.active,
    });
    context.print(&Listing { trips: trips.collect(), truncated })?;
    if truncated {
        context
            .output
            .status(&format!("showing the first {} trips; see --limit and --prefix", args.limit));
    }
    Ok(())
}
