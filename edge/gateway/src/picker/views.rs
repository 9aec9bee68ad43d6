//! A cart as JSON, for the browser and for the integrator's server.

use std::collections::BTreeMap;

use base::time::Time;
use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

use super::cart::Cart;
use super::credential::Claims;
use super::places::{CartHold, Place};
use super::prices::PickerTicketType;
use super::terms::PickerTrip;
use crate::inventory::names::NamesId;
use crate::inventory::views::{Hold, Places, non_empty, state_word};

#[derive(Serialize, ToSchema)]
pub(super) struct PickerCart {
    /// Grows whenever the places, or their labels, stops, ticket types or prices change.
    version: u32,
    state: PickerCartState,
    /// The version that checkout has frozen. The cluster can still expire or move its holds.
    checkout_version: Option<u32>,
    currency: Option<String>,
    /// In minor units. Null if a place has no price.
    total: Option<u64>,
    /// What to charge: the `total` without confirmed places.
    due: Option<u64>,
    places: Vec<PickerCartPlace>,
    /// What cannot be sold after an update until the token has new terms. Absent if nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    outdated: Vec<PickerOutdated>,
}

#[derive(Serialize, ToSchema)]
struct PickerOutdated {
    trip_id: String,
    /// The present id, for the new terms.
    names_id: Option<NamesId>,
    /// The trip no longer makes the token's ride.
    ride: bool,
    /// Zones for which the terms give no certain price.
    zones: Vec<String>,
    /// The ids of the places that have lost their price.
    places: Vec<String>,
}

impl PickerOutdated {
    fn of_trip(cart: &Cart, trip: &PickerTrip) -> Option<Self> {
        let places = cart.places().filter(|it| it.outdated && it.trip_id == trip.trip_id);
        let places = Vec::from_iter(places.map(|place| place.id.clone()));
        let ride = trip.outdated.ride;
        let zones = trip.outdated.zones.clone();
        let trip_id = trip.trip_id.clone();
        let names_id = trip.names_id;
        let is_outdated = ride || !zones.is_empty() || !places.is_empty();
        is_outdated.then_some(Self { trip_id, names_id, ride, zones, places })
    }
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum PickerCartState {
    Open,
    Checkout,
}

#[derive(Serialize, ToSchema)]
struct PickerCartPlace {
    #[serde(flatten)]
    place: Place,
    /// The names of `from_stop` and `to_stop`.
    origin: Option<String>,
    destination: Option<String>,
    hold_id: String,
    /// `held`, `paying` or `confirmed`. The token can change only the first.
    state: String,
    expires_at: Option<Time>,
}

impl PickerCart {
    pub(super) fn new(cart: &Cart) -> Self {
        let places = cart.holds.iter().flat_map(|hold| {
            hold.places.iter().map(|place| PickerCartPlace {
                place: place.clone(),
                origin: hold.stops[0].clone(),
                destination: hold.stops[1].clone(),
                hold_id: hold.id.clone(),
                state: state_word(hold.hold.state()).unwrap_or_default(),
                expires_at: expires_at(&hold.hold),
            })
        });
        let trips = cart.token.terms.trips.iter();
        let checkout_version = cart.token.row.checkout_version;
        Self {
            version: cart.version(),
            state: checkout_version.map_or(PickerCartState::Open, |_| PickerCartState::Checkout),
            checkout_version,
            currency: cart.token.terms.currency(),
            total: cart.places().map(|place| place.price).sum(),
            due: cart.due(),
            places: places.collect(),
            outdated: trips.filter_map(|trip| PickerOutdated::of_trip(cart, trip)).collect(),
        }
    }
}

fn expires_at(hold: &pb::GetHoldResponse) -> Option<Time> {
    Time::from_wire(hold.expires_at_ms).filter(|_| hold.state() != pb::HoldState::Confirmed)
}

#[derive(Serialize, ToSchema)]
pub(super) struct PickerSession {
    expires_at: Time,
    max_places: u32,
    /// The places of all `holds`.
    places: u32,
    currency: Option<String>,
    /// Every hold gets this class, or with `cheapest_class` the cheapest that has its places.
    fare_class: Option<String>,
    cheapest_class: bool,
    ticket_types: Vec<PickerTicketType>,
    trips: Vec<PickerTrip>,
    holds: Vec<PickerHold>,
    cart: PickerCart,
}

#[derive(Serialize, ToSchema)]
struct PickerHold {
    trip_id: String,
    hold_id: String,
    /// `held`, `paying` or `confirmed`. The token can change only the first.
    state: String,
    #[serde(flatten)]
    places: Places,
    /// The `seats` as buyers see them. Absent if they have no labels.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    /// For seats that the cluster chose: whether they are adjacent, or at one table.
    #[serde(skip_serializing_if = "Option::is_none")]
    together: Option<bool>,
    fare_class: Option<String>,
    expires_at: Option<Time>,
}

impl PickerSession {
    pub(super) fn new(cart: &Cart, claims: Claims) -> Self {
        let view = |CartHold { id, hold, chosen, directory, .. }: &CartHold| PickerHold {
            trip_id: hold.trip_id.clone(),
            hold_id: id.clone(),
            state: state_word(hold.state()).unwrap_or_default(),
            places: Places::new(hold.seats.clone(), &hold.zone, hold.quantity, hold.legs),
            seat_labels: directory.labels(&hold.seats),
            together: chosen.then(|| directory.are_together(&hold.seats)),
            fare_class: non_empty(&hold.fare_class),
            expires_at: expires_at(hold),
        };
        let terms = &cart.token.terms;
        Self {
            expires_at: claims.expires_at(&cart.token),
            max_places: terms.max_places,
            places: cart.size(),
            currency: terms.currency(),
            fare_class: terms.fare_class.clone(),
            cheapest_class: terms.cheapest_class,
            ticket_types: terms.ticket_types.clone(),
            trips: terms.trips.clone(),
            holds: cart.holds.iter().map(view).collect(),
            cart: PickerCart::new(cart),
        }
    }
}

#[derive(Serialize, ToSchema)]
pub(super) struct PickerToken {
    id: String,
    buyer_id: String,
    expires_at: Time,
    max_places: u32,
    /// The places of all `holds`.
    places: u32,
    /// Held, paying and confirmed.
    holds: Vec<PickerTokenHold>,
    cart: PickerCart,
}

#[derive(Serialize, ToSchema)]
struct PickerTokenHold {
    #[serde(flatten)]
    hold: Hold,
    places_by_zone: BTreeMap<String, u32>,
}

impl PickerToken {
    pub(super) fn new(cart: &Cart) -> Self {
        let view = |CartHold { hold, places, directory, .. }: &CartHold| {
            let mut places_by_zone = BTreeMap::new();
            for place in places {
                *places_by_zone.entry(place.zone.clone()).or_default() += 1;
            }
            let hold = Hold::from(hold.clone()).with_labels(|seats| directory.labels(seats));
            PickerTokenHold { hold, places_by_zone }
        };
        let terms = &cart.token.terms;
        let row = &cart.token.row;
        Self {
            id: row.id.clone(),
            buyer_id: terms.buyer_id.clone(),
            expires_at: row.expires_at,
            max_places: terms.max_places,
            places: cart.size(),
            holds: cart.holds.iter().map(view).collect(),
            cart: PickerCart::new(cart),
        }
    }
}
