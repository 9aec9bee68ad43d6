//! Keeps a copy of the log and the snapshots while replicas are rebuilt from their peers.
//!
//! A replica that cannot be restored must start empty, before it knows whether any peer has its
//! data. So the node first copies both stores to `retained-N`. That directory has a file for each
//! such group, and is deleted when the last of them has caught up or has been removed.
//!
//! That file says which entries the group's log had. A crash can leave it behind, and it must not
//! make a later rebuild discard a newer log without a copy.

use std::path::{Path, PathBuf};
use std::{fs, io};

use tracing::{info, warn};

use crate::disk::copy::{copy_path, named, remove_path};
use crate::log::store::LogStore;
use crate::wal::{GroupId, Wal, scan};

const PREFIX: &str = "retained-";

/// A copy that is still being made. The originals are unchanged until it is complete.
const PARTIAL: &str = "retaining";

/// Name prefix of the file for a group that still needs the copy.
const NEEDED_BY: &str = "needed-by-";

/// Copies the stores in `dir`, unless earlier copies cover all `groups`. Nothing may write to them.
pub(super) fn keep(dir: &Path, wal: &Wal, groups: &[GroupId]) -> io::Result<()> {
    let earlier = directories(dir)?;
    let mut logs = Vec::new();
    for &group in groups {
        logs.push((group, describe_log(wal, group)?));
    }
    let is_covered = |(group, log): &(GroupId, String)| {
        let mut markers = earlier.iter().map(|copy| fs::read_to_string(marker(copy, *group)));
        markers.any(|copied| copied.is_ok_and(|copied| copied == *log))
    };
    if logs.iter().all(is_covered) {
        return Ok(());
    }
    let partial = dir.join(PARTIAL);
    remove_path(&partial)?;
    // An incomplete copy must not use up the last free space.
    copy_stores(dir, &partial, &logs).inspect_err(|_| drop(remove_path(&partial)))?;
    let mut names = (1_u32..).map(|number| dir.join(format!("{PREFIX}{number}")));
    let copy = names.find(|name| !earlier.contains(name)).expect("there are enough numbers");
    fs::rename(&partial, &copy)?;
    warn!(path = %copy.display(), "keeping a copy of the data until the rebuild is complete");
    sync(dir)
}

/// Identifies the entries of a group's log.
fn describe_log(wal: &Wal, group: GroupId) -> io::Result<String> {
    let first = wal.first_last(group).map_or(0, |(first, _)| first);
    let last = LogStore::new(wal.clone(), group).last_log_id()?;
    let (term, index) = last.map_or((0, 0), |id| (id.leader_id.term, id.index));
    Ok(format!("entries {first} to {index}, term {term}\n"))
}

fn copy_stores(dir: &Path, to: &Path, logs: &[(GroupId, String)]) -> io::Result<()> {
    let wal = to.join("wal");
    fs::create_dir_all(&wal)?;
    for log in scan::logs(&dir.join("wal"))?.iter().filter(|log| !log.is_quarantined) {
        log.paths()
            .try_for_each(|it| copy_file(it, &wal.join(it.file_name().unwrap_or_default())))?;
    }
    sync(&wal)?;
    copy_store(&dir.join("snapshots"), &to.join("snapshots"))?;
    for (group, log) in logs {
        fs::write(marker(to, *group), log)?;
        sync(&marker(to, *group))?;
    }
    sync(to)
}

/// Like [`release`]. A copy that remains only takes space.
pub(super) fn release_or_warn(dir: &Path, group: GroupId) {
    if let Err(error) = release(dir, group) {
        warn!(shard = group, %error, "cannot delete the copy from before the rebuild");
    }
}

/// Notes that the peers have all data of `group`, and deletes the copies that no group needs.
pub(crate) fn release(dir: &Path, group: GroupId) -> io::Result<()> {
    for copy in directories(dir)?.iter().filter(|copy| marker(copy, group).exists()) {
        fs::remove_file(marker(copy, group))?;
        if named(copy, NEEDED_BY)?.is_empty() {
            remove_path(copy)?;
            info!(path = %copy.display(), "deleted the copy of the data from before the rebuild");
        }
    }
    Ok(())
}

/// The copies in `dir`.
pub(crate) fn directories(dir: &Path) -> io::Result<Vec<PathBuf>> {
    named(dir, PREFIX)
}

/// Copies a snapshot store durably. The copy shares the files of long values with the original:
/// they take most of the space, and a store never changes those of an earlier process.
fn copy_store(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    let is_shared = from.parent().is_some_and(|parent| parent.ends_with("long"));
    for path in named(from, "")? {
        let target = to.join(path.file_name().unwrap_or_default());
        if fs::metadata(&path)?.is_dir() {
            copy_store(&path, &target)?;
        } else if !is_shared || fs::hard_link(&path, &target).is_err() {
            copy_file(&path, &target)?;
        }
    }
    sync(to)
}

fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    copy_path(from, to)?;
    sync(to)
}

fn sync(path: &Path) -> io::Result<()> {
    fs::File::open(path)?.sync_all()
}

fn marker(copy: &Path, group: GroupId) -> PathBuf {
    copy.join(format!("{NEEDED_BY}{group}"))
}
