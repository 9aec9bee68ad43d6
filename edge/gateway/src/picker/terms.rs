//! What a token permits.

use base::error::{Code, Error, Result};
use base::{money, validate};
use client_sdk::ids::TripId;
use identity::auth::api_keys::ApiKey;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::app::App;
use crate::inventory::cache::{Audience, Detail, ReadQuery, Viewer};
use crate::inventory::general_sale::Access;
use crate::inventory::views::Entitlement;

const MAX_TRIPS: usize = 16;
const MAX_PLACES: u32 = 100;
const MAX_PRICES: usize = 256;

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
        validate::number("max_places", self.max_places, 1..=MAX_PLACES)?;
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
            key.require_trip(&trip.trip_id)?;
            if self.trips[..index].iter().any(|earlier| earlier.trip_id == trip.trip_id) {
                return Err(Error::invalid("trips", format!("{:?} is listed twice", trip.trip_id)));
            }
            if trip.prices.len() > MAX_PRICES {
                return Err(Error::invalid("prices", format!("at most {MAX_PRICES} for a trip")));
            }
            trip.prices.iter().try_for_each(|price| text("class", price.class.as_ref(), 32))?;
        }
        Ok(())
    }

    /// Reports unknown trips, stops, zones, channels and classes to the integrator, not the buyer.
    pub(super) async fn check_trips(&self, app: &App) -> Result<()> {
        for trip in &self.trips {
            let id: TripId = trip.trip_id.parse()?;
            let query = ReadQuery::of_stops(trip.from_stop, trip.to_stop);
            let read = app.trips.get(&id, query, Detail::Totals, Audience::Gateway).await?;
            let (read, zones) = (&read.trip, trip.prices.iter().flat_map(|price| &price.zone));
            let unknown = |field: &str, noun: &str, name: Option<&String>| match name {
                Some(name) => Err(Error::invalid(field, format!("{id} has no {noun} {name:?}"))),
                None => Ok(()),
            };
            let mut zones = zones.filter(|name| read.zones.iter().all(|it| it.zone != **name));
            unknown("prices", "zone", zones.next())?;
            let is_new = |name: &&String| read.channels.iter().all(|it| it.name != **name);
            unknown("channel", "channel", self.channel.as_ref().filter(is_new))?;
            let is_new = |name: &&String| read.classes.iter().all(|it| it.name != **name);
            unknown("fare_class", "class", self.fare_class.as_ref().filter(is_new))?;
        }
        Ok(())
    }

    pub(super) fn is_within_reach_of(&self, key: &ApiKey) -> bool {
        self.trips.iter().all(|trip| key.require_trip(&trip.trip_id).is_ok())
    }

    /// The id of a permitted trip, and the query with the token's stops if it has any.
    pub(super) fn permit(&self, trip_id: &str, query: ReadQuery) -> Result<(TripId, ReadQuery)> {
        let trip = self.trips.iter().find(|trip| trip.trip_id == trip_id);
        let trip = trip.ok_or_else(|| Code::FORBIDDEN.error("the token is not for this trip"))?;
        let own = ReadQuery::of_stops(trip.from_stop, trip.to_stop);
        let query = match (own.legs()?, query.legs()?) {
            (Some(own), Some(asked)) if own != asked => {
                return Err(Code::FORBIDDEN.error("the token is not for these stops"));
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
