//! Carries the key-value space through a backup. A restored cluster gets its own map and cookie.

use std::path::{Path, PathBuf};
use std::{fs, io};

use bytes::Bytes;
use prost::Message as _;

use super::{Command, Metadata, ProposeError, Transaction, group};
use crate::data_dir::durable_file;

/// Keys that record which parts of a seed are loaded, since every restored node has the seed.
const LOADED_PREFIX: &str = "seed/";

/// Has that prefix, so that an export never has the index of an earlier history.
const INDEX_KEY: &str = "seed/index";

/// The origin of a cluster that is restored from the export. Each export writes it anew.
const ORIGIN_KEY: &str = "seed/origin";

/// Size at which a part ends.
const PART_BYTES: usize = 128 << 10;

fn path(data_dir: &Path) -> PathBuf {
    data_dir.join(group::DIRECTORY).join("SEED")
}

/// Whether the metadata of a restored backup has yet to be written to the group.
pub(crate) fn has_seed(data_dir: &Path) -> bool {
    path(data_dir).exists()
}

/// The log index at which metadata was exported; 0 if its release does not say. Within one history,
/// it orders exports whatever the clocks showed.
#[must_use]
pub fn metadata_index(exported: &[u8]) -> u64 {
    exported_number(exported, INDEX_KEY)
}

/// The origin of a cluster that is restored from this export; 0 if its release does not say.
pub(crate) fn exported_origin(exported: &[u8]) -> u64 {
    exported_number(exported, ORIGIN_KEY)
}

fn exported_number(exported: &[u8], key: &str) -> u64 {
    exported_value(exported, key).and_then(|it| u64::decode(it).ok()).unwrap_or(0)
}

/// The value of one key in exported metadata.
pub(crate) fn exported_value(exported: &[u8], key: &str) -> Option<Bytes> {
    let writes = Transaction::decode(exported).unwrap_or_default().writes;
    writes.into_iter().find(|it| it.key == key).and_then(|it| it.value)
}

/// Stores exported metadata in the data directory of a cluster that has not started yet.
///
/// # Errors
/// If `exported` is malformed or cannot be written.
pub fn seed_metadata(data_dir: &Path, exported: &[u8]) -> io::Result<()> {
    Transaction::decode(exported)?;
    fs::create_dir_all(data_dir.join(group::DIRECTORY))?;
    durable_file::replace(&path(data_dir), exported)
}

impl Metadata {
    /// The key-value space, for [`seed_metadata`].
    pub(crate) fn export(&self) -> Bytes {
        let state = self.state();
        let values = state.scan("").filter(|(key, _)| !key.starts_with(LOADED_PREFIX));
        let all = values.fold(Transaction::default(), |all, (key, it)| all.put(key, it.clone()));
        // All restores of a cluster share one origin, also restores of restores.
        let origin_uid = match self.directory.history.own().origin_uid {
            0 => self.directory.map().cluster_uid,
            inherited => inherited,
        };
        let all = all.put(ORIGIN_KEY, origin_uid.encode_to_vec().into());
        all.put(INDEX_KEY, state.index.encode_to_vec().into()).encode_to_vec().into()
    }

    /// Writes the seed of a restored data directory to the group, and deletes it.
    pub(super) async fn load_seed(&self, data_dir: &Path) -> io::Result<()> {
        let exported = match fs::read(path(data_dir)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            read => read?,
        };
        let mut writes = Transaction::decode(&exported[..])?.writes.into_iter().peekable();
        for number in 0_u32.. {
            if writes.peek().is_none() {
                break;
            }
            let marker = format!("{LOADED_PREFIX}{number}");
            let mut part = Transaction::default().expect(&marker, None).put(&marker, Bytes::new());
            let mut bytes = 0;
            while let Some(write) = writes.next_if(|_| bytes < PART_BYTES) {
                bytes += write.encoded_len();
                part.writes.push(write);
            }
            match self.propose(Command::Transact(part)).await {
                Ok(_) | Err(ProposeError::Conflict) => {}
                Err(error) => return Err(io::Error::other(error)),
            }
        }
        fs::remove_file(path(data_dir))
    }
}
