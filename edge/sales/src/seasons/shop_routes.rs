//! Routes for buyers. A season ticket is paid and returned through the routes for bookings.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::response::Response;
use base::cache::Cache;
use base::error::Result;
use base::http::{Data, Json, Page, Paging, Path, Query};
use base::time::Time;
use client_sdk::pb;
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::{Season, SeasonView, is_for_sale, names_id};
use crate::admission::items::{Item, ReserveRequest, in_trip};
use crate::admission::reserve_routes::Buyer;
use crate::app::{App, Routes};
use crate::catalog::names::{self, NamesId};
use crate::catalog::sale_state;
use crate::catalog::shows::Show;
use crate::journeys::routes::{JourneyView, respond};

const AVAILABILITY_TTL: Duration = Duration::from_secs(1);
const MAX_CACHED_SEASONS: u64 = 100;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_season_tickets))
        .routes(routes!(get_season_ticket))
        .routes(routes!(get_season_availability))
        .routes(routes!(reserve_season))
}

#[derive(Serialize, ToSchema)]
struct SeasonListing {
    id: String,
    title: String,
}

/// List the seasons that are on sale, those that end first at the top
#[utoipa::path(get, path = "/api/v1/season-tickets", params(Paging),
    responses((status = 200, body = Page<SeasonListing>)))]
async fn list_season_tickets(
    State(app): State<App>,
    Query(paging): Query<Paging>,
) -> Result<Page<SeasonListing>> {
    let source = "seasons WHERE listed_until > $1";
    let now = Time::now();
    let mut page: Page<Season> =
        paging.select(&app.store, source, "listed_until, id", |it| it.bind(&now)).await?;
    let mut listings = Vec::new();
    for season in std::mem::take(&mut page.data) {
        let remaining = season.remaining(&app).await?;
        if !remaining.is_empty() && season.pause(&remaining).is_none() {
            listings.push(SeasonListing { id: season.id.clone(), title: season.title.clone() });
        }
    }
    Ok(page.with(listings))
}

/// Read a season with its remaining dates and their price
#[utoipa::path(get, path = "/api/v1/season-tickets/{id}",
    responses((status = 200, body = Data<SeasonView>)))]
async fn get_season_ticket(
    State(app): State<App>,
    Path(id): Path<String>,
) -> Result<Data<SeasonView>> {
    Ok(Season::get(&app.store, &id).await?.view(&app).await?.into())
}

/// The places that are free on all remaining dates.
#[derive(Clone, Serialize, ToSchema)]
struct SeasonAvailability {
    zones: Vec<SeasonZone>,
    /// In the order of the layout.
    free_seats: Vec<String>,
}

#[derive(Clone, Serialize, ToSchema)]
struct SeasonZone {
    zone: String,
    available: u32,
}

/// Each load reads every trip of a season.
pub(crate) struct AvailabilityCache(Cache<SeasonAvailability>);

impl Default for AvailabilityCache {
    fn default() -> Self {
        Self(Cache::new(MAX_CACHED_SEASONS, Some(AVAILABILITY_TTL)))
    }
}

/// Read the places that are free on all remaining dates of a season
#[utoipa::path(get, path = "/api/v1/season-tickets/{id}/availability",
    responses((status = 200, body = Data<SeasonAvailability>)))]
async fn get_season_availability(
    State(app): State<App>,
    Path(id): Path<String>,
) -> Result<Data<SeasonAvailability>> {
    Ok(app.seasons.0.get_or_load(&id, read_availability(&app, &id)).await?.into())
}

