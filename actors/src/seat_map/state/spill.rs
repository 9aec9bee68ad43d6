//! Idempotency entries that have left memory but are still within their window.

use std::fmt::Debug;
use std::sync::Arc;

use mutants::{Mutant, hook, planted};
use proto::ids::{CommandId, LogPosition, Timestamp};
use xxhash_rust::xxh3::xxh3_64;

use super::idempotency::Entry;
use super::map::SeatMap;
use super::registry::Stored;
use crate::seat_map::encoding::finished::{self, Finished};
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::{HoldState, gate};

/// Storage for spilled entries. A key is a number that identifies the trip, and a command id.
///
/// During log replay the store can be ahead of the trip. Each trip therefore numbers its entries
/// and sees only those that it has already spilled.
pub trait SpillStore: Debug + Send + Sync {
    /// Stores an entry that is valid before `until`.
    fn put(&self, key: (u64, CommandId), sequence: u64, until: Timestamp, entry: &[u8]);

    /// The entry with the highest `sequence` below `below`, if it is valid at `now`. A store that
    /// cannot be read must unwind instead of returning `None`.
    fn get(&self, key: (u64, CommandId), below: u64, now: Timestamp) -> Option<Vec<u8>>;
}

/// A trip's share of the store.
#[derive(Clone, Debug, Default)]
pub(crate) struct Spill {
    /// False before cluster version 3, which drops entries as soon as a limit is reached.
    pub(crate) enabled: bool,
    /// Entries spilled so far.
    pub(crate) count: u64,
    /// When the last of them expires. It never decreases, so a newer entry hides an older one
    /// with the same id.
    pub(crate) until: Timestamp,
    /// The store and the trip's number in it.
    store: Option<(Arc<dyn SpillStore>, u64)>,
    /// The number of a deleted trip of the same id, which this one continues to use.
    pub(crate) inherited_scope: Option<u64>,
    /// Entries from before this position are those of deleted trips.
    opened_at: LogPosition,
}

/// Locates the command ids of a deleted trip in the [`SpillStore`].
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct RetiredIds {
    #[prost(uint64, tag = "1")]
    scope: u64,
    #[prost(uint64, tag = "2")]
    count: u64,
    /// When the last of them expires, in Unix milliseconds.
    #[prost(uint64, tag = "3")]
    pub until_ms: u64,
    #[prost(fixed64, tag = "4")]
    opened_by_hash: u64,
}

impl RetiredIds {
    /// Whether a command that opens `trip` is a retry of the one that opened the deleted trip.
    /// Without an id of its own it cannot be told from a deliberate reopening.
    pub fn is_retried_open(&self, trip: &str, id: CommandId) -> bool {
        xxh3_64(id.as_bytes()) == self.opened_by_hash && id != derived_id::of_open(trip)
    }
}

/// How long entries are kept.
#[derive(Clone, Copy)]
pub(crate) struct Window {
    now: Timestamp,
    any_ms: u64,
    expired_hold_ms: u64,
}

impl Spill {
    #[inline]
    pub(super) fn get(&self, id: CommandId, now: Timestamp) -> Option<Stored> {
        let (store, trip) = self.store.as_ref().filter(|_| now < self.until)?;
        let below = self.count;
        hook!(let below = super::planted::read_later_spills(below));
        let entry = finished::read(&store.get((*trip, id), below, now)?);
        let position = match &entry {
            Finished::Record(record) => record.decided_at(),
            Finished::Command { position, .. } => *position,
        };
        Some(if position < self.opened_at { Stored::Retired } else { Stored::Finished(entry) })
    }

    pub(super) fn put(&mut self, id: CommandId, entry: Entry<'_>, window: Window) {
        let keep_ms =
            if finished::is_expired_hold(entry.0) { window.expired_hold_ms } else { window.any_ms };
        self.until = self.until.max(entry.at().plus_ms(keep_ms));
        if self.until <= window.now {
            return;
        }
        if let Some((store, trip)) = &self.store
            && !planted(Mutant::ForgetsTooSoon)
        {
            store.put((*trip, id), self.count, self.until, entry.0);
        }
        self.count += 1;
    }
}

impl SeatMap {
    /// Sets where idempotency entries go when they leave memory. Without a store they are lost.
    pub fn spill_to(&mut self, store: Arc<dyn SpillStore>) {
        self.registry.spill.store = Some((store, self.spill_scope()));
        self.registry.spill.opened_at = self.opened_at;
    }

    /// Spills the ids of a removed trip that are within their window. Returns `None` before cluster
    /// version 4. The state must not be used afterwards.
    pub fn retire(&mut self) -> Option<RetiredIds> {
        if !self.has(gate::RETIRED_IDS) {
            return None;
        }
        let now = self.settings.retention_time(self.clock);
        // Archived bookings are still live.
        for slot in self.live_slots() {
            let record = self.registry.record_mut(slot);
            if record.granted_at.plus_ms(self.settings.idempotency_window_ms) > now {
                record.state = HoldState::Cancelled;
                record.revision = 0;
                record.clear_history();
                self.registry.finish(slot, self.clock);
                self.spill(Timestamp::default());
            }
        }
        self.spill(Timestamp::MAX);
        let Spill { count, until, .. } = self.registry.spill;
        let ids = RetiredIds {
            scope: self.spill_scope(),
            count,
            until_ms: until.as_unix_ms(),
            opened_by_hash: xxh3_64(self.opened_by.as_bytes()),
        };
        (until > now).then_some(ids)
    }

    /// Makes a new trip refuse the ids of the deleted trip that it replaces, so that a late retry
    /// cannot act on it. Call this before [`SeatMap::spill_to`].
    pub fn inherit(&mut self, RetiredIds { scope, count, until_ms, .. }: RetiredIds) {
        let spill = &mut self.registry.spill;
        spill.inherited_scope = Some(scope);
        spill.count = count;
        spill.until = Timestamp::from_unix_ms(until_ms);
    }

    fn spill_scope(&self) -> u64 {
        self.registry.spill.inherited_scope.unwrap_or(self.opened_at.packed())
    }

    /// Spills the entries over the trip's limit, and those that finished before `before`. This runs
    /// after a command, because a batch could not roll it back.
    #[inline]
    pub(in crate::seat_map) fn spill(&mut self, before: Timestamp) {
        while self.registry.is_over_limit() {
            self.registry.forget_page(|_| true, Some(self.window()));
        }
        while self.remembers_since().is_some_and(|since| since < before) {
            self.registry.forget_page(|at| at < before, Some(self.window()));
        }
    }

    fn window(&self) -> Window {
        let any_ms = self.settings.idempotency_window_ms;
        Window {
            now: self.settings.retention_time(self.clock),
            any_ms,
            expired_hold_ms: any_ms.max(self.open.rules.payment_window_ms),
        }
    }
}
