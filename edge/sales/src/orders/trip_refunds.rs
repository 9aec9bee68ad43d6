//! What has happened to the money of a trip's bookings.

use base::error::Result;
use base::store::{Store, row, sql};
use serde::Serialize;
use utoipa::ToSchema;

use super::refunds::RefundState;
use crate::catalog::shows::Show;
use crate::payments::records::PaymentMethod;

/// The refunds of the shop's bookings on a trip, whatever their cause. Amounts are in minor units.
#[derive(Default, Serialize, ToSchema)]
pub struct TripRefunds {
    /// Back with the buyers.
    refunded: i64,
    /// Owed for online payments.
    due: i64,
    /// Owed for sales at the counter, which pays it out.
    due_at_counter: i64,
    /// Staff have decided to keep it.
    withheld: i64,
    /// The bookings that have not ended.
    confirmed_bookings: i64,
    /// The open payment issues of the bookings' orders.
    open_issues: i64,
}

impl TripRefunds {
    #[base::boxed]
    pub async fn of(store: &Store, show: &Show) -> Result<Self> {
        let confirmed = "SELECT COUNT(*) FROM bookings WHERE show_id = $1 AND status = 'confirmed'";
        let issues =
            "SELECT COUNT(*) FROM payment_issues WHERE tenant_id = $2 AND closed_at IS NULL
            AND order_id IN (SELECT COALESCE(journey_id, id) FROM bookings WHERE show_id = $1)";
        let mut totals = Self {
            confirmed_bookings: sql!(confirmed, show.id).count(&store.reader).await?,
            open_issues: sql!(issues, show.id, show.tenant_id).count(&store.reader).await?,
            ..Self::default()
        };
        let select = "SELECT r.state, p.method, CAST(SUM(r.amount) AS BIGINT) AS amount
            FROM bookings b
            JOIN refunds r ON r.order_id = COALESCE(b.journey_id, b.id) AND r.booking_id = b.id
            JOIN payments p ON p.id = r.payment_id
            WHERE b.show_id = $1 GROUP BY r.state, p.method";
        let sums: Vec<Sum> = sql!(select, show.id).all(&store.reader).await?;
        for Sum { state, method, amount } in sums {
            match state {
                RefundState::Refunded => totals.refunded += amount,
                RefundState::Due if method.is_at_counter() => totals.due_at_counter += amount,
                RefundState::Due => totals.due += amount,
                RefundState::Withheld => totals.withheld += amount,
            }
        }
        Ok(totals)
    }
}

struct Sum {
    state: RefundState,
    method: PaymentMethod,
    amount: i64,
}
row!(Sum: state, method, amount);
