//! Guards the data directory during a restore.
//!
//! A marker file is created first and removed last. A node does not start while it exists, and the
//! next restore discards everything next to it.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use super::RestoreError;

const MARKER: &str = "RESTORING";

/// Present in the root of a new file system.
const LOST_AND_FOUND: &str = "lost+found";

/// Fails if a restore into `dir` is running or did not finish.
pub(crate) fn ensure_not_restoring(dir: &Path) -> Result<(), String> {
    if !dir.join(MARKER).exists() {
        return Ok(());
    }
    let dir = dir.display();
    Err(format!("the restore into {dir} has not finished; run `seatgrid backup restore` again"))
}

/// A directory that no node starts from until [`Self::release`].
pub(super) struct ClaimedDirectory {
    pub(super) path: PathBuf,
    /// Locked, which excludes other restores.
    _marker: File,
}

impl ClaimedDirectory {
    /// Claims a directory that is missing, empty, or left by an unfinished restore.
    pub(super) fn claim(path: &Path) -> Result<Self, RestoreError> {
        let failed = |source| RestoreError::Directory { path: path.to_owned(), source };
        DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(failed)?;
        let marker_path = path.join(MARKER);
        let marker = match File::open(&marker_path) {
            Ok(marker) => marker,
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed(error)),
            Err(_) if !contents(path).map_err(failed)?.is_empty() => {
                return Err(RestoreError::NotEmpty(path.to_owned()));
            }
            Err(_) => File::create_new(&marker_path).map_err(failed)?,
        };
        match marker.try_lock() {
            Ok(()) if marker_path.exists() => {}
            // Another restore finished just before the lock was taken.
            Ok(()) => return Err(RestoreError::NotEmpty(path.to_owned())),
            Err(TryLockError::WouldBlock) => return Err(RestoreError::Busy(path.to_owned())),
            Err(TryLockError::Error(error)) => return Err(failed(error)),
        }
        for entry in contents(path).map_err(failed)? {
            let remove = if entry.is_dir() { fs::remove_dir_all } else { fs::remove_file };
            remove(entry).map_err(failed)?;
        }
        sync(path).map_err(failed)?;
        Ok(Self { path: path.to_owned(), _marker: marker })
    }

    /// Lets a node start. Everything in the directory must be durable.
    pub(super) fn release(self) -> Result<(), RestoreError> {
        let released = fs::remove_file(self.path.join(MARKER)).and_then(|()| sync(&self.path));
        released.map_err(|source| RestoreError::Directory { path: self.path, source })
    }
}

fn contents(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_name() != MARKER && entry.file_name() != LOST_AND_FOUND {
            paths.push(entry.path());
        }
    }
    Ok(paths)
}

fn sync(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_empty_or_half_restored_directory_is_claimed() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path();
        let data = dir.join("data");
        fs::create_dir(dir.join(LOST_AND_FOUND)).unwrap();
        let first = ClaimedDirectory::claim(dir).unwrap();
        fs::write(&data, "half").unwrap();
        assert!(matches!(ClaimedDirectory::claim(dir), Err(RestoreError::Busy(_))));
        assert!(data.exists());
        drop(first);
        assert!(ensure_not_restoring(dir).is_err());

        let second = ClaimedDirectory::claim(dir).unwrap();
        assert!(!data.exists());
        fs::write(&data, "whole").unwrap();
        second.release().unwrap();
        ensure_not_restoring(dir).unwrap();
        assert!(matches!(ClaimedDirectory::claim(dir), Err(RestoreError::NotEmpty(_))));
        assert!(data.exists() && ensure_not_restoring(dir).is_ok());
    }
}
