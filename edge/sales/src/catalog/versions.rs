//! Which shards have cluster version 4. The others answer its commands with `UNAVAILABLE`.

use std::collections::HashSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use base::error::Result;
use client_sdk::ids::TripId;

use super::plan;
use crate::app::App;

/// By history and shard. A version decreases only in a restore.
#[derive(Default)]
pub(crate) struct Version4Shards(Mutex<HashSet<(u64, u32)>>);

impl Version4Shards {
    fn known(&self) -> MutexGuard<'_, HashSet<(u64, u32)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Calls the cluster until the answer for the trip's shard is yes.
pub(crate) async fn has_version_4(app: &App, trip: &TripId) -> Result<bool> {
    let key = (app.cluster.history(), app.cluster.client.shard_of(trip).get());
    if app.version_4_shards.known().contains(&key) {
        return Ok(true);
    }
    let has_it = plan::has_version_4(app, trip).await?;
    if has_it {
        app.version_4_shards.known().insert(key);
    }
    Ok(has_it)
}
