//! Claims on a plan's trips. They count the trips that any process is about to open.

use std::convert::Infallible;
use std::time::Duration;

use base::error::Result;
use base::ids;
use base::store::{Store, sql};
use base::time::Time;

use super::suspension;

/// How long the claim of a crashed process or a cancelled task still counts.
const LIFETIME_S: u32 = 10;
const RENEWAL_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct Claim<'a> {
    store: &'a Store,
    org: &'a str,
    id: String,
    sequence: i64,
}

impl<'a> Claim<'a> {
    pub(super) async fn new(store: &'a Store, org: &'a str, trips: i64) -> Result<Self> {
        let insert = "INSERT INTO trip_claims (id, tenant_id, trips, expires_at, sequence)
            VALUES ($1, $2, $3, $4,
                (SELECT COALESCE(MAX(sequence), 0) + 1 FROM trip_claims WHERE tenant_id = $2))
            RETURNING sequence";
        let id = ids::new();
        let mut tx = store.begin().await?;
        suspension::lock_active(&mut tx, org).await?;
        let insert = sql!(insert, id, org, trips, Time::now().plus_s(LIFETIME_S));
        let sequence = insert.count(&mut *tx).await?;
        tx.commit().await?;
        Ok(Self { store, org, id, sequence })
    }

    /// The trips of the unfinished claims that arrived before this one.
    pub(super) async fn trips_ahead(&self) -> Result<i64> {
        let select = "SELECT CAST(COALESCE(SUM(trips), 0) AS BIGINT) FROM trip_claims
            WHERE tenant_id = $1 AND sequence < $2 AND expires_at > $3";
        sql!(select, self.org, self.sequence, Time::now()).count(&self.store.reader).await
    }

    /// Keeps the claim while `work` runs, and then gives it up.
    pub(super) async fn during<T>(&self, work: impl Future<Output = T>) -> T {
        let result = tokio::select! {
            result = work => result,
            never = self.renew() => match never {},
        };
        let delete = sql!("DELETE FROM trip_claims WHERE id = $1", self.id);
        if let Err(error) = delete.execute(&self.store.writer).await {
            tracing::warn!(org = self.org, %error, "cannot delete a trip claim; it will expire");
        }
        result
    }

    async fn renew(&self) -> Infallible {
        loop {
            tokio::time::sleep(RENEWAL_INTERVAL).await;
            let update = "UPDATE trip_claims SET expires_at = $2 WHERE id = $1";
            let update = sql!(update, self.id, Time::now().plus_s(LIFETIME_S));
            if let Err(error) = update.execute(&self.store.writer).await {
                tracing::warn!(org = self.org, %error, "cannot renew a trip claim");
            }
        }
    }
}
