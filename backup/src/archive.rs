//! The layout of a log archive.
//!
//! | name | contents |
//! |---|---|
//! | `archive.json` | the cluster and its history id |
//! | `log/shard-N/FIRST-LAST-TIME` | a [segment](crate::segments) |
//! | `log/metadata/TIME` | the cluster's metadata, stored whenever it has changed |
//! | `end.json` | each shard's last index, written after its segments; reveals lost last segments |
//! | `archiver.json` | the [lease](crate::lease) of an archiver that keeps running |
//!
//! A prefix with one archive for each history has them in `history-ID/`.

use std::num::NonZeroU64;

use bytes::Bytes;
use proto::pb;
use serde::{Deserialize, Serialize};

use crate::key::Key;
use crate::manifest::Backup;
use crate::objects::Objects;
use crate::segments::{self, Continuation, Gap, Segment};
use crate::store::{File, Store};
use crate::{Error, document, identity};

pub(crate) const DESCRIPTION: &str = "archive.json";
pub(crate) const END: &str = "end.json";

const METADATA_PREFIX: &str = "log/metadata/";
const HISTORY_PREFIX: &str = "history-";

/// Releases without history ids skip 2³² indexes in a restore, which a gap of this size reveals.
const RESTORE_GAP: u64 = 1 << 31;

/// The cluster that an archive belongs to.
#[derive(PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Source {
    pub cluster_id: String,
    pub shards: u32,
    #[serde(default, skip_serializing_if = "document::is_zero")]
    pub history: u64,
}

impl Source {
    pub fn new(cluster_id: String, shards: u32, history: u64) -> Self {
        Self { cluster_id, shards, history }
    }

    /// The place of this history's archive below `prefix`.
    fn below(&self, prefix: &Store) -> Store {
        prefix.child(&format!("{HISTORY_PREFIX}{}", self.history))
    }
}

/// The content of `end.json`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct End {
    /// Indexed by shard id.
    pub(crate) last_indexes: Vec<u64>,
}

/// A log archive.
#[non_exhaustive]
pub struct Archive {
    pub objects: Objects,
    /// The last index of each shard when the archive was opened. Empty without `end.json`.
    pub(crate) ends: Vec<u64>,
}

impl Archive {
    /// Opens the archive of `source`, or starts one.
    pub async fn open_or_create(
        store: Store,
        key: Option<&Key>,
        source: &Source,
    ) -> Result<Self, Error> {
        loop {
            if let Some(archive) = Self::open(store.clone(), key, source).await? {
                return Ok(archive);
            }
            // The remaining objects could not be read under a new id.
            if store.get(END).await?.is_some() && store.get(DESCRIPTION).await?.is_none() {
                return Err(store.missing(DESCRIPTION));
            }
            let objects = Objects::with_new_id(store.clone(), key)?;
            if document::write_new(&store, &objects.cipher, DESCRIPTION, source).await? {
                return Ok(Self { objects, ends: Vec::new() });
            }
        }
    }

    /// Like [`Archive::open_or_create`], in a place of its own below `prefix`. An archive of
    /// `source` that is directly in `prefix` is continued instead.
    pub async fn open_or_create_below(
        prefix: Store,
        key: Option<&Key>,
        source: &Source,
    ) -> Result<Self, Error> {
        match Self::find(&prefix, key, source).await {
            Ok(Some(archive)) => Ok(archive),
            Ok(None) | Err(Error::Foreign { .. }) => {
                Self::open_or_create(source.below(&prefix), key, source).await
            }
            Err(error) => Err(error),
        }
    }

