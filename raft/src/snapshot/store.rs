//! The store of a node: one sled database, a tree of records per shard, one tree of manifests.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mutants::hook;
use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

use super::damage::ShardDamage;
use super::failure::StoreFailure;
use super::heap::Heap;
use super::kinds::{Records, StandIn};
use super::legacy::LegacyRecords;
use super::mem::MemSnapshots;
use super::parts::Part;
use super::pin::Pins;
use super::record::{self, Digest, Manifest, Value};
use super::space::Space;
use super::tree::{Db, Map, Tree};
use super::view::{ScanResult, SnapshotView};
use super::writer::SnapshotWriter;
use super::{SnapshotError, format};
use crate::damage::DamageFlag;
use crate::disk::Disk;

pub(super) const MANIFESTS: &str = "manifests";

/// Generations kept: the one in use and the one to fall back on.
const GENERATIONS: usize = 2;

/// The snapshot store of a node.
#[derive(Clone, Debug)]
pub struct SnapshotStore {
    pub(super) db: Db,
    /// Stores the heap files.
    pub(super) disk: Arc<dyn Disk>,
    pub(super) path: Arc<Path>,
    pub(super) failure: Arc<StoreFailure>,
    /// The damage to sled's files.
    pub(super) damage: Arc<DamageFlag>,
    pub(super) space: Arc<Space>,
}

impl SnapshotStore {
    /// A simulator's store: in memory, and long values in files on a disk.
    #[must_use]
    pub fn in_memory(trees: MemSnapshots, disk: Arc<dyn Disk>, path: &Path) -> Self {
        Self::new(Db::Memory(trees), disk, path)
    }

    pub(super) fn new(db: Db, disk: Arc<dyn Disk>, path: &Path) -> Self {
        Self {
            db,
            disk,
            path: path.into(),
            failure: Arc::default(),
            damage: Arc::default(),
            space: Arc::default(),
        }
    }

    /// Opens a shard's snapshots at the newest valid generation.
    ///
    /// `log_reaches` reports whether the log has every entry after an index, which decides whether
    /// an older generation is usable.
    ///
    /// # Errors
    /// When sled fails or the snapshot format is unsupported. Damaged records are reported by
    /// [`ShardSnapshots::lost`] instead.
    pub fn shard(
        &self,
        group: u32,
        log_reaches: impl Fn(Option<u64>) -> bool,
    ) -> Result<ShardSnapshots, SnapshotError> {
        self.shard_or(group, log_reaches, Records::INDIVISIBLE.stand_in)
    }

    /// Like [`SnapshotStore::shard`], for a machine that can start without some records.
    pub(crate) fn shard_or(
        &self,
        group: u32,
        log_reaches: impl Fn(Option<u64>) -> bool,
        stand_in: StandIn,
    ) -> Result<ShardSnapshots, SnapshotError> {
        let mut shard = self.without_generation(group)?;
        let damage = shard.choose_generation(log_reaches, stand_in)?;
        // The generations that have failed are not in use.
        shard.damage = Arc::default();
        damage.iter().for_each(|error| shard.report(error));
        Ok(shard)
    }

    pub(super) fn without_generation(&self, group: u32) -> Result<ShardSnapshots, SnapshotError> {
        let manifests = self.db.open_map(MANIFESTS).map_err(|source| self.failed(source))?;
        // Check first, because opening the records may repair or migrate them.
        format::check(&manifests, group).map_err(|source| self.failed(source))?;
        let records = self.records(group)?;
        Ok(ShardSnapshots {
            store: self.clone(),
            group,
            records,
            manifests,
            newest: Arc::default(),
            digest: Arc::new(Mutex::new(Digest::ZERO)),
            garbage: Arc::default(),
            writing: Arc::default(),
            clean: Arc::new(AtomicBool::new(true)),
            pins: Arc::default(),
            damage: Arc::default(),
            lost: false,
            is_missed: false,
        })
    }

    /// Opens a shard's records, migrating any legacy layout.
    fn records(&self, group: u32) -> Result<Tree, SnapshotError> {
        let failed = |source| self.failed(source);
        let dir = self.path.join(format!("long/{group}"));
        let long = Heap::open(Arc::clone(&self.disk), &dir).map_err(|e| failed(e.into()))?;
        let blocks = self.db.open_map(&format!("blocks-{group}")).map_err(failed)?;
        let records = Tree::open(blocks, long).map_err(failed)?;
        let legacy = LegacyRecords::of(&self.db, group).map_err(failed)?;
        if !legacy.is_empty() {
            legacy.move_to(&records).map_err(failed)?;
            self.sync(&records)?;
            legacy.clear().map_err(failed)?;
        }
        Ok(records)
    }

