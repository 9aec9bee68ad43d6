//! Proposal rounds: decides when the shards of a node propose, and which of them.
//!
//! Much of an entry's cost is fixed, and entries that reach the log together share wake-ups, peer
//! messages and fsyncs. A round therefore begins when the previous one has ended, and takes an
//! entry from every shard that has commands. Rounds overlap if they are large, or if a commit
//! mostly waits for the network or the disk ([`overlap`]). A round may wait briefly for callers
//! that have just been answered ([`closed_loop`]).

mod closed_loop;
mod overlap;

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use self::closed_loop::ClosedLoop;
pub(crate) use self::overlap::CpuClock;
use self::overlap::Overlap;
use crate::limits::{
    BUSY_COMMANDS, LARGE_ENTRY_COMMANDS, MAX_ENTRY_COMMANDS, MAX_ROUND_WAIT_MS, MAX_SEAL_WAIT_MS,
    MIN_FOLLOWING_COMMANDS, PACE_MICROS,
};

/// A shard's commands. An entry without commands counts as one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Backlog {
    /// Commands that it could propose now.
    pub(crate) waiting: usize,
    pub(crate) in_flight: usize,
    /// The shard uses an earlier shard's log, so its commands add no entry.
    pub(crate) shares_log: bool,
}

/// The rounds of one node.
pub(crate) struct Rounds {
    /// The shards with a backlog.
    shards: BTreeMap<u64, Slot>,
    totals: Totals,
    /// When the last round began or, once it has, ended.
    changed_at: Instant,
    /// The commands of the last round.
    last_commands: usize,
    /// A decaying maximum of the commands per round.
    peak_commands: usize,
    overlap: Overlap,
    closed_loop: ClosedLoop,
}

#[derive(Clone, Copy, Debug, Default)]
struct Slot {
    backlog: Backlog,
    /// It was asked to propose and has not answered yet.
    is_asked: bool,
    /// It took part in the last round.
    took_part: bool,
}

/// Sums over shards.
#[derive(Clone, Copy, Debug, Default)]
struct Totals {
    waiting: usize,
    in_flight: usize,
    /// Shards with waiting commands and nothing in flight.
    ready: usize,
    /// Shards of the last round that are not done.
    unfinished: usize,
    /// Those of them that have yet to seal their entry.
    sealing: usize,
    /// Shards with a backlog and a log of their own.
    logs: usize,
}

impl Rounds {
    pub(crate) fn new(cpu_clock: CpuClock, now: Instant) -> Self {
        Self {
            shards: BTreeMap::new(),
            totals: Totals::default(),
            changed_at: now,
            last_commands: 0,
            peak_commands: 0,
            overlap: Overlap::new(cpu_clock, now),
            closed_loop: ClosedLoop::default(),
        }
    }

    /// Records the time from proposing an entry to applying it.
    pub(crate) fn committed(&mut self, commit_time: Duration) {
        self.overlap.committed(commit_time);
    }

    /// Records a shard's backlog. `has_answered` means that it has proposed for its round.
    pub(crate) fn report(
        &mut self,
        shard: u64,
        backlog: Backlog,
        has_answered: bool,
        now: Instant,
    ) {
        let old = self.shards.get(&shard).copied().unwrap_or_default();
        let new = Slot { backlog, is_asked: old.is_asked && !has_answered, ..old };
        let was_running = self.totals.unfinished > 0;
        self.totals.replace(old.totals(), new.totals());
        self.closed_loop.observe(self.totals.unanswered());
        if was_running && self.totals.unfinished == 0 {
            self.changed_at = now;
        }
        if backlog.waiting + backlog.in_flight == 0 && !new.is_asked {
            self.shards.remove(&shard);
        } else {
            self.shards.insert(shard, new);
        }
    }

    /// When the next round begins, unless a report changes that.
    pub(crate) fn due(&self) -> Option<Instant> {
        self.overlap_due().into_iter().chain(self.batch_due()).min()
    }

    /// Whether commands arrive one by one, so that waiting for others to join a round is useless.
    pub(crate) fn is_light(&self) -> bool {
        self.peak_commands <= 1 && self.totals.unanswered() <= 1 && self.closed_loop.callers() <= 1
    }

