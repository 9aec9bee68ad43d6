//! Unloads idle trips in short steps, within the node's CPU budget.
//!
//! Unloading digests a trip and frees its memory, which takes time in proportion to its records.
//! After a wave of sales or an import, thousands of trips become idle in the same second.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;

use super::{Shard, ShardMessage};
use crate::limits::PASSIVATION_STEP_MICROS;
use crate::trips::directory::Slot;

#[derive(Default)]
pub(super) struct Passivation {
    /// The trips that a tick has found idle. They may have been used or removed since.
    pub(super) due: BTreeSet<u32>,
    has_reserved_step: bool,
}

impl Shard {
    /// Whether a trip is active, can be unloaded, and has not been used for long enough.
    pub(super) fn is_due_for_passivation(&self, number: u32) -> bool {
        let slot = self.directory.cells().get(number as usize).map(|cell| &cell.slot);
        let Some(Slot::Active(trip)) = slot else { return false };
        self.tick - trip.touched_at_tick >= self.passivate_after_ticks
            && self.directory.may_passivate(number)
    }

    /// Runs a step now if the budget allows it, and otherwise schedules one.
    pub(super) fn start_passivation(&mut self) {
        match self.reserve_passivation_step() {
            Some(Duration::ZERO) => self.passivation_step(),
            Some(delay) => self.queue_step(delay, ShardMessage::PassivationStep),
            None => {}
        }
    }

    /// Unloads trips for [`PASSIVATION_STEP_MICROS`], and schedules the next step.
    pub(super) fn passivation_step(&mut self) {
        let started = self.clock.micros();
        let mut took = 0;
        while took < PASSIVATION_STEP_MICROS {
            let Some(number) = self.passivation.due.pop_first() else { break };
            if self.is_due_for_passivation(number) {
                self.directory.passivate(number);
            }
            took = self.clock.micros().saturating_sub(started);
        }
        self.scheduler.passivation_budget().settle(Duration::from_micros(took));
        self.passivation.has_reserved_step = false;
        if let Some(delay) = self.reserve_passivation_step() {
            self.queue_step(delay, ShardMessage::PassivationStep);
        }
    }

    /// The delay of the next step, unless none is needed or one is on its way.
    fn reserve_passivation_step(&mut self) -> Option<Duration> {
        if self.passivation.due.is_empty() || self.passivation.has_reserved_step {
            return None;
        }
        self.passivation.has_reserved_step = true;
        Some(self.scheduler.passivation_budget().reserve(Instant::now()))
    }
}
