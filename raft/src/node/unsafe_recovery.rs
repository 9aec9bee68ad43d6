//! Forces the membership of a group that has lost its quorum for good, on a stopped node.
//!
//! Each survivor appends a membership of the surviving voters to its own log and enters the next
//! recovery epoch (see [`crate::log::epoch`]). The survivors then hold a normal election, in
//! which the newest log wins. Entries that only the lost nodes had are gone, even if they were
//! acknowledged.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;

use bytes::Bytes;
use openraft::BasicNode;
use proto::pb::GroupRange;

use super::{OpenError, RaftNode};
use crate::log::epoch::{epoch_of, first_term_of};
use crate::log::forced::{self, Forced};
use crate::log::marker::RecoveryMarker;
use crate::log::store::{LogStore, slot};
use crate::log::{codec, range};
use crate::machine::{Machine, oldest_manifest};
use crate::snapshot::ShardSnapshots;
use crate::types::{LogId, Membership, log_id};
use crate::wal::{GroupId, Op};

/// The operator's choice for one group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum RecoveryMode {
    /// Keep the surviving voters, if they lack a quorum.
    #[default]
    Survivors,
    /// Make this node the only voter, of an empty group if it has no data.
    SoleVoter,
    /// Delete this node's replica.
    Discard,
}

/// What unsafe recovery does to one group on this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RecoveryAction {
    /// Nothing: this node has no usable data.
    NotStored,
    /// Nothing: the surviving voters form a quorum.
    HasQuorum,
    /// The surviving voters replace the membership.
    Force,
    /// The replica is deleted, because another survivor continues the group.
    Discard,
    /// The group is created again without data.
    Recreate,
}

/// The planned recovery of one group.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RecoveryPlan {
    /// The shard.
    pub group: GroupId,
    /// The shards that share its log, and are recovered with it.
    pub shards: Range<u32>,
    /// What happens to it.
    pub action: RecoveryAction,
    /// The voters in this replica's log.
    pub voters: BTreeSet<u64>,
    /// The voters afterwards.
    pub new_voters: BTreeSet<u64>,
    /// The last index that this replica has.
    pub last_index: u64,
    /// The newest payload in its log.
    pub newest_payload: Option<Bytes>,
    /// Whether the replica was still catching up, and so may be far behind.
    pub is_incomplete: bool,
    /// The last entry and the membership at that point.
    stored: Option<(LogId, Membership)>,
}

impl<M: Machine> RaftNode<M> {
    /// Plans the recovery of `group` after the permanent loss of the nodes `lost`. Changes nothing.
    ///
    /// # Errors
    /// When the shard is unknown or its log cannot be read.
    pub fn plan_unsafe_recovery(
        &self,
        group: GroupId,
        lost: &BTreeSet<u64>,
        mode: RecoveryMode,
    ) -> Result<RecoveryPlan, OpenError> {
        self.slot(group)?;
        let shard = group;
        let mut groups = self.local_groups().into_iter();
        let shards = groups.find(|it| it.contains(&shard)).expect("every shard is in a group");
        let group = shards.start;
        let stores = self.stores(shards.clone())?;
        let node = self.config.node_id;
        let log = LogStore::new(self.wal.clone(), group);
        let stored = self.stored_state(group, &log, &stores).map_err(|e| unreadable(group, &e))?;
        let membership = stored.as_ref().map(|(_, membership)| membership);
        let (action, new_voters) = decide(node, membership, lost, mode);
        Ok(RecoveryPlan {
            group: shard,
            shards,
            action,
            voters: membership.into_iter().flat_map(Membership::voter_ids).collect(),
            new_voters,
            last_index: stored.as_ref().map_or(0, |(last, _)| last.index),
            newest_payload: log
                .newest_payload(shard, 0..=u64::MAX)
                .map_err(|e| unreadable(group, &e))?,
            is_incomplete: stored.is_some() && !RecoveryMarker::of(&self.wal, group).is_intact(),
            stored,
        })
    }

