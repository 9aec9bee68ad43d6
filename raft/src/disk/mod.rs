//! File system abstraction for storage code.
//!
//! [`RealDisk`] uses the operating system. [`MemDisk`] tracks written and synced data separately,
//! so that a test can cut the power at any operation and inspect what a real disk might have kept.
//!
//! Reads and writes transfer all requested bytes or fail.

mod bad_block;
pub(crate) mod copy;
mod fault;
mod mem;
mod names;
mod pages;
mod real;

pub use bad_block::read_unless_bad;
pub use fault::{Fault, SyncGate};
pub use mem::{MemDisk, PowerCut};
pub use real::RealDisk;

use std::any::Any;
use std::fmt;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The unit of atomic writes. Data sharing a sector with an unsynced write may be torn with it.
pub const SECTOR_BYTES: usize = 512;

/// Buffer alignment required for direct I/O.
pub const PAGE_BYTES: usize = 4 << 10;

/// Chunk size for zero-filling, which bounds its memory use.
const FILL_BYTES: usize = 1 << 20;

/// The file system operations that the WAL needs.
pub trait Disk: fmt::Debug + Send + Sync {
    /// Opens a file that exists, for reading and writing.
    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>>;

    /// Creates or truncates a file. Its name is durable after [`Disk::sync_dir`].
    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>>;

    /// Renames a file within its directory, replacing any target. Durable after [`Disk::sync_dir`].
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file. Durable after [`Disk::sync_dir`].
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// Names of the files in a directory, sorted; names that are not UTF-8 are left out.
    fn list(&self, dir: &Path) -> io::Result<Vec<String>>;

    /// Makes the names in a directory durable.
    fn sync_dir(&self, dir: &Path) -> io::Result<()>;

    /// Durably creates a directory and its parents.
    fn create_dir_all(&self, dir: &Path) -> io::Result<()>;

    /// Locks a file, creating it if needed, or returns `None` if it is already locked. The lock is
    /// released when the guard is dropped or the process exits.
    fn lock(&self, path: &Path) -> io::Result<Option<LockGuard>>;

    /// The free space of the file system that has `dir`, if that can be measured.
    fn available_bytes(&self, dir: &Path) -> Option<u64>;

    /// A monotonic clock, used only to measure disk latency.
    fn monotonic(&self) -> Duration;
}

/// An open file.
pub trait DiskFile: fmt::Debug + Send + Sync {
    /// Fills `buffer` from `offset`, or fails; a file that ends earlier is an `UnexpectedEof`.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;

    /// Writes all of `bytes` at `offset`, durably only after a sync. After an error any part may
    /// have been written. Whole sectors in a page-aligned buffer are fastest, as they allow direct
    /// I/O.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;

    /// Makes data and file growth durable (fdatasync). After an error, the state of unsynced writes
    /// is unknown, even if a retry succeeds.
    fn sync_data(&self) -> io::Result<()>;

    /// Like [`DiskFile::sync_data`], including all metadata (fsync).
    fn sync_all(&self) -> io::Result<()>;

    /// Hints that a synced prefix of this length can be dropped from the page cache.
    fn evict(&self, _bytes: u64) {}

    /// Length in bytes.
    fn size(&self) -> io::Result<u64>;

    /// Truncates the file or extends it sparsely.
    fn set_size(&self, bytes: u64) -> io::Result<()>;

    /// Writes `bytes` zeros from offset 0. Reserving the space is not enough: the first write to a
    /// reserved extent costs a file system journal commit. Syncs each chunk and then calls `pause`,
    /// to leave disk time for other writers.
    fn fill_zero(&self, bytes: u64, pause: &mut dyn FnMut()) -> io::Result<()> {
        let zeros = vec![0_u8; FILL_BYTES + PAGE_BYTES];
        let zeros = &zeros[zeros.as_ptr().align_offset(PAGE_BYTES)..];
        let mut at = 0;
        while at < bytes {
            let piece = (bytes - at).min(FILL_BYTES as u64);
            self.write_at(&zeros[..piece as usize], at)?;
            self.sync_data()?;
            at += piece;
            pause();
        }
        Ok(())
    }
}

/// Makes the next reads of a file come from the device instead of the page cache.
#[doc(hidden)]
pub fn evict_all(file: &dyn DiskFile) -> io::Result<()> {
    file.evict(file.size()?.next_multiple_of(PAGE_BYTES as u64));
    Ok(())
}

/// A lock that is held until this is dropped.
#[derive(Debug)]
pub struct LockGuard {
    _held: Box<dyn Any + Send + Sync>,
}

impl LockGuard {
    /// Wraps whatever releases the lock when it is dropped.
    pub fn new(held: impl Any + Send + Sync) -> Self {
        Self { _held: Box::new(held) }
    }
}
