//! The description of a backup that `create` and `verify` print.

use backup::manifest::{Backup, ShardManifest};
use serde::Serialize;

use super::{size_text, time_text};
use crate::base::output::{Show, pairs};

/// A backup as commands print it.
#[derive(Serialize)]
pub(super) struct Summary {
    id: String,
    location: String,
    cluster_id: String,
    history: u64,
    encrypted: bool,
    time_ms: u64,
    trips: u64,
    pub(super) bytes: u64,
    shards: Vec<ShardManifest>,
}

impl Summary {
    pub(super) fn of(backup: &Backup) -> Self {
        let shards = &backup.manifest.shards;
        Self {
            id: backup.objects.cipher.id().to_owned(),
            cluster_id: backup.manifest.cluster_id.clone(),
            location: backup.objects.store.location.clone(),
            history: backup.manifest.history,
            encrypted: backup.objects.cipher.key_check().is_some(),
            time_ms: backup.time_ms(),
            trips: shards.iter().map(|shard| shard.trips).sum(),
            bytes: shards.iter().map(|shard| shard.bytes).sum(),
            shards: shards.clone(),
        }
    }

    pub(super) fn lines(&self) -> Vec<(&'static str, String)> {
        vec![
            ("backup", self.id.clone()),
            ("location", self.location.clone()),
            ("cluster", format!("{}, {} shards", self.cluster_id, self.shards.len())),
            ("history", self.history.to_string()),
            ("time", time_text(self.time_ms)),
            ("trips", self.trips.to_string()),
            ("size", size_text(self.bytes)),
            ("encrypted", if self.encrypted { "yes" } else { "no" }.to_owned()),
        ]
    }
}

impl Show for Summary {
    fn text(&self) -> String {
        pairs(&self.lines())
    }
}
