//! The memory budget that the active trips of all shards of a node share.
//!
//! | Used | Then |
//! |---|---|
//! | 50 % | The shards sort their trips by last use |
//! | 70 % | They unload the least recently used trips |
//! | 85 % | A read that would load a trip gets `OVERLOADED` |
//!
//! The rest is kept for sales. A command always loads its trip, on the leader and on followers, so
//! the budget never changes replicated state. Trips that cannot be unloaded can therefore exceed it.
//!
//! Example: with a budget of 100 MiB, a report reads every trip. The node unloads trips from 70 MiB
//! on. If the report loads them faster, it has to retry at 85 MiB, while holds still load theirs.
//!
//! The budget is not divided between the shards, because one large trip could fill a shard's part.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use super::read_queue::{Query, Read};
use super::{ReadFailure, Shard, ShardHandle, ShardMessage};
use crate::ids::TripId;
use crate::seat_map::SeatMap;
use crate::trips::directory::Slot;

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
}

impl BudgetShare {
    pub(super) fn of(budget: TripBudget) -> Self {
        Self { budget, reported_bytes: 0 }
    }

    /// Reports the size of the shard's active trips. Commands do not call this, so that they write
    /// nothing that other shards read.
    pub(super) fn report(&mut self, bytes: usize) -> Pressure {
        // The addition wraps, so it also subtracts.
        let change = bytes.wrapping_sub(self.reported_bytes);
        self.budget.0.used_bytes.fetch_add(change, Ordering::Relaxed);
        self.reported_bytes = bytes;
        self.budget.pressure()
    }
}

impl Drop for BudgetShare {
    fn drop(&mut self) {
        self.report(0);
    }
}

/// A query that is never shed for memory.
struct SaleQuery(Box<dyn Query>);

impl Query for SaleQuery {
    fn is_wanted(&self) -> bool {
        self.0.is_wanted()
    }

    fn is_part_of_sale(&self) -> bool {
        true
    }

    fn run(self: Box<Self>, map: Result<&SeatMap, ReadFailure>) {
        self.0.run(map);
    }
}

impl ShardHandle {
    /// Counts the shard's trips towards `budget`. Without one they have no limit.
    #[doc(hidden)]
    pub fn set_trip_budget(&self, budget: TripBudget) {
        self.tell(ShardMessage::SetTripBudget(budget));
    }

    /// Like [`ShardHandle::read`], for a step of a sale. It loads the trip as a command does.
    #[doc(hidden)]
    pub async fn read_for_sale<T: Send + 'static>(
        &self,
        trip: TripId,
        stale: bool,
        query: impl FnOnce(&SeatMap) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        let request = |query| Read::Trip { trip, stale, query: Box::new(SaleQuery(query)) };
        self.read_trip(query, request).await
    }

    /// Whether the last read that got [`ReadFailure::Overloaded`] was shed for the trips' memory.
    #[doc(hidden)]
    #[must_use]
    pub fn last_read_lacked_memory(&self) -> bool {
        self.read_limiter.lacked_memory.load(Ordering::Relaxed)
    }
}

impl Shard {
    /// Decides whether to reject a read of a trip, and counts the rejection.
    pub(super) fn sheds_read_of(&mut self, number: u32) -> bool {
        let needs_loading =
            matches!(self.directory.cells()[number as usize].slot, Slot::Passive(_));
        if !needs_loading {
            return false;
        }
        let share = &mut self.upkeep.passivation.share;
        let pressure = share.report(self.directory.active_bytes());
        if pressure < Pressure::Shedding {
            return false;
        }
        share.budget.0.shed_reads.fetch_add(1, Ordering::Relaxed);
        self.readers.limiter.lacked_memory.store(true, Ordering::Relaxed);
        true
    }
}