    pub(super) fn failed(&self, source: sled::Error) -> SnapshotError {
        SnapshotError::Store { path: self.path.to_path_buf(), source }
    }

    /// Makes all writes durable. After one failure it always fails.
    fn sync(&self, records: &Tree) -> Result<(), SnapshotError> {
        if let Some(why) = self.failure.why() {
            return Err(SnapshotError::Stopped(why.to_owned()));
        }
        self.flush(records).inspect_err(|error| self.failure.set(error.to_string()))?;
        // A concurrent flush may have failed and dropped this one's data too.
        self.failure.why().map_or(Ok(()), |why| Err(SnapshotError::Stopped(why.to_owned())))
    }

    /// Writes what was changed, syncs long values, flushes sled, then syncs its file and its
    /// directory.
    fn flush(&self, records: &Tree) -> Result<(), SnapshotError> {
        let failed = |source| SnapshotError::Sync { path: self.path.to_path_buf(), source };
        records.write().map_err(|source| self.failed(source))?;
        records.long().sync().map_err(failed)?;
        let db = match &self.db {
            Db::Sled(db) => db,
            Db::Memory(trees) => return trees.sync().map_err(|source| self.failed(source)),
        };
        let sync_files = || {
            File::open(self.path.join("db"))?.sync_all()?;
            File::open(&*self.path)?.sync_all()
        };
        let synced = db.write(|db| db.flush().map(|_| sync_files()));
        synced.map_err(|source| self.failed(source))?.map_err(failed)
    }
}

/// A generation and its manifest, unless that is damaged.
pub(super) type Stored = (u64, Option<(Manifest, Digest)>);

/// A committed generation.
#[derive(Clone, Debug)]
pub(super) struct Generation {
    /// Counted up from 1.
    pub(super) number: u64,
    pub(super) manifest: Manifest,
    pub(super) digest: Digest,
}

/// Keys of versions to delete, on a blocking thread, once the next generation is committed. Bounded
/// by the record count of the two retained generations.
#[derive(Debug, Default)]
pub(super) struct Garbage {
    /// Superseded versions.
    pub(super) replaced: Vec<sled::IVec>,
    /// Tombstones of removed keys.
    pub(super) tombstones: Vec<sled::IVec>,
}

/// The parts of a record, by their numbers.
pub type Parts = BTreeMap<u64, Vec<u8>>;

/// The snapshots of one shard.
#[derive(Clone, Debug)]
pub struct ShardSnapshots {
    pub(super) store: SnapshotStore,
    pub(super) group: u32,
    pub(super) records: Tree,
    pub(super) manifests: Map,
    /// The newest committed generation.
    pub(super) newest: Arc<Mutex<Option<Generation>>>,
    /// The digest of all records, including uncommitted ones.
    pub(super) digest: Arc<Mutex<Digest>>,
    /// Versions that only older generations need, by the generation that replaced them. There is
    /// one entry unless an older generation is pinned.
    pub(super) garbage: Arc<Mutex<BTreeMap<u64, Garbage>>>,
    /// Held by the one writer.
    writing: Arc<tokio::sync::Mutex<()>>,
    /// Whether all stored records belong to committed generations.
    pub(super) clean: Arc<AtomicBool>,
    pub(super) pins: Arc<Pins>,
    pub(super) damage: Arc<ShardDamage>,
    pub(super) lost: bool,
    /// Whether the log needed a snapshot when the store was opened, and none was usable.
    pub(super) is_missed: bool,
}

impl ShardSnapshots {
    /// The newest snapshot, if there is one.
    #[must_use]
    pub fn current(&self) -> Option<SnapshotView> {
        let generation = self.newest.lock().clone()?;
        Some(SnapshotView::new(self.clone(), generation))
    }

    /// The number of the newest committed generation; 0 when there is none.
    pub(super) fn newest_number(&self) -> u64 {
        self.newest.lock().as_ref().map_or(0, |generation| generation.number)
    }