    /// Carries out a plan of this node and blocks until it is durable. After a crash, plan and
    /// apply again. Apply the plan of only one of the shards that share a log.
    ///
    /// # Errors
    /// When the group's replica has been started, or a store fails.
    pub fn apply_unsafe_recovery(&self, plan: &RecoveryPlan) -> Result<(), OpenError> {
        let group = plan.shards.start;
        let node = self.config.node_id;
        let snapshots = &self.stores(plan.shards.clone())?;
        let marker = RecoveryMarker::of(&self.wal, group);
        if self.handler.replica(group).is_some() {
            return Err(OpenError::Group { group, why: "it is already running".to_owned() });
        }
        let log = LogStore::new(self.wal.clone(), group);
        let range = GroupRange {
            end: plan.shards.end,
            provisional: false,
            ..range::read(&self.wal, group)
        };
        let (epoch, id, mut ops) = match (plan.action, &plan.stored) {
            (RecoveryAction::Force, Some((last, _))) => {
                let leader = last.leader_id;
                let index = last.index;
                let id = forced::id_after(*last);
                let is_behind = log.last_log_id().map_err(|e| unreadable(group, &e))? < Some(*last);
                // A crash came between installing a snapshot and purging the log.
                let purge = [
                    Op::TruncateFrom { index },
                    Op::Meta { slot: slot::PURGED, data: codec::encode_log_id(*last) },
                    Op::PurgeTo { index },
                ];
                let epoch = self.next_epoch(group).max(epoch_of(leader.term) + 1);
                (epoch, id, if is_behind { purge.to_vec() } else { Vec::new() })
            }
            (RecoveryAction::Recreate, _) => {
                // The group's own epoch was lost with its replicas.
                let epochs = (0..self.config.shards).map(|other| self.next_epoch(other));
                let epoch = epochs.max().unwrap_or(1);
                marker.remove_blocking(snapshots)?;
                (epoch, log_id(0, node, 0), Vec::new())
            }
            (RecoveryAction::Discard, _) => return marker.remove_blocking(snapshots),
            _ => return Ok(()),
        };
        let is_new = plan.action == RecoveryAction::Recreate;
        ops.extend(range::write(
            &self.wal,
            &if is_new { range::of(plan.shards.clone()) } else { range },
        ));
        // The entry goes last, because a plan that finds it has nothing left to do.
        ops.extend([
            Forced::record(&self.wal, group, epoch, &plan.voters - &plan.new_voters),
            forced::first_vote(epoch),
            RecoveryMarker::intact(),
            forced::membership_entry(id, plan.new_membership()),
        ]);
        Ok(self.wal.submit_wait(group, ops)?)
    }

    /// The epoch after that of the group's vote. An epoch without any election yet is reused, so
    /// that repeating the command on one survivor keeps it in step with the others.
    fn next_epoch(&self, group: GroupId) -> u32 {
        let vote = LogStore::new(self.wal.clone(), group).vote().ok().flatten();
        let term = vote.map_or(0, |vote| vote.leader_id.term);
        let epoch = epoch_of(term);
        if epoch > 0 && term == first_term_of(epoch) { epoch } else { epoch + 1 }
    }

    /// The id of the last entry and the newest membership, from the log or the snapshot.
    fn stored_state(
        &self,
        group: GroupId,
        log: &LogStore,
        stores: &[ShardSnapshots],
    ) -> io::Result<Option<(LogId, Membership)>> {
        if RecoveryMarker::of(&self.wal, group).needs_rebuild(stores) {
            return Ok(None);
        }
        let views: Option<Vec<_>> = stores.iter().map(ShardSnapshots::current).collect();
        let snapshot = views.map(|views| oldest_manifest(&views).clone());
        let snapshot_last = snapshot.as_ref().and_then(|it| it.last).map(codec::log_id_from_wire);
        let log_last = log.last_log_id()?;
        let in_log = if log_last > snapshot_last {
            log.newest_membership(snapshot_last.map_or(0, |last| last.index + 1))?
        } else {
            None
        };
        let membership = match (in_log, snapshot) {
            (None, Some(manifest)) => {
                Some(codec::decode_membership(&manifest.membership).map_err(io::Error::other)?)
            }
            (in_log, _) => in_log,
        };
        Ok(log_last.max(snapshot_last).zip(membership))
    }
}

