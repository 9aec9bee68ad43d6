//! The test oracle. It observes every applied entry and client reply, replays the log on separate
//! seat maps and passes the resulting events to the invariants.

mod coverage;
mod journal;
mod leaders;
mod observations;
pub mod recording;
mod replay;
mod spill;

use std::collections::BTreeMap;
use std::sync::Arc;

use actors::audit::Audit;
use actors::entry::EntryReader;
use actors::ids::{CommandId, LogPosition, ShardId, Timestamp, TripId};
use actors::request::Answer;
use actors::seat_map::{Command, Outcome, Refusal, SeatMap};
use actors::watch::WatchEvent;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::devices::trace::Trace;
use crate::invariant::{
    Answered, Event, InvariantChecker, Observation, ReplicaStatus, Timeline, Violation, Watched,
};
use crate::report::{ClusterEvents, FaultRecord};
use crate::trips::{is_managed, is_priced};
use crate::verify::search::RULE as LINEARIZABLE;
use journal::Journal;
use leaders::Leaders;
use replay::{END, Replay};
use xxhash_rust::xxh3::xxh3_64;

pub use coverage::Coverage;
pub use recording::Recording;

/// The bits of an incarnation number above those that processes and replicas use.
const RELOAD_SHIFT: u32 = 56;

/// The outcome of a call.
#[derive(Clone, Debug)]
pub enum Called {
    /// The seat map decided.
    Decided(Outcome),
    /// The call may or may not have executed.
    Unknown,
    /// The call was not executed.
    Unavailable,
}

/// A client request, kept until its last reply.
#[derive(Clone, Debug)]
pub struct Asked {
    /// The trip.
    pub trip: TripId,
    /// The command; none for a read.
    pub command: Option<Command>,
    /// Whether every copy is marked as a possible retry.
    pub resent: bool,
    /// The newest position that any client had seen of the trip.
    floor: LogPosition,
}

/// Result of the linearizability search.
#[derive(Clone, Debug, Default)]
pub struct Explained {
    /// Calls checked.
    pub calls: u64,
    /// Searches that hit a limit, leaving their seats undecided.
    pub given_up: u64,
    /// Reasons for the unfinished searches.
    pub unfinished: Vec<String>,
}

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

impl Shared {
    /// Copies the deadlines that outages have moved into the history.
    fn note_postponed(&mut self) {
        for (hold, until) in self.replays.values().flat_map(|replay| &replay.postponed) {
            self.journal.postpone(*hold, *until);
        }
    }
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

    /// A replica is about to apply an entry.
    pub fn applied(&self, node: u64, life: u64, shard: ShardId, index: u64, payload: &[u8]) {
        let shared = &mut *self.shared.lock();
        let digest = xxh3_64(payload);
        let at = EntryReader::new(payload).map_or(0, |entry| entry.at.as_unix_ms());
        self.trace
            .line(format_args!("node {node} shard {shard} applies {index} of {at}: {digest:016x}"));
        // The replay cannot go back to the restored state.
        if shared.checker.has_lost_entries {
            return;
        }
        let stamp = Timestamp::from_unix_ms(at);
        shared.checker.timeline.lock().applied(shard, index, stamp, self.trace.now_ms());
        // The order of entries is checked anew after each reload.
        let life = life + (shared.reloads.get(&(life, shard)).unwrap_or(&0) << RELOAD_SHIFT);
        self.look(shared, &Event::Applied { node, life, shard, index, payload });
        let replay = shared.replays.entry(shard).or_default();
        if let Err(what) = replay.add(index, payload) {
            self.look(shared, &Event::Stuck(&format!("shard {shard}, entry {index}: {what}")));
        }
        shared.entries += 1;
        shared.log_time_ms = shared.log_time_ms.max(at);
    }

    /// A repair has restored a shard, which applies the entries after its snapshot again.
    pub(crate) fn reloaded(&self, life: u64, shard: ShardId) {
        *self.shared.lock().reloads.entry((life, shard)).or_default() += 1;
    }

    /// Updates the timeline. `note` also receives the true time.
    pub(crate) fn note_time(&self, note: impl FnOnce(&mut Timeline, u64)) {
        note(&mut self.shared.lock().checker.timeline.lock(), self.trace.now_ms());
    }

    /// Checks a replica's Raft status.
    pub fn stands(&self, status: &ReplicaStatus) {
        self.look(&mut self.shared.lock(), &Event::Stands(status));
    }

    /// Registers a new request. `resent` means that every copy is marked as a possible retry.
    #[must_use]
    pub fn asked(&self, trip: &TripId, command: Option<Command>, resent: bool) -> Asked {
        let shared = &mut *self.shared.lock();
        let mut floor = shared.watermarks.get(trip).copied().unwrap_or_default();
        if let Some(command) = command.as_ref().filter(|command| command.body.is_deduplicated()) {
            shared.checker.timeline.lock().sent(command.id, self.trace.now_ms());
            floor = *shared.floors.entry((trip.clone(), command.id)).or_insert(floor);
        }
        Asked { trip: trip.clone(), command, resent, floor }
    }

