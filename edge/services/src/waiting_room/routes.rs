//! The waiting room's routes.

use axum::extract::State;
use base::error::{Code, Result};
use base::http::{Data, Empty, Json, Query};
use base::time::Time;
use base::validate;
use identity::accounts::users::{self, Role};
use identity::audit::{self, Actor};
use identity::auth::SignedIn;
use identity::orgs::{self, Permission};
use sales::admission::pass;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::queue::{self, QueuePlace};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(join_queue))
        .routes(routes!(get_queue_status))
        .routes(routes!(leave_queue))
        .routes(routes!(bypass_queue))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct JoinRequest {
    show_id: String,
    /// How many tickets the user expects to buy.
    #[schema(minimum = 1, maximum = 10)]
    quantity: Option<u32>,
}

/// Join a show's queue
#[utoipa::path(post, path = "/api/v1/queue/join", security(("token" = [])),
    responses((status = 200, body = Data<QueuePlace>)))]
async fn join_queue(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Json(body): Json<JoinRequest>,
) -> Result<Data<QueuePlace>> {
    let quantity = validate::number("quantity", body.quantity.unwrap_or(1), 1..=10)?;
    let show = app.shows.published(&body.show_id).await?;
    if !show.terms.waiting_room {
        return Err(Code::CONFLICT.error("this show has no waiting room; reserve directly"));
    }
    queue::join(&app.store, &show, &user.id, quantity).await?;
    Ok(queue::place(&app, &show.id, &user.id).await?.into())
}

#[derive(Deserialize, ToSchema, IntoParams)]
#[serde(deny_unknown_fields)]
struct QueueRequest {
    show_id: String,
}

/// Read the user's place, and the pass once admitted
#[utoipa::path(get, path = "/api/v1/queue/status", security(("token" = [])), params(QueueRequest),
    responses((status = 200, body = Data<QueuePlace>)))]
async fn get_queue_status(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Query(query): Query<QueueRequest>,
) -> Result<Data<QueuePlace>> {
    Ok(queue::place(&app, &query.show_id, &user.id).await?.into())
}

/// Give up the user's place
#[utoipa::path(post, path = "/api/v1/queue/leave", security(("token" = [])),
    responses((status = 200, body = Data<Empty>)))]
async fn leave_queue(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Json(body): Json<QueueRequest>,
) -> Result<Data<Empty>> {
    queue::leave(&app.store, &body.show_id, &user.id).await?;
    Ok(Empty {}.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct BypassRequest {
    show_id: String,
    user_id: String,
}

#[derive(Serialize, ToSchema)]
struct QueuePass {
    queue_token: String,
    expires_at: Time,
}

/// Issue a pass to a user without queueing
#[utoipa::path(post, path = "/api/v1/queue/bypass", security(("token" = [])),
    responses((status = 200, body = Data<QueuePass>)))]
async fn bypass_queue(
    State(app): State<App>,
    SignedIn(caller): SignedIn,
    Json(body): Json<BypassRequest>,
) -> Result<Data<QueuePass>> {
    let show = app.shows.published(&body.show_id).await?;
    let org = show.tenant_id.as_str();
    let role = orgs::role_of(&app.store.reader, org, &caller.id).await?;
    if caller.role != Role::Admin && !role.is_some_and(|role| role.may(Permission::Catalog)) {
        return Err(Code::FORBIDDEN.error("the show belongs to another organizer"));
    }
    let (user, valid) = (users::get(&app.store, &body.user_id).await?, pass::validity(&app));
    let expires_at = valid.end;
    let (actor, details) = (Actor::user(org, &caller.id), json!({"user_id": user.id}));
    audit::submit(&app.store, actor, "queue.bypass", &show.id, details).await?;
    Ok(QueuePass { queue_token: pass::issue(&app, &user.id, &show, valid)?, expires_at }.into())
}
