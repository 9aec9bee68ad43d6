//! Webhook messages that ran out of retries.

use base::error::{Error, Result};
use base::http::{Page, Paging};
use base::jobs::Payload as _;
use base::store::{Store, row, sql};
use base::tenant::PLATFORM;
use base::time::Time;
use serde::Serialize;
use utoipa::ToSchema;

use super::message::Message;

base::job!(
    /// The sink with this name has queued letters.
    pub(super) Redeliver(String) = "redeliver"
);

#[derive(Serialize, ToSchema)]
pub(super) struct DeadLetter {
    /// The `webhook-id`.
    id: String,
    trip_id: String,
    kind: String,
    body: String,
    /// `dead`, or `queued` for redelivery.
    state: String,
    error: String,
    failed_at: Time,
}
row!(DeadLetter: id, trip_id, kind, body, state, error, failed_at);

/// The dead letters of one sink.
pub(super) struct DeadLetters {
    pub(super) store: Store,
    pub(super) sink: String,
}

impl DeadLetters {
    pub(super) async fn add(&self, shard: u32, message: &Message, error: &Error) -> Result<()> {
        let upsert = "INSERT INTO dead_letters
            (sink, id, shard, feed_offset, trip_id, kind, body, error, failed_at)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT DO NOTHING";
        let Message { id, feed_offset, trip_id, kind, body } = message;
        let error = error.to_string();
        let now = Time::now();
        let upsert =
            sql!(upsert, self.sink, id, shard, feed_offset, trip_id, kind, body, error, now);
        upsert.execute(&self.store.writer).await.map(drop)
    }

    pub(super) async fn list(&self, paging: Paging) -> Result<Page<DeadLetter>> {
        let source = "dead_letters WHERE sink = $1";
        let order = "shard, feed_offset";
        paging.select(&self.store, source, order, |select| select.bind(&self.sink)).await
    }

    pub(super) async fn count(&self) -> Result<i64> {
        let select = "SELECT COUNT(*) FROM dead_letters WHERE sink = $1";
        sql!(select, self.sink).count(&self.store.reader).await
    }

    /// Queues one letter or all of them for redelivery, and returns their number.
    pub(super) async fn queue(&self, id: Option<&str>) -> Result<u64> {
        let all = "UPDATE dead_letters SET state = 'queued' WHERE sink = $1";
        let one = "UPDATE dead_letters SET state = 'queued' WHERE sink = $1 AND id = $2";
        let update = id.map_or_else(|| sql!(all, self.sink), |id| sql!(one, self.sink, id));
        let mut tx = self.store.begin().await?;
        let count = update.execute(&mut *tx).await?;
        if count > 0 {
            Redeliver(self.sink.clone()).job(PLATFORM).unique().enqueue(&mut tx).await?;
        }
        self.store.commit_jobs(tx).await?;
        Ok(count)
    }

    pub(super) async fn next_queued(&self) -> Result<Option<Message>> {
        let select = "SELECT * FROM dead_letters WHERE sink = $1 AND state = 'queued'
            ORDER BY shard, feed_offset LIMIT 1";
        sql!(select, self.sink).optional(&self.store.reader).await
    }

    pub(super) async fn failed_again(&self, id: &str, error: &Error) -> Result<()> {
        let update = "UPDATE dead_letters SET state = 'dead', error = $3, failed_at = $4
            WHERE sink = $1 AND id = $2";
        let update = sql!(update, self.sink, id, error.to_string(), Time::now());
        update.execute(&self.store.writer).await.map(drop)
    }

    /// Returns the number of letters removed.
    pub(super) async fn remove(&self, id: &str) -> Result<u64> {
        let delete = "DELETE FROM dead_letters WHERE sink = $1 AND id = $2";
        sql!(delete, self.sink, id).execute(&self.store.writer).await
    }
}
