//! Refunds: money of one payment that goes back for places of one booking.

use base::error::Result;
use base::store::{Transaction, row, sql, text_enum};
use base::time::Time;
use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::bookings::Booking;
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

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RefundKind {
    /// For places that the buyer has given up or never got.
    #[default]
    Places,
    /// For tickets that were replaced.
    Exchange,
    /// Granted by staff. The tickets stay valid.
    Goodwill,
}
text_enum!(RefundKind);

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
    pub kind: RefundKind,
    /// What goes back, in minor units. With the next three fields, it is the places' price.
    pub amount: i64,
    /// Kept under the refund policy.
    pub fee: i64,
    /// Paid for the new tickets of an exchange, or for the other dates of a season ticket.
    pub credit: i64,
    /// Not sent, because with earlier goodwill the buyer would get back more than was paid.
    pub goodwill_offset: i64,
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
    transaction_id, delayed_since, created_at, kind, fee, credit, goodwill_offset);

impl Refund {
    /// A refund of the places' whole price, which is due.
    pub(super) fn new(
        id: RefundId,
        payment_id: PaymentId,
        places: &Booking,
        reason: &str,
        created_at: Time,
    ) -> Self {
        Self {
            id,
            payment_id,
            booking_id: places.id,
            quantity: places.quantity,
            kind: RefundKind::Places,
            amount: places.amount,
            fee: 0,
            credit: 0,
            goodwill_offset: 0,
            reason: reason.to_owned(),
            state: RefundState::Due,
            returned_earlier: 0,
            transaction_id: None,
            delayed_since: None,
            created_at,
        }
    }

    pub(super) fn price(&self) -> i64 {
        self.amount + self.fee + self.credit + self.goodwill_offset
    }
}

pub(super) async fn save(tx: &mut Transaction, refund: &Refund) -> Result<()> {
    let upsert = "INSERT INTO refunds (tenant_id, order_id, id, payment_id, booking_id, quantity,
            amount, reason, state, created_at, returned_earlier, transaction_id, delayed_since,
            kind, fee, credit, goodwill_offset)
        SELECT tenant_id, COALESCE(journey_id, id), $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11,
            $12, $13, $14, $15
        FROM bookings WHERE id = $3
        ON CONFLICT (id) DO UPDATE
            SET amount = $5, state = $7, returned_earlier = $9, transaction_id = $10,
                delayed_since = $11";
    let Refund { id, payment_id, booking_id, quantity, amount, reason, state, created_at, .. } =
        refund;
    let row = sql!(upsert, id, payment_id, booking_id, quantity, amount, reason, state, created_at);
    let row = row.bind(&refund.returned_earlier).bind(&refund.transaction_id);
    let row = row.bind(&refund.delayed_since).bind(&refund.kind).bind(&refund.fee);
    row.bind(&refund.credit).bind(&refund.goodwill_offset).execute(&mut **tx).await.map(drop)
}
