//! The damage state of one shard, which its machine shares with its replica.
//!
//! Every read that fails a checksum marks the shard as damaged. A machine that needs the record for
//! one command skips that command and goes on. If it cannot go on, it halts: it discards entries
//! and serves nothing. Either way it writes no snapshot, while its replica keeps the log and votes.
//! The replica repairs the records, and reloads the machine from them and the log.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;

use super::space::Shortage;
use super::{ShardSnapshots, SnapshotError};
use crate::damage::DamageFlag;

#[derive(Debug, Default)]
pub(super) struct ShardDamage {
    flag: DamageFlag,
    is_halted: AtomicBool,
    has_skipped: AtomicBool,
    is_reloading: AtomicBool,
    lacks_pieces: AtomicBool,
    wants_retry: AtomicBool,
    /// Set if the last copy did not fit on the disk.
    pub(super) shortage: Mutex<Option<Shortage>>,
    /// The number of the last damage that an attempt has failed to repair, counted from 1.
    unrepaired: AtomicU64,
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

    /// Notes that the machine goes on without a part of its state.
    #[doc(hidden)]
    pub fn skip(&self) {
        self.damage.has_skipped.store(true, Ordering::Release);
    }

    /// Notes that what the machine has skipped no longer matters.
    #[doc(hidden)]
    pub fn end_skipping(&self) {
        self.damage.has_skipped.store(false, Ordering::Release);
    }

    /// Whether the machine's state is not that of any log index, so that it must write no snapshot.
    #[doc(hidden)]
    #[must_use]
    pub fn needs_reload(&self) -> bool {
        self.is_halted() || self.damage.has_skipped.load(Ordering::Acquire)
    }

    /// Notes that an attempt has not repaired the present damage.
    #[doc(hidden)]
    pub fn note_failed_repair(&self) {
        self.damage.unrepaired.store(self.damage.flag.counts().found, Ordering::Release);
    }

    /// Notes that the machine no longer needs a damaged record, so that the repair need not wait.
    #[doc(hidden)]
    pub fn retry_repair(&self) {
        self.damage.wants_retry.store(true, Ordering::Release);
    }

    /// True once after [`ShardSnapshots::retry_repair`].
    pub(crate) fn take_retry(&self) -> bool {
        self.damage.wants_retry.swap(false, Ordering::AcqRel)
    }

    /// Whether the shard is damaged, and a repair has already found no intact copy.
    #[doc(hidden)]
    #[must_use]
    pub fn is_beyond_repair(&self) -> bool {
        self.is_damaged()
            && self.damage.unrepaired.load(Ordering::Acquire) == self.damage.flag.counts().found
    }

    /// Notes that the machine has been restored from a snapshot.
    pub(crate) fn resume(&self) {
        self.end_skipping();
        self.damage.is_halted.store(false, Ordering::Release);
    }

    /// Whether the machine must discard entries.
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

    /// Notes whether the machine has left out data that a peer may still have. That is not damage:
    /// the records verify. The replica calls [`crate::Machine::repair`] for as long as it lasts.
    #[doc(hidden)]
    pub fn set_lacks_pieces(&self, lacks: bool) {
        self.damage.lacks_pieces.store(lacks, Ordering::Release);
    }

    pub(crate) fn lacks_pieces(&self) -> bool {
        self.damage.lacks_pieces.load(Ordering::Acquire)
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
