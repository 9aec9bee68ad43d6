//! What a token permits.

use std::collections::{BTreeSet, HashSet};

use base::error::{Code, Error, Result};
use base::store::columns::to_json;
use base::{money, validate};
use client_sdk::ids::TripId;
use identity::auth::api_keys::ApiKey;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::app::App;
use crate::inventory::cache::{Audience, Detail, ReadQuery, Viewer};
use crate::inventory::general_sale::Access;
use crate::inventory::seating::MAX_SELECTED_PLACES;
use crate::inventory::views::Entitlement;

const MAX_TRIPS: usize = 16;
const MAX_PRICES: usize = 256;
/// The most names that an error lists.
const MAX_LISTED: usize = 20;

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PickerTerms)]
pub(super) struct Terms {
    #[schema(min_items = 1, max_items = 16)]
    pub(super) trips: Vec<PickerTrip>,
    /// Held, paying and confirmed places, on all trips together.
    #[schema(minimum = 1, maximum = 100)]
    pub(super) max_places: u32,
    pub(super) buyer_id: String,
    #[serde(default = "default_ttl_ms")]
    #[schema(minimum = 1000, maximum = 3_600_000, default = 900_000)]
    pub(super) ttl_ms: u32,
    /// Of the prices.
    pub(super) currency: Option<String>,
    /// This and the remaining fields are given to every hold.
    pub(super) reference: Option<String>,
    pub(super) channel: Option<String>,
    #[serde(default)]
    pub(super) entitlements: Vec<Entitlement>,
    pub(super) fare_class: Option<String>,
    #[serde(default)]
    pub(super) cheapest_class: bool,
}

fn default_ttl_ms() -> u32 {
    900_000
}

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PickerTrip {
    trip_id: String,
    /// With `to_stop`: the only legs that the token may use.
    from_stop: Option<u16>,
    to_stop: Option<u16>,
    /// For display only.
    #[serde(default)]
    prices: Vec<PickerPrice>,
}

/// A place costs `amount` plus `per_leg` for each leg.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PickerPrice {
    /// Absent for all other zones.
    zone: Option<String>,
    /// Absent for all other fare classes.
    class: Option<String>,
    amount: u32,
    #[serde(default)]
    per_leg: u32,
}

impl Terms {
    /// Checks everything that needs no read.
    pub(super) fn validate(&self, key: &ApiKey) -> Result<()> {
        validate::number("max_places", self.max_places, 1..=MAX_SELECTED_PLACES)?;
        validate::number("ttl_ms", self.ttl_ms, 1000..=3_600_000)?;
        text("buyer_id", Some(&self.buyer_id), 64)?;
        text("reference", self.reference.as_ref(), 128)?;
        text("fare_class", self.fare_class.as_ref(), 32)?;
        if self.fare_class.is_some() && self.cheapest_class {
            return Err(Error::invalid("fare_class", "cannot be combined with cheapest_class"));
        }
        if self.currency.is_some() || self.trips.iter().any(|trip| !trip.prices.is_empty()) {
            money::decimals(self.currency.as_deref().unwrap_or_default())?;
        }
        if !(1..=MAX_TRIPS).contains(&self.trips.len()) {
            return Err(Error::invalid("trips", format!("must have 1 to {MAX_TRIPS} entries")));
        }
        for (index, trip) in self.trips.iter().enumerate() {
            let id = TripId::new(&trip.trip_id).map_err(Error::from);
            let id = id.map_err(|error| prefixed(&format!("trips[{index}]"), error))?;
            trip.validate(key).map_err(|error| about(&id, error))?;
            if self.trips[..index].iter().any(|earlier| earlier.trip_id == trip.trip_id) {
                return Err(Error::invalid("trips", format!("{:?} is listed twice", trip.trip_id)));
            }
        }
        Ok(())
    }

    /// Reports unknown trips, stops, zones, channels and classes to the integrator, not the buyer.
    pub(super) async fn check_trips(&self, app: &App) -> Result<()> {
        for trip in &self.trips {
            let id: TripId = trip.trip_id.parse()?;
            let query = ReadQuery::of_stops(trip.from_stop, trip.to_stop);
            let read = app.trips.get(&id, query, Detail::Totals, Audience::Gateway).await;
            let read = read.map_err(|error| about(&id, error))?;
            let zones = Names::new(&id, "zone", read.trip.zones.iter().map(|it| &it.zone));
            let classes = Names::new(&id, "class", read.trip.classes.iter().map(|it| &it.name));
            let channels = Names::new(&id, "channel", read.trip.channels.iter().map(|it| &it.name));
            for price in &trip.prices {
                zones.check("prices", price.zone.as_deref())?;
                classes.check("prices", price.class.as_deref())?;
            }
            channels.check("channel", self.channel.as_deref())?;
            classes.check("fare_class", self.fare_class.as_deref())?;
        }
        Ok(())
    }

