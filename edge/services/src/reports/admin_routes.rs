//! Routes that watch and rebuild the projections.

use axum::extract::State;
use base::error::Result;
use base::http::{Accepted, Data, Empty, Json};
use base::store::sql;
use base::tenant::PLATFORM;
use identity::audit::{self, Actor};
use identity::auth::Admin;
use serde::Serialize;
use serde_json::json;
use sqlx::AssertSqlSafe;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::cursor::{self, Cursor};
use super::feed;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get_report_lag)).routes(routes!(rebuild_reports))
}

/// What the projections have yet to process. All are 0 when the reports are up to date.
#[derive(Serialize, ToSchema)]
struct ReportLag {
    order_events: i64,
    feed_changes: i64,
    /// Trips whose bookings must be listed, because the feed lacks part of their history.
    stale_trips: i64,
}

/// Get how far the reports lag behind
#[utoipa::path(get, path = "/api/v1/admin/reports", security(("token" = ["admin"])),
    responses((status = 200, body = Data<ReportLag>)))]
async fn get_report_lag(State(app): State<App>, _: Admin) -> Result<Data<ReportLag>> {
    let store = &app.store;
    let lag = |end: i64, cursor: Cursor| (end - cursor.position.unwrap_or(0)).max(0);
    let uncounted = format!("SELECT COUNT(*) FROM {}", cursor::UNCOUNTED_EVENTS);
    let order_events = sql!(AssertSqlSafe(uncounted)).count(&store.reader).await?;
    let mut feed_changes = 0;
    for shard in 0..app.cluster.client.shard_count() {
        let end = feed::end_offset(&app, shard).await?.cast_signed();
        feed_changes += lag(end, Cursor::read(store, &cursor::of_shard(shard)).await?);
    }
    let stale = "SELECT COUNT(*) FROM report_trips
        JOIN shows ON shows.trip_id = report_trips.trip_id WHERE state = 'stale'";
    let stale_trips = sql!(stale).count(&store.reader).await?;
    Ok(ReportLag { order_events, feed_changes, stale_trips }.into())
}

/// Build all reports again from the order events and the change feed
#[utoipa::path(post, path = "/api/v1/admin/reports/rebuild", security(("token" = ["admin"])),
    responses((status = 202, body = Data<Empty>)))]
async fn rebuild_reports(
    State(app): State<App>,
    Admin(admin): Admin,
    Json(_body): Json<Empty>,
) -> Result<Accepted> {
    let mut tx = app.store.begin().await?;
    cursor::reset_all(&mut tx).await?;
    let actor = Actor::user(PLATFORM, &admin.id);
    audit::record(&mut tx, actor, "reports.rebuild", PLATFORM, json!({})).await?;
    tx.commit().await?;
    Ok(Accepted)
}
