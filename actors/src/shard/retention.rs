//! How long a shard keeps idempotency records and changes, and when they need a snapshot.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use tokio::sync::{Semaphore, watch};

use super::Shard;
use crate::ids::LogPosition;

/// Feed pages in memory at which the shard asks for a snapshot.
const MAX_UNSTORED_FEED_BYTES: usize = 32 << 20;

/// Dropped pages and removed trips at which it does, to free their disk space.
const MAX_OBSOLETE_RECORDS: u64 = 2_048;

/// Threads that may read one shard's feed at a time.
const FEED_READERS: usize = 4;

/// Retention settings of one shard. Replicas may differ; the leader's window and cap apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Retention {
    /// Minimum retention of idempotency records, at most a day.
    pub idempotency_window_ms: u64,
    /// The most that one outage adds to a hold.
    pub max_outage_credit_ms: u64,
    /// Age at which changes leave the feed.
    pub feed_ms: u64,
    /// Size at which the oldest do. With 0 the replica only counts changes.
    pub feed_bytes: usize,
}

impl Default for Retention {
    fn default() -> Self {
        Self {
            idempotency_window_ms: 600_000,
            max_outage_credit_ms: 900_000,
            feed_ms: 7 * 24 * 3_600_000,
            feed_bytes: 256 << 20,
        }
    }
}

/// State that the actor shares with its handles.
pub(crate) struct Signals {
    pub(super) wants_snapshot: AtomicBool,
    /// See `closed.rs`.
    pub(super) is_closed: AtomicBool,
    /// Log time less monotonic time; 0 while it is not known.
    pub(super) log_time_origin_ms: AtomicU64,
    pub(super) feed_end: watch::Sender<u64>,
    /// The position up to which every trip includes the log.
    pub(super) position: watch::Sender<LogPosition>,
    pub(super) feed_readers: Semaphore,
    pub(super) stalled: super::stalled::StalledParts,
}

impl Default for Signals {
    fn default() -> Self {
        Self {
            wants_snapshot: AtomicBool::new(false),
            is_closed: AtomicBool::new(false),
            log_time_origin_ms: AtomicU64::new(0),
            feed_end: watch::Sender::new(0),
            position: watch::Sender::default(),
            feed_readers: Semaphore::new(FEED_READERS),
            stalled: Default::default(),
        }
    }
}

impl Shard {
    /// Drops expired pages, and asks for a snapshot if that would free enough memory or disk.
    pub(super) fn enforce_retention(&mut self) {
        // Like archiving, this must not follow clocks that may be wrong.
        let now = self.clock.trusted_now().unwrap_or_default().min(self.progress.applied.at);
        self.changes.trim(now);
        let mut spill = self.directory.spill.lock();
        if !self.directory.is_snapshotting {
            spill.trim();
        }
        let usage = spill.usage();
        let obsolete = usage.obsolete_pages
            + self.changes.feed.pages.obsolete()
            + self.directory.removed.len() as u64;
        // The removed trip may be the damaged one. A start must not need its record.
        let store = self.directory.snapshots();
        let may_end_damage =
            store.is_damaged() && !store.needs_reload() && !self.directory.removed.is_empty();
        let wanted = self.upkeep.eviction.needs_snapshot(&usage)
            || self.changes.feed.pages.memory_bytes() > MAX_UNSTORED_FEED_BYTES
            || self.upkeep.passivation.needs_snapshot()
            || self.upkeep.unused_layouts.needs_snapshot
            || may_end_damage
            || obsolete > MAX_OBSOLETE_RECORDS;
        self.signals.wants_snapshot.store(wanted, Ordering::Relaxed);
    }
}
