//! Reports what the data directories of stopped nodes hold, and joins it into a new directory.
//!
//! The new directory may lack acknowledged commands. No node starts from it until an unsafe
//! recovery has begun a new history there.

use std::fs;
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use actors::salvage::RECORDS;
pub use actors::salvage::trip_of;
use raft::OpenError;
pub use raft::salvage::{Group, Part, PartKind};
use raft::salvage::{Records, Survey};
use raft::wal::WalError;

use super::unsafe_recovery::{METADATA, RecoveryError};
use crate::data_dir::identity::Identity;
use crate::data_dir::{durable_file, map_file};
use crate::history::record;

/// The file that marks a salvaged directory, and its content once all data is written.
const MARKER: &str = "SALVAGED";
const COMPLETE: &[u8] = b"complete\n";

/// What can be verified in the directories of some nodes of one cluster.
pub struct Salvage {
    /// The groups of the shards.
    pub shards: Survey,
    /// The metadata group.
    pub metadata: Survey,
    /// What a directory should have and lacks.
    pub missing: Vec<String>,
    first: (PathBuf, Identity),
    /// Declared last, so that the stores in it are closed first.
    _scratch: Scratch,
}

impl Salvage {
    /// Reads `dirs`, and changes none of them. No node can start from them until this is dropped.
    ///
    /// # Errors
    /// When a node is running, or a directory is unreadable or belongs to another cluster.
    pub fn survey(dirs: &[PathBuf]) -> Result<Self, RecoveryError> {
        let read = |dir: &PathBuf| Identity::read(dir).map_err(RecoveryError::Directory);
        let identities: Vec<Identity> = dirs.iter().map(read).collect::<Result<_, _>>()?;
        check_one_cluster(dirs, &identities)?;
        let scratch = Scratch::create()?;
        let take = |name: &str, shards, records| {
            let place = |dir: &PathBuf| if name.is_empty() { dir.clone() } else { dir.join(name) };
            let dirs = Vec::from_iter(dirs.iter().map(place));
            match Survey::take(&dirs, shards, &scratch.0.join(name), records) {
                Err(OpenError::Wal(WalError::Locked { .. })) => Err(RecoveryError::Running),
                survey => Ok(survey?),
            }
        };
        let none = || RecoveryError::Invalid("no data directory was given".to_owned());
        let shards = take("", identities.first().ok_or_else(none)?.shards, RECORDS)?;
        let metadata = take(METADATA, 1, Records::INDIVISIBLE)?;
        let first = dirs.iter().cloned().zip(identities).next().ok_or_else(none)?;
        let parts = Vec::from_iter(shards.parts.iter().chain(&metadata.parts));
        let missing = dirs.iter().flat_map(|dir| missing(dir, &parts)).collect();
        Ok(Self { shards, metadata, missing, first, _scratch: scratch })
    }

    /// The cluster that the directories belong to.
    #[must_use]
    pub fn cluster_id(&self) -> &str {
        &self.first.1.cluster_id
    }

    /// The node of the first directory, to which a new one belongs.
    #[must_use]
    pub fn node_id(&self) -> u64 {
        self.first.1.node_id
    }

    /// Writes a new data directory at `to`, which must be missing or empty.
    ///
    /// # Errors
    /// When `to` has files, or a store fails.
    pub fn write(&self, to: &Path) -> Result<(), RecoveryError> {
        let (from, identity) = &self.first;
        private_directory(to).map_err(unusable(to))?;
        if fs::read_dir(to).map_err(unusable(to))?.next().is_some() {
            return Err(RecoveryError::Invalid(format!("{} is not empty", to.display())));
        }
        durable_file::replace(&to.join(MARKER), b"").map_err(unusable(to))?;
        identity.claim(to).map_err(RecoveryError::Invalid)?;
        let history = record::load(from).map_err(RecoveryError::History)?;
        record::save(to, &history).map_err(RecoveryError::History)?;
        if let Some(map) = map_file::load(from) {
            map_file::save(to, &map).map_err(unusable(to))?;
        }
        self.shards.write(to)?;
        if !self.metadata.parts.is_empty() {
            self.metadata.write(&to.join(METADATA))?;
        }
        durable_file::replace(&to.join(MARKER), COMPLETE).map_err(unusable(to))
    }
}

