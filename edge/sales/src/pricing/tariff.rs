//! The prices between two stops of one show at this moment.

use std::collections::HashMap;
use std::sync::Arc;

use base::error::Result;
use base::time::Time;
use client_sdk::ids::Legs;
use client_sdk::pb;
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use metrics::counter;

use super::facts::{NO_DEPARTURE_MINUTES, Ticket};
use super::fares::{Fare, Fares, Passenger};
use super::rule_set::Compiled;
use crate::app::App;
use crate::catalog::pricing::PricedZone;
use crate::catalog::shows::Show;

pub struct Tariff {
    rules: Arc<Compiled>,
    legs: u16,
    /// The facts that all tickets share. Empty if there are no rules.
    shared: Ticket,
    /// By zone. Empty unless a rule reads the occupancy.
    seats_left: Vec<(String, u32)>,
}

impl Tariff {
    /// Reads the trip, through the public cache, only if a rule needs its occupancy.
    pub async fn load(app: &App, show: &Show, legs: Legs) -> Result<Self> {
        let rules = app.pricing.rules.get(&show.tenant_id).await?;
        if !rules.reads_occupancy {
            return Ok(Self::new(app, rules, show, legs, None));
        }
        let query = ReadQuery::of_legs(legs);
        let read = app.trips.get(&show.trip_id, query, Detail::Totals, Audience::Public);
        let read = Box::pin(read).await?;
        Ok(Self::new(app, rules, show, legs, Some(&read.trip)))
    }

    /// For a caller that has read the trip's totals for these legs.
    pub async fn with_read(
        app: &App,
        show: &Show,
        legs: Legs,
        trip: &pb::GetTripResponse,
    ) -> Result<Self> {
        let rules = app.pricing.rules.get(&show.tenant_id).await?;
        let trip = rules.reads_occupancy.then_some(trip);
        Ok(Self::new(app, rules, show, legs, trip))
    }

    fn new(
        app: &App,
        rules: Arc<Compiled>,
        show: &Show,
        legs: Legs,
        trip: Option<&pb::GetTripResponse>,
    ) -> Self {
        let mut shared =
            if rules.is_empty() { Ticket::default() } else { timetable_facts(app, show, legs) };
        shared.occupancy_percent = trip.and_then(|trip| trip.totals).map_or(0, occupancy_percent);
        let zones = trip.into_iter().flat_map(|trip| &trip.zones);
        let seats_left =
            zones.map(|zone| (zone.zone.clone(), zone.totals.unwrap_or_default().free));
        Self { rules, legs: legs.count(), shared, seats_left: seats_left.collect() }
    }

    /// Of one ticket, in minor units.
    pub fn price(&self, zone: &PricedZone, passenger: Passenger) -> i64 {
        let base_price = zone.price(self.legs);
        if self.rules.is_empty() {
            return base_price;
        }
        let seats_left = self.seats_left.iter().find(|(name, _)| *name == zone.name);
        let ticket = Ticket {
            base_price,
            zone: zone.name.clone(),
            passenger,
            seats_left: seats_left.map_or(0, |(_, free)| (*free).into()),
            ..self.shared.clone()
        };
        self.rules.price(ticket, |_, effect| {
            if effect.is_err() {
                counter!("rule_failures_total", "kind" => "pricing").increment(1);
            }
        })
    }

    pub fn fares<'a>(self) -> FareList<'a> {
        FareList { tariff: self, prices: HashMap::new(), fares: Vec::new() }
    }
}

/// Collects a booking's fares. The rules run once per zone and passenger type.
pub struct FareList<'a> {
    tariff: Tariff,
    prices: HashMap<(&'a str, Passenger), i64>,
    fares: Vec<Fare>,
}

impl<'a> FareList<'a> {
    pub fn add(&mut self, zone: &'a PricedZone, passenger: Passenger, quantity: u32) {
        if let Some(last) = self.fares.last_mut()
            && (&last.zone, last.passenger) == (&zone.name, passenger)
        {
            last.quantity += quantity;
            return;
        }
        let known = self.prices.entry((zone.name.as_str(), passenger));
        let price = *known.or_insert_with(|| self.tariff.price(zone, passenger));
        self.fares.push(Fare { passenger, zone: zone.name.clone(), quantity, price });
    }

    pub fn finish(self) -> Fares {
        Fares(self.fares)
    }
}

fn timetable_facts(app: &App, show: &Show, legs: Legs) -> Ticket {
    let terms = &show.terms;
    let name = |stop: u16| terms.stops.get(usize::from(stop)).map(|stop| stop.name.clone());
    let origin = name(legs.from()).unwrap_or_default();
    let (departure, zone) =
        (terms.boarding_ends(legs.from()), show.time_zone(&origin, &app.config));
    let local = departure.map(|at| zone.to_datetime(at.timestamp()));
    Ticket {
        currency: terms.currency.clone(),
        legs: legs.count().into(),
        origin,
        destination: name(legs.to()).unwrap_or_default(),
        minutes_to_departure: minutes_until(departure),
        weekday: local.map_or(0, |at| at.weekday().to_monday_one_offset().into()),
        hour: local.map_or(0, |at| at.hour().into()),
        ..Ticket::default()
    }
}

pub fn minutes_until(departure: Option<Time>) -> i64 {
    departure.map_or(NO_DEPARTURE_MINUTES, |at| (at.0 - Time::now().0).max(0) / 60_000)
}

/// Blocked places count neither as taken nor as capacity.
fn occupancy_percent(totals: pb::Totals) -> i64 {
    let taken = i64::from(totals.held) + i64::from(totals.paying) + i64::from(totals.sold);
    (100 * taken).checked_div(taken + i64::from(totals.free)).unwrap_or(100)
}
