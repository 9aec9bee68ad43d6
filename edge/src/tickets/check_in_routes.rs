//! Routes for check-in, by staff or by a gate with an API key.

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::admission::{self, Admission, CheckInRequest, Inspector};
use crate::app::App;
use crate::auth::Booker;
use crate::error::Result;
use crate::http::{Data, Empty, IdempotencyKey, Json, Path, Routes};
use crate::orgs::{Staff, can};
use crate::store::{row, sql};
use crate::time::Time;

const MAX_DEPARTURES: u32 = 100;
/// How long after its last departure a trip is still offered.
const LISTED_FOR_S: u32 = 6 * 3600;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(check_in_by_key))
        .routes(routes!(check_in_by_staff))
        .routes(routes!(undo_check_in))
        .routes(routes!(list_boarding_trips))
}

/// Admit a ticket of any operator, once
#[utoipa::path(post, path = "/api/v1/check-ins", security(("api_key" = ["book"])),
    request_body = CheckInRequest, responses((status = 200, body = Data<Admission>)))]
async fn check_in_by_key(
    State(app): State<App>,
    Booker(gate): Booker,
    key: IdempotencyKey,
    Json(request): Json<CheckInRequest>,
) -> Result<Data<Admission>> {
    Ok(admission::admit(&app, inspector(&gate.id, None, &key), request).await?.into())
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
    Ok(admission::admit(&app, inspector, request).await?.into())
}

fn inspector<'a>(id: &'a str, org: Option<&'a str>, key: &IdempotencyKey) -> Inspector<'a> {
    Inspector { id, org, request_id: key.command_id(id).map(|id| id.to_string()) }
}

/// Undo a ticket's check-in
#[utoipa::path(delete, path = "/api/v1/operator/check-ins/{id}",
    security(("token" = ["staff:check_in"])), responses((status = 200, body = Data<Empty>)))]
async fn undo_check_in(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    Path(id): Path<String>,
) -> Result<Data<Empty>> {
    admission::undo(&app.store, &staff, &id).await?;
    Ok(Empty {}.into())
}

#[derive(Serialize, ToSchema)]
struct BoardingTrip {
    trip_id: String,
    title: String,
    starts_at: Option<Time>,
    /// Passengers with a ticket of the shop.
    booked: i64,
    checked_in: i64,
}
row!(BoardingTrip: trip_id, title, starts_at, booked, checked_in);

/// List the next 100 trips with their check-in counts, including those under way
#[utoipa::path(get, path = "/api/v1/operator/boarding", security(("token" = ["staff:check_in"])),
    responses((status = 200, body = Data<Vec<BoardingTrip>>)))]
async fn list_boarding_trips(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
) -> Result<Data<Vec<BoardingTrip>>> {
    let select = "SELECT trip_id, title, starts_at,
            (SELECT CAST(COALESCE(SUM(quantity), 0) AS BIGINT) FROM bookings
                WHERE show_id = upcoming.id AND status = 'confirmed') AS booked,
            (SELECT CAST(COALESCE(SUM(admits), 0) AS BIGINT) FROM check_ins
                JOIN bookings ON bookings.id = booking_id
                WHERE check_ins.show_id = upcoming.id AND status = 'confirmed') AS checked_in
        FROM (SELECT id, trip_id, title, starts_at FROM shows
            WHERE tenant_id = $1 AND status = 'published' AND trip_state IN ('open', 'unpriced')
                AND (listed_until IS NULL OR listed_until > $2)
            ORDER BY starts_at NULLS LAST, id LIMIT $3) AS upcoming
        ORDER BY starts_at NULLS LAST, id";
    let select = sql!(select, staff.org.id, Time::now().minus_s(LISTED_FOR_S), MAX_DEPARTURES);
    Ok(select.all::<BoardingTrip>(&app.store.reader).await?.into())
}
