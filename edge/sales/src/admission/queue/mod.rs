//! Reservations that are accepted first and processed later (`Prefer: respond-async`).
//!
//! Requests are rows rather than outbox jobs, so that they can be counted against a bound, and
//! accepted and leased in batches.

pub mod intake;
pub mod routes;
pub mod worker;

use base::config::Config;
use base::error::{Error, Result};
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Store, row, sql, text_enum};
use base::time::Time;
use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tokio::sync::Notify;
use utoipa::ToSchema;

use self::intake::Intake;
use super::group_commit::GroupCommit;

pub use self::intake::accept;
pub use self::routes::RequestView;
pub use self::routes::routes;
pub use self::worker::{process, purge};

const COUNT_QUEUED: &str = "SELECT COUNT(*) FROM reservation_requests WHERE status = 'queued'";

pub struct ReserveQueue {
    intake: GroupCommit<Intake>,
    /// Wakes this process's worker ahead of its next poll.
    accepted: Notify,
}

impl ReserveQueue {
    pub fn spawn(config: &Config, store: Store) -> Self {
        let intake = Intake { store, capacity: config.reserve_queue.capacity.get().into() };
        Self { intake: GroupCommit::spawn(intake), accepted: Notify::new() }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = ReservationRequestStatus)]
enum Status {
    Queued,
    Reserved,
    Failed,
}
text_enum!(Status);

/// The error that a synchronous request would have got.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = ReservationFailure)]
struct Failure {
    status: u16,
    code: String,
    message: String,
    #[schema(value_type = Object)]
    details: Map<String, Value>,
}
stored_as!(Failure, String, to_json, from_json);

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let (status, code) = (error.status(), error.code.name.to_owned());
        Self { status, code, message: error.message, details: error.details }
    }
}

#[derive(Clone)]
struct Request {
    /// Also the id of the order.
    id: HoldId,
    /// The position in the order of acceptance.
    seq: i64,
    user_id: String,
    /// JSON: one `ReserveRequest` per trip.
    items: String,
    status: Status,
    error: Option<Failure>,
    created_at: Time,
}
row!(Request: id, seq, user_id, items, status, error, created_at);

async fn find(store: &Store, id: HoldId) -> Result<Option<Request>> {
    sql!("SELECT * FROM reservation_requests WHERE id = $1", id).optional(&store.reader).await
}

pub async fn depth(store: &Store) -> Result<i64> {
    sql!(COUNT_QUEUED).count(&store.reader).await
}
