//! The delivery log: one row per attempt, without the message's text.

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::Channel;
use crate::app::App;
use crate::auth::Admin;
use crate::error::Result;
use crate::http::{Page, Paging, Query, Routes};
use crate::ids;
use crate::store::jobs::Job;
use crate::store::{Store, row, sql};
use crate::time::Time;

pub(crate) fn routes() -> Routes {
    Routes::new().routes(routes!(list_deliveries))
}

#[derive(Serialize, ToSchema)]
struct Delivery {
    channel: Channel,
    template: String,
    recipient: String,
    booking_id: Option<String>,
    attempt: u32,
    /// `sent` or `failed`.
    status: String,
    error: Option<String>,
    created_at: Time,
}
row!(Delivery: channel, template, recipient, booking_id, attempt, status, error, created_at);

pub(super) async fn record(
    store: &Store,
    channel: Channel,
    job: &Job,
    to: &str,
    booking: Option<&str>,
    result: &Result<()>,
) -> Result<()> {
    let insert = "INSERT INTO deliveries
        (id, channel, template, recipient, booking_id, attempt, status, error, created_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)";
    let error = result.as_ref().err().map(ToString::to_string);
    let status = if error.is_none() { "sent" } else { "failed" };
    let (id, now) = (ids::new(), Time::now());
    let insert =
        sql!(insert, id, channel, job.template, to, booking, job.attempts, status, error, now);
    insert.execute(&store.writer).await.map(drop)
}

/// List notification attempts, newest first
#[utoipa::path(get, path = "/api/v1/admin/deliveries", security(("token" = ["admin"])),
    params(Paging), responses((status = 200, body = Page<Delivery>)))]
async fn list_deliveries(
    State(app): State<App>,
    _: Admin,
    Query(paging): Query<Paging>,
) -> Result<Page<Delivery>> {
    paging.select(&app.store, "deliveries", "id DESC", |statement| statement).await
}
