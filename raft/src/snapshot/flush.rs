//! Makes sled's flush call fdatasync.
//!
//! sled 0.34 ends each write with `sync_file_range` and reuses file space once its contents have
//! been rewritten elsewhere. That call flushes neither the drive cache nor file metadata, so a
//! power cut can lose both copies, and with them long-synced snapshots or the whole store (sled
//! issues 1351 and 1452).
//!
//! This module overrides the symbol at link time. Nothing else in a node calls it.

use std::ffi::{c_int, c_uint};

#[expect(unsafe_code, reason = "overrides a libc symbol")]
mod c {
    use super::{c_int, c_uint};

    unsafe extern "C" {
        safe fn fdatasync(file: c_int) -> c_int;
    }

    /// Replaces the libc function and syncs the whole file.
    #[unsafe(no_mangle)]
    extern "C" fn sync_file_range(file: c_int, _from: i64, _bytes: i64, _how: c_uint) -> c_int {
        #[cfg(test)]
        super::CALLS.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        fdatasync(file)
    }
}

#[cfg(test)]
static CALLS: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::super::SnapshotStore;
    use super::CALLS;

    #[test]
    fn sled_calls_the_override() {
        let dir = tempfile::tempdir().unwrap();
        let (store, _) = SnapshotStore::open(dir.path()).unwrap();
        let before = CALLS.load(Ordering::Relaxed);
        store.shard(1, |_| true).unwrap().sync().unwrap();
        assert!(CALLS.load(Ordering::Relaxed) > before);
    }
}
