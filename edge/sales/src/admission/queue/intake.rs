//! Accepts requests while the queue has room.

use axum::response::Response;
use base::crash;
use base::error::{Code, Error, Result};
use base::http::mark_replayed;
use base::store::columns::to_json;
use base::store::{Store, counters, sql};
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::pb;

use super::{COUNT_QUEUED, Request, Status, routes};
use crate::admission::group_commit::BatchWrite;
use crate::admission::items::Item;
use crate::app::App;

/// With the capacity, this bounds the queue's size in bytes.
const MAX_REQUEST_BYTES: usize = 16 << 10;

pub(super) struct Intake {
    pub store: Store,
    pub capacity: i64,
}

impl BatchWrite for Intake {
    type Item = Request;
    /// False if the queue is full or has a request with this id.
    type Outcome = bool;

    async fn write(&self, requests: &[Request]) -> Result<Vec<bool>> {
        let insert =
            "INSERT INTO reservation_requests (id, seq, user_id, items, run_at, created_at)
            VALUES ($1, $2, $3, $4, 0, $5) ON CONFLICT DO NOTHING";
        let mut tx = self.store.begin().await?;
        // The counter's lock also makes the bound exact across processes.
        let first = counters::draw(&mut tx, "reservation_requests", requests.len()).await?;
        let mut room = self.capacity - sql!(COUNT_QUEUED).count(&mut *tx).await?;
        let mut outcomes = Vec::with_capacity(requests.len());
        for (Request { id, user_id, items, created_at, .. }, seq) in requests.iter().zip(first..) {
            let insert = sql!(insert, id, seq, user_id, items, created_at);
            let is_new = room > 0 && insert.execute(&mut *tx).await? == 1;
            room -= i64::from(is_new);
            outcomes.push(is_new);
        }
        tx.commit().await?;
        Ok(outcomes)
    }
}

/// Answers 202 once the request is durable. A repeated key gets the request's present state.
pub async fn accept(app: &App, user: &str, id: HoldId, items: &[Item]) -> Result<Response> {
    let items = to_json(&Vec::from_iter(items.iter().map(|item| &item.request)));
    if items.len() > MAX_REQUEST_BYTES {
        let message = format!("a queued request has at most {MAX_REQUEST_BYTES} bytes");
        return Err(Code::from(pb::Code::TooLarge).error(message));
    }
    let (user_id, created_at) = (user.to_owned(), Time::now());
    let request =
        Request { id, seq: 0, user_id, items, status: Status::Queued, error: None, created_at };
    if app.reserve_queue.intake.slot()?.write(request.clone()).await? {
        crash::point("request_queued");
        app.reserve_queue.accepted.notify_one();
        return routes::accepted(app, request).await;
    }
    match super::find(&app.store, id).await? {
        Some(stored) if stored.items != request.items => Err(Error::key_reused()),
        Some(stored) => routes::accepted(app, stored).await.map(mark_replayed),
        None => Err(Error::overloaded()),
    }
}
