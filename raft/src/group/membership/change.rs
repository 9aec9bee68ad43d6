//! Moves a group towards a target membership, one log entry at a time.
//!
//! Each step is derived from the current membership alone, so any leader can resume a change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::errors::{ClientWriteError, RaftError};
use openraft::{BasicNode, Precondition};
use proto::pb::RecallResponse;
use thiserror::Error;
use tracing::info;

use super::MembershipStatus;
use super::plan::{Action, Peer, Planner};
use crate::group::Replica;
use crate::group::hand_over::HandOverError;
use crate::group::shard_log::ShardLog as _;
use crate::log::epoch::epoch_of;
use crate::machine::Machine;
use crate::types::{EntryPayload, Membership, StoredMembership};

/// How long a step waits for its entry to commit.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(2);

/// The membership that a group should have.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MembershipTarget {
    /// The voters.
    pub voters: BTreeSet<u64>,
    /// Permanent learners. They are never waited for: one that is unavailable is added by a later
    /// step, even after [`MembershipStep::Done`]. Ids that are also voters are ignored.
    pub learners: BTreeSet<u64>,
    /// The group's active cluster version, which a new member must support.
    pub cluster_version: u32,
}

impl MembershipTarget {
    /// A target without learners.
    #[must_use]
    pub fn new(voters: BTreeSet<u64>, cluster_version: u32) -> Self {
        Self { voters, learners: BTreeSet::new(), cluster_version }
    }

    /// Sets the permanent learners.
    #[must_use]
    pub fn with_learners(self, learners: BTreeSet<u64>) -> Self {
        Self { learners, ..self }
    }

    pub(super) fn nodes(&self) -> BTreeSet<u64> {
        &self.voters | &self.learners
    }
}

/// The outcome of [`Replica::step_membership`]. Everything but `Done` asks for another call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum MembershipStep {
    /// The target is committed. Replicas outside it can be removed.
    Done,
    /// An entry was committed.
    Changed,
    /// The next entry removes this leader, so the change continues on another node.
    TransferringLeadership {
        /// The next leader.
        to: u64,
    },
    /// An entry is not committed yet, or the leader is not ready to append one.
    Committing,
    /// A new member is unreachable or has not started its replica.
    AwaitingReplica {
        /// The new member.
        node: u64,
    },
    /// A new voter is still receiving the snapshot or the log, or is in recovery.
    CatchingUp {
        /// The new voter.
        node: u64,
        /// Log entries that it lacks.
        lag_entries: u64,
    },
}

impl fmt::Display for MembershipStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done => f.write_str("done"),
            Self::Changed => f.write_str("changed the membership"),
            Self::TransferringLeadership { to } => write!(f, "moving leadership to node {to}"),
            Self::Committing => f.write_str("committing a membership change"),
            Self::AwaitingReplica { node } => write!(f, "waiting for a replica on node {node}"),
            Self::CatchingUp { node, lag_entries } => {
                write!(f, "node {node} is catching up, {lag_entries} entries behind")
            }
        }
    }
}

/// Why no step was taken. A later call may succeed.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum MembershipError {
    /// Only the leader changes the membership.
    #[error("this replica is not the leader")]
    NotLeader {
        /// The leader, if known.
        leader: Option<u64>,
    },
    /// The target has no voters.
    #[error("a group needs at least one voter")]
    NoVoters,
    /// A new member is not in the address book.
    #[error("node {node} has no known address")]
    UnknownAddress {
        /// The new member.
        node: u64,
    },
    /// The resulting voters could not commit.
    #[error("the new voters would have no quorum, because nodes {down:?} are unavailable")]
    NoQuorum {
        /// The voters that are unreachable or in recovery.
        down: Vec<u64>,
    },
    /// The change removes a healthy voter and keeps an unavailable one.
    #[error("the change would reduce fault tolerance, because nodes {down:?} are unavailable")]
    ReducesFaultTolerance {
        /// The voters that are unreachable or in recovery.
        down: Vec<u64>,
    },
    /// A node runs a release that cannot take part.
    #[error("node {node} supports cluster version {supported}, but {required} is required")]
    UnsupportedVersion {
        /// The node.
        node: u64,
        /// The highest version that it supports.
        supported: u32,
        /// The version that it needs.
        required: u32,
    },
    /// A new member still has a replica from before an unsafe recovery.
    #[error("node {node} has data from before an unsafe recovery; empty its data directory")]
    Superseded {
        /// The new member.
        node: u64,
    },
    /// openraft rejected the membership.
    #[error("the membership was rejected: {0}")]
    Rejected(String),
    /// The replica has stopped.
    #[error("the replica has stopped")]
    Stopped,
}

