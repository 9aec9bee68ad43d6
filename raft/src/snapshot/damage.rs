//! The damage state of one shard, which its machine shares with its replica.
//!
//! Every read that fails a checksum marks the shard as damaged. A machine that then cannot apply an
//! entry halts: it discards entries and serves nothing, while its replica keeps the log and votes.
//! The replica repairs the records, and reloads the machine from them and the log.

use std::sync::atomic::{AtomicBool, Ordering};

use super::{ShardSnapshots, SnapshotError};
use crate::damage::DamageFlag;

#[derive(Debug, Default)]
pub(super) struct ShardDamage {
    flag: DamageFlag,
    is_halted: AtomicBool,
    is_reloading: AtomicBool,
}

/// Keeps a machine from serving until it has replayed the log.
pub(crate) struct Reloading<'a>(&'a ShardDamage);

impl Drop for Reloading<'_> {
    fn drop(&mut self) {
        self.0.is_reloading.store(false, Ordering::Release);
    }
}

impl ShardSnapshots {
    /// Whether a record has failed its checksum and has not been repaired yet.
    #[doc(hidden)]
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.damage.flag.is_set()
    }

    /// Notes that the machine's state no longer follows the log.
    #[doc(hidden)]
    pub fn halt(&self) {
        self.damage.is_halted.store(true, Ordering::Release);
    }

    /// Notes that the machine has been restored from a snapshot.
    pub(crate) fn resume(&self) {
        self.damage.is_halted.store(false, Ordering::Release);
    }

    /// Whether the machine must discard entries, and write no snapshot.
    #[doc(hidden)]
    #[must_use]
    pub fn is_halted(&self) -> bool {
        self.damage.is_halted.load(Ordering::Acquire)
    }

    /// Whether the machine lacks entries that its replica has applied, and so must serve nothing.
    #[doc(hidden)]
    #[must_use]
    pub fn is_behind(&self) -> bool {
        self.is_halted() || self.damage.is_reloading.load(Ordering::Acquire)
    }

    /// Halts the machine until its next restore.
    pub(crate) fn begin_reload(&self) -> Reloading<'_> {
        self.damage.is_reloading.store(true, Ordering::Release);
        self.halt();
        Reloading(&self.damage)
    }

    /// The damage to this shard's records.
    pub(crate) fn damage(&self) -> &DamageFlag {
        &self.damage.flag
    }

    /// The damage to sled's files, which all shards share.
    pub(crate) fn index_damage(&self) -> &DamageFlag {
        &self.store.damage
    }

    /// Marks the shard as damaged if `error` proves that.
    pub(super) fn report(&self, error: &SnapshotError) {
        if error.is_damage() {
            self.damage.flag.report(error);
        }
    }
}
