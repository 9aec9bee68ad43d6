//! The memory budget that the active trips of all shards of a node share.
//!
//! | Used | Then |
//! |---|---|
//! | 50 % | The shards sort their trips by last use |
//! | 70 % | They unload the least recently used trips |
//! | 85 % | Searches are shed. Other reads get an [allowance](super::read_loads) |
//!
//! The rest is kept for sales. A command always loads its trip, on the leader and on followers, so
//! the budget never changes replicated state. Trips that cannot be unloaded can thus exceed it.
//!
//! Example: with a budget of 100 MiB, a search reads every trip. The node unloads trips from 70 MiB
//! on. If the search loads them faster, it has to retry at 85 MiB, while holds still load theirs.
//!
//! The budget is not divided between the shards, because one large trip could fill a shard's part.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use super::{ShardHandle, ShardMessage};

/// The part of the budget's size that reads may load while it is full.
const ALLOWANCE_DIVISOR: usize = 8;

/// How much of the budget is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Pressure {
    None,
    Sorting,
    Unloading,
    Shedding,
}

/// The memory budget of a node's active trips. Clones share it. The default has no limit.
#[derive(Clone, Debug)]
pub struct TripBudget(Arc<Totals>);

#[derive(Debug, Default)]
struct Totals {
    limit_bytes: AtomicUsize,
    used_bytes: AtomicUsize,
    /// The part of it that reads have loaded while the budget was full.
    read_load_bytes: AtomicUsize,
    unloaded_early: AtomicU64,
    shed_reads: AtomicU64,
}

impl Default for TripBudget {
    fn default() -> Self {
        Self::new(usize::MAX)
    }
}

impl TripBudget {
    /// A budget that no shard uses yet.
    #[must_use]
    pub fn new(limit_bytes: usize) -> Self {
        Self(Arc::new(Totals { limit_bytes: limit_bytes.into(), ..Totals::default() }))
    }

    /// Replaces the limit.
    pub fn set_limit(&self, limit_bytes: usize) {
        self.0.limit_bytes.store(limit_bytes, Ordering::Relaxed);
    }

    /// The size of the budget.
    #[must_use]
    pub fn limit_bytes(&self) -> usize {
        self.0.limit_bytes.load(Ordering::Relaxed)
    }

    /// The memory of the active trips. It is at most one tick old.
    #[must_use]
    pub fn used_bytes(&self) -> usize {
        self.0.used_bytes.load(Ordering::Relaxed)
    }

    /// The trips that were unloaded before their idle time had passed.
    #[must_use]
    pub fn unloaded_early(&self) -> u64 {
        self.0.unloaded_early.load(Ordering::Relaxed)
    }

    /// The reads that were rejected because they would have loaded a trip.
    #[must_use]
    pub fn shed_reads(&self) -> u64 {
        self.0.shed_reads.load(Ordering::Relaxed)
    }

    pub(super) fn count_early_unload(&self) {
        self.0.unloaded_early.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_shed_read(&self) {
        self.0.shed_reads.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn is_allowance_full(&self) -> bool {
        self.0.read_load_bytes.load(Ordering::Relaxed) > self.limit_bytes() / ALLOWANCE_DIVISOR
    }

    pub(super) fn pressure(&self) -> Pressure {
        match self.used_bytes() / (self.limit_bytes() / 100).max(1) {
            0..50 => Pressure::None,
            50..70 => Pressure::Sorting,
            70..85 => Pressure::Unloading,
            _ => Pressure::Shedding,
        }
    }
}

/// One shard's part of the used bytes. It is given back when the shard stops.
#[derive(Default)]
pub(super) struct BudgetShare {
    pub(super) budget: TripBudget,
    reported_bytes: usize,
    read_load_bytes: usize,
}

impl BudgetShare {
    pub(super) fn of(budget: TripBudget) -> Self {
        Self { budget, reported_bytes: 0, read_load_bytes: 0 }
    }

    /// Reports the size of the shard's active trips. Commands do not call this, so that they write
    /// nothing that other shards read.
    pub(super) fn report(&mut self, bytes: usize) -> Pressure {
        replace_part(&self.budget.0.used_bytes, &mut self.reported_bytes, bytes);
        self.budget.pressure()
    }

    /// Reports the size of the shard's trips within the allowance.
    pub(super) fn report_read_loads(&mut self, bytes: usize) {
        replace_part(&self.budget.0.read_load_bytes, &mut self.read_load_bytes, bytes);
    }
}

fn replace_part(total: &AtomicUsize, part: &mut usize, bytes: usize) {
    // The addition wraps, so it also subtracts.
    total.fetch_add(bytes.wrapping_sub(*part), Ordering::Relaxed);
    *part = bytes;
}

impl Drop for BudgetShare {
    fn drop(&mut self) {
        self.report(0);
        self.report_read_loads(0);
    }
}

impl ShardHandle {
    /// Counts the shard's trips towards `budget`. Without one they have no limit.
    #[doc(hidden)]
    pub fn set_trip_budget(&self, budget: TripBudget) {
        self.tell(ShardMessage::SetTripBudget(budget));
    }
}
