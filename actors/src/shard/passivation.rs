//! Decides which trips leave memory, and unloads them in short steps within the node's CPU budget.
//!
//! Each tick scans a range of the shard's trips. A round of scans visits all of them, and decides:
//!
//! 1. A trip that has been idle for the configured time is unloaded.
//! 2. Near the [memory budget](super::trip_budget), the least recently used trips are unloaded.
//! 3. A changed trip can be unloaded only once a snapshot has it. The shard asks for a snapshot if
//!    enough memory waits for one.
//! 4. Once most trips have been unloaded, the others are moved to new memory. Their records were
//!    allocated among those of all other trips, and the allocator can return only empty pages.
//!
//! Example: a rush changes 1,000 trips, and then sales continue on 10 of them. With an idle time
//! of 60 s, the shard asks for a snapshot after 30 s, unloads 990 trips after 60 s, and then moves
//! the other 10.
//!
//! Unloading digests a trip and frees its memory, which takes time in proportion to its records.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use tokio::time::Instant;

use super::cpu_budget::CpuBudget;
use super::read_loads::ReadLoads;
use super::trip_budget::{BudgetShare, Pressure, TripBudget};
use super::{Shard, ShardMessage};
use crate::limits::{PASSIVATION_STEP, PASSIVATION_STEP_MICROS, TICK_MS};
use crate::trips::directory::{Directory, Slot};
use crate::trips::trip::{Recorded, Trip};

/// A trip that was used in the last second is not unloaded early. It would be loaded again at once.
const MIN_IDLE_TICKS: u64 = 1_000 / TICK_MS;

/// Near the budget, unloading gets this many times its share of the CPU. It must keep up with the
/// commands that load trips.
const URGENT_CPU_FACTOR: u64 = 2;

/// Less memory is not worth a snapshot or a move, unless the budget is very small.
const WORTHWHILE_BYTES: usize = 1 << 20;

/// A snapshot writes all changed trips. It is requested if it frees this part of the shard's bytes.
const SNAPSHOT_GAIN_DIVISOR: usize = 8;

/// A smaller part is enough while reads are shed.
const SHEDDING_GAIN_DIVISOR: usize = 32;

/// The remaining trips are moved once the shard's bytes have fallen to this part of their peak.
const MOVE_DIVISOR: usize = 4;

/// A trip that could be unloaded when it was scanned. Candidates are ordered by their last use.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    touched_at_tick: u64,
    number: u32,
}

/// The findings of the current round of scans.
#[derive(Default)]
struct Round {
    /// The next trip to scan.
    next: usize,
    candidates: Vec<Candidate>,
    /// The size of the trips that only a snapshot keeps from being unloaded.
    unsaved_bytes: usize,
}

pub(super) struct Passivation {
    pub(super) share: BudgetShare,
    pub(super) read_loads: ReadLoads,
    /// Idle ticks after which a trip is due.
    after_ticks: u64,
    /// The pressure at the start of this tick's scan.
    pressure: Pressure,
    round: Round,
    /// The trips that a scan has found idle. They may have been used or removed since.
    due: BTreeSet<u32>,
    /// The candidates of the last round. The least recently used one comes last.
    candidates: Vec<Candidate>,
    /// The trips that have yet to be moved.
    to_move: Range<u32>,
    /// The largest size of the active trips since they were last moved.
    peak_bytes: usize,
    needs_snapshot: bool,
    has_reserved_step: bool,
}

impl Passivation {
    pub(super) fn new(after_ticks: u64) -> Self {
        Self {
            share: BudgetShare::default(),
            read_loads: ReadLoads::default(),
            after_ticks,
            pressure: Pressure::None,
            round: Round::default(),
            due: BTreeSet::new(),
            candidates: Vec::new(),
            to_move: 0..0,
            peak_bytes: 0,
            needs_snapshot: false,
            has_reserved_step: false,
        }
    }

    pub(super) fn join(&mut self, budget: TripBudget) {
        self.share = BudgetShare::of(budget);
    }

    /// Whether a snapshot would let the shard unload enough trips.
    pub(super) fn needs_snapshot(&self) -> bool {
        self.needs_snapshot
    }

    /// Forgets the unsaved trips. The next round finds those that are left.
    pub(super) fn snapshot_done(&mut self) {
        self.needs_snapshot = false;
        self.round.unsaved_bytes = 0;
    }

    /// Begins a new round, after the directory has been replaced.
    pub(super) fn restart_scan(&mut self) {
        self.round = Round::default();
        self.read_loads = ReadLoads::default();
    }

    /// The trips that this tick scans. Call [`Passivation::end_scan`] after visiting them.
    pub(super) fn next_scan(&mut self, directory: &Directory) -> Range<usize> {
        self.pressure = self.share.report(directory.active_bytes());
        self.read_loads.refresh(directory, &mut self.share);
        self.peak_bytes = self.peak_bytes.max(directory.active_bytes());
        let first = self.round.next;
        self.round.next = directory.cells().len().min(first + PASSIVATION_STEP);
        first..self.round.next
    }

    pub(super) fn visit(&mut self, directory: &Directory, number: u32, tick: u64) {
        let Some(trip) = directory.active_trip(number) else { return };
        let touched_at_tick = trip.touched_at_tick;
        let idle_ticks = tick - touched_at_tick;
        if idle_ticks >= self.snapshot_after_ticks() && awaits_snapshot(trip) {
            self.round.unsaved_bytes += trip.bytes();
        }
        let may_be_early = self.pressure >= Pressure::Sorting && idle_ticks >= MIN_IDLE_TICKS;
        if self.is_due(directory, number, tick) {
            self.due.insert(number);
        } else if may_be_early && directory.may_passivate(number) {
            self.round.candidates.push(Candidate { touched_at_tick, number });
        }
    }

