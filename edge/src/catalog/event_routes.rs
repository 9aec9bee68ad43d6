//! Routes for events and for scheduling their shows.

use axum::extract::State;
use client_sdk::ids::TripId;
use client_sdk::layout::Layout;
use client_sdk::{OpenTrip, new_command_id, pb};
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::events::{self, Event, EventRequest, Status};
use super::pricing::{self, Price};
use super::shows::{self, Offer, ShowView};
use crate::app::App;
use crate::auth::{Caller, Organizer, Principal};
use crate::error::{Code, Error, Result};
use crate::http::{Created, Data, IdempotencyKey, Json, Page, Paging, Path, Query, Routes};
use crate::inventory::open::LayoutFile;
use crate::time::Time;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_events, create_event))
        .routes(routes!(get_event, update_event, delete_event))
        .routes(routes!(list_event_shows, create_show))
}

async fn visible(app: &App, user: Option<&Principal>, slug: &str) -> Result<Event> {
    let event = events::by_slug(&app.store, slug).await?;
    let manages = user.is_some_and(|user| user.is_admin_or(&event.organizer_id));
    if manages || event.status == Status::Published {
        Ok(event)
    } else {
        Err(Error::not_found("event"))
    }
}

async fn owned(app: &App, user: &Principal, slug: &str) -> Result<Event> {
    let event = visible(app, Some(user), slug).await?;
    if !user.is_admin_or(&event.organizer_id) {
        return Err(Code::FORBIDDEN.error("the event belongs to another organizer"));
    }
    Ok(event)
}

/// List events, newest first
#[utoipa::path(get, path = "/api/v1/events", params(Paging),
    responses((status = 200, body = Page<Event>)))]
async fn list_events(
    State(app): State<App>,
    caller: Caller,
    Query(paging): Query<Paging>,
) -> Result<Page<Event>> {
    let source = "events WHERE status = 'published'
        OR status = 'draft' AND (organizer_id = $1 OR $2 = 'admin')";
    let (id, role) = caller.user().map(|user| (&user.id, user.role)).unzip();
    paging.select(&app.store, source, "id DESC", |statement| statement.bind(&id).bind(&role)).await
}

/// Create an event
#[utoipa::path(post, path = "/api/v1/events", security(("token" = ["organizer"])),
    responses((status = 201, body = Data<Event>)))]
async fn create_event(
    State(app): State<App>,
    Organizer(user): Organizer,
    Json(body): Json<EventRequest>,
) -> Result<Created<Event>> {
    let event = events::create(&app.store, &user.id, body).await?;
    event.map(Created).ok_or_else(|| Code::CONFLICT.error("an event with this slug exists"))
}

/// Read an event
#[utoipa::path(get, path = "/api/v1/events/{slug}", responses((status = 200, body = Data<Event>)))]
async fn get_event(
    State(app): State<App>,
    caller: Caller,
    Path(slug): Path<String>,
) -> Result<Data<Event>> {
    Ok(visible(&app, caller.user(), &slug).await?.into())
}

/// Update an event
#[utoipa::path(put, path = "/api/v1/events/{slug}", security(("token" = ["organizer"])),
    responses((status = 200, body = Data<Event>)))]
async fn update_event(
    State(app): State<App>,
    Organizer(user): Organizer,
    Path(slug): Path<String>,
    Json(body): Json<EventRequest>,
) -> Result<Data<Event>> {
    let event = events::update(&app.store, &owned(&app, &user, &slug).await?.id, body).await?;
    app.shows.invalidate();
    Ok(event.into())
}

/// Delete an event that has no live bookings
#[utoipa::path(delete, path = "/api/v1/events/{slug}", security(("token" = ["organizer"])),
    responses((status = 200, body = Data<Event>)))]
async fn delete_event(
    State(app): State<App>,
    Organizer(user): Organizer,
    Path(slug): Path<String>,
) -> Result<Data<Event>> {
    let event = events::cancel(&app.store, &owned(&app, &user, &slug).await?.id).await?;
    app.shows.invalidate();
    Ok(event.into())
}

/// List an event's shows
#[utoipa::path(get, path = "/api/v1/events/{slug}/shows", params(Paging),
    responses((status = 200, body = Page<ShowView>)))]
async fn list_event_shows(
    State(app): State<App>,
    caller: Caller,
    Path(slug): Path<String>,
    Query(paging): Query<Paging>,
) -> Result<Page<ShowView>> {
    shows::of_event(&app, &visible(&app, caller.user(), &slug).await?.id, paging).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ShowRequest {
    starts_at: Time,
    ends_at: Option<Time>,
    layout: LayoutFile,
    #[schema(example = "EUR")]
    currency: String,
    prices: Vec<Price>,
    #[serde(default)]
    waiting_room: bool,
}

/// Schedule a show and open its seat map
#[utoipa::path(post, path = "/api/v1/events/{slug}/shows", security(("token" = ["organizer"])),
    responses((status = 201, body = Data<ShowView>)))]
async fn create_show(
    State(app): State<App>,
    Organizer(user): Organizer,
    Path(slug): Path<String>,
    key: IdempotencyKey,
    Json(body): Json<ShowRequest>,
) -> Result<Created<ShowView>> {
    let event = owned(&app, &user, &slug).await?;
    let offer = Offer::new(&body.currency, body.prices, body.waiting_room)?;
    let layout = body.layout.parse().await?;
    // Checked first, so that invalid prices leave no trip behind.
    pricing::check(&offer.prices, &Vec::from_iter(layout.zones.iter().map(|zone| &*zone.name)))?;
    let unique = key.command_id(&user.id).unwrap_or_else(new_command_id);
    let trip = TripId::new(&format!("{}/{unique}", event.slug))?;
    let open = performance(&event, &trip, &layout, body.starts_at, body.ends_at)?;
    app.cluster.call(&trip, |client| client.open_trip(open)).await?;
    super::publish::run(&app, &trip, &offer, Some(&event.id)).await?;
    let show = app.shows.get(&shows::id_of(trip.as_str())).await?;
    Ok(Created(ShowView::new(&show, &app.config)))
}

/// A trip with one leg, from the start of the show to its end.
fn performance(
    event: &Event,
    trip: &TripId,
    layout: &Layout,
    start: Time,
    end: Option<Time>,
) -> Result<OpenTrip> {
    if start.has_passed() || event.sale_start_at >= Some(start) {
        return Err(Error::invalid("starts_at", "must be in the future and after the sale starts"));
    }
    if end.is_some_and(|end| end <= start) {
        return Err(Error::invalid("ends_at", "must be after starts_at"));
    }
    let (departure_ms, arrival_ms) = (Time::to_wire(Some(start)), Time::to_wire(end));
    let stops = vec![
        pb::Stop { name: "start".into(), departure_ms, ..Default::default() },
        pb::Stop { name: "end".into(), arrival_ms, ..Default::default() },
    ];
    let rules = pb::SaleRules {
        sale_opens_at_ms: Time::to_wire(event.sale_start_at),
        close_at_departure: true,
        max_seats_per_buyer: event.max_per_user,
        ..Default::default()
    };
    // The cluster limits titles to 256 bytes. The shop shows the event's full name.
    let title = &event.name[..event.name.floor_char_boundary(256)];
    Ok(OpenTrip::new(trip, layout).title(title).stops(stops).rules(rules))
}