    /// When the waiting commands get a round however few they are, if the CPU can afford that.
    fn overlap_due(&self) -> Option<Instant> {
        self.overlap.allowed_at().filter(|_| self.totals.waiting > 0)
    }

    /// When the next round begins if it has to share its cost among many commands.
    fn batch_due(&self) -> Option<Instant> {
        let is_busy = self.last_commands >= BUSY_COMMANDS;
        let expected = self.closed_loop.callers().max(if is_busy { self.peak_commands } else { 0 });
        let wait = match self.totals {
            _ if self.is_full() => Duration::ZERO,
            Totals { ready: 0, .. } => return None,
            Totals { unfinished: 1.., .. } => Duration::from_millis(MAX_ROUND_WAIT_MS),
            // Closed-loop clients are about to send their next commands.
            Totals { waiting, .. } if waiting < expected => Duration::from_micros(PACE_MICROS),
            _ => Duration::ZERO,
        };
        Some(self.changed_at + wait)
    }

    /// Until when sealed entries wait for the rest of their round, if any shard has yet to seal.
    pub(crate) fn sealing_until(&self) -> Option<Instant> {
        (self.totals.sealing > 0).then(|| self.changed_at + Duration::from_millis(MAX_SEAL_WAIT_MS))
    }

    /// Begins a round and returns the shards that take part.
    pub(crate) fn begin(&mut self, now: Instant) -> Vec<u64> {
        let overlaps = self.is_full() || self.overlap_due().is_some_and(|due| due <= now);
        let mut members = Vec::new();
        let mut commands = 0;
        for (&shard, slot) in &mut self.shards {
            let old = slot.totals();
            slot.took_part = old.waiting > 0 && (overlaps || old.in_flight == 0);
            if slot.took_part {
                slot.is_asked = true;
                commands += old.waiting;
                members.push(shard);
            }
            self.totals.replace(old, slot.totals());
        }
        self.changed_at = now;
        self.last_commands = commands;
        self.peak_commands = commands.max(self.peak_commands * 15 / 16);
        self.overlap.began(now);
        self.closed_loop.began(self.totals.unanswered());
        members
    }

    /// Begins a round at once if `shard` has the only command of a lightly loaded node.
    pub(crate) fn begin_alone(&mut self, shard: u64, now: Instant) -> bool {
        let is_alone = self.is_light()
            && self.totals.ready == 1
            && self.shards.get(&shard).is_some_and(|slot| slot.totals().ready == 1);
        is_alone && self.begin(now) == [shard]
    }

    /// Whether enough commands wait for a round that overlaps the last one. They must match both
    /// the commands in flight and the last round, so that rounds do not shrink under load.
    fn is_full(&self) -> bool {
        let least = MIN_FOLLOWING_COMMANDS * self.totals.logs.max(1);
        let last = self.last_commands.min(LARGE_ENTRY_COMMANDS);
        self.totals.waiting >= self.totals.in_flight.max(last).max(least).min(MAX_ENTRY_COMMANDS)
    }
}

impl Slot {
    fn totals(self) -> Totals {
        let Backlog { mut waiting, mut in_flight, shares_log } = self.backlog;
        if self.is_asked {
            in_flight += std::mem::take(&mut waiting);
        }
        let ready = usize::from(waiting > 0 && in_flight == 0);
        let unfinished = usize::from(self.took_part && (self.is_asked || in_flight > 0));
        let sealing = usize::from(self.took_part && self.is_asked);
        let logs = usize::from(waiting + in_flight > 0 && !shares_log);
        Totals { waiting, in_flight, ready, unfinished, sealing, logs }
    }
}

impl Totals {
    fn unanswered(self) -> usize {
        self.waiting + self.in_flight
    }

    fn replace(&mut self, old: Self, new: Self) {
        self.waiting = self.waiting + new.waiting - old.waiting;
        self.in_flight = self.in_flight + new.in_flight - old.in_flight;
        self.ready = self.ready + new.ready - old.ready;
        self.unfinished = self.unfinished + new.unfinished - old.unfinished;
        self.sealing = self.sealing + new.sealing - old.sealing;
        self.logs = self.logs + new.logs - old.logs;
    }
}

#[cfg(test)]
mod tests;
