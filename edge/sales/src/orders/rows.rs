//! Reads, locks and writes an order's rows.

use std::sync::LazyLock;

use base::error::{Error, Result};
use base::store::lists::{List, Lists, Query};
use base::store::{Connection, Step, Store, Transaction, Write, Writes, fields, row, sql};
use client_sdk::ids::HoldId;

use super::bookings::{self, Booking, BookingStatus};
use super::issues::PaymentIssue;
use super::refunds::Refund;
use super::tickets::Ticket;
use super::{Order, issues, ledger, reference, refunds, tickets};
use crate::ids::OrderId;
use crate::payments::records::{self as payments, Payment};

/// A reference has 40 bits, so even one collision is rare.
const REFERENCE_ATTEMPTS: u32 = 8;

#[base::boxed]
pub async fn get(store: &Store, id: OrderId) -> Result<Order> {
    read(&mut store.reader.acquire().await?, id).await
}

/// The order that contains this booking.
pub async fn of(store: &Store, booking: Booking) -> Result<Order> {
    if booking.is_lone_reservation() {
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
}
row!(Head: reference, status, version);

/// Selects the keys of the booking `$1`, for [`lists`] and those of related rows.
pub(crate) const BOOKING_KEYS: &str = "SELECT COALESCE(journey_id, id) AS order_key,
    tenant_id AS tenant_key, user_id AS user_key, show_id AS show_key, created_at AS time_key
    FROM bookings WHERE id = $1";

/// The lists for [`take`], of the order `order_key`.
pub(crate) fn lists() -> [List; 7] {
    [
        List::of::<Booking>("bookings WHERE id = order_key OR journey_id = order_key"),
        List::of::<Head>("orders WHERE id = order_key"),
        List::of::<Ticket>("tickets WHERE order_id = order_key"),
        List::of::<Payment>("payments WHERE booking_id = order_key"),
        ledger::rows::list(),
        List::of::<Refund>("refunds WHERE order_id = order_key"),
        List::of::<PaymentIssue>("payment_issues WHERE order_id = order_key"),
    ]
}

pub(crate) fn take(lists: &mut Lists) -> Result<Order> {
    let mut bookings: Vec<Booking> = lists.take()?;
    let id = bookings.first().ok_or_else(|| Error::not_found("order"))?.order_id();
    bookings.sort_by_cached_key(|booking| {
        let exchange = booking.exchange.as_ref().map(|exchange| exchange.number);
        (exchange, id.bookings().position(|id| id == booking.id))
    });
    let mut order = Order::new(bookings);
    if let Some(Head { reference, status, version }) = lists.take()?.pop() {
        order.reference = Some(reference);
        order.status = status;
        order.version = version;
    }
    order.tickets = lists.take()?;
    order.payments = lists.take()?;
    order.ledger = ledger::rows::take(lists)?;
    order.refunds = lists.take()?;
    order.issues = lists.take()?;
    sort(&mut order);
    Ok(order)
}

pub(super) fn sort(order: &mut Order) {
    order.tickets.sort_by_key(|ticket| ticket.id);
    order.payments.sort_by_key(|payment| payment.attempt);
    order.refunds.sort_by_key(|refund| (refund.created_at, refund.id));
    order.issues.sort_by(|a, b| a.id.cmp(&b.id));
}

async fn read(db: &mut Connection, id: OrderId) -> Result<Order> {
    static SELECT: LazyLock<Query> =
        LazyLock::new(|| Query::new("SELECT $1 AS order_key", lists()));
    let order = take(&mut SELECT.statement(db.is_sqlite()).bind(&id).one(db).await?)?;
    if order.id() == id { Ok(order) } else { Err(Error::not_found("order")) }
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

static INSERT: Write = Write::new(Step::Lock, "orders", "{insert} ON CONFLICT DO NOTHING");
static UPDATE: Write =
    Write::new(Step::Lock, "orders", "{update} AND orders.version = given.version - 1");

/// Gives `order` the next version, and returns the writes of the rows that differ from `stored`.
/// Their condition is that this is still the present version.
pub(super) fn save(
    stored: &Order,
    order: &mut Order,
    followed: Option<(HoldId, i64)>,
) -> Result<Writes> {
    let id = order.id();
    let is_first = stored.reference.is_none();
    order.version = stored.version + 1;
    order.reference.get_or_insert_with(reference::random);
    let first = order.first();
    let Order { status, version, reference, .. } = &*order;
    let mut writes = match is_first {
        true => Writes::of(
            &INSERT,
            fields!(first: id, tenant_id, user_id, created_at;
                reference = reference, status = status, version = version),
        ),
        false => Writes::of(&UPDATE, fields!(id = id, status = status, version = version)),
    };
    ledger::rows::append(&mut writes, &stored.ledger, order)?;
    for (index, booking) in order.bookings.iter().enumerate() {
        let Some(old) = stored.bookings.get(index) else {
            bookings::insert_exchange(&mut writes, booking);
            continue;
        };
        let fence = followed.filter(|it| it.0 == booking.id).map(|it| it.1);
        // Before the order has a row, only its bookings can show that it still exists.
        if is_first || fence.is_some() || old != booking {
            bookings::update(&mut writes, booking, id, fence);
        }
    }
    for payment in changed(&stored.payments, &order.payments) {
        payments::save(&mut writes, payment, stored.payment(payment.id).is_none());
    }
    for refund in changed(&stored.refunds, &order.refunds) {
        refunds::save(&mut writes, order.booking(refund.booking_id)?, refund);
    }
    for issue in changed(&stored.issues, &order.issues) {
        issues::save(&mut writes, issue);
    }
    for ticket in changed(&stored.tickets, &order.tickets) {
        tickets::save(&mut writes, order.booking(ticket.id.booking)?, ticket);
    }
    Ok(writes)
}

/// A change only appends to an order's lists, or edits their items in place.
fn changed<'a, T: PartialEq>(old: &[T], new: &'a [T]) -> Vec<&'a T> {
    let differs = |(index, row)| (old.get(index) != Some(row)).then_some(row);
    new.iter().enumerate().filter_map(differs).collect()
}
