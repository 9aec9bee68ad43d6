//! What a token permits.

use std::collections::{BTreeSet, HashSet};

use base::error::{Code, Error, Result};
use base::store::columns::to_json;
use base::{money, validate};
use client_sdk::ids::{Legs, TripId};
use client_sdk::pb;
use identity::auth::api_keys::ApiKey;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::prices::{PickerPrice, PickerTicketType, ZonePrices, is_same_name};
use super::updates::{Outdated, terms_outdated};
use crate::app::App;
use crate::inventory::cache::{Audience, Detail, ReadQuery, Viewer};
use crate::inventory::general_sale::Access;
use crate::inventory::names::NamesId;
use crate::inventory::seating::MAX_SELECTED_PLACES;
use crate::inventory::views::Entitlement;

const TOKEN_LIMIT_EXCEEDED: Code = Code::new("TOKEN_LIMIT_EXCEEDED", 409);
const NOT_FOR_SALE: Code = Code::new("NOT_FOR_SALE", 409);
const MAX_TRIPS: usize = 16;
const MAX_PRICES: usize = 256;
const MAX_ZONES: usize = 256;
const MAX_TICKET_TYPES: usize = 16;
/// The most names that an error lists.
const MAX_LISTED: usize = 20;

#[derive(Clone, Serialize, Deserialize, ToSchema)]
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
    currency: Option<String>,
    /// A place gets the first type that has a price in its zone, unless the buyer chooses another.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 16)]
    pub(super) ticket_types: Vec<PickerTicketType>,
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
    pub(super) trip_id: String,
    /// What the stops and zones refer to. New terms can only have the present id. It is their
    /// default, unless they have stops and an update has moved those of the trip.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) names_id: Option<NamesId>,
    /// With `to_stop`: the only legs that the token may use.
    pub(super) from_stop: Option<u16>,
    pub(super) to_stop: Option<u16>,
    #[serde(default)]
    pub(super) prices: Vec<PickerPrice>,
    /// Zones in which the token cannot hold places.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) not_for_sale: Vec<String>,
    #[serde(skip)]
    pub(super) outdated: Outdated,
    /// The zones for which a token with prices has none, by their present names.
    #[serde(skip)]
    pub(super) unpriced: Vec<String>,
}

impl Terms {
    /// Checks everything that needs no read.
    pub(super) fn validate(&self, key: &ApiKey) -> Result<()> {
        validate::number("max_places", self.max_places, 1..=MAX_SELECTED_PLACES)?;
        validate::number("ttl_ms", self.ttl_ms, 1000..=3_600_000)?;
        validate::buyer_id(&self.buyer_id)?;
        text("reference", self.reference.as_ref(), 128)?;
        text("fare_class", self.fare_class.as_ref(), 32)?;
        if self.fare_class.is_some() && self.cheapest_class {
            return Err(Error::invalid("fare_class", "cannot be combined with cheapest_class"));
        }
        if self.currency.is_some() || self.has_prices() {
            money::decimals(self.currency.as_deref().unwrap_or_default())?;
        }
        self.validate_ticket_types()?;
        if !(1..=MAX_TRIPS).contains(&self.trips.len()) {
            return Err(Error::invalid("trips", format!("must have 1 to {MAX_TRIPS} entries")));
        }
        for (index, trip) in self.trips.iter().enumerate() {
            let id = TripId::new(&trip.trip_id).map_err(Error::from);
            let id = id.map_err(|error| prefixed(&format!("trips[{index}]"), error))?;
            trip.validate(key, &self.ticket_types).map_err(|error| about(&id, error))?;
            if self.trips[..index].iter().any(|earlier| earlier.trip_id == trip.trip_id) {
                return Err(Error::invalid("trips", format!("{:?} is listed twice", trip.trip_id)));
            }
        }
        Ok(())
    }

    fn validate_ticket_types(&self) -> Result<()> {
        if self.ticket_types.len() > MAX_TICKET_TYPES {
            return Err(Error::invalid("ticket_types", format!("at most {MAX_TICKET_TYPES}")));
        }
        let mut names = HashSet::new();
        for PickerTicketType { name, label } in &self.ticket_types {
            text("ticket_types.name", Some(name), 32)?;
            text("ticket_types.label", label.as_ref(), 128)?;
            if !names.insert(name) {
                return Err(Error::invalid("ticket_types", format!("{name:?} is listed twice")));
            }
        }
        Ok(())
    }

