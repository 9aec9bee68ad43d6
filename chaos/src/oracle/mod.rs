//! The test oracle. It observes every applied entry and client reply, replays the log on separate
//! seat maps and passes the resulting events to the invariants.
//!
//! * `replicas`, `calls` and `observations` take in what happens, and pair it with the `replay`.
//! * `backup` copies trips from the replay, and recovers their exchanges.
//! * `journal` keeps the history of calls, `leaders` the elections, and `coverage` the counters.
//! * `signals` wakes the tasks that wait for an event, and `results` gives the verdict.

mod backup;
mod called;
mod calls;
mod coverage;
mod journal;
mod leaders;
mod observations;
pub mod recording;
mod replay;
mod replicas;
mod results;
mod signals;
mod spill;

use std::collections::BTreeMap;
use std::sync::Arc;

use actors::ids::{CommandId, LogPosition, ShardId, TripId};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::devices::trace::Trace;
use crate::invariant::{Event, InvariantChecker, Observation, Timeline, Violation};
use journal::Journal;
use leaders::Leaders;
use replay::{END, Replay};

pub use called::Called;
pub use calls::Asked;
pub use coverage::{Coverage, ExchangeCoverage};
pub use recording::Recording;
pub use results::Explained;

/// The oracle. Clones share state.
#[derive(Clone)]
pub struct Oracle {
    trace: Trace,
    shared: Arc<Mutex<Shared>>,
    /// Notified when a client receives a successful reply.
    yes: Arc<Notify>,
    /// The node that most recently received a snapshot.
    snapshots: watch::Sender<u64>,
    /// Notified on each violation.
    violated: Arc<Notify>,
}

#[derive(Default)]
struct Shared {
    /// By process incarnation and shard.
    reloads: BTreeMap<(u64, ShardId), u64>,
    checker: InvariantChecker,
    replays: BTreeMap<ShardId, Replay>,
    watermarks: BTreeMap<TripId, LogPosition>,
    /// The watermark when each id was first sent. A late retry returns its original position.
    floors: BTreeMap<(TripId, CommandId), LogPosition>,
    /// How many copies with each id have reached a shard.
    copies: BTreeMap<CommandId, u64>,
    answers: BTreeMap<&'static str, u64>,
    entries: u64,
    /// The latest log time of all shards, in milliseconds.
    log_time_ms: u64,
    journal: Journal,
    leaders: Leaders,
    coverage: Coverage,
    /// Shard and time of the last successful reply.
    last_yes: Option<(ShardId, u64)>,
}

impl Oracle {
    /// Creates an oracle that writes to `trace`.
    #[must_use]
    pub fn new(trace: Trace) -> Self {
        let shared = Arc::default();
        let yes = Arc::default();
        let violated = Arc::default();
        Self { trace, shared, yes, snapshots: watch::Sender::new(0), violated }
    }

    /// Updates the timeline. `note` also receives the true time.
    pub(crate) fn note_time(&self, note: impl FnOnce(&mut Timeline, u64)) {
        note(&mut self.shared.lock().checker.timeline.lock(), self.trace.now_ms());
    }

    /// Updates the coverage counters.
    pub fn covered(&self, note: impl FnOnce(&mut Coverage)) {
        note(&mut self.shared.lock().coverage);
    }

    /// Records that a liveness condition was met.
    pub fn came_about(&self) {
        self.look(&mut self.shared.lock(), &Event::CameAbout);
    }

    /// Records a violation of `invariant` that the simulator observed directly.
    pub(crate) fn violation(&self, invariant: &'static str, what: String) {
        self.trace.line(format_args!("VIOLATION {invariant}: {what}"));
        let at_ms = self.trace.now_ms();
        self.shared.lock().checker.record(Violation { invariant, what, at_ms, command: None });
        self.violated.notify_one();
    }

    /// Records a liveness violation.
    pub fn stuck(&self, what: &str) {
        self.look(&mut self.shared.lock(), &Event::Stuck(what));
    }

    /// Replays a shard: one trip up to a position, or everything there is.
    fn replay(&self, shared: &mut Shared, shard: ShardId, upto: Option<(&TripId, LogPosition)>) {
        let (trip, position) = upto.unzip();
        self.replay_to(shared, shard, trip, position.unwrap_or(END));
    }

    /// Replays one trip, or all of them, up to a position.
    fn replay_to(
        &self,
        shared: &mut Shared,
        shard: ShardId,
        trip: Option<&TripId>,
        upto: LogPosition,
    ) {
        let mut replays = std::mem::take(&mut shared.replays);
        let replay = replays.entry(shard).or_default();
        let mut decided = |before: &[Observation<'_>], event: &Event<'_>| {
            before.iter().for_each(|one| self.check(&mut shared.checker, one));
            self.look(shared, event);
        };
        match trip {
            Some(trip) => replay.run(trip, upto, &mut decided),
            None => replay.run_all(upto, &mut decided),
        }
        shared.replays = replays;
    }

    fn look(&self, shared: &mut Shared, event: &Event<'_>) {
        self.report(shared.checker.look(self.trace.now_ms(), event));
    }

    fn report(&self, violations: Vec<Violation>) {
        for Violation { invariant, what, .. } in violations {
            self.trace.line(format_args!("VIOLATION {invariant}: {what}"));
            self.violated.notify_one();
        }
    }
}

#[cfg(test)]
mod tests;
