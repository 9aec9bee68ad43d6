//! Writing the next generation.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::Ordering;

use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

use super::parts::Part;
use super::record::{self, Manifest, Value};
use super::store::{Garbage, Generation, ShardSnapshots};
use super::tree::Pair;
use super::view::{Item, SnapshotView};
use super::{MAX_KEY_BYTES, MAX_PARTS, SnapshotError};
use crate::runtime;

/// State held by a staged generation until it is committed or dropped.
#[derive(Debug)]
pub(super) struct Staged {
    /// The writer's garbage list, taken on commit.
    pub(super) garbage: Mutex<Option<Garbage>>,
    /// Excludes other writers.
    _write_lock: OwnedMutexGuard<()>,
}

/// Writes the records of one generation. They take effect on [`SnapshotWriter::commit`].
#[derive(Debug)]
pub struct SnapshotWriter {
    shard: ShardSnapshots,
    generation: u64,
    /// Versions made obsolete by this generation. Listed tombstones may have been overwritten
    /// since.
    garbage: Garbage,
    written: u64,
    /// The parts of the next record, sorted by number.
    parts: Vec<Part>,
    /// Excludes other writers.
    write_lock: OwnedMutexGuard<()>,
}

impl SnapshotWriter {
    pub(super) fn new(
        shard: ShardSnapshots,
        generation: u64,
        write_lock: OwnedMutexGuard<()>,
    ) -> Self {
        let garbage = Garbage::default();
        let parts = Vec::new();
        Self { shard, generation, garbage, written: 0, parts, write_lock }
    }

    /// Writes parts for the next record.
    ///
    /// # Errors
    /// When part numbers are not strictly increasing, the record would exceed [`MAX_PARTS`], or the
    /// file system fails.
    pub fn put_parts(&mut self, parts: &[(u64, impl AsRef<[u8]>)]) -> Result<(), SnapshotError> {
        if parts.is_empty() {
            return Ok(());
        }
        if self.parts.len() + parts.len() > MAX_PARTS {
            return Err(SnapshotError::TooManyParts);
        }
        let numbers = self.parts.last().map(|part| part.number).into_iter();
        if !numbers.chain(parts.iter().map(|(number, _)| *number)).is_sorted_by(|a, b| a < b) {
            return Err(SnapshotError::PartsOutOfOrder);
        }
        self.shard.clean.store(false, Ordering::Release);
        let all: Vec<&[u8]> = parts.iter().map(|(_, content)| content.as_ref()).collect();
        // This write may include an fsync, so a failure must stop the store.
        let written = self.shard.records.long().append(&all.concat());
        let written = written.map_err(|e| self.shard.store.failed(e.into()));
        let mut rest = written.inspect_err(|why| self.shard.stop(why))?;
        for ((number, _), content) in parts.iter().zip(all) {
            let place = rest.split_to(content.len());
            self.parts.push(Part::new(*number, place, content));
        }
        Ok(())
    }

    /// Drops the parts that have been written for the next record.
    pub(crate) fn discard_parts(&mut self) {
        let heap = self.shard.records.long();
        self.parts.drain(..).for_each(|part| heap.forget(part.place()));
    }

