//! A backup of some trips, restored into a cluster of its own that has no faults and no clients.
//!
//! It has every entry that any replica has applied at one instant. A step of a bundle is sent only
//! after the steps that it depends on were applied, so this is a cut like that of a real backup.
//! That one also waits for the running coordinators, and so meets fewer unfinished bundles.

use std::collections::BTreeMap;

use actors::feed::{FeedChange, record_feed};
use actors::ids::{HoldId, LogIndex, LogPosition, ShardId, TripId};
use actors::request::Answer;
use actors::seat_map::{HoldFilter, HoldState, SeatMap};
use futures::FutureExt as _;
use node::simulation::coordinator::{self, Call, Trips};
use node::simulation::{dry_run_response, part_response};
use parking_lot::Mutex;
use proto::pb::{Code, Problem, RunPartResponse};

use super::Oracle;
use super::replay::END;
use crate::invariant::Observation;

struct Backup {
    trips: Mutex<BTreeMap<TripId, SeatMap>>,
    /// The changes since the restore.
    changes: Mutex<Vec<FeedChange>>,
}

impl Oracle {
    /// Backs up the trips of all exchanges, recovers the copies and shows the invariants the result.
    pub(crate) fn check_backup(&self, trips: &[(ShardId, TripId)]) {
        let shared = &mut *self.shared.lock();
        let mut copies = Vec::new();
        for (shard, trip) in trips {
            self.replay(shared, *shard, Some((trip, END)));
            let copy = shared.replays[shard].trip(trip).and_then(|trip| trip.map.clone());
            copies.extend(copy.map(|map| (trip.clone(), map)));
        }
        let backup = Backup::new(copies);
        backup.recover_exchanges();
        let changes = &backup.take_changes();
        shared.coverage.exchanges.backups_recovered += u64::from(!changes.is_empty());
        self.check(&mut shared.checker, &Observation::BackupRecovered { changes });
    }
}

impl Backup {
    fn new(trips: impl IntoIterator<Item = (TripId, SeatMap)>) -> Self {
        Self { trips: Mutex::new(trips.into_iter().collect()), changes: Mutex::default() }
    }

    /// Recovers each exchange from its pinned new places, as their shards would ask for.
    fn recover_exchanges(&self) {
        let mut parts = Vec::new();
        for (trip, map) in self.trips.lock().iter() {
            for part in map.list_holds(&HoldFilter::default(), usize::MAX) {
                let is_exchange = part.options.exchange.is_some() && part.options.bundle.is_some();
                if is_exchange && part.hold.state == HoldState::Paying {
                    parts.push((trip.clone(), part.hold.id));
                }
            }
        }
        for (trip, id) in parts {
            // The invariant judges what a recovery has left, whatever it reports.
            _ = coordinator::recover(self, &trip, id).now_or_never().expect("no call waits");
        }
    }

    fn take_changes(&self) -> Vec<FeedChange> {
        std::mem::take(&mut self.changes.lock())
    }
}

impl Trips for Backup {
    async fn call(
        &self,
        trip: &TripId,
        bundle: HoldId,
        call: Call,
    ) -> Result<RunPartResponse, Problem> {
        let mut trips = self.trips.lock();
        let missing = || Problem::new(Code::TripNotFound, "the backup lacks the trip");
        let map = trips.get_mut(trip).ok_or_else(missing)?;
        let mut answer = None;
        if let Call::Run { command, .. } = &call {
            let position = LogPosition::new(LogIndex::new(map.position().index().get() + 1), 0);
            let (outcome, changes) =
                record_feed(trip, map, |map| map.apply(map.clock(), position, command));
            self.changes.lock().extend(changes);
            answer = Some(Answer::Decided { outcome, position, layout: None });
        }
        let answered = answer.as_ref().map(|answer| (answer, None));
        let part = part_response(map, trip, ShardId::new(0), bundle, answered)?;
        Ok(dry_run_response(map, &call, part))
    }
}

#[cfg(test)]
mod tests;
