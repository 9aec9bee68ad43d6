//! The disk of the operating system.

use super::{Disk, DiskFile, LockGuard, PAGE_BYTES, SECTOR_BYTES};
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

/// Files through `std::fs`.
#[derive(Debug, Clone)]
pub struct RealDisk {
    /// The moment that [`Disk::monotonic`] counts from.
    since: Instant,
}

impl RealDisk {
    /// The disk of this machine.
    pub fn new() -> Self {
        Self { since: Instant::now() }
    }
}

impl Default for RealDisk {
    fn default() -> Self {
        Self::new()
    }
}

impl Disk for RealDisk {
    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let file = OpenOptions::new().read(true).write(true).open(path)?;
        Ok(Arc::new(RealFile::new(file)))
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>> {
        let file =
            OpenOptions::new().read(true).write(true).create(true).truncate(true).open(path)?;
        Ok(Arc::new(RealFile::new(file)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(dir)? {
            if let Ok(name) = entry?.file_name().into_string() {
                names.push(name);
            }
        }
        names.sort_unstable();
        Ok(names)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        File::open(dir)?.sync_all()
    }

    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        if dir.is_dir() {
            return Ok(());
        }
        let parent = match dir.parent() {
            Some(parent) if !parent.as_os_str().is_empty() => parent,
            _ => Path::new("."),
        };
        self.create_dir_all(parent)?;
        match fs::create_dir(dir) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            other => other?,
        }
        self.sync_dir(parent)
    }

    fn lock(&self, path: &Path) -> io::Result<Option<LockGuard>> {
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(path)?;
        match file.try_lock() {
            Ok(()) => Ok(Some(LockGuard::new(file))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    #[cfg(target_os = "linux")]
    fn available_bytes(&self, dir: &Path) -> Option<u64> {
        // Some file systems report no size.
        let stats = rustix::fs::statvfs(dir).ok().filter(|stats| stats.f_blocks > 0)?;
        Some(stats.f_bavail.saturating_mul(stats.f_frsize))
    }

    #[cfg(not(target_os = "linux"))]
    fn available_bytes(&self, _dir: &Path) -> Option<u64> {
        None
    }

    fn monotonic(&self) -> Duration {
        self.since.elapsed()
    }
}

#[derive(Debug)]
struct RealFile {
    file: File,
    /// The same file opened with `O_DIRECT`, where supported.
    direct: OnceLock<Option<File>>,
    /// Set when a direct write is rejected because the device has larger sectors.
    refused: AtomicBool,
}

impl RealFile {
    fn new(file: File) -> Self {
        Self { file, direct: OnceLock::new(), refused: AtomicBool::new(false) }
    }

    /// The direct I/O handle, if this write is suitably aligned.
    ///
    /// The page cache would cost a copy and often a fresh page per 4 KiB, for a log that is written
    /// once and rarely read.
    fn direct(&self, bytes: &[u8], offset: u64) -> Option<&File> {
        let is_whole = bytes.as_ptr().addr().is_multiple_of(PAGE_BYTES)
            && bytes.len().is_multiple_of(SECTOR_BYTES)
            && offset.is_multiple_of(SECTOR_BYTES as u64);
        if !is_whole || self.refused.load(Ordering::Relaxed) {
            return None;
        }
        self.direct.get_or_init(|| reopen_direct(&self.file)).as_ref()
    }
}

/// Reopens the file with `O_DIRECT`, even if it has been renamed.
#[cfg(target_os = "linux")]
fn reopen_direct(file: &File) -> Option<File> {
    use std::os::fd::AsRawFd as _;
    use std::os::unix::fs::OpenOptionsExt as _;
    let flags = rustix::fs::OFlags::DIRECT.bits().cast_signed();
    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    OpenOptions::new().write(true).custom_flags(flags).open(path).ok()
}

#[cfg(not(target_os = "linux"))]
fn reopen_direct(_: &File) -> Option<File> {
    None
}

impl DiskFile for RealFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_exact_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        if let Some(direct) = self.direct(bytes, offset) {
            match direct.write_all_at(bytes, offset) {
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
                    self.refused.store(true, Ordering::Relaxed);
                }
                result => return result,
            }
        }
        self.file.write_all_at(bytes, offset)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        self.file.sync_all()
    }

    #[cfg(target_os = "linux")]
    fn evict(&self, bytes: u64) {
        // Keep the last partial page, or the next write would have to read it back.
        if let whole @ Some(_) = std::num::NonZeroU64::new(bytes - bytes % PAGE_BYTES as u64) {
            // Only a hint, so failure is harmless.
            let _ = rustix::fs::fadvise(&self.file, 0, whole, rustix::fs::Advice::DontNeed);
        }
    }

    fn size(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn set_size(&self, bytes: u64) -> io::Result<()> {
        self.file.set_len(bytes)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    /// Places `bytes` at offset `behind` from a page boundary.
    fn placed(behind: usize, bytes: &[u8]) -> (Vec<u8>, usize) {
        let mut buffer = vec![0; 2 * PAGE_BYTES + behind + bytes.len()];
        let from = buffer.as_ptr().align_offset(PAGE_BYTES) + behind;
        buffer[from..from + bytes.len()].copy_from_slice(bytes);
        (buffer, from)
    }

    /// Reads see the latest data when direct and buffered writes are mixed.
    #[test]
    fn direct_and_buffered_writes_can_alternate() {
        let folder = tempfile::tempdir().unwrap();
        let mut how = OpenOptions::new();
        let how = how.read(true).write(true).create_new(true);
        let file = RealFile::new(how.open(folder.path().join("file")).unwrap());
        let (buffer, from) = placed(7, &[1; SECTOR_BYTES]);
        file.write_at(&buffer[from..from + SECTOR_BYTES], 0).unwrap();
        assert!(file.direct.get().is_none(), "the disk cannot take it from there");
        file.fill_zero(8 * PAGE_BYTES as u64, &mut || ()).unwrap();
        assert!(file.direct.get().is_some(), "whole sectors are to go past the cache");
        let mut expected = vec![0; 8 * PAGE_BYTES];
        let writes =
            [(0, 512, 1_024), (0, 1_024, 4_096), (7, 1_536, 512), (0, 1_000, 700), (0, 0, 24_576)];
        for (number, (behind, at, length)) in (1..).zip(writes.into_iter().cycle().take(25)) {
            let bytes = vec![number; length];
            let (buffer, from) = placed(behind, &bytes);
            file.write_at(&buffer[from..from + length], at as u64).unwrap();
            expected[at..at + length].copy_from_slice(&bytes);
            let mut read = vec![0; expected.len()];
            file.read_at(&mut read, 0).unwrap();
            assert!(read == expected, "write {number}");
        }
        file.sync_data().unwrap();
    }
}