fn missing(dir: &Path, parts: &[&Part]) -> Vec<String> {
    let metadata = dir.join(METADATA);
    let has_metadata = metadata.exists() || map_file::load(dir).is_some();
    let places = [dir].into_iter().chain(has_metadata.then_some(&*metadata));
    let stores = places.flat_map(|place| ["wal", "snapshots"].map(|name| place.join(name)));
    let absent = stores.filter(|path| parts.iter().all(|part| part.path != *path));
    absent.map(|path| format!("{} is missing", path.display())).collect()
}

/// Entries of two clusters, or of two histories, can have the same ids.
fn check_one_cluster(dirs: &[PathBuf], identities: &[Identity]) -> Result<(), RecoveryError> {
    let uid_of = |dir: &PathBuf| map_file::load(dir).map(|it| it.cluster_uid).filter(|&it| it != 0);
    let has_uids = dirs.iter().any(|dir| uid_of(dir).is_some());
    let mut first = None;
    let mut first_uid = None;
    for (n, (dir, identity)) in dirs.iter().zip(identities).enumerate() {
        let history = record::load(dir).map_err(RecoveryError::History)?.id;
        let own = (&identity.cluster_id, identity.shards, history);
        let uid = uid_of(dir);
        let why = if *first.get_or_insert(own) != own
            || uid.is_some_and(|it| *first_uid.get_or_insert(it) != it)
        {
            "belongs to another cluster or history than the directories before it"
        } else if dirs[..n].iter().any(|other| other.canonicalize().ok() == dir.canonicalize().ok())
        {
            "is given twice"
        } else if uid.is_none() && has_uids {
            "has no CLUSTER_MAP that shows its cluster; if it is the same, copy that of another node"
        } else if dir.join(MARKER).exists() {
            "is the result of a salvage; use the original directories"
        } else {
            continue;
        };
        return Err(RecoveryError::Invalid(format!("{} {why}", dir.display())));
    }
    Ok(())
}

/// Whether `dir` is the result of a salvage, and awaits its unsafe recovery.
pub(super) fn is_salvaged(dir: &Path) -> Result<bool, String> {
    let shown = dir.display();
    match fs::read(dir.join(MARKER)) {
        Ok(content) if content == COMPLETE => Ok(true),
        Ok(_) => Err(format!("the salvage into {shown} has not finished; delete it and repeat")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(format!("{shown}: {error}")),
    }
}

/// Fails if no node may start from `dir` yet.
pub(super) fn ensure_recovered(dir: &Path) -> Result<(), String> {
    if !dir.join(MARKER).exists() || !is_salvaged(dir)? {
        return Ok(());
    }
    let dir = dir.display();
    Err(format!("{dir} holds salvaged data; run `seatgrid cluster unsafe-recover` on it first"))
}

/// Lets a node start from `dir`.
pub(super) fn release(dir: &Path) -> Result<(), RecoveryError> {
    let removed = fs::remove_file(dir.join(MARKER)).and_then(|()| fs::File::open(dir)?.sync_all());
    removed.map_err(unusable(dir))
}

/// A temporary directory for the copies of the snapshot stores.
struct Scratch(PathBuf);

impl Scratch {
    fn create() -> Result<Self, RecoveryError> {
        let name = format!("seatgrid-salvage-{:016x}", rand::random::<u64>());
        let path = std::env::temp_dir().join(name);
        private_directory(&path).map_err(unusable(&path))?;
        Ok(Self(path))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // What remains is in the system's directory for temporary files.
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn private_directory(path: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path)
}

fn unusable(path: &Path) -> impl FnOnce(io::Error) -> RecoveryError {
    move |source| OpenError::Directory { path: path.to_owned(), source }.into()
}
