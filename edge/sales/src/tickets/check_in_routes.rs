//! Routes for check-in, by staff or by a gate with an API key.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Empty, IdempotencyKey, Json, Path, Query};
use base::time::Time;
use identity::auth::Gate;
use identity::orgs::{Staff, can};
use serde::Deserialize;
use utoipa::IntoParams;
use utoipa_axum::routes;

use super::door::{self, Admission, CheckInRequest, CheckInState, Inspector};
use super::gate_file::GateFile;
use super::validity::Conditions;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(check_in_by_key))
        .routes(routes!(get_gate_keys))
        .routes(routes!(check_in_by_staff))
        .routes(routes!(get_check_in, check_in_by_id, undo_check_in))
}

/// Admit a ticket, once. An organisation's key admits only its own
#[utoipa::path(post, path = "/api/v1/check-ins", security(("api_key" = ["check_in"])),
    request_body = CheckInRequest, responses((status = 200, body = Data<Admission>)))]
async fn check_in_by_key(
    State(app): State<App>,
    Gate(gate): Gate,
    key: IdempotencyKey,
    Json(request): Json<CheckInRequest>,
) -> Result<Data<Admission>> {
    Ok(door::admit(&app, inspector(&gate.id, gate.org(), &key), request).await?.into())
}

/// Get the file for an offline gate: the public keys, the void codes and the check-ins so far
#[utoipa::path(get, path = "/api/v1/check-ins/keys", security(("api_key" = ["check_in"])),
    responses((status = 200, body = Object)))]
async fn get_gate_keys(State(app): State<App>, Gate(gate): Gate) -> Result<axum::Json<GateFile>> {
    GateFile::for_gate(&app, gate.org()).await.map(axum::Json)
}

/// Admit one of the organisation's tickets, once
#[utoipa::path(post, path = "/api/v1/operator/check-ins", security(("token" = ["staff:check_in"])),
    request_body = CheckInRequest, responses((status = 200, body = Data<Admission>)))]
async fn check_in_by_staff(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    key: IdempotencyKey,
    Json(request): Json<CheckInRequest>,
) -> Result<Data<Admission>> {
    let inspector = inspector(&staff.user.id, Some(&staff.org.id), &key);
    Ok(door::admit(&app, inspector, request).await?.into())
}

/// Read a ticket and its check-in, without admitting it
#[utoipa::path(get, path = "/api/v1/operator/check-ins/{id}",
    security(("token" = ["staff:check_in"])), responses((status = 200, body = Data<CheckInState>)))]
async fn get_check_in(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    Path(id): Path<String>,
) -> Result<Data<CheckInState>> {
    Ok(door::state(&app, &staff.org.id, id.parse()?).await?.into())
}

/// Admit a ticket without its code, after finding it by reference or name
#[utoipa::path(post, path = "/api/v1/operator/check-ins/{id}",
    security(("token" = ["staff:check_in"])), responses((status = 200, body = Data<Admission>)))]
async fn check_in_by_id(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    key: IdempotencyKey,
    Path(id): Path<String>,
    Json(conditions): Json<Conditions>,
) -> Result<Data<Admission>> {
    let inspector = inspector(&staff.user.id, Some(&staff.org.id), &key);
    Ok(door::admit_ticket(&app, inspector, id.parse()?, None, conditions).await?.into())
}

fn inspector<'a>(id: &'a str, org: Option<&'a str>, key: &IdempotencyKey) -> Inspector<'a> {
    Inspector { id, org, request_id: key.command_id(id).map(|id| id.to_string()) }
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct UndoQuery {
    /// Of the check-in to undo. A later one then stays, with `TICKET_USED`, and a retry succeeds.
    #[param(inline)]
    checked_in_at: Time,
}

/// Undo a ticket's check-in
#[utoipa::path(delete, path = "/api/v1/operator/check-ins/{id}", params(UndoQuery),
    security(("token" = ["staff:check_in"])), responses((status = 200, body = Data<Empty>)))]
async fn undo_check_in(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    Path(id): Path<String>,
    Query(query): Query<UndoQuery>,
) -> Result<Data<Empty>> {
    door::undo(&app, &staff, id.parse()?, query.checked_in_at).await?;
    Ok(Empty {}.into())
}
