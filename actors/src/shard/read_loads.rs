//! The trips that reads load while the [budget](super::trip_budget) is full.
//!
//! A read of one trip is always served. Such trips share an allowance beside the budget, and each
//! load first unloads the oldest ones that exceed it. Only what spans many trips is shed: a search,
//! and a watch once watchers keep more than the allowance in memory.
//!
//! Example: live holds fill a budget of 80 MiB, so the allowance is 10 MiB. A report reads 1,000
//! trips of 1 MiB, one after the other. None fails, and at most eleven are in memory at a time.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;

use super::read_queue::{Query, Read};
use super::trip_budget::{BudgetShare, Pressure};
use super::{ReadFailure, Shard, ShardHandle};
use crate::ids::TripId;
use crate::seat_map::SeatMap;
use crate::trips::directory::{Directory, Slot};

/// What a trip is loaded for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Read,
    Watch,
    /// A read of many trips.
    Search,
}

/// One shard's trips within the allowance, oldest first.
#[derive(Default)]
pub(super) struct ReadLoads(VecDeque<u32>);

impl ReadLoads {
    /// Forgets the trips that have been unloaded, or that commands now keep in memory.
    pub(super) fn refresh(&mut self, directory: &Directory, share: &mut BudgetShare) {
        let mut bytes = 0;
        self.0.retain(|&number| {
            let Some(trip) = directory.active_trip(number) else { return false };
            let is_only_read = directory.may_passivate(number) || !trip.watchers.is_empty();
            bytes += if is_only_read { trip.bytes() } else { 0 };
            is_only_read
        });
        share.report_read_loads(bytes);
    }

    /// Unloads trips until the allowance has room, or only watched ones and `wanted` are left.
    fn make_room(&mut self, directory: &mut Directory, share: &mut BudgetShare, wanted: u32) {
        self.refresh(directory, share);
        while share.budget.is_allowance_full()
            && let Some(&oldest) =
                self.0.iter().find(|&&number| number != wanted && directory.may_passivate(number))
        {
            directory.passivate(oldest);
            share.budget.count_early_unload();
            self.refresh(directory, share);
        }
    }
}

/// A query that a full budget sheds if it would load its trip.
struct SearchQuery(Box<dyn Query>);

impl Query for SearchQuery {
    fn is_wanted(&self) -> bool {
        self.0.is_wanted()
    }

    fn purpose(&self) -> Purpose {
        Purpose::Search
    }

    fn run(self: Box<Self>, map: Result<&SeatMap, ReadFailure>) {
        self.0.run(map);
    }
}

impl ShardHandle {
    /// Like a stale [`ShardHandle::read`], for one of the many trips of a search.
    #[doc(hidden)]
    pub async fn read_in_search<T: Send + 'static>(
        &self,
        trip: TripId,
        query: impl FnOnce(&SeatMap) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        let request = |query| Read::Trip { trip, stale: true, query: Box::new(SearchQuery(query)) };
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
    /// Makes room for a trip that is about to be read. Returns false if the read is shed instead.
    pub(super) fn admits_read_of(&mut self, number: u32, purpose: Purpose) -> bool {
        let directory = &mut self.directory;
        let share = &mut self.upkeep.passivation.share;
        let loads = &mut self.upkeep.passivation.read_loads;
        let needs_loading = matches!(directory.cells()[number as usize].slot, Slot::Passive(_));
        let is_watched =
            |number: u32| directory.active_trip(number).is_some_and(|it| !it.watchers.is_empty());
        // A trip that a read has loaded cannot be unloaded once it has a watcher.
        let would_keep =
            purpose == Purpose::Watch && !is_watched(number) && loads.0.contains(&number);
        if !needs_loading && !would_keep {
            return true;
        }
        if share.report(directory.active_bytes()) < Pressure::Shedding {
            return true;
        }
        loads.make_room(directory, share, number);
        let is_admitted = match purpose {
            Purpose::Read => true,
            // Each shard has room for one trip, however large it is.
            Purpose::Watch => {
                !share.budget.is_allowance_full() || loads.0.iter().all(|&it| it == number)
            }
            Purpose::Search => false,
        };
        if !is_admitted {
            share.budget.count_shed_read();
            self.readers.limiter.lacked_memory.store(true, Ordering::Relaxed);
        } else if needs_loading {
            loads.0.push_back(number);
        }
        is_admitted
    }
}