    pub(super) fn is_within_reach_of(&self, key: &ApiKey) -> bool {
        self.trips.iter().all(|trip| key.require_trip(&trip.trip_id).is_ok())
    }

    /// The id of a permitted trip, and the query with the token's stops if it has any.
    pub(super) fn permit(&self, trip_id: &str, query: ReadQuery) -> Result<(TripId, ReadQuery)> {
        let trip = self.trips.iter().find(|trip| trip.trip_id == trip_id);
        let other =
            || Code::FORBIDDEN.error(format!("the token is not for the trip {trip_id:.128}"));
        let trip = trip.ok_or_else(other)?;
        let own = ReadQuery::of_stops(trip.from_stop, trip.to_stop);
        let query = match (own.legs()?, query.legs()?) {
            (Some(own), Some(asked)) if own != asked => {
                let (from, to) = (own.from(), own.to());
                let message = format!("on {trip_id}, the token is only for stops {from} to {to}");
                return Err(Code::FORBIDDEN.error(message));
            }
            (Some(own), _) => query.with_legs(own),
            (None, _) => query,
        };
        Ok((trip_id.parse()?, query))
    }

    pub(super) fn viewer(&self) -> Viewer {
        Viewer::Buyer(Access {
            channel: self.channel.clone().unwrap_or_default(),
            entitlements: Entitlement::to_wire(&self.entitlements),
        })
    }
}

impl PickerTrip {
    fn validate(&self, key: &ApiKey) -> Result<()> {
        key.require_trip(&self.trip_id)?;
        if self.prices.len() > MAX_PRICES {
            return Err(Error::invalid("prices", format!("at most {MAX_PRICES} for a trip")));
        }
        let mut priced = HashSet::new();
        for PickerPrice { zone, class, .. } in &self.prices {
            text("zone", zone.as_ref(), 64)?;
            text("class", class.as_ref(), 32)?;
            if !priced.insert((zone, class)) {
                let [zone, class] = [zone, class].map(to_json);
                let reason = format!("two have the zone {zone} and the class {class}");
                return Err(Error::invalid("prices", reason));
            }
        }
        Ok(())
    }
}

/// The names of a trip's zones, channels or classes.
struct Names<'a> {
    trip: &'a TripId,
    noun: &'static str,
    known: BTreeSet<&'a str>,
}

impl<'a> Names<'a> {
    fn new(trip: &'a TripId, noun: &'static str, known: impl Iterator<Item = &'a String>) -> Self {
        Self { trip, noun, known: known.map(String::as_str).collect() }
    }

    fn check(&self, field: &str, name: Option<&str>) -> Result<()> {
        let Some(name) = name.filter(|name| !self.known.contains(*name)) else { return Ok(()) };
        let listed = self.known.iter().take(MAX_LISTED).map(|name| format!("{name:?}"));
        let listed = Vec::from_iter(listed).join(", ");
        let known = match self.known.len() {
            0 => "none".to_owned(),
            1..=MAX_LISTED => listed,
            count => format!("{listed} and {} more", count - MAX_LISTED),
        };
        let reason = format!("{} has no {} {name:?}; it has {known}", self.trip, self.noun);
        Err(Error::invalid(field, reason).detail("trip_id", self.trip.as_str()))
    }
}

/// Says which of a token's trips an error is about.
fn about(trip: &TripId, error: Error) -> Error {
    prefixed(trip.as_str(), error).detail("trip_id", trip.as_str())
}

fn prefixed(prefix: &str, mut error: Error) -> Error {
    error.message = format!("{prefix}: {}", error.message);
    error
}

/// The cluster limits these by their bytes.
fn text(field: &str, text: Option<&String>, max_bytes: usize) -> Result<()> {
    match text {
        Some(text) if !(1..=max_bytes).contains(&text.len()) || text.contains(char::is_control) => {
            let reason = format!("must be 1 to {max_bytes} bytes without control characters");
            Err(Error::invalid(field, reason))
        }
        _ => Ok(()),
    }
}
