//! Prevents a node from opening the data directory of another node or cluster.

use std::fs;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::text_file;

/// Version of the data directory layout.
pub(crate) const FORMAT: u32 = 1;

/// File in the data directory.
pub(crate) const FILE: &str = "IDENTITY.toml";

/// Maximum file size.
const MAX_BYTES: u64 = 4 << 10;

/// The owner of a data directory.
#[derive(Debug, Serialize, Deserialize, PartialEq, Eq)]
pub(crate) struct Identity {
    #[serde(default = "unversioned")]
    pub(crate) format: u32,
    pub(crate) cluster_id: String,
    pub(crate) node_id: u64,
    pub(crate) shards: u32,
}

/// The format of a directory whose file names none.
fn unversioned() -> u32 {
    1
}

impl Identity {
    /// Writes the identity to a new directory, or verifies that of an existing one.
    pub(crate) fn claim(&self, dir: &Path) -> Result<(), String> {
        let path = dir.join(FILE);
        let shown = path.display();
        match Self::find(dir)? {
            None => self.write(dir, &path).map_err(|e| format!("{shown}: {e}")),
            Some(found) if found == *self => Ok(()),
            Some(found) => Err(format!(
                "{shown} says node {} of cluster {:?} with {} shards, but the \
                 configuration is for node {} of cluster {:?} with {} shards",
                found.node_id,
                found.cluster_id,
                found.shards,
                self.node_id,
                self.cluster_id,
                self.shards
            )),
        }
    }

    /// Reads the identity of an existing directory.
    pub(crate) fn read(dir: &Path) -> Result<Self, String> {
        Self::find(dir)?.ok_or_else(|| format!("{}: No such file", dir.join(FILE).display()))
    }

    /// The owner of a directory, if it has one.
    pub(crate) fn find(dir: &Path) -> Result<Option<Self>, String> {
        let path = dir.join(FILE);
        let shown = path.display();
        let text = match text_file::read(&path, MAX_BYTES) {
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            read => read.map_err(|e| format!("{shown}: {e}"))?,
        };
        // Earlier releases left an empty file if the disk was full at the first start.
        if text.is_empty() && !dir.join("wal").exists() {
            return Ok(None);
        }
        match Self::parse(&text).map_err(|e| format!("{shown}: {e}"))? {
            found if found.format == FORMAT => Ok(Some(found)),
            Self { format, .. } => {
                Err(format!("{shown}: unsupported format {format}; upgrade this node"))
            }
        }
    }

    /// Parses the file's contents.
    pub(crate) fn parse(text: &str) -> Result<Self, toml::de::Error> {
        toml::from_str(text)
    }

    fn write(&self, dir: &Path, path: &Path) -> std::io::Result<()> {
        fs::create_dir_all(dir)?;
        let text = toml::to_string(self).map_err(std::io::Error::other)?;
        super::durable_file::replace(path, text.as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unversioned_directory_opens_and_a_newer_one_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let mine = Identity { format: FORMAT, cluster_id: "c".into(), node_id: 1, shards: 8 };
        let text = "cluster_id = 'c'\nnode_id = 1\nshards = 8\n";
        fs::write(dir.path().join(FILE), text).unwrap();
        mine.claim(dir.path()).unwrap();
        fs::write(dir.path().join(FILE), format!("{text}format = 2")).unwrap();
        assert!(mine.claim(dir.path()).unwrap_err().contains("unsupported format 2"));
    }

    #[test]
    fn a_first_start_on_a_full_disk_does_not_block_the_next() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path();
        let staged = dir.join("IDENTITY.new");
        let mine = Identity { format: FORMAT, cluster_id: "c".into(), node_id: 1, shards: 8 };
        std::os::unix::fs::symlink("/dev/full", &staged).unwrap();
        assert!(mine.claim(dir).is_err() && !dir.join(FILE).exists());
        fs::remove_file(staged).unwrap();
        fs::write(dir.join(FILE), "").unwrap();
        mine.claim(dir).unwrap();
        assert_eq!(Identity::read(dir).unwrap(), mine);
    }

    #[test]
    fn a_directory_of_another_node_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let mine = Identity { format: FORMAT, cluster_id: "c".into(), node_id: 1, shards: 8 };
        mine.claim(dir.path()).unwrap();
        mine.claim(dir.path()).unwrap();
        let other = Identity { format: FORMAT, cluster_id: "c".into(), node_id: 2, shards: 8 };
        assert!(other.claim(dir.path()).unwrap_err().contains("says node 1"));
    }
}