impl<M: Machine> Replica<M> {
    /// Takes one step towards `target`, on the leader. Idempotent; call it until it returns
    /// [`MembershipStep::Done`], on whichever replica leads. The target may change between calls.
    ///
    /// New members must be in the address book and have started their replica. They are added as
    /// learners, and replace the old voters by joint consensus once all of them have caught up.
    ///
    /// # Errors
    /// See [`MembershipError`].
    pub async fn step_membership(
        &self,
        target: &MembershipTarget,
    ) -> Result<MembershipStep, MembershipError> {
        let leadership = self.leadership();
        if !leadership.leads {
            return Err(MembershipError::NotLeader { leader: leadership.leader });
        }
        if target.voters.is_empty() {
            return Err(MembershipError::NoVoters);
        }
        let metrics = self.inner.raft.metrics().borrow_watched().clone();
        let current = MembershipStatus::of(&metrics);
        let stored = metrics.membership_config;
        if !current.committed || leadership.handing_over {
            return Ok(MembershipStep::Committing);
        }
        let learners = &target.learners - &target.voters;
        let is_reached =
            current.voter_sets == [target.voters.clone()] && current.learners == learners;
        if is_reached && target.voters.contains(&self.node_id()) {
            return Ok(self.confirm_done(current.log_index));
        }
        let links = self.inner.links.upgrade().ok_or(MembershipError::Stopped)?;
        let addresses = addresses(&stored, target, links.addresses())?;
        let responses = links.recall(self.group(), &addresses, &[]).await;
        // Progress is read after the round trip and the index before it, so load adds no lag.
        let progress = self.membership();
        let last_index = metrics.last_log_index.unwrap_or(0);
        let describe = |(node, response)| (node, self.peer(node, &response, &progress, last_index));
        let peers = responses.into_iter().map(describe).collect();
        match (Planner { leader: self.node_id(), current: &current, target, peers }).next()? {
            Action::Wait(MembershipStep::Done) => Ok(self.confirm_done(current.log_index)),
            Action::Wait(step) => Ok(step),
            Action::Transfer(to) => {
                let now = self.leadership();
                if !now.leads || now.term != leadership.term {
                    return Err(MembershipError::NotLeader { leader: now.leader });
                }
                match self.hand_over_to(to).await {
                    Ok(()) => Ok(MembershipStep::TransferringLeadership { to }),
                    Err(HandOverError::Behind { node, lag_entries }) => {
                        Ok(MembershipStep::CatchingUp { node, lag_entries })
                    }
                    // The next step finds out what has changed.
                    Err(_) => Ok(MembershipStep::Committing),
                }
            }
            Action::Append { voter_sets, nodes } => {
                // openraft does not let an entry change the address of a member.
                let node = |id: u64| {
                    let new = || BasicNode::new(addresses.get(&id).map_or("", String::as_str));
                    (id, stored.get_node(&id).cloned().unwrap_or_else(new))
                };
                let nodes: BTreeMap<u64, BasicNode> = nodes.into_iter().map(node).collect();
                let next = Membership::new(voter_sets, nodes);
                let next = next.map_err(|e| MembershipError::Rejected(e.to_string()))?;
                self.append_membership(&stored, next).await
            }
        }
    }

    /// `Done` permits deleting replicas, so a deposed leader must not report it for a membership
    /// that its successor has replaced.
    fn confirm_done(&self, log_index: u64) -> MembershipStep {
        let is_current = self.leadership().may_answer && self.membership().log_index == log_index;
        if is_current { MembershipStep::Done } else { MembershipStep::Committing }
    }

    fn peer(
        &self,
        node: u64,
        response: &RecallResponse,
        status: &MembershipStatus,
        last_index: u64,
    ) -> Peer {
        let progress = status.followers.get(&node).copied().unwrap_or_default();
        let is_in_contact = progress.last_contact.is_some_and(|age| age < self.contact_timeout());
        Peer {
            is_healthy: response.whole && is_in_contact,
            lag_entries: (last_index + 1).saturating_sub(progress.match_index.map_or(0, |i| i + 1)),
            has_membership: progress.match_index >= Some(status.log_index),
            supported_version: response.supported_cluster_version,
            is_superseded: response.last_index > 0
                && epoch_of(response.term) < status.recovery_epoch,
        }
    }

    async fn append_membership(
        &self,
        current: &StoredMembership,
        next: Membership,
    ) -> Result<MembershipStep, MembershipError> {
        let voters = next.get_joint_config().clone();
        let learners: Vec<u64> = next.non_write_voter_ids().collect();
        let unchanged =
            Precondition::LastMembershipLogId { last_membership_log_id: *current.log_id() };
        let append = self.inner.raft.append_membership(next, EntryPayload::Blank, [unchanged]);
        match tokio::time::timeout(COMMIT_TIMEOUT, append).await {
            Ok(Ok(_)) => {
                info!(shard = self.group(), ?voters, ?learners, "changed the membership");
                Ok(MembershipStep::Changed)
            }
            Ok(Err(RaftError::Fatal(_))) => Err(MembershipError::Stopped),
            Ok(Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(error)))) => {
                use openraft::errors::ChangeMembershipError::{InProgress, UncommittedLeaderLog};
                match error {
                    InProgress(_) | UncommittedLeaderLog(_) => Ok(MembershipStep::Committing),
                    error => Err(MembershipError::Rejected(error.to_string())),
                }
            }
            // The entry may still commit; the next step finds out.
            Ok(Err(RaftError::APIError(_))) | Err(_) => Ok(MembershipStep::Committing),
        }
    }
}

/// The addresses of the current and the wanted members.
fn addresses(
    current: &StoredMembership,
    target: &MembershipTarget,
    mut book: BTreeMap<u64, String>,
) -> Result<BTreeMap<u64, String>, MembershipError> {
    let members = current.nodes().map(|(id, _)| *id).collect();
    let address = |node: u64| {
        let fallback = || current.get_node(&node).map(|member| member.addr.clone());
        let addr = book.remove(&node).or_else(fallback);
        addr.map(|addr| (node, addr)).ok_or(MembershipError::UnknownAddress { node })
    };
    (&target.nodes() | &members).into_iter().map(address).collect()
}
