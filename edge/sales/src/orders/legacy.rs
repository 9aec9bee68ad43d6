//! Gives the bookings of schema 9 and before their rides, orders, tickets and refunds, and the
//! orders of schema 29 and before their ledgers.

use base::config::Config;
use base::error::{Error, Result};
use base::store::{Store, Transaction, row, sql};
use base::time::Time;
use client_sdk::ids::HoldId;
use gateway::inventory::views::Stop;

use super::bookings::{Booking, BookingStatus};
use super::change::{CANCELLED, Change};
use super::refunds::{Refund, RefundState};
use super::ride::Ride;
use super::tickets::{self, Scan, TicketState};
use super::{Order, events, rows};
use crate::catalog::shows::Show;
use crate::ids::{OrderId, TicketId};
use crate::payments::records::PaymentStatus;
use crate::pricing::{Fare, Fares, Passenger};

const BATCH_ROWS: u32 = 500;

struct OldBooking {
    id: HoldId,
    show_id: String,
    from_stop: u16,
    to_stop: u16,
    /// JSON. Set if the trip had got other stops, or its id another trip, after the hold ended.
    former_stops: Option<String>,
}
row!(OldBooking: id, show_id, from_stop, to_stop, former_stops);

struct CheckIn {
    id: TicketId,
    inspector_id: String,
    request_id: Option<String>,
    checked_in_at: Time,
}
row!(CheckIn: id, inspector_id, request_id, checked_in_at);

/// Continues where a crash has stopped it.
#[base::boxed]
pub async fn migrate(store: &Store, config: &Config) -> Result<()> {
    let select = "SELECT COALESCE(journey_id, id) FROM bookings WHERE ride IS NULL
        ORDER BY id LIMIT $1";
    let mut done = 0;
    while let Some((mut tx, orders)) = next_batch(store, select).await? {
        done += orders.len();
        for id in orders {
            Box::pin(migrate_order(&mut tx, config, id)).await?;
        }
        tx.commit().await?;
        tracing::info!(bookings = done, "migrating bookings to orders and tickets");
    }
    let select = "SELECT id FROM orders WHERE version = 0 ORDER BY id LIMIT $1";
    let mut done = 0;
    while let Some((mut tx, orders)) = next_batch(store, select).await? {
        done += orders.len();
        for id in orders {
            Box::pin(open_ledger(&mut tx, id)).await?;
        }
        tx.commit().await?;
        tracing::info!(orders = done, "opening the ledgers of stored orders");
    }
    Ok(())
}

async fn next_batch(
    store: &Store,
    select: &'static str,
) -> Result<Option<(Transaction, Vec<OrderId>)>> {
    let found: Vec<(String,)> = sql!(select, BATCH_ROWS).all(&store.reader).await?;
    if found.is_empty() {
        return Ok(None);
    }
    let mut tx = store.begin().await?;
    if !store.is_sqlite {
        // Several processes can start at once.
        sql!("SET LOCAL lock_timeout = 0").execute(&mut *tx).await?;
        sql!("LOCK TABLE check_ins IN EXCLUSIVE MODE").slow().execute(&mut *tx).await?;
    }
    Ok(Some((tx, found.iter().map(|(id,)| id.parse()).collect::<Result<_>>()?)))
}

/// The change's effects are dropped, so that no money moves and no message is sent.
async fn open_ledger(tx: &mut Transaction, id: OrderId) -> Result<()> {
    let stored = rows::lock(tx, id).await?;
    if stored.version > 0 {
        return Ok(());
    }
    let mut change = Change::new(stored.clone(), Time::now());
    change.open_ledger();
    change.balance();
    let mut writes = rows::save(&stored, &mut change.order, None)?;
    events::append(&mut writes, tx.is_sqlite(), &change.events);
    writes.run(tx).await
}

