//! The description of a backup that `create` and `verify` print.

use backup::manifest::{Backup, ShardManifest};
use serde::Serialize;

use super::{size_text, time_text};
use crate::base::escape;
use crate::base::output::{Output, Show, pairs};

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
    /// The trips that it lacks.
    damaged_trips: Vec<String>,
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
            damaged_trips: backup.manifest.damaged_trips(),
            bytes: shards.iter().map(|shard| shard.bytes).sum(),
            shards: shards.clone(),
        }
    }

    pub(super) fn lines(&self) -> Vec<(&'static str, String)> {
        let mut lines = vec![
            ("backup", self.id.clone()),
            ("location", self.location.clone()),
            ("cluster", format!("{}, {} shards", self.cluster_id, self.shards.len())),
            ("history", self.history.to_string()),
            ("time", time_text(self.time_ms)),
            ("trips", self.trips.to_string()),
            ("size", size_text(self.bytes)),
            ("encrypted", if self.encrypted { "yes" } else { "no" }.to_owned()),
        ];
        if !self.damaged_trips.is_empty() {
            lines.push(("lacks", escape::inline(&self.damaged_trips.join(", "))));
        }
        lines
    }
}

/// Warns of the trips that a backup lacks.
pub(super) fn warn_of_damaged_trips(output: Output, backup: &Backup) {
    for trip in backup.manifest.damaged_trips() {
        output.warn(&escape::inline(&format!(
            "the backup lacks trip {trip}, which was damaged on every node; bring it back from an \
             earlier backup with `seatgrid trip restore {trip}`"
        )));
    }
}

impl Show for Summary {
    fn text(&self) -> String {
        pairs(&self.lines())
    }
}