    /// Gives each trip its present `names_id`, and reports unknown trips, stops, zones, channels
    /// and classes to the integrator, not the buyer.
    ///
    /// An entry that repeats one of the `old` terms keeps its id. Otherwise a retry or a routine
    /// renewal after an update would move the token's ride to other stops.
    pub(super) async fn bind(&mut self, app: &App, old: Option<&Self>) -> Result<()> {
        for trip in &mut self.trips {
            let id: TripId = trip.trip_id.parse()?;
            let read = app.trips.current(&id).await.map_err(|error| about(&id, error))?;
            match old.and_then(|old| old.trip(&trip.trip_id)).filter(|old| trip.repeats(old)) {
                Some(old) => trip.names_id = old.names_id,
                None => trip.bind(app, &id, &read).await?,
            }
            let classes = Names::new(&id, "class", read.classes.iter().map(|it| &it.name));
            let channels = Names::new(&id, "channel", read.channels.iter().map(|it| &it.name));
            for price in &trip.prices {
                classes.check("prices", price.class.as_deref())?;
            }
            channels.check("channel", self.channel.as_deref())?;
            classes.check("fare_class", self.fare_class.as_deref())?;
        }
        Ok(())
    }

    /// Whether a request with these terms is a retry of the one that wrote `old`.
    pub(super) fn repeats(&self, old: &Self) -> bool {
        let rest = |terms: &Self| to_json(&Self { trips: Vec::new(), ..terms.clone() });
        let mut pairs = self.trips.iter().zip(&old.trips);
        self.trips.len() == old.trips.len()
            && pairs.all(|(new, old)| new.trip_id == old.trip_id && new.repeats(old))
            && rest(self) == rest(old)
    }

    pub(super) fn is_within_reach_of(&self, key: &ApiKey) -> bool {
        self.trips.iter().all(|trip| key.require_trip(&trip.trip_id).is_ok())
    }

    /// Refuses a trip that the token is not for.
    pub(super) fn index_of(&self, trip_id: &str) -> Result<usize> {
        let other =
            || Code::FORBIDDEN.error(format!("the token is not for the trip {trip_id:.128}"));
        self.trips.iter().position(|trip| trip.trip_id == trip_id).ok_or_else(other)
    }

    /// The id of a permitted trip, and the query with the token's stops if it has any.
    pub(super) fn permit(&self, trip_id: &str, query: ReadQuery) -> Result<(TripId, ReadQuery)> {
        let trip = &self.trips[self.index_of(trip_id)?];
        if trip.outdated.ride {
            return Err(terms_outdated(trip_id, "its ride"));
        }
        let query = match (trip.ride(), query.legs()?) {
            (Some(own), Some(asked)) if own != asked => {
                let from = own.from();
                let to = own.to();
                let message = format!("on {trip_id}, the token is only for stops {from} to {to}");
                return Err(Code::FORBIDDEN.error(message));
            }
            (Some(own), _) => query.with_legs(own),
            (None, _) => query,
        };
        Ok((trip_id.parse()?, query))
    }

    pub(super) fn check_ride(&self, trip_id: &str, from_stop: u32, to_stop: u32) -> Result<()> {
        let stops = ReadQuery::of_stops(from_stop.try_into().ok(), to_stop.try_into().ok());
        self.permit(trip_id, stops).map(drop)
    }

    /// Refuses to have `requested` places besides `others`.
    pub(super) fn check_limit(&self, requested: u64, others: u32) -> Result<()> {
        let available = self.max_places.saturating_sub(others);
        if requested <= available.into() {
            return Ok(());
        }
        Err(TOKEN_LIMIT_EXCEEDED
            .error(format!("at most {} places can be selected", self.max_places))
            .detail("requested", requested)
            .detail("available", available)
            .detail("max_places", self.max_places))
    }

    pub(super) fn check_for_sale(&self, trip_id: &str, zone: &str) -> Result<()> {
        if self.is_outdated(trip_id, zone) {
            return Err(terms_outdated(trip_id, &format!("zone {zone}")).detail("zone", zone));
        }
        if self.unpriced_zones(trip_id).iter().any(|name| is_same_name(name, zone)) {
            return Err(no_price(&format!("zone {zone}")).detail("zone", zone));
        }
        match self.not_for_sale(trip_id).iter().find(|name| is_same_name(name, zone)) {
            None => Ok(()),
            Some(zone) => Err(NOT_FOR_SALE
                .error(format!("zone {zone} is not for sale"))
                .detail("zone", zone.as_str())),
        }
    }

    /// A token without any leaves the prices to its integrator.
    pub(super) fn has_prices(&self) -> bool {
        self.trips.iter().any(|trip| !trip.prices.is_empty())
    }

    pub(super) fn unpriced_zones(&self, trip_id: &str) -> &[String] {
        self.trip(trip_id).map_or(&[], |trip| &trip.unpriced)
    }

    pub(super) fn outdated_zones(&self, trip_id: &str) -> &[String] {
        self.trip(trip_id).map_or(&[], |trip| &trip.outdated.zones)
    }

    pub(super) fn is_outdated(&self, trip_id: &str, zone: &str) -> bool {
        self.outdated_zones(trip_id).iter().any(|name| is_same_name(name, zone))
    }

