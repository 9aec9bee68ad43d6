//! Reads one snapshot generation.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use sled::IVec;

use super::SnapshotError;
use super::blocks;
use super::kinds::{Records, StandIn};
use super::parts::Part;
use super::record::{self, Digest, Manifest, Value};
use super::store::{Garbage, Generation, ShardSnapshots};
use super::tree::Pair;
use super::writer::Staged;
use crate::runtime;

/// A snapshot: a manifest, and the records as they stood in its generation.
#[derive(Clone, Debug)]
pub struct SnapshotView {
    pub(super) shard: ShardSnapshots,
    pub(super) generation: Generation,
    /// Set until the generation is committed.
    staged: Option<Arc<Staged>>,
}

impl SnapshotView {
    pub(super) fn new(shard: ShardSnapshots, generation: Generation) -> Self {
        Self { shard, generation, staged: None }
    }

    /// A view of records whose manifest is not written yet.
    pub(super) fn staged(shard: ShardSnapshots, generation: Generation, staged: Staged) -> Self {
        Self { shard, generation, staged: Some(Arc::new(staged)) }
    }

    /// Commits a staged snapshot by writing and syncing its manifest. Does nothing if it is already
    /// committed.
    ///
    /// # Errors
    /// When sled or the file system fails; the previous generation stays in use.
    pub async fn commit(self) -> Result<Self, SnapshotError> {
        let commit = runtime::blocking(move || self.commit_blocking());
        commit.await.expect("committing a snapshot does not panic")
    }

    pub(super) fn commit_blocking(self) -> Result<Self, SnapshotError> {
        let Self { shard, generation, staged } = self;
        let Some(staged) = staged else { return Ok(Self::new(shard, generation)) };
        let key = shard.manifest_key(generation.number);
        let manifest = record::encode_manifest(&generation.manifest, generation.digest);
        let value = record::encode_value(&key, Some(&manifest));
        shard.manifests.insert(&key, value).map_err(|e| shard.store.failed(e))?;
        shard.sync()?;
        *shard.newest.lock() = Some(generation.clone());
        shard.clean.store(true, Ordering::Release);
        // Empty if this view was committed before.
        if let Some(garbage) = staged.garbage.lock().take() {
            let first_kept = shard.pinned_generation().map_or(u64::MAX, |pinned| pinned + 1);
            let unneeded = {
                let mut all = shard.garbage.lock();
                let mut kept = all.split_off(&first_kept);
                kept.insert(generation.number, garbage);
                std::mem::replace(&mut *all, kept)
            };
            for garbage in unneeded.values() {
                shard.forget(garbage).map_err(|e| shard.store.failed(e))?;
            }
        }
        shard.drop_old_manifests()?;
        Ok(Self::new(shard, generation))
    }

    /// Whether the snapshot belongs to `shard`.
    pub(super) fn is_of(&self, shard: &ShardSnapshots) -> bool {
        Arc::ptr_eq(&self.shard.newest, &shard.newest)
    }

    /// See [`ShardSnapshots::copy_bytes`].
    pub(crate) fn copy_bytes(&self) -> u64 {
        self.shard.copy_bytes()
    }

    /// See [`ShardSnapshots::is_beyond_repair`].
    pub(crate) fn is_beyond_repair(&self) -> bool {
        self.shard.is_beyond_repair()
    }

    /// The snapshot's metadata.
    #[must_use]
    pub fn manifest(&self) -> &Manifest {
        &self.generation.manifest
    }

