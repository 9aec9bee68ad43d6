//! Runs an organisation's queued requests in batches, oldest first.

use std::time::Duration;

use base::crash;
use base::error::{Code, Error, Result};
use base::jobs::{Policy, Progress};
use base::store::sql;
use base::time::Time;
use futures::future::join_all;
use metrics::counter;
use tokio::time::timeout;

use super::{PlaceReservations, Request, Status, StoredError};
use crate::admission::gate::{self, Access};
use crate::admission::items::{Item, ReserveRequest, in_trip};
use crate::admission::surplus::Surplus;
use crate::admission::{incarnation, reserve};
use crate::app::App;
use crate::catalog::sale_state;
use crate::catalog::{names, shows};
use crate::ids::{HoldIds, OrderId};
use crate::orders::bookings;

/// The step timeout applies to each request, so that the others' results are recorded.
pub(crate) const POLICY: Policy = Policy { in_flight: 16, ..Policy::LONG };
const RETRY_DELAY_MS: u64 = 1000;

pub(crate) async fn run(
    app: App,
    PlaceReservations(tenant): PlaceReservations,
) -> Result<Progress> {
    let start = "UPDATE reservation_requests SET attempts = attempts + 1 WHERE id IN (
            SELECT id FROM reservation_requests
            WHERE tenant_id = $1 AND status = 'queued' AND run_at <= $2 ORDER BY seq LIMIT $3)
        RETURNING *";
    let start = sql!(start, tenant, Time::now(), app.config.reserve_queue.batch_size.get());
    let mut requests: Vec<Request> = start.all(&app.store.writer).await?;
    requests.sort_by_key(|request| request.seq);
    let results = join_all(Vec::from_iter(requests.iter().map(|it| attempt(&app, it)))).await;
    crash::point("requests_processed");
    record(&app, &requests, results).await?;
    let next =
        "SELECT MIN(run_at) FROM reservation_requests WHERE tenant_id = $1 AND status = 'queued'";
    let (next,): (Option<i64>,) = sql!(next, tenant).one(&app.store.reader).await?;
    Ok(next.map_or(Progress::Done, |at| Progress::RunAt(Time(at).max(Time::now()))))
}

/// Returns `None` if the request should run again.
async fn attempt(app: &App, request: &Request) -> Option<Result<()>> {
    let trips: Vec<ReserveRequest> = match serde_json::from_str(&request.items) {
        Ok(trips) => trips,
        Err(error) => return Some(Err(Error::internal(error))),
    };
    let step_timeout = Duration::from_millis(app.config.saga.step_timeout_ms.get().into());
    // An accepted request outlasts a closed cluster: its wait starts again when that is reopened.
    let waits_since = request.created_at.max(app.cluster.closure.last_seen());
    let deadline = waits_since.plus_s(app.config.reserve_queue.max_wait_s.get());
    let error = if deadline.has_passed() {
        Error::overloaded()
    } else {
        match timeout(step_timeout, place(app, request, &trips)).await.ok()? {
            Ok(()) => return Some(Ok(())),
            Err(error) if error.status() >= 500 => {
                tracing::debug!(request = %request.id, %error, "queued reservation will be retried");
                return None;
            }
            Err(refusal) => refusal,
        }
    };
    // An earlier attempt may have been interrupted after its holds, or after placing the order.
    if request.attempts > 1 && error.code != Code::IDEMPOTENCY_MISMATCH {
        if bookings::exists(&app.store.reader, request.id).await.ok()? {
            return Some(Ok(()));
        }
        release(app, request, &trips).await.ok()?;
    }
    Some(Err(error))
}

async fn place(app: &App, request: &Request, trips: &[ReserveRequest]) -> Result<()> {
    let mut items = Vec::new();
    for (position, trip) in trips.iter().enumerate() {
        let failed = |error| in_trip(error, position, trips.len());
        let show = app.shows.get(&trip.show_id()?).await.map_err(failed)?;
        let accepted = request.incarnations.0.get(position).copied().flatten();
        if !incarnation::is_current(accepted, &show) {
            return Err(failed(sale_state::departed()));
        }
        let accepted = request.incarnations.names_id(position, trips.len());
        let show = names::as_seen(app, show, accepted).await.map_err(failed)?;
        items.push(Item::new(show, trip.clone()).map_err(failed)?);
    }
    let admitted = gate::admit(app, &request.user_id, &items, Access::Queued).await?;
    reserve::place(app, admitted, Some(request.id)).await.map(drop)
}

async fn release(app: &App, request: &Request, trips: &[ReserveRequest]) -> Result<()> {
    let mut known = Vec::new();
    for trip in trips {
        known.extend(shows::find(&app.store, &trip.show_id()?).await?.map(|show| show.trip_id));
    }
    let order = OrderId::of_first_booking(request.id);
    for ids in [HoldIds::First(order), HoldIds::Second(order)] {
        Surplus { trips: known.clone(), ids, fence: None }.release_later(app);
    }
    Ok(())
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
                (Status::Failed, Some(StoredError::from(error)))
            }
        };
        sql!(update, request.id, status, failure, retry_at).execute(&mut *tx).await?;
    }
    tx.commit().await
}
