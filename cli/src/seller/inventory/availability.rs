//! `seatgrid trip availability`: the places that one seller can hold.

use clap::builder::NonEmptyStringValueParser;
use client_sdk::ids::{Legs, TripId};
use client_sdk::{TripView, pb};
use serde::Serialize;

use super::class::{CountedClass, classes_text};
use crate::base::failure::Failure;
use crate::base::output::{Show, pairs, table, table_text};
use crate::base::value;
use crate::context::Context;
use crate::seller::options::rules::Entitlement;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Trip id.
    trip: TripId,
    /// Count over this leg range, such as 0..2. Default: the whole trip.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    /// Also list the seats to choose from.
    #[arg(long)]
    seats: bool,
    #[command(flatten)]
    seller: Seller,
}

/// The options of a hold that decide which places it can get.
#[derive(Debug, clap::Args)]
pub(crate) struct Seller {
    /// Count the places of this channel instead of those on general sale.
    #[arg(long)]
    channel: Option<String>,
    /// Count only the places that this fare class can sell.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    class: Option<String>,
    /// Count only the places that some fare class can sell to one party.
    #[arg(long, conflicts_with = "class")]
    cheapest: bool,
    /// Also count these restricted seats.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "KIND,…")]
    entitled: Vec<Entitlement>,
}

impl From<Seller> for pb::Seller {
    fn from(seller: Seller) -> Self {
        Self {
            channel: seller.channel.unwrap_or_default(),
            entitlements: Entitlement::mask(&seller.entitled),
            fare_class: seller.class.unwrap_or_default(),
            cheapest_class: seller.cheapest,
            override_rules: false,
        }
    }
}

#[derive(Debug, Serialize)]
struct Availability {
    zones: Vec<Zone>,
    classes: Vec<CountedClass>,
    #[serde(skip_serializing_if = "Option::is_none")]
    seats: Option<Vec<String>>,
}

#[derive(Debug, Serialize)]
struct Zone {
    zone: String,
    available: u32,
}

impl Show for Availability {
    fn text(&self) -> String {
        let mut zones = table(["ZONE", "AVAILABLE"]);
        for Zone { zone, available } in &self.zones {
            zones.add_row([zone, &available.to_string()]);
        }
        let mut parts = vec![table_text(&zones)];
        parts.extend((!self.classes.is_empty()).then(|| classes_text(&self.classes)));
        if let Some(seats) = &self.seats {
            let list = if seats.is_empty() { "none".to_owned() } else { seats.join(" ") };
            parts.push(pairs(&[("seats", list)]));
        }
        parts.join("\n\n")
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let view = TripView { seats: args.seats, legs: args.legs, stale: false };
    let trip = context.client().await?.trip_for(&args.trip, view, args.seller.into()).await?;
    let pb::Availability { zones, seats } = trip.availability.unwrap_or_default();
    context.print(&Availability {
        zones: zones
            .into_iter()
            .map(|it| Zone { zone: it.zone, available: it.available })
            .collect(),
        classes: trip.classes.into_iter().map(CountedClass::from).collect(),
        seats: args.seats.then_some(seats),
    })
}