    /// The files that hold the shard's records.
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        [vec![self.store.path.join("db")], self.records.long().paths()].concat()
    }

    /// Whether snapshots were there but none could be used.
    #[must_use]
    pub fn lost(&self) -> bool {
        self.lost
    }

    /// Stops the store, and with it the node. Needed for received snapshots; an error in a local
    /// snapshot already stops the replica.
    pub(crate) fn stop(&self, why: &SnapshotError) {
        self.store.failure.set(why.to_string());
    }

    /// Waits until the store stops, and returns the reason.
    pub(crate) async fn stopped(&self) -> String {
        self.store.failure.wait().await
    }

    /// Waits for the write lock and starts the next generation.
    ///
    /// # Errors
    /// When the leftovers of an aborted attempt cannot be removed.
    pub async fn begin(&self) -> Result<SnapshotWriter, SnapshotError> {
        let write_lock = self.lock().await;
        let kept = self.newest_number();
        if !self.clean.load(Ordering::Acquire) {
            self.drop_newer_than(kept, &self.stored_manifests()?)?;
            // With the committed digest, a missing record is also missed in the next generation.
            let digest = self.newest.lock().as_ref().map_or(Digest::ZERO, |it| it.digest);
            self.found(ScanResult { digest, ..self.tally(kept)? });
            self.clean.store(true, Ordering::Release);
        }
        Ok(SnapshotWriter::new(self.clone(), kept + 1, write_lock))
    }

    /// Excludes other writers.
    pub(super) async fn lock(&self) -> OwnedMutexGuard<()> {
        Arc::clone(&self.writing).lock_owned().await
    }

    /// Stages a generation that equals the newest one. Committing it drops the one before.
    pub(crate) async fn stage_unchanged(&self) -> Result<Option<SnapshotView>, SnapshotError> {
        let writer = self.begin().await?;
        let Some(current) = self.current() else { return Ok(None) };
        writer.stage(current.manifest().clone()).await.map(Some)
    }

    /// Commits `view` in this store, copying it first if it belongs to another.
    ///
    /// # Errors
    /// When a record is damaged or sled fails.
    pub async fn adopt(&self, view: &SnapshotView) -> Result<SnapshotView, SnapshotError> {
        if view.is_of(self) {
            return view.clone().commit().await;
        }
        let mut writer = self.begin().await?;
        writer.replace_all(view)?;
        writer.commit(view.manifest().clone()).await
    }

    /// The newest committed version of one record and its parts, checked.
    ///
    /// # Errors
    /// When sled fails or the record is damaged.
    pub fn get(&self, key: &[u8]) -> Result<Option<(Vec<u8>, Parts)>, SnapshotError> {
        loop {
            let generation = self.newest_number();
            let value = self.get_as_of(generation, key);
            // A generation stays readable until two newer ones are committed.
            if self.newest_number() < generation + 2 {
                return value.inspect_err(|error| self.report(error));
            }
        }
    }

    pub(super) fn get_as_of(
        &self,
        newest: u64,
        key: &[u8],
    ) -> Result<Option<(Vec<u8>, Parts)>, SnapshotError> {
        let versions = self.records.versions(&record::key_prefix(key));
        for (sled_key, head) in versions.map_err(|e| self.store.failed(e))?.into_iter().rev() {
            if record::split_version_key(&sled_key).is_some_and(|(_, g)| g <= newest) {
                let stored = self.records.whole(head);
                let stored = stored.map_err(|e| self.store.failed(e))?;
                let Some(value) = self.check(&sled_key, &stored)? else { return Ok(None) };
                let parts = value.parts.iter();
                let parts = parts.map(|part| Ok((part.number, self.part(&sled_key, part)?)));
                return Ok(Some((value.bytes.to_vec(), parts.collect::<Result<_, _>>()?)));
            }
        }
        Ok(None)
    }

    /// Deletes every record and manifest of the shard.
    ///
    /// # Errors
    /// When sled fails.
    pub fn clear(&self) -> Result<(), SnapshotError> {
        *self.newest.lock() = None;
        for (generation, _) in self.stored_manifests()? {
            self.remove_manifest(generation)?;
        }
        self.records.clear().map_err(|e| self.store.failed(e))?;
        self.found(ScanResult::default());
        self.damage().clear(self.damage().reports());
        self.set_lacks_pieces(false);
        self.forget_shortage();
        self.resume();
        self.store.sync(&self.records)
    }

    /// Like [`ShardSnapshots::clear`], after the current writer and off the async runtime.
    pub(crate) async fn clear_exclusively(&self) -> Result<(), SnapshotError> {
        let write_lock = Arc::clone(&self.writing).lock_owned().await;
        let shard = self.clone();
        let clear = crate::runtime::blocking(move || {
            let _write_lock = write_lock;
            shard.clear()
        });
        clear.await.map_err(|_| SnapshotError::Panicked { path: self.store.path.to_path_buf() })?
    }

    /// Adopts the result of scanning the newest generation.
    pub(super) fn found(&self, ScanResult { digest, garbage }: ScanResult) {
        *self.digest.lock() = digest;
        *self.garbage.lock() = BTreeMap::from([(self.newest_number(), garbage)]);
    }

    /// Deletes obsolete versions. Tombstones go last, so that removed values never reappear. A key
    /// rewritten in the generation that removed it has no tombstone and is kept.
    pub(super) fn forget(&self, Garbage { replaced, tombstones }: &Garbage) -> sled::Result<()> {
        for version in replaced {
            self.records.remove(version)?;
        }
        self.records.write()?;
        for tombstone in tombstones {
            if self.records.head(tombstone)?.is_some_and(|stored| record::is_tombstone(&stored)) {
                self.records.remove(tombstone)?;
            }
        }
        self.records.write()?;
        Ok(self.records.long().remove_unneeded()?)
    }

    /// See [`SnapshotStore::sync`].
    pub(crate) fn sync(&self) -> Result<(), SnapshotError> {
        hook!(return super::planted::skip_sync());
        self.store.sync(&self.records)
    }

    pub(super) fn check<'a>(
        &self,
        sled_key: &[u8],
        stored: &'a [u8],
    ) -> Result<Option<Value<'a>>, SnapshotError> {
        record::decode_value(sled_key, stored).map_err(|()| self.damaged(sled_key))
    }

    /// The content of a part of a version.
    pub(super) fn part(&self, sled_key: &[u8], part: &Part) -> Result<Vec<u8>, SnapshotError> {
        let content = self.records.long().read(part.place());
        let content = content.map_err(|e| self.store.failed(e.into()))?;
        content.filter(|content| part.is(content)).ok_or_else(|| self.damaged(sled_key))
    }

    pub(super) fn damaged(&self, sled_key: &[u8]) -> SnapshotError {
        let (key, generation) = record::split_version_key(sled_key).unwrap_or((sled_key, 0));
        SnapshotError::Damaged { group: self.group, key: key_text(key), generation }
    }

    pub(super) fn manifest_key(&self, generation: u64) -> Vec<u8> {
        record::version_key(&self.group.to_be_bytes(), generation)
    }

    pub(super) fn remove_manifest(&self, generation: u64) -> Result<(), SnapshotError> {
        self.manifests
            .remove(&self.manifest_key(generation))
            .map_err(|e| self.store.failed(e))
            .map(drop)
    }

    /// Generations of the shard that have a manifest, newest first, damaged manifests as `None`.
    pub(super) fn stored_manifests(&self) -> Result<Vec<Stored>, SnapshotError> {
        let mut found = Vec::new();
        let ours = record::key_prefix(&self.group.to_be_bytes());
        for item in self.manifests.scan_prefix(ours).rev() {
            let (key, value) = item.map_err(|e| self.store.failed(e))?;
            let Some((_, generation)) = record::split_version_key(&key) else { continue };
            let manifest = record::decode_value(&key, &value).ok().flatten();
            found.push((generation, manifest.and_then(|m| record::decode_manifest(m.bytes))));
        }
        Ok(found)
    }

    /// Removes the data of uncommitted or damaged generations after `kept`.
    pub(super) fn drop_newer_than(
        &self,
        kept: u64,
        stored: &[Stored],
    ) -> Result<(), SnapshotError> {
        for (generation, _) in stored.iter().filter(|(generation, _)| *generation > kept) {
            self.remove_manifest(*generation)?;
        }
        let is_kept = |key: &[u8]| record::split_version_key(key).is_some_and(|(_, g)| g <= kept);
        self.records.keep(is_kept).map_err(|e| self.store.failed(e))
    }

    /// Removes manifests beyond the generations that are kept.
    pub(super) fn drop_old_manifests(&self) -> Result<(), SnapshotError> {
        for (generation, _) in self.stored_manifests()?.into_iter().skip(GENERATIONS) {
            self.remove_manifest(generation)?;
        }
        Ok(())
    }
}

/// A key for messages. A binary one, such as a layout's, is shown in hexadecimal.
fn key_text(key: &[u8]) -> String {
    match std::str::from_utf8(key) {
        Ok(text) if !text.contains(char::is_control) => text.to_owned(),
        _ => format!("0x{}", Vec::from_iter(key.iter().map(|byte| format!("{byte:02x}"))).concat()),
    }
}
