//! Answers enquiries, from the active trip or else from its summary.
//!
//! An enquiry never activates a trip, and does not count as a use of an active one. A caller shares
//! one list of items among all shards, and sends each shard the indexes of its own. So a batch
//! costs one message and one reply, however many items it has. Batches wait in the queue of reads,
//! which takes turns with commands.

use std::sync::Arc;

use raft::Leadership;
use tokio::sync::mpsc;

use super::prefetch::find_trips;
use super::read_queue::Read;
use super::{ReadFailure, SessionFailure, Shard, ShardHandle, ShardMessage};
use crate::ids::{LogPosition, Timestamp, TripId};
use crate::limits::{MAX_WAIT_READS_MS, MAX_WAITING_READS};
use crate::seat_map::{Enquiry, EnquiryAnswer, Refusal};
use crate::trips::directory::Slot;
use crate::trips::trip::guarded;

/// Items that are prefetched together. The clock is read after each such group.
const ITEMS_PER_GROUP: usize = 16;

/// Leaves the other half of the queue to the reads that checkouts need.
const MAX_WAITING_BATCHES: usize = MAX_WAITING_READS / 2;

/// An enquiry about one trip.
#[derive(Clone, Debug)]
pub struct EnquiryItem {
    /// The trip.
    pub trip: TripId,
    /// The question.
    pub enquiry: Enquiry,
    /// A position that the answer must include.
    pub after: Option<LogPosition>,
}

/// What the answers of a batch must include, besides the position of each item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recency {
    /// Every acknowledged command.
    Linearizable,
    /// Likewise, but the position of an item that has one is enough.
    LinearizableOrAfter,
    /// The entries that the shard has been passed so far. The caller knows them to be recent
    /// enough.
    Local,
}

/// Why an enquiry has no answer.
#[derive(Clone, Debug, PartialEq)]
pub enum EnquiryFailure {
    /// It names something that a hold could not.
    Refused(Box<Refusal>),
    /// The command at its position is not in the log.
    Lost,
    /// As for any read.
    Read(ReadFailure),
}

/// What became of one item.
#[derive(Debug)]
pub struct EnquiryOutcome {
    /// Its index in the caller's list.
    pub index: usize,
    /// The position up to which the shard's state included the log.
    pub position: LogPosition,
    /// The answer. Its names id is 0 if the cluster version has none.
    pub result: Result<EnquiryAnswer, EnquiryFailure>,
}

/// Receives one outcome for each item, unless the shard stops. The caller's items bound it.
pub type EnquirySink = mpsc::UnboundedSender<Vec<EnquiryOutcome>>;

/// The items of one caller for one shard.
pub(crate) struct EnquiryBatch {
    pub(super) items: Arc<Vec<EnquiryItem>>,
    /// The indexes of those that have no outcome yet.
    pub(super) open: Vec<usize>,
    pub(super) recency: Recency,
    pub(super) sink: EnquirySink,
}

impl EnquiryBatch {
    pub(super) fn is_wanted(&self) -> bool {
        !self.sink.is_closed()
    }

    /// A batch of the same caller with other items.
    pub(super) fn with_items(&self, open: Vec<usize>) -> Self {
        let items = Arc::clone(&self.items);
        Self { items, open, recency: self.recency, sink: self.sink.clone() }
    }

    pub(super) fn fail(self, failure: &ReadFailure) {
        let outcomes = self.open.iter().map(|&index| EnquiryOutcome {
            index,
            position: LogPosition::default(),
            result: Err(EnquiryFailure::Read(failure.clone())),
        });
        // The caller may be gone.
        let _ = self.sink.send(outcomes.collect());
    }
}

impl ShardHandle {
    /// Answers the items with these indexes. They are shed before any command is.
    #[doc(hidden)]
    pub fn enquire(
        &self,
        items: Arc<Vec<EnquiryItem>>,
        indexes: Vec<usize>,
        recency: Recency,
        sink: EnquirySink,
    ) {
        let batch = EnquiryBatch { items, open: indexes, recency, sink };
        let is_crowded = self.read_limiter.waiting() >= MAX_WAITING_BATCHES;
        if is_crowded || self.mailbox.is_late(MAX_WAIT_READS_MS) {
            self.read_limiter.count_refusal();
            return batch.fail(&ReadFailure::Overloaded);
        }
        match self.read_limiter.enter() {
            Some(permit) => self.tell(ShardMessage::Read(Read::Enquiries(batch), permit)),
            None => batch.fail(&ReadFailure::Overloaded),
        }
    }
}

