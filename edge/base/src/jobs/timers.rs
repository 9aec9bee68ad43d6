//! Periodic work that only one edge process should do.

use crate::app::App;
use crate::error::Result;
use crate::store::{Store, sql};
use crate::time::Time;

/// Returns true in one process per interval.
#[crate::boxed]
pub async fn claim(store: &Store, name: &str, interval_s: u32) -> Result<bool> {
    let upsert = "INSERT INTO schedules (name, last_run_at) VALUES ($1, $2)
        ON CONFLICT (name) DO UPDATE SET last_run_at = $2 WHERE schedules.last_run_at <= $3";
    let now = Time::now();
    Ok(sql!(upsert, name, now, now.minus_s(interval_s)).execute(&store.writer).await? == 1)
}

/// Runs the services' statements that delete expired rows.
pub(super) async fn purge(app: App) -> Result<()> {
    // A build that lacks the shop's statements must not claim the shop's run.
    let name = if app.manifest.undeclared_data.is_some() { "gateway purge" } else { "purge" };
    if claim(&app.store, name, 3600).await? {
        for &delete in &app.manifest.expired {
            sql!(delete, Time::now().minus_s(86_400)).slow().execute(&app.store.writer).await?;
        }
    }
    Ok(())
}
