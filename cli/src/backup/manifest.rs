//! The layout and the manifest of a backup.
//!
//! | name | contents |
//! |---|---|
//! | `started.json` | written first; claims the location |
//! | `data/metadata` | the cluster's metadata without its nodes and placement |
//! | `data/shard-N/ATTEMPT-records-NUMBER` | the records of a snapshot, as a `BackupChunk` |
//! | `data/shard-N/ATTEMPT-log-NUMBER` | the committed log after that snapshot |
//! | `manifest.json` | written last; makes the backup complete |

use serde::{Deserialize, Serialize};

use super::key::Key;
use super::objects::Objects;
use super::store::Store;
use super::{document, size_text, time_text};
use crate::failure::{Exit, Failure};
use crate::output::{Show, pairs};

pub(super) const STARTED: &str = "started.json";
pub(super) const METADATA: &str = "data/metadata";
pub(super) const MANIFEST: &str = "manifest.json";

/// What a complete backup consists of.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Manifest {
    pub(super) cluster_id: String,
    /// The release that made the backup.
    pub(super) version: String,
    /// Indexed by shard id.
    pub(super) shards: Vec<ShardManifest>,
}

/// The copy of one shard.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ShardManifest {
    pub(super) shard: u32,
    /// Keeps the objects of a failed export apart from those of its retry.
    pub(super) attempt: u32,
    pub(super) record_objects: u32,
    pub(super) log_objects: u32,
    /// The size of their contents.
    pub(super) bytes: u64,
    /// The log starts after this index.
    pub(super) snapshot_index: u64,
    /// The index and the log time of the audit entry that ends the log.
    pub(super) last_index: u64,
    pub(super) last_time_ms: u64,
    /// The result of that audit.
    pub(super) digest: u64,
    pub(super) trips: u64,
    pub(super) fenced_trips: u64,
}

impl ShardManifest {
    pub(super) fn object_name(&self, kind: &str, number: u32) -> String {
        format!("data/shard-{}/{}-{kind}-{number:06}", self.shard, self.attempt)
    }

    pub(super) fn record_names(&self) -> impl Iterator<Item = String> {
        (0..self.record_objects).map(|number| self.object_name("records", number))
    }

    pub(super) fn log_names(&self) -> impl Iterator<Item = String> {
        (0..self.log_objects).map(|number| self.object_name("log", number))
    }
}

/// A complete backup.
pub(super) struct Backup {
    pub(super) objects: Objects,
    pub(super) manifest: Manifest,
}

impl Backup {
    pub(super) async fn open(store: Store, key: Option<&Key>) -> Result<Self, Failure> {
        if let Some((manifest, cipher)) = document::read(&store, MANIFEST, key).await? {
            return Ok(Self { objects: Objects { store, cipher }, manifest });
        }
        let location = &store.location;
        Err(match store.get(STARTED).await? {
            Some(_) => Failure::new(format!("{location} is incomplete: {MANIFEST} is missing"))
                .hint("the backup is still running or has failed"),
            None => Failure::with_exit(Exit::NotFound, format!("there is no backup in {location}")),
        })
    }

    /// The earliest log time that every shard can be restored to.
    pub(super) fn time_ms(&self) -> u64 {
        self.manifest.shards.iter().map(|shard| shard.last_time_ms).max().unwrap_or(0)
    }

    pub(super) fn summary(&self) -> Summary {
        let shards = &self.manifest.shards;
        Summary {
            id: self.objects.cipher.id().to_owned(),
            cluster_id: self.manifest.cluster_id.clone(),
            encrypted: self.objects.cipher.key_check().is_some(),
            time_ms: self.time_ms(),
            trips: shards.iter().map(|shard| shard.trips).sum(),
            bytes: shards.iter().map(|shard| shard.bytes).sum(),
            shards: shards.clone(),
        }
    }
}

/// A backup as commands print it.
#[derive(Serialize)]
pub(super) struct Summary {
    id: String,
    cluster_id: String,
    encrypted: bool,
    time_ms: u64,
    trips: u64,
    pub(super) bytes: u64,
    shards: Vec<ShardManifest>,
}

impl Summary {
    pub(super) fn lines(&self) -> Vec<(&'static str, String)> {
        vec![
            ("backup", self.id.clone()),
            ("cluster", format!("{}, {} shards", self.cluster_id, self.shards.len())),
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
