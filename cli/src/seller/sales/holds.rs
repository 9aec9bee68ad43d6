//! `seatgrid lookup` and `holds`.

use std::collections::{BTreeMap, BTreeSet};

use clap::builder::NonEmptyStringValueParser;
use client_sdk::Client;
use client_sdk::ids::{HoldId, Legs, TripId};
use client_sdk::pb::{self, HoldState};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proto::limits::MAX_PAGE_SIZE;
use serde::Serialize;

use super::hold_view::HoldView;
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, table, table_text};
use crate::base::places::stops_for_names;
use crate::base::value;
use crate::context::Context;

/// Trips whose stops are read at once.
const CONCURRENT_READS: usize = 16;

#[derive(Debug, clap::Args)]
pub(crate) struct LookupArgs {
    /// Trip id.
    trip: TripId,
    /// Hold or booking id.
    hold: HoldId,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// Trip id. Default: search all trips.
    trip: Option<TripId>,
    /// Only trips whose id starts with this prefix.
    #[arg(long, conflicts_with = "trip")]
    prefix: Option<String>,
    /// Only this buyer.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    buyer: Option<String>,
    /// Only this order number.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    reference: Option<String>,
    /// Only these states. Default: held, paying and confirmed. Ended holds are listed for at most
    /// a day.
    #[arg(long, value_enum, value_delimiter = ',')]
    state: Vec<State>,
    /// Only holds that overlap this leg range, such as 0..2.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    /// Only bookings that lack a place for the rest of their ride, each once.
    #[arg(long)]
    displaced: bool,
    /// Maximum number of holds to list.
    #[arg(long, default_value_t = 100)]
    limit: u32,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum State {
    Held = HoldState::Held as isize,
    Paying = HoldState::Paying as isize,
    Confirmed = HoldState::Confirmed as isize,
    Released = HoldState::Released as isize,
    Expired = HoldState::Expired as isize,
    Cancelled = HoldState::Cancelled as isize,
}

pub(crate) async fn lookup(context: &Context, args: LookupArgs) -> Result<(), Failure> {
    let client = context.client().await?;
    let found = client.get_hold(&args.trip, args.hold).await?;
    if found.segments.is_empty() && found.ride.is_none() {
        return context.print(&HoldView::from(found));
    }
    context.print(&HoldView::with_stops(found, &stops_for_names(&client, &args.trip).await))
}

#[derive(Debug, Serialize)]
struct Listing {
    holds: Vec<HoldView>,
    truncated: bool,
}

impl Show for Listing {
    fn text(&self) -> String {
        holds_text(&self.holds)
    }
}

pub(crate) fn holds_text(holds: &[HoldView]) -> String {
    let mut table =
        table(["TRIP", "HOLD", "STATE", "PLACES", "LEGS", "BUYER", "REFERENCE", "CLASS", "NOTE"]);
    for view in holds {
        let HoldView { trip, hold, state, buyer, reference, fare_class, .. } = view;
        let places = view.places();
        let legs = view.legs();
        let note = view.note();
        table.add_row([trip, hold, state, &places, &legs, buyer, reference, fare_class, &note]);
    }
    table_text(&table)
}

/// Names the stops of the bookings whose places differ from what was sold.
async fn views(client: &Client, holds: Vec<pb::GetHoldResponse>) -> Vec<HoldView> {
    let with_ride = holds.iter().filter(|hold| hold.ride.is_some());
    let trips = BTreeSet::from_iter(with_ride.filter_map(|hold| TripId::new(&hold.trip_id).ok()));
    let reads = stream::iter(trips)
        .map(|trip| async move { (trip.to_string(), stops_for_names(client, &trip).await) });
    let stops: BTreeMap<_, _> = reads.buffer_unordered(CONCURRENT_READS).collect().await;
    let view = |hold: pb::GetHoldResponse| match stops.get(&hold.trip_id) {
        Some(stops) if hold.ride.is_some() => HoldView::with_stops(hold, stops),
        _ => HoldView::from(hold),
    };
    holds.into_iter().map(view).collect()
}

pub(crate) async fn list(context: &Context, args: ListArgs) -> Result<(), Failure> {
    let limit = args.limit as usize;
    let wanted = args.limit.saturating_add(1);
    let request = pb::ListHoldsRequest {
        trip_id: optional(args.trip),
        trip_prefix: args.prefix.unwrap_or_default(),
        buyer_id: args.buyer.unwrap_or_default(),
        reference: args.reference.unwrap_or_default(),
        states: args.state.iter().map(|&state| state as i32).collect(),
        legs: args.legs.map(|legs| pb::Legs { from: legs.from().into(), to: legs.to().into() }),
        displaced: args.displaced,
        page_size: wanted.min(MAX_PAGE_SIZE),
        ..Default::default()
    };
    let client = context.client().await?;
    let mut holds: Vec<_> = client.list_holds(request).take(wanted as usize).try_collect().await?;
    let truncated = holds.len() > limit;
    holds.truncate(limit);
    context.print(&Listing { holds: views(&client, holds).await, truncated })?;
    if truncated {
        context.output.status(&format!("showing the first {limit} holds; see --limit"));
    }
    Ok(())
}
