//! Verifies both generations of a shard in small steps, while the shard is in use.

use sled::IVec;

use super::record::{self, Digest};
use super::store::Generation;
use super::versions::{Version, Versions};
use super::{ShardSnapshots, SnapshotError, SnapshotPin, SnapshotView};
use crate::runtime;

/// Bytes after which a step ends.
const STEP_BYTES: u64 = 1 << 20;

/// What a version costs besides its value, so that a step of tiny records ends too.
const VERSION_BYTES: u64 = 512;

/// Damaged versions that a scan lists. Each costs a repair one request to each peer.
const MAX_LISTED: usize = 64;

/// Damaged records that it lists. The next scan lists further ones.
const MAX_LISTED_KEYS: usize = 4_096;

/// What a scan has found.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// The newest generation does not verify.
    pub(crate) in_newest: bool,
    /// The generation before it does not verify.
    pub(crate) in_older: bool,
    /// The sled keys of the first damaged versions.
    pub(crate) versions: Vec<IVec>,
    /// The keys of the first records of the newest generation whose values or parts are damaged.
    pub(crate) keys: Vec<Vec<u8>>,
    /// The newest generation has damage that `keys` lacks.
    pub(crate) has_unlisted: bool,
}

/// A scan in progress. It marks the shard as damaged as soon as it finds something.
pub(crate) struct Scan {
    shard: ShardSnapshots,
    versions: Versions,
    /// Newest first, each with the digest of its versions so far.
    generations: Vec<(Generation, Digest)>,
    /// The number of the newest generation when the scan began.
    newest: u64,
    /// Keeps newer snapshots from deleting what the scan has yet to read.
    pin: Option<SnapshotPin>,
    pub(crate) findings: Findings,
}

impl ShardSnapshots {
    /// Begins a scan. It reads the values from the device, not from the page cache.
    pub(crate) async fn scan(&self) -> Result<Scan, SnapshotError> {
        // No generation may be committed between reading the manifests and pinning them.
        let write_lock = self.lock().await;
        let shard = self.clone();
        self.blocking(move || {
            let scan = Scan::new(shard)?;
            drop(write_lock);
            let evicted = scan.shard.records.long().evict();
            evicted.map_err(|error| scan.shard.store.failed(error.into()))?;
            Ok(scan)
        })
        .await
    }

    /// Runs work that reads or writes the store off the async runtime.
    pub(crate) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, SnapshotError> + Send + 'static,
    ) -> Result<T, SnapshotError> {
        let panicked = |_| SnapshotError::Panicked { path: self.store.path.to_path_buf() };
        let result = runtime::blocking(work).await.map_err(panicked)?;
        result.inspect_err(|error| self.report(error))
    }

    /// The generation before the newest one, if its manifest can be read.
    pub(crate) fn older(&self) -> Result<Option<SnapshotView>, SnapshotError> {
        let newest = self.newest_number();
        let mut stored = self.stored_manifests()?.into_iter();
        let Some((number, Some((manifest, digest)))) = stored.find(|it| it.0 < newest) else {
            return Ok(None);
        };
        Ok(Some(SnapshotView::new(self.clone(), Generation { number, manifest, digest })))
    }

    /// Reads a version and its parts, and returns their size.
    pub(super) fn verify_version(&self, sled_key: &[u8], head: IVec) -> Result<u64, SnapshotError> {
        let stored = self.records.whole(head).map_err(|error| self.store.failed(error))?;
        let mut bytes = stored.len();
        for part in self.check(sled_key, &stored)?.iter().flat_map(|value| &value.parts) {
            bytes += self.part(sled_key, part)?.len();
        }
        Ok(bytes as u64)
    }
}

impl Scan {
    fn new(shard: ShardSnapshots) -> Result<Self, SnapshotError> {
        let views = Vec::from_iter(shard.current().into_iter().chain(shard.older()?));
        let mut scan = Self {
            versions: shard.versions(),
            generations: views.iter().map(|it| (it.generation.clone(), Digest::ZERO)).collect(),
            pin: views.last().cloned().map(SnapshotView::pin),
            newest: shard.newest_number(),
            findings: Findings::default(),
            shard,
        };
        for (number, manifest) in scan.shard.stored_manifests()? {
            if manifest.is_none() && number <= scan.newest {
                scan.findings.has_unlisted |= number == scan.newest;
                scan.note(number, &scan.shard.damaged(&scan.shard.manifest_key(number)));
            }
        }
        Ok(scan)
    }

    /// Verifies the next versions and returns their size, or `None` once the scan is complete.
    pub(crate) fn step(&mut self) -> Result<Option<u64>, SnapshotError> {
        self.pin.iter().for_each(SnapshotPin::renew);
        let mut bytes = 0;
        let mut cost = 0;
        while bytes + cost < STEP_BYTES {
            let Some(version) = self.versions.next() else { break };
            bytes += self.verify(&version?)?;
            cost += VERSION_BYTES;
        }
        if cost > 0 {
            return Ok(Some(bytes));
        }
        self.compare_digests();
        Ok(None)
    }

    fn verify(&mut self, version: &Version) -> Result<u64, SnapshotError> {
        let mut needed_by = Vec::new();
        for (generation, digest) in &mut self.generations {
            // A version with a malformed key fails every generation.
            if version.is_in(generation.number) || version.generations.is_none() {
                digest.add(&version.head);
                needed_by.push(generation.number);
            }
        }
        if needed_by.is_empty() {
            return Ok(0);
        }
        match self.shard.verify_version(&version.sled_key, version.head.clone()) {
            Err(error) if error.is_damage() => {
                if needed_by.contains(&self.newest) {
                    self.list_key(version);
                }
                needed_by.into_iter().for_each(|number| self.note(number, &error));
                if self.findings.versions.len() < MAX_LISTED {
                    self.findings.versions.push(version.sled_key.clone());
                }
                Ok(0)
            }
            result => result,
        }
    }

    fn list_key(&mut self, version: &Version) {
        let has_room = self.findings.keys.len() < MAX_LISTED_KEYS;
        // Damage in sled may have hit the key.
        let is_in_heap = record::location_of(&version.head).is_some();
        match record::split_version_key(&version.sled_key) {
            Some((key, _)) if has_room && is_in_heap => self.findings.keys.push(key.to_vec()),
            _ => self.findings.has_unlisted = true,
        }
    }

    fn compare_digests(&mut self) {
        for (Generation { number, digest, .. }, found) in std::mem::take(&mut self.generations) {
            // Older stores have no digest.
            if let Some(expected) = digest.keys
                && found != digest
            {
                let error = SnapshotError::Incomplete {
                    group: self.shard.group,
                    generation: number,
                    expected,
                    found: found.keys.unwrap_or(0),
                };
                self.findings.has_unlisted |= number == self.newest;
                self.note(number, &error);
            }
        }
    }

    fn note(&mut self, generation: u64, error: &SnapshotError) {
        // The replica was removed during the scan.
        if self.shard.newest_number() < generation {
            return;
        }
        let is_older = generation < self.newest;
        self.findings.in_older |= is_older;
        self.findings.in_newest |= !is_older;
        self.shard.report(error);
    }
}
