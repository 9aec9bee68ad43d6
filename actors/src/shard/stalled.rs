//! The parts of bundles that have been pinned or unfinished for too long, for the node to recover.

use parking_lot::Mutex;

use super::ShardHandle;
use crate::ids::{HoldId, TripId};
use crate::limits::MAX_STALLED_PARTS;

/// A part is reported again while it stays so, so dropping one only delays its recovery.
#[derive(Default)]
pub(crate) struct StalledParts(Mutex<Vec<(TripId, HoldId)>>);

impl StalledParts {
    pub(super) fn report(&self, trip: &TripId, parts: &[HoldId]) {
        let mut queue = self.0.lock();
        let room = MAX_STALLED_PARTS - queue.len();
        queue.extend(parts.iter().take(room).map(|&part| (trip.clone(), part)));
    }
}

impl ShardHandle {
    /// Takes the trips and ids of the stalled parts that this replica has found as the leader.
    #[must_use]
    pub fn take_stalled_parts(&self) -> Vec<(TripId, HoldId)> {
        std::mem::take(&mut *self.signals.stalled.0.lock())
    }
}
