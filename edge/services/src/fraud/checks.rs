//! The stored result of screening. Every change makes a new version of the order.

use base::config::fraud::Decision;
use base::config::retention;
use base::error::{Error, Result};
use base::jobs::{Payload as _, timers};
use base::store::{Step, Store, Transaction, Write, Writes, fields, row, sql, text_enum};
use base::time::Time;
use sales::hooks::Screening;
use sales::ids::OrderId;
use sales::orders::bookings::{self, Booking};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::facts::Facts;
use crate::app::App;

const PURGE_INTERVAL_S: u32 = 3600;

base::job!(pub(super) ExpireReview(String) = "expire_review");

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = ReviewStatus)]
pub(super) enum Status {
    /// By a rule or the hook, as is `Denied`.
    Allowed,
    Denied,
    Pending,
    /// By staff, as is `Rejected`.
    Approved,
    Rejected,
    /// Not decided in time, which counts as rejected.
    TimedOut,
    /// The order ended for another reason.
    Withdrawn,
}
text_enum!(Status);

impl From<Decision> for Status {
    fn from(decision: Decision) -> Self {
        match decision {
            Decision::Allow => Self::Allowed,
            Decision::Review => Self::Pending,
            Decision::Deny => Self::Denied,
        }
    }
}

/// One organisation's verdict on its part of an order, or on an exchange.
pub(crate) struct Check {
    pub(super) id: String,
    pub(super) tenant_id: String,
    /// For an exchange, the id of its booking.
    pub(super) order_id: OrderId,
    pub(super) status: Status,
    pub(super) reasons: Vec<String>,
    pub(super) facts: Facts,
    pub(super) created_at: Time,
    /// When a pending review times out.
    pub(super) due_at: Time,
    pub(super) decided_at: Option<Time>,
}
row!(Check: id, tenant_id, order_id, status, reasons, facts, created_at, due_at, decided_at);

impl Check {
    /// The first booking of the order or the exchange.
    pub(super) async fn booking(&self, store: &Store) -> Result<Booking> {
        bookings::get(store, self.order_id.booking(0)).await
    }
}

pub(super) async fn get(store: &Store, id: &str) -> Result<Check> {
    let check = sql!("SELECT * FROM risk_checks WHERE id = $1", id).optional(&store.reader).await?;
    check.ok_or_else(|| Error::not_found("review"))
}

/// `None` if the order has no checks.
pub(super) async fn result(store: &Store, order: OrderId) -> Result<Option<Screening>> {
    let select = sql!("SELECT status FROM risk_checks WHERE order_id = $1", order);
    let all: Vec<(String,)> = select.all(&store.reader).await?;
    if all.contains(&(Status::Pending.to_string(),)) {
        return Ok(Some(Screening::UnderReview));
    }
    Ok((!all.is_empty()).then_some(Screening::Passed))
}

/// The first result for an order stays. Returns whether a new one denies the order.
pub(crate) async fn insert(tx: &mut Transaction, checks: &[Check]) -> Result<bool> {
    let insert = "INSERT INTO risk_checks
        (id, tenant_id, order_id, status, reasons, facts, created_at, due_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT DO NOTHING";
    let mut denied = false;
    for Check { id, tenant_id, order_id, status, reasons, facts, created_at, due_at, .. } in checks
    {
        let row = sql!(insert, id, tenant_id, order_id, status, reasons, facts, created_at, due_at);
        if row.execute(&mut **tx).await? == 0 {
            continue;
        }
        metrics::counter!("risk_checks_total", "status" => status.to_string()).increment(1);
        denied |= *status == Status::Denied;
        if *status == Status::Pending {
            ExpireReview(id.clone()).job(tenant_id).at(*due_at).enqueue(tx).await?;
        }
    }
    Ok(denied)
}

pub(crate) async fn is_pending(tx: &mut Transaction, order: OrderId) -> Result<bool> {
    let select = "SELECT COUNT(*) FROM risk_checks WHERE order_id = $1 AND status = 'pending'";
    Ok(sql!(select, order).count(&mut **tx).await? > 0)
}

/// Returns false if the check was not pending.
pub(super) async fn close(tx: &mut Transaction, id: &str, status: Status) -> Result<bool> {
    let update =
        "UPDATE risk_checks SET status = $2, decided_at = $3 WHERE id = $1 AND status = 'pending'";
    Ok(sql!(update, id, status, Time::now()).execute(&mut **tx).await? == 1)
}

pub(super) async fn purge(app: App) -> Result<()> {
    if timers::claim(&app.store, "purge risk checks", PURGE_INTERVAL_S).await? {
        let delete = "DELETE FROM risk_checks WHERE id IN (
            SELECT id FROM risk_checks WHERE created_at < $1 AND status <> 'pending' LIMIT 1000)";
        let before = retention::cutoff(app.config.retention.risk_checks_days);
        while sql!(delete, before).execute(&app.store.writer).await? > 0 {}
    }
    Ok(())
}

/// Takes an order that has ended out of the review queues.
pub(crate) fn withdraw(writes: &mut Writes, order: OrderId) {
    static WITHDRAW: Write = Write::new(
        Step::Plain,
        "risk_checks",
        "UPDATE risk_checks SET status = 'withdrawn', decided_at = given.at FROM {rows}
        WHERE order_id = purchase AND status = 'pending'",
    );
    writes.add(&WITHDRAW, fields!(purchase = order, at = Time::now()));
}
