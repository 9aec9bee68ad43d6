//! Routes for browsing shows and for putting trips on sale.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::CACHE_CONTROL;
use axum::response::{IntoResponse as _, Response};
use base::config::ProviderName;
use base::error::{Code, Result};
use base::http::{Created, Data, Json, Page, Paging, Path, Query};
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use gateway::inventory::seat_map::{LayoutSeat, SeatAvailability};
use gateway::inventory::seating::{SeatMap, Seating};
use gateway::inventory::views::Trip;
use gateway::inventory::watch::{self, Cursor};
use identity::accounts::users::Role;
use identity::audit::{self, Actor};
use identity::auth::{Admin, Organizer, Principal};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::edit::{self, ShowCancellation, ShowEdit};
use super::listing::ShowFilter;
use super::pricing::Price;
use super::show_view::ShowView;
use super::shows::{self, Offer, Show};
use super::time_zones::{self, TimeZones};
use super::{base_fares, events, publish};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_shop))
        .routes(routes!(list_shows, publish_trip))
        .routes(routes!(get_show, update_show))
        .routes(routes!(cancel_show))
        .routes(routes!(get_show_seats))
        .routes(routes!(get_show_availability))
        .routes(routes!(get_show_layout))
        .routes(routes!(get_show_seating))
        .routes(routes!(stream_show_seating))
        .routes(routes!(watch_show))
}

#[derive(Serialize, ToSchema)]
struct Shop {
    name: String,
    time_zone: String,
    payment_provider: Option<ProviderName>,
    stripe_publishable_key: Option<String>,
}

/// Read the shop's public settings
#[utoipa::path(get, path = "/api/v1/shop", responses((status = 200, body = Data<Shop>)))]
async fn get_shop(State(app): State<App>) -> Result<Data<Shop>> {
    let config = &app.config;
    Ok(Data::from(Shop {
        name: config.shop_name.clone(),
        time_zone: config.time_zone()?.iana_name().unwrap_or("UTC").to_owned(),
        payment_provider: config.payments.provider,
        stripe_publishable_key: config.stripe.as_ref().and_then(|s| s.publishable_key.clone()),
    }))
}

/// List upcoming shows by start time
#[utoipa::path(get, path = "/api/v1/shows", params(ShowFilter, Paging),
    responses((status = 200, body = Page<ShowView>)))]
async fn list_shows(
    State(app): State<App>,
    Query(filter): Query<ShowFilter>,
    Query(paging): Query<Paging>,
) -> Result<Page<ShowView>> {
    app.shows.list(&app, &filter, paging).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PublishRequest {
    trip_id: String,
    #[schema(example = "EUR")]
    currency: String,
    prices: Vec<Price>,
    #[serde(default)]
    waiting_room: bool,
    /// Switches on the trip's rule of that name. If false, the rules stay as they are.
    #[schema(default = true)]
    close_at_departure: Option<bool>,
    /// The time zone of the trip's stops. The default is that of its GTFS feed, the shop or its
    /// organisation. If none is known, a trip with times needs this.
    #[schema(example = "Europe/Berlin")]
    time_zone: Option<String>,
}

/// Put an existing trip on sale
#[utoipa::path(post, path = "/api/v1/shows", security(("token" = ["admin"])),
    responses((status = 201, body = Data<ShowView>)))]
async fn publish_trip(
    State(app): State<App>,
    Admin(user): Admin,
    Json(body): Json<PublishRequest>,
) -> Result<Created<ShowView>> {
    let mut offer = Offer::new(&body.currency, body.prices, body.waiting_room)?
        .close_at_departure(body.close_at_departure.unwrap_or(true));
    if let Some(zone) = &body.time_zone {
        let zone = time_zones::name(&time_zones::parse("time_zone", zone)?);
        offer = offer.time_zones(TimeZones::all(&zone));
    }
    let show = publish::run(&app, &body.trip_id.parse()?, &offer, None).await?;
    let show = show.ok_or_else(|| Code::CONFLICT.error("the trip is on sale already"))?;
    let actor = Actor::user(&show.tenant_id, &user.id);
    let details = json!({"prices": offer.prices});
    audit::submit(&app.store, actor, "show.create", &show.id, details).await?;
    Ok(Created(ShowView::load(&app, &show).await?))
}

/// Read a show
#[utoipa::path(get, path = "/api/v1/shows/{id}", responses((status = 200, body = Data<ShowView>)))]
async fn get_show(State(app): State<App>, Path(id): Path<String>) -> Result<Data<ShowView>> {
    let show = app.shows.published(&id).await?;
    let mut view = ShowView::for_buyers(&app, &show).await?;
    view.description = app.shows.description(&show).await?;
    Ok(view.into())
}

async fn managed(app: &App, user: &Principal, id: &str) -> Result<Show> {
    let show = shows::get(&app.store, id).await?;
    if user.role != Role::Admin {
        events::managed_org(&app.store, user, &show.tenant_id).await?;
    }
    Ok(show)
}

/// Change a show's times or prices, and notify its ticket holders
#[utoipa::path(put, path = "/api/v1/shows/{id}", security(("token" = ["organizer"])),
    responses((status = 200, body = Data<ShowView>)))]
