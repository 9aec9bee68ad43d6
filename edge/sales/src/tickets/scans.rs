//! An offline device's admissions: a directory with one small file for each ticket.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use base::error::{Error, Result};
use base::time::Time;
use serde::{Deserialize, Serialize};

use super::gate_file::digest;

const EXTENSION: &str = "scan";
const LOCK_FILE: &str = "lock";
const PARTIAL_FILE: &str = "partial";
/// Its modification time is that of the last purge.
const PURGED_FILE: &str = "purged";
const PURGE_INTERVAL: Duration = Duration::from_hours(24);
/// How long an entry outlives its ticket, whose expiry moves with the trip's times.
const KEPT_S: u32 = 30 * 86_400;

#[derive(Serialize, Deserialize)]
pub(super) struct Entry {
    pub checked_in_at: Time,
    /// The start time that the passenger came for.
    pub starts_at: Option<Time>,
    pub expires_at: Option<Time>,
}

pub(super) struct Scans {
    directory: PathBuf,
}

/// Excludes other processes until it is dropped.
pub(super) struct LockedScans<'a> {
    directory: &'a Path,
    _lock: File,
}

impl Scans {
    pub(super) fn open(directory: &Path) -> Result<Self> {
        fs::create_dir_all(directory).map_err(|error| failure(directory, &error))?;
        let scans = Self { directory: directory.to_owned() };
        scans.lock()?.purge().map_err(|error| failure(directory, &error))?;
        Ok(scans)
    }

    pub(super) fn lock(&self) -> Result<LockedScans<'_>> {
        let path = self.directory.join(LOCK_FILE);
        let lock = File::create(&path).and_then(|file| file.lock().map(|()| file));
        let lock = lock.map_err(|error| failure(&path, &error))?;
        Ok(LockedScans { directory: &self.directory, _lock: lock })
    }
}

impl LockedScans<'_> {
    pub(super) fn get(&self, ticket: &str) -> Result<Option<Entry>> {
        let path = self.path(ticket);
        match read(&path) {
            Ok(entry) => Ok(Some(entry)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(failure(&path, &error)),
        }
    }

    /// The entry is complete and survives a power cut, or it does not exist.
    pub(super) fn insert(&self, ticket: &str, entry: &Entry) -> Result<()> {
        let partial = self.directory.join(PARTIAL_FILE);
        let write = || {
            let mut file = File::create(&partial)?;
            file.write_all(&serde_json::to_vec(entry)?)?;
            file.sync_all()?;
            fs::rename(&partial, self.path(ticket))?;
            File::open(self.directory)?.sync_all()
        };
        write().map_err(|error| failure(self.directory, &error))
    }

    fn path(&self, ticket: &str) -> PathBuf {
        self.directory.join(digest(ticket)).with_extension(EXTENSION)
    }

    /// Reads every entry, so it runs once a day although a gate may start a process for each scan.
    fn purge(&self) -> io::Result<()> {
        let marker = self.directory.join(PURGED_FILE);
        if let Ok(purged_at) = fs::metadata(&marker).and_then(|it| it.modified())
            && purged_at.elapsed().is_ok_and(|elapsed| elapsed < PURGE_INTERVAL)
        {
            return Ok(());
        }
        for file in fs::read_dir(self.directory)? {
            let path = file?.path();
            // An unreadable entry stays, and is reported when its ticket is scanned.
            if path.extension().is_some_and(|it| it == EXTENSION)
                && let Ok(Entry { expires_at: Some(expiry), .. }) = read(&path)
                && expiry.plus_s(KEPT_S).has_passed()
            {
                fs::remove_file(path)?;
            }
        }
        fs::write(marker, Time::now().to_string())
    }
}

fn read(path: &Path) -> io::Result<Entry> {
    Ok(serde_json::from_slice(&fs::read(path)?)?)
}

fn failure(path: &Path, error: &io::Error) -> Error {
    Error::invalid("scans", format!("cannot use {}: {error}", path.display()))
}
