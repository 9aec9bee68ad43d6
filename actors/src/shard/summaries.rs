//! Builds the summaries that a restart has left out, within the node's CPU budget.
//!
//! That decodes a trip's bookings, which takes a thousand times as long as an enquiry. The trip is
//! dropped again at once. Only the enquiries about such a trip wait, and the others pass them.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use super::enquiries::EnquiryBatch;
use super::{ReadFailure, Shard, ShardMessage};
use crate::limits::{LARGE_TRIP_PLACES, MAX_AWAITING_SUMMARY, SUMMARY_STEP_MICROS};
use crate::seat_map::Summary;
use crate::trips::directory::{Directory, Slot};
use crate::trips::record::BadRecord;
use crate::trips::trip::long_running_if;

#[derive(Default)]
pub(super) struct AwaitingSummary {
    /// Batches of one item each.
    batches: VecDeque<EnquiryBatch>,
    has_reserved_step: bool,
}

impl Shard {
    /// Queues a batch of one item, whose trip has no summary.
    pub(super) fn await_summary(&mut self, batch: EnquiryBatch) {
        let batches = &mut self.readers.awaiting_summary.batches;
        if batches.len() >= MAX_AWAITING_SUMMARY {
            self.readers.limiter.count_refusal();
            return batch.fail(&ReadFailure::Overloaded);
        }
        batches.push_back(batch);
        self.reserve_summary_step();
    }

    /// Builds summaries for [`SUMMARY_STEP_MICROS`], and answers their enquiries.
    pub(super) fn summary_step(&mut self) {
        let started = self.clock.micros();
        let mut took = 0;
        while took < SUMMARY_STEP_MICROS {
            let Some(batch) = self.readers.awaiting_summary.batches.pop_front() else { break };
            if batch.is_wanted() {
                self.summarise_and_answer(batch);
            }
            took = self.clock.micros().saturating_sub(started);
        }
        self.proposer.scheduler.summary_budget().settle(Duration::from_micros(took));
        self.readers.awaiting_summary.has_reserved_step = false;
        self.reserve_summary_step();
    }

    fn summarise_and_answer(&mut self, batch: EnquiryBatch) {
        let trip = &batch.items[batch.open[0]].trip;
        let number = self.directory.find(trip.as_str());
        if let Some(number) = number
            && let Err(bad) = summarise(&mut self.directory, number)
        {
            return batch.fail(&self.unreadable(number, bad));
        }
        drop(self.answer_enquiries(batch, u64::MAX));
    }

    fn reserve_summary_step(&mut self) {
        let awaiting = &mut self.readers.awaiting_summary;
        if awaiting.batches.is_empty() || awaiting.has_reserved_step {
            return;
        }
        awaiting.has_reserved_step = true;
        let delay = self.proposer.scheduler.summary_budget().reserve(Instant::now());
        self.queue_step(delay, ShardMessage::SummaryStep);
    }
}

/// Gives a passive trip its summary. It may have got one, or become active, in the meantime.
fn summarise(directory: &mut Directory, number: u32) -> Result<(), BadRecord> {
    let Slot::Passive(passive) = &directory.cells()[number as usize].slot else { return Ok(()) };
    if passive.summary.is_some() {
        return Ok(());
    }
    let is_large = passive.tally.sold + passive.tally.blocked >= LARGE_TRIP_PLACES as u64;
    let build = || directory.decode(number).map(|trip| Summary::of(trip.map()));
    let summary = long_running_if(is_large, build)?;
    if let Slot::Passive(passive) = &mut directory.cell_mut(number).slot {
        passive.summary = Some(Box::new(summary));
    }
    Ok(())
}