async fn migrate_order(tx: &mut Transaction, config: &Config, id: OrderId) -> Result<()> {
    // The COALESCE keeps the planner from using the index of all bookings without a ride.
    let select = "SELECT * FROM bookings
        WHERE (id = $1 OR journey_id = $1) AND COALESCE(ride, '') = ''";
    let old: Vec<OldBooking> = sql!(select, id).all(&mut **tx).await?;
    if old.is_empty() {
        return Ok(());
    }
    for booking in old {
        let show =
            sql!("SELECT * FROM shows WHERE id = $1", booking.show_id).one(&mut **tx).await?;
        let ride = booking.ride(&show, config)?;
        let update = "UPDATE bookings SET ride = $2, starts_at = $3 WHERE id = $1";
        sql!(update, booking.id, ride, ride.starts_at).execute(&mut **tx).await?;
    }
    let stored = rows::lock(tx, id).await?;
    let mut order = stored.clone();
    for booking in order.bookings.iter_mut().filter(|booking| booking.fares.0.is_empty()) {
        booking.fares = even_fares(booking);
    }
    for booking in order.bookings.clone() {
        add_tickets(tx, &mut order, &booking).await?;
        add_refunds(&mut order, &booking);
    }
    rows::save(&stored, &mut order, None)?.run(tx).await?;
    sql!("UPDATE orders SET version = 0 WHERE id = $1", id).execute(&mut **tx).await.map(drop)
}

impl OldBooking {
    fn ride(&self, show: &Show, config: &Config) -> Result<Ride> {
        let Some(former) = &self.former_stops else {
            return Ok(Ride::new(show, self.from_stop, self.to_stop, config));
        };
        let stops: [Stop; 2] = serde_json::from_str(former).map_err(Error::internal)?;
        // No trip has this incarnation.
        Ok(Ride { incarnation: Some(u64::MAX), ..Ride::between(show, stops.each_ref(), config) })
    }
}

/// The oldest bookings have only a total.
fn even_fares(booking: &Booking) -> Fares {
    let count = i64::from(booking.quantity);
    let zone = booking.zone.clone().unwrap_or_default();
    let price = booking.amount / count;
    let dearer = (booking.amount % count) as u32;
    let fare = |(quantity, price)| Fare {
        passenger: Passenger::Adult,
        zone: zone.clone(),
        quantity,
        price,
        single_price: None,
    };
    let fares = [(dearer, price + 1), (booking.quantity - dearer, price)].map(fare);
    Fares(fares.into_iter().filter(|fare| fare.quantity > 0).collect())
}

async fn add_tickets(tx: &mut Transaction, order: &mut Order, booking: &Booking) -> Result<()> {
    let was_returned =
        booking.status == BookingStatus::Cancelled && booking.refund_status.is_some();
    if booking.status != BookingStatus::Confirmed && !was_returned {
        return Ok(());
    }
    let first = order.tickets.len();
    let starts_at = booking.ride.starts_at;
    order.tickets.extend(tickets::issue(booking));
    let take = sql!("DELETE FROM check_ins WHERE booking_id = $1 RETURNING *", booking.id);
    for CheckIn { id, inspector_id, request_id, checked_in_at } in take.all(&mut **tx).await? {
        let scan = Scan { inspector_id, request_id, starts_at };
        for ticket in order.tickets_of_code(id) {
            ticket.check_in(checked_in_at, scan.clone());
        }
    }
    if was_returned {
        order.tickets[first..].iter_mut().for_each(|ticket| ticket.state = TicketState::Void);
    }
    Ok(())
}

/// The time of a refund was not stored, so it gets that of its payment.
fn add_refunds(order: &mut Order, booking: &Booking) {
    for payment in &order.payments {
        let (status, reason) = match booking.refund_status {
            Some(status) if booking.payment_id == Some(payment.id) => (status, &booking.end_reason),
            _ => (payment.status, &payment.failed_reason),
        };
        let state = match status {
            PaymentStatus::Refunding => RefundState::Due,
            PaymentStatus::Refunded => RefundState::Refunded,
            _ => continue,
        };
        let id = booking.order_id().refund(order.refunds.len());
        let reason = reason.as_deref().unwrap_or(CANCELLED);
        let refund = Refund::new(id, payment.id, booking, reason, payment.created_at);
        order.refunds.push(Refund { state, ..refund });
    }
}