    pub(super) fn not_for_sale(&self, trip_id: &str) -> &[String] {
        self.trip(trip_id).map_or(&[], |trip| &trip.not_for_sale)
    }

    pub(super) fn prices<'a>(&'a self, trip_id: &str, zone: &'a str) -> ZonePrices<'a> {
        let prices = self.trip(trip_id).map(|trip| trip.prices.as_slice()).unwrap_or_default();
        ZonePrices { types: &self.ticket_types, prices, zone }
    }

    pub(super) fn currency(&self) -> Option<String> {
        self.currency.as_ref().map(|code| code.to_ascii_uppercase())
    }

    pub(super) fn trip(&self, trip_id: &str) -> Option<&PickerTrip> {
        self.trips.iter().find(|trip| trip.trip_id == trip_id)
    }

    pub(super) fn viewer(&self, trip_id: &str) -> Viewer {
        Viewer::Buyer(Access {
            channel: self.channel.clone().unwrap_or_default(),
            entitlements: Entitlement::to_wire(&self.entitlements),
            not_for_sale: [
                self.not_for_sale(trip_id),
                self.outdated_zones(trip_id),
                self.unpriced_zones(trip_id),
            ]
            .concat(),
        })
    }
}

impl PickerTrip {
    pub(super) fn ride(&self) -> Option<Legs> {
        Legs::new(self.from_stop?, self.to_stop?).ok()
    }

    /// Whether the price or the sale of a place depends on its zone.
    pub(super) fn names_zones(&self) -> bool {
        !self.not_for_sale.is_empty() || self.prices.iter().any(|price| price.zone.is_some())
    }

    /// Whether it repeats an entry that was written earlier.
    fn repeats(&self, old: &Self) -> bool {
        (self.from_stop, self.to_stop, &self.prices, &self.not_for_sale)
            == (old.from_stop, old.to_stop, &old.prices, &old.not_for_sale)
            && (self.names_id.is_none() || self.names_id == old.names_id)
    }

    /// Checks the stops and zones against the trip, and records what they refer to.
    async fn bind(&mut self, app: &App, id: &TripId, trip: &pb::GetTripResponse) -> Result<()> {
        let present = NamesId::from_wire(trip.names_id);
        NamesId::check(self.names_id, present).map_err(|error| about(id, error))?;
        let seen = std::mem::replace(&mut self.names_id, present);
        if self.from_stop.is_some() || self.to_stop.is_some() {
            let checked = NamesId::require_for_indexes(seen, trip.reuses_stop_indexes);
            checked.map_err(|error| about(id, error))?;
            let query = ReadQuery::of_stops(self.from_stop, self.to_stop);
            let read = app.trips.get(id, query, Detail::Totals, Audience::Gateway).await;
            read.map_err(|error| about(id, error))?;
        }
        let zones = Names::new(id, "zone", trip.zones.iter().map(|it| &it.zone));
        self.prices.iter().try_for_each(|price| zones.check("prices", price.zone.as_deref()))?;
        self.not_for_sale.iter().try_for_each(|zone| zones.check("not_for_sale", Some(zone)))
    }

    fn validate(&self, key: &ApiKey, types: &[PickerTicketType]) -> Result<()> {
        key.require_trip(&self.trip_id)?;
        if self.not_for_sale.len() > MAX_ZONES {
            return Err(Error::invalid("not_for_sale", format!("at most {MAX_ZONES} zones")));
        }
        self.not_for_sale.iter().try_for_each(|zone| text("not_for_sale", Some(zone), 64))?;
        if self.prices.len() > MAX_PRICES {
            return Err(Error::invalid("prices", format!("at most {MAX_PRICES} for a trip")));
        }
        let mut priced = HashSet::new();
        for PickerPrice { zone, class, ticket_type, .. } in &self.prices {
            text("zone", zone.as_ref(), 64)?;
            text("class", class.as_ref(), 32)?;
            if let Some(name) = ticket_type
                && !types.iter().any(|known| known.name == *name)
            {
                let reason = format!("the ticket type {name:.64} is not in ticket_types");
                return Err(Error::invalid("prices", reason));
            }
            if !priced.insert((zone, class, ticket_type)) {
                let [zone, class] = [zone, class].map(to_json);
                let mut reason = format!("two have the zone {zone} and the class {class}");
                reason.extend(ticket_type.iter().map(|name| format!(" for {name:?}")));
                return Err(Error::invalid("prices", reason));
            }
        }
        Ok(())
    }
}

pub(super) fn no_price(what: &str) -> Error {
    let message = format!("{what} is not for sale, because the token has no price for it");
    NOT_FOR_SALE.error(message).detail("reason", "no_price")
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

fn text(field: &str, text: Option<&String>, max_bytes: usize) -> Result<()> {
    text.map_or(Ok(()), |text| validate::cluster_text(field, text, max_bytes))
}
