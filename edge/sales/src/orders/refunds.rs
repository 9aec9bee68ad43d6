//! Refunds: money of one payment that goes back for places of one booking.

use base::store::{Step, Write, Writes, fields, row, text_enum};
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
    /// For a cheaper zone, or a part of the ride that was not served. The tickets cost that much
    /// less.
    Compensation,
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
    /// Their numbers in the booking, if the places had tickets.
    #[serde(skip)]
    pub(super) tickets: Vec<u32>,
    /// For goodwill: identifies the request, if it had an idempotency key.
    #[serde(skip)]
    pub(crate) request: Option<String>,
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
    transaction_id, delayed_since, created_at, kind, fee, credit, goodwill_offset, tickets,
    request);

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
            tickets: Vec::new(),
            request: None,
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

static UPSERT: Write = Write::new(
    Step::Plain,
    "refunds",
    "{insert} ON CONFLICT (id) DO UPDATE SET amount = excluded.amount, state = excluded.state,
        returned_earlier = excluded.returned_earlier, transaction_id = excluded.transaction_id,
        delayed_since = excluded.delayed_since",
);

pub(super) fn save(writes: &mut Writes, booking: &Booking, refund: &Refund) {
    writes.add(
        &UPSERT,
        fields!(refund: id, payment_id, booking_id, quantity, amount, reason, state, created_at,
            returned_earlier, transaction_id, delayed_since, kind, fee, credit, goodwill_offset,
            tickets, request; tenant_id = booking.tenant_id, order_id = booking.order_id()),
    );
}