/// What is the same for all items of one turn.
#[derive(Clone, Copy)]
struct Turn {
    at: Timestamp,
    leadership: Leadership,
    recency: Recency,
}

impl Shard {
    /// Answers items until the monotonic time `until`, in microseconds, and returns the rest.
    pub(super) fn answer_enquiries(
        &mut self,
        mut batch: EnquiryBatch,
        until: u64,
    ) -> Option<EnquiryBatch> {
        if self.is_behind() {
            batch.fail(&ReadFailure::NotLeader { leader: None, leads: false });
            return None;
        }
        let turn = Turn { at: self.now(), leadership: self.leadership(), recency: batch.recency };
        let position = self.progress.included_position();
        let mut outcomes = Vec::with_capacity(batch.open.len());
        let mut without_summary = Vec::new();
        loop {
            let group = batch.open.iter().rev().take(ITEMS_PER_GROUP);
            let group_size = group.len();
            let trips = group.map(|&index| batch.items[index].trip.as_str());
            let numbers = find_trips(&self.directory, trips);
            self.fetch_counts(&numbers);
            for &number in &numbers[..group_size] {
                let index = batch.open.pop().expect("the group is part of the open items");
                let item = &batch.items[index];
                match self.answer_enquiry(item, number, turn).transpose() {
                    Some(result) => outcomes.push(EnquiryOutcome { index, position, result }),
                    None => without_summary.push(index),
                }
                // The search for a party can take a hundred times as long as a count.
                if item.enquiry.party_size > 0 && self.clock.micros() >= until {
                    break;
                }
            }
            if batch.open.is_empty() || self.clock.micros() >= until {
                break;
            }
        }
        if !outcomes.is_empty() {
            // The caller may be gone.
            let _ = batch.sink.send(outcomes);
        }
        for index in without_summary {
            self.await_summary(batch.with_items(vec![index]));
        }
        (!batch.open.is_empty()).then_some(batch)
    }

    /// `None` if the trip is passive and has no summary yet.
    fn answer_enquiry(
        &mut self,
        item: &EnquiryItem,
        number: Option<u32>,
        turn: Turn,
    ) -> Result<Option<EnquiryAnswer>, EnquiryFailure> {
        self.check_version().map_err(EnquiryFailure::Read)?;
        self.check_recency(item, turn)?;
        let number = number.ok_or(EnquiryFailure::Read(ReadFailure::NotFound))?;
        // The answer must follow the rules that the next hold gets. A trip has those of its last
        // command, or none after a restart.
        let settings = self.progress.read_settings(self.progress.version);
        let answered = match &mut self.directory.cell_mut(number).slot {
            Slot::Active(trip) => {
                trip.map_mut().configure(settings);
                guarded(|| trip.map().enquire(turn.at, &item.enquiry))
            }
            Slot::Passive(passive) => {
                let Some(summary) = &mut passive.summary else { return Ok(None) };
                summary.configure(settings);
                guarded(|| summary.enquire(turn.at, &item.enquiry))
            }
            Slot::Fenced(..) | Slot::Vacant => {
                return Err(EnquiryFailure::Read(ReadFailure::Fenced));
            }
        };
        let answered =
            answered.map_err(|panicked| EnquiryFailure::Read(ReadFailure::Damaged(panicked.0)))?;
        let answer = answered.map_err(|refusal| EnquiryFailure::Refused(refusal.into()))?;
        self.answers.metrics.enquiries += 1;
        Ok(Some(answer))
    }

    fn check_recency(&self, item: &EnquiryItem, turn: Turn) -> Result<(), EnquiryFailure> {
        if let Some(position) = item.after {
            self.check_position(position, turn.leadership).map_err(|failure| match failure {
                SessionFailure::Lost => EnquiryFailure::Lost,
                SessionFailure::Read(failure) => EnquiryFailure::Read(failure),
            })?;
        }
        let is_recent = match turn.recency {
            Recency::Linearizable => false,
            Recency::LinearizableOrAfter => item.after.is_some(),
            Recency::Local => true,
        };
        let Leadership { leader, leads, may_answer, .. } = turn.leadership;
        if is_recent || may_answer {
            return Ok(());
        }
        Err(EnquiryFailure::Read(ReadFailure::NotLeader { leader, leads }))
    }
}
