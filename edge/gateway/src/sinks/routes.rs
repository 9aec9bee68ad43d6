//! Routes for administering sinks.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Json, Page, Paging, Path, Query};
use base::tenant::PLATFORM;
use identity::audit::{self, Actor};
use identity::auth::Admin;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::Sink;
use super::dead_letters::DeadLetter;
use super::status::{self, SinkStatus};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_sinks))
        .routes(routes!(resume_sink))
        .routes(routes!(list_dead_letters))
        .routes(routes!(redeliver))
        .routes(routes!(discard_dead_letter))
}

fn find<'a>(app: &'a App, name: &str) -> Result<&'a Sink> {
    let sink = app.sinks.iter().find(|sink| sink.name == name);
    sink.map(AsRef::as_ref).ok_or_else(|| Error::not_found("sink"))
}

/// List the sinks with their state and lag
#[utoipa::path(get, path = "/api/v1/admin/sinks", security(("token" = ["admin"])),
    responses((status = 200, body = Data<Vec<SinkStatus>>)))]
async fn list_sinks(State(app): State<App>, _: Admin) -> Result<Data<Vec<SinkStatus>>> {
    Ok(status::read(&app).await?.into())
}

#[derive(Serialize, ToSchema)]
struct SinkResumed {
    /// False if the sink was not paused.
    resumed: bool,
}

/// Resume a paused sink where it stopped
#[utoipa::path(post, path = "/api/v1/admin/sinks/{sink}/resume",
    security(("token" = ["admin"])), responses((status = 200, body = Data<SinkResumed>)))]
async fn resume_sink(
    State(app): State<App>,
    Admin(admin): Admin,
    Path(sink): Path<String>,
) -> Result<Data<SinkResumed>> {
    let pause = &find(&app, &sink)?.pause;
    let mut tx = app.store.begin().await?;
    let resumed = pause.end(&mut tx).await?;
    if resumed {
        let actor = Actor::user(PLATFORM, &admin.id);
        audit::record(&mut tx, actor, "sink.resume", &sink, json!({})).await?;
    }
    tx.commit().await?;
    pause.reload().await?;
    Ok(SinkResumed { resumed }.into())
}

/// List a webhook's dead letters in feed order
#[utoipa::path(get, path = "/api/v1/admin/sinks/{sink}/dead-letters", params(Paging),
    security(("token" = ["admin"])), responses((status = 200, body = Page<DeadLetter>)))]
async fn list_dead_letters(
    State(app): State<App>,
    _: Admin,
    Path(sink): Path<String>,
    Query(paging): Query<Paging>,
) -> Result<Page<DeadLetter>> {
    find(&app, &sink)?.dead_letters.list(paging).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct RedeliverRequest {
    /// One dead letter. Defaults to all of them.
    id: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct DeadLetterCount {
    count: u64,
}

/// Queue dead letters for redelivery
#[utoipa::path(post, path = "/api/v1/admin/sinks/{sink}/redeliver",
    security(("token" = ["admin"])), responses((status = 200, body = Data<DeadLetterCount>)))]
async fn redeliver(
    State(app): State<App>,
    _: Admin,
    Path(sink): Path<String>,
    Json(body): Json<RedeliverRequest>,
) -> Result<Data<DeadLetterCount>> {
    match find(&app, &sink)?.dead_letters.queue(body.id.as_deref()).await? {
        0 if body.id.is_some() => Err(Error::not_found("dead letter")),
        count => Ok(DeadLetterCount { count }.into()),
    }
}

/// Discard a dead letter
#[utoipa::path(delete, path = "/api/v1/admin/sinks/{sink}/dead-letters/{id}",
    security(("token" = ["admin"])), responses((status = 200, body = Data<DeadLetterCount>)))]
async fn discard_dead_letter(
    State(app): State<App>,
    Admin(admin): Admin,
    Path((sink, id)): Path<(String, String)>,
) -> Result<Data<DeadLetterCount>> {
    let count = find(&app, &sink)?.dead_letters.remove(&id).await?;
    if count > 0 {
        let actor = Actor::user(PLATFORM, &admin.id);
        let details = json!({"sink": sink});
        audit::submit(&app.store, actor, "dead_letter.discard", &id, details).await?;
    }
    Ok(DeadLetterCount { count }.into())
}
