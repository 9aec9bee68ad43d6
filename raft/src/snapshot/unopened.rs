//! A copy of sled's files, from before sled opens them.
//!
//! sled 0.34 takes a failed read during its recovery for the end of its log. It reports no error,
//! and overwrites the rest. The copy lets a later attempt start from the same files. It lacks the
//! long values, which sled does not touch.
//!
//! The copy is not synced, because it is used only if the store itself has failed. Its removal is
//! durable before the next generation is, because that syncs the same directory.

use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::disk::copy::{copy_path, named, remove_path, size_of_path};
use crate::disk::{Disk as _, RealDisk, evict_all};

const COPY: &str = "unopened";
const PARTIAL: &str = "unopened.partial";

/// Makes the copy, unless a start that has failed left one. Returns `false` for a new store.
pub(super) fn save(store: &Path) -> io::Result<bool> {
    let copy = store.join(COPY);
    let partial = store.join(PARTIAL);
    if copy.try_exists()? {
        return Ok(true);
    }
    if !store.join("db").try_exists()? {
        // sled writes its settings first, and would refuse those of an interrupted creation.
        remove_path(&store.join("conf"))?;
        return Ok(false);
    }
    remove_path(&partial)?;
    fs::create_dir(&partial)?;
    // An incomplete copy must not use up the last free space.
    let bad_blocks = copy_files(store, &partial).inspect_err(|_| drop(remove_path(&partial)))?;
    if bad_blocks > 0 {
        // sled then meets ordinary damage, or none if it does not need those blocks.
        sync_scratch(store)?;
        switch_to_scratch(store)?;
        return save(store);
    }
    fs::rename(partial, copy).map(|()| true)
}

/// Replaces sled's files with the copy, if there is one.
pub(super) fn restore(store: &Path) -> io::Result<()> {
    let copy = store.join(COPY);
    if !copy.try_exists()? {
        return Ok(());
    }
    sled_files(store)?.iter().try_for_each(|path| remove_path(path))?;
    copy_files(&copy, store).map(drop)
}

/// Removes the copy. Restored files become durable first.
pub(crate) fn discard(store: &Path, was_restored: bool) -> io::Result<()> {
    if was_restored {
        sync_files(store)?;
    }
    let copy = store.join(COPY);
    let partial = store.join(PARTIAL);
    if copy.try_exists()? {
        // A part of the copy must never pass for all of it.
        remove_path(&partial)?;
        fs::rename(copy, &partial)?;
    }
    remove_path(&partial)
}

/// An empty directory for sled's files, which the next start deletes.
pub(super) fn empty_scratch(store: &Path) -> io::Result<PathBuf> {
    remove_scratch(store)?;
    let scratch = store.join(PARTIAL);
    fs::create_dir(&scratch)?;
    Ok(scratch)
}

pub(super) fn remove_scratch(store: &Path) -> io::Result<()> {
    remove_path(&store.join(PARTIAL))
}

/// The size of sled's files.
pub(super) fn size(store: &Path) -> io::Result<u64> {
    sled_files(store)?.iter().map(|path| size_of_path(path)).sum()
}

/// Copies sled's files as the device has them. Returns the directory of the copy, or `None` if they
/// have a bad block.
pub(super) fn copy_to_scratch(store: &Path) -> io::Result<Option<PathBuf>> {
    for path in with_blobs(store)?.iter().filter(|path| path.is_file()) {
        evict_all(&*RealDisk::new().open(path)?)?;
    }
    let scratch = empty_scratch(store)?;
    let bad_blocks = copy_files(store, &scratch)?;
    Ok((bad_blocks == 0).then_some(scratch))
}

pub(super) fn sync_scratch(store: &Path) -> io::Result<()> {
    sync_files(&store.join(PARTIAL))
}

/// Replaces sled's files with the synced ones in the scratch directory. Those first become the
/// copy, so that a start after a crash falls back on them.
pub(super) fn switch_to_scratch(store: &Path) -> io::Result<()> {
    fs::rename(store.join(PARTIAL), store.join(COPY))?;
    fs::File::open(store)?.sync_all()?;
    restore(store)?;
    discard(store, true)
}

fn sync_files(dir: &Path) -> io::Result<()> {
    for path in with_blobs(dir)? {
        fs::File::open(path)?.sync_all()?;
    }
    fs::File::open(dir)?.sync_all()
}

fn with_blobs(dir: &Path) -> io::Result<Vec<PathBuf>> {
    Ok([sled_files(dir)?, named(&dir.join("blobs"), "")?].concat())
}

fn sled_files(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut all = named(dir, "")?;
    all.retain(|path| ["long", COPY, PARTIAL].iter().all(|name| !path.ends_with(name)));
    Ok(all)
}

/// Returns the number of bad blocks.
fn copy_files(from: &Path, to: &Path) -> io::Result<u64> {
    let copy = |path: &PathBuf| copy_path(path, &to.join(path.file_name().unwrap_or_default()));
    sled_files(from)?.iter().map(copy).sum()
}