    /// Acts on the findings of the round, if this scan has completed it.
    pub(super) fn end_scan(&mut self, directory: &Directory) {
        let trips = directory.cells().len();
        if self.round.next < trips {
            return;
        }
        let Round { candidates, unsaved_bytes, .. } = std::mem::take(&mut self.round);
        self.candidates = candidates;
        self.candidates.sort_unstable_by_key(|&candidate| Reverse(candidate));

        let bytes = directory.active_bytes();
        let worthwhile_bytes = WORTHWHILE_BYTES.min(self.share.budget.limit_bytes() / 16);
        let min_gain_bytes = match self.pressure {
            Pressure::None | Pressure::Sorting => {
                worthwhile_bytes.max(bytes / SNAPSHOT_GAIN_DIVISOR)
            }
            Pressure::Unloading => bytes / SNAPSHOT_GAIN_DIVISOR,
            Pressure::Shedding => bytes / SHEDDING_GAIN_DIVISOR,
        };
        self.needs_snapshot = unsaved_bytes > min_gain_bytes;

        let has_shrunk =
            bytes <= self.peak_bytes / MOVE_DIVISOR && self.peak_bytes > bytes + worthwhile_bytes;
        // Trips that are about to be unloaded need not be moved.
        if has_shrunk && self.due.is_empty() {
            self.to_move = 0..u32::try_from(trips).expect("a directory has fewer than 2^32 trips");
            self.peak_bytes = bytes;
        }
    }

    /// The idle time from which a changed trip waits for a snapshot. It is shorter than the time
    /// until the trip is due, so that the snapshot is complete by then.
    fn snapshot_after_ticks(&self) -> u64 {
        if self.pressure >= Pressure::Unloading { MIN_IDLE_TICKS } else { self.after_ticks / 2 }
    }

    /// Whether a trip is active, can be unloaded, and has not been used for long enough.
    fn is_due(&self, directory: &Directory, number: u32, tick: u64) -> bool {
        let Some(touched_at_tick) = last_use(directory, number) else { return false };
        tick - touched_at_tick >= self.after_ticks && directory.may_passivate(number)
    }

    /// The candidate to unload next, while the node is near its budget.
    fn next_candidate(&self) -> Option<Candidate> {
        if self.share.budget.pressure() < Pressure::Unloading {
            return None;
        }
        self.candidates.last().copied()
    }

    fn has_work(&self) -> bool {
        !self.due.is_empty() || self.next_candidate().is_some() || !self.to_move.is_empty()
    }

    /// Unloads or moves at most one trip.
    fn work(&mut self, directory: &mut Directory, tick: u64) {
        if let Some(number) = self.due.pop_first() {
            if self.is_due(directory, number, tick) {
                directory.passivate(number);
            }
        } else if let Some(Candidate { touched_at_tick, number }) = self.next_candidate() {
            self.candidates.pop();
            let is_unused = last_use(directory, number) == Some(touched_at_tick);
            if is_unused && directory.may_passivate(number) {
                directory.passivate(number);
                self.share.budget.count_early_unload();
            }
        } else if let Some(number) = self.to_move.next() {
            directory.reallocate(number);
        }
        self.share.report(directory.active_bytes());
    }

    /// The delay of the next step, unless none is needed or one is on its way.
    fn reserve_step(&mut self, budget: &CpuBudget) -> Option<Duration> {
        if !self.has_work() || self.has_reserved_step {
            return None;
        }
        self.has_reserved_step = true;
        Some(budget.reserve(Instant::now()))
    }
}

/// The tick of an active trip's last use. The number may be from a directory that was replaced.
fn last_use(directory: &Directory, number: u32) -> Option<u64> {
    match &directory.cells().get(number as usize)?.slot {
        Slot::Active(trip) => Some(trip.touched_at_tick),
        Slot::Passive(_) | Slot::Fenced(..) | Slot::Vacant => None,
    }
}

/// Whether only its unsaved changes keep a trip in memory.
fn awaits_snapshot(trip: &Trip) -> bool {
    trip.recorded == Recorded::No && trip.map().is_idle() && trip.watchers.is_empty()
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

    /// Works for [`PASSIVATION_STEP_MICROS`], and schedules the next step.
    pub(super) fn passivation_step(&mut self) {
        let passivation = &mut self.upkeep.passivation;
        let is_urgent = passivation.share.budget.pressure() >= Pressure::Unloading;
        let started = self.clock.micros();
        let mut took = 0;
        while took < PASSIVATION_STEP_MICROS && passivation.has_work() {
            passivation.work(&mut self.directory, self.upkeep.tick);
            took = self.clock.micros().saturating_sub(started);
        }
        let charged = if is_urgent { took / URGENT_CPU_FACTOR } else { took };
        let cpu_budget = self.proposer.scheduler.passivation_budget();
        cpu_budget.settle(Duration::from_micros(charged));
        passivation.has_reserved_step = false;
        if let Some(delay) = passivation.reserve_step(cpu_budget) {
            self.queue_step(delay, ShardMessage::PassivationStep);
        }
    }
}
