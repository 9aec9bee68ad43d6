//! The holds that a client guards, and the guards' background work.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use proto::ids::{HoldId, TripId};
use tokio::sync::watch;

use crate::client::open_guards::OpenGuards;
use crate::reply::Held;

/// The holds that a client and its clones guard.
#[derive(Debug, Default)]
pub(crate) struct GuardedHolds {
    pub(super) open: OpenGuards,
    /// Duplicate requests can guard the same hold.
    guards: Mutex<BTreeMap<(HoldId, TripId), Guards>>,
    /// Holds with an unknown outcome that will be released.
    settling: Mutex<BTreeSet<HoldId>>,
    /// Whether there are any, readable without the lock.
    has_settling: AtomicBool,
    /// Each background task holds a receiver.
    workers: watch::Sender<()>,
}

#[derive(Debug, Default)]
struct Guards {
    count: usize,
    /// One of the guards is responsible for the release.
    owned: bool,
    /// One of the guards has confirmed, released or handed over the hold.
    disarmed: bool,
}

impl GuardedHolds {
    /// Counts as background work until the result is dropped.
    pub(super) fn work(&self) -> watch::Receiver<()> {
        self.workers.subscribe()
    }

    /// Waits until there is no background work.
    pub(super) async fn idle(&self) {
        self.workers.closed().await;
    }

    pub(super) fn begin_settling(&self, hold: HoldId) {
        let mut settling = self.settling.lock();
        settling.insert(hold);
        self.has_settling.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_settling(&self, hold: HoldId) -> bool {
        self.settling.lock().contains(&hold)
    }

    pub(super) fn end_settling(&self, hold: HoldId) {
        if !self.has_settling.load(Ordering::Relaxed) {
            return;
        }
        let mut settling = self.settling.lock();
        settling.remove(&hold);
        self.has_settling.store(!settling.is_empty(), Ordering::Relaxed);
    }

    pub(super) fn add(&self, held: &Held, owned: bool) {
        let mut holds = self.guards.lock();
        let guards = holds.entry((held.hold, held.trip.clone())).or_default();
        guards.count += 1;
        guards.owned |= owned;
    }

    /// Removes one guard, and returns whether to release the hold.
    pub(super) fn remove(&self, held: &Held, disarmed: bool) -> bool {
        let mut holds = self.guards.lock();
        let Entry::Occupied(mut entry) = holds.entry((held.hold, held.trip.clone())) else {
            return false;
        };
        let guards = entry.get_mut();
        guards.count -= 1;
        guards.disarmed |= disarmed;
        guards.count == 0 && matches!(entry.remove(), Guards { owned: true, disarmed: false, .. })
    }
}
