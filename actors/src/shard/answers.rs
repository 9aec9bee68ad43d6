//! The replies of a shard, and the metrics that count them.

use super::admit::Response;
use super::reply_batch::ReplyBatch;
use crate::log::sequencer::Waiters;
use crate::request::{Answer, Failure, Waiter};
use crate::telemetry::hot_trips::HotTrips;
use crate::telemetry::metrics::{ShardMetrics, UNKNOWN};
use crate::trips::directory::{Directory, Slot};

/// Every reply to a command passes through [`Self::answer`], so that each is counted once.
#[derive(Default)]
pub(super) struct Answers {
    /// Empty between actor messages.
    replies: ReplyBatch,
    pub(super) metrics: Box<ShardMetrics>,
    pub(super) hot_trips: HotTrips,
    /// The last leader that was known.
    leader: Option<u64>,
}

impl Answers {
    /// Counts and buffers a reply. It is sent before the next actor message.
    #[inline]
    pub(super) fn answer(&mut self, kind: usize, waiter: Waiter, response: impl Into<Response>) {
        let Response { answer, status } = response.into();
        self.metrics.answered(kind, &answer);
        self.replies.put(waiter, (answer, status));
    }

    pub(super) fn fail_waiters(&mut self, waiters: Waiters, failure: Failure) {
        for waiter in waiters.into_iter().flatten() {
            self.answer(UNKNOWN, waiter, Answer::Failed(failure));
        }
    }

    /// Sends the buffered replies.
    #[inline]
    pub(super) fn send(&mut self) {
        self.replies.send();
    }

    pub(super) fn report_hot_trips(&mut self, directory: &Directory, now_ms: u64) {
        let cells = directory.cells();
        let id_of = |number: u32| {
            let cell = cells.get(number as usize)?;
            (!matches!(cell.slot, Slot::Vacant)).then(|| cell.id.clone())
        };
        if let Some(hot_trips) = self.hot_trips.rotate(now_ms, id_of) {
            self.metrics.hot_trips = hot_trips;
        }
    }

    /// Counts leader changes, excluding the first leader.
    pub(super) fn notice_leader(&mut self, leader: Option<u64>) {
        if leader.is_some() && leader != self.leader {
            self.metrics.leader_changes += u64::from(self.leader.is_some());
            self.leader = leader;
        }
    }
}
