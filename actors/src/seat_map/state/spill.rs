//! Idempotency entries that have left memory but are still within their window.

use std::fmt::Debug;
use std::sync::Arc;

use mutants::{Mutant, planted};
use proto::ids::{CommandId, Timestamp};

use super::idempotency::Entry;
use super::map::SeatMap;
use crate::seat_map::codec::values::finished::{self, Finished};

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
    pub(super) fn get(&self, id: CommandId, now: Timestamp) -> Option<Finished> {
        let (store, trip) = self.store.as_ref().filter(|_| now < self.until)?;
        let below = if planted(Mutant::ReadsLaterSpills) { u64::MAX } else { self.count };
        store.get((*trip, id), below, now).map(|entry| finished::read(&entry))
    }

    pub(super) fn put(&mut self, id: CommandId, entry: Entry<'_>, window: Window) {
        let keep_ms =
            if finished::is_expired_hold(entry.0) { window.expired_hold_ms } else { window.any_ms };
        self.until = self.until.max(entry.at().plus_ms(keep_ms));
        if self.until <= window.now {
            return;
        }
        if let Some((store, trip)) =
            self.store.as_ref().filter(|_| !planted(Mutant::ForgetsTooSoon))
        {
            store.put((*trip, id), self.count, self.until, entry.0);
        }
        self.count += 1;
    }
}

impl SeatMap {
    /// Sets where idempotency entries go when they leave memory. Without a store they are lost.
    pub fn spill_to(&mut self, store: Arc<dyn SpillStore>) {
        self.registry.spill.store = Some((store, self.opened_at.packed()));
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
            now: self.clock,
            any_ms,
            expired_hold_ms: any_ms.max(self.open.rules.payment_window_ms),
        }
    }
}
