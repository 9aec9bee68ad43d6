//! Transfers leadership only to a voter that has caught up.
//!
//! A leader accepts no writes from the start of a transfer, and its target campaigns only once it
//! has the whole log. So the leader first watches the target while it keeps serving, in rounds as
//! in section 4.2.1 of the Raft thesis. A round notes the commit index. The target has caught up if
//! it reaches that index within one lease, which is less time than an election would cost.

use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;
use thiserror::Error;
use tokio::time::{Instant, sleep};

use super::Replica;
use super::shard_log::ShardLog as _;
use crate::error::Stopped;
use crate::machine::Machine;

/// How long a transfer waits for a voter to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Why no transfer began. The leadership is unchanged.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
pub enum HandOverError {
    /// This replica does not lead, has lost its quorum or has stopped.
    #[error("this replica is not the leader")]
    NotLeader,
    /// The target is this replica or no voter, or there is no other voter.
    #[error("the target is not one of the other voters")]
    NoSuchVoter,
    /// The target is silent, or its disk is stalled.
    #[error("node {node} does not acknowledge the leader's requests")]
    Unresponsive {
        /// The target.
        node: u64,
    },
    /// The target lacks committed entries.
    #[error("node {node} has not caught up; it is {lag_entries} log entries behind")]
    Behind {
        /// The target.
        node: u64,
        /// The committed entries that it lacks.
        lag_entries: u64,
    },
}

impl<M: Machine> Replica<M> {
    /// Begins a transfer to a voter that has caught up, and returns it. Equals rotate by `turn`.
    ///
    /// # Errors
    /// See [`HandOverError`].
    pub async fn hand_over(&self, turn: usize) -> Result<u64, HandOverError> {
        self.hand_over_in_rounds(|round| self.successor(turn + round)).await
    }

    /// Begins a transfer to the voter `to`, once it has caught up.
    ///
    /// # Errors
    /// See [`HandOverError`].
    pub async fn hand_over_to(&self, to: u64) -> Result<(), HandOverError> {
        self.hand_over_in_rounds(|_| Some(to)).await.map(drop)
    }

    /// Begins a transfer to voter `to` at once, even if it is behind. That suits only a leader that
    /// cannot serve anyway, and fault injection. Lease reads are disabled until the term changes.
    ///
    /// # Errors
    /// When the replica has stopped.
    pub async fn transfer_leadership(&self, to: u64) -> Result<(), Stopped> {
        self.inner.handing_over.store(self.leadership().term, Ordering::Release);
        self.inner.raft.trigger().transfer_leader(to).await.map_err(|_| Stopped)
    }

    /// `choose` names the target of each round.
    async fn hand_over_in_rounds(
        &self,
        choose: impl Fn(usize) -> Option<u64>,
    ) -> Result<u64, HandOverError> {
        let term = self.leadership().term;
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        let mut round = 0;
        loop {
            let to = choose(round).ok_or(HandOverError::NoSuchVoter)?;
            let round_end = deadline.min(Instant::now() + self.inner.lease);
            match self.await_catch_up(to, term, round_end).await {
                Ok(()) => {
                    self.transfer_leadership(to).await.map_err(|_| HandOverError::NotLeader)?;
                    return Ok(to);
                }
                Err(error) if error.may_pass() && Instant::now() < deadline => round += 1,
                Err(error) => return Err(error),
            }
        }
    }

    /// Waits until `to` has the entries that are committed now.
    async fn await_catch_up(&self, to: u64, term: u64, end: Instant) -> Result<(), HandOverError> {
        let committed = self.commit_index();
        loop {
            let leadership = self.leadership();
            if !leadership.leads || leadership.term != term || !self.has_live_leader() {
                return Err(HandOverError::NotLeader);
            }
            match self.check_successor(to, committed) {
                Err(error) if error.may_pass() && Instant::now() < end => {
                    sleep(POLL_INTERVAL).await
                }
                result => return result,
            }
        }
    }

    pub(super) fn commit_index(&self) -> u64 {
        self.inner.raft.metrics().borrow_watched().local_committed.map_or(0, |id| id.index)
    }

    /// On the leader, checks that `node` responds and has the log up to the index `committed`.
    pub(super) fn check_successor(&self, node: u64, committed: u64) -> Result<(), HandOverError> {
        let candidates = self.candidates();
        let candidate = candidates.iter().find(|candidate| candidate.node == node);
        let candidate = candidate.ok_or(HandOverError::NoSuchVoter)?;
        if !candidate.answers {
            return Err(HandOverError::Unresponsive { node });
        }
        match committed.saturating_sub(candidate.matched) {
            0 => Ok(()),
            lag_entries => Err(HandOverError::Behind { node, lag_entries }),
        }
    }
}

impl HandOverError {
    /// Whether waiting for the target can help.
    #[must_use]
    pub fn may_pass(self) -> bool {
        matches!(self, Self::Unresponsive { .. } | Self::Behind { .. })
    }
}
