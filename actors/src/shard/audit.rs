//! Audits: every replica checks and digests all trips at the same log index.
//!
//! A shard can have hundreds of thousands of trips, so audits run incrementally. A trip is visited
//! before any command changes it, so each is seen in its state at the audit mark. The other trips
//! are visited in steps, within the node's CPU budget. Audits that overlap share their visits.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;

use super::{Shard, ShardHandle, ShardMessage};
use crate::limits::{AUDIT_OVERDUE_MS, AUDIT_STEP_MICROS, AUDITS_KEPT, MAX_VIOLATIONS};
use crate::request::Failure;
use crate::seat_map::invariants::{self, Violation};
use crate::trips::audit::{Audit, AuditProgress, Tally, share};
use crate::trips::directory::{Cell, Slot};
use crate::trips::record::Passive;
use crate::trips::trip::{is_large, long_running_if};

/// The audits of a shard.
#[derive(Default)]
pub(super) struct Audits {
    /// Completed audits, newest first.
    done: VecDeque<Audit>,
    /// Oldest first.
    running: VecDeque<Running>,
    next_step: Option<Step>,
    /// First index at which all trips are consistent. Restored records may be newer than their
    /// manifest.
    from: u64,
    /// Callers waiting for a mark to be applied, by proposal id.
    waiting: Vec<(u64, oneshot::Sender<Result<u64, Failure>>)>,
}

/// How a step was scheduled.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    WithinBudget,
    /// A shard without a log is being restored. It has no commands to leave time for.
    AtFullSpeed,
}

/// An audit in progress.
struct Running {
    audit: Audit,
    started_at: Instant,
    /// How many trips there were at the mark.
    trips: usize,
    /// The next trip to scan.
    next: usize,
    /// Bitmap of visited trips, and their number.
    seen: Vec<u64>,
    seen_count: usize,
    /// The directory's live hold count at the mark, to compare with `holds_found`.
    holds_counted: usize,
    holds_found: usize,
}

/// What a visit has found in a trip.
enum Finding {
    Vacant,
    Fenced,
    Map { digest: u64, tally: Tally, live_holds: usize, violation: Option<Violation> },
}

impl Audits {
    /// The result for a mark. `None` if the audit is unfinished or was skipped after a restore.
    pub(super) fn get(&self, index: u64) -> Option<Audit> {
        self.done.iter().find(|audit| audit.index == index).cloned()
    }

    /// `None` unless the audit for this mark is running.
    pub(super) fn progress(&self, index: u64) -> Option<AuditProgress> {
        let running = self.running.iter().find(|running| running.audit.index == index)?;
        Some(AuditProgress { checked: running.seen_count as u64, total: running.trips as u64 })
    }

    /// Replies to the caller that requested a mark.
    pub(super) fn answer(&mut self, proposal: u64, outcome: Result<u64, Failure>) {
        if let Some(at) = self.waiting.iter().position(|(p, _)| *p == proposal) {
            let _ = self.waiting.swap_remove(at).1.send(outcome);
        }
    }

    /// Cancels the running audits and skips marks before `from`.
    pub(super) fn restart(&mut self, from: u64) {
        self.running.clear();
        self.from = from;
    }

    /// Checks a trip for the audits that have not seen it. It has not changed since their marks.
    fn visit(&mut self, number: usize, cell: &Cell) {
        let mut finding = None;
        for running in self.running.iter_mut().filter(|running| running.needs(number)) {
            running.add(number, cell, finding.get_or_insert_with(|| Finding::of(cell)));
        }
    }

    /// Finishes the oldest audits that are complete, and returns the trip that the next one needs.
    fn advance(&mut self) -> Option<usize> {
        loop {
            let oldest = self.running.front_mut()?;
            while oldest.next < oldest.trips {
                if oldest.needs(oldest.next) {
                    return Some(oldest.next);
                }
                oldest.next += 1;
            }
            let complete = self.running.pop_front()?;
            self.finish(complete);
        }
    }

    fn is_overdue(&self) -> bool {
        let limit = Duration::from_millis(AUDIT_OVERDUE_MS);
        self.running.front().is_some_and(|oldest| oldest.started_at.elapsed() >= limit)
    }

    fn finish(&mut self, running: Running) {
        let Running { mut audit, holds_counted, holds_found, .. } = running;
        if holds_counted != holds_found {
            let what = format!("found {holds_found} live holds, expected {holds_counted}");
            note(&mut audit.violations, || what);
        }
        self.done.truncate(AUDITS_KEPT - 1);
        self.done.push_front(audit);
    }
}

impl Finding {
    fn of(cell: &Cell) -> Self {
        match &cell.slot {
            Slot::Vacant => Self::Vacant,
            Slot::Fenced(..) => Self::Fenced,
            Slot::Passive(passive) => Self::Map {
                digest: passive.digest,
                tally: passive.tally,
                live_holds: 0,
                violation: None,
            },
            Slot::Active(trip) => long_running_if(is_large(trip.map()), || Self::Map {
                digest: trip.map().digest(),
                tally: Tally::of(trip.map()),
                live_holds: trip.map().view().live_holds(),
                violation: invariants::check(trip.map()).err(),
            }),
        }
    }
}

