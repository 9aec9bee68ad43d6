//! Takes in what the replicas apply and report, and compares their state with the replay.

use actors::audit::Audit;
use actors::entry::EntryReader;
use actors::ids::{LogPosition, ShardId, Timestamp, TripId};
use actors::seat_map::SeatMap;
use xxhash_rust::xxh3::xxh3_64;

use super::Oracle;
use super::replay::{END, Replay};
use crate::invariant::{Event, ReplicaStatus};

/// The bits of an incarnation number above those that processes and replicas use.
const RELOAD_SHIFT: u32 = 56;

impl Oracle {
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

    /// Checks a replica's Raft status.
    pub fn stands(&self, status: &ReplicaStatus) {
        self.look(&mut self.shared.lock(), &Event::Stands(status));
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

    /// Trips of a shard that the log has opened.
    #[must_use]
    pub fn trips(&self, shard: ShardId) -> Vec<TripId> {
        self.shared.lock().replays.get(&shard).map(Replay::trips).unwrap_or_default()
    }
}