impl RecoveryPlan {
    fn new_membership(&self) -> Membership {
        let node = |&id: &u64| {
            let known = self.stored.as_ref().and_then(|(_, old)| old.get_node(&id));
            (id, known.cloned().unwrap_or_default())
        };
        self.new_voters.iter().map(node).collect::<BTreeMap<u64, BasicNode>>().into()
    }
}

/// The action on `node` and the voters afterwards.
fn decide(
    node: u64,
    membership: Option<&Membership>,
    lost: &BTreeSet<u64>,
    mode: RecoveryMode,
) -> (RecoveryAction, BTreeSet<u64>) {
    let membership = match (mode, membership) {
        (RecoveryMode::SoleVoter, None) => return (RecoveryAction::Recreate, [node].into()),
        (RecoveryMode::SoleVoter, Some(_)) => return (RecoveryAction::Force, [node].into()),
        (_, None) => return (RecoveryAction::NotStored, BTreeSet::new()),
        (RecoveryMode::Discard, Some(_)) => return (RecoveryAction::Discard, BTreeSet::new()),
        (RecoveryMode::Survivors, Some(membership)) => membership,
    };
    let survives = |id: u64| !lost.contains(&id);
    let mut voter_sets = membership.get_joint_config().iter();
    if voter_sets.all(|voters| crate::quorum::has_majority(voters, survives)) {
        return (RecoveryAction::HasQuorum, membership.voter_ids().collect());
    }
    let mut survivors: BTreeSet<u64> =
        membership.voter_ids().filter(|id| !lost.contains(id)).collect();
    if survivors.is_empty() {
        // One learner continues. Every survivor picks the same one.
        survivors
            .insert(membership.non_write_voter_ids().find(|id| !lost.contains(id)).unwrap_or(node));
    }
    // A learner may have applied entries that the surviving voters lack.
    let continues = survivors.contains(&node);
    (if continues { RecoveryAction::Force } else { RecoveryAction::Discard }, survivors)
}

fn unreadable(group: GroupId, error: &io::Error) -> OpenError {
    OpenError::Group { group, why: error.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_groups_without_a_quorum_are_forced() {
        use RecoveryAction::{Discard, Force, HasQuorum};
        let decide = |node, voter_sets: &[[u64; 3]], lost: &[u64]| {
            let voter_sets = voter_sets.iter().map(|&voters| voters.into()).collect();
            let membership = Membership::new_with_defaults(voter_sets, [8, 9]);
            let lost = lost.iter().copied().collect();
            let (action, voters) = decide(node, Some(&membership), &lost, RecoveryMode::Survivors);
            (action, Vec::from_iter(voters))
        };
        assert_eq!(decide(1, &[[1, 2, 3]], &[3, 4]), (HasQuorum, vec![1, 2, 3]));
        assert_eq!(decide(1, &[[1, 2, 3]], &[2, 3]), (Force, vec![1]));
        assert_eq!(decide(1, &[[1, 2, 3], [1, 3, 4]], &[3, 4]), (Force, vec![1, 2]));
        assert_eq!(decide(8, &[[1, 2, 3]], &[2, 3]), (Discard, vec![1]));
        assert_eq!(decide(8, &[[1, 2, 3]], &[1, 2, 3]), (Force, vec![8]));
        assert_eq!(decide(9, &[[1, 2, 3]], &[1, 2, 3]), (Discard, vec![8]));
    }
}