async fn update_show(
    State(app): State<App>,
    Organizer(user): Organizer,
    Path(id): Path<String>,
    Json(body): Json<ShowEdit>,
) -> Result<Data<ShowView>> {
    let show = managed(&app, &user, &id).await?;
    edit::apply(&app, Actor::user(&show.tenant_id, &user.id), &show, body).await?;
    Ok(ShowView::load(&app, &shows::get(&app.store, &id).await?).await?.into())
}

/// Cancel a show, and notify and refund its ticket holders
#[utoipa::path(post, path = "/api/v1/shows/{id}/cancel", security(("token" = ["organizer"])),
    responses((status = 200, body = Data<ShowView>)))]
async fn cancel_show(
    State(app): State<App>,
    Organizer(user): Organizer,
    Path(id): Path<String>,
    Json(body): Json<ShowCancellation>,
) -> Result<Data<ShowView>> {
    let show = managed(&app, &user, &id).await?;
    edit::cancel(&app, Actor::user(&show.tenant_id, &user.id), &show, body).await?;
    let show = shows::get(&app.store, &id).await?;
    let mut view = ShowView::load(&app, &show).await?;
    view.warning = app.hooks()?.refund_warning(&show).await?;
    Ok(view.into())
}

/// Read a show's seat map
#[utoipa::path(get, path = "/api/v1/shows/{id}/seats", params(ReadQuery),
    responses((status = 200, body = Data<Trip>), (status = 304)))]
async fn get_show_seats(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(query): Query<ReadQuery>,
    headers: HeaderMap,
) -> Result<Response> {
    let show = app.shows.published(&id).await?;
    let viewer = Audience::Public.without_zones(closed_zones(&app, &show, query).await?);
    let read = app.trips.get_for(&show.trip_id, query, Detail::Seats, &viewer).await?;
    Ok(read.respond(&headers))
}

#[derive(Deserialize, utoipa::IntoParams)]
struct Needs {
    /// Also offers the places that are kept for parties with a wheelchair.
    #[serde(default)]
    wheelchair: bool,
}

/// Read the state of a show's seats, without their layout
#[utoipa::path(get, path = "/api/v1/shows/{id}/availability", params(ReadQuery, Needs),
    responses((status = 200, body = Data<SeatAvailability>), (status = 304)))]
async fn get_show_availability(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(query): Query<ReadQuery>,
    Query(needs): Query<Needs>,
    headers: HeaderMap,
) -> Result<Response> {
    Ok(seat_map(&app, &id, query, needs).await?.respond_with_availability(&headers))
}

async fn seat_map(app: &App, id: &str, query: ReadQuery, needs: Needs) -> Result<SeatMap> {
    let show = app.shows.published(id).await?;
    let audience = if needs.wheelchair { Audience::Wheelchair } else { Audience::Public };
    let viewer = audience.without_zones(closed_zones(app, &show, query).await?);
    SeatMap::read(app, &show.trip_id, query, viewer).await
}

async fn closed_zones(app: &App, show: &Show, query: ReadQuery) -> Result<Vec<String>> {
    match show.terms.legs(query.legs()?) {
        Ok(legs) => base_fares::closed_zones(app, show, legs).await,
        // The trip may have gained these stops since the show was read. The cluster decides.
        Err(_) => Ok(show.terms.off_sale_names()),
    }
}

/// Read which seats of a show's plan can be bought
#[utoipa::path(get, path = "/api/v1/shows/{id}/seating", params(ReadQuery, Needs),
    responses((status = 200, body = Data<Seating>), (status = 304)))]
async fn get_show_seating(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(query): Query<ReadQuery>,
    Query(needs): Query<Needs>,
    headers: HeaderMap,
) -> Result<Response> {
    Ok(seat_map(&app, &id, query, needs).await?.respond(&headers))
}

/// Stream which seats of a show's plan can be bought
#[utoipa::path(get, path = "/api/v1/shows/{id}/seating/stream", params(ReadQuery, Needs),
    responses((status = 200, body = String, content_type = "text/event-stream")))]
async fn stream_show_seating(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(query): Query<ReadQuery>,
    Query(needs): Query<Needs>,
) -> Result<Response> {
    Ok(seat_map(&app, &id, query, needs).await?.stream(&app, None, None))
}

/// Read a show's seats, without their state
#[utoipa::path(get, path = "/api/v1/shows/{id}/layouts/{layout_id}",
    responses((status = 200, body = Data<Vec<LayoutSeat>>), (status = 304)))]
async fn get_show_layout(
    State(app): State<App>,
    Path((id, layout_id)): Path<(String, String)>,
    headers: HeaderMap,
) -> Result<Response> {
    let show = app.shows.published(&id).await?;
    let layout = app.trips.layout(&show.trip_id, &layout_id).await?;
    let caching = [(CACHE_CONTROL, "public, max-age=86400, immutable")];
    Ok((caching, layout.respond(&headers, "application/json")).into_response())
}

/// Stream a show's seat changes
#[utoipa::path(get, path = "/api/v1/shows/{id}/changes", params(Cursor),
    responses((status = 200, body = String, content_type = "text/event-stream")))]
async fn watch_show(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(cursor): Query<Cursor>,
    headers: HeaderMap,
) -> Result<Response> {
    let show = app.shows.published(&id).await?;
    watch::stream(gateway::app::App::clone(&app), &show.trip_id, cursor.or_header(&headers)?, None)
        .await
}
