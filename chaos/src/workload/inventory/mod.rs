//! The sale of fare classes, bundles, seasons, exchanges, units and split seats, on trips of its own.

mod bundler;
mod coordinator;
mod exchanger;
mod operator;
mod passenger;
mod short_season;
mod swaps;

use std::time::Duration;

use actors::ids::{BuyerId, Legs, TripId};
use actors::seat_map::{
    Adjacent, Attributes, CommandBody, Conditions, Hold, HoldBest, HoldOptions, HoldQuantity,
    Reply, Seats, Span, ZoneRef,
};
use tokio::task::JoinSet;

use super::call::Client;
use crate::oracle::Called;
use crate::trips::{LEGS, PRICED_PREFIX, STANDING};
use bundler::Bundler;

pub(crate) use coordinator::{BundleRequest, Coordinator};

/// The trips numbered below this are the dates of a season.
const DATES: u64 = 3;

/// A trip with one row, on which a whole ride often needs split seats.
const SHUTTLE: u64 = DATES;

/// The rows of a date's largest vehicle.
const ROWS: u64 = 4;

/// Cheapest first. The first is independent and for all zones; the others are nested.
const CLASSES: [&str; 3] = ["promo", "saver", "flex"];

const CHANNEL: &str = "agent";

const PASSENGERS: usize = 3;

const BUNDLERS: usize = 3;

const EXCHANGERS: usize = 2;

/// The longest pause between two visits.
const MAX_PAUSE_MS: u64 = 500;

/// Opens the trips, and works on them while `open` returns true.
pub(crate) async fn run(client: Client, open: impl Fn() -> bool + Clone + Send + Sync + 'static) {
    let mut operator = Caller(client);
    if !operator.open_trips(&open).await {
        return;
    }
    let mut tasks = JoinSet::new();
    for _ in 0..PASSENGERS {
        tasks.spawn(Caller(operator.0.fork()).travel_while(open.clone()));
    }
    for _ in 0..BUNDLERS {
        tasks.spawn(Bundler::new(Caller(operator.0.fork())).visit_while(open.clone()));
    }
    tasks.spawn(Bundler::new(Caller(operator.0.fork())).run_short_seasons(open.clone()));
    for _ in 0..EXCHANGERS {
        tasks.spawn(Bundler::new(Caller(operator.0.fork())).exchange_while(open.clone()));
    }
    tasks.spawn(Caller(operator.0.fork()).back_up_while(open.clone()));
    let oracle = operator.0.world().oracle.clone();
    tasks.spawn(operator.manage_while(open));
    while let Some(result) = tasks.join_next().await {
        if let Err(error) = result {
            oracle.stuck(&format!("a client failed: {error}"));
        }
    }
}

fn trip(number: u64) -> TripId {
    TripId::new(&format!("{PRICED_PREFIX}{number}")).expect("a short word is a trip id")
}

fn legs(from: u16, to: u16) -> Span {
    Span::Legs(Legs::new(from, to).expect("from is smaller than to"))
}

/// Names the stops of a ride. The operator changes the stops, so legs alone would be refused.
fn named_stops(ride: Span) -> Conditions {
    let mut stops = Conditions::default();
    if let Span::Legs(legs) = ride {
        stops.from_stop = format!("stop {}", legs.from());
        stops.to_stop = format!("stop {}", legs.to());
    }
    stops
}

/// The named stops of a hold; empty for any other command.
fn stops_of(body: &CommandBody) -> Conditions {
    match body.base() {
        CommandBody::Hold(Hold { legs, .. })
        | CommandBody::HoldBest(HoldBest { legs, .. })
        | CommandBody::HoldQuantity(HoldQuantity { legs, .. }) => named_stops(*legs),
        _ => Conditions::default(),
    }
}

/// A request for any `quantity` seats.
pub(crate) fn best(buyer: BuyerId, quantity: u32, legs: Span, ttl_ms: u64) -> HoldBest {
    HoldBest {
        buyer,
        quantity,
        zone: None,
        required: Attributes::NONE,
        wanted: Attributes::NONE,
        avoided: Attributes::NONE,
        adjacent: Adjacent::Preferred,
        legs,
        ttl_ms,
    }
}

/// Makes random requests. The invariants check their outcomes.
struct Caller(Client);

impl Caller {
    /// A hold of a random kind, without options.
    fn hold(&mut self, ttl_ms: u64) -> CommandBody {
        let buyer = self.buyer();
        let legs = self.ride();
        match self.below(6) {
            0 => {
                let zone = ZoneRef::Number(STANDING);
                let quantity = 1 + self.below(3) as u32;
                CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms })
            }
            1 | 2 => {
                let seats = Seats::Names(self.seats().into_iter().map(Into::into).collect());
                CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms })
            }
            _ => {
                let quantity = [1, 1, 1, 2, 4][self.below(5) as usize];
                CommandBody::HoldBest(best(buyer, quantity, legs, ttl_ms))
            }
        }
    }

    /// Options that name a class or ask for the cheapest in `per_mille` of all cases.
    fn options(&mut self, per_mille: u64) -> HoldOptions {
        let mut options = HoldOptions::default();
        if self.0.rng().per_mille(per_mille) {
            match CLASSES.get(self.below(CLASSES.len() as u64 + 1) as usize) {
                Some(class) => options.fare_class = (*class).to_owned(),
                None => options.cheapest_class = true,
            }
        }
        if self.below(20) == 0 {
            options.channel = CHANNEL.to_owned();
        }
        options
    }

    /// One seat of a date, or sometimes a whole row.
    fn seats(&mut self) -> Vec<String> {
        let row = 1 + self.below(ROWS);
        let only = self.below(5);
        let letters = (0..).zip('A'..='D').filter(|(index, _)| only == *index || only == 4);
        letters.map(|(_, letter)| format!("{row}{letter}")).collect()
    }

    fn ride(&mut self) -> Span {
        let from = self.below(LEGS.into());
        let to = self.0.rng().between(from + 1, LEGS.into());
        if self.below(3) == 0 { Span::Whole } else { legs(from as u16, to as u16) }
    }

    fn date(&mut self) -> TripId {
        trip(self.below(DATES))
    }

    fn buyer(&mut self) -> BuyerId {
        BuyerId::new(&format!("guest-{}", self.below(8))).expect("a short word is a buyer id")
    }

    fn below(&mut self, end: u64) -> u64 {
        self.0.rng().below(end)
    }

    async fn pause(&mut self, longest_ms: u64) {
        tokio::time::sleep(Duration::from_millis(self.below(longest_ms))).await;
    }

    /// The reply if the call succeeded.
    async fn call(&mut self, trip: &TripId, body: impl Into<CommandBody>) -> Option<Reply> {
        let body: CommandBody = body.into();
        let stops = stops_of(&body);
        let body = body.with_conditions(stops).expect("only a hold has stops");
        match self.0.call(trip, body).await {
            Called::Decided(outcome) => outcome.ok(),
            Called::Unknown | Called::Unavailable => None,
        }
    }
}