    /// The generation, counted up from 1.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.generation.number
    }

    /// Iterates over verified records by key length, then key, each preceded by its parts. Ends
    /// with an error if records are missing, for example after two newer generations were
    /// committed and it was not pinned.
    #[must_use]
    pub fn records(&self) -> ViewIter {
        self.records_or(Records::INDIVISIBLE.stand_in)
    }

    /// Like [`SnapshotView::records`], but a damaged record that has a stand-in is no error. It
    /// gets that value, and the shard is marked as damaged. Its parts up to the damage still
    /// precede it.
    #[must_use]
    pub fn records_or(&self, stand_in: StandIn) -> ViewIter {
        ViewIter {
            stand_in,
            is_stand_in: false,
            first_replaced: None,
            inner: self.shard.records.heads(),
            shard: self.shard.clone(),
            generation: self.generation.number,
            pending: None,
            rest: None,
            current: IVec::default(),
            found: ScanResult::default(),
            expected: Some(self.generation.digest),
        }
    }

    /// Reads and verifies every record. Also returns the first damage that a stand-in covers.
    pub(super) fn verify(
        &self,
        stand_in: StandIn,
    ) -> Result<(ScanResult, Option<SnapshotError>), SnapshotError> {
        let mut records = self.records_or(stand_in);
        records.try_for_each(|record| record.map(drop))?;
        Ok((records.found, records.first_replaced))
    }
}

/// The result of scanning a generation.
#[derive(Debug)]
pub(super) struct ScanResult {
    pub(super) digest: Digest,
    /// Versions that the generation does not need.
    pub(super) garbage: Garbage,
}

impl Default for ScanResult {
    fn default() -> Self {
        Self { digest: Digest::ZERO, garbage: Garbage::default() }
    }
}

/// An element of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    /// The number and the content of a part of the record that comes next.
    Part(u64, Vec<u8>),
    /// The key and the value of a record.
    Record(Vec<u8>, Vec<u8>),
}

/// The parts and value of a record that are still to be yielded.
struct PendingRecord {
    sled_key: IVec,
    parts: std::vec::IntoIter<Part>,
    value: Vec<u8>,
}

/// The records of a [`SnapshotView`].
pub struct ViewIter {
    inner: blocks::Iter,
    shard: ShardSnapshots,
    generation: u64,
    /// The newest version so far of the key being read, and its head.
    pending: Option<Pair>,
    rest: Option<PendingRecord>,
    /// The sled key of the version that was read last.
    current: IVec,
    /// The scan result so far.
    found: ScanResult,
    /// The manifest's digest; `None` once checked.
    expected: Option<Digest>,
    stand_in: StandIn,
    is_stand_in: bool,
    /// The damage of the first record that a stand-in has replaced.
    first_replaced: Option<SnapshotError>,
}

impl ViewIter {
    /// Whether the last [`Item::Record`] was a stand-in. The parts before it are then incomplete.
    #[must_use]
    pub fn is_stand_in(&self) -> bool {
        self.is_stand_in
    }

    /// The key of the record that the last item or damage belongs to. An error has it only as text.
    pub(super) fn current_key(&self) -> &[u8] {
        record::split_version_key(&self.current).map_or(&[][..], |(key, _)| key)
    }

    /// Starts yielding a version, unless it is a tombstone.
    fn begin(&mut self, sled_key: IVec, head: IVec) -> Result<(), SnapshotError> {
        self.current = sled_key.clone();
        self.is_stand_in = false;
        let is_in_heap = record::location_of(&head).is_some();
        let stored = self.shard.records.whole(head);
        let stored = stored.map_err(|e| self.shard.store.failed(e))?;
        let value = match self.shard.check(&sled_key, &stored) {
            Ok(value) => value,
            // Damage in sled may have hit the key, or turned a tombstone into a value.
            Err(why) if !is_in_heap => return Err(self.unless_gone(why)),
            Err(why) => {
                self.replace(why)?;
                self.found.digest.add(&stored);
                return Ok(());
            }
        };
        self.found.digest.add(&stored);
        match value {
            Some(Value { parts, bytes }) => {
                let parts = parts.into_iter();
                self.rest = Some(PendingRecord { sled_key, parts, value: bytes.to_vec() });
            }
            None => self.found.garbage.tombstones.push(sled_key),
        }
        Ok(())
    }

