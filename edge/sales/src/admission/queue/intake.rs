//! Accepts requests while the queue has room.
//!
//! The shares of an organisation and of a buyer shrink with the free room, so that a busy one
//! leaves room for the others.

use std::collections::BTreeSet;

use axum::response::Response;
use base::crash;
use base::error::{Code, Error, Result};
use base::http::mark_replayed;
use base::jobs::Payload as _;
use base::store::columns::to_json;
use base::store::group_commit::BatchWrite;
use base::store::{Store, counters, sql};
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::pb;

use super::{Incarnations, PlaceReservations, Request, Status, routes};
use crate::admission::gate::Admitted;
use crate::app::App;

/// With the capacity, this bounds the queue's size in bytes.
const MAX_REQUEST_BYTES: usize = 16 << 10;
/// One organisation alone can fill four fifths of the queue.
const TENANT_REQUESTS_PER_FREE_PLACE: i64 = 4;
const FREE_PLACES_PER_BUYER_REQUEST: i64 = 100;
const MIN_BUYER_REQUESTS: i64 = 4;

pub(super) struct Intake {
    pub store: Store,
    pub capacity: i64,
}

impl BatchWrite for Intake {
    type Item = Request;
    /// False if there is no room for it, or the queue has a request with this id.
    type Outcome = bool;

    async fn write(&self, requests: &[Request]) -> Result<Vec<bool>> {
        let insert = "INSERT INTO reservation_requests
                (id, seq, tenant_id, user_id, items, incarnations, run_at, created_at)
            SELECT $1, $2, $3, $4, $5, $6, 0, $7 WHERE $8 > (
                SELECT COUNT(*) FROM reservation_requests WHERE user_id = $4 AND status = 'queued')
            ON CONFLICT DO NOTHING";
        let mut tx = self.store.begin().await?;
        // The counter's lock also makes the bound exact across processes.
        let first = counters::draw(&mut tx, "reservation_requests", requests.len()).await?;
        let mut queued = super::depth_by_tenant(&mut *tx).await?;
        let mut room = self.capacity - queued.values().sum::<i64>();
        let mut outcomes = Vec::with_capacity(requests.len());
        let mut tenants = BTreeSet::new();
        for (request, seq) in requests.iter().zip(first..) {
            let Request { id, tenant_id, user_id, items, incarnations, created_at, .. } = request;
            let of_tenant = queued.entry(tenant_id.clone()).or_default();
            let per_buyer = (room / FREE_PLACES_PER_BUYER_REQUEST).max(MIN_BUYER_REQUESTS);
            let insert = sql!(insert, id, seq, tenant_id, user_id, items, incarnations, created_at);
            let is_new = *of_tenant < room * TENANT_REQUESTS_PER_FREE_PLACE
                && insert.bind(&per_buyer).execute(&mut *tx).await? == 1;
            if is_new {
                room -= 1;
                *of_tenant += 1;
                tenants.insert(tenant_id);
            }
            outcomes.push(is_new);
        }
        for tenant in tenants {
            PlaceReservations(tenant.clone()).job(tenant).unique().enqueue(&mut tx).await?;
        }
        self.store.commit_jobs(tx).await?;
        Ok(outcomes)
    }
}

/// Answers 202 once the request is durable. A repeated key gets the request's present state.
pub async fn accept(app: &App, admitted: &Admitted<'_>, id: HoldId) -> Result<Response> {
    // A closed cluster would leave the request waiting for an unknown time.
    app.cluster.closure.ensure_open()?;
    let trips = admitted.items;
    let items = to_json(&Vec::from_iter(trips.iter().map(|item| &item.request)));
    if items.len() > MAX_REQUEST_BYTES {
        let message = format!("a queued request has at most {MAX_REQUEST_BYTES} bytes");
        return Err(Code::from(pb::Code::TooLarge).error(message));
    }
    let request = Request {
        id,
        seq: 0,
        tenant_id: trips[0].show.tenant_id.clone(),
        user_id: admitted.user.to_owned(),
        items,
        incarnations: Incarnations::of(trips),
        attempts: 0,
        status: Status::Queued,
        error: None,
        created_at: Time::now(),
    };
    if app.reserve_queue.intake.slot()?.write(request.clone()).await? {
        crash::point("request_queued");
        return routes::accepted(app, request).await;
    }
    match super::find(&app.store, id).await? {
        Some(stored) if stored.items != request.items => Err(Error::key_reused()),
        Some(stored) => routes::accepted(app, stored).await.map(mark_replayed),
        None => Err(Error::overloaded()),
    }
}
