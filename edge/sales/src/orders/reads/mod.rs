//! Reads of orders for the other crates, which name none of their tables except `order_events`.
//!
//! The subqueries are for statements that combine orders with another service's table.

pub mod export;
pub mod log;
pub mod rehearsal;
mod selection;
pub mod takings;

use std::collections::HashMap;

use base::error::Result;
use base::store::{Store, Transaction, sql};
use base::time::Time;
use client_sdk::ids::HoldId;
use identity::accounts::guests;
use sqlx::AssertSqlSafe;

pub use self::selection::{Key, Selection};
use super::bookings::Booking;

/// A subquery for the `id` and `status` of each booking, to be joined by `id`.
pub const STATUSES: &str = "(SELECT id, status FROM bookings)";

/// A subquery for the ids of the bookings of the user `$1`, which include those of the orders.
#[macro_export]
macro_rules! bookings_of_user {
    () => {
        "(SELECT id FROM bookings WHERE user_id = $1)"
    };
}

/// A subquery that counts what the user `$1` has ordered from other sellers than `$2`.
#[macro_export]
macro_rules! count_orders_elsewhere {
    () => {
        "(SELECT COUNT(*) FROM bookings
            WHERE user_id = $1 AND tenant_id <> $2 AND payment_id IS NOT NULL)"
    };
}

/// A subquery that counts a user's reservations for the show `$1`. Takes two outer columns.
#[macro_export]
macro_rules! count_reservations {
    (user = $user:literal, since = $since:literal) => {
        // `|| ''` keeps a planner from scanning all of the show's bookings.
        concat!(
            "(SELECT COUNT(*) FROM bookings b WHERE b.user_id = ",
            $user,
            " AND b.created_at >= ",
            $since,
            " AND b.show_id || '' = $1)"
        )
    };
}

/// The reference must be normalized.
pub async fn bookings_by_reference(store: &Store, reference: &str) -> Result<Vec<HoldId>> {
    let select = "SELECT b.id FROM orders o JOIN bookings b ON b.id = o.id OR b.journey_id = o.id
        WHERE o.reference = $1";
    let rows: Vec<(String,)> = sql!(select, reference).all(&store.reader).await?;
    rows.into_iter().map(|(id,)| Ok(id.parse()?)).collect()
}

pub async fn tickets_sold(store: &Store, show: &str) -> Result<i64> {
    let select = "SELECT CAST(COALESCE(SUM(quantity), 0) AS BIGINT) FROM bookings
        WHERE show_id = $1 AND status = 'confirmed'";
    sql!(select, show).count(&store.reader).await
}

/// False if the shop has no such booking.
pub async fn has_ended(tx: &mut Transaction, booking: Option<HoldId>) -> Result<bool> {
    let select =
        "SELECT COUNT(*) FROM bookings WHERE id = $1 AND status IN ('cancelled', 'expired')";
    Ok(sql!(select, booking).count(&mut **tx).await? > 0)
}

/// Whether a payment of the booking has succeeded, or still can.
pub async fn has_live_payment(store: &Store, booking: &Booking) -> Result<bool> {
    let select = "SELECT COUNT(*) FROM payments WHERE booking_id = $1 AND status <> 'failed'";
    Ok(sql!(select, booking.id).count(&store.reader).await? > 0)
}

/// A buyer's payments and bookings with one organisation.
pub struct BuyerHistory {
    pub registered_at: Time,
    pub failed_payments_last_day: i64,
    pub confirmed: i64,
    pub refunded: i64,
}

pub async fn buyer_history(store: &Store, tenant: &str, user: &str) -> Result<BuyerHistory> {
    let same = guests::same_buyer(user);
    let select = AssertSqlSafe(format!(
        "SELECT created_at,
        (SELECT COUNT(*) FROM payments p JOIN bookings b ON b.id = p.booking_id
            WHERE b.user_id IN ({same}) AND b.tenant_id = $2 AND p.status = 'failed'
            AND p.created_at > $3
            AND COALESCE(p.failed_reason, '') <> 'The payment was cancelled.'),
        (SELECT COUNT(*) FROM bookings
            WHERE user_id IN ({same}) AND tenant_id = $2 AND status = 'confirmed'),
        (SELECT COUNT(*) FROM bookings
            WHERE user_id IN ({same}) AND tenant_id = $2 AND refund_status IS NOT NULL)
        FROM users WHERE id = $1"
    ));
    let (created_at, failed_payments_last_day, confirmed, refunded) =
        sql!(select, user, tenant, Time::now().minus_s(86_400)).one(&store.reader).await?;
    Ok(BuyerHistory {
        registered_at: Time(created_at),
        failed_payments_last_day,
        confirmed,
        refunded,
    })
}

/// The references of the orders that have bookings on the show, by the id of each booking's hold.
pub async fn references_by_hold(store: &Store, show: &str) -> Result<HashMap<String, String>> {
    let select = "SELECT COALESCE(b.hold_id, b.id), o.reference FROM bookings b
        JOIN orders o ON o.id = COALESCE(b.journey_id, b.id)
        WHERE b.show_id = $1 AND o.reference IS NOT NULL";
    let rows: Vec<(String, String)> = sql!(select, show).all(&store.reader).await?;
    Ok(rows.into_iter().collect())
}
