//! `seatgrid hold`.

use std::time::Duration;

use clap::ArgGroup;
use clap::builder::NonEmptyStringValueParser;
use client_sdk::ids::{BuyerId, HoldId, Legs, TripId};
use client_sdk::pb::Code;
use client_sdk::{Client, Held, Hold, HoldBest, HoldQuantity, HoldWith, TripView, new_hold_id};
use serde::Serialize;

use crate::base::failure::Failure;
use crate::base::output::Show;
use crate::base::places::named_changes;
use crate::base::value;
use crate::base::value::unix_ms_text;
use crate::context::Context;
use crate::seller::inventory::class::Fare;
use crate::seller::options::names::Names;
use crate::seller::options::rules::Entitlement;
use crate::seller::options::stops::Ride;
use crate::seller::outcome::{Status, send_checked};

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Trip id.
    trip: TripId,
    #[command(flatten)]
    wanted: Wanted,
    /// With --best, allow seat changes if no seats are free for the whole ride.
    #[arg(long, requires = "best", conflicts_with_all = ["seats", "quantity"])]
    split: bool,
    /// Leg range, such as 0..2. Default: the whole trip.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    #[command(flatten)]
    ride: Ride,
    /// Hold id, which is also the idempotency key. Default: a new id.
    #[arg(long)]
    id: Option<HoldId>,
    /// Store a refusal under --id, so that an earlier attempt with that id cannot succeed later.
    #[arg(long, requires = "id")]
    final_refusal: bool,
}

/// The places and options of a hold, a bundle or a season ticket.
#[derive(Clone, Debug, clap::Args)]
#[command(group = ArgGroup::new("what").required(true).args(["seats", "best", "quantity"]))]
pub(crate) struct Wanted {
    /// Seat names. Either all are held or none.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    seats: Vec<String>,
    /// Hold the N best available seats.
    #[arg(long, value_name = "N")]
    best: Option<u32>,
    /// Hold N places in a general-admission zone.
    #[arg(long, value_name = "N", requires = "zone")]
    quantity: Option<u32>,
    /// Zone for --best or --quantity.
    #[arg(long, conflicts_with = "seats")]
    zone: Option<String>,
    /// With --best, require adjacent seats.
    #[arg(long, requires = "best")]
    adjacent: bool,
    /// Buyer id.
    #[arg(long, default_value = "")]
    buyer: BuyerId,
    /// Your order number, shown by `lookup`.
    #[arg(long)]
    reference: Option<String>,
    /// Sell from the allocation of this channel.
    #[arg(long)]
    channel: Option<String>,
    #[command(flatten)]
    fare: Fare,
    /// Skip the selection rules, and the limit and sale window of --class.
    #[arg(long)]
    override_rules: bool,
    /// Restricted seats that the buyer may take.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "KIND,…")]
    entitled: Vec<Entitlement>,
    /// Sell to a latecomer, even if the trip closes at departure.
    #[arg(long)]
    after_departure: bool,
    /// Time to live. Default: the trip's default.
    #[arg(long, value_parser = value::lifetime)]
    ttl: Option<Duration>,
    #[command(flatten)]
    names: Names,
}

impl Wanted {
    /// Keeps the options, but asks for these seats.
    pub(crate) fn with_seats(self, seats: Vec<String>) -> Self {
        Self { seats, best: None, quantity: None, ..self }
    }

    pub(crate) fn into_hold(self, trip: &TripId, legs: Option<Legs>) -> HoldWith {
        let zone = self.zone.unwrap_or_default();
        let adjacent = self.adjacent;
        let ttl = self.ttl;
        let hold: HoldWith = if let Some(quantity) = self.best {
            HoldBest { zone, adjacent, legs, ttl, ..HoldBest::new(trip, quantity) }.into()
        } else if let Some(quantity) = self.quantity {
            HoldQuantity { legs, ttl, ..HoldQuantity::new(trip, zone, quantity) }.into()
        } else {
            Hold { legs, ttl, ..Hold::seats(trip, self.seats) }.into()
        };
        hold.buyer(self.buyer)
            .reference(self.reference.unwrap_or_default())
            .channel(self.channel.unwrap_or_default())
            .fare_class(self.fare.class.unwrap_or_default())
            .cheapest_class(self.fare.cheapest)
            .override_rules(self.override_rules)
            .after_departure(self.after_departure)
            .if_names(self.names.id())
            .entitlements(Entitlement::mask(&self.entitled))
    }
}

/// Output of `hold`.
#[derive(Debug, Serialize)]
struct HeldView {
    trip: String,
    hold: String,
    seats: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    changes: Vec<String>,
    fence: u64,
    expires_at_ms: u64,
    shard: u32,
    position: u64,
    #[serde(flatten)]
    status: Status,
}

impl HeldView {
    fn new(held: Held, status: Status) -> Self {
        Self {
            trip: held.trip.to_string(),
            hold: held.hold.to_string(),
            fence: held.fence.get(),
            expires_at_ms: held.expires_at.as_unix_ms(),
            shard: held.position.shard.get(),
            position: held.position.log.packed(),
            seats: held.seats,
            changes: Vec::new(),
            status,
        }
    }
}

impl Show for HeldView {
    fn text(&self) -> String {
        self.status.after(&[
            ("hold", self.hold.clone()),
            ("seats", self.seats.join(" ")),
            ("changes", self.changes.join("; ")),
            ("expires", unix_ms_text(self.expires_at_ms)),
            ("fence", self.fence.to_string()),
        ])
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let client = context.client().await?;
    let id = args.id.unwrap_or_else(new_hold_id);
    let could_split = args.wanted.best.is_some() && !args.split;
    let request = args.wanted.into_hold(&args.trip, args.legs).id(id).split_seats(args.split);
    let request =
        request.between(args.ride.from.unwrap_or_default(), args.ride.to.unwrap_or_default());
    let request = request.final_refusal(args.final_refusal);
    let outcome = match send_checked(&client, Some(id.into()), request).await {
        Err(failure) if could_split => {
            return Err(suggest_split(&client, &args.trip, args.legs, failure).await);
        }
        outcome => outcome?,
    };
    let changes = named_changes(&client, &args.trip, outcome.segments()).await;
    let status = Status::of(&outcome);
    context.print(&HeldView { changes, ..HeldView::new(outcome.value, status) })
}

/// Adds a hint if no seats are free for the whole of a ride that can have several legs.
async fn suggest_split(
    client: &Client,
    trip: &TripId,
    legs: Option<Legs>,
    failure: Failure,
) -> Failure {
    let lacks_seats =
        failure.has_code(Code::InsufficientStock) || failure.has_code(Code::NotAdjacent);
    if lacks_seats
        && legs.is_none_or(|legs| legs.count() > 1)
        && client.trip(trip, TripView::default()).await.is_ok_and(|trip| trip.stops.len() > 2)
    {
        return failure
            .prepend_hint("if each leg has free seats, --split allows seat changes".into());
    }
    failure
}
