//! Reads, locks and writes an order's rows.

use base::error::{Code, Error, Result};
use base::store::{Connection, Store, Transaction, row, sql};

use super::bookings::{self, Booking, BookingStatus};
use super::{Order, issues, ledger, reference, refunds, tickets};
use crate::ids::OrderId;
use crate::payments::records as payments;

/// A reference has 40 bits, so even one collision is rare.
const REFERENCE_ATTEMPTS: u32 = 8;

#[base::boxed]
pub async fn get(store: &Store, id: OrderId) -> Result<Order> {
    read(&mut store.reader.acquire().await?, id).await
}

/// The order that contains this booking.
pub async fn of(store: &Store, booking: Booking) -> Result<Order> {
    if booking.journey_id.is_none() && booking.status == BookingStatus::Reserved {
        return Ok(Order::new(vec![booking]));
    }
    get(store, booking.order_id()).await
}

pub async fn by_reference(store: &Store, typed: &str) -> Result<OrderId> {
    let select = sql!("SELECT id FROM orders WHERE reference = $1", reference::normalize(typed));
    let found = select.optional::<(String,)>(&store.reader).await?;
    found.ok_or_else(|| Error::not_found("order"))?.0.parse()
}

struct Head {
    reference: String,
    status: BookingStatus,
    version: i64,
    tickets: i64,
    payments: i64,
    others: i64,
}
row!(Head: reference, status, version, tickets, payments, others);

async fn read(db: &mut Connection, id: OrderId) -> Result<Order> {
    let select = sql!("SELECT * FROM bookings WHERE id = $1 OR journey_id = $1", id);
    let mut bookings: Vec<Booking> = select.all(&mut *db).await?;
    if bookings.first().is_none_or(|booking| booking.order_id() != id) {
        return Err(Error::not_found("order"));
    }
    bookings.sort_by_cached_key(|booking| {
        let exchange = booking.exchange.as_ref().map(|exchange| exchange.number);
        (exchange, id.bookings().position(|id| id == booking.id))
    });
    let mut order = Order::new(bookings);
    // Most of an order's lists are empty, and counting them here saves a round trip for each.
    let select = "SELECT reference, status, version,
            (SELECT COUNT(*) FROM tickets WHERE order_id = $1) AS tickets,
            (SELECT COUNT(*) FROM payments WHERE booking_id = $1) AS payments,
            (SELECT COUNT(*) FROM refunds WHERE order_id = $1)
                + (SELECT COUNT(*) FROM payment_issues WHERE order_id = $1) AS others
        FROM orders WHERE id = $1";
    let Some(head) = sql!(select, id).optional(&mut *db).await? else { return Ok(order) };
    let Head { reference, status, version, tickets, payments, others } = head;
    (order.reference, order.status, order.version) = (Some(reference), status, version);
    if tickets > 0 {
        order.tickets = sql!("SELECT * FROM tickets WHERE order_id = $1", id).all(&mut *db).await?;
        order.tickets.sort_by_key(|ticket| ticket.id);
    }
    if payments > 0 {
        let select = sql!("SELECT * FROM payments WHERE booking_id = $1 ORDER BY attempt", id);
        order.payments = select.all(&mut *db).await?;
    }
    if order.payments.iter().any(|payment| payment.status.is_captured()) {
        order.ledger = ledger::rows::read(db, id).await?;
    }
    // Without the lock, a refund may have become due since they were counted.
    if others > 0 || order.payments.iter().any(|payment| payment.refund_due > 0) {
        let select = sql!("SELECT * FROM refunds WHERE order_id = $1 ORDER BY created_at, id", id);
        order.refunds = select.all(&mut *db).await?;
        let select = sql!("SELECT * FROM payment_issues WHERE order_id = $1 ORDER BY id", id);
        order.issues = select.all(db).await?;
    }
    Ok(order)
}

/// Creates the order's own row if necessary. Reserving leaves that out, to stay fast.
#[base::boxed]
pub(super) async fn lock(tx: &mut Transaction, id: OrderId) -> Result<Order> {
    // SQLite has no SELECT … FOR UPDATE.
    let lock = "UPDATE orders SET tenant_id = tenant_id WHERE id = $1";
    let insert =
        "INSERT INTO orders (id, tenant_id, reference, user_id, created_at, status, version)
        SELECT id, tenant_id, $2, user_id, created_at, status, 1 FROM bookings WHERE id = $1
        ON CONFLICT DO NOTHING";
    for _ in 0..REFERENCE_ATTEMPTS {
        if sql!(lock, id).execute(&mut **tx).await? == 1
            || sql!(insert, id, reference::random()).execute(&mut **tx).await? == 1
        {
            return read(tx, id).await;
        }
    }
    Err(Error::not_found("order"))
}

/// Locks a reservation of one booking, and deletes its order's row so that it can join another.
pub(super) async fn take_reservation(tx: &mut Transaction, id: OrderId) -> Result<Booking> {
    let mut order = lock(tx, id).await?;
    order.first().ensure_live()?;
    if order.status() != BookingStatus::Reserved || order.first().amendments.is_some() {
        return Err(Code::CONFLICT.error("the new places are being bought separately"));
    }
    sql!("DELETE FROM orders WHERE id = $1", id).execute(&mut **tx).await?;
    Ok(order.bookings.swap_remove(0))
}

/// Writes the rows that differ from `stored`, which must still be the present version.
#[base::boxed]
pub(super) async fn save(tx: &mut Transaction, stored: &Order, order: &Order) -> Result<()> {
    if order == stored && stored.version > 0 {
        return Ok(());
    }
    let update = "UPDATE orders SET status = $2, version = $3 + 1 WHERE id = $1 AND version = $3";
    if sql!(update, order.id(), order.status, stored.version).execute(&mut **tx).await? == 0 {
        return Err(Error::unavailable("the order", "it was changed concurrently"));
    }
    ledger::rows::append(tx, &stored.ledger, order).await?;
    for booking in changed(&stored.bookings, &order.bookings) {
        bookings::update(tx, booking).await?;
    }
    for payment in changed(&stored.payments, &order.payments) {
        payments::save(tx, payment).await?;
    }
    for refund in changed(&stored.refunds, &order.refunds) {
        refunds::save(tx, refund).await?;
    }
    for issue in changed(&stored.issues, &order.issues) {
        issues::save(tx, issue).await?;
    }
    let mut rows = Vec::new();
    for ticket in changed(&stored.tickets, &order.tickets) {
        rows.push((order.booking(ticket.id.booking)?, ticket));
    }
    tickets::save(tx, &rows).await
}

/// A change only appends to an order's lists, or edits their items in place.
fn changed<'a, T: PartialEq>(old: &[T], new: &'a [T]) -> Vec<&'a T> {
    let differs = |(index, row)| (old.get(index) != Some(row)).then_some(row);
    new.iter().enumerate().filter_map(differs).collect()
}
