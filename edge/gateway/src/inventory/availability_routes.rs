//! The route that counts the places which one seller can hold.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Path, Query};
use client_sdk::ids::TripId;
use client_sdk::{TripView, pb};
use identity::auth::Reader;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::classes::ClassAvailability;
use super::holds::legs;
use super::names::NamesId;
use super::views::Entitlement;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get_trip_availability))
}

/// The fields of a hold that decide which places it can get.
#[derive(Deserialize, IntoParams)]
pub(super) struct SellerQuery {
    /// Counts this channel's places instead of those on general sale.
    channel: Option<String>,
    /// Counts only the places that this fare class can sell.
    fare_class: Option<String>,
    /// Counts only the places that some fare class can sell to one party.
    #[serde(default)]
    cheapest_class: bool,
    /// Also counts these restricted seats, such as `accessible,companion`.
    entitlements: Option<String>,
}

impl SellerQuery {
    pub(super) fn into_wire(self) -> Result<pb::Seller> {
        let names = self.entitlements.iter().flat_map(|list| list.split_terminator(','));
        let entitlements: Vec<Entitlement> =
            serde_json::from_value(names.collect()).map_err(|_| {
                Error::invalid("entitlements", "must list accessible, companion or women_only")
            })?;
        Ok(pb::Seller {
            channel: self.channel.unwrap_or_default(),
            entitlements: Entitlement::to_wire(&entitlements),
            fare_class: self.fare_class.unwrap_or_default(),
            cheapest_class: self.cheapest_class,
            override_rules: false,
        })
    }
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct RideQuery {
    /// Index of the boarding stop.
    from_stop: Option<u16>,
    /// Index of the alighting stop.
    to_stop: Option<u16>,
    /// Lists the seats to choose from.
    #[serde(default)]
    seats: bool,
}

#[derive(Serialize, ToSchema)]
struct SellerAvailability {
    version: u64,
    names_id: Option<NamesId>,
    zones: Vec<SellerZone>,
    classes: Vec<ClassAvailability>,
    /// Empty unless requested. A quota or class can allow fewer places than are listed.
    seats: Vec<String>,
}

#[derive(Serialize, ToSchema)]
struct SellerZone {
    name: String,
    available: u32,
}

/// Count the places that a hold with a channel, class or entitlement can get
#[utoipa::path(get, path = "/api/v1/trips/{trip}/availability", security(("api_key" = ["read"])),
    params(RideQuery, SellerQuery), responses((status = 200, body = Data<SellerAvailability>)))]
async fn get_trip_availability(
    State(app): State<App>,
    _: Reader,
    Path(trip): Path<String>,
    Query(ride): Query<RideQuery>,
    Query(seller): Query<SellerQuery>,
) -> Result<Data<SellerAvailability>> {
    let id: TripId = trip.parse()?;
    let seller = seller.into_wire()?;
    let view =
        TripView { seats: ride.seats, legs: legs(ride.from_stop, ride.to_stop)?, stale: false };
    let trip = app.cluster.call(&id, |client| client.trip_for(&id, view, seller)).await?;
    let pb::Availability { zones, seats } = trip.availability.unwrap_or_default();
    let zones = zones.into_iter().map(|it| SellerZone { name: it.zone, available: it.available });
    let classes = trip.classes.iter().map(ClassAvailability::from).collect();
    let version = trip.version;
    let names_id = NamesId::from_wire(trip.names_id);
    Ok(SellerAvailability { version, names_id, zones: zones.collect(), classes, seats }.into())
}