impl Running {
    /// Whether a trip existed at the mark and has not been visited.
    fn needs(&self, number: usize) -> bool {
        number < self.trips && self.seen[number / 64] & (1 << (number % 64)) == 0
    }

    fn add(&mut self, number: usize, Cell { id, .. }: &Cell, finding: &Finding) {
        self.seen[number / 64] |= 1 << (number % 64);
        self.seen_count += 1;
        let audit = &mut self.audit;
        match finding {
            Finding::Vacant => return,
            Finding::Fenced => audit.fenced += 1,
            Finding::Map { digest, tally, live_holds, violation } => {
                if let Some(violation) = violation {
                    note(&mut audit.violations, || format!("trip {id}: {violation}"));
                }
                if !tally.is_conserved() {
                    let what = || format!("trip {id}: places are not conserved: {tally:?}");
                    note(&mut audit.violations, what);
                }
                if *digest == Passive::UNKNOWN_DIGEST {
                    audit.skipped_digest = audit.skipped_digest.wrapping_add(share(id, *digest));
                }
                self.holds_found += live_holds;
                audit.tally.add(tally);
                audit.digest = audit.digest.wrapping_add(share(id, *digest));
            }
        }
        audit.trips += 1;
    }
}

fn note(violations: &mut Vec<String>, violation: impl FnOnce() -> String) {
    if violations.len() < MAX_VIOLATIONS {
        violations.push(violation());
    }
}

impl ShardHandle {
    /// How far this replica is with the audit for a mark; `None` unless that audit is running.
    pub async fn audit_progress(&self, index: u64) -> Option<AuditProgress> {
        self.request(|reply| ShardMessage::GetAuditProgress(index, reply)).await.flatten()
    }
}

impl Shard {
    /// Proposes an audit mark.
    pub(super) fn start_audit(&mut self, reply: oneshot::Sender<Result<u64, Failure>>) {
        let leadership = self.leadership();
        if !leadership.leads {
            let _ = reply.send(Err(Failure::NotLeader { leader: leadership.leader }));
            return;
        }
        let proposal = self.proposer.sequencer.audit();
        self.upkeep.audits.waiting.push((proposal, reply));
    }

    /// Starts the audit for an applied mark.
    pub(super) fn audit_mark(&mut self, index: u64, proposal: u64) {
        self.upkeep.audits.answer(proposal, Ok(index));
        if index < self.upkeep.audits.from {
            return;
        }
        if self.upkeep.audits.running.len() == AUDITS_KEPT {
            // The results of the newer audits would replace that of the oldest one anyway.
            self.upkeep.audits.running.pop_front();
        }
        let trips = self.directory.cells().len();
        let skipped_digest = self.directory.damaged.skips().map_or(0, |skips| skips.digest);
        self.upkeep.audits.running.push_back(Running {
            audit: Audit { index, skipped_digest, ..Audit::default() },
            started_at: Instant::now(),
            trips,
            next: 0,
            seen: vec![0; trips.div_ceil(64)],
            seen_count: 0,
            holds_counted: self.directory.load().live_holds,
            holds_found: 0,
        });
        self.schedule_audit_step();
    }

    /// Checks trips for [`AUDIT_STEP_MICROS`], and schedules the next step.
    pub(super) fn audit_step(&mut self) {
        let started = self.clock.micros();
        let mut took = 0;
        while let Some(number) = self.upkeep.audits.advance() {
            if took >= AUDIT_STEP_MICROS {
                break;
            }
            self.upkeep.audits.visit(number, &self.directory.cells()[number]);
            took = self.clock.micros().saturating_sub(started);
        }
        let step = self.upkeep.audits.next_step.take();
        if step == Some(Step::WithinBudget) {
            let charged = if self.upkeep.audits.is_overdue() { took / 4 } else { took };
            self.proposer.scheduler.audit_budget().settle(Duration::from_micros(charged));
        }
        self.schedule_audit_step();
    }

    /// Lets the running audits visit a trip before it changes.
    pub(super) fn audit_before_change(&mut self, number: u32) {
        if !self.upkeep.audits.running.is_empty()
            && let Some(cell) = self.directory.cells().get(number as usize)
        {
            self.upkeep.audits.visit(number as usize, cell);
        }
    }

    fn schedule_audit_step(&mut self) {
        if self.upkeep.audits.running.is_empty() || self.upkeep.audits.next_step.is_some() {
            return;
        }
        let (step, delay) = match self.proposer.log {
            Some(_) => {
                (Step::WithinBudget, self.proposer.scheduler.audit_budget().reserve(Instant::now()))
            }
            None => (Step::AtFullSpeed, Duration::ZERO),
        };
        self.upkeep.audits.next_step = Some(step);
        self.queue_step(delay, ShardMessage::AuditStep);
    }
}
