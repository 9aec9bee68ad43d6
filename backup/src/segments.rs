//! The layout of a log archive, and reading it.
//!
//! `archive.json` names the cluster. Each `log/shard-N/FIRST-LAST-TIME` is a `BackupChunk` with the
//! entries from index FIRST to LAST, of which the newest has the log time TIME. Segments overlap if
//! two archivers ran at once, which is harmless because committed entries never change.

use proto::pb;
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::document;
use crate::key::Key;
use crate::manifest::{Backup, ShardManifest};
use crate::objects::Objects;
use crate::store::Store;

const DESCRIPTION: &str = "archive.json";

/// The cluster that an archive belongs to.
#[derive(PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Source {
    pub cluster_id: String,
    pub shards: u32,
}

/// Consecutive entries of one shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Segment {
    pub first: u64,
    pub last: u64,
    /// 0 if no entry has a payload.
    pub time_ms: u64,
}

impl Segment {
    pub fn of(entries: &[pb::BackupEntry]) -> Option<Self> {
        let time_ms = entries.iter().map(|entry| entry.time_ms).max()?;
        Some(Self { first: entries.first()?.index, last: entries.last()?.index, time_ms })
    }

    pub fn name(self, shard: u32) -> String {
        format!("log/shard-{shard}/{:020}-{:020}-{}", self.first, self.last, self.time_ms)
    }

    fn parse(file_name: &str) -> Option<Self> {
        let mut numbers = file_name.splitn(3, '-').map(|number| number.parse().ok());
        Some(Self { first: numbers.next()??, last: numbers.next()??, time_ms: numbers.next()?? })
    }
}

/// Entries that an archive lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Gap {
    pub shard: u32,
    pub first_index: u64,
    pub last_index: u64,
}

impl Gap {
    /// The gap between the entries at `before` and `after`, if there is one.
    pub fn between(shard: u32, before: u64, after: u64) -> Option<Self> {
        let first_index = before.saturating_add(1);
        (after > first_index).then(|| Self { shard, first_index, last_index: after - 1 })
    }

    pub fn text(self) -> String {
        let Self { shard, first_index, last_index } = self;
        format!("the archive lacks entries {first_index} to {last_index} of shard {shard}")
    }
}

/// The segments that continue the copy of one shard.
#[derive(Debug, PartialEq, Eq)]
pub struct Continuation {
    pub segments: Vec<Segment>,
    /// The newest log time in them and in the copy.
    pub time_ms: u64,
    /// What separates them from later segments.
    pub gap: Option<Gap>,
}

impl Continuation {
    /// `all` must be sorted.
    fn of(copy: &ShardManifest, all: Vec<Segment>) -> Self {
        let mut found = Self { segments: Vec::new(), time_ms: copy.last_time_ms, gap: None };
        let mut last = copy.last_index;
        // The segment that ends with the copy's last entry is kept, so that they can be compared.
        for segment in all.into_iter().filter(|segment| segment.last >= copy.last_index) {
            found.gap = Gap::between(copy.shard, last, segment.first);
            if found.gap.is_some() {
                break;
            }
            last = last.max(segment.last);
            found.time_ms = found.time_ms.max(segment.time_ms);
            found.segments.push(segment);
        }
        found
    }
}

/// The latest time up to which all shards are complete. Only a later entry proves that.
pub fn reach_ms(times_ms: impl Iterator<Item = u64>) -> u64 {
    times_ms.min().unwrap_or(0).saturating_sub(1)
}

/// A log archive.
pub struct Archive {
    pub objects: Objects,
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
            let objects = Objects::with_new_id(store.clone(), key)?;
            if document::write_new(&store, &objects.cipher, DESCRIPTION, source).await? {
                return Ok(Self { objects });
            }
        }
    }

    /// Opens the archive at `location`, which must exist, or else any that is next to the backup.
    pub async fn of_backup(
        backup: &Backup,
        location: Option<Store>,
        key: Option<&Key>,
    ) -> Result<Option<Self>, Error> {
        let shards = u32::try_from(backup.manifest.shards.len()).unwrap_or(u32::MAX);
        let source = Source { cluster_id: backup.manifest.cluster_id.clone(), shards };
        let Some(store) = location else {
            return Self::open(backup.objects.store.clone(), key, &source).await;
        };
        let archive = Self::open(store.clone(), key, &source).await?;
        archive.map(Some).ok_or(Error::NoArchive(store.location))
    }

    async fn open(store: Store, key: Option<&Key>, source: &Source) -> Result<Option<Self>, Error> {
        let Some((found, cipher)) = document::read::<Source>(&store, DESCRIPTION, key).await?
        else {
            return Ok(None);
        };
        if found != *source {
            let source_text = format!(
                "cluster {:?} with {} shards, not of {:?} with {}",
                found.cluster_id, found.shards, source.cluster_id, source.shards
            );
            return Err(Error::Foreign { location: store.location, source_text });
        }
        Ok(Some(Self { objects: Objects { store, cipher } }))
    }

    /// The segments of a shard, by their first index.
    pub async fn segments(&self, shard: u32) -> Result<Vec<Segment>, Error> {
        let names = self.objects.store.list(&format!("log/shard-{shard}")).await?;
        let mut segments = Vec::from_iter(names.iter().filter_map(|name| Segment::parse(name)));
        segments.sort_unstable();
        Ok(segments)
    }

    /// What follows each shard of a backup.
    pub async fn continuations(&self, backup: &Backup) -> Result<Vec<Continuation>, Error> {
        let mut all = Vec::new();
        for copy in &backup.manifest.shards {
            all.push(Continuation::of(copy, self.segments(copy.shard).await?));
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
        Ok(entries)
    }

    /// The error for a log that is not the archived one, although the ids are equal.
    pub fn diverged(&self, evidence: &str) -> Error {
        let source_text = format!("another cluster with the same id: {evidence}");
        Error::Foreign { location: self.objects.store.location.clone(), source_text }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_continuation_skips_overlaps_and_ends_at_a_gap() {
        let segment = |first, last| Segment { first, last, time_ms: 100 * last };
        let copy = ShardManifest { last_index: 5, last_time_ms: 500, ..ShardManifest::default() };
        let all = [(1, 2), (4, 5), (6, 9), (7, 8), (10, 10), (13, 14)].map(|(a, b)| segment(a, b));
        let gap = Some(Gap { shard: 0, first_index: 11, last_index: 12 });
        let expected = Continuation { segments: all[1..5].to_vec(), time_ms: 1_000, gap };
        assert_eq!(Continuation::of(&copy, all.to_vec()), expected);
        let late = Continuation::of(&copy, vec![segment(7, 8)]);
        assert_eq!((late.time_ms, late.gap.unwrap().first_index), (500, 6));
    }

    #[test]
    fn only_segment_names_are_parsed() {
        let segment = Segment { first: 3, last: 4, time_ms: 5 };
        assert_eq!(Segment::parse(segment.name(1).rsplit('/').next().unwrap()), Some(segment));
        for name in ["", "1-2", "1-2-3-4", "1-2-3#1", ".DS_Store"] {
            assert_eq!(Segment::parse(name), None, "{name}");
        }
    }
}
