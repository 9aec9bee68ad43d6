//! The delivery log: one row per attempt, without the message's text.

use axum::extract::State;
use base::config::retention;
use base::error::{Error, Result};
use base::http::{Page, Paging, Query};
use base::ids;
use base::jobs::{Job, timers};
use base::store::{Sealed, Store, Table, row, sql};
use base::time::Time;
use identity::auth::Admin;
use identity::message::{Channel, Message};
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes};

pub(super) const PURGE_POLL_MS: u64 = 60_000;
pub(super) const PURGE_TASK: &str = "delivery retention";

/// A message to an address belongs to an account only if that has verified the address.
pub(super) const TABLE: Table = Table {
    name: "deliveries",
    key: "id",
    sealed: &["recipient", "error"],
    export: Some(
        "SELECT channel, template, recipient, booking_id, status, created_at FROM deliveries
        WHERE user_id = $1 OR email_index = (
            SELECT email_index FROM users WHERE id = $1 AND email_verified_at IS NOT NULL)
        ORDER BY id",
    ),
    erase: &[ERASE],
};
pub(super) const ERASE: &str = "DELETE FROM deliveries WHERE user_id = $1 OR email_index = (
    SELECT email_index FROM users WHERE id = $1 AND email_verified_at IS NOT NULL)";

pub(super) fn routes() -> Routes {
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

struct DeliveryRow {
    channel: Channel,
    template: String,
    recipient: Sealed,
    booking_id: Option<String>,
    attempt: u32,
    status: String,
    /// A provider's error can quote the recipient.
    error: Option<Sealed>,
    created_at: Time,
}
row!(DeliveryRow: channel, template, recipient, booking_id, attempt, status, error, created_at);

impl DeliveryRow {
    fn open(&self, store: &Store) -> Result<Delivery> {
        Ok(Delivery {
            channel: self.channel,
            template: self.template.clone(),
            recipient: store.vault.open(&self.recipient)?,
            booking_id: self.booking_id.clone(),
            attempt: self.attempt,
            status: self.status.clone(),
            error: self.error.as_ref().map(|error| store.vault.open(error)).transpose()?,
            created_at: self.created_at,
        })
    }
}

pub(super) async fn record(
    store: &Store,
    channel: Channel,
    job: &Job,
    message: &Message,
    to: &str,
    error: Option<&Error>,
) -> Result<()> {
    let insert = "INSERT INTO deliveries
        (id, channel, template, recipient, user_id, booking_id, attempt, status, error, created_at,
            email_index)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)";
    let Message { template, user, booking, .. } = message;
    let error = error.map(|error| store.vault.seal(&error.to_string()));
    let status = if error.is_none() { "sent" } else { "failed" };
    let index = user.is_none().then(|| store.vault.index(to));
    let id = ids::new();
    let to = store.vault.seal(to);
    let now = Time::now();
    sql!(insert, id, channel, template, to, user, booking, job.attempts, status, error, now, index)
        .execute(&store.writer)
        .await
        .map(drop)
}

/// Deletes old rows in batches, so that other writers do not wait long.
pub(super) async fn purge(app: App) -> Result<()> {
    // The first claim only starts the timer, which leaves an hour after an upgrade to set the days.
    let timer = sql!("SELECT COUNT(*) FROM schedules WHERE name = $1", PURGE_TASK);
    let is_first = timer.count(&app.store.reader).await? == 0;
    if !timers::claim(&app.store, PURGE_TASK, 3600).await? || is_first {
        return Ok(());
    }
    let delete = "DELETE FROM deliveries WHERE id IN (
            SELECT id FROM deliveries WHERE created_at < $1 ORDER BY created_at LIMIT 500)";
    let before = retention::cutoff(app.config.retention.deliveries_days);
    while sql!(delete, before).execute(&app.store.writer).await? > 0 {}
    Ok(())
}

/// List notification attempts, newest first
#[utoipa::path(get, path = "/api/v1/admin/deliveries", security(("token" = ["admin"])),
    params(Paging), responses((status = 200, body = Page<Delivery>)))]
async fn list_deliveries(
    State(app): State<App>,
    _: Admin,
    Query(paging): Query<Paging>,
) -> Result<Page<Delivery>> {
    let page: Page<DeliveryRow> =
        paging.select(&app.store, "deliveries", "id DESC", |statement| statement).await?;
    Ok(page.with(page.data.iter().map(|row| row.open(&app.store)).collect::<Result<_>>()?))
}
