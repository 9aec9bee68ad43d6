//! Starts and removes the replicas of a node.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use futures::future::BoxFuture;
use mutants::{Mutant, hook, planted};
use proto::pb::GroupRange;
use tracing::{info, warn};

use super::{OpenError, RaftNode, retained};
use crate::election::fast_failover::{FailoverTiming, campaign_on_disconnect};
use crate::election::startup::enable_after_lease;
use crate::group::membership::MemberLinks;
use crate::group::recovery::recover;
use crate::group::{Group, Replica, ReplicaParts};
use crate::lease::granted::GrantedLease;
use crate::lease::grants::LeaseGrants;
use crate::lease::startup::StartupLease;
use crate::log::marker::RecoveryMarker;
use crate::log::range;
use crate::log::store::{LogStore, slot};
use crate::machine::shards::GroupShards;
use crate::machine::{Machine, StateMachine};
use crate::runtime::{blocking, is_simulated};
use crate::snapshot::{REBUILDING, ShardSnapshots};
use crate::transport::client::GroupNetwork;
use crate::transport::fence::EpochFence;
use crate::transport::thrifty_replication::ThriftyQuorum;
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
    /// The machines come from the parent, and are not restored; see [`Replica::has_forked`].
    Forked,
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
        self.start_with(group, vec![machine], vec![snapshots], ReplicaOrigin::Initial(voters)).await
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
        self.start_group(group, vec![machine], origin).await
    }

    /// Like [`RaftNode::start_replica`], for a group with one machine for each of the shards from
    /// `group` on. Take them from [`RaftNode::groups_to_start`].
    ///
    /// # Errors
    /// Also when the stored group has other shards.
    pub async fn start_group(
        &self,
        group: GroupId,
        machines: Vec<Arc<M>>,
        origin: ReplicaOrigin,
    ) -> Result<Replica<M>, OpenError> {
        let stores = self.stores(group..group + machines.len() as u32)?;
        self.start_with(group, machines, stores, origin).await
    }

    async fn start_with(
        &self,
        group: GroupId,
        machines: Vec<Arc<M>>,
        stores: Vec<ShardSnapshots>,
        origin: ReplicaOrigin,
    ) -> Result<Replica<M>, OpenError> {
        let _exclusive = self.slot(group)?.lifecycle.lock().await;
        let ids = group..group + stores.len() as u32;
        if self.is_running(&ids) {
            return Err(OpenError::Group { group, why: "it is already running".to_owned() });
        }
        let marker = RecoveryMarker::of(&self.wal, group);
        let log = LogStore::new(self.wal.clone(), group);
        if marker.is_removing() {
            marker.remove(&stores).await?;
        }
        let range = self.claim(ids)?;
        for store in &stores {
            // A replica that skipped the split has older snapshots from the parent.
            let last = store.current().and_then(|view| view.manifest().last);
            if last.is_some_and(|last| last.index < range.split_index) {
                store.clear_exclusively().await?;
            }
        }
        let is_loaded = origin == ReplicaOrigin::Forked;
        let initial_voters = match origin {
            ReplicaOrigin::Initial(voters)
                if voters.contains(&self.config.node_id) && range.split_index == 0 =>
            {
                voters
            }
            _ => BTreeSet::new(),
        };
        if initial_voters.is_empty() {
            marker.note_joining(self.config.election_timeout_max).await?;
        }
        let is_sole_voter = log.is_sole_voter().unwrap_or(initial_voters.len() == 1);
        if marker.needs_rebuild(&stores) {
            if is_sole_voter {
                return Err(OpenError::Lost { group });
            }
            warn!(shard = group, "{REBUILDING}");
            stores.iter().try_for_each(ShardSnapshots::clear)?;
            marker.reset()?;
        }
        let may_vote = marker.is_intact() || planted(Mutant::VotesWithoutMemory);
        let startup_lease = StartupLease::open(&log, &self.config, is_sole_voter, self.started_at)?;
        let network = self.network(group, &log, &stores[0], &initial_voters)?;
        let shards = Arc::new(GroupShards::new(self.wal.clone(), range, stores));
        let state_machine = StateMachine::new(machines, Arc::clone(&shards));
        let parts = ReplicaParts {
            group,
            network,
            member_links: self.connect(&initial_voters),
            shards,
            initial_voters,
            machines: state_machine.machines.clone(),
            may_vote,
            may_campaign: may_vote && !startup_lease.is_active(),
            startup_lease,
            supported_version: self.handler.supported_version(),
        };
        let config = self.config.openraft(group, parts.may_campaign);
        let raft =
            start_openraft(self.config.node_id, config, &parts, state_machine, is_loaded).await;
        let raft = raft.map_err(|why| OpenError::Group { group, why })?;
        let replica = Replica::new(raft, &self.config, parts);
        self.spawn_tasks(&replica, marker);
        self.handler.add(replica.clone());
        Ok(replica)
    }

    fn is_running(&self, shards: &Range<u32>) -> bool {
        self.handler.running().iter().any(|other| conflicts(other, shards))
    }

    /// The stored range of a group, after replacing a provisional one with `shards`.
    fn claim(&self, shards: Range<u32>) -> Result<GroupRange, OpenError> {
        let group = shards.start;
        let stored = range::read(&self.wal, shards.start);
        if stored.end == shards.end {
            return Ok(stored);
        }
        if !stored.provisional || shards.is_empty() {
            let why = format!("its log is that of the shards {group} to {}", stored.end - 1);
            return Err(OpenError::Group { group, why });
        }
        // That index came from the snapshots of other shards.
        if self.wal.meta(group, slot::PURGED).is_some() {
            RecoveryMarker::of(&self.wal, group).reset()?;
        }
        let range = GroupRange { provisional: true, ..range::of(shards) };
        LogStore::new(self.wal.clone(), group)
            .queue(Vec::from_iter(range::write(&self.wal, &range)));
        Ok(range)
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
            stopped: Arc::default(),
        })
    }

    /// Connects eagerly, so that the first leader can replicate immediately.
    fn connect(&self, voters: &BTreeSet<u64>) -> MemberLinks {
        let known = self.links.addresses().into_iter().filter(|(id, _)| voters.contains(id));
        MemberLinks::initial(known.map(|(id, addr)| self.links.link(id, &addr)).collect())
    }

    fn spawn_tasks(&self, replica: &Replica<M>, marker: RecoveryMarker) {
        let timing = FailoverTiming::of(&self.config);
        let timeout = self.config.election_timeout_max;
        tokio::spawn(enable_after_lease(replica.clone(), timing));
        if !replica.may_vote() {
            let dir = self.config.data_dir.clone();
            let group = replica.group();
            let recovery = recover(marker, replica.clone(), Arc::clone(&self.links), timeout);
            let has_copy =
                !is_simulated() && retained::directories(&dir).is_ok_and(|it| !it.is_empty());
            tokio::spawn(async move {
                if recovery.await
                    && has_copy
                    && let Ok(Err(error)) = blocking(move || retained::release(&dir, group)).await
                {
                    warn!(shard = group, %error, "cannot delete the copy from before the rebuild");
                }
            });
        }
        self.ticker.add(replica.clone());
        tokio::spawn(campaign_on_disconnect(replica.clone(), self.links.disconnects(), timing));
    }

    /// The shards that have a log or a snapshot on this node, or for which it may vote.
    #[must_use]
    pub fn stored_groups(&self) -> Vec<GroupId> {
        let is_stored = |shards: &Range<u32>| {
            let marker = RecoveryMarker::of(&self.wal, shards.start);
            let has_log = self.wal.next_index(shards.start).is_some_and(|next| next > 0);
            let has_snapshot = self.groups[shards.start as usize].snapshots.current().is_some();
            !marker.is_removing() && (marker.is_intact() || has_log || has_snapshot)
        };
        self.local_groups().into_iter().filter(is_stored).flatten().collect()
    }

    /// Divides all shards into their groups on this node. An unknown shard forms one of its own.
    #[must_use]
    pub fn local_groups(&self) -> Vec<Range<u32>> {
        range::all(&self.wal, self.config.shards).iter().map(|it| it.first..it.end).collect()
    }

    /// The shards of each group that should be started: the stored ones, and those of `wanted` that
    /// overlap no other. A wanted group inside another must wait for that one to split or be
    /// removed.
    #[must_use]
    pub fn groups_to_start(&self, wanted: impl IntoIterator<Item = Range<u32>>) -> Vec<Range<u32>> {
        // Read first, because a replica gives up shards only after it has stored their new group.
        let mut taken = self.handler.running();
        let running = taken.len();
        let stored =
            range::all(&self.wal, self.config.shards).into_iter().filter(|it| !it.provisional);
        for shards in stored.map(|it| it.first..it.end).chain(wanted) {
            if !taken.iter().any(|other| conflicts(other, &shards)) {
                taken.push(shards);
            }
        }
        taken.split_off(running)
    }

    /// Stops the replica of a group, if it runs, and deletes its log and snapshots. After a crash,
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
        let local = self.local_groups().into_iter().find(|shards| shards.start == group);
        let why = || "it shares the log of an earlier shard".to_owned();
        let stores = self.stores(local.ok_or_else(|| OpenError::Group { group, why: why() })?)?;
        if !is_simulated() {
            // This comes first, because nothing would release the copy after a crash in between.
            let dir = self.config.data_dir.clone();
            let _ = blocking(move || retained::release_or_warn(&dir, group)).await;
        }
        RecoveryMarker::of(&self.wal, group).remove(&stores).await?;
        info!(shard = group, "removed the replica");
        Ok(())
    }
}

/// Whether two groups cannot run on one node, because they have a shard in common.
fn conflicts(a: &Range<u32>, b: &Range<u32>) -> bool {
    hook!(return super::planted::compare_first_shards(a, b));
    a.start < b.end && b.start < a.end
}

/// Not generic and boxed, so that openraft's core is compiled here instead of in each caller.
fn start_openraft(
    node_id: u64,
    config: openraft::Config,
    parts: &ReplicaParts,
    mut state_machine: StateMachine,
    is_loaded: bool,
) -> BoxFuture<'static, Result<Group, String>> {
    let network = parts.network.clone();
    let log = parts.network.log.clone();
    Box::pin(async move {
        let config = Arc::new(config.validate().map_err(|e| e.to_string())?);
        if let Some(last) = state_machine.open(is_loaded).await.map_err(|e| e.to_string())? {
            let agreed = log.reconcile_with_snapshot(last).await;
            agreed.map_err(|e| e.to_string())?;
        }
        let raft = Group::new(node_id, config, network, log, state_machine).await;
        raft.map_err(|e| e.to_string())
    })
}
