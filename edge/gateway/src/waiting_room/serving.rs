//! The number that a queue is serving. Each round of admission renews this process's copy.

use std::time::Duration;

use base::cache::Cache;
use base::error::{Error, Result};
use base::store::{row, sql};
use base::time::Time;
use client_sdk::ids::TripId;
use serde::Serialize;
use utoipa::ToSchema;

use super::pace::PollPace;
use super::queue::QueueStatus;
use crate::app::App;

const MAX_ROOMS: u64 = 10_000;
/// Outlasts a late round. Without rounds, which need a waiting buyer, it limits the reads.
const TTL: Duration = Duration::from_secs(2);

/// The rows of [`Queue`], with `max_active` as `$1`.
macro_rules! queues {
    ($condition:literal) => {
        concat!(
            "SELECT * FROM (SELECT q.*, (SELECT e.admitted_at FROM queue_entries e
                WHERE e.show_id = q.show_id AND e.ticket <= admitted_through - $1 + 1
                ORDER BY e.ticket DESC LIMIT 1) AS turnover_since FROM queues q) AS q WHERE ",
            $condition
        )
    };
}
pub(super) use queues;

/// The row of a room.
pub struct Queue {
    /// The room's id.
    pub show_id: String,
    pub incarnation: Option<i64>,
    pub(super) trip_id: Option<TripId>,
    pub(super) admit_per_minute: Option<u32>,
    pub(super) last_ticket: i64,
    pub(super) admitted_through: i64,
    pub(super) status: QueueStatus,
    pub(super) paced_until_us: i64,
    /// When the first of the last `max_active` buyers was admitted.
    turnover_since: Option<Time>,
}
row!(Queue: show_id, incarnation, trip_id, admit_per_minute, last_ticket, admitted_through, status,
    paced_until_us, turnover_since);

#[derive(Clone, Copy, Serialize, ToSchema)]
#[schema(as = NowServing)]
pub(super) struct Serving {
    /// The buyers with a `ticket` up to this have had their turn.
    pub(super) now_serving: i64,
    /// For all others: `waiting`, `sold_out` or `closed`.
    pub(super) status: QueueStatus,
    pub(super) poll: PollPace,
}

impl Queue {
    pub(super) async fn find(app: &App, room: &str) -> Result<Option<Self>> {
        let select = sql!(queues!("show_id = $2"), app.config.waiting_room.max_active.get(), room);
        select.optional(&app.store.reader).await
    }

    pub(super) fn serving(&self, app: &App, admit_per_minute: Option<u32>) -> Serving {
        let turnover_ms = self.turnover_since.map_or(0, |since| (Time::now().0 - since.0).max(0));
        let settings = &app.config.waiting_room;
        let poll = PollPace::new(settings, admit_per_minute, turnover_ms.cast_unsigned());
        Serving { now_serving: self.admitted_through, status: self.status, poll }
    }
}

pub(super) struct ServingCache(Cache<Serving>);

impl ServingCache {
    pub(super) fn new() -> Self {
        Self(Cache::new(MAX_ROOMS, Some(TTL)))
    }

    pub(super) async fn get(&self, app: &App, room: &str) -> Result<Serving> {
        let load = async {
            let queue = Box::pin(Queue::find(app, room)).await?;
            let queue = queue.ok_or_else(|| Error::not_found("waiting room"))?;
            Ok(queue.serving(app, queue.admit_per_minute))
        };
        self.0.get_or_load(room, load).await
    }

    pub(super) async fn set(&self, room: &str, serving: Serving) {
        self.0.insert(room.to_owned(), serving).await;
    }

    pub(super) async fn forget(&self, room: &str) {
        self.0.invalidate(room).await;
    }
}
