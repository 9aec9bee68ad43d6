//! The layout of a log archive, and reading it.
//!
//! `archive.json` names the cluster. Each `log/shard-N/FIRST-LAST-TIME` is a `BackupChunk` with the
//! entries from index FIRST to LAST, of which the newest has the log time TIME. Segments overlap if
//! two archivers ran at once, which is harmless because committed entries never change.

use std::path::Path;

use client_sdk::pb;
use serde::{Deserialize, Serialize};

use super::document;
use super::key::Key;
use super::manifest::{Backup, ShardManifest};
use super::objects::Objects;
use super::store::Store;
use crate::escape;
use crate::failure::{Exit, Failure};

const DESCRIPTION: &str = "archive.json";

/// The cluster that an archive belongs to.
#[derive(PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Source {
    pub(super) cluster_id: String,
    pub(super) shards: u32,
}

/// Consecutive entries of one shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Segment {
    pub(super) first: u64,
    pub(super) last: u64,
    /// 0 if no entry has a payload.
    pub(super) time_ms: u64,
}

impl Segment {
    pub(super) fn of(entries: &[pb::BackupEntry]) -> Option<Self> {
        let time_ms = entries.iter().map(|entry| entry.time_ms).max()?;
        Some(Self { first: entries.first()?.index, last: entries.last()?.index, time_ms })
    }

    pub(super) fn name(self, shard: u32) -> String {
        format!("log/shard-{shard}/{:020}-{:020}-{}", self.first, self.last, self.time_ms)
    }

    fn parse(file_name: &str) -> Option<Self> {
        let mut numbers = file_name.splitn(3, '-').map(|number| number.parse().ok());
        Some(Self { first: numbers.next()??, last: numbers.next()??, time_ms: numbers.next()?? })
    }
}

/// Entries that an archive lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Gap {
    pub(super) shard: u32,
    pub(super) first_index: u64,
    pub(super) last_index: u64,
}

impl Gap {
    /// The gap between the entries at `before` and `after`, if there is one.
    pub(super) fn between(shard: u32, before: u64, after: u64) -> Option<Self> {
        let first_index = before.saturating_add(1);
        (after > first_index).then(|| Self { shard, first_index, last_index: after - 1 })
    }

    pub(super) fn text(self) -> String {
        let Self { shard, first_index, last_index } = self;
        format!("the archive lacks entries {first_index} to {last_index} of shard {shard}")
    }
}

/// The segments that continue the copy of one shard.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Continuation {
    pub(super) segments: Vec<Segment>,
    /// The newest log time in them and in the copy.
    pub(super) time_ms: u64,
    /// What separates them from later segments.
    pub(super) gap: Option<Gap>,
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
pub(super) fn reach_ms(times_ms: impl Iterator<Item = u64>) -> u64 {
    times_ms.min().unwrap_or(0).saturating_sub(1)
}

/// A log archive.
pub(super) struct Archive {
    pub(super) objects: Objects,
}

impl Archive {
    /// Opens the archive of `source`, or starts one.
    pub(super) async fn open_or_create(
        store: Store,
        key: Option<&Key>,
        source: &Source,
    ) -> Result<Self, Failure> {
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
    pub(super) async fn of_backup(
        backup: &Backup,
        location: Option<&Path>,
        key: Option<&Key>,
    ) -> Result<Option<Self>, Failure> {
        let shards = u32::try_from(backup.manifest.shards.len()).unwrap_or(u32::MAX);
        let source = Source { cluster_id: backup.manifest.cluster_id.clone(), shards };
        let Some(location) = location else {
            return Self::open(backup.objects.store.clone(), key, &source).await;
        };
        let store = Store::open(location)?;
        let archive = Self::open(store.clone(), key, &source).await?;
        archive.map(Some).ok_or_else(|| Self::missing(&store))
    }

    pub(super) fn missing(store: &Store) -> Failure {
        Failure::with_exit(Exit::NotFound, format!("there is no log archive in {}", store.location))
            .hint("pass the destination of `seatgrid backup archive` as --archive")
    }

    async fn open(
        store: Store,
        key: Option<&Key>,
        source: &Source,
    ) -> Result<Option<Self>, Failure> {
        let Some((found, cipher)) = document::read::<Source>(&store, DESCRIPTION, key).await?
        else {
            return Ok(None);
        };
        if found != *source {
            let message = format!(
                "the archive in {} is of cluster {:?} with {} shards, not of {:?} with {}",
                store.location, found.cluster_id, found.shards, source.cluster_id, source.shards
            );
            return Err(Failure::with_exit(Exit::Refused, escape::inline(&message)));
        }
        Ok(Some(Self { objects: Objects { store, cipher } }))
    }

    /// The segments of a shard, by their first index.
    pub(super) async fn segments(&self, shard: u32) -> Result<Vec<Segment>, Failure> {
        let names = self.objects.store.list(&format!("log/shard-{shard}")).await?;
        let mut segments = Vec::from_iter(names.iter().filter_map(|name| Segment::parse(name)));
        segments.sort_unstable();
        Ok(segments)
    }

    /// What follows each shard of a backup.
    pub(super) async fn continuations(
        &self,
        backup: &Backup,
    ) -> Result<Vec<Continuation>, Failure> {
        let mut all = Vec::new();
        for copy in &backup.manifest.shards {
            all.push(Continuation::of(copy, self.segments(copy.shard).await?));
        }
        Ok(all)
    }

    /// Removes the entries up to `last`. Fails if they belong to another history than it does.
    pub(super) fn entries_after(
        &self,
        shard: u32,
        last: &pb::BackupEntry,
        mut entries: Vec<pb::BackupEntry>,
    ) -> Result<Vec<pb::BackupEntry>, Failure> {
        let location = &self.objects.store.location;
        if entries.iter().any(|entry| entry.index == last.index && entry != last) {
            let message = format!(
                "the archive in {location} is of another cluster with the same id: entry {} of \
                 shard {shard} differs",
                last.index
            );
            return Err(Failure::with_exit(Exit::Refused, message)
                .hint("a restored or recreated cluster needs its own archive"));
        }
        entries.retain(|entry| entry.index > last.index);
        Ok(entries)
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