    /// Writes the value of a key.
    ///
    /// # Errors
    /// When the key is too long or sled fails.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), SnapshotError> {
        self.put_and_keep(key, value, 0..0)
    }

    /// Writes a version that every reader finds damaged, in place of one that a peer has lost.
    pub(crate) fn put_unreadable(&mut self, key: &[u8]) -> Result<(), SnapshotError> {
        let newest = self.newest(key)?;
        let sled_key = record::version_key(key, self.generation);
        let stored = record::encode_unreadable(&sled_key);
        self.insert(sled_key, newest, &stored)
    }

    /// Writes a value that inherits the parts numbered `kept` from the key's newest version. Newly
    /// written parts take precedence.
    ///
    /// # Errors
    /// When a kept part is missing, the key is too long, or sled fails.
    pub fn put_and_keep(
        &mut self,
        key: &[u8],
        value: &[u8],
        kept: Range<u64>,
    ) -> Result<(), SnapshotError> {
        let newest = self.newest(key)?;
        let mut parts = Vec::new();
        if !kept.is_empty() {
            if let Some((sled_key, head)) = &newest {
                let all = self.shard.records.parts(sled_key, head);
                parts = all.map_err(|e| self.shard.store.failed(e))?;
                parts.retain(|part| kept.contains(&part.number));
            }
            if parts.len() as u64 != kept.end - kept.start {
                let error = self.shard.damaged(&record::version_key(key, self.generation));
                self.shard.report(&error);
                return Err(error);
            }
        }
        self.write(key, newest, Some(Value { parts, bytes: value }))
    }

    /// Removes a key from this generation on.
    ///
    /// # Errors
    /// When the key is too long or sled fails.
    pub fn remove(&mut self, key: &[u8]) -> Result<(), SnapshotError> {
        let newest = self.newest(key)?;
        self.write(key, newest, None)
    }

    /// Removes every key that this generation has not written: for a snapshot that came from a
    /// peer.
    ///
    /// # Errors
    /// When sled fails.
    pub fn remove_others(&mut self) -> Result<(), SnapshotError> {
        self.remove_others_except(|_| false)
    }

    /// Like [`SnapshotWriter::remove_others`], but the keys that `is_kept` accepts are inherited.
    pub(crate) fn remove_others_except(
        &mut self,
        is_kept: impl Fn(&[u8]) -> bool,
    ) -> Result<(), SnapshotError> {
        // The old values are not read, because they may be damaged.
        for version in self.shard.versions() {
            let version = version?;
            let Some((key, written_in)) = record::split_version_key(&version.sled_key) else {
                let removed = self.shard.records.remove(&version.sled_key);
                removed.map_err(|error| self.shard.store.failed(error))?;
                continue;
            };
            let is_inherited = written_in < self.generation && version.is_in(self.generation);
            if is_inherited && !record::is_tombstone(&version.head) && !is_kept(key) {
                self.remove(key)?;
            }
        }
        // The old digest may count records that are missing.
        let digest = self.shard.tally(self.generation)?.digest;
        *self.shard.digest.lock() = digest;
        Ok(())
    }

    /// Makes this generation a copy of `view`.
    pub(crate) fn replace_all(&mut self, view: &SnapshotView) -> Result<(), SnapshotError> {
        for item in view.records() {
            match item? {
                Item::Part(number, part) => self.put_parts(&[(number, part)])?,
                Item::Record(key, value) => self.put(&key, &value)?,
            }
        }
        self.remove_others()
    }

    /// How many records were written.
    #[must_use]
    pub fn written(&self) -> u64 {
        self.written
    }

    /// Commits the generation: syncs the records, then writes and syncs the manifest.
    ///
    /// # Errors
    /// When sled or the file system fails; the previous generation stays in use.
    pub async fn commit(self, manifest: Manifest) -> Result<SnapshotView, SnapshotError> {
        let commit = runtime::blocking(move || self.commit_blocking(manifest));
        commit.await.expect("committing a snapshot does not panic")
    }

    /// [`SnapshotWriter::commit`] for callers outside a runtime.
    ///
    /// # Errors
    /// As [`SnapshotWriter::commit`].
    pub fn commit_blocking(self, manifest: Manifest) -> Result<SnapshotView, SnapshotError> {
        self.stage_blocking(manifest)?.commit_blocking()
    }

    /// Syncs the records without committing. Dropping the view without [`SnapshotView::commit`]
    /// discards them.
    ///
    /// # Errors
    /// When sled or the file system fails.
    pub async fn stage(self, manifest: Manifest) -> Result<SnapshotView, SnapshotError> {
        let stage = runtime::blocking(move || self.stage_blocking(manifest));
        stage.await.expect("staging a snapshot does not panic")
    }

    fn stage_blocking(mut self, manifest: Manifest) -> Result<SnapshotView, SnapshotError> {
        if !self.parts.is_empty() {
            return Err(SnapshotError::PartsWithoutRecord);
        }
        self.compact_sparse_files()?;
        let Self { shard, generation, garbage, write_lock, .. } = self;
        shard.clean.store(false, Ordering::Release);
        shard.sync()?;
        let digest = *shard.digest.lock();
        let generation = Generation { number: generation, manifest, digest };
        let staged = Staged { garbage: Mutex::new(Some(garbage)), _write_lock: write_lock };
        Ok(SnapshotView::staged(shard, generation, staged))
    }

    /// Rewrites the live values of sparse heap files, which are deleted one generation later.
    fn compact_sparse_files(&mut self) -> Result<(), SnapshotError> {
        let sparse = self.shard.records.long().sparse();
        if sparse.is_empty() {
            return Ok(());
        }
        let records = self.shard.records.clone();
        let mut heads = records.heads().peekable();
        while let Some(version) = heads.next() {
            let (sled_key, head) = version.map_err(|e| self.shard.store.failed(e))?;
            // A superseded version will be deleted anyway.
            let next = heads.peek().and_then(|next| next.as_ref().ok());
            if next.is_some_and(|(next, _)| record::same_key(&sled_key, next)) {
                continue;
            }
            let move_value =
                record::location_of(&head).is_some_and(|place| sparse.contains(&place.file));
            if move_value || record::has_parts(&head) {
                match self.relocate((sled_key, head), move_value, &sparse) {
                    // The version stays where it is, and the other records are still saved.
                    Err(error) if error.is_damage() => {
                        self.shard.report(&error);
                        self.discard_parts();
                    }
                    relocated => relocated?,
                }
            }
        }
        Ok(())
    }

    /// Rewrites a version's parts that are in `files`. `move_value` says that its value is there
    /// too.
    fn relocate(
        &mut self,
        (sled_key, head): Pair,
        move_value: bool,
        files: &[u64],
    ) -> Result<(), SnapshotError> {
        let stored =
            self.shard.records.whole(head.clone()).map_err(|e| self.shard.store.failed(e))?;
        let Some(Value { parts, bytes }) = self.shard.check(&sled_key, &stored)? else {
            return Ok(());
        };
        let (moving, staying): (Vec<_>, Vec<_>) =
            parts.into_iter().partition(|part| files.contains(&part.place().file));
        if !move_value && moving.is_empty() {
            return Ok(());
        }
        for part in moving {
            let content = self.shard.part(&sled_key, &part)?;
            self.put_parts(&[(part.number, content)])?;
        }
        let key = record::split_version_key(&sled_key).map_or(&[][..], |(key, _)| key);
        self.write(key, Some((sled_key.clone(), head)), Some(Value { parts: staying, bytes }))
    }

    /// The newest version of a key, and its head.
    fn newest(&self, key: &[u8]) -> Result<Option<Pair>, SnapshotError> {
        if key.len() > MAX_KEY_BYTES {
            return Err(SnapshotError::KeyTooLong(key.len()));
        }
        let versions = self.shard.records.versions(&record::key_prefix(key));
        Ok(versions.map_err(|e| self.shard.store.failed(e))?.pop())
    }

    /// Supersedes `newest` with a value and its inherited parts, or with a tombstone.
    fn write(
        &mut self,
        key: &[u8],
        newest: Option<Pair>,
        value: Option<Value<'_>>,
    ) -> Result<(), SnapshotError> {
        let sled_key = record::version_key(key, self.generation);
        let stored = match value {
            Some(Value { parts, bytes }) => {
                let parts = parts.into_iter().chain(std::mem::take(&mut self.parts));
                let parts: BTreeMap<_, _> = parts.map(|part| (part.number, part)).collect();
                match parts.is_empty() {
                    true => record::encode_value(&sled_key, Some(bytes)),
                    false => {
                        let parts = parts.into_values().collect();
                        record::encode_with_parts(&sled_key, parts, bytes)
                    }
                }
            }
            None => record::encode_value(&sled_key, None),
        };
        self.insert(sled_key, newest, &stored)
    }

    /// Supersedes `newest` with an encoded version.
    fn insert(
        &mut self,
        sled_key: Vec<u8>,
        newest: Option<Pair>,
        stored: &[u8],
    ) -> Result<(), SnapshotError> {
        let failed = |e| self.shard.store.failed(e);
        let mut digest = *self.shard.digest.lock();
        let mut written_before = None;
        if let Some((before, head)) = newest {
            digest.subtract(&head);
            if *before == *sled_key {
                written_before = Some(head);
            } else {
                self.garbage.replaced.push(before);
            }
        }
        digest.add(stored);
        self.shard.clean.store(false, Ordering::Release);
        // This write may include an fsync, so a failure must stop the store.
        let inserted = self.shard.records.insert(&sled_key, stored, written_before.as_ref());
        let inserted = inserted.map_err(failed);
        inserted.inspect_err(|why| self.shard.stop(why))?;
        if record::is_tombstone(stored) {
            self.garbage.tombstones.push(sled_key.into());
        }
        *self.shard.digest.lock() = digest;
        self.written += 1;
        Ok(())
    }
}
