//! The sled database of a store, which can be verified and rewritten while it is in use.
//!
//! sled answers from its cache, and reads its files in full only when it opens them. To verify
//! them, a copy is opened and compared with the running database. If they differ, the content of
//! the running one is written to new files, which replace the old ones.

use std::io;
use std::path::Path;

use parking_lot::{Mutex, RwLock};
use tracing::warn;

use super::open::catch_panic;
use super::space::Reserve;
use super::tree::Db;
use super::{SLED_CACHE_BYTES, ShardSnapshots, SnapshotError, SnapshotStore, unopened};

/// The tree that sled creates by itself. The store does not use it.
const DEFAULT_TREE: &[u8] = b"__sled__default";

const DIFFERS: &str = "the index of the snapshot store is damaged";

#[derive(Debug)]
pub(super) struct SledDb {
    /// `None` after the replacement of its files has failed.
    db: RwLock<Option<sled::Db>>,
    /// Shared by writers, and held exclusively while the content must not change.
    writes: RwLock<()>,
    /// Held while the scratch directory is in use.
    scratch: Mutex<()>,
}

impl SledDb {
    pub(super) fn open(path: &Path) -> sled::Result<Self> {
        let db = RwLock::new(Some(open(path)?));
        Ok(Self { db, writes: RwLock::default(), scratch: Mutex::default() })
    }

    pub(super) fn read<T>(
        &self,
        work: impl FnOnce(&sled::Db) -> sled::Result<T>,
    ) -> sled::Result<T> {
        match &*self.db.read() {
            Some(db) => work(db),
            None => Err(io::Error::other("its files could not be replaced").into()),
        }
    }

    pub(super) fn write<T>(
        &self,
        work: impl FnOnce(&sled::Db) -> sled::Result<T>,
    ) -> sled::Result<T> {
        let _shared = self.writes.read();
        self.read(work)
    }
}

fn open(path: &Path) -> sled::Result<sled::Db> {
    sled::Config::default().path(path).cache_capacity(SLED_CACHE_BYTES).flush_every_ms(None).open()
}

/// Passes the name of each tree, and each of its keys and values, to `visit`.
fn for_each_pair(
    db: &sled::Db,
    mut visit: impl FnMut(&[u8], &[u8], &[u8]) -> sled::Result<()>,
) -> sled::Result<()> {
    let mut names = db.tree_names();
    names.sort();
    for name in names.iter().filter(|name| **name != DEFAULT_TREE) {
        for pair in db.open_tree(name)?.iter() {
            let (key, value) = pair?;
            visit(name, &key, &value)?;
        }
    }
    Ok(())
}

/// The size and the checksum of all content.
fn checksum(db: &sled::Db) -> sled::Result<(u64, u32)> {
    let mut crc = crc32fast::Hasher::new();
    let mut bytes = 0;
    for_each_pair(db, |tree, key, value| {
        [tree, key, value].into_iter().for_each(|field| crc.update(field));
        bytes += (key.len() + value.len()) as u64;
        Ok(())
    })?;
    Ok((bytes, crc.finalize()))
}

impl ShardSnapshots {
    /// Verifies sled's files, which all shards share, and rewrites them if they are damaged.
    /// Returns the size of their content.
    pub(crate) async fn scrub_index(&self) -> Result<u64, SnapshotError> {
        let store = self.store.clone();
        let panicked = |_| SnapshotError::Panicked { path: self.store.path.to_path_buf() };
        crate::runtime::blocking(move || store.scrub_index()).await.map_err(panicked)?
    }
}

impl SnapshotStore {
    fn scrub_index(&self) -> Result<u64, SnapshotError> {
        let Db::Sled(sled) = &self.db else { return Ok(0) };
        let _scratch = sled.scratch.lock();
        let failed = |error: io::Error| self.failed(error.into());
        // sled may delete a file while they are listed. The copy reports any other failure.
        let bytes = unopened::size(&self.path).unwrap_or(0);
        let _claim = self.claim(bytes, Reserve::Partial).map_err(|lack| failed(lack.into()))?;
        let verified = self.verify_index(sled);
        unopened::remove_scratch(&self.path).map_err(failed)?;
        let (bytes, is_intact) = match verified {
            // The page is not in sled's cache either, so only a restart can rebuild the store.
            Err(error) if error.is_damage() => {
                self.damage.report(&format!("{DIFFERS}, and the node must be restarted: {error}"));
                return Ok(0);
            }
            verified => verified?,
        };
        if !is_intact {
            warn!(path = %self.path.display(), "rewriting the damaged index of a snapshot store");
            self.damage.report(&DIFFERS);
            self.rewrite_index(sled)?;
        }
        self.damage.clear(self.damage.reports());
        Ok(bytes)
    }

    /// Returns the size of the content, and whether a restart would find the same content.
    fn verify_index(&self, sled: &SledDb) -> Result<(u64, bool), SnapshotError> {
        let failed = |error| self.failed(error);
        let (expected, copy) = {
            let _exclusive = sled.writes.write();
            let flushed = sled.read(|db| db.flush()).map_err(failed);
            flushed.inspect_err(|why| self.failure.set(why.to_string()))?;
            let copy = unopened::copy_to_scratch(&self.path).map_err(|it| failed(it.into()))?;
            let Some(copy) = copy else { return Ok((0, false)) };
            (sled.read(checksum).map_err(failed)?, copy)
        };
        match catch_panic(&copy, || open(&copy).and_then(|db| checksum(&db)).map_err(failed)) {
            Err(error) if error.is_os_error() => Err(error),
            found => Ok((expected.0, found.is_ok_and(|found| found == expected))),
        }
    }

    fn rewrite_index(&self, sled: &SledDb) -> Result<(), SnapshotError> {
        let _exclusive = sled.writes.write();
        let write_new_files = || {
            let new = open(&unopened::empty_scratch(&self.path)?)?;
            let insert = |tree: &[u8], key: &[u8], value: &[u8]| {
                new.open_tree(tree)?.insert(key, value).map(drop)
            };
            sled.read(|db| for_each_pair(db, insert))?;
            new.flush()?;
            drop(new);
            Ok(unopened::sync_scratch(&self.path)?)
        };
        write_new_files().map_err(|error| self.failed(error))?;

        let mut db = sled.db.write();
        *db = None;
        let reopened = unopened::switch_to_scratch(&self.path)
            .map_err(sled::Error::from)
            .and_then(|()| open(&self.path))
            // Fills the cache, which is the source of the next repair.
            .and_then(|db| checksum(&db).map(|_| db))
            .map_err(|error| self.failed(error));
        *db = Some(reopened.inspect_err(|why| self.failure.set(why.to_string()))?);
        Ok(())
    }
}
