//! Counts the guards of each hold, because duplicate requests can guard the same one.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use parking_lot::Mutex;
use proto::ids::{HoldId, TripId};

use crate::reply::Held;

/// The holds that a client and its clones guard.
#[derive(Debug, Default)]
pub(crate) struct GuardedHolds(Mutex<BTreeMap<(HoldId, TripId), Guards>>);

#[derive(Debug, Default)]
struct Guards {
    count: usize,
    /// One of the guards is responsible for the release.
    owned: bool,
    /// One of the guards has confirmed, released or handed over the hold.
    disarmed: bool,
}

impl GuardedHolds {
    pub(super) fn add(&self, held: &Held, owned: bool) {
        let mut holds = self.0.lock();
        let guards = holds.entry((held.hold, held.trip.clone())).or_default();
        guards.count += 1;
        guards.owned |= owned;
    }

    /// Removes one guard, and returns whether to release the hold.
    pub(super) fn remove(&self, held: &Held, disarmed: bool) -> bool {
        let mut holds = self.0.lock();
        let Entry::Occupied(mut entry) = holds.entry((held.hold, held.trip.clone())) else {
            return false;
        };
        let guards = entry.get_mut();
        guards.count -= 1;
        guards.disarmed |= disarmed;
        guards.count == 0 && matches!(entry.remove(), Guards { owned: true, disarmed: false, .. })
    }
}
