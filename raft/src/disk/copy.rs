//! Lists, copies and removes real files and directories.

use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::bad_block::is_eio;
use super::{PAGE_BYTES, RealDisk, read_unless_bad};

/// The entries of `dir` whose names begin with `prefix`, sorted. None if `dir` does not exist.
pub(crate) fn named(dir: &Path, prefix: &str) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    let entries = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(found),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with(prefix) {
            found.push(entry.path());
        }
    }
    found.sort_unstable();
    Ok(found)
}

/// Copies a file or a directory. The copy is writable and not synced. It has zeros where the
/// original has bad blocks, so its readers find ordinary damage. Returns the number of those
/// blocks.
pub(crate) fn copy_path(from: &Path, to: &Path) -> io::Result<u64> {
    if !fs::metadata(from)?.is_dir() {
        return match io::copy(&mut fs::File::open(from)?, &mut fs::File::create(to)?) {
            Err(error) if is_eio(&error) => copy_by_block(from, to),
            copied => copied.map(|_| 0),
        };
    }
    fs::create_dir_all(to)?;
    let copy = |path: &PathBuf| copy_path(path, &to.join(path.file_name().unwrap_or_default()));
    named(from, "")?.iter().map(copy).sum()
}

fn copy_by_block(from: &Path, to: &Path) -> io::Result<u64> {
    let source = fs::File::open(from)?;
    let mut target = fs::File::create(to)?;
    // The source may be a directory that must not change.
    let probed = to.parent().unwrap_or(Path::new("."));
    let size = source.metadata()?.len();
    let mut bad_blocks = 0;
    for at in (0..size).step_by(PAGE_BYTES) {
        let mut block = vec![0; (size - at).min(PAGE_BYTES as u64) as usize];
        let read = || source.read_exact_at(&mut block, at);
        if read_unless_bad(&RealDisk::new(), probed, read)?.is_none() {
            block.fill(0);
            bad_blocks += 1;
        }
        target.write_all(&block)?;
    }
    Ok(bad_blocks)
}

/// The size of a file, or of all files below a directory.
pub(crate) fn size_of_path(path: &Path) -> io::Result<u64> {
    let metadata = fs::metadata(path)?;
    if !metadata.is_dir() {
        return Ok(metadata.len());
    }
    named(path, "")?.iter().map(|entry| size_of_path(entry)).sum()
}

/// Removes a file or a directory, if it exists.
pub(crate) fn remove_path(path: &Path) -> io::Result<()> {
    match if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) } {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
