//! The layout and the manifest of a backup.
//!
//! | name | contents |
//! |---|---|
//! | `started.json` | written first; claims the location |
//! | `backup-cluster.json`, `backup-nodes.json` | the cluster's identity and addresses |
//! | `data/metadata` | the cluster's metadata without its nodes and placement |
//! | `data/shard-N/ATTEMPT-records-NUMBER` | the records of a snapshot, as a `BackupChunk` |
//! | `data/shard-N/ATTEMPT-log-NUMBER` | the committed log after that snapshot |
//! | `manifest.json` | written last; makes the backup complete |

use std::num::NonZeroU64;

use serde::{Deserialize, Serialize};

use crate::key::Key;
use crate::objects::Objects;
use crate::store::Store;
use crate::{Error, document, identity};

pub const STARTED: &str = "started.json";
pub const METADATA: &str = "data/metadata";
pub const MANIFEST: &str = "manifest.json";

/// What a complete backup consists of.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Manifest {
    pub cluster_id: String,
    /// The release that made the backup.
    pub version: String,
    /// Indexed by shard id.
    pub shards: Vec<ShardManifest>,
    /// The history that all shards were copied from.
    #[serde(default, skip_serializing_if = "document::is_zero")]
    pub history: u64,
}

impl Manifest {
    /// The manifest of a backup by this release.
    pub fn new(cluster_id: String, history: u64, shards: Vec<ShardManifest>) -> Self {
        Self { cluster_id, version: env!("CARGO_PKG_VERSION").to_owned(), shards, history }
    }

    /// The trips that were damaged on every node. The backup has only their ids.
    pub fn damaged_trips(&self) -> Vec<String> {
        self.shards.iter().flat_map(|shard| shard.damaged_trips.iter().cloned()).collect()
    }

    pub(crate) fn time_ms(&self) -> u64 {
        self.shards.iter().map(|shard| shard.last_time_ms).max().unwrap_or(0)
    }
}

/// The copy of one shard.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ShardManifest {
    pub shard: u32,
    /// Keeps the objects of a failed export apart from those of its retry.
    pub attempt: u32,
    pub record_objects: u32,
    pub log_objects: u32,
    /// The size of their contents.
    pub bytes: u64,
    /// The log starts after this index.
    pub snapshot_index: u64,
    /// The index and the log time of the audit entry that ends the log.
    pub last_index: u64,
    pub last_time_ms: u64,
    /// The result of that audit.
    pub digest: u64,
    pub trips: u64,
    pub fenced_trips: u64,
    /// The trips of which the copy has only a mark.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub damaged_trips: Vec<String>,
    /// That of the audit with which the export began. Only the writer needs it.
    #[serde(skip)]
    pub skipped_digest: u64,
}

impl ShardManifest {
    /// An empty copy.
    pub fn new(shard: u32, attempt: u32) -> Self {
        Self { shard, attempt, ..Self::default() }
    }

    pub fn object_name(&self, kind: &str, number: u32) -> String {
        format!("data/shard-{}/{}-{kind}-{number:06}", self.shard, self.attempt)
    }

    pub fn record_names(&self) -> impl Iterator<Item = String> {
        (0..self.record_objects).map(|number| self.object_name("records", number))
    }

    pub fn log_names(&self) -> impl Iterator<Item = String> {
        (0..self.log_objects).map(|number| self.object_name("log", number))
    }
}

/// A complete backup.
pub struct Backup {
    pub objects: Objects,
    pub manifest: Manifest,
}

impl Backup {
    pub async fn open(store: Store, key: Option<&Key>) -> Result<Self, Error> {
        if let Some((manifest, cipher)) = document::read(&store, MANIFEST, key).await? {
            return Ok(Self { objects: Objects { store, cipher }, manifest });
        }
        Err(match store.get(STARTED).await? {
            Some(_) => Error::Unfinished(store.location),
            None => Error::NoBackup(store.location),
        })
    }

    /// The random identity of its cluster. `None` in the backups of earlier releases.
    pub async fn cluster_uid(&self) -> Result<Option<NonZeroU64>, Error> {
        let Objects { store, cipher } = &self.objects;
        let text = identity::read(store, identity::OF_BACKUP, cipher.id()).await?;
        let Some(text) = text else { return Ok(None) };
        let uid = u64::from_str_radix(&text, 16).map_err(|error| Error::Damaged {
            location: store.location.clone(),
            name: identity::OF_BACKUP.to_owned(),
            why: error.to_string(),
        })?;
        Ok(NonZeroU64::new(uid))
    }

    /// The earliest log time that every shard can be restored to.
    pub fn time_ms(&self) -> u64 {
        self.manifest.time_ms()
    }
}
