//! Keeps the edge with the cluster that its database describes.
//!
//! The SDK keeps a running process with its cluster, but a process that starts connects to any. A
//! history id other than 0 is a time in milliseconds, which identifies the cluster. Every new
//! cluster has the history 0, so the database also stores the uid of its first cluster.

use base::error::Result;
use base::store::{row, sql};
use client_sdk::pb::GetTopologyResponse;

use crate::app::App;

struct FirstCluster {
    first_cluster_uid: String,
}
row!(FirstCluster: first_cluster_uid);

/// The view of the cluster at the edge's endpoints, even if the SDK does not follow it there.
pub(super) async fn view(app: &App) -> Result<GetTopologyResponse> {
    let client = &app.cluster.client;
    match Box::pin(client.newest_topology()).await {
        Ok(view) => Ok(view),
        Err(error) => Box::pin(client.other_topology()).await.ok_or_else(|| error.into()),
    }
}

/// Whether this process may be connected to another cluster than that of the database, whose
/// history is `history`. Stores the uid of the first cluster that is not refused.
pub(super) async fn is_other(app: &App, history: u64, is_refused: bool) -> Result<bool> {
    if history != 0 {
        return Ok(false);
    }
    // A cluster that is starting has no uid yet, and may turn out to be a new one.
    let connected = app.cluster.client.cluster_uid();
    let select = sql!("SELECT first_cluster_uid FROM cluster_history");
    let FirstCluster { first_cluster_uid: stored } = select.one(&app.store.reader).await?;
    if !stored.is_empty() {
        return Ok(stored != connected);
    }
    if !connected.is_empty() && !is_refused {
        let update = "UPDATE cluster_history SET first_cluster_uid = $1
            WHERE first_cluster_uid = ''";
        sql!(update, connected).execute(&app.store.writer).await?;
    }
    Ok(false)
}

/// Makes the connected cluster that of the database.
pub(super) async fn accept(app: &App) -> Result<()> {
    let connected = app.cluster.client.cluster_uid();
    let update = "UPDATE cluster_history SET first_cluster_uid = $1";
    sql!(update, connected).execute(&app.store.writer).await?;
    Ok(())
}
