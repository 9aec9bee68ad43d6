//! Pairs the requests, replies, reads and watch events of clients with the replay.

use actors::ids::{CommandId, LogPosition, ShardId, TripId};
use actors::request::Answer;
use actors::seat_map::{Command, Refusal};
use actors::watch::WatchEvent;

use super::{Called, Oracle, journal};
use crate::invariant::{Answered, Event, Watched};
use crate::trips::{is_managed, is_priced};

/// Placeholder id for reads.
const NO_COMMAND: CommandId = match CommandId::from_u128(u128::MAX) {
    Ok(id) => id,
    Err(_) => panic!("it is not zero"),
};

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
    pub(super) floor: LogPosition,
}

impl Oracle {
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
}