    /// Opens the archive at `location`, which must exist, or else any in the backup's folder.
    pub async fn of_backup(
        backup: &Backup,
        location: Option<Store>,
        key: Option<&Key>,
    ) -> Result<Option<Self>, Error> {
        let manifest = &backup.manifest;
        let shards = u32::try_from(manifest.shards.len()).unwrap_or(u32::MAX);
        let source = Source::new(manifest.cluster_id.clone(), shards, manifest.history);
        let store = location.as_ref().unwrap_or(&backup.objects.store);
        if let Some(archive) = Self::find(store, key, &source).await? {
            let Objects { store, cipher } = &backup.objects;
            archive
                .check_cluster(identity::read(store, identity::OF_BACKUP, cipher.id()).await?)
                .await?;
            return Ok(Some(archive));
        }
        if store.get(END).await?.is_some() {
            return Err(store.missing(DESCRIPTION));
        }
        let Some(store) = location else { return Ok(None) };
        if store.contents().await?.directories.iter().any(|it| it.starts_with(HISTORY_PREFIX)) {
            let source_text = format!("other histories, not of history {}", source.history);
            return Err(Error::Foreign { location: store.location, source_text });
        }
        Err(Error::NoArchive(store.location))
    }

    async fn find(
        store: &Store,
        key: Option<&Key>,
        source: &Source,
    ) -> Result<Option<Self>, Error> {
        match Self::open(source.below(store), key, source).await? {
            Some(archive) => Ok(Some(archive)),
            None => Self::open(store.clone(), key, source).await,
        }
    }

    async fn open(store: Store, key: Option<&Key>, source: &Source) -> Result<Option<Self>, Error> {
        let Some((found, cipher)) = document::read::<Source>(&store, DESCRIPTION, key).await?
        else {
            return Ok(None);
        };
        if found != *source {
            let source_text =
                if (&found.cluster_id, found.shards) == (&source.cluster_id, source.shards) {
                    format!("history {}, not of history {}", found.history, source.history)
                } else {
                    format!(
                        "cluster {:?} with {} shards, not of {:?} with {}",
                        found.cluster_id, found.shards, source.cluster_id, source.shards
                    )
                };
            return Err(Error::Foreign { location: store.location, source_text });
        }
        // Read before any listing, so that a running archiver cannot move it past the listed end.
        let ends = match document::read::<End>(&store, END, key).await? {
            Some((end, other)) if other.id() == cipher.id() => end.last_indexes,
            Some(_) => return Err(store.damaged(END, "it belongs to another archive")),
            None => Vec::new(),
        };
        Ok(Some(Self { objects: Objects { store, cipher }, ends }))
    }

    /// Fails if the archive is known to be of another cluster than `cluster_uid`.
    pub async fn check_cluster_uid(&self, cluster_uid: Option<NonZeroU64>) -> Result<(), Error> {
        self.check_cluster(cluster_uid.map(identity::text)).await
    }

    async fn check_cluster(&self, expected: Option<String>) -> Result<(), Error> {
        let Objects { store, cipher } = &self.objects;
        match identity::read(store, identity::OF_ARCHIVE, cipher.id()).await?.zip(expected) {
            Some((found, expected)) if found != expected => {
                let source_text = format!("the cluster with the identity {found}, not {expected}");
                Err(Error::Foreign { location: store.location.clone(), source_text })
            }
            _ => Ok(()),
        }
    }

    /// Records the cluster whose log continues this archive.
    pub async fn set_cluster_uid(&self, cluster_uid: NonZeroU64) -> Result<(), Error> {
        identity::write(&self.objects, identity::OF_ARCHIVE, cluster_uid).await
    }

    /// Fails if the archive was deleted or replaced since it was opened.
    pub async fn check_exists(&self) -> Result<(), Error> {
        let Objects { store, cipher } = &self.objects;
        match document::peek::<Source>(store, DESCRIPTION).await? {
            Some(found) if found.id == cipher.id() => Ok(()),
            Some(_) => Err(store.damaged(DESCRIPTION, "it was replaced")),
            None => Err(store.missing(DESCRIPTION)),
        }
    }

    /// The index that a shard had reached when the archive was opened, if that was recorded.
    pub fn recorded_end(&self, shard: u32) -> Option<u64> {
        self.ends.get(shard as usize).copied()
    }

