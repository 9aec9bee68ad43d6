//! The trips that staff can check passengers in for.

use axum::extract::State;
use base::error::Result;
use base::http::{LongPaging, Page, Paging, Query};
use base::store::{Statement, Store, row, sql};
use base::time::Time;
use identity::orgs::{Staff, can};
use serde::{Deserialize, Serialize};
use sqlx::AssertSqlSafe;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use crate::app::{App, Routes};

/// How long after its last departure a trip is still offered.
const LISTED_FOR_S: u32 = 6 * 3600;

const SOURCE: &str = "(SELECT id AS show_id, trip_id, event_id, title, starts_at,
        CAST(0 AS BIGINT) AS booked, CAST(0 AS BIGINT) AS checked_in,
        CAST(CASE WHEN status = 'published' AND trip_state = 'open' THEN 1 ELSE 0 END AS BIGINT)
            AS on_sale,
        CASE WHEN starts_at <= $3 THEN 1 ELSE 0 END AS has_started,
        CASE WHEN event_id IS NULL THEN 0 ELSE 1 END AS is_event
    FROM (SELECT * FROM shows WHERE tenant_id = $1 AND listed_until > $2
        UNION ALL SELECT * FROM shows WHERE tenant_id = $1 AND listed_until IS NULL) AS own
    WHERE trip_state IN ('open', 'unpriced') AND (status = 'published'
        OR (SELECT 1 FROM tickets WHERE show_id = own.id AND state <> 'void' LIMIT 1) = 1)
    ) AS listed
    WHERE has_started = COALESCE($4, has_started) AND on_sale = COALESCE($5, on_sale)
        AND is_event = COALESCE($6, is_event) AND trip_id = COALESCE($7, trip_id)";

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

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct BoardingFilter {
    /// `false` begins with the next start. `true` lists those that have started, the latest first.
    started: Option<bool>,
    on_sale: Option<bool>,
    /// `true` lists only the shows of events, and `false` only the other trips.
    events: Option<bool>,
    trip_id: Option<String>,
}

/// List the trips under way and to come by their start, with their check-in counts
#[utoipa::path(get, path = "/api/v1/operator/boarding", security(("token" = ["staff:check_in"])),
    params(BoardingFilter, LongPaging), responses((status = 200, body = Page<BoardingTrip>)))]
async fn list_boarding_trips(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    Query(filter): Query<BoardingFilter>,
    Query(paging): Query<LongPaging>,
) -> Result<Page<BoardingTrip>> {
    let now = Time::now();
    let order = match filter.started {
        Some(true) => "starts_at DESC, show_id",
        _ => "starts_at NULLS LAST, show_id",
    };
    let [started, on_sale, events] =
        [filter.started, filter.on_sale, filter.events].map(|flag| flag.map(i64::from));
    let bind = |statement: Statement| {
        let statement = statement.bind(&staff.org.id).bind(&now.minus_s(LISTED_FOR_S)).bind(&now);
        statement.bind(&started).bind(&on_sale).bind(&events).bind(&filter.trip_id)
    };
    let mut page = Paging::from(paging).select(&app.store, SOURCE, order, bind).await?;
    count_tickets(&app.store, &mut page.data).await?;
    Ok(page)
}

/// A statement of its own, so that only the tickets of this page are read.
async fn count_tickets(store: &Store, trips: &mut [BoardingTrip]) -> Result<()> {
    if trips.is_empty() {
        return Ok(());
    }
    let ids = Vec::from_iter((1..=trips.len()).map(|number| format!("${number}"))).join(", ");
    let text = format!(
        "SELECT show_id, COUNT(*), COUNT(CASE WHEN state = 'used' THEN 1 END) FROM tickets
        WHERE show_id IN ({ids}) AND state <> 'void' GROUP BY show_id"
    );
    let select = trips.iter().fold(sql!(AssertSqlSafe(text)), |it, trip| it.bind(&trip.show_id));
    let counts: Vec<(String, i64, i64)> = select.all(&store.reader).await?;
    for (show_id, booked, checked_in) in counts {
        if let Some(trip) = trips.iter_mut().find(|trip| trip.show_id == show_id) {
            trip.booked = booked;
            trip.checked_in = checked_in;
        }
    }
    Ok(())
}
