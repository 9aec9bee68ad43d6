//! Refunds: money of one payment that goes back for places of one booking.

use base::error::Result;
use base::store::{Transaction, row, sql, text_enum};
use base::time::Time;
use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::ids::{PaymentId, RefundId};

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RefundState {
    Due,
    Refunded,
    /// Staff have decided to keep the money.
    Withheld,
}
text_enum!(RefundState);

#[derive(Clone, PartialEq, Serialize, ToSchema)]
pub struct Refund {
    #[schema(value_type = String)]
    pub id: RefundId,
    #[schema(value_type = String)]
    pub payment_id: PaymentId,
    #[serde(with = "base::ids::as_text")]
    #[schema(value_type = String)]
    pub booking_id: HoldId,
    /// The number of places.
    pub quantity: u32,
    /// In minor units.
    pub amount: i64,
    pub reason: String,
    pub state: RefundState,
    /// The part that was not sent, because a chargeback or an outside refund had returned it.
    pub returned_earlier: i64,
    /// The provider's refund that completed it, if known.
    pub transaction_id: Option<String>,
    /// When the buyer was told that it waits for a dispute or for staff.
    pub delayed_since: Option<Time>,
    pub created_at: Time,
}
row!(Refund: id, payment_id, booking_id, quantity, amount, reason, state, returned_earlier,
    transaction_id, delayed_since, created_at);

pub(super) async fn save(tx: &mut Transaction, refund: &Refund) -> Result<()> {
    let upsert = "INSERT INTO refunds (tenant_id, order_id, id, payment_id, booking_id, quantity,
            amount, reason, state, created_at, returned_earlier, transaction_id, delayed_since)
        SELECT tenant_id, COALESCE(journey_id, id), $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11
        FROM bookings WHERE id = $3
        ON CONFLICT (id) DO UPDATE
            SET state = $7, returned_earlier = $9, transaction_id = $10, delayed_since = $11";
    let Refund { id, payment_id, booking_id, quantity, amount, reason, state, created_at, .. } =
        refund;
    let row = sql!(upsert, id, payment_id, booking_id, quantity, amount, reason, state, created_at);
    let row = row.bind(&refund.returned_earlier).bind(&refund.transaction_id);
    row.bind(&refund.delayed_since).execute(&mut **tx).await.map(drop)
}
