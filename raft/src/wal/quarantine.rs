//! Putting a damaged log aside, so that an empty one takes its place.
//!
//! Whatever the log acknowledged is then forgotten: only who gets it back from others may do it, and must remember that
//! there was something. So the files stay, as `damaged-<n>-<name>`, and say it: see [`is_there`].

use std::path::Path;

use super::error::WalError;
use super::format;
use crate::disk::Disk;

/// What the names of files that were put aside begin with.
const PREFIX: &str = "damaged-";

/// What files begin with whose bytes mean nothing.
const SPARE: &str = "spare-";

/// Whether a damaged log was ever put aside here.
pub(super) fn exists(disk: &dyn Disk, dir: &Path) -> Result<bool, WalError> {
    let names = disk.list(dir).map_err(WalError::io("list", dir))?;
    Ok(names.iter().any(|name| name.starts_with(PREFIX)))
}

/// Gives every file of the log another name. Bytes are not touched. Who is cut off in the midst finds a damaged log again,
/// or none.
pub(super) fn move_files(disk: &dyn Disk, dir: &Path) -> Result<(), WalError> {
    let names = disk.list(dir).map_err(WalError::io("list", dir))?;
    // An empty log begins with segment 1 again, and a spare file may have been segment 1 before: its old batches would
    // be taken for new ones.
    for name in names.iter().filter(|name| name.starts_with(SPARE)) {
        let path = dir.join(name);
        disk.remove(&path).map_err(WalError::io("remove", &path))?;
    }
    disk.sync_dir(dir).map_err(WalError::io("flush", dir))?;
    let number = (1_u32..)
        .find(|n| !names.iter().any(|name| name.starts_with(&format!("{PREFIX}{n}-"))))
        .unwrap_or(u32::MAX);
    let put = |name: &str| {
        let path = dir.join(name);
        let quarantine = dir.join(format!("{PREFIX}{number}-{name}"));
        disk.rename(&path, &quarantine).map_err(WalError::io("rename", &path))
    };
    names.iter().filter(|name| name.starts_with("seg-")).try_for_each(|name| put(name))?;
    disk.sync_dir(dir).map_err(WalError::io("flush", dir))?;
    // Last: without it, a log that has no segments is a new one.
    if names.iter().any(|name| dir.join(name) == format::path(dir)) {
        put("FORMAT")?;
    }
    disk.sync_dir(dir).map_err(WalError::io("flush", dir))
}
