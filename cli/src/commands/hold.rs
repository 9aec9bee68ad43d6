//! `seatgrid hold`.

use std::time::Duration;

use clap::ArgGroup;
use clap::builder::NonEmptyStringValueParser;
use client_sdk::ids::{BuyerId, HoldId, Legs, TripId};
use client_sdk::{Held, Hold, HoldBest, HoldQuantity, HoldWith, new_hold_id};
use serde::Serialize;

use super::outcome::{Status, send};
use super::rules::Entitlement;
use super::stops::Ride;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{Show, unix_ms_text};
use crate::value;

#[derive(Debug, clap::Args)]
#[command(group = ArgGroup::new("what").required(true).args(["seats", "best", "quantity"]))]
pub(crate) struct Args {
    /// Trip id.
    trip: TripId,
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
    /// Restricted seats that the buyer may take.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "KIND,…")]
    entitled: Vec<Entitlement>,
    /// Sell to a latecomer, even if the trip closes at departure.
    #[arg(long)]
    after_departure: bool,
    /// Time to live. Default: the trip's default.
    #[arg(long, value_parser = value::positive_duration)]
    ttl: Option<Duration>,
    /// Leg range, such as 0..2. Default: the whole trip.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    #[command(flatten)]
    ride: Ride,
    /// Hold id, which is also the idempotency key. Default: a new id.
    #[arg(long)]
    id: Option<HoldId>,
}

/// Output of `hold`.
#[derive(Debug, Serialize)]
struct HeldView {
    trip: String,
    hold: String,
    seats: Vec<String>,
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
            status,
        }
    }
}

impl Show for HeldView {
    fn text(&self) -> String {
        self.status.after(&[
            ("hold", self.hold.clone()),
            ("seats", self.seats.join(" ")),
            ("expires", unix_ms_text(self.expires_at_ms)),
            ("fence", self.fence.to_string()),
        ])
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let client = context.client().await?;
    let id = args.id.unwrap_or_else(new_hold_id);
    let request: HoldWith = if let Some(quantity) = args.best {
        let request = HoldBest::new(&args.trip, quantity);
        let request = HoldBest {
            id,
            buyer: args.buyer,
            zone: args.zone.unwrap_or_default(),
            adjacent: args.adjacent,
            legs: args.legs,
            ttl: args.ttl,
            ..request
        };
        request.into()
    } else if let Some(quantity) = args.quantity {
        let request = HoldQuantity::new(&args.trip, args.zone.unwrap_or_default(), quantity);
        let (legs, ttl) = (args.legs, args.ttl);
        HoldQuantity { id, buyer: args.buyer, legs, ttl, ..request }.into()
    } else {
        let request = Hold::seats(&args.trip, args.seats);
        let (legs, ttl) = (args.legs, args.ttl);
        Hold { id, buyer: args.buyer, legs, ttl, ..request }.into()
    };
    let request = request
        .between(args.ride.from.unwrap_or_default(), args.ride.to.unwrap_or_default())
        .reference(args.reference.unwrap_or_default())
        .channel(args.channel.unwrap_or_default())
        .after_departure(args.after_departure)
        .entitlements(Entitlement::mask(&args.entitled));
    let (held, status) = send(&client, Some(id.into()), request).await?;
    context.print(&HeldView::new(held, status))
}
