//! Routes for browsing events, and an organizer's view of their own organisation's events.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Created, Data, IdempotencyKey, Json, Page, Paging, Path, Query};
use base::version::Versioned;
use client_sdk::new_command_id;
use identity::audit::Actor;
use identity::auth::{Caller, Organizer, Principal};
use identity::orgs::{Org, personal};
use utoipa_axum::routes;

use super::events::{self, Event, EventRequest, Status};
use super::listing;
use super::performances::{self, ShowRequest};
use super::show_view::ShowView;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_events, create_event))
        .routes(routes!(get_event, update_event, delete_event))
        .routes(routes!(list_event_shows, create_show))
}

async fn visible(app: &App, user: Option<&Principal>, slug: &str) -> Result<Event> {
    let event = events::by_slug(&app.store, slug).await?;
    let is_active = app.auth.credentials.ensure_active(&event.tenant_id).is_ok();
    match user {
        _ if event.status == Status::Published && is_active => Ok(event),
        Some(user) if events::manages(&app.store, user, &event.tenant_id).await? => Ok(event),
        _ => Err(Error::not_found("event")),
    }
}

async fn owned(app: &App, user: &Principal, slug: &str) -> Result<(Event, Org)> {
    let event = visible(app, Some(user), slug).await?;
    let org = events::managed_org(&app.store, user, &event.tenant_id).await?;
    Ok((event, org))
}

/// List events, newest first
#[utoipa::path(get, path = "/api/v1/events", params(Paging),
    responses((status = 200, body = Page<Versioned<Event>>)))]
async fn list_events(
    State(app): State<App>,
    caller: Caller,
    Query(paging): Query<Paging>,
) -> Result<Page<Versioned<Event>>> {
    let source = "events WHERE status <> 'cancelled' AND (tenant_id = $1 OR $2 = 'admin'
        OR status = 'published'
            AND tenant_id NOT IN (SELECT id FROM organisations WHERE suspended_at IS NOT NULL))";
    let own = match caller.user() {
        Some(user) => personal::find(&app.store.reader, &user.id).await?.map(|org| org.id),
        None => None,
    };
    let role = caller.user().map(|user| user.role);
    let page = paging.select(&app.store, source, "id DESC", |it| it.bind(&own).bind(&role)).await?;
    Ok(page.map(Versioned::new))
}

/// Create an event
#[utoipa::path(post, path = "/api/v1/events", security(("token" = ["organizer"])),
    responses((status = 201, body = Data<Versioned<Event>>)))]
async fn create_event(
    State(app): State<App>,
    Organizer(user): Organizer,
    Json(body): Json<EventRequest>,
) -> Result<Created<Versioned<Event>>> {
    let event = events::create(&app, &user.id, body).await?;
    event.map(Versioned::new).map(Created).ok_or_else(events::slug_taken)
}

/// Read an event
#[utoipa::path(get, path = "/api/v1/events/{slug}", responses((status = 200, body = Data<Versioned<Event>>)))]
async fn get_event(
    State(app): State<App>,
    caller: Caller,
    Path(slug): Path<String>,
) -> Result<Data<Versioned<Event>>> {
    Ok(Versioned::new(visible(&app, caller.user(), &slug).await?).into())
}

/// Update an event
#[utoipa::path(put, path = "/api/v1/events/{slug}", security(("token" = ["organizer"])),
    responses((status = 200, body = Data<Versioned<Event>>)))]
async fn update_event(
    State(app): State<App>,
    Organizer(user): Organizer,
    Path(slug): Path<String>,
    Json(body): Json<EventRequest>,
) -> Result<Data<Versioned<Event>>> {
    let (event, org) = owned(&app, &user, &slug).await?;
    let actor = Actor::user(&org.id, &user.id);
    Ok(Versioned::new(events::update(&app, actor, &event.id, body).await?).into())
}

/// Delete an event that has no live bookings
#[utoipa::path(delete, path = "/api/v1/events/{slug}", security(("token" = ["organizer"])),
    responses((status = 200, body = Data<Versioned<Event>>)))]
async fn delete_event(
    State(app): State<App>,
    Organizer(user): Organizer,
    Path(slug): Path<String>,
) -> Result<Data<Versioned<Event>>> {
    let (event, org) = owned(&app, &user, &slug).await?;
    let cancelled = events::cancel(&app, Actor::user(&org.id, &user.id), &event.id).await?;
    Ok(Versioned::new(cancelled).into())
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
    listing::of_event(&app, &visible(&app, caller.user(), &slug).await?.id, paging).await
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
    let (event, org) = owned(&app, &user, &slug).await?;
    let unique = key.command_id(&user.id).unwrap_or_else(new_command_id);
    let actor = Actor::user(&org.id, &user.id);
    performances::create(&app, actor, None, &event, &org, unique, body).await.map(Created)
}
