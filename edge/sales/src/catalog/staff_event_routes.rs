//! Routes for an organisation's events. Their shows are edited as catalog trips.

use axum::extract::State;
use base::error::Result;
use base::http::{Created, Data, IdempotencyKey, Json, Page, Paging, Path, Query};
use base::version::Versioned;
use client_sdk::new_command_id;
use identity::orgs::{Staff, can};
use utoipa_axum::routes;

use super::events::{self, Event, EventRequest};
use super::performances::{self, ShowRequest};
use super::show_view::ShowView;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_own_events, create_own_event))
        .routes(routes!(get_own_event, update_own_event, delete_own_event))
        .routes(routes!(create_own_show))
}

/// List the organisation's events, newest first
#[utoipa::path(get, path = "/api/v1/catalog/events", security(("token" = ["staff:view"])),
    params(Paging), responses((status = 200, body = Page<Versioned<Event>>)))]
async fn list_own_events(
    State(app): State<App>,
    staff: Staff<can::View>,
    Query(paging): Query<Paging>,
) -> Result<Page<Versioned<Event>>> {
    let source = "events WHERE tenant_id = $1 AND status <> 'cancelled'";
    let page = paging.select(&app.store, source, "id DESC", |it| it.bind(&staff.org.id)).await?;
    Ok(page.map(Versioned::new))
}

/// Create an event of the organisation
#[utoipa::path(post, path = "/api/v1/catalog/events", security(("token" = ["staff:catalog"])),
    responses((status = 201, body = Data<Versioned<Event>>)))]
async fn create_own_event(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Json(body): Json<EventRequest>,
) -> Result<Created<Versioned<Event>>> {
    let event =
        events::create_in(app.store.begin().await?, &staff.org.id, &staff.user.id, body).await?;
    event.map(Versioned::new).map(Created).ok_or_else(events::slug_taken)
}

/// Read an event of the organisation
#[utoipa::path(get, path = "/api/v1/catalog/events/{slug}", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<Versioned<Event>>)))]
async fn get_own_event(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(slug): Path<String>,
) -> Result<Data<Versioned<Event>>> {
    Ok(Versioned::new(events::of_org(&app.store, &staff.org.id, &slug).await?).into())
}

/// Update an event of the organisation
#[utoipa::path(put, path = "/api/v1/catalog/events/{slug}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Versioned<Event>>)))]
async fn update_own_event(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(slug): Path<String>,
    Json(body): Json<EventRequest>,
) -> Result<Data<Versioned<Event>>> {
    let event = events::of_org(&app.store, &staff.org.id, &slug).await?;
    Ok(Versioned::new(events::update(&app, staff.actor(), &event.id, body).await?).into())
}

/// Delete an event of the organisation that has no live bookings
#[utoipa::path(delete, path = "/api/v1/catalog/events/{slug}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Versioned<Event>>)))]
async fn delete_own_event(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(slug): Path<String>,
) -> Result<Data<Versioned<Event>>> {
    let event = events::of_org(&app.store, &staff.org.id, &slug).await?;
    Ok(Versioned::new(events::cancel(&app, staff.actor(), &event.id).await?).into())
}

/// Schedule a show of the organisation's event
#[utoipa::path(post, path = "/api/v1/catalog/events/{slug}/shows",
    security(("token" = ["staff:catalog"])), responses((status = 201, body = Data<ShowView>)))]
async fn create_own_show(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(slug): Path<String>,
    key: IdempotencyKey,
    Json(body): Json<ShowRequest>,
) -> Result<Created<ShowView>> {
    let event = events::of_org(&app.store, &staff.org.id, &slug).await?;
    let unique = key.command_id(&staff.user.id).unwrap_or_else(new_command_id);
    performances::create(&app, staff.actor(), Some(&*staff), &event, &staff.org, unique, body)
        .await
        .map(Created)
}