    /// An answer reaches a client.
    pub fn answered(&self, shard: ShardId, asked: &Asked, answer: &Answer) {
        let shared = &mut *self.shared.lock();
        *shared.answers.entry(answer.code()).or_default() += 1;
        let Asked { trip, command, resent, floor } = asked;
        let command = command.as_ref();
        let resent = *resent;
        let floor = *floor;
        let id = command.map_or(NO_COMMAND, |command| command.id);
        let decided = None;
        let first = true;
        let map = None;
        let mut answered =
            Answered { trip, id, answer, floor, command, decided, first, resent, map };
        self.trace.line(format_args!("{id} on {} returned {}", trip.as_str(), answer.code()));
        let Answer::Decided { position, outcome, .. } = answer else {
            return self.look(shared, &Event::Answered(answered));
        };
        if *outcome == Err(Refusal::TripNotFound) {
            return self.not_found(shared, shard, asked);
        }
        if outcome.is_ok() {
            shared.last_yes = Some((shard, self.trace.now_ms()));
            self.yes.notify_waiters();
        }
        self.replay(shared, shard, Some((trip, *position)));
        let mut replays = std::mem::take(&mut shared.replays);
        let name;
        if let Some(replayed) = replays.entry(shard).or_default().trip(trip) {
            name = replayed.name_at(trip, *position);
            answered.trip = &name;
            answered.decided = command.and_then(|c| replayed.decided(*position, c.id));
            answered.first = command.is_none_or(|command| replayed.is_first(command));
            answered.map = replayed.map.as_ref().filter(|map| map.position() == *position);
        }
        self.look(shared, &Event::Answered(answered));
        shared.replays = replays;
        let newest = shared.watermarks.entry(trip.clone()).or_default();
        *newest = (*newest).max(*position);
    }

    /// Records a finished call that started at `asked_us`. `fresh` means that no other command uses
    /// its id.
    pub fn called(
        &self,
        trip: &TripId,
        command: &Command,
        called: &Called,
        (asked_us, fresh): (u64, bool),
    ) {
        let shared = &mut *self.shared.lock();
        let times = journal::CallTimes {
            invoked_us: asked_us,
            completed_us: self.trace.now_us(),
            log_time_ms: shared.log_time_ms,
        };
        // The history format cannot express updates, deletions and bundles.
        if !is_managed(trip) && !is_priced(trip) {
            shared.journal.add(trip, command, called, times, fresh);
        }
        if fresh && matches!(called, Called::Unavailable) {
            self.look(shared, &Event::Denied { trip, id: command.id });
        }
    }

    /// Checks linearizability. Call after all clients have finished.
    pub fn explain(&self) -> Explained {
        let shared = &mut *self.shared.lock();
        for shard in shared.replays.keys().copied().collect::<Vec<_>>() {
            self.replay(shared, shard, None);
        }
        shared.note_postponed();
        let verdict = shared.journal.verify();
        self.look(shared, &Event::Explained(&verdict));
        shared.journal.keep(&verdict);
        let mut search = verdict.rules.iter().filter(|rule| rule.rule == LINEARIZABLE);
        let (calls, given_up) = search.next().map_or((0, 0), |rule| (rule.checked, rule.undecided));
        Explained { calls, given_up, unfinished: verdict.unfinished().collect() }
    }

    /// A read reaches a client.
    pub fn read(&self, shard: ShardId, asked: &Asked, position: LogPosition, digest: u64) {
        let shared = &mut *self.shared.lock();
        let Asked { trip, floor, .. } = asked;
        self.replay(shared, shard, Some((trip, position)));
        let mut replays = std::mem::take(&mut shared.replays);
        let replayed = replays.entry(shard).or_default().trip(trip);
        let map = replayed.and_then(|trip| trip.map.as_ref());
        let map = map.filter(|map| map.position() == position);
        self.look(shared, &Event::Read { trip, position, digest, floor: *floor, map });
        shared.replays = replays;
        let newest = shared.watermarks.entry(trip.clone()).or_default();
        *newest = (*newest).max(position);
    }

    /// Checks an event received by a watcher at version `has`, and returns its new version.
    pub fn watched(
        &self,
        shard: ShardId,
        trip: &TripId,
        has: Option<u64>,
        event: &WatchEvent,
    ) -> u64 {
        let shared = &mut *self.shared.lock();
        let (position, version) = match event {
            WatchEvent::Snapshot(map) => (map.position(), map.version()),
            WatchEvent::Change(change, _) => (change.pos, change.version),
        };
        self.replay(shared, shard, Some((trip, position)));
        shared.coverage.changes_watched += 1;
        let mut replays = std::mem::take(&mut shared.replays);
        let replayed = replays.entry(shard).or_default().trip(trip);
        let change = replayed.and_then(|trip| trip.change(version));
        let then = replayed.and_then(|trip| trip.version_at(position));
        self.look(shared, &Event::Watched(Watched { trip, has, event, change, version: then }));
        shared.replays = replays;
        version
    }

    /// Checks a replica's audit result.
    pub fn audited(&self, node: u64, shard: ShardId, audit: &Audit) {
        let shared = &mut *self.shared.lock();
        self.replay(shared, shard, None);
        self.look(shared, &Event::Audited { node, shard, audit });
    }

