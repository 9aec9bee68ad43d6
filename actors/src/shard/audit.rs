//! Audits: every replica checks and digests all trips at the same log index.
//!
//! A shard can have hundreds of thousands of trips, so audits run incrementally. A trip is visited
//! before any command changes it, so each is seen in its state at the audit mark.

use std::collections::VecDeque;

use tokio::sync::oneshot;

use super::{Shard, ShardMessage};
use crate::limits::{AUDIT_STEP_MICROS, AUDITS_KEPT, MAX_VIOLATIONS};
use crate::request::Failure;
use crate::seat_map::invariants;
use crate::trips::audit::{Audit, Tally, share};
use crate::trips::directory::{Cell, Slot};
use crate::trips::trip::{is_large, long_running_if};

/// The audits of a shard.
#[derive(Default)]
pub(super) struct Audits {
    /// Completed audits, newest first.
    done: VecDeque<Audit>,
    running: Option<Running>,
    /// First index at which all trips are consistent. Restored records may be newer than their
    /// manifest.
    from: u64,
    /// Callers waiting for a mark to be applied, by proposal id.
    waiting: Vec<(u64, oneshot::Sender<Result<u64, Failure>>)>,
}

/// An audit in progress.
struct Running {
    audit: Audit,
    /// How many trips there were at the mark.
    trips: usize,
    /// The next trip to scan.
    next: usize,
    /// Bitmap of visited trips.
    seen: Vec<u64>,
    /// The directory's live hold count at the mark, to compare with `holds_found`.
    holds_counted: usize,
    holds_found: usize,
}

impl Audits {
    /// The result for a mark. `None` if the audit is unfinished or was skipped after a restore.
    pub(super) fn get(&self, index: u64) -> Option<Audit> {
        self.done.iter().find(|audit| audit.index == index).cloned()
    }

    /// Replies to the caller that requested a mark.
    pub(super) fn answer(&mut self, proposal: u64, outcome: Result<u64, Failure>) {
        if let Some(at) = self.waiting.iter().position(|(p, _)| *p == proposal) {
            let _ = self.waiting.swap_remove(at).1.send(outcome);
        }
    }

    /// Cancels the running audit and skips marks before `from`.
    pub(super) fn restart(&mut self, from: u64) {
        (self.running, self.from) = (None, from);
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

impl Running {
    /// Checks a trip unless it was already visited.
    fn visit(&mut self, number: usize, cell: &Cell) {
        let (word, bit) = (number / 64, 1 << (number % 64));
        if self.seen[word] & bit != 0 {
            return;
        }
        self.seen[word] |= bit;
        let Audit { trips, fenced, violations, tally: sum, digest: digests, .. } = &mut self.audit;
        *trips += u64::from(!matches!(cell.slot, Slot::Vacant));
        let (digest, tally) = match &cell.slot {
            Slot::Vacant => return,
            Slot::Fenced(..) => {
                *fenced += 1;
                return;
            }
            Slot::Passive(passive) => (passive.digest, passive.tally),
            Slot::Active(trip) => {
                self.holds_found += trip.map().view().live_holds();
                let check = || (invariants::check(trip.map()), trip.map().digest());
                let (checked, digest) = long_running_if(is_large(trip.map()), check);
                if let Err(violation) = checked {
                    note(violations, || format!("trip {}: {violation}", cell.id));
                }
                (digest, Tally::of(trip.map()))
            }
        };
        if !tally.is_conserved() {
            let id = &cell.id;
            note(violations, || format!("trip {id}: places are not conserved: {tally:?}"));
        }
        sum.add(&tally);
        *digests = digests.wrapping_add(share(&cell.id, digest));
    }
}

fn note(violations: &mut Vec<String>, violation: impl FnOnce() -> String) {
    if violations.len() < MAX_VIOLATIONS {
        violations.push(violation());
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
        let proposal = self.sequencer.audit();
        self.audits.waiting.push((proposal, reply));
    }

    /// Starts the audit for an applied mark, after completing any running audit.
    pub(super) fn audit_mark(&mut self, index: u64, proposal: u64) {
        while self.audits.running.is_some() {
            self.audit_step();
        }
        if index < self.audits.from {
            return self.audits.answer(proposal, Ok(index));
        }
        let trips = self.directory.cells().len();
        self.audits.running = Some(Running {
            audit: Audit { index, ..Audit::default() },
            trips,
            next: 0,
            seen: vec![0; trips.div_ceil(64)],
            holds_counted: self.directory.load().live_holds,
            holds_found: 0,
        });
        self.audits.answer(proposal, Ok(index));
        self.schedule_audit_step();
    }

    /// Checks trips for [`AUDIT_STEP_MICROS`].
    pub(super) fn audit_step(&mut self) {
        let Some(mut running) = self.audits.running.take() else { return };
        let until = self.clock.micros() + AUDIT_STEP_MICROS;
        while running.next < running.trips {
            running.visit(running.next, &self.directory.cells()[running.next]);
            running.next += 1;
            if self.clock.micros() >= until {
                break;
            }
        }
        if running.next == running.trips {
            return self.audits.finish(running);
        }
        self.audits.running = Some(running);
    }

    /// Lets a running audit visit a trip before it changes.
    pub(super) fn audit_before_change(&mut self, number: u32) {
        let number = number as usize;
        if let Some(running) = &mut self.audits.running
            && number < running.trips
        {
            running.visit(number, &self.directory.cells()[number]);
        }
    }

    /// Queues the next audit step at the back of the mailbox.
    pub(super) fn schedule_audit_step(&mut self) {
        if self.audits.running.is_some() {
            // The actor may be stopping.
            let _ = self.myself.cast(ShardMessage::AuditStep);
        }
    }
}