#[base::boxed]
async fn read_availability(app: &App, id: &str) -> Result<SeasonAvailability> {
    let season = Season::get(&app.store, id).await?;
    let remaining = season.on_sale(app).await?;
    let trips = Vec::from_iter(remaining.iter().map(|(_, show)| show.trip_id.clone()));
    if trips.is_empty() {
        return Err(sale_state::departed());
    }
    let request = pb::GetSeasonRequest {
        name: season.name(),
        trip_ids: trips.iter().map(ToString::to_string).collect(),
        seats: true,
        ..Default::default()
    };
    let read = season.call(app, &trips, |client| client.get_season(request.clone())).await?;
    let zones = read.zones.into_iter().filter(|it| is_for_sale(&remaining, &it.zone));
    let zones = zones.map(|it| SeasonZone { zone: it.zone, available: it.free }).collect();
    let mut free_seats = read.free_seats;
    for (_, show) in remaining.iter().filter(|(_, show)| !show.terms.off_sale.is_empty()) {
        let indexes = app.shows.seat_zones(&app.cluster, show).await?;
        free_seats.retain(|seat| {
            let index = indexes.get(&String::from_iter(seat.nfc()));
            index.is_some_and(|&index| !show.terms.zone_at(index).is_off_sale)
        });
    }
    Ok(SeasonAvailability { zones, free_seats })
}

/// Named seats, or a quantity in a zone.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SeasonTicketRequest {
    #[serde(default)]
    seats: Vec<String>,
    /// May be omitted if the season has one zone.
    zone: Option<String>,
    quantity: Option<u32>,
    /// The `names_id` of the season that the seats or the zone were chosen from.
    if_names: Option<NamesId>,
}

impl SeasonTicketRequest {
    fn for_date(&self, show: &Show) -> ReserveRequest {
        ReserveRequest {
            show_id: Some(show.id.clone()),
            seats: self.seats.clone(),
            zone: self.zone.clone(),
            quantity: self.quantity,
            if_names: self.if_names.and(show.terms.names_id),
            ..ReserveRequest::default()
        }
    }
}

/// Reserve the same places on all remaining dates of a season, as one order
#[utoipa::path(post, path = "/api/v1/season-tickets/{id}/reserve", security(("token" = [])),
    params(("Queue-Token" = Option<String>, Header, description = "The waiting room's pass")),
    responses((status = 201, body = Data<JourneyView>), (status = 303, description = "Queue")))]
async fn reserve_season(
    State(app): State<App>,
    buyer: Buyer,
    Path(id): Path<String>,
    Json(body): Json<SeasonTicketRequest>,
) -> Response {
    try_reserve(&app, &buyer, &id, body).await.unwrap_or_else(|error| buyer.reject(error))
}

#[base::boxed]
async fn try_reserve(
    app: &App,
    buyer: &Buyer,
    id: &str,
    body: SeasonTicketRequest,
) -> Result<Response> {
    let season = Season::get(&app.store, id).await?;
    let dates = season.remaining(app).await?;
    let requests = Vec::from_iter(dates.iter().map(|(_, show)| body.for_date(show)));
    let (outcome, _) = buyer.order(app, &requests, || resolve(app, &season, &body)).await?;
    respond(app, outcome).await
}

#[base::boxed]
async fn resolve(app: &App, season: &Arc<Season>, body: &SeasonTicketRequest) -> Result<Vec<Item>> {
    if body.if_names.is_some() {
        ensure_names(app, season, body.if_names).await?;
    }
    let dates = season.on_sale(app).await?;
    if dates.is_empty() {
        return Err(sale_state::departed());
    }
    NamesId::check(body.if_names, names_id(&dates))?;
    let mut items = Vec::new();
    let mut singles = Vec::new();
    for (_, show) in &dates {
        let item = Item::new(show.clone(), body.for_date(show))?;
        let alone = item.quote(app, false).await;
        singles.push(alone.map_err(|error| in_trip(error, items.len(), dates.len()))?.fares);
        items.push(item);
    }
    for (item, date) in items.iter_mut().zip(season.share(&app.config, &dates, singles)?) {
        item.season = Some(date);
    }
    Ok(items)
}

/// The page may be newer than this process's copies of the shows.
async fn ensure_names(app: &App, season: &Season, seen: Option<NamesId>) -> Result<()> {
    let dates = season.remaining(app).await?;
    if dates.is_empty() || names_id(&dates) == seen {
        return Ok(());
    }
    for (_, show) in &dates {
        names::refreshed(app, show).await?;
    }
    NamesId::check(seen, names_id(&season.remaining(app).await?))
}
