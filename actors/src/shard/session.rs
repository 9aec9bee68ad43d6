//! Session reads: a read that must include the command at a given position.
//!
//! The shard compares the position with its own state in the step that runs the read. Nothing
//! outside the shard can do that. A Raft index is not a position after a restore, and a group's
//! index counts the entries of other shards after a split.
//!
//! 1. If a restore or unsafe recovery has lost the position, the read fails.
//! 2. If this replica has applied the position, it answers.
//! 3. A follower that has not applied it yet names the leader.
//! 4. A leader with a lease has applied every acknowledged command. A later position is therefore
//!    from another log, such as that of a cluster that was created again, and the read fails.
//!
//! Example: a backup ends at index 40, and a confirm has index 50. After the restore, the next entry
//! has a position above 2^30. A read after index 30 is answered, and one after index 50 fails.

use std::time::Duration;

use mutants::FaultMutant;
use raft::Leadership;
use tokio::sync::oneshot;

use super::read_queue::{Query, Read};
use super::{ReadFailure, Shard, ShardHandle};
use crate::ids::{LogPosition, TripId};
use crate::seat_map::SeatMap;

/// How long a follower waits for a position. A healthy one can lag by 40 ms.
const POSITION_WAIT: Duration = Duration::from_millis(100);

/// Why a session read failed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SessionFailure {
    /// The command at the position is not in the log, for example after a restore.
    Lost,
    /// As for any read. A follower that is behind names the leader.
    Read(ReadFailure),
}

impl ShardHandle {
    /// Waits briefly until this replica has applied `position`, so that it can serve a session read.
    #[doc(hidden)]
    pub async fn await_position(&self, position: LogPosition) {
        let mut included = self.signals.position.subscribe();
        let reached = included.wait_for(|&included| included >= position);
        // The read itself finds out whether the replica is still behind.
        drop(tokio::time::timeout(POSITION_WAIT, reached).await);
    }

    /// Reads a trip in a state that includes the command at `position`.
    #[doc(hidden)]
    pub async fn read_after<T: Send + 'static>(
        &self,
        trip: TripId,
        position: LogPosition,
        query: impl FnOnce(&SeatMap) -> T + Send + 'static,
    ) -> Result<T, SessionFailure> {
        let (lost, mut was_lost) = oneshot::channel();
        let read = self.read_trip(query, |query| Read::Session { trip, position, query, lost });
        read.await.map_err(|failure| match was_lost.try_recv() {
            Ok(()) => SessionFailure::Lost,
            Err(_) => SessionFailure::Read(failure),
        })
    }
}

impl Shard {
    pub(super) fn session_read(
        &mut self,
        trip: &TripId,
        position: LogPosition,
        query: Box<dyn Query>,
        lost: oneshot::Sender<()>,
    ) {
        match self.check_position(position, self.leadership()) {
            Ok(()) => self.read(trip, true, query),
            Err(SessionFailure::Read(failure)) => query.run(Err(failure)),
            // The caller looks for this once the query has been dropped.
            Err(SessionFailure::Lost) => drop(lost.send(())),
        }
    }

    /// Fails unless this replica's state includes the command at `position`.
    pub(super) fn check_position(
        &self,
        position: LogPosition,
        leadership: Leadership,
    ) -> Result<(), SessionFailure> {
        // Until the first entry of a new history is applied, that history has no positions yet.
        let awaits_history = self.proposer.sequencer.history.wanted > self.progress.history.id;
        let has_all_commands = leadership.may_answer && !awaits_history;
        let is_beyond_log = has_all_commands && position > self.progress.newest_position();
        let is_skipped = self.progress.has_lost(position);
        if (is_skipped || is_beyond_log) && !FaultMutant::ReadsAfterLostPositions.is_planted() {
            return Err(SessionFailure::Lost);
        }
        let is_included = has_all_commands || position <= self.progress.included_position();
        if is_included || FaultMutant::IgnoresReadPositions.is_planted() {
            return Ok(());
        }
        let Leadership { leader, leads, .. } = leadership;
        Err(SessionFailure::Read(ReadFailure::NotLeader { leader, leads }))
    }

    /// Wakes the reads that wait for a position.
    pub(super) fn publish_position(&self) {
        let signal = &self.signals.position;
        signal.send_if_modified(|position| {
            *position = self.progress.included_position();
            signal.receiver_count() > 0
        });
    }
}
