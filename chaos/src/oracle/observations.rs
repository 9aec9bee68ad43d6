//! Pairs reply status, trip lists and feed reads with the replay, and passes them to the invariants.

use actors::feed::{FeedChange, FeedInfo};
use actors::ids::{CommandId, LogPosition, ShardId, TripId};
use actors::request::Answer;
use actors::seat_map::{ClusterVersion, ReplyStatus, SeatMap};

use super::replay::END;
use super::{Asked, Oracle, Shared};
use crate::invariant::{Admission, InvariantChecker, Observation, id_scope};

impl Oracle {
    /// The highest cluster version that any replica of the shard has applied.
    pub(crate) fn version(&self, shard: ShardId) -> ClusterVersion {
        self.shared.lock().replays.entry(shard).or_default().version
    }

    /// A copy of a request reaches a shard.
    pub(crate) fn admitted(&self, shard: ShardId, trip: &TripId, id: CommandId) -> Admission {
        let shared = &mut *self.shared.lock();
        *shared.copies.entry(id).or_default() += 1;
        Admission {
            applied_index: shared.replays.entry(shard).or_default().newest,
            floor: shared.watermarks.get(trip).copied().unwrap_or_default(),
            id_scope: id_scope(trip),
        }
    }

    /// A shard answers that copy. The network may still lose or duplicate the reply.
    pub(crate) fn replied(
        &self,
        asked: &Asked,
        admission: Admission,
        answer: &Answer,
        status: &ReplyStatus,
    ) {
        if let (Some(command), &Answer::Decided { ref outcome, position, .. }) =
            (&asked.command, answer)
        {
            let copies = self.shared.lock().copies[&command.id];
            self.observe(&Observation::Replied {
                command,
                admission,
                copies,
                position,
                outcome,
                status,
            });
        }
    }

    pub(super) fn not_found(&self, shared: &mut Shared, shard: ShardId, asked: &Asked) {
        let Asked { ref trip, floor, .. } = *asked;
        self.replay(shared, shard, Some((trip, END)));
        let map = shared.replays[&shard].trip(trip).and_then(|trip| trip.map.as_ref());
        let opened_at = map.map(SeatMap::opened_at);
        self.check(&mut shared.checker, &Observation::NotFound { trip, floor, opened_at });
    }

    /// Checks the changes that a replica returned for a read from offset `from`.
    pub(crate) fn feed_read(&self, node: u64, shard: ShardId, from: u64, changes: &[FeedChange]) {
        let Some(last) = changes.last() else { return };
        let shared = &mut *self.shared.lock();
        self.replay_to(shared, shard, None, last.change.pos);
        for (offset, change) in (from..).zip(changes) {
            let logged = shared.replays[&shard].feed.get(offset as usize);
            self.check(
                &mut shared.checker,
                &Observation::FeedRead { node, offset, change, logged },
            );
        }
    }

    /// The number of changes in the shard's log.
    pub(crate) fn feed_end(&self, shard: ShardId) -> u64 {
        let shared = &mut *self.shared.lock();
        self.replay(shared, shard, None);
        shared.replays[&shard].feed.len() as u64
    }

    /// Checks a replica's final trips, feed offsets and consumer groups.
    pub(crate) fn shard_at_rest(
        &self,
        node: u64,
        shard: ShardId,
        trips: &[TripId],
        info: &FeedInfo,
    ) {
        self.observe(&Observation::FeedEnd { node, shard, info, logged: self.feed_end(shard) });
        self.observe(&Observation::Listed { node, trips, logged: &self.trips(shard) });
    }

    /// Records that a restore has lost an acknowledged command. This ends the replay.
    pub(crate) fn lost(&self, trip: &TripId, position: LogPosition) {
        self.shared.lock().checker.has_lost_entries = true;
        self.observe(&Observation::CommandLost { trip, position });
    }

    /// Passes an observation to the invariants.
    pub(crate) fn observe(&self, observation: &Observation<'_>) {
        self.check(&mut self.shared.lock().checker, observation);
    }

    pub(super) fn check(&self, checker: &mut InvariantChecker, observation: &Observation<'_>) {
        self.report(checker.observe(self.trace.now_ms(), observation));
    }
}
