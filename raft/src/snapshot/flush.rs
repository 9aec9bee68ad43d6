//! Makes sled's flush one.
//!
//! sled 0.34 ends every write to its file by `sync_file_range`, and uses a place in the file again once what was there
//! has been written elsewhere. But that call flushes neither the drive's cache nor what the file system knows about the
//! file (its manual says so): after a power cut both places can be gone, and with them snapshots that had been
//! synced long before, or the whole store. (sled's issues 1351 and 1452.)
//!
//! So the call that sled finds is this one. Nothing else in a node asks for it.

use std::ffi::{c_int, c_uint};

#[expect(unsafe_code, reason = "a function of the C library that is called through its name")]
mod c {
    use super::{c_int, c_uint};

    unsafe extern "C" {
        safe fn fdatasync(file: c_int) -> c_int;
    }

    /// In place of the C library's, with its arguments and result: flushes the whole file.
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
