//! Routes for a user's waitlist entries.

use std::time::Duration;

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use base::error::Result;
use base::http::{
    Created, Data, Empty, IdempotencyKey, Json, Page, Paging, Path, Query, mark_replayed,
};
use base::store::Statement;
use client_sdk::WaitlistStatus;
use futures::future::try_join_all;
use identity::accounts::guests;
use identity::auth::SignedIn;
use sales::admission::pass::QueueHeaders;
use tokio::time::timeout;
use utoipa_axum::routes;

use super::entries::{self, Entry, EntryView, Status};
use super::join::{self, WaitlistRequest};
use super::{inventory, sync};
use crate::app::{App, Routes};

/// An entry is shown without its position rather than wait for a shard that is down.
const POSITION_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(join_waitlist, list_waitlist_entries))
        .routes(routes!(get_waitlist_entry))
        .routes(routes!(leave_waitlist))
}

/// Wait for places on a show. If they are free, they are offered at once
#[utoipa::path(post, path = "/api/v1/waitlist", security(("token" = [])),
    params(("Queue-Token" = Option<String>, Header,
        description = "The waiting room's pass, needed only while the places are free")),
    responses((status = 201, body = Data<EntryView>)))]
async fn join_waitlist(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    key: IdempotencyKey,
    queue: QueueHeaders,
    Json(body): Json<WaitlistRequest>,
) -> Result<Response> {
    guests::ensure_account(&user.id)?;
    let joined = join::join(&app, &user.id, key.command_id(&user.id), &queue, body);
    let (entry, is_new) = Box::pin(joined).await?;
    let created = Created(view(&app, &entry).await?);
    Ok(if is_new { created.into_response() } else { mark_replayed(created) })
}

/// List the user's waitlist entries, open ones first
#[utoipa::path(get, path = "/api/v1/waitlist", security(("token" = [])), params(Paging),
    responses((status = 200, body = Page<EntryView>)))]
async fn list_waitlist_entries(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Query(paging): Query<Paging>,
) -> Result<Page<EntryView>> {
    let source = "waitlist_entries WHERE user_id = $1";
    let order = "ended_at IS NOT NULL, created_at DESC, id";
    let bind = |statement: Statement| statement.bind(&user.id);
    let page: Page<Entry> = paging.select(&app.store, source, order, bind).await?;
    let views = Vec::from_iter(page.data.iter().map(|entry| view(&app, entry)));
    Ok(page.with(try_join_all(views).await?))
}

/// Read a waitlist entry with its position or its offer
#[utoipa::path(get, path = "/api/v1/waitlist/{id}", security(("token" = [])),
    responses((status = 200, body = Data<EntryView>)))]
async fn get_waitlist_entry(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<EntryView>> {
    let entry = entries::get_if(&app.store, &id, |entry| user.is_admin_or(&entry.user_id)).await?;
    Ok(view(&app, &entry).await?.into())
}

/// Leave a waitlist
#[utoipa::path(post, path = "/api/v1/waitlist/{id}/leave", security(("token" = [])),
    responses((status = 200, body = Data<EntryView>)))]
async fn leave_waitlist(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
    Json(_body): Json<Empty>,
) -> Result<Data<EntryView>> {
    let entry = entries::get_if(&app.store, &id, |entry| entry.user_id == user.id).await?;
    Ok(sync::end(&app, entry, Status::Left).await?.view(&app, None).await?.into())
}

async fn view(app: &App, entry: &Entry) -> Result<EntryView> {
    let mut position = None;
    if entry.is_open() {
        let show = app.shows.get(&entry.show_id).await?;
        let status = timeout(POSITION_TIMEOUT, inventory::status(app, &show, entry.hold_id));
        if let Ok(Ok(Some(WaitlistStatus::Waiting(waiting)))) = status.await {
            position = Some(waiting.queue_position);
        }
    }
    entry.view(app, position).await
}
