//! The route that lists trips by stop and time.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Query};
use base::time::Time;
use base::validate;
use client_sdk::pb;
use identity::auth::Reader;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::names::NamesId;
use super::views::non_empty;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_inventory_departures))
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct DepartureFilter {
    /// The boarding stop by id, station or name.
    #[param(min_length = 1)]
    origin: String,
    /// Only trips that can then be left at this stop.
    #[param(min_length = 1)]
    destination: Option<String>,
    /// The earliest departure. Defaults to now.
    #[param(inline)]
    after: Option<Time>,
    /// Only departures before this time.
    #[param(inline)]
    before: Option<Time>,
    /// Only trips whose id starts with this.
    trip_prefix: Option<String>,
    #[param(minimum = 1, maximum = 1000, default = 100)]
    limit: Option<u32>,
    page_token: Option<String>,
}

impl DepartureFilter {
    fn into_wire(self) -> Result<pb::ListDeparturesRequest> {
        if self.origin.is_empty() {
            return Err(Error::invalid("origin", "is empty; give a stop's id, station or name"));
        }
        // On the wire it would list trips that do not go where the caller wants.
        if self.destination.as_deref() == Some("") {
            return Err(Error::invalid("destination", "is empty; omit the parameter for any stop"));
        }
        Ok(pb::ListDeparturesRequest {
            from_stop: self.origin,
            to_stop: self.destination.unwrap_or_default(),
            after_ms: Time::to_wire(self.after),
            before_ms: Time::to_wire(self.before),
            prefix: self.trip_prefix.unwrap_or_default(),
            page_size: validate::number("limit", self.limit.unwrap_or(100), 1..=1000)?,
            page_token: self.page_token.unwrap_or_default(),
        })
    }
}

/// A ride from a stop to the destination that was asked for, or else to the trip's last stop.
#[derive(Serialize, ToSchema)]
#[schema(as = InventoryDeparture)]
pub(super) struct Departure {
    trip_id: String,
    title: String,
    from_stop: u32,
    to_stop: u32,
    /// The name of `from_stop`.
    origin: String,
    /// The name of `to_stop`.
    destination: String,
    /// The expected or else planned time.
    departure: Option<Time>,
    /// Likewise. Null if unknown.
    arrival: Option<Time>,
    /// Send it as `if_names` with these stops.
    names_id: Option<NamesId>,
}

impl From<pb::Departure> for Departure {
    fn from(departure: pb::Departure) -> Self {
        let legs = departure.legs.unwrap_or_default();
        Self {
            trip_id: departure.trip_id,
            title: departure.title,
            from_stop: legs.from,
            to_stop: legs.to,
            origin: departure.from_stop,
            destination: departure.to_stop,
            departure: Time::from_wire(departure.departure_ms),
            arrival: Time::from_wire(departure.arrival_ms),
            names_id: NamesId::from_wire(departure.names_id),
        }
    }
}

#[derive(Default, Serialize, ToSchema)]
#[schema(as = InventoryDeparturePage)]
struct DeparturePage {
    /// Earliest first. Cancelled trips and stops without a time are left out.
    departures: Vec<Departure>,
    /// Null on the last page.
    next_page_token: Option<String>,
}

/// List the trips that can be boarded at a stop, by their departure there
#[utoipa::path(get, path = "/api/v1/departures", security(("api_key" = ["read"])),
    params(DepartureFilter), responses((status = 200, body = Data<DeparturePage>)))]
async fn list_inventory_departures(
    State(app): State<App>,
    Reader(key): Reader,
    Query(filter): Query<DepartureFilter>,
) -> Result<Data<DeparturePage>> {
    let request = filter.into_wire()?;
    let Some(prefix) = key.narrow(request.prefix.clone()) else {
        return Ok(DeparturePage::default().into());
    };
    let request = pb::ListDeparturesRequest { prefix, ..request };
    let page = app.cluster.client_of(&key.tenant_id).list_departures_page(request).await?;
    Ok(Data::from(DeparturePage {
        departures: page.departures.into_iter().map(Departure::from).collect(),
        next_page_token: non_empty(&page.next_page_token),
    }))
}