    /// Continues the current record with its stand-in, or fails if `why` allows none.
    fn replace(&mut self, why: SnapshotError) -> Result<(), SnapshotError> {
        let why = self.unless_gone(why);
        if !matches!(why, SnapshotError::Damaged { .. }) {
            return Err(why);
        }
        let Some(value) = (self.stand_in)(self.current_key()) else { return Err(why) };
        self.report(&why);
        self.first_replaced.get_or_insert(why);
        self.is_stand_in = true;
        let parts = Vec::new().into_iter();
        self.rest = Some(PendingRecord { sled_key: self.current.clone(), parts, value });
        Ok(())
    }

    fn report(&self, error: &SnapshotError) {
        // The records of other generations may have been deleted since.
        if (self.generation..self.generation + 2).contains(&self.shard.newest_number()) {
            self.shard.report(error);
        }
    }

    /// Yields the current record's next part, or finally the record.
    fn rest(&mut self) -> Option<<Self as Iterator>::Item> {
        let rest = self.rest.as_mut()?;
        if let Some(part) = rest.parts.next() {
            let sled_key = rest.sled_key.clone();
            let replaced = match self.shard.part(&sled_key, &part) {
                Ok(content) => return Some(Ok(Item::Part(part.number, content))),
                Err(why) => self.replace(why),
            };
            if let Err(why) = replaced {
                return Some(Err(why));
            }
        }
        let PendingRecord { sled_key, value, .. } = self.rest.take()?;
        let key = record::split_version_key(&sled_key).map_or(&sled_key[..], |(key, _)| key);
        Some(Ok(Item::Record(key.to_vec(), value)))
    }

    /// Reports `Incomplete` instead of `why` if this generation has been garbage-collected.
    fn unless_gone(&self, why: SnapshotError) -> SnapshotError {
        match self.shard.newest_number() >= self.generation + 2 {
            true => self.incomplete(self.expected.unwrap_or(Digest::ZERO)),
            false => why,
        }
    }

    /// Checks the digest, once.
    fn end(&mut self) -> Option<<Self as Iterator>::Item> {
        let found = self.found.digest;
        let expected = self.expected.take()?;
        if expected.keys.is_none() || found == expected {
            return None;
        }
        Some(Err(self.incomplete(expected)))
    }

    fn incomplete(&self, expected: Digest) -> SnapshotError {
        let group = self.shard.group;
        let generation = self.generation;
        let found = self.found.digest.keys.unwrap_or(0);
        let expected = expected.keys.unwrap_or(0);
        SnapshotError::Incomplete { group, generation, expected, found }
    }
}

impl Iterator for ViewIter {
    type Item = Result<Item, SnapshotError>;

    fn next(&mut self) -> Option<Self::Item> {
        let item = self.read_next()?;
        Some(item.inspect_err(|error| self.report(error)))
    }
}

impl ViewIter {
    fn read_next(&mut self) -> Option<Result<Item, SnapshotError>> {
        loop {
            if let Some(item) = self.rest() {
                return Some(item);
            }
            let next = match self.inner.next() {
                Some(Ok(pair)) => Some(pair),
                Some(Err(e)) => return Some(Err(self.shard.store.failed(e))),
                None => None,
            };
            let done = match (&self.pending, &next) {
                (Some((old, _)), Some((new, _))) if record::same_key(old, new) => None,
                _ => self.pending.take(),
            };
            let ended = next.is_none();
            if let Some((key, head)) = next {
                match record::split_version_key(&key) {
                    Some((_, generation)) if generation <= self.generation => {
                        if let Some((older, _)) = self.pending.replace((key, head)) {
                            self.found.garbage.replaced.push(older);
                        }
                    }
                    Some(_) => {}
                    None => {
                        self.current = key;
                        return Some(Err(self.shard.damaged(&self.current)));
                    }
                }
            }
            if let Some((key, head)) = done
                && let Err(error) = self.begin(key, head)
            {
                return Some(Err(error));
            }
            if ended && self.rest.is_none() {
                return self.end();
            }
        }
    }
}
