//! A group's membership: reporting it, following it and changing it.

mod change;
mod plan;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

pub use change::{MembershipError, MembershipStep, MembershipTarget};
use openraft::RaftMetrics;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::type_config::TypeConfigExt as _;

use crate::group::Replica;
use crate::log::epoch::epoch_of;
use crate::machine::Machine;
use crate::transport::link::Link;
use crate::types::{LogId, StoredMembership, TypeConfig};

/// The newest membership in a replica's log, which takes effect before it is committed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MembershipStatus {
    /// One set of voters, or the old and the new one during joint consensus. Empty until the
    /// replica has received a membership.
    pub voter_sets: Vec<BTreeSet<u64>>,
    /// Members that receive the log but do not vote.
    pub learners: BTreeSet<u64>,
    /// The index of the log entry with this membership.
    pub log_index: u64,
    /// Whether this replica knows that the entry is committed.
    pub committed: bool,
    /// How many unsafe recoveries the group has had.
    pub recovery_epoch: u32,
    /// On the leader, the progress of every other member; empty elsewhere.
    pub followers: BTreeMap<u64, FollowerProgress>,
}

/// What a leader knows about a follower or learner in its current term.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FollowerProgress {
    /// The last index known to be durable on it.
    pub match_index: Option<u64>,
    /// The age of the last request that it acknowledged.
    pub last_contact: Option<Duration>,
}

impl MembershipStatus {
    /// The voters of all sets.
    #[must_use]
    pub fn voters(&self) -> BTreeSet<u64> {
        self.voter_sets.iter().flatten().copied().collect()
    }

    /// Whether a change of voters is in progress.
    #[must_use]
    pub fn is_joint(&self) -> bool {
        self.voter_sets.len() > 1
    }

    /// Whether `node` is a voter or a learner.
    #[must_use]
    pub fn contains(&self, node: u64) -> bool {
        self.learners.contains(&node) || self.voter_sets.iter().any(|set| set.contains(&node))
    }

    fn of(metrics: &RaftMetrics<TypeConfig>) -> Self {
        let stored = &metrics.membership_config;
        let now = TypeConfig::now();
        let last_contact = |node: &u64| {
            let sent_at = metrics.heartbeat.as_ref()?.get(node)?.as_ref()?.into_inner();
            Some(if sent_at < now { now - sent_at } else { Duration::ZERO })
        };
        let others = metrics.replication.iter().flatten().filter(|(node, _)| **node != metrics.id);
        let followers = others.map(|(node, matched)| {
            let match_index = matched.map(|id| id.index);
            (*node, FollowerProgress { match_index, last_contact: last_contact(node) })
        });
        let at = *stored.log_id();
        Self {
            voter_sets: stored.get_joint_config().clone(),
            learners: stored.membership().non_write_voter_ids().collect(),
            log_index: at.map_or(0, |id| id.index),
            committed: at.is_some() && at == *metrics.committed_membership_config.log_id(),
            recovery_epoch: epoch_of(metrics.vote.leader_id.term),
            followers: followers.collect(),
        }
    }
}

/// The links that a replica keeps open, so that it can replicate as soon as it is elected and
/// notices when its leader exits.
#[derive(Debug, Default)]
pub(crate) struct MemberLinks {
    /// The log id of the membership that `links` belongs to.
    at: Option<LogId>,
    links: Vec<Arc<Link>>,
}

impl MemberLinks {
    /// Links to keep until the membership is known.
    pub(crate) fn initial(links: Vec<Arc<Link>>) -> Self {
        Self { at: None, links }
    }

    /// The largest entry that each member has reported it can store.
    pub(super) fn entry_limits(&self) -> impl Iterator<Item = usize> {
        self.links.iter().filter_map(|link| link.max_entry_bytes())
    }
}

impl<M: Machine> Replica<M> {
    /// The group's membership as this replica knows it. Performs no I/O.
    #[must_use]
    pub fn membership(&self) -> MembershipStatus {
        MembershipStatus::of(&self.inner.raft.metrics().borrow_watched())
    }

    pub(crate) fn stored_membership(&self) -> Arc<StoredMembership> {
        Arc::clone(&self.inner.raft.metrics().borrow_watched().membership_config)
    }

    /// Updates what is derived from the membership: links, the thrifty quorum, and the stored
    /// record of whether a peer exists to rebuild from.
    pub(crate) fn follow_membership(&self) {
        let inner = &*self.inner;
        let stored = self.stored_membership();
        if stored.log_id().is_none() || inner.member_links.lock().at == *stored.log_id() {
            return;
        }
        let Some(links) = inner.links.upgrade() else { return };
        self.unless_stopping(|| {
            let others = stored.nodes().filter(|(id, _)| **id != inner.node_id);
            let links = others.map(|(&id, node)| links.link(id, &node.addr)).collect();
            *inner.member_links.lock() = MemberLinks { at: *stored.log_id(), links };
            inner.thrifty_quorum.select(inner.group, inner.node_id, stored.get_joint_config());
            inner.log.set_sole_voter(stored.voter_ids().eq([inner.node_id]));
        });
    }
}
