//! A provider that takes no money, for development. Its ledger is a table of its own.

use std::collections::HashMap;

use base::error::Result;
use base::jobs::{Payload as _, Progress};
use base::store::{Store, row, sql, text_enum};
use base::time::Time;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::records::Payment;
use super::{Capture, Intent, IntentState, SyncPayment};

pub struct Sandbox(pub(super) Store);

#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SandboxOutcome {
    Succeed,
    Decline,
}

#[derive(PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Status {
    Open,
    Declined,
    Cancelled,
    Captured,
}
text_enum!(Status);

struct Entry {
    id: String,
    amount: i64,
    refunded_amount: i64,
    currency: String,
    status: Status,
}
row!(Entry: id, amount, refunded_amount, currency, status);

impl Sandbox {
    /// Settles an intent, and enqueues the job that a real provider's webhook would.
    pub async fn pay(&self, payment: &Payment, outcome: SandboxOutcome) -> Result<()> {
        let status = match outcome {
            SandboxOutcome::Succeed => Status::Captured,
            SandboxOutcome::Decline => Status::Declined,
        };
        let update = "UPDATE sandbox_intents SET status = $2
            WHERE id = $1 AND status IN ('open', 'declined')";
        let mut tx = self.0.begin().await?;
        sql!(update, payment.transaction_id, status).execute(&mut *tx).await?;
        SyncPayment(payment.id).job(&payment.tenant_id).enqueue(&mut tx).await?;
        self.0.commit_jobs(tx).await
    }

    pub(super) async fn create(&self, payment: &Payment) -> Result<Intent> {
        let id = format!("sandbox_{}", payment.id);
        let insert = "INSERT INTO sandbox_intents
            (id, payment_id, amount, currency, status, created_at)
            VALUES ($1, $2, $3, $4, 'open', $5) ON CONFLICT DO NOTHING";
        let insert = sql!(insert, id, payment.id, payment.amount, payment.currency, Time::now());
        insert.execute(&self.0.writer).await?;
        self.retrieve(&id).await
    }

    pub(super) async fn retrieve(&self, id: &str) -> Result<Intent> {
        let Entry { id, amount, currency, status, .. } = self.entry(id).await?;
        let state = match status {
            Status::Open => IntentState::Open,
            Status::Declined => IntentState::Failed("The sandbox declined the payment.".into()),
            Status::Cancelled => IntentState::Failed("The payment was cancelled.".into()),
            Status::Captured => IntentState::Captured,
        };
        Ok(Intent { id, client_secret: None, amount, currency, state, booking: None })
    }

    pub(super) async fn cancel(&self, id: &str) -> Result<Intent> {
        let update = "UPDATE sandbox_intents SET status = 'cancelled'
            WHERE id = $1 AND status <> 'captured'";
        sql!(update, id).execute(&self.0.writer).await?;
        self.retrieve(id).await
    }

    pub(super) async fn refunded_amount(&self, id: &str) -> Result<i64> {
        Ok(self.entry(id).await?.refunded_amount)
    }

    pub(super) async fn refund(&self, id: &str, total: Option<i64>) -> Result<Progress> {
        let update = "UPDATE sandbox_intents SET refunded_amount = COALESCE($2, amount)
            WHERE id = $1 AND refunded_amount < COALESCE($2, amount)";
        let update = sql!(update, id, total);
        update.execute(&self.0.writer).await.map(|_| Progress::Done)
    }

    pub(super) async fn captures(&self, since: Time) -> Result<HashMap<String, Capture>> {
        let select = sql!("SELECT * FROM sandbox_intents WHERE created_at >= $1", since);
        let capture = |entry: Entry| match entry.status {
            Status::Open | Status::Declined | Status::Cancelled => None,
            Status::Captured if entry.refunded_amount < entry.amount => {
                Some((entry.id, Capture::Kept))
            }
            Status::Captured => Some((entry.id, Capture::Refunded)),
        };
        Ok(select.all(&self.0.reader).await?.into_iter().filter_map(capture).collect())
    }

    async fn entry(&self, id: &str) -> Result<Entry> {
        sql!("SELECT * FROM sandbox_intents WHERE id = $1", id).one(&self.0.reader).await
    }
}
