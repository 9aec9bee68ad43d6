//! Routes that read holds and bookings.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Path, Query};
use base::validate;
use client_sdk::ids::TripId;
use client_sdk::pb;
use futures::{StreamExt as _, stream};
use identity::auth::Reader;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::holds::wire_legs;
use super::seating::Directory;
use super::views::{Hold, non_empty};
use crate::app::{App, Routes};

const CONCURRENT_TRIP_READS: usize = 8;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_hold))
        .routes(routes!(list_holds))
        .routes(routes!(search_holds))
}

/// Read a hold or booking
#[utoipa::path(get, path = "/api/v1/trips/{trip}/holds/{hold}", security(("api_key" = ["read"])),
    responses((status = 200, body = Data<Hold>)))]
async fn get_hold(
    State(app): State<App>,
    _: Reader,
    Path((trip_id, hold)): Path<(String, String)>,
) -> Result<Data<Hold>> {
    let trip = trip_id.parse()?;
    let id = hold.parse()?;
    let hold = app.cluster.call(&trip, |client| client.get_hold(&trip, id)).await?;
    Ok(labelled(&app, vec![hold]).await.remove(0).into())
}

/// A trip that cannot be read, such as one that was just deleted, leaves its holds without labels.
async fn labelled(app: &App, holds: Vec<pb::GetHoldResponse>) -> Vec<Hold> {
    let with_seats = holds.iter().filter(|it| !it.seats.is_empty() || !it.segments.is_empty());
    let trips = BTreeSet::from_iter(with_seats.map(|hold| hold.trip_id.clone()));
    let reads = stream::iter(trips).map(|trip| read_labels(app, trip));
    let directories: BTreeMap<_, _> = reads.buffer_unordered(CONCURRENT_TRIP_READS).collect().await;
    Vec::from_iter(holds.into_iter().map(|hold| {
        let directory = directories.get(&hold.trip_id).and_then(Option::as_ref);
        Hold::from(hold).with_labels(|seats| directory?.labels(seats))
    }))
}

async fn read_labels(app: &App, trip: String) -> (String, Option<Arc<Directory>>) {
    let directory = async { Directory::for_labels(app, &trip.parse().ok()?).await.ok() }.await;
    (trip, directory)
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct HoldFilter {
    /// Only trips whose id starts with this. Applies only to the search of all trips.
    trip_prefix: Option<String>,
    buyer_id: Option<String>,
    reference: Option<String>,
    /// Comma-separated. Ended holds are retained for at most a day.
    #[param(default = "held,paying,confirmed")]
    state: Option<String>,
    /// Only displaced bookings and payments, each once.
    #[serde(default)]
    displaced: bool,
    /// With `to_stop`: only holds that overlap these legs.
    from_stop: Option<u16>,
    to_stop: Option<u16>,
    #[param(minimum = 1, maximum = 1000, default = 100)]
    limit: Option<u32>,
    page_token: Option<String>,
}

impl HoldFilter {
    fn into_wire(self) -> Result<pb::ListHoldsRequest> {
        let state =
            |word| validate::variant("state", word, pb::HoldState::as_str_name).map(i32::from);
        let states = self.state.iter().flat_map(|list| list.split(',')).map(state);
        Ok(pb::ListHoldsRequest {
            buyer_id: filter_text("buyer_id", self.buyer_id)?,
            reference: filter_text("reference", self.reference)?,
            states: states.collect::<Result<_>>()?,
            displaced: self.displaced,
            legs: wire_legs(self.from_stop, self.to_stop)?,
            page_size: validate::number("limit", self.limit.unwrap_or(100), 1..=1000)?,
            page_token: self.page_token.unwrap_or_default(),
            ..Default::default()
        })
    }
}

/// On the wire an empty filter matches every hold. A caller that looks up an order to cancel it
/// must not get other buyers' bookings because its variable was empty.
fn filter_text(field: &str, value: Option<String>) -> Result<String> {
    if value.as_deref() == Some("") {
        return Err(Error::invalid(field, "is empty; omit the parameter to list all holds"));
    }
    Ok(value.unwrap_or_default())
}

#[derive(Serialize, ToSchema)]
struct HoldPage {
    holds: Vec<Hold>,
    /// Null on the last page. An earlier page can be empty.
    next_page_token: Option<String>,
}

impl HoldPage {
    async fn new(app: &App, page: pb::ListHoldsResponse) -> Self {
        Self {
            holds: labelled(app, page.holds).await,
            next_page_token: non_empty(&page.next_page_token),
        }
    }
}

/// List a trip's holds and bookings
#[utoipa::path(get, path = "/api/v1/trips/{trip}/holds", security(("api_key" = ["read"])),
    params(HoldFilter), responses((status = 200, body = Data<HoldPage>)))]
async fn list_holds(
    State(app): State<App>,
    _: Reader,
    Path(trip_id): Path<String>,
    Query(filter): Query<HoldFilter>,
) -> Result<Data<HoldPage>> {
    let trip: TripId = trip_id.parse()?;
    let request = pb::ListHoldsRequest { trip_id, ..filter.into_wire()? };
    let page = app.cluster.call(&trip, |client| client.list_holds_page(request)).await?;
    Ok(HoldPage::new(&app, page).await.into())
}

/// Search the holds and bookings of all trips that the key reaches
#[utoipa::path(get, path = "/api/v1/holds", security(("api_key" = ["read"])),
    params(HoldFilter), responses((status = 200, body = Data<HoldPage>)))]
async fn search_holds(
    State(app): State<App>,
    Reader(key): Reader,
    Query(filter): Query<HoldFilter>,
) -> Result<Data<HoldPage>> {
    let Some(trip_prefix) = key.narrow(filter.trip_prefix.clone().unwrap_or_default()) else {
        return Ok(HoldPage { holds: Vec::new(), next_page_token: None }.into());
    };
    let request = pb::ListHoldsRequest { trip_prefix, ..filter.into_wire()? };
    let page = app.cluster.client_of(&key.tenant_id).list_holds_page(request).await?;
    Ok(HoldPage::new(&app, page).await.into())
}
