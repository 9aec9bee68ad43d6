//! The trips that staff can check passengers in for.

use axum::extract::State;
use base::error::Result;
use base::http::Data;
use base::store::{row, sql};
use base::time::Time;
use identity::orgs::{Staff, can};
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes};

const MAX_DEPARTURES: u32 = 100;
/// How long after its last departure a trip is still offered.
const LISTED_FOR_S: u32 = 6 * 3600;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_boarding_trips))
}

#[derive(Serialize, ToSchema)]
struct BoardingTrip {
    show_id: String,
    trip_id: String,
    /// Null unless it is a show of an event.
    event_id: Option<String>,
    title: String,
    /// False for a draft, which is listed only if it has tickets.
    on_sale: bool,
    starts_at: Option<Time>,
    /// Passengers with a ticket of the shop.
    booked: i64,
    checked_in: i64,
}
row!(BoardingTrip: show_id, trip_id, event_id, title, on_sale, starts_at, booked, checked_in);

/// List the next 100 trips with their check-in counts, including those under way
#[utoipa::path(get, path = "/api/v1/operator/boarding", security(("token" = ["staff:check_in"])),
    responses((status = 200, body = Data<Vec<BoardingTrip>>)))]
async fn list_boarding_trips(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
) -> Result<Data<Vec<BoardingTrip>>> {
    let select = "SELECT id AS show_id, trip_id, event_id, title, starts_at,
            CAST(CASE WHEN status = 'published' AND trip_state = 'open' THEN 1 ELSE 0 END AS BIGINT)
                AS on_sale,
            (SELECT COUNT(*) FROM tickets WHERE show_id = upcoming.id AND state <> 'void')
                AS booked,
            (SELECT COUNT(*) FROM tickets WHERE show_id = upcoming.id AND state = 'used')
                AS checked_in
        FROM (SELECT id, trip_id, event_id, title, starts_at, status, trip_state
            FROM (SELECT * FROM shows WHERE tenant_id = $1 AND listed_until > $2
                UNION ALL SELECT * FROM shows WHERE tenant_id = $1 AND listed_until IS NULL) AS own
            WHERE trip_state IN ('open', 'unpriced') AND (status = 'published'
                OR (SELECT 1 FROM tickets WHERE show_id = own.id AND state <> 'void' LIMIT 1) = 1)
            ORDER BY starts_at IS NULL, starts_at, id LIMIT $3) AS upcoming
        ORDER BY starts_at NULLS LAST, id";
    let select = sql!(select, staff.org.id, Time::now().minus_s(LISTED_FOR_S), MAX_DEPARTURES);
    Ok(select.all::<BoardingTrip>(&app.store.reader).await?.into())
}