    /// Position of the trip's latest change applied by any replica.
    #[must_use]
    pub fn newest(&self, shard: ShardId, trip: &TripId) -> Option<LogPosition> {
        let shared = &mut *self.shared.lock();
        self.replay(shared, shard, None);
        let trip = shared.replays.entry(shard).or_default().trip(trip)?;
        trip.map.as_ref().map(SeatMap::position)
    }

    /// Checks a replica's final state of a trip.
    pub fn at_rest(&self, node: u64, shard: ShardId, trip: &TripId, map: &SeatMap) {
        let shared = &mut *self.shared.lock();
        self.replay(shared, shard, None);
        let mut replays = std::mem::take(&mut shared.replays);
        let replay = replays.entry(shard).or_default();
        if let Some(logged) = replay.trip(trip)
            && let Some(replayed) = &logged.map
        {
            let trip = &logged.name_at(trip, END);
            self.look(shared, &Event::AtRest { node, trip, map, replayed });
        }
        shared.replays = replays;
    }

    /// Notified when a client receives a successful reply.
    #[must_use]
    pub fn answers_come(&self) -> Arc<Notify> {
        Arc::clone(&self.yes)
    }

    /// Reports each node that receives a complete snapshot from a peer.
    #[must_use]
    pub fn snapshots_come(&self) -> watch::Receiver<u64> {
        self.snapshots.subscribe()
    }

    /// Records that a node received a complete snapshot.
    pub fn snapshot_comes(&self, node: u64) {
        self.snapshots.send_replace(node);
    }

    /// Notified on each violation.
    #[must_use]
    pub fn violated(&self) -> Arc<Notify> {
        Arc::clone(&self.violated)
    }

    /// Shard of the last successful reply.
    #[must_use]
    pub fn answered_last(&self) -> Option<ShardId> {
        self.shared.lock().last_yes.map(|(shard, _)| shard)
    }

    /// Whether a command succeeded in the last `ms` milliseconds.
    #[must_use]
    pub fn said_yes_within(&self, ms: u64) -> bool {
        let last = self.shared.lock().last_yes;
        last.is_some_and(|(_, at)| self.trace.now_ms() - at <= ms)
    }

    /// Records that a node gained or lost leadership of a shard.
    pub fn believes(&self, node: u64, shard: u32, leads: bool) {
        let shared = &mut *self.shared.lock();
        shared.coverage.elections += u64::from(leads);
        shared.leaders.believes(self.trace.now_ms(), shard, node, leads);
    }

    /// Records that a node's process exited.
    pub fn gone(&self, node: u64) {
        self.shared.lock().leaders.gone(self.trace.now_ms(), node);
    }

    /// Updates the coverage counters.
    pub fn covered(&self, note: impl FnOnce(&mut Coverage)) {
        note(&mut self.shared.lock().coverage);
    }

    /// The coverage counters.
    #[must_use]
    pub fn coverage(&self) -> Coverage {
        let shared = self.shared.lock();
        shared.replays.values().fold(shared.coverage, |all, replay| replay.add_to(all))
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

    /// Trips of a shard that the log has opened.
    #[must_use]
    pub fn trips(&self, shard: ShardId) -> Vec<TripId> {
        self.shared.lock().replays.get(&shard).map(Replay::trips).unwrap_or_default()
    }

    /// The stored violations and the counts per invariant.
    #[must_use]
    pub fn verdict(&self) -> (Vec<Violation>, BTreeMap<&'static str, u64>) {
        let shared = self.shared.lock();
        (shared.checker.found().to_vec(), shared.checker.counts().clone())
    }

    /// Builds the final recording, moving the call history out of the oracle.
    #[must_use]
    pub fn recording(&self, faults: Vec<FaultRecord>) -> Recording {
        let shared = &mut *self.shared.lock();
        shared.note_postponed();
        let found = shared.checker.found();
        let contradictions = shared.journal.contradictions(found);
        let mut rules = shared.checker.rules();
        rules.extend(shared.journal.rules(&rules));
        let course = ClusterEvents {
            faults,
            counts_when:
                "A fault counts only if a command succeeded in the preceding two seconds. \
                 Numbers without a unit are node ids."
                    .to_owned(),
            leaders: shared.leaders.changes().to_vec(),
            found_ms: found.iter().map(|violation| violation.at_ms).collect(),
            waits: None,
        };
        let history = std::mem::take(&mut shared.journal).into_history();
        Recording { course, history, rules, contradictions }
    }

    /// Answers by their codes.
    #[must_use]
    pub fn answers(&self) -> BTreeMap<&'static str, u64> {
        self.shared.lock().answers.clone()
    }

    /// Entries that were applied, on all replicas together.
    #[must_use]
    pub fn entries(&self) -> u64 {
        self.shared.lock().entries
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

/// Placeholder id for reads.
const NO_COMMAND: CommandId = match CommandId::from_u128(u128::MAX) {
    Ok(id) => id,
    Err(_) => panic!("it is not zero"),
};

#[cfg(test)]
mod tests;
