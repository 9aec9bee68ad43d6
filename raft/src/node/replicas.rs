//! Starts and removes the replicas of a node.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::BoxFuture;
use tracing::{info, warn};

use super::{OpenError, RaftNode};
use crate::election::fast_failover::{FailoverTiming, campaign_on_disconnect};
use crate::election::granted_lease::GrantedLease;
use crate::election::lease::LeaseGrants;
use crate::election::startup_lease::{self, StartupLease};
use crate::group::epoch::EpochFence;
use crate::group::membership::MemberLinks;
use crate::group::recovery::RecoveryMarker;
use crate::group::{Group, Replica, ReplicaParts};
use crate::log::codec;
use crate::log::store::LogStore;
use crate::machine::{Machine, StateMachine};
use crate::mutant::{Mutant, planted};
use crate::network::client::GroupNetwork;
use crate::network::thrifty_replication::ThriftyQuorum;
use crate::snapshot::{REBUILDING, ShardSnapshots};
use crate::wal::GroupId;

/// How a node came to host a group. It matters only while the replica has no data.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReplicaOrigin {
    /// The group was or will be created with these voters. It can be initialized once all of them
    /// report that they are blank. Equivalent to `Joining` on a node that is not among them.
    Initial(BTreeSet<u64>),
    /// The group exists elsewhere. The replica never initializes it, even if it is later started
    /// as `Initial`.
    Joining,
}

impl<M: Machine> RaftNode<M> {
    /// Starts the replica of a shard whose initial voters are this node and
    /// [`crate::RaftConfig::peers`]. See [`RaftNode::start_replica`].
    ///
    /// # Errors
    /// As [`RaftNode::start_replica`].
    pub async fn start(
        &self,
        group: GroupId,
        machine: Arc<M>,
        snapshots: ShardSnapshots,
    ) -> Result<Replica<M>, OpenError> {
        let voters = self.config.peers.keys().copied().chain([self.config.node_id]).collect();
        self.start_with(group, machine, snapshots, voters).await
    }

    /// Starts the replica of one shard, with its tasks on the current runtime. Before this returns,
    /// its machine is restored from the newest valid snapshot and the log.
    ///
    /// A replica with a purged log and no usable snapshot starts empty. A replica that is new or
    /// may have lost acknowledged data does not vote until it has caught up.
    ///
    /// # Errors
    /// When the shard is unknown or already running, the log cannot be replayed, or a shard's only
    /// voter would start empty.
    pub async fn start_replica(
        &self,
        group: GroupId,
        machine: Arc<M>,
        origin: ReplicaOrigin,
    ) -> Result<Replica<M>, OpenError> {
        let initial_voters = match origin {
            ReplicaOrigin::Initial(voters) if voters.contains(&self.config.node_id) => voters,
            _ => BTreeSet::new(),
        };
        let snapshots = self.slot(group)?.snapshots.clone();
        self.start_with(group, machine, snapshots, initial_voters).await
    }

    async fn start_with(
        &self,
        group: GroupId,
        machine: Arc<M>,
        snapshots: ShardSnapshots,
        initial_voters: BTreeSet<u64>,
    ) -> Result<Replica<M>, OpenError> {
        let _exclusive = self.slot(group)?.lifecycle.lock().await;
        if self.handler.replica(group).is_some_and(|replica| !replica.has_stopped()) {
            return Err(OpenError::Group { group, why: "it is already running".to_owned() });
        }
        let marker = RecoveryMarker::of(&self.wal, group);
        let log = LogStore::new(self.wal.clone(), group);
        if marker.is_removing() {
            marker.remove(&snapshots).await?;
        }
        if initial_voters.is_empty() {
            marker.note_joining(self.config.election_timeout_max).await?;
        }
        let is_sole_voter = log.is_sole_voter().unwrap_or(initial_voters.len() == 1);
        if marker.needs_rebuild(&snapshots) {
            if is_sole_voter {
                return Err(OpenError::Lost { group });
            }
            warn!(shard = group, "{REBUILDING}");
            snapshots.clear()?;
            marker.reset()?;
        }
        let may_vote = marker.is_intact() || planted(Mutant::VotesWithoutMemory);
        let startup_lease = StartupLease::open(&log, &self.config, is_sole_voter, self.started_at)?;
        let state_machine = StateMachine::new(machine, snapshots.clone());
        let parts = ReplicaParts {
            group,
            network: self.network(group, &log, &snapshots, &initial_voters)?,
            member_links: self.connect(&initial_voters),
            stopping: state_machine.stopping(),
            snapshots,
            initial_voters,
            may_vote,
            startup_lease,
            supported_version: self.handler.supported_version(),
        };
        let config = self.config.openraft(group, may_vote && !startup_lease.is_active());
        let raft = start_openraft(self.config.node_id, config, &parts, state_machine).await;
        let raft = raft.map_err(|why| OpenError::Group { group, why })?;
        let replica = Replica::new(raft, &self.config, parts);
        self.spawn_tasks(&replica, marker);
        self.handler.add(replica.clone());
        Ok(replica)
    }

