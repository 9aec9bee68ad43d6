//! Verifies the small files of the data directory. The node has their content in memory, so it
//! rewrites a damaged one by itself.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tracing::warn;

use crate::audit::alarm_file::{self, AlarmFile};
use crate::audit::periodic::SharedOutcomes;
use crate::data_dir::{durable_file, identity, map_file};
use crate::directory::Directory;
use crate::history::record;

pub(crate) struct NodeFiles {
    data_dir: PathBuf,
    directory: Arc<Directory>,
    audits: Arc<SharedOutcomes>,
    /// The identity file as the start has accepted it. It has no checksum.
    identity: Option<Vec<u8>>,
}

impl NodeFiles {
    pub(crate) fn new(
        data_dir: &Path,
        directory: Arc<Directory>,
        audits: Arc<SharedOutcomes>,
    ) -> Self {
        let identity = std::fs::read(data_dir.join(identity::FILE)).ok();
        Self { data_dir: data_dir.to_owned(), directory, audits, identity }
    }

    pub(super) fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    /// Returns the number of files that were damaged. Blocks on the disk.
    pub(super) fn repair(&self) -> io::Result<u64> {
        let dir = &self.data_dir;
        let checksummed: [(&str, &dyn Fn() -> io::Result<()>); 3] = [
            (map_file::FILE, &|| map_file::save(dir, &self.directory.map())),
            (record::FILE, &|| record::save(dir, &self.directory.history.own())),
            (alarm_file::FILE, &|| {
                let alarms = self.audits.lock().alarms.clone();
                AlarmFile::of(dir).write(alarms)
            }),
        ];
        let mut repaired = Vec::new();
        for (name, rewrite) in checksummed {
            if durable_file::is_damaged(&dir.join(name))? {
                rewrite()?;
                repaired.push(name);
            }
        }
        let path = dir.join(identity::FILE);
        if let Some(expected) = &self.identity
            && durable_file::read_uncached(&path)?.is_some_and(|found| found != *expected)
        {
            durable_file::replace(&path, expected)?;
            repaired.push(identity::FILE);
        }
        repaired
            .iter()
            .for_each(|file| warn!(file, "rewrote a damaged file of the data directory"));
        Ok(repaired.len() as u64)
    }
}
