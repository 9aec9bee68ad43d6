//! The waiting room's routes.

use axum::extract::State;
use base::error::{Code, Result};
use base::http::{Data, Empty, Json, Path, Query};
use base::time::Time;
use base::validate;
use base::version::Version;
use gateway::waiting_room::admission;
use gateway::waiting_room::queue::{self, QueuePlace};
use identity::accounts::users::{self, Role};
use identity::audit::{self, Actor};
use identity::auth::{Principal, SignedIn};
use identity::orgs::{self, Permission};
use sales::admission::{limits, pass};
use sales::catalog::shows::{self, Show};
use sales::catalog::waiting_room::{self, Settings};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::room;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(join_queue))
        .routes(routes!(get_queue_status))
        .routes(routes!(leave_queue))
        .routes(routes!(bypass_queue))
        .routes(routes!(get_waiting_room, configure_waiting_room))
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
    let mut show = app.shows.published(&body.show_id).await?;
    if !show.needs_pass() {
        // Another process may just have switched the room on, and sent the user here.
        show = shows::get(&app.store, &show.id).await?.into();
        if !show.needs_pass() {
            return Err(Code::CONFLICT.error("this show has no waiting room; reserve directly"));
        }
        app.shows.invalidate_show(&show.id).await;
    }
    if quantity > 1 {
        Box::pin(check_quantity(&app, &show, quantity)).await?;
    }
    app.load.count(&app.config, &show);
    let current = async { Ok(room(&shows::get(&app.store, &show.id).await?)) };
    let place = queue::join(&app, room(&show), current, &user.id, quantity).await?;
    with_pass(&app, &show, &user, place)
}

/// What the buyer has already is not counted, because an exchange needs a pass too.
async fn check_quantity(app: &App, show: &Show, quantity: u32) -> Result<()> {
    let rules = admission::rules(app, &show.trip_id).await;
    let own = limits::most_tickets(app, show).await?.unwrap_or(0);
    let all = [rules.max_seats_per_buyer, rules.max_seats_per_hold, own];
    admission::check_quantity(quantity, all.into_iter().filter(|&it| it > 0).min().unwrap_or(0))
}

fn with_pass(
    app: &App,
    show: &Show,
    user: &Principal,
    mut place: QueuePlace,
) -> Result<Data<QueuePlace>> {
    if let Some(turn) = place.turn.take() {
        place.queue_token = Some(pass::issue(app, &user.id, show, turn)?);
    }
    Ok(place.into())
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct StatusQuery {
    show_id: String,
    /// From an earlier answer. Until its turn, the poll then does not read the database.
    position_token: Option<String>,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct QueueRequest {
    show_id: String,
}

/// Read the user's place, and the pass once admitted
#[utoipa::path(get, path = "/api/v1/queue/status", security(("token" = [])), params(StatusQuery),
    responses((status = 200, body = Data<QueuePlace>)))]
async fn get_queue_status(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Query(query): Query<StatusQuery>,
) -> Result<Data<QueuePlace>> {
    if let Some(token) = &query.position_token
        && let Some(place) = queue::poll(&app, &query.show_id, &user.id, token).await?
    {
        return Ok(place.into());
    }
    let show = app.shows.get(&query.show_id).await?;
    with_pass(&app, &show, &user, queue::place(&app, &room(&show), &user.id).await?)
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
    require_manager(&app, &caller, &show).await?;
    let user = users::get(&app.store, &body.user_id).await?;
    let valid = admission::validity(&app);
    let expires_at = valid.end;
    let actor = Actor::user(&show.tenant_id, &caller.id);
    let details = json!({"user_id": user.id});
    audit::submit(&app.store, actor, "queue.bypass", &show.id, details).await?;
    Ok(QueuePass { queue_token: pass::issue(&app, &user.id, &show, valid)?, expires_at }.into())
}

async fn require_manager(app: &App, caller: &Principal, show: &Show) -> Result<()> {
    let role = orgs::role_of(&app.store.reader, &show.tenant_id, &caller.id).await?;
    if caller.role != Role::Admin && !role.is_some_and(|role| role.may(Permission::Catalog)) {
        return Err(Code::FORBIDDEN.error("the show belongs to another organizer"));
    }
    Ok(())
}

#[derive(Serialize, ToSchema)]
struct WaitingRoom {
    /// Whether buyers must queue now.
    active: bool,
    /// Users who left are counted until their turn has passed.
    waiting: i64,
    settings: Settings,
    /// Changes with `settings`. Pass it as `if_version`.
    version: Version,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct WaitingRoomRequest {
    /// The most buyers admitted per minute. Null sets no limit.
    #[schema(minimum = 1)]
    admit_per_minute: Option<u32>,
    /// The requests per minute above which the room switches itself on. Null selects the shop's
    /// default, and 0 never.
    auto_per_minute: Option<u32>,
    /// The `version` that was edited. Any other fails with `VERSION_MISMATCH`.
    if_version: Option<Version>,
}

async fn describe(app: &App, show: &Show) -> Result<Data<WaitingRoom>> {
    let &Show { admit_per_minute, auto_per_minute, .. } = show;
    let settings = Settings { admit_per_minute, auto_per_minute };
    Ok(Data::from(WaitingRoom {
        active: show.needs_pass(),
        waiting: queue::length(&app.store, &show.id).await?,
        version: Version::of(&settings),
        settings,
    }))
}

/// Read the state and the settings of a show's waiting room
#[utoipa::path(get, path = "/api/v1/shows/{id}/waiting-room", security(("token" = [])),
    responses((status = 200, body = Data<WaitingRoom>)))]
async fn get_waiting_room(
    State(app): State<App>,
    SignedIn(caller): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<WaitingRoom>> {
    let show = shows::get(&app.store, &id).await?;
    require_manager(&app, &caller, &show).await?;
    describe(&app, &show).await
}

/// Set a show's admission rate, and the load at which its waiting room switches itself on
#[utoipa::path(put, path = "/api/v1/shows/{id}/waiting-room", security(("token" = [])),
    responses((status = 200, body = Data<WaitingRoom>)))]
async fn configure_waiting_room(
    State(app): State<App>,
    SignedIn(caller): SignedIn,
    Path(id): Path<String>,
    Json(body): Json<WaitingRoomRequest>,
) -> Result<Data<WaitingRoom>> {
    let show = shows::get(&app.store, &id).await?;
    require_manager(&app, &caller, &show).await?;
    if caller.role != Role::Admin {
        app.auth.credentials.ensure_active(&show.tenant_id)?;
    }
    let WaitingRoomRequest { admit_per_minute, auto_per_minute, if_version } = body;
    let settings = Settings { admit_per_minute, auto_per_minute };
    let actor = Actor::user(&show.tenant_id, &caller.id);
    waiting_room::configure(&app, actor, &show, settings, if_version).await?;
    describe(&app, &shows::get(&app.store, &id).await?).await
}
