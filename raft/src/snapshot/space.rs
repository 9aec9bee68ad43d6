//! Checks that a copy of stored data fits on the disk, before any of it is written.
//!
//! A failed write stops the node. A refused copy only waits, and the replica reports what it lacks.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::{ShardSnapshots, SnapshotStore};

/// What a record takes in sled: its key, and its head or short value.
const INDEX_BYTES_PER_RECORD: u64 = 256;

/// How long an intact replica reports a refused snapshot. A leader that still needs to send one
/// tries again sooner.
const REFUSAL_TIME: Duration = Duration::from_secs(60);

/// The disk space of one store.
#[derive(Debug, Default)]
pub(super) struct Space {
    reserve_bytes: AtomicU64,
    /// The size of the copies that are being written.
    claimed_bytes: Mutex<u64>,
}

/// What a copy must leave of the node's disk reserve.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Reserve {
    /// All of it. For the rebuild of a shard, whose replica stores the log and votes meanwhile.
    Whole,
    /// As much as the copy takes. For small pieces, and for a snapshot that the group waits for.
    Partial,
}

/// Keeps other copies from counting on the same space.
#[derive(Debug)]
pub(crate) struct Claim {
    space: Arc<Space>,
    bytes: u64,
}

impl Drop for Claim {
    fn drop(&mut self) {
        *self.space.claimed_bytes.lock() -= self.bytes;
    }
}

/// A copy that did not fit.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("a copy of {} MiB needs {} MiB more free disk space", mib(.bytes), mib(.missing_bytes))]
pub(super) struct Shortage {
    bytes: u64,
    missing_bytes: u64,
    at: Instant,
}

fn mib(bytes: &u64) -> u64 {
    bytes.div_ceil(1 << 20)
}

impl From<Shortage> for io::Error {
    fn from(shortage: Shortage) -> Self {
        Self::new(io::ErrorKind::StorageFull, shortage)
    }
}

impl SnapshotStore {
    pub(super) fn claim(&self, bytes: u64, reserve: Reserve) -> Result<Claim, Shortage> {
        let reserve_bytes = self.space.reserve_bytes.load(Ordering::Relaxed);
        let kept_bytes = match reserve {
            Reserve::Whole => reserve_bytes,
            Reserve::Partial => reserve_bytes.min(bytes),
        };
        let available = self.disk.available_bytes(&self.path).unwrap_or(u64::MAX);
        let mut claimed = self.space.claimed_bytes.lock();
        let needed = claimed.saturating_add(bytes).saturating_add(kept_bytes);
        if needed > available {
            return Err(Shortage { bytes, missing_bytes: needed - available, at: Instant::now() });
        }
        // Where the space cannot be measured, a peer's size has not been checked.
        let bytes = bytes.min(u64::MAX - *claimed);
        *claimed += bytes;
        Ok(Claim { space: Arc::clone(&self.space), bytes })
    }
}

impl ShardSnapshots {
    /// Sets the free space that the node keeps for its log. It applies to all shards of the store.
    pub(crate) fn set_disk_reserve(&self, bytes: u64) {
        self.store.space.reserve_bytes.store(bytes, Ordering::Relaxed);
    }

    /// About how much space a copy of the shard needs, with the changes of a second generation.
    pub(crate) fn copy_bytes(&self) -> u64 {
        let keys = self.newest.lock().as_ref().and_then(|it| it.digest.keys).unwrap_or(0);
        self.records.long().needed() + keys * INDEX_BYTES_PER_RECORD
    }

    /// Fails with [`io::ErrorKind::StorageFull`] unless `bytes` fit.
    pub(crate) fn claim_space(&self, bytes: u64, reserve: Reserve) -> io::Result<Claim> {
        let claim = self.store.claim(bytes, reserve);
        *self.damage.shortage.lock() = claim.as_ref().err().copied();
        Ok(claim?)
    }

    /// The space that the last copy lacked, if the shard still needs that copy.
    pub(crate) fn missing_disk_bytes(&self) -> u64 {
        let Some(shortage) = *self.damage.shortage.lock() else { return 0 };
        let is_repairing = self.is_damaged() || self.needs_reload();
        if is_repairing || shortage.at.elapsed() < REFUSAL_TIME {
            return shortage.missing_bytes;
        }
        0
    }

    /// Notes that the shard needs no copy any more.
    pub(crate) fn forget_shortage(&self) {
        *self.damage.shortage.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::MemDisk;
    use crate::snapshot::{MemSnapshots, tests};

    #[tokio::test(start_paused = true)]
    async fn a_copy_needs_room_for_itself_the_reserve_and_the_other_copies() {
        let disk = MemDisk::new();
        let store = tests::store(&MemSnapshots::new(), &disk);
        let [one, two] = [1, 2].map(|shard| store.shard(shard, |_| true).unwrap());
        disk.set_capacity(Some(1_000));
        one.set_disk_reserve(600);
        let missing = |bytes, reserve| {
            drop(two.claim_space(bytes, reserve));
            two.missing_disk_bytes()
        };
        assert_eq!([400, 401].map(|bytes| missing(bytes, Reserve::Whole)), [0, 1]);
        assert_eq!([500, 501, 700].map(|bytes| missing(bytes, Reserve::Partial)), [0, 2, 300]);

        let running = one.claim_space(300, Reserve::Whole).unwrap();
        assert_eq!(missing(400, Reserve::Whole), 300);
        tokio::time::sleep(REFUSAL_TIME).await;
        assert_eq!(two.missing_disk_bytes(), 0, "an intact shard has caught up otherwise");
        drop(running);
        assert_eq!(missing(400, Reserve::Whole), 0);
    }
}
