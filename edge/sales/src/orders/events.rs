//! The order event log. It is append-only and written in the transaction of each status change.

use std::sync::LazyLock;

use base::error::Result;
use base::store::bulk_insert::BulkInsert;
use base::store::{Statement, Transaction, counters, row, sql, text_enum};
use base::time::Time;
use serde::{Deserialize, Serialize};
use sqlx::AnyExecutor;

use super::bookings::{Booking, BookingStatus};

static INSERT: LazyLock<BulkInsert> = LazyLock::new(|| {
    let columns = "seq, tenant_id, kind, previous, order_id, booking_id, show_id, from_stop, \
        to_stop, zone, quantity, amount, currency, reserved_at, at";
    BulkInsert::new("order_events", columns, "")
});

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    Reserved,
    /// The first payment attempt began.
    Paying,
    /// Money was captured, also by a duplicate or late payment.
    Paid,
    Review,
    Confirmed,
    Cancelled,
    /// The seats were lost before the payment arrived. An unpaid hold expires without an event.
    Expired,
    /// The provider has returned the money.
    Refunded,
}
text_enum!(EventKind);

/// What happened to one booking.
pub struct OrderEvent {
    /// Counts from 1, without gaps and in commit order.
    pub seq: i64,
    pub tenant_id: String,
    pub kind: EventKind,
    /// The booking's status before the event.
    pub previous: Option<BookingStatus>,
    pub order_id: String,
    pub booking_id: String,
    pub show_id: String,
    pub from_stop: u16,
    pub to_stop: u16,
    pub zone: Option<String>,
    pub quantity: u32,
    pub amount: i64,
    pub currency: String,
    pub reserved_at: Time,
    pub at: Time,
}
row!(OrderEvent: seq, tenant_id, kind, previous, order_id, booking_id, show_id, from_stop, to_stop,
    zone, quantity, amount, currency, reserved_at, at);

impl OrderEvent {
    /// `booking` is as it was before the event. [`append`] assigns the number.
    pub fn new(kind: EventKind, booking: &Booking, at: Time) -> Self {
        let is_first = kind == EventKind::Reserved;
        Self {
            seq: 0,
            tenant_id: booking.tenant_id.clone(),
            kind,
            previous: (!is_first).then_some(booking.status),
            order_id: booking.order_id().to_string(),
            booking_id: booking.id.to_string(),
            show_id: booking.show_id.clone(),
            from_stop: booking.from_stop,
            to_stop: booking.to_stop,
            zone: booking.zone.clone(),
            quantity: booking.quantity,
            amount: booking.amount,
            currency: booking.currency.clone(),
            reserved_at: booking.created_at,
            at,
        }
    }
}

/// Must be the transaction's last write: other writers of the log wait until it commits.
pub async fn append(tx: &mut Transaction, mut events: Vec<OrderEvent>) -> Result<()> {
    if events.is_empty() {
        return Ok(());
    }
    let first = counters::draw(tx, "order_events", events.len()).await?;
    for (event, seq) in events.iter_mut().zip(first..) {
        event.seq = seq;
    }
    INSERT.run(tx, &events, bind).await.map(drop)
}

/// The events that follow `after_seq`. No event with a lower number can appear later.
pub async fn read(db: impl AnyExecutor<'_>, after_seq: i64, limit: u32) -> Result<Vec<OrderEvent>> {
    let select = "SELECT * FROM order_events WHERE seq > $1 ORDER BY seq LIMIT $2";
    sql!(select, after_seq, limit).all(db).await
}

fn bind(insert: Statement, event: &OrderEvent) -> Statement {
    insert
        .bind(&event.seq)
        .bind(&event.tenant_id)
        .bind(&event.kind)
        .bind(&event.previous)
        .bind(&event.order_id)
        .bind(&event.booking_id)
        .bind(&event.show_id)
        .bind(&event.from_stop)
        .bind(&event.to_stop)
        .bind(&event.zone)
        .bind(&event.quantity)
        .bind(&event.amount)
        .bind(&event.currency)
        .bind(&event.reserved_at)
        .bind(&event.at)
}
