//! Runs queued requests, oldest first. Any process can take over a request whose lease has ended.

use std::time::Duration;

use base::crash;
use base::error::{Error, Result};
use base::jobs::timers;
use base::store::sql;
use base::time::Time;
use futures::future::join_all;
use metrics::counter;
use sqlx::AssertSqlSafe;
use tokio::time::timeout;

use super::{Failure, Request, Status};
use crate::admission::items::{Item, ReserveRequest, in_trip};
use crate::admission::reserve;
use crate::app::App;
use crate::orders::bookings;

/// How soon retries and other processes' requests are noticed.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A lease outlasts the step timeout, so that a live worker can record its results.
const LEASE_MARGIN_MS: u64 = 1000;
const RETRY_DELAY_MS: u64 = 1000;
const RETENTION_S: u32 = 86_400;
const PURGE_INTERVAL_S: u32 = 3600;

/// Waits for requests, and then empties the queue.
pub async fn process(app: App) -> Result<()> {
    drop(timeout(POLL_INTERVAL, app.reserve_queue.accepted.notified()).await);
    loop {
        let requests = lease(&app).await?;
        if requests.is_empty() {
            return Ok(());
        }
        let results = join_all(Vec::from_iter(requests.iter().map(|it| attempt(&app, it)))).await;
        crash::point("requests_processed");
        record(&app, &requests, results).await?;
    }
}

async fn lease(app: &App) -> Result<Vec<Request>> {
    let due = "SELECT id FROM reservation_requests WHERE status = 'queued' AND run_at <= $1
        ORDER BY seq LIMIT $2";
    let (now, store) = (Time::now(), &app.store);
    // An idle poll must not take SQLite's only writer.
    if sql!(due, now, 1_u32).optional::<(String,)>(&store.reader).await?.is_none() {
        return Ok(Vec::new());
    }
    let locking = if store.is_sqlite { "" } else { "FOR UPDATE SKIP LOCKED" };
    let update = format!(
        "WITH due AS MATERIALIZED ({due} {locking})
        UPDATE reservation_requests SET run_at = $3 WHERE id IN (SELECT id FROM due) RETURNING *"
    );
    let until = now.plus_ms(u64::from(app.config.saga.step_timeout_ms.get()) + LEASE_MARGIN_MS);
    let update = sql!(AssertSqlSafe(update), now, app.config.reserve_queue.batch_size.get(), until);
    let mut requests: Vec<Request> = update.all(&store.writer).await?;
    requests.sort_by_key(|request| request.seq);
    Ok(requests)
}

/// Returns `None` if the request should run again.
async fn attempt(app: &App, request: &Request) -> Option<Result<()>> {
    let max_wait_s = app.config.reserve_queue.max_wait_s.get();
    if request.created_at.plus_s(max_wait_s).has_passed() {
        // An earlier attempt may have placed the order and crashed before recording that.
        let is_placed = bookings::exists(&app.store, request.id).await.ok()?;
        return Some(if is_placed { Ok(()) } else { Err(Error::overloaded()) });
    }
    let step_timeout = Duration::from_millis(app.config.saga.step_timeout_ms.get().into());
    match timeout(step_timeout, place(app, request)).await.ok()? {
        Err(error) if error.status() >= 500 => {
            tracing::debug!(request = %request.id, %error, "queued reservation will be retried");
            None
        }
        result => Some(result),
    }
}

async fn place(app: &App, request: &Request) -> Result<()> {
    let requests: Vec<ReserveRequest> =
        serde_json::from_str(&request.items).map_err(Error::internal)?;
    let (mut items, trips) = (Vec::new(), requests.len());
    for (position, item) in requests.into_iter().enumerate() {
        items.push(Item::resolve(app, item).await.map_err(|e| in_trip(e, position, trips))?);
    }
    reserve::place(app, &request.user_id, request.id, &items).await.map(drop)
}

async fn record(app: &App, requests: &[Request], results: Vec<Option<Result<()>>>) -> Result<()> {
    let update = "UPDATE reservation_requests SET status = $2, error = $3, run_at = $4
        WHERE id = $1 AND status = 'queued'";
    let retry_at = Time::now().plus_ms(RETRY_DELAY_MS);
    let mut tx = app.store.begin().await?;
    for (request, result) in requests.iter().zip(results) {
        let (status, failure) = match result {
            None => (Status::Queued, None),
            Some(Ok(())) => (Status::Reserved, None),
            Some(Err(error)) => {
                counter!("booking_reservation_failures", "code" => error.code.name).increment(1);
                (Status::Failed, Some(Failure::from(error)))
            }
        };
        sql!(update, request.id, status, failure, retry_at).execute(&mut *tx).await?;
    }
    Ok(tx.commit().await?)
}

pub async fn purge(app: App) -> Result<()> {
    if timers::claim(&app.store, "purge reservation requests", PURGE_INTERVAL_S).await? {
        let delete =
            "DELETE FROM reservation_requests WHERE status <> 'queued' AND created_at < $1";
        sql!(delete, Time::now().minus_s(RETENTION_S)).execute(&app.store.writer).await?;
    }
    Ok(())
}