    fn network(
        &self,
        group: GroupId,
        log: &LogStore,
        snapshots: &ShardSnapshots,
        initial_voters: &BTreeSet<u64>,
    ) -> Result<GroupNetwork, OpenError> {
        let quorum = ThriftyQuorum::new();
        quorum.select(group, self.config.node_id, std::slice::from_ref(initial_voters));
        let vote = log.vote().map_err(|e| OpenError::Group { group, why: e.to_string() })?;
        let snapshot = snapshots.current().and_then(|view| view.manifest().last);
        let term = vote.map(|vote| vote.leader_id.term).max(snapshot.map(|last| last.term));
        Ok(GroupNetwork {
            links: Arc::clone(&self.links),
            group,
            log: log.clone(),
            ack_reuse_window: self.config.ack_reuse_window(),
            quorum: Arc::new(quorum),
            grants: Arc::new(LeaseGrants::new(self.config.election_timeout_max)),
            granted_lease: Arc::new(GrantedLease::new(self.config.election_timeout_max)),
            heartbeat: self.config.heartbeat,
            fence: Arc::new(EpochFence::new(term.unwrap_or(0))),
        })
    }

    /// Connects eagerly, so that the first leader can replicate immediately.
    fn connect(&self, voters: &BTreeSet<u64>) -> MemberLinks {
        let known = self.links.addresses().into_iter().filter(|(id, _)| voters.contains(id));
        MemberLinks::initial(known.map(|(id, addr)| self.links.link(id, &addr)).collect())
    }

    fn spawn_tasks(&self, replica: &Replica<M>, marker: RecoveryMarker) {
        let (timing, timeout) =
            (FailoverTiming::of(&self.config), self.config.election_timeout_max);
        tokio::spawn(startup_lease::release(replica.clone(), timing));
        if !replica.may_vote() {
            tokio::spawn(marker.recover(replica.clone(), Arc::clone(&self.links), timeout));
        }
        self.ticker.add(replica.clone());
        tokio::spawn(campaign_on_disconnect(replica.clone(), self.links.disconnects(), timing));
    }

    /// The groups that have a log or a snapshot on this node, or in which it may vote.
    #[must_use]
    pub fn stored_groups(&self) -> Vec<GroupId> {
        let is_stored = |&group: &GroupId| {
            let marker = RecoveryMarker::of(&self.wal, group);
            let has_log = self.wal.next_index(group).is_some_and(|next| next > 0);
            let has_snapshot = self.groups[group as usize].snapshots.current().is_some();
            !marker.is_removing() && (marker.is_intact() || has_log || has_snapshot)
        };
        (0..self.config.shards).filter(is_stored).collect()
    }

    /// Stops the replica of a shard, if it runs, and deletes its log and snapshots. After a crash,
    /// the next [`RaftNode::open`] completes the removal.
    ///
    /// Call it once a committed membership excludes this node: removing a voter amounts to losing
    /// its disk. A replica that is started here later begins empty and in recovery.
    ///
    /// # Errors
    /// When the shard is unknown or a store fails.
    pub async fn remove_replica(&self, group: GroupId) -> Result<(), OpenError> {
        let slot = self.slot(group)?;
        let _exclusive = slot.lifecycle.lock().await;
        if let Some(replica) = self.handler.replica(group) {
            replica.stop().await;
            self.handler.remove(group);
        }
        RecoveryMarker::of(&self.wal, group).remove(&slot.snapshots).await?;
        info!(shard = group, "removed the replica");
        Ok(())
    }
}

/// Not generic and boxed, so that openraft's core is compiled here instead of in each caller.
fn start_openraft(
    node_id: u64,
    config: openraft::Config,
    parts: &ReplicaParts,
    state_machine: StateMachine,
) -> BoxFuture<'static, Result<Group, String>> {
    let (network, log) = (parts.network.clone(), parts.network.log.clone());
    let snapshot = parts.snapshots.current().and_then(|view| view.manifest().last);
    Box::pin(async move {
        let config = Arc::new(config.validate().map_err(|e| e.to_string())?);
        if let Some(last) = snapshot {
            let agreed = log.reconcile_with_snapshot(codec::log_id_from_wire(last)).await;
            agreed.map_err(|e| e.to_string())?;
        }
        let raft = Group::new(node_id, config, network, log, state_machine).await;
        raft.map_err(|e| e.to_string())
    })
}
