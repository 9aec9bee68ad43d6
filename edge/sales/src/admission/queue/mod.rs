//! Reservations that are accepted first and processed later (`Prefer: respond-async`).
//!
//! Requests are rows, so that they can be counted against a bound and accepted in batches. One job
//! per organisation runs them.

pub(crate) mod intake;
pub(crate) mod routes;
pub(crate) mod worker;

use std::collections::HashMap;

use base::config::Config;
use base::error::{Error, Result};
use base::store::columns::{from_json, stored_as, to_json};
use base::store::group_commit::GroupCommit;
use base::store::{Executor, Store, row, sql, text_enum};
use base::time::Time;
use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use self::intake::Intake;
use super::incarnation;
use super::items::Item;
use crate::catalog::names::NamesId;

pub use self::intake::accept;
pub use self::routes::RequestView;
pub use self::routes::routes;

base::job!(
    /// Runs the queued requests of this organisation.
    pub PlaceReservations(String) = "place_reservations"
);

pub struct ReserveQueue {
    intake: GroupCommit<Intake>,
}

impl ReserveQueue {
    pub fn spawn(config: &Config, store: Store) -> Self {
        let intake = Intake { store, capacity: config.reserve_queue.capacity.get().into() };
        Self { intake: GroupCommit::spawn(intake) }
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
struct StoredError {
    status: u16,
    code: String,
    message: String,
    #[schema(value_type = Object)]
    details: Map<String, Value>,
}
stored_as!(StoredError, String, to_json, from_json);

impl From<Error> for StoredError {
    fn from(error: Error) -> Self {
        let status = error.status();
        let code = error.code.name.to_owned();
        Self { status, code, message: error.message, details: error.details }
    }
}

/// The incarnation of each trip when the request was accepted, and then the `names_id` of each.
/// Earlier releases write and read only the first half.
#[derive(Clone, Serialize, Deserialize)]
struct Incarnations(Vec<Option<i64>>);
stored_as!(Incarnations, String, to_json, from_json);

impl Incarnations {
    fn of(items: &[Item]) -> Self {
        let names = items.iter().map(|item| Some(item.show.terms.if_names().cast_signed()));
        Self(items.iter().map(|item| incarnation::of(&item.show)).chain(names).collect())
    }

    fn names_id(&self, position: usize, trips: usize) -> Option<NamesId> {
        NamesId::from_wire(self.0.get(trips + position).copied()??.cast_unsigned())
    }
}

#[derive(Clone)]
struct Request {
    /// Also the id of the order.
    id: HoldId,
    /// The position in the order of acceptance.
    seq: i64,
    /// The organisation of the first trip.
    tenant_id: String,
    user_id: String,
    /// JSON: one `ReserveRequest` per trip.
    items: String,
    incarnations: Incarnations,
    /// How often it was started.
    attempts: u32,
    status: Status,
    error: Option<StoredError>,
    created_at: Time,
}
row!(Request: id, seq, tenant_id, user_id, items, incarnations, attempts, status, error,
    created_at);

async fn find(store: &Store, id: HoldId) -> Result<Option<Request>> {
    sql!("SELECT * FROM reservation_requests WHERE id = $1", id).optional(&store.reader).await
}

pub async fn depth(store: &Store) -> Result<i64> {
    Ok(depth_by_tenant(&store.reader).await?.values().sum())
}

async fn depth_by_tenant(db: impl Executor) -> Result<HashMap<String, i64>> {
    let select = "SELECT tenant_id, COUNT(*) FROM reservation_requests WHERE status = 'queued'
        GROUP BY tenant_id";
    Ok(HashMap::from_iter(sql!(select).all(db).await?))
}
