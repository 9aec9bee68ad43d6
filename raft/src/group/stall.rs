//! Detects a replica that cannot write or apply, and makes it give up its leadership.
//!
//! Heartbeats do not wait for the disk, so a stalled leader would otherwise keep its role.

use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use mutants::FaultMutant;
use tracing::warn;

use super::Replica;
use super::shard_log::ShardLog as _;
use crate::machine::Machine;

/// Age of an unfinished write at which a node is stalled. A write can wait for two fsyncs, and the
/// default timeouts tolerate 500 ms for each.
const WRITE_LIMIT: Duration = Duration::from_secs(2);

/// The same for a committed entry. The costliest commands take 1.5 s.
const APPLY_LIMIT: Duration = Duration::from_secs(5);

/// Age up to which a peer can take over. It is lower than [`WRITE_LIMIT`] by more than a probe
/// interval, so that a leader stays when all disks stall together.
pub(super) const SUCCESSOR_LIMIT: Duration = Duration::from_secs(1);

/// Work that a replica has not finished in time, with its age.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Stall {
    /// A write to the log has not been synced.
    Write(Duration),
    /// A committed entry has not been applied.
    Apply(Duration),
}

impl fmt::Display for Stall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Write(age) => write!(f, "an fsync has not finished for {} s", age.as_secs()),
            Self::Apply(age) => {
                write!(f, "a log entry has not been applied for {} s", age.as_secs())
            }
        }
    }
}

/// The result of the latest check.
#[derive(Debug, Default)]
pub(super) struct StallState {
    is_stalled: AtomicBool,
    /// The last term in which the replica stepped down.
    left_term: AtomicU64,
}

impl StallState {
    /// openraft may be waiting for the disk, and then still reports the replica as the leader.
    pub(super) fn has_left(&self, term: u64) -> bool {
        self.is_stalled.load(Ordering::Acquire) && self.left_term.load(Ordering::Acquire) == term
    }
}

impl<M: Machine> Replica<M> {
    /// Measures whether the replica is stalled. Performs no I/O.
    #[must_use]
    pub fn stall(&self) -> Option<Stall> {
        let write_age = self.inner.shards.wal.write_age();
        let apply_age = self.apply_age();
        let write = (write_age >= WRITE_LIMIT).then_some(Stall::Write(write_age));
        write.or((apply_age >= APPLY_LIMIT).then_some(Stall::Apply(apply_age)))
    }

    /// How long the group has been applying its current entries.
    #[must_use]
    pub fn apply_age(&self) -> Duration {
        self.inner.machines.apply_age()
    }

    /// Whether the replica was stalled at the last heartbeat interval.
    #[must_use]
    pub fn is_stalled(&self) -> bool {
        self.inner.stall.is_stalled.load(Ordering::Acquire)
    }

    /// The stalled voters, if the group cannot commit without them.
    #[must_use]
    pub fn stalled_quorum(&self) -> Vec<u64> {
        let is_stalled = |voter| match voter == self.node_id() {
            true => Some(self.is_stalled()),
            false => self.sample_of(voter).map(|sample| sample.write_age() >= WRITE_LIMIT),
        };
        if self.has_majority(|voter| is_stalled(voter) == Some(false)) {
            return Vec::new();
        }
        self.stored_membership().voter_ids().filter(|&id| is_stalled(id) == Some(true)).collect()
    }

    /// Updates [`Replica::is_stalled`], and steps down if the other voters can continue alone.
    /// `led_for` is the time since this replica was elected.
    pub(crate) fn check_stall(&self, led_for: Duration) {
        let stall = self.stall();
        self.inner.stall.is_stalled.store(stall.is_some(), Ordering::Release);
        // All replicas apply the same costly entry, so each leader gets the full time for it.
        let is_due = |stall: &Stall| matches!(stall, Stall::Write(_)) || led_for >= APPLY_LIMIT;
        let Some(stall) = stall.filter(is_due) else { return };
        let can_write = |id| self.sample_of(id).is_some_and(|it| it.write_age() < SUCCESSOR_LIMIT);
        let leadership = self.leadership();
        if leadership.leads
            && self.has_majority(can_write)
            && !FaultMutant::LeadsWhileStalled.is_planted()
            && let Some(to) = self.successor(self.group() as usize)
        {
            warn!(shard = self.group(), to, %stall, "the leader is stalled and steps down");
            self.inner.stall.left_term.store(leadership.term, Ordering::Release);
            let replica = self.clone();
            // If openraft cannot do it, its heartbeats end and the followers hold an election.
            tokio::spawn(async move { replica.transfer_leadership(to).await });
        }
    }

    pub(super) fn has_majority(&self, counts: impl Fn(u64) -> bool) -> bool {
        let stored = self.stored_membership();
        let mut sets = stored.get_joint_config().iter();
        sets.all(|voters| crate::quorum::has_majority(voters, &counts))
    }
}
