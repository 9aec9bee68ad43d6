//! `seatgrid enquire`: the free places of a ride on many trips.

use std::time::Duration;

use client_sdk::ids::{Legs, TripId};
use client_sdk::{Enquiry, Error, pb};
use serde::Serialize;

use super::availability::Seller;
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, table, table_text};
use crate::base::value;
use crate::context::Context;
use crate::seller::options::names;
use crate::seller::options::stops::Ride;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Trip ids, at most 256.
    #[arg(required = true)]
    trips: Vec<TripId>,
    /// Count over this leg range, such as 0..2. Default: the whole trip.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    #[command(flatten)]
    ride: Ride,
    /// Also show where this many passengers can sit together.
    #[arg(long, value_name = "SIZE", value_parser = clap::value_parser!(u32).range(1..=100))]
    party: Option<u32>,
    /// Let any replica answer whose state is at most this old. Default: linearizable.
    #[arg(long, value_name = "DURATION", value_parser = value::duration)]
    max_staleness: Option<Duration>,
    #[command(flatten)]
    seller: Seller,
}

#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Results(Vec<TripResult>);

#[derive(Debug, Serialize)]
struct TripResult {
    trip: String,
    #[serde(flatten)]
    outcome: Outcome,
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Outcome {
    Answered {
        sale: &'static str,
        version: u64,
        names_id: Option<String>,
        zones: Vec<Zone>,
        classes: Vec<Class>,
    },
    Failed {
        error: ItemError,
    },
}

#[derive(Debug, Serialize)]
struct ItemError {
    code: &'static str,
    message: String,
}

#[derive(Debug, Serialize)]
struct Zone {
    zone: String,
    available: u32,
    free: u32,
    taken: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    together: Option<bool>,
}

#[derive(Debug, Serialize)]
struct Class {
    name: String,
    /// `None` for all zones.
    zone: Option<String>,
    available: u32,
}

impl From<&Result<pb::EnquiryAnswer, Error>> for Outcome {
    fn from(result: &Result<pb::EnquiryAnswer, Error>) -> Self {
        let answer = match result {
            Ok(answer) => answer,
            Err(error) => {
                let code = client_sdk::code::meaning(error.code()).name;
                return Self::Failed { error: ItemError { code, message: error.to_string() } };
            }
        };
        let zones = answer.zones.iter().map(|it| Zone {
            zone: it.zone.clone(),
            available: it.available,
            free: it.free,
            taken: it.taken,
            together: it.together,
        });
        let classes = answer.classes.iter().map(|it| Class {
            name: it.name.clone(),
            zone: Some(it.zone.clone()).filter(|zone| !zone.is_empty()),
            available: it.available,
        });
        let sale = match answer.sale() {
            pb::SaleStatus::Open => "open",
            pb::SaleStatus::NotYetOpen => "not_yet_open",
            pb::SaleStatus::Frozen => "frozen",
            pb::SaleStatus::Closed => "closed",
            pb::SaleStatus::Cancelled => "cancelled",
            pb::SaleStatus::Unspecified => "unknown",
        };
        Self::Answered {
            sale,
            version: answer.version,
            names_id: names::id_text(answer.names_id),
            zones: zones.collect(),
            classes: classes.collect(),
        }
    }
}

impl Show for Results {
    fn text(&self) -> String {
        let mut rows = table(["TRIP", "SALE", "ZONE", "AVAILABLE", "TOGETHER", "CLASSES"]);
        for TripResult { trip, outcome } in &self.0 {
            match outcome {
                Outcome::Failed { error } => {
                    rows.add_row([trip.as_str(), error.code]);
                }
                Outcome::Answered { sale, zones, classes, .. } => {
                    for zone in zones {
                        rows.add_row([
                            trip.clone(),
                            sale.replace('_', " "),
                            zone.zone.clone(),
                            zone.available.to_string(),
                            optional(zone.together.map(|it| if it { "yes" } else { "no" })),
                            classes_in(&zone.zone, classes),
                        ]);
                    }
                }
            }
        }
        table_text(&rows)
    }
}

fn classes_in(zone: &str, classes: &[Class]) -> String {
    let own = classes.iter().filter(|class| class.zone.as_deref().is_none_or(|own| own == zone));
    Vec::from_iter(own.map(|class| format!("{} {}", class.name, class.available))).join(", ")
}

/// Prints every result, and then fails like the first trip that has failed.
pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let seller = pb::Seller::from(args.seller);
    let from = args.ride.from.unwrap_or_default();
    let to = args.ride.to.unwrap_or_default();
    let items = Vec::from_iter(args.trips.iter().map(|trip| {
        let item = Enquiry::new(trip).between(&from, &to).seller(seller.clone());
        let item = item.party_size(args.party.unwrap_or(0));
        match args.legs {
            Some(legs) => item.legs(legs),
            None => item,
        }
    }));
    let max_staleness = args.max_staleness.unwrap_or_default();
    let answers = context.client().await?.enquire_stale(items, max_staleness).await?;
    let results = args.trips.iter().zip(&answers);
    let results =
        results.map(|(trip, answer)| TripResult { trip: trip.to_string(), outcome: answer.into() });
    context.print(&Results(results.collect()))?;
    answers.into_iter().find_map(Result::err).map_or(Ok(()), |error| Err(error.into()))
}
