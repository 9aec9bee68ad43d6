//! Records in the database whether it is live, a test or a drill.

use std::time::Duration;

use base::config::Mode;
use base::error::{Code, Result};
use base::store::sql;
use base::time::Time;
use tokio::time::sleep;

use super::{Stored, own_cluster};
use crate::app::App;

/// A running edge raises the heartbeat about once a second.
const HEARTBEAT_WAIT: Duration = Duration::from_secs(3);

/// `None` for a new database, and for one of an earlier release.
pub async fn stored(app: &App) -> Result<Option<Mode>> {
    Ok(Stored::read(&app.store).await?.mode())
}

/// Returns false if the mode is no longer `old`.
pub async fn replace(app: &App, old: Option<Mode>, new: Mode) -> Result<bool> {
    let update = "UPDATE cluster_history SET mode = $2,
        counted_at = CASE WHEN counted_at = 0 THEN $3 ELSE counted_at END WHERE mode = $1";
    let old = old.map(|mode| mode.to_string()).unwrap_or_default();
    Ok(sql!(update, old, new, Time::now()).execute(&app.store.writer).await? == 1)
}

/// Whether an edge runs on the database.
pub async fn is_in_use(app: &App) -> Result<bool> {
    let before = Stored::read(&app.store).await?.heartbeat;
    sleep(HEARTBEAT_WAIT).await;
    Ok(Stored::read(&app.store).await?.heartbeat != before)
}

/// Keeps the edge of a drill away from the live cluster.
#[base::boxed]
pub async fn check_cluster(app: &App) -> Result<()> {
    if app.config.drill && !own_cluster::view(app).await?.drill {
        return Err(Code::CONFLICT.error(
            "edge.drill is set, but the cluster was not restored with --drill; point \
            edge.endpoints at the drill's nodes",
        ));
    }
    Ok(())
}
