//! Purges the orders that were never paid.

use base::config::retention::cutoff;
use base::error::Result;
use base::jobs::Payload as _;
use base::store::{Store, Transaction, row, sql};
use base::time::Time;
use client_sdk::ids::HoldId;

use super::rows;
use crate::app::App;
use crate::ids::OrderId;
use crate::payments::records::{self as payments, Payment};
use crate::payments::statement::IntentState;
use crate::payments::{Provider, SyncPayment};

/// Bounds how long a transaction keeps reservations waiting on SQLite.
const BATCH_BOOKINGS: u32 = 50;
/// An outage of the cluster can extend a hold by up to a day.
const MIN_ABANDONED_DAYS: u32 = 1;
const ABANDONED: Sweep = Sweep("abandoned orders");

/// A named cursor over all bookings by the deadline of their hold. It is stored, so that the
/// bookings that are kept are read only once.
pub struct Sweep(pub &'static str);

pub struct OldBooking {
    pub id: HoldId,
    pub user_id: String,
    /// Including the void ones.
    pub tickets: u32,
    order_id: OrderId,
    expires_at: Time,
}
row!(OldBooking: id, user_id, tickets, order_id, expires_at);

impl Sweep {
    /// The next bookings whose hold ended before that time.
    pub async fn next(&self, store: &Store, before: Time) -> Result<Vec<OldBooking>> {
        let select = "SELECT expires_at, booking_id FROM retention_cursors WHERE name = $1";
        let (time, id): (i64, String) =
            sql!(select, self.0).optional(&store.reader).await?.unwrap_or_default();
        let select = "SELECT id, user_id, COALESCE(journey_id, id) AS order_id, expires_at,
                (SELECT COUNT(*) FROM tickets
                    WHERE order_id = COALESCE(b.journey_id, b.id) AND booking_id = b.id) AS tickets
            FROM bookings b WHERE expires_at >= $1 AND (expires_at, id) > ($1, $2)
                AND expires_at < $3
            ORDER BY expires_at, id LIMIT $4";
        sql!(select, time, id, before, BATCH_BOOKINGS).all(&store.reader).await
    }

    pub async fn advance(&self, store: &Store, last: &OldBooking) -> Result<()> {
        let upsert = "INSERT INTO retention_cursors AS stored (name, expires_at, booking_id)
            VALUES ($1, $2, $3) ON CONFLICT (name) DO UPDATE SET expires_at = $2, booking_id = $3
            WHERE (stored.expires_at, stored.booking_id) < ($2, $3)";
        sql!(upsert, self.0, last.expires_at, last.id).execute(&store.writer).await.map(drop)
    }
}

/// Purges one batch. Returns false if nothing was due.
pub async fn purge_abandoned(app: &App) -> Result<bool> {
    // A database that has lost a payment would take its order for abandoned.
    app.cluster.ensure_agreed()?;
    let before = cutoff(app.config.retention.abandoned_orders_days.max(MIN_ABANDONED_DAYS));
    let batch = ABANDONED.next(&app.store, before).await?;
    let Some(last) = batch.last() else { return Ok(false) };
    let mut closed = Vec::new();
    for booking in &batch {
        let order = booking.order_id;
        if booking.tickets > 0 || order.booking(0) != booking.id {
            continue;
        }
        let select = sql!("SELECT * FROM payments WHERE booking_id = $1", order);
        let attempts: Vec<Payment> = select.all(&app.store.reader).await?;
        match cancel_payments(app, &attempts).await {
            Ok(true) => closed.push((order, attempts.len())),
            Ok(false) => {}
            Err(error) if error.is_outage() => return Err(error),
            Err(error) => tracing::warn!(%order, %error, "cannot cancel a payment; order kept"),
        }
    }
    let mut tx = app.store.begin().await?;
    for (order, attempts) in closed {
        delete(&mut tx, order, attempts).await?;
    }
    tx.commit().await?;
    ABANDONED.advance(&app.store, last).await.map(|()| true)
}

/// Returns true if no attempt was captured, and none can be from now on.
async fn cancel_payments(app: &App, attempts: &[Payment]) -> Result<bool> {
    if attempts.iter().any(|payment| payment.status.is_captured()) {
        return Ok(false);
    }
    for payment in attempts {
        let Some(intent) = &payment.transaction_id else { continue };
        let Ok(provider) = Provider::of(app, payment) else { return Ok(false) };
        if provider.cancel(intent).await?.state != IntentState::Cancelled {
            SyncPayment(payment.id).job(&payment.tenant_id).submit(&app.store).await?;
            return Ok(false);
        }
    }
    Ok(true)
}

/// Keeps the order if it has more than the `cancelled` payment attempts by now.
async fn delete(tx: &mut Transaction, id: OrderId, cancelled: usize) -> Result<()> {
    let order = match rows::lock(tx, id).await {
        // Another process was first.
        Err(error) if error.status() == 404 => return Ok(()),
        order => order?,
    };
    if order.payments.len() == cancelled {
        sql!("DELETE FROM payment_issues WHERE order_id = $1", id).execute(&mut **tx).await?;
        payments::delete_of(tx, id).await?;
        sql!("DELETE FROM bookings WHERE id = $1 OR journey_id = $1", id)
            .execute(&mut **tx)
            .await?;
        sql!("DELETE FROM orders WHERE id = $1", id).execute(&mut **tx).await?;
    }
    Ok(())
}
