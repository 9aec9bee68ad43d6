//! Payment rows. Their status changes are in `checkout::transitions`.

use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize, Serializer};
use sqlx::AnyExecutor;
use utoipa::ToSchema;

use super::Intent;
use crate::config::ProviderName;
use crate::error::{Error, Result};
use crate::store::{Store, row, sql, text_enum};
use crate::time::Time;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum PaymentStatus {
    Pending,
    Failed,
    Processing,
    Success,
    Refunding,
    Refunded,
}
text_enum!(PaymentStatus);
text_enum!(ProviderName);

impl PaymentStatus {
    pub(crate) fn is_captured(self) -> bool {
        !matches!(self, Self::Pending | Self::Failed)
    }

    /// True for at most one payment of an order.
    pub(crate) fn pays_for_seats(self) -> bool {
        matches!(self, Self::Processing | Self::Success)
    }
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Payment {
    /// Derived from the booking and the attempt.
    pub(crate) id: String,
    /// For a journey, its first booking.
    #[serde(serialize_with = "as_text")]
    #[schema(value_type = String)]
    pub(crate) booking_id: HoldId,
    pub(crate) attempt: u32,
    pub(crate) status: PaymentStatus,
    pub(crate) amount: i64,
    /// What is to be refunded in total. It is less than `amount` while part of a journey stays.
    #[serde(skip)]
    pub(crate) refund_due: i64,
    /// What the provider has returned so far.
    pub(crate) refunded_amount: i64,
    pub(super) currency: String,
    pub(crate) provider: ProviderName,
    /// The provider's id for this payment.
    pub(crate) transaction_id: Option<String>,
    /// For Stripe.js.
    client_secret: Option<String>,
    /// Why the payment failed or was refunded.
    pub(crate) failed_reason: Option<String>,
    pub(crate) created_at: Time,
}
row!(Payment: id, booking_id, attempt, status, amount, refund_due, refunded_amount, currency,
    provider, transaction_id, client_secret, failed_reason, created_at);

impl Payment {
    pub(crate) fn awaits_refund(&self) -> bool {
        self.refunded_amount < self.refund_due || self.status == PaymentStatus::Refunding
    }
}

fn as_text<S: Serializer>(id: &HoldId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(id)
}

pub(crate) async fn get(db: impl AnyExecutor<'_>, id: &str) -> Result<Payment> {
    let payment = sql!("SELECT * FROM payments WHERE id = $1", id).optional(db).await?;
    payment.ok_or_else(|| Error::not_found("payment"))
}

pub(crate) async fn by_intent(store: &Store, intent: &str) -> Result<Option<Payment>> {
    sql!("SELECT * FROM payments WHERE transaction_id = $1", intent).optional(&store.reader).await
}

/// Oldest attempt first.
pub(crate) async fn of_booking(store: &Store, booking: HoldId) -> Result<Vec<Payment>> {
    let select = "SELECT * FROM payments WHERE booking_id = $1 ORDER BY attempt";
    sql!(select, booking).all(&store.reader).await
}

/// Records the payment's intent, unless a concurrent request has recorded one.
pub(crate) async fn attach(store: &Store, id: &str, intent: &Intent) -> Result<Payment> {
    let update = "UPDATE payments
        SET transaction_id = $2, client_secret = $3, status = 'pending', failed_reason = NULL
        WHERE id = $1 AND transaction_id IS NULL";
    sql!(update, id, intent.id, intent.client_secret).execute(&store.writer).await?;
    get(&store.reader, id).await
}
