//! Periodic work that only one edge process should do.

use super::{Store, sql};
use crate::error::Result;
use crate::time::Time;

/// Returns true in one process per interval.
pub(crate) async fn claim(store: &Store, name: &str, interval_s: u32) -> Result<bool> {
    let upsert = "INSERT INTO schedules (name, last_run_at) VALUES ($1, $2)
        ON CONFLICT (name) DO UPDATE SET last_run_at = $2 WHERE schedules.last_run_at <= $3";
    let now = Time::now();
    Ok(sql!(upsert, name, now, now.minus_s(interval_s)).execute(&store.writer).await? == 1)
}

/// Deletes rows that expired more than a day ago.
pub(crate) async fn purge(store: &Store) -> Result<()> {
    for delete in [
        "DELETE FROM sessions WHERE expires_at < $1 AND access_expires_at < $1",
        "DELETE FROM refresh_tokens WHERE expires_at < $1",
        "DELETE FROM reset_tokens WHERE expires_at < $1",
        "DELETE FROM invitations WHERE expires_at < $1",
        "DELETE FROM signing_keys WHERE expires_at < $1",
        "DELETE FROM idempotency_keys WHERE expires_at < $1",
        "DELETE FROM queue_entries WHERE expires_at < $1 OR show_id IN (
            SELECT id FROM shows WHERE listed_until < $1)",
    ] {
        sql!(delete, Time::now().minus_s(86_400)).execute(&store.writer).await?;
    }
    Ok(())
}
