//! The reads and watchers of a shard.

use std::sync::Arc;

use super::read_queue::{ReadLimiter, ReadQueue};
use super::summaries::AwaitingSummary;
use crate::seat_map::Journal;
use crate::trips::directory::{Directory, Slot};

/// Callers that wait for a read or watch a trip. They change no replicated state.
pub(super) struct Readers {
    /// The occupancy of the queue, shared with the handles.
    pub(super) limiter: Arc<ReadLimiter>,
    pub(super) queue: ReadQueue,
    pub(super) awaiting_summary: AwaitingSummary,
    /// Every trip that has watchers, once. Others leave at the next tick.
    watched: Vec<u32>,
}

impl Readers {
    pub(super) fn new(limiter: Arc<ReadLimiter>) -> Self {
        Self {
            limiter,
            queue: ReadQueue::default(),
            awaiting_summary: AwaitingSummary::default(),
            watched: Vec::new(),
        }
    }

    pub(super) fn note_watched(&mut self, number: u32) {
        if !self.watched.contains(&number) {
            self.watched.push(number);
        }
    }

    /// Forgets the watched trips, after their directory has been replaced.
    pub(super) fn forget_watched(&mut self) {
        self.watched.clear();
    }

    /// Sends what full queues could not take before.
    pub(super) fn catch_watchers_up(&mut self, directory: &mut Directory, journal: &mut Journal) {
        self.watched.retain(|&number| match &mut directory.cell_mut(number).slot {
            Slot::Active(trip) => {
                trip.send_to_watchers(journal);
                !trip.watchers.is_empty()
            }
            Slot::Passive(_) | Slot::Fenced(..) | Slot::Vacant => false,
        });
    }

    pub(super) fn end_watches(&mut self, directory: &mut Directory) {
        for number in std::mem::take(&mut self.watched) {
            if let Slot::Active(trip) = &mut directory.cell_mut(number).slot {
                trip.watchers = Default::default();
            }
        }
    }

    pub(super) fn watchers(&self, directory: &Directory) -> usize {
        let trips = self.watched.iter().filter_map(|&number| directory.active_trip(number));
        trips.map(|trip| trip.watchers.len()).sum()
    }
}
