//! Leases on jobs. While a job runs, its `run_at` is the end of the lease.

use std::sync::atomic::Ordering;

use serde::de::DeserializeOwned;
use sqlx::AssertSqlSafe;
use sqlx::any::AnyRow;

use super::{Job, JobState};
use crate::app::App;
use crate::error::{Error, Result};
use crate::ids;
use crate::store::{Row, Store, columns, sql};
use crate::time::Time;

/// Every write does nothing if another worker has taken the job over.
pub(super) struct Lease {
    pub(super) job: Job,
    token: String,
    payload: Option<String>,
}

impl sqlx::FromRow<'_, AnyRow> for Lease {
    fn from_row(row: &AnyRow) -> sqlx::Result<Self> {
        let token = columns::get(row, "lease")?;
        let payload = columns::get(row, "payload")?;
        Ok(Self { job: Job::from_row(row)?, token, payload })
    }
}

impl Row for Lease {
    fn columns() -> Vec<&'static str> {
        [Job::columns(), vec!["lease", "payload"]].concat()
    }
}

impl Lease {
    /// Leases up to `limit` of the tenant's jobs of this kind that have been due for longest.
    pub(super) async fn take(
        app: &App,
        kind: &str,
        tenant: &str,
        due_at: Time,
        limit: usize,
        lease_ms: u64,
    ) -> Result<Vec<Self>> {
        let store = &app.store;
        // A restore brings finished jobs back, up to a second before this process notices it.
        let due = "SELECT id FROM jobs
            WHERE kind = $1 AND state = 'pending' AND tenant_id = $2 AND run_at <= $3
                AND EXISTS (SELECT 1 FROM cluster_history WHERE behind = 0 AND counter >= $7)
            ORDER BY run_at LIMIT $6";
        // With `IN`, PostgreSQL may run the subquery several times and exceed the limit.
        let is_due = match store.is_sqlite {
            true => format!("id IN ({due})"),
            false => format!("id = ANY (ARRAY({due} FOR UPDATE SKIP LOCKED))"),
        };
        let update = format!(
            "UPDATE jobs SET attempts = attempts + 1, run_at = $4, lease = $5, rerun_at = NULL
            WHERE {is_due} RETURNING *"
        );
        let now = Time::now();
        let token = ids::new();
        let update =
            sql!(AssertSqlSafe(update), kind, tenant, due_at, now.plus_ms(lease_ms), token);
        let seen = app.cluster.seen_counter.load(Ordering::SeqCst);
        update.bind(&(limit as i64)).bind(&seen).all(&store.batched).await
    }

    pub(super) fn payload<P: DeserializeOwned>(&self) -> Result<P> {
        let payload = match &self.payload {
            Some(json) => serde_json::from_str(json),
            None => serde_json::from_value(self.job.subject.as_str().into()),
        };
        payload.map_err(Error::internal)
    }

    /// Returns false if the lease is lost.
    pub(super) async fn renew(&self, store: &Store, lease_ms: u64) -> Result<bool> {
        let update = "UPDATE jobs SET run_at = $3 WHERE id = $1 AND lease = $2";
        let update = sql!(update, self.job.id, self.token, Time::now().plus_ms(lease_ms));
        Ok(update.execute(&store.writer).await? == 1)
    }

    pub(super) async fn complete(&self, store: &Store) -> Result<()> {
        let delete = "DELETE FROM jobs WHERE id = $1 AND lease = $2 AND rerun_at IS NULL";
        if sql!(delete, self.job.id, self.token).execute(&store.batched).await? == 0 {
            self.reschedule(store, JobState::Pending, Time(i64::MAX), None).await?;
        }
        Ok(())
    }

    /// Without an error, the retry count starts again.
    pub(super) async fn reschedule(
        &self,
        store: &Store,
        state: JobState,
        run_at: Time,
        error: Option<&Error>,
    ) -> Result<()> {
        let update = "UPDATE jobs SET attempts = $5, last_error = $6, lease = NULL,
                state = CASE WHEN rerun_at IS NULL THEN $3 ELSE state END,
                run_at = CASE WHEN rerun_at < $4 THEN rerun_at ELSE $4 END
            WHERE id = $1 AND lease = $2";
        let attempts = error.map_or(0, |_| self.job.attempts);
        let error = error.map(|error| error.to_string().replace(char::is_control, " "));
        let update = sql!(update, self.job.id, self.token, state, run_at, attempts, error);
        update.execute(&store.writer).await.map(drop)
    }
}

/// The text of a query for those of `kinds` that have a job due at `$1`.
pub(super) fn due_kinds_query(kinds: impl Iterator<Item = &'static str>) -> String {
    let probes = kinds.map(|kind| {
        format!(
            "SELECT CAST('{kind}' AS TEXT) WHERE EXISTS (
                SELECT 1 FROM jobs WHERE kind = '{kind}' AND state = 'pending' AND run_at <= $1)"
        )
    });
    Vec::from_iter(probes).join(" UNION ALL ")
}

/// Skips through the index from tenant to tenant, so that a backlog does not make it slower.
pub(super) async fn due_tenants(store: &Store, kind: &str, at: Time) -> Result<Vec<(String,)>> {
    let select = "WITH RECURSIVE tenants (name) AS (
            SELECT MIN(tenant_id) FROM jobs WHERE kind = $1 AND state = 'pending'
            UNION ALL
            SELECT (SELECT MIN(tenant_id) FROM jobs
                WHERE kind = $1 AND state = 'pending' AND tenant_id > name)
            FROM tenants WHERE name IS NOT NULL)
        SELECT name FROM tenants WHERE EXISTS (SELECT 1 FROM jobs
            WHERE kind = $1 AND state = 'pending' AND tenant_id = name AND run_at <= $2)";
    sql!(select, kind, at).all(&store.reader).await
}
