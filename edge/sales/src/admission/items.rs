//! What a buyer asks for on one trip, and what it costs.

use std::sync::Arc;

use base::error::{Code, Error, Result};
use base::store::columns::to_json;
use client_sdk::ids::{HoldId, Legs};
use client_sdk::pb;
use client_sdk::pb::pipeline_command::Command;
use gateway::inventory::holds::{self, HoldRequest};
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;

use crate::app::App;
use crate::catalog::pricing::PricedZone;
use crate::catalog::shows::{self, Show};
use crate::orders::bookings;
use crate::pricing::{Fares, Passenger, Tariff};

/// A trip or show, with named seats or a quantity in a zone.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"trip_id": "coach-101", "seats": ["1A", "1B"]}))]
pub struct ReserveRequest {
    pub trip_id: Option<String>,
    pub show_id: Option<String>,
    #[serde(default)]
    pub seats: Vec<String>,
    /// May be omitted if the show has one zone.
    pub zone: Option<String>,
    /// Defaults to the number of passengers.
    pub quantity: Option<u32>,
    /// One per ticket, in the order of `seats`. Defaults to adults.
    #[serde(default)]
    pub passengers: Vec<Passenger>,
    pub from_stop: Option<u16>,
    pub to_stop: Option<u16>,
}

/// A well-formed request with its show.
pub struct Item {
    pub show: Arc<Show>,
    pub legs: Legs,
    pub request: ReserveRequest,
}

pub struct Quote {
    /// `None` if the seats are in several zones.
    pub zone: Option<String>,
    general_admission: bool,
    pub fares: Fares,
}

impl Item {
    /// Checks what needs no call to the cluster.
    pub async fn resolve(app: &App, mut request: ReserveRequest) -> Result<Self> {
        let show = match (&request.trip_id, &request.show_id) {
            (Some(trip), None) => app.shows.published(&shows::id_of(trip)).await?,
            (None, Some(id)) => app.shows.published(id).await?,
            _ => return Err(Error::invalid("trip_id", "give either trip_id or show_id")),
        };
        let legs = show.terms.legs(holds::legs(request.from_stop, request.to_stop)?)?;
        if show.has_departed(legs.from()) {
            return Err(bookings::departed());
        }
        let passengers = request.passengers.len() as u32;
        if request.seats.is_empty() && passengers > 0 {
            request.quantity.get_or_insert(passengers);
        }
        let tickets = match (request.seats.len(), request.quantity) {
            (0, Some(quantity)) => quantity,
            (seats @ 1.., None) if request.zone.as_ref().is_none_or(String::is_empty) => {
                seats as u32
            }
            _ => {
                return Err(Error::invalid(
                    "seats",
                    "give either seats, or a quantity and its zone",
                ));
            }
        };
        if passengers > 0 && passengers != tickets {
            return Err(Error::invalid("passengers", format!("must list all {tickets} tickets")));
        }
        Ok(Self { show, legs, request })
    }

    pub async fn quote(&self, app: &App) -> Result<Quote> {
        let Self { show, legs, request } = self;
        let mut tariff = Tariff::load(app, show, *legs).await?.fares();
        let passenger = |index| request.passengers.get(index).copied().unwrap_or_default();
        let mut uniform_zone: Option<&PricedZone> = None;
        if let Some(quantity) = request.quantity {
            let zone = self.zone()?;
            uniform_zone = Some(zone);
            if request.passengers.is_empty() {
                tariff.add(zone, Passenger::Adult, quantity);
            }
            request.passengers.iter().for_each(|&passenger| tariff.add(zone, passenger, 1));
        } else {
            let seat_zones = app.shows.seat_zones(&app.cluster, show).await?;
            for (position, seat) in request.seats.iter().enumerate() {
                let index = seat_zones.get(&String::from_iter(seat.nfc()));
                let index = index.ok_or_else(|| unknown(pb::Code::UnknownSeat, "seat", seat))?;
                let zone = &show.terms.zones[*index];
                let same = position == 0 || uniform_zone.is_some_and(|it| it.name == zone.name);
                uniform_zone = same.then_some(zone);
                tariff.add(zone, passenger(position), 1);
            }
        }
        Ok(Quote {
            zone: uniform_zone.map(|zone| zone.name.clone()),
            general_admission: uniform_zone.is_some_and(|zone| zone.general_admission),
            fares: tariff.finish(),
        })
    }

    fn zone(&self) -> Result<&PricedZone> {
        match (&self.request.zone, self.show.terms.zones.as_slice()) {
            (None, [only]) => Ok(only),
            (None, _) => Err(Error::invalid("zone", "is required with a quantity")),
            (Some(name), zones) => zones
                .iter()
                .find(|zone| zone.name.nfc().eq(name.nfc()))
                .ok_or_else(|| unknown(pb::Code::UnknownZone, "zone", name)),
        }
    }

    pub fn command(&self, app: &App, user: &str, id: HoldId, quote: &Quote) -> Result<Command> {
        let (terms, ttl_ms) = (&self.show.terms, app.config.checkout.hold_ttl_ms);
        let hold = HoldRequest {
            zone: self.request.quantity.and_then(|_| quote.zone.clone()),
            seats: self.request.seats.clone(),
            quantity: self.request.quantity,
            buyer_id: Some(user.to_owned()),
            ttl_ms: ttl_ms.map(|ms| ms.clamp(terms.min_hold_ttl_ms, terms.max_hold_ttl_ms)),
            from_stop: Some(self.legs.from()),
            to_stop: Some(self.legs.to()),
            ..HoldRequest::default()
        };
        hold.into_command(&self.show.trip_id, id, quote.general_admission)
    }
}

fn unknown(code: pb::Code, what: &str, name: &str) -> Error {
    Code::from(code).error(format!("there is no {what} {name:.64}"))
}

/// A hash of what was asked for, which does not depend on the prices or the order of seats.
pub fn fingerprint(items: &[Item], quotes: &[Quote]) -> i64 {
    let parts = items.iter().zip(quotes).map(|(Item { show, legs, request }, quote)| {
        let mut seats = Vec::from_iter(&request.seats);
        seats.sort_unstable();
        let mut reduced = request.passengers.clone();
        reduced.retain(|&passenger| passenger != Passenger::Adult);
        (&show.id, seats, &quote.zone, request.quantity, legs.from(), legs.to(), reduced)
    });
    xxhash_rust::xxh3::xxh3_64(to_json(&Vec::from_iter(parts)).as_bytes()).cast_signed()
}

/// Names the trip of a journey that an error is about.
pub fn in_trip(error: Error, position: usize, trips: usize) -> Error {
    if trips > 1 { error.detail("trip", position) } else { error }
}