    /// Records each shard's last stored index. It never falls below [`Archive::recorded_end`].
    pub async fn record_end(&self, mut last_indexes: Vec<u64>) -> Result<(), Error> {
        for (last, recorded) in last_indexes.iter_mut().zip(&self.ends) {
            *last = (*last).max(*recorded);
        }
        let Objects { store, cipher } = &self.objects;
        document::replace(store, cipher, END, &End { last_indexes }).await
    }

    /// The segments of a shard, by their first index.
    pub async fn segments(&self, shard: u32) -> Result<Vec<Segment>, Error> {
        Ok(segments::list(&self.objects.store, shard).await?.0)
    }

    /// Stores a copy of the metadata that was read at this time.
    pub async fn put_metadata(&self, time_ms: u64, content: Vec<u8>) -> Result<(), Error> {
        self.objects.put(&metadata_name(time_ms), content).await.map(drop)
    }

    /// The times of the copies of the metadata, ascending.
    pub async fn metadata_times(&self) -> Result<Vec<u64>, Error> {
        Ok(metadata_files(&self.objects.store).await?.iter().map(|it| it.0).collect())
    }

    /// Reads the copy with one of [`Archive::metadata_times`].
    pub async fn metadata(&self, time_ms: u64) -> Result<Bytes, Error> {
        self.objects.get(&metadata_name(time_ms)).await
    }

    /// What follows each shard of a backup.
    pub async fn continuations(&self, backup: &Backup) -> Result<Vec<Continuation>, Error> {
        let mut all = Vec::new();
        let mut absent = Vec::new();
        for copy in &backup.manifest.shards {
            let segments = self.segments(copy.shard).await?;
            let end = self.recorded_end(copy.shard);
            if segments.is_empty() && end.is_none() {
                absent.push((all.len(), copy));
            }
            all.push(Continuation::of(copy, segments, end.unwrap_or(0)));
        }
        // Without a recorded end, only the other shards show that a whole one is missing.
        if all.iter().any(|shard| shard.time_ms > backup.time_ms()) {
            for (at, copy) in absent {
                let next = copy.last_index.saturating_add(1);
                all[at].gap = Gap::at_end(copy.shard, copy.last_index, next);
            }
        }
        Ok(all)
    }

    /// Removes the entries up to `last`. Fails if they belong to another history than it does.
    pub fn entries_after(
        &self,
        shard: u32,
        last: &pb::BackupEntry,
        mut entries: Vec<pb::BackupEntry>,
    ) -> Result<Vec<pb::BackupEntry>, Error> {
        if entries.iter().any(|entry| entry.index == last.index && entry != last) {
            return Err(self.diverged(&format!("entry {} of shard {shard} differs", last.index)));
        }
        entries.retain(|entry| entry.index > last.index);
        if let Some(next) = entries.first()
            && (next.term < last.term || next.index - last.index > RESTORE_GAP)
        {
            let next = next.index;
            let last = last.index;
            return Err(
                self.diverged(&format!("entry {next} of shard {shard} cannot follow {last}"))
            );
        }
        Ok(entries)
    }

    /// The error for a log that is not the archived one, although the ids are equal.
    pub fn diverged(&self, evidence: &str) -> Error {
        let source_text = format!("another cluster with the same id: {evidence}");
        Error::Foreign { location: self.objects.store.location.clone(), source_text }
    }
}

fn metadata_name(time_ms: u64) -> String {
    format!("{METADATA_PREFIX}{time_ms:020}")
}

/// The copies of the metadata with their times, oldest first.
pub(crate) async fn metadata_files(store: &Store) -> Result<Vec<(u64, File)>, Error> {
    let parse = |file: File| Some((file.name.strip_prefix(METADATA_PREFIX)?.parse().ok()?, file));
    let mut files =
        Vec::from_iter(store.list(METADATA_PREFIX).await?.into_iter().filter_map(parse));
    files.sort_unstable_by_key(|(time_ms, _)| *time_ms);
    Ok(files)
}
