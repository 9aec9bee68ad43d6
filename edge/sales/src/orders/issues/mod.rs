//! Payment issues: money that needs a decision by staff.

mod detect;
pub(super) mod questions;
pub mod resolve;
pub(super) mod routes;
mod shortened;
pub mod unconfirmed_trip;

use base::error::{Error, Result};
use base::store::{Step, Store, Transaction, Write, Writes, fields, row, sql, text_enum};
use base::tenant;
use base::time::Time;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::ids::{OrderId, PaymentId};

/// Money that needs, or needed, a decision by staff.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[non_exhaustive]
pub struct PaymentIssue {
    /// The issue's id.
    pub id: String,
    /// The organisation that decides. It is `default` if there are several, or none.
    #[serde(rename = "organisation_id")]
    pub tenant_id: String,
    /// What has happened.
    pub kind: IssueKind,
    /// Null for a payment or booking that the database lacks.
    #[schema(value_type = Option<String>)]
    pub(super) order_id: Option<OrderId>,
    #[schema(value_type = Option<String>)]
    pub(super) payment_id: Option<PaymentId>,
    /// The provider's id for the payment. For an unknown booking, `TRIP/HOLD`, and for an
    /// unconfirmed trip, `TRIP`.
    pub transaction_id: String,
    /// What is owed, disputed or overpaid, in minor units.
    pub amount: i64,
    /// An ISO 4217 code. It is `XXX` for an unknown booking, whose amount is not known.
    pub currency: String,
    /// The cause.
    pub detail: String,
    /// When it was noticed.
    pub created_at: Time,
    /// Null while it is open.
    pub closed_at: Option<Time>,
    /// Null while it is open, and if it ended without a decision by staff.
    pub resolution: Option<Resolution>,
    /// Given with the resolution.
    pub note: Option<String>,
}
row!(PaymentIssue: id, tenant_id, kind, order_id, payment_id, transaction_id, amount, currency,
    detail, created_at, closed_at, resolution, note);

/// The cause of a payment issue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum IssueKind {
    /// A refund failed, or was refused or cancelled. No other is sent until staff decide.
    RefundFailed,
    /// A refund's job is out of retries. Reconciliation queues it again.
    RefundNotSent,
    /// A refund has been pending for a week.
    RefundPending,
    /// A refund failed that was not owed for a ticket.
    GoodwillFailed,
    /// The buyer disputes the payment.
    Dispute,
    /// A dispute over a part of the payment was lost, and the tickets are still valid.
    PartialChargeback,
    /// More has gone back than was due.
    Overpaid,
    /// The provider refuses to show or cancel the payment.
    UnreadablePayment,
    /// The provider has captured a payment that the database lacks.
    UnknownPayment,
    /// An earlier release refunded too little. Nothing is sent until staff decide.
    Unbalanced,
    /// The cluster has sold places for the shop, and the database lacks the sale.
    UnknownBooking,
    /// A restore may have lost a return, an exchange or a payout. Nothing is sent until staff
    /// decide.
    LostAction,
    /// A restore of its trip brought back a booking that was refunded. It gets no tickets.
    RefundedBooking,
    /// The trip ends before a booking's destination. Its tickets stay valid, and nothing is
    /// refunded unless staff do so.
    ShortenedRide,
    /// The shop cannot know whether a booking's money should go back, as after a transfer. It keeps
    /// the money unless staff refund it.
    UndecidedRefund,
    /// A trip was cancelled, and only its timetable says that some rides were over. They are not
    /// refunded unless staff do so.
    UnconfirmedTrip,
}
text_enum!(IssueKind);

/// A decision on a payment issue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Resolution {
    /// Send the money through the provider. For a lost action, also allow a payout at the counter.
    Refund,
    /// The buyer was paid in another way, such as by bank transfer.
    Paid,
    /// The shop keeps the money.
    Withhold,
    /// Close the issue and change nothing else.
    Dismiss,
    /// Free the places of a booking that the database lacks.
    Release,
}
text_enum!(Resolution);

impl IssueKind {
    /// The decisions that staff can take.
    #[must_use]
    pub fn resolutions(self) -> &'static [Resolution] {
        match self {
            _ if self.is_debt() => &[Resolution::Refund, Resolution::Paid, Resolution::Withhold],
            Self::UnknownPayment | Self::UndecidedRefund | Self::UnconfirmedTrip => {
                &[Resolution::Refund, Resolution::Dismiss]
            }
            Self::UnknownBooking => &[Resolution::Release, Resolution::Dismiss],
            _ => &[Resolution::Dismiss],
        }
    }

    pub(super) fn is_debt(self) -> bool {
        matches!(
            self,
            Self::RefundFailed | Self::RefundNotSent | Self::Unbalanced | Self::LostAction
        )
    }
}

impl PaymentIssue {
    /// An open issue of the platform, without an order or an amount.
    pub(super) fn new(id: String, kind: IssueKind, transaction_id: String, detail: &str) -> Self {
        Self {
            id,
            tenant_id: tenant::PLATFORM.into(),
            kind,
            order_id: None,
            payment_id: None,
            transaction_id,
            amount: 0,
            currency: "XXX".into(),
            detail: detail.replace(char::is_control, " "),
            created_at: Time::now(),
            closed_at: None,
            resolution: None,
            note: None,
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.closed_at.is_none()
    }
}

pub(super) async fn find(store: &Store, id: &str) -> Result<Option<PaymentIssue>> {
    sql!("SELECT * FROM payment_issues WHERE id = $1", id).optional(&store.reader).await
}

async fn get(store: &Store, id: &str) -> Result<PaymentIssue> {
    find(store, id).await?.ok_or_else(|| Error::not_found("payment issue"))
}

/// Of all organisations.
pub async fn list_open(store: &Store, limit: u32) -> Result<Vec<PaymentIssue>> {
    let select = "SELECT * FROM payment_issues WHERE closed_at IS NULL
        ORDER BY tenant_id, created_at LIMIT $1";
    sql!(select, limit).all(&store.reader).await
}

pub async fn count_open(store: &Store) -> Result<i64> {
    sql!("SELECT COUNT(*) FROM payment_issues WHERE closed_at IS NULL").count(&store.reader).await
}

static UPSERT: Write = Write::new(
    Step::Plain,
    "payment_issues",
    "{insert} ON CONFLICT (id) DO UPDATE SET amount = excluded.amount, detail = excluded.detail,
        closed_at = excluded.closed_at, resolution = excluded.resolution, note = excluded.note
    WHERE payment_issues.closed_at IS NULL",
);

/// Changes nothing if the stored issue is closed.
pub(super) fn save(writes: &mut Writes, issue: &PaymentIssue) {
    writes.add(
        &UPSERT,
        fields!(issue: id, tenant_id, kind, order_id, payment_id, transaction_id, currency,
            created_at, amount, detail, closed_at, resolution, note),
    );
}

/// Like [`save`], for an issue without an order.
pub(super) async fn submit(store: &Store, issue: &PaymentIssue) -> Result<()> {
    let mut writes = Writes::default();
    save(&mut writes, issue);
    store.commits.write(writes).await.map(drop)
}

/// For an issue without an order. Returns false if it was closed already.
async fn close(tx: &mut Transaction, issue: &PaymentIssue) -> Result<bool> {
    let update = "UPDATE payment_issues SET closed_at = $2, resolution = $3, note = $4
        WHERE id = $1 AND closed_at IS NULL";
    let update = sql!(update, issue.id, issue.closed_at, issue.resolution, issue.note);
    Ok(update.execute(&mut **tx).await? == 1)
}
