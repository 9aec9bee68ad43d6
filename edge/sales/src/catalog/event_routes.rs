//! Routes for events and for scheduling their shows.

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Created, Data, IdempotencyKey, Json, Page, Paging, Path, Query};
use base::tenant;
use client_sdk::new_command_id;
use identity::audit::Actor;
use identity::auth::{Caller, Organizer, Principal};
use identity::orgs;
use utoipa_axum::routes;

use super::events::{self, Event, EventRequest, Status};
use super::listing;
use super::performances::{self, ShowRequest};
use super::shows::ShowView;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_events, create_event))
        .routes(routes!(get_event, update_event, delete_event))
        .routes(routes!(list_event_shows, create_show))
}

async fn visible(app: &App, user: Option<&Principal>, slug: &str) -> Result<Event> {
    let event = events::by_slug(&app.store, slug).await?;
    let manages = user.is_some_and(|user| event.is_managed_by(user));
    if manages || event.status == Status::Published {
        Ok(event)
    } else {
        Err(Error::not_found("event"))
    }
}

async fn owned(app: &App, user: &Principal, slug: &str) -> Result<Event> {
    let event = visible(app, Some(user), slug).await?;
    if !event.is_managed_by(user) {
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
        OR status = 'draft' AND (organizer_id = $1 AND tenant_id = 'default' OR $2 = 'admin')";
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
    event.map(Created).ok_or_else(events::slug_taken)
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
    let event = owned(&app, &user, &slug).await?;
    let actor = Actor::user(&event.tenant_id, &user.id);
    Ok(events::update(&app, actor, &event.id, body).await?.into())
}

/// Delete an event that has no live bookings
#[utoipa::path(delete, path = "/api/v1/events/{slug}", security(("token" = ["organizer"])),
    responses((status = 200, body = Data<Event>)))]
async fn delete_event(
    State(app): State<App>,
    Organizer(user): Organizer,
    Path(slug): Path<String>,
) -> Result<Data<Event>> {
    let event = owned(&app, &user, &slug).await?;
    Ok(events::cancel(&app, Actor::user(&event.tenant_id, &user.id), &event.id).await?.into())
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
    let event = owned(&app, &user, &slug).await?;
    let org = match event.tenant_id.as_str() {
        tenant::PLATFORM => None,
        id => Some(orgs::get(&app.store, id).await?),
    };
    let unique = key.command_id(&user.id).unwrap_or_else(new_command_id);
    let actor = Actor::user(&event.tenant_id, &user.id);
    performances::create(&app, actor, (&event, org.as_ref()), unique, body).await.map(Created)
}
