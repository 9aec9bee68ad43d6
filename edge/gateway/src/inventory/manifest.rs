//! A trip's passenger list, as JSON and CSV.

use axum::extract::State;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::IntoResponse;
use base::error::Result;
use base::http::{Data, Path, Query};
use client_sdk::Client;
use client_sdk::ids::TripId;
use identity::auth::Reader;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::holds::legs;
use super::views::Hold;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get_manifest)).routes(routes!(get_manifest_csv))
}

#[derive(Deserialize, IntoParams)]
struct ManifestQuery {
    /// With `to_stop`: only bookings that overlap these legs.
    from_stop: Option<u16>,
    to_stop: Option<u16>,
}

#[derive(Serialize, ToSchema)]
struct Manifest {
    trip_id: String,
    title: String,
    /// By boarding stop, then by time of sale.
    bookings: Vec<ManifestEntry>,
}

#[derive(Serialize, ToSchema)]
struct ManifestEntry {
    #[serde(flatten)]
    booking: Hold,
    origin: String,
    destination: String,
}

impl From<client_sdk::Manifest> for Manifest {
    fn from(manifest: client_sdk::Manifest) -> Self {
        let bookings = Vec::from_iter(manifest.bookings.iter().map(|booking| {
            let [origin, destination] = manifest.stops_of(booking).map(str::to_owned);
            let booking = Hold::from(booking.clone()).with_labels(|it| manifest.seat_labels(it));
            ManifestEntry { booking, origin, destination }
        }));
        Self { bookings, trip_id: manifest.trip.trip_id, title: manifest.trip.title }
    }
}

async fn read(app: &App, trip: &TripId, query: ManifestQuery) -> Result<client_sdk::Manifest> {
    let legs = legs(query.from_stop, query.to_stop)?;
    let read = async |client: Client| client.manifest(trip, legs).await;
    app.cluster.call(trip, |client| read(client.clone())).await
}

/// List all confirmed bookings of a trip
#[utoipa::path(get, path = "/api/v1/trips/{trip}/manifest", security(("api_key" = ["read"])),
    params(ManifestQuery), responses((status = 200, body = Data<Manifest>)))]
async fn get_manifest(
    State(app): State<App>,
    _: Reader,
    Path(trip): Path<String>,
    Query(query): Query<ManifestQuery>,
) -> Result<Data<Manifest>> {
    Ok(Manifest::from(read(&app, &trip.parse()?, query).await?).into())
}

/// Download the manifest as CSV
#[utoipa::path(get, path = "/api/v1/trips/{trip}/manifest.csv", security(("api_key" = ["read"])),
    params(ManifestQuery), responses((status = 200, body = String, content_type = "text/csv")))]
async fn get_manifest_csv(
    State(app): State<App>,
    _: Reader,
    Path(trip): Path<String>,
    Query(query): Query<ManifestQuery>,
) -> Result<impl IntoResponse> {
    let manifest = read(&app, &trip.parse()?, query).await?;
    let headers = [(CONTENT_TYPE, "text/csv; charset=utf-8"), (CONTENT_DISPOSITION, "attachment")];
    Ok((headers, manifest.to_csv()))
}
