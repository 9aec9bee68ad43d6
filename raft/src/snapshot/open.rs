//! Opens a store. Damage leads to quarantine; other errors leave the store in place.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use tracing::warn;

use super::sled_db::SledDb;
use super::tree::Db;
use super::{QUARANTINED, ShardSnapshots, SnapshotError, SnapshotStore, unopened};
use crate::disk::RealDisk;

/// Retries on a locked store. sled's threads hold the lock briefly after the last handle is
/// dropped.
const LOCK_ATTEMPTS: usize = 200;

/// Delay between lock attempts.
const LOCK_POLL: Duration = Duration::from_millis(20);

/// Further attempts from the same files. An earlier start may have spoiled the first attempt, and a
/// passing fault one more.
const RESTORES: u32 = 2;

/// The outcome of opening a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Opened {
    /// A new store was created.
    New,
    /// An existing store was opened.
    Kept,
    /// An unreadable store was moved to this path and replaced by an empty one.
    MovedAside(PathBuf),
}

impl SnapshotStore {
    /// Opens the store in `path`. A damaged store is quarantined and replaced by an empty one.
    ///
    /// # Errors
    /// On an OS error such as a full disk or missing permission, when the store stays locked, or
    /// when an empty store cannot be created.
    pub fn open(path: &Path) -> Result<(Self, Opened), SnapshotError> {
        let (store, _, opened) = Self::open_and_read(path, |_| Ok(Vec::new()))?;
        Ok((store, opened))
    }

    /// Like [`SnapshotStore::open`], but also quarantines the store if `read` finds damage. sled
    /// often detects damage only when it reads the affected page.
    ///
    /// Damage counts only if it shows again in the files as they were; see [`unopened`]. If a
    /// snapshot is missing, their copy stays for the caller to discard.
    ///
    /// # Errors
    /// As [`SnapshotStore::open`].
    pub(crate) fn open_and_read(
        path: &Path,
        read: impl Fn(&Self) -> Result<Vec<ShardSnapshots>, SnapshotError>,
    ) -> Result<(Self, Vec<ShardSnapshots>, Opened), SnapshotError> {
        let failed =
            |source: io::Error| SnapshotError::Store { path: path.into(), source: source.into() };
        let existed = unopened::save(path).map_err(failed)?;
        let mut restores = 0;
        let why = loop {
            let may_retry = existed && restores < RESTORES;
            let damage = match Self::attempt_unlocked(path, &read) {
                Ok((_, found)) if may_retry && found.iter().any(|it| it.is_missed) => None,
                Ok((store, found)) => {
                    // Otherwise the copy may be all that is left of a snapshot.
                    if !found.iter().any(|it| it.is_missed) {
                        unopened::discard(path, restores > 0).map_err(failed)?;
                    }
                    return Ok((store, found, if existed { Opened::Kept } else { Opened::New }));
                }
                Err(error) if error.is_os_error() || error.is_unsupported_format() => {
                    return Err(error);
                }
                Err(error) => Some(error),
            };
            unopened::restore(path).map_err(failed)?;
            restores += 1;
            if let Some(error) = damage.filter(|_| !may_retry) {
                break error;
            }
        };
        unopened::discard(path, true).map_err(failed)?;
        let aside = free_name(path);
        warn!(path = %path.display(), aside = %aside.display(), %why, "{QUARANTINED}");
        fs::rename(path, &aside)
            .map_err(|source| SnapshotError::Sync { path: path.into(), source })?;
        let store = Self::open_db(path)?;
        let found = read(&store)?;
        Ok((store, found, Opened::MovedAside(aside)))
    }

    /// Waits for sled's threads to release the store.
    fn attempt_unlocked<T>(
        path: &Path,
        read: impl Fn(&Self) -> Result<T, SnapshotError>,
    ) -> Result<(Self, T), SnapshotError> {
        for _ in 0..LOCK_ATTEMPTS {
            match Self::attempt(path, &read) {
                Err(error) if error.is_locked() => std::thread::sleep(LOCK_POLL),
                attempt => return attempt,
            }
        }
        Self::attempt(path, &read)
    }

    pub(super) fn attempt<T>(
        path: &Path,
        read: impl Fn(&Self) -> Result<T, SnapshotError>,
    ) -> Result<(Self, T), SnapshotError> {
        let store = catch_panic(path, || Self::open_db(path))?;
        match catch_panic(path, || read(&store)) {
            Ok(found) => Ok((store, found)),
            Err(error) => {
                // sled flushes on drop and may panic again.
                let _ = catch_panic(path, || {
                    drop(store);
                    Ok(())
                });
                Err(error)
            }
        }
    }

    fn open_db(path: &Path) -> Result<Self, SnapshotError> {
        remove_unfinished_indexes(path)
            .map_err(|source| SnapshotError::Store { path: path.into(), source: source.into() })?;
        let db = SledDb::open(path)
            .map_err(|source| SnapshotError::Store { path: path.into(), source })?;
        Ok(Self::new(Db::Sled(Arc::new(db)), Arc::new(RealDisk::new()), path))
    }
}

/// Removes the files `snap.*.generating`, which a start on a full disk leaves behind.
///
/// At each start, sled writes its page index to such a file and then renames it. It would take an
/// unfinished one for the newest index, and report an intact store as corrupt. The file holds no
/// data of its own: sled derives it from `db` and the previous index, which it removes only after
/// the rename.
fn remove_unfinished_indexes(store: &Path) -> io::Result<()> {
    let entries = match fs::read_dir(store) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        let is_unfinished = |name: &str| name.starts_with("snap.") && name.ends_with(".generating");
        if entry.file_name().to_str().is_some_and(is_unfinished) {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

/// sled may panic on a damaged file (its issue 1387).
pub(super) fn catch_panic<T>(
    path: &Path,
    work: impl FnOnce() -> Result<T, SnapshotError>,
) -> Result<T, SnapshotError> {
    let done = catch_unwind(AssertUnwindSafe(work));
    done.unwrap_or_else(|_| Err(SnapshotError::Panicked { path: path.into() }))
}

fn free_name(path: &Path) -> PathBuf {
    (1_u32..)
        .map(|n| path.with_extension(format!("damaged-{n}")))
        .find(|candidate| !candidate.exists())
        .expect("there are more numbers than damaged stores")
}
