//! The holds that a client guards, and the guards' background work.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use proto::ids::{HoldId, TripId};
use proto::pb::pipeline_command::Command;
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
    /// The client's payments and confirms of the hold that have run or may still run. The buyer may
    /// then have been charged, so only the application can decide to release the hold.
    payments: usize,
}

/// A guarded hold whose payment a command begins or completes.
pub(super) type PaidHold = (HoldId, TripId);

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

    /// Keeps the guards from releasing the holds that a command pays for. Call it before sending
    /// the command, which may run even if its call is dropped or gets no reply.
    pub(super) fn add_payments(&self, trip: &TripId, command: &Command) -> Vec<PaidHold> {
        let hold_id = match command {
            Command::BeginPayment(request) => &request.hold_id,
            Command::Confirm(request) => &request.hold_id,
            Command::Batch(batch) => {
                let parts = batch.commands.iter().filter_map(|part| part.command.as_ref());
                return parts.flat_map(|part| self.add_payments(trip, part)).collect();
            }
            _ => return Vec::new(),
        };
        let Ok(hold) = HoldId::from_slice(hold_id) else { return Vec::new() };
        self.end_settling(hold);
        let key = (hold, trip.clone());
        let mut holds = self.guards.lock();
        let Some(guards) = holds.get_mut(&key) else { return Vec::new() };
        guards.payments += 1;
        vec![key]
    }

    /// Undoes [`Self::add_payments`] for a command that has not run and never will.
    pub(super) fn remove_payments(&self, paid: &[PaidHold]) {
        for key in paid {
            if let Some(guards) = self.guards.lock().get_mut(key) {
                guards.payments = guards.payments.saturating_sub(1);
            }
        }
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
        if guards.count > 0 {
            return false;
        }
        matches!(entry.remove(), Guards { owned: true, disarmed: false, payments: 0, .. })
    }
}
