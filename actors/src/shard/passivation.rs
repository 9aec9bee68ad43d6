//! Unloads idle trips in short steps, within the node's CPU budget.
//!
//! Unloading digests a trip and frees its memory, which takes time in proportion to its records.
//! After a wave of sales or an import, thousands of trips become idle in the same second.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use tokio::time::Instant;

use super::cpu_budget::CpuBudget;
use super::{Shard, ShardMessage};
use crate::limits::{PASSIVATION_STEP, PASSIVATION_STEP_MICROS};
use crate::trips::directory::{Directory, Slot};

pub(super) struct Passivation {
    /// The trips that a tick has found idle. They may have been used or removed since.
    pub(super) due: BTreeSet<u32>,
    has_reserved_step: bool,
    /// The next trip to scan.
    pub(super) scan_from: usize,
    /// Idle ticks after which a trip is due.
    after_ticks: u64,
}

impl Passivation {
    pub(super) fn new(after_ticks: u64) -> Self {
        Self { due: BTreeSet::new(), has_reserved_step: false, scan_from: 0, after_ticks }
    }

    /// Whether a trip is active, can be unloaded, and has not been used for long enough.
    pub(super) fn is_due(&self, directory: &Directory, number: u32, tick: u64) -> bool {
        let slot = directory.cells().get(number as usize).map(|cell| &cell.slot);
        let Some(Slot::Active(trip)) = slot else { return false };
        tick - trip.touched_at_tick >= self.after_ticks && directory.may_passivate(number)
    }

    /// The trips that this tick scans. The scan begins again after the last of `trips`.
    pub(super) fn next_scan(&mut self, trips: usize) -> Range<usize> {
        let scan = self.scan_from..trips.min(self.scan_from + PASSIVATION_STEP);
        self.scan_from = if scan.end == trips { 0 } else { scan.end };
        scan
    }

    /// The delay of the next step, unless none is needed or one is on its way.
    fn reserve_step(&mut self, budget: &CpuBudget) -> Option<Duration> {
        if self.due.is_empty() || self.has_reserved_step {
            return None;
        }
        self.has_reserved_step = true;
        Some(budget.reserve(Instant::now()))
    }
}

impl Shard {
    /// Runs a step now if the budget allows it, and otherwise schedules one.
    pub(super) fn start_passivation(&mut self) {
        match self.upkeep.passivation.reserve_step(self.proposer.scheduler.passivation_budget()) {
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
            let Some(number) = self.upkeep.passivation.due.pop_first() else { break };
            if self.upkeep.passivation.is_due(&self.directory, number, self.upkeep.tick) {
                self.directory.passivate(number);
            }
            took = self.clock.micros().saturating_sub(started);
        }
        self.proposer.scheduler.passivation_budget().settle(Duration::from_micros(took));
        self.upkeep.passivation.has_reserved_step = false;
        if let Some(delay) =
            self.upkeep.passivation.reserve_step(self.proposer.scheduler.passivation_budget())
        {
            self.queue_step(delay, ShardMessage::PassivationStep);
        }
    }
}
