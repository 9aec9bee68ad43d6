//! The order event log, which is written in the transaction of each status change.
//!
//! Events are numbered without gaps, and the numbers become visible in order. That takes a lock,
//! so on PostgreSQL [`number`] does it after the commit. SQLite has only one writer anyway.

use base::error::Result;
use base::store::{Step, Store, Transaction, Write, Writes, counters, fields, sql, text_enum};
use base::time::Time;
use mutants::ProcessMutant;
use serde::{Deserialize, Serialize};

use super::bookings::{Booking, BookingStatus};

const COUNTER: &str = "order_event_numbers";

static INSERT: Write = Write::new(Step::Plain, "order_events", "{insert} ORDER BY place");
static INSERT_NUMBERED: Write = Write::new(
    Step::Plain,
    "order_events",
    "INSERT INTO order_events ({columns}, seq) SELECT {columns},
        place + (SELECT last_number FROM counters WHERE name = 'order_event_numbers') FROM {rows}",
);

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
    /// The money for places has gone back. The amount is negative if that has failed since.
    Refunded,
    /// Goodwill from staff, or a change of the booking's part of a payment's `other_returns`.
    OtherReturn,
    /// An exchange has moved money between two bookings. The old one's amount is negative.
    Exchanged,
    /// Giving up a date of a season ticket has made another dearer. The first's amount is negative.
    Repriced,
    /// Tickets have become cheaper by this amount, because their ride was less than was sold.
    Compensated,
    /// These three let reports tell exchanges from other reservations, sales and cancellations.
    ExchangeStarted,
    ExchangedIn,
    ExchangedOut,
}
text_enum!(EventKind);

/// What happened to one booking.
pub struct OrderEvent {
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

impl OrderEvent {
    /// `booking` is as it was before the event.
    pub fn new(kind: EventKind, booking: &Booking, at: Time) -> Self {
        let is_first = kind == EventKind::Reserved;
        Self {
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

pub(crate) fn append(writes: &mut Writes, is_sqlite: bool, events: &[OrderEvent]) {
    for event in events {
        writes.add(
            if is_sqlite { &INSERT_NUMBERED } else { &INSERT },
            fields!(event: tenant_id, kind, previous, order_id, booking_id, show_id, from_stop,
                to_stop, zone, quantity, amount, currency, reserved_at, at),
        );
    }
    if !events.is_empty() && (is_sqlite || ProcessMutant::SharesAnOrderLock.is_planted()) {
        writes.add(
            &counters::ORDER_EVENTS,
            fields!(events = if is_sqlite { events.len() as i64 } else { 0 }),
        );
    }
}

/// Numbers up to `limit` committed events. Those of one order keep their sequence, because they
/// were inserted under its lock.
#[base::boxed]
pub async fn number(store: &Store, limit: u32) -> Result<()> {
    let any = "SELECT arrival FROM order_events WHERE seq IS NULL ORDER BY arrival LIMIT 1";
    if store.is_sqlite || sql!(any).optional::<(i64,)>(&store.reader).await?.is_none() {
        return Ok(());
    }
    let update = "UPDATE order_events SET seq = $1 + batch.place - 1
        FROM (SELECT arrival, ROW_NUMBER() OVER (ORDER BY arrival) AS place FROM order_events
            WHERE seq IS NULL ORDER BY arrival LIMIT $2) AS batch
        WHERE seq IS NULL AND order_events.arrival = batch.arrival";
    let mut tx = store.begin().await?;
    // Drawing no number takes the counter's lock.
    let first = counters::draw(&mut tx, COUNTER, 0).await?;
    let count = sql!(update, first, limit).execute(&mut *tx).await?;
    counters::draw(&mut tx, COUNTER, count as usize).await?;
    tx.commit().await
}

pub async fn delete_through(tx: &mut Transaction, seq: i64) -> Result<()> {
    sql!("DELETE FROM order_events WHERE seq <= $1", seq).execute(&mut **tx).await.map(drop)
}
