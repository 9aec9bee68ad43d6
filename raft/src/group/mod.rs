//! The handle to this node's replica of one Raft group.

pub(crate) mod clocks;
mod election_timer;
pub(crate) mod hand_over;
mod heartbeats;
mod log_cache;
pub(crate) mod membership;
#[cfg(feature = "mutants")]
mod planted;
mod proposals;
mod quorum_status;
pub(crate) mod recovery;
mod repair;
pub(crate) mod shard_log;
pub(crate) mod split;
mod staleness;
pub(crate) mod stall;
mod successor;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::marker::PhantomData;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::type_config::TypeConfigExt as _;
use openraft::{BasicNode, Raft, RaftMetrics, ServerState};
use parking_lot::Mutex;
use tokio::sync::SetOnce;

use crate::config::RaftConfig;
use crate::error::Stopped;
use crate::group::election_timer::ElectionTimer;
use crate::group::heartbeats::HeartbeatState;
use crate::group::membership::MemberLinks;
use crate::group::recovery::RecoveryState;
use crate::group::shard_log::{Leadership, ShardLog};
use crate::lease::freshness::Freshness;
use crate::lease::granted::GrantedLease;
use crate::lease::grants::LeaseGrants;
use crate::lease::startup::StartupLease;
use crate::log::store::LogStore;
use crate::machine::shards::GroupShards;
use crate::machine::{Machine, Machines, StateMachine};
use crate::snapshot::ShardSnapshots;
use crate::transport::client::GroupNetwork;
use crate::transport::fence::{EpochFence, SUPERSEDED};
use crate::transport::links::Links;
use crate::transport::probe::Sample;
use crate::transport::thrifty_replication::ThriftyQuorum;
use crate::transport::version::BASE_VERSION;
use crate::types::{TypeConfig, Vote};
use crate::wal::GroupId;

/// Lease periods without contact after which a leader is presumed gone. Elections have begun by
/// then.
const LEADER_TIMEOUT_LEASES: u32 = 4;

pub(crate) type Group = Raft<TypeConfig, StateMachine>;

/// Replica state for status output and metrics.
#[derive(Clone, Debug, Default)]
pub struct ReplicaStatus {
    /// "leader", "follower", "learner", "candidate" or "stopped".
    pub role: &'static str,
    /// The current leadership state.
    pub leadership: Leadership,
    /// Index of the last entry in the log.
    pub last_log_index: u64,
    /// Index of the last applied entry.
    pub applied_index: u64,
    /// Last index covered by the newest snapshot.
    pub snapshot_index: u64,
    /// Index of the last purged entry.
    pub purged_index: u64,
    /// Snapshots that [`Replica::write_snapshot`] has written since the replica started.
    pub snapshots_written: u64,
    /// The voters of the shard with their peer addresses.
    pub voters: BTreeMap<u64, String>,
}

/// One shard's handle to the local replica of its group.
pub struct Replica<M: Machine> {
    inner: Arc<Inner>,
    shard: u32,
    machine: PhantomData<fn() -> M>,
}

struct Inner {
    group: GroupId,
    node_id: u64,
    raft: Group,
    log: LogStore,
    shards: Arc<GroupShards>,
    /// Proposals that have yet to be combined into entries.
    outbox: Mutex<Vec<proposals::Proposal>>,
    splitting: Mutex<Option<split::Proposed>>,
    snapshots_written: AtomicU64,
    lease: Duration,
    grants: Arc<LeaseGrants>,
    granted_lease: Arc<GrantedLease>,
    freshness: Freshness,
    thrifty_quorum: Arc<ThriftyQuorum>,
    fence: Arc<EpochFence>,
    /// The term in which a leadership transfer began. Lease reads are disabled in that term.
    handing_over: AtomicU64,
    recovery: RecoveryState,
    machines: Machines,
    stall: stall::StallState,
    repair: repair::RepairState,
    /// Empty unless this node is one of them.
    initial_voters: BTreeSet<u64>,
    member_links: Mutex<MemberLinks>,
    heartbeats: HeartbeatState,
    startup_lease: StartupLease,
    election_timer: ElectionTimer,
    /// See [`GroupNetwork::stopped`].
    stopped: Arc<SetOnce<()>>,
    /// Weak, because the failover task holds the replica until the links are dropped.
    links: Weak<Links>,
    /// The highest cluster version that this node supports.
    supported_version: u32,
}

/// What a node prepares for a new replica.
pub(crate) struct ReplicaParts {
    pub(crate) group: GroupId,
    pub(crate) network: GroupNetwork,
    pub(crate) member_links: MemberLinks,
    pub(crate) shards: Arc<GroupShards>,
    pub(crate) initial_voters: BTreeSet<u64>,
    pub(crate) machines: Machines,
    pub(crate) may_vote: bool,
    pub(crate) may_campaign: bool,
    pub(crate) startup_lease: StartupLease,
    pub(crate) supported_version: u32,
}

impl<M: Machine> Clone for Replica<M> {
    fn clone(&self) -> Self {
        self.for_shard(self.shard)
    }
}

impl<M: Machine> fmt::Debug for Replica<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Replica({})", self.inner.group)
    }
}

impl<M: Machine> Replica<M> {
    pub(crate) fn new(raft: Group, config: &RaftConfig, parts: ReplicaParts) -> Self {
        let inner = Inner {
            group: parts.group,
            node_id: config.node_id,
            raft,
            log: parts.network.log,
            shards: parts.shards,
            outbox: Mutex::default(),
            splitting: Mutex::default(),
            snapshots_written: AtomicU64::new(0),
            lease: config.lease(),
            grants: parts.network.grants,
            granted_lease: parts.network.granted_lease,
            freshness: Freshness::new(),
            thrifty_quorum: parts.network.quorum,
            fence: parts.network.fence,
            handing_over: AtomicU64::new(0),
            recovery: RecoveryState::new(parts.may_vote),
            machines: parts.machines,
            stall: stall::StallState::default(),
            repair: repair::RepairState::default(),
            initial_voters: parts.initial_voters,
            member_links: Mutex::new(parts.member_links),
            heartbeats: HeartbeatState::new(),
            startup_lease: parts.startup_lease,
            election_timer: ElectionTimer::new(parts.may_campaign),
            stopped: parts.network.stopped,
            links: Arc::downgrade(&parts.network.links),
            supported_version: parts.supported_version,
        };
        Self { inner: Arc::new(inner), shard: parts.group, machine: PhantomData }
    }

    /// The group's id, which is the number of its first shard.
    #[must_use]
    pub fn group(&self) -> GroupId {
        self.inner.group
    }

    pub(crate) fn node_id(&self) -> u64 {
        self.inner.node_id
    }

    pub(crate) fn raft(&self) -> &Group {
        &self.inner.raft
    }

    pub(crate) fn log(&self) -> &LogStore {
        &self.inner.log
    }

    pub(crate) fn grants(&self) -> &Arc<LeaseGrants> {
        &self.inner.grants
    }

    pub(crate) fn granted_lease(&self) -> &GrantedLease {
        &self.inner.granted_lease
    }

    /// Renews the lease of `leader`, if this replica still follows it.
    pub(crate) fn renew_lease(&self, leader: Vote) -> bool {
        let follows = |it: &RaftMetrics<TypeConfig>| it.running_state.is_ok() && it.vote == leader;
        let follows = follows(&self.inner.raft.metrics().borrow_watched());
        let is_renewed = follows && self.inner.granted_lease.renew(leader);
        if is_renewed {
            self.inner.heartbeats.record_leader_contact();
        }
        is_renewed
    }

    /// The shard's snapshots.
    #[must_use]
    pub fn snapshots(&self) -> &ShardSnapshots {
        &self.inner.shards.slot(self.shard).snapshots
    }

    pub(crate) fn group_shards(&self) -> &GroupShards {
        &self.inner.shards
    }

    pub(crate) fn initial_voters(&self) -> &BTreeSet<u64> {
        &self.inner.initial_voters
    }

    /// A peer's recent response to a probe.
    fn sample_of(&self, peer: u64) -> Option<Sample> {
        self.inner.links.upgrade()?.existing(peer)?.sample()
    }

    /// How long a peer may be silent before it is presumed gone.
    fn contact_timeout(&self) -> Duration {
        LEADER_TIMEOUT_LEASES * self.inner.lease
    }

    /// Whether this replica was recently acknowledged by a quorum (as leader) or contacted by its
    /// leader (as follower). The leader id alone is not enough: followers keep it long after the
    /// leader has failed.
    #[must_use]
    pub fn has_live_leader(&self) -> bool {
        let leadership = self.leadership();
        let lately = self.contact_timeout();
        match leadership.leads {
            true => is_confirmed(&self.inner.raft.metrics().borrow_watched(), lately),
            false => {
                leadership.leader.is_some() && self.inner.heartbeats.leader_seen_within(lately)
            }
        }
    }

    pub(crate) fn has_stopped(&self) -> bool {
        self.inner.raft.metrics().borrow_watched().running_state.is_err()
    }

    /// Completes once [`Replica::stop`] has been called.
    pub(crate) async fn stopping(&self) {
        // Cannot fail, because the replica holds the sender.
        let _ = self.inner.shards.stopping.subscribe().wait_for(|&stopping| stopping).await;
    }

    /// Runs `work` unless [`Replica::stop`] has been called, and delays that call meanwhile. Keeps
    /// background tasks from writing to the log of a removed replica.
    pub(crate) fn unless_stopping(&self, work: impl FnOnce()) {
        let stopping = self.inner.shards.stopping.borrow();
        if !*stopping {
            work();
        }
    }

    /// Whether an unsafe recovery has replaced this replica's history; see [`crate::log::epoch`].
    pub(crate) fn is_superseded(&self) -> bool {
        self.inner.fence.is_superseded()
    }

    /// The lease that this replica may have granted before it restarted.
    pub(crate) fn startup_lease(&self) -> StartupLease {
        self.inner.startup_lease
    }

    /// Enables openraft's election timer, unless recovery or the startup lease forbids it.
    pub(crate) fn enable_elections(&self) {
        if self.may_vote() && !self.startup_lease().is_active() {
            self.inner.election_timer.allow(&self.inner.raft);
        }
    }

    pub(crate) fn pause_election_timer(&self, is_paused: bool) {
        self.inner.election_timer.set_paused(&self.inner.raft, is_paused);
    }

    pub(crate) fn heartbeats(&self) -> &HeartbeatState {
        &self.inner.heartbeats
    }

    /// The highest cluster version that every member supports: voters, learners and this node.
    /// Performs no I/O. See [`crate::RaftNode::with_supported_version`].
    ///
    /// Meaningful only on the leader, because members report in replication responses. A member
    /// that has not reported on its current connection counts as 1, so the result can decrease.
    /// An uninitialized group returns 1.
    #[must_use]
    pub fn supported_version(&self) -> u32 {
        let Some(links) = self.inner.links.upgrade() else { return BASE_VERSION };
        let config = Arc::clone(&self.inner.raft.metrics().borrow_watched().membership_config);
        let local = self.inner.supported_version;
        let versions = config.membership().nodes().map(|(&id, _)| {
            if id == self.inner.node_id { local } else { links.supported_version(id).min(local) }
        });
        versions.min().unwrap_or(BASE_VERSION)
    }

    /// The replica's current status.
    #[must_use]
    pub fn status(&self) -> ReplicaStatus {
        let metrics = self.inner.raft.metrics().borrow_watched().clone();
        let role = match (&metrics.running_state, metrics.state) {
            (Err(_), _) | (_, ServerState::Shutdown) => "stopped",
            _ if self.inner.stall.has_left(metrics.vote.leader_id.term) => "follower",
            (_, ServerState::Leader) => "leader",
            (_, ServerState::Candidate) => "candidate",
            (_, ServerState::Follower) => "follower",
            (_, ServerState::Learner) => "learner",
        };
        let membership = metrics.membership_config.membership();
        let addr = |id: u64| membership.get_node(&id).map_or_else(String::new, |n| n.addr.clone());
        ReplicaStatus {
            role,
            leadership: self.leadership(),
            last_log_index: metrics.last_log_index.unwrap_or(0),
            applied_index: metrics.last_applied.map_or(0, |id| id.index),
            snapshot_index: metrics.snapshot.map_or(0, |id| id.index),
            purged_index: metrics.purged.map_or(0, |id| id.index),
            snapshots_written: self.inner.snapshots_written.load(Ordering::Relaxed),
            voters: membership.voter_ids().map(|id| (id, addr(id))).collect(),
        }
    }

    /// Initializes the group with `voters`. Does nothing if it is already initialized, or if this
    /// node is not an initial voter.
    ///
    /// # Errors
    /// When the replica has stopped.
    pub async fn initialize(&self, voters: BTreeMap<u64, String>) -> Result<(), Stopped> {
        let is_initialized = self.inner.raft.is_initialized().await.map_err(|_| Stopped)?;
        if is_initialized || self.inner.initial_voters.is_empty() {
            return Ok(());
        }
        let voters: BTreeMap<u64, BasicNode> =
            voters.into_iter().map(|(id, addr)| (id, BasicNode::new(addr))).collect();
        // The only remaining failure is a concurrent initialization.
        let _ = self.inner.raft.initialize(voters).await;
        Ok(())
    }

    /// Snapshots all shards of the group and returns the index. The log is purged only up to the
    /// previous snapshot, which remains a fallback. The log after a pinned snapshot is kept too.
    ///
    /// # Errors
    /// When the replica has stopped or `timeout` expires.
    pub async fn write_snapshot(&self, timeout: Duration) -> Result<u64, Stopped> {
        self.write_snapshot_keeping(timeout, || None).await
    }

    /// Like [`Replica::write_snapshot`], but also keeps the log from the index that `first_kept`
    /// returns once the snapshot is written.
    ///
    /// # Errors
    /// When the replica has stopped or `timeout` expires.
    pub async fn write_snapshot_keeping(
        &self,
        timeout: Duration,
        first_kept: impl FnOnce() -> Option<u64>,
    ) -> Result<u64, Stopped> {
        let raft = &self.inner.raft;
        let (before, applied) = {
            let metrics = raft.metrics();
            let metrics = metrics.borrow_watched();
            (metrics.snapshot.map(|id| id.index), metrics.last_applied.map(|id| id.index))
        };
        let mut index = before.unwrap_or(0);
        let mut purgeable = None;
        if before < applied {
            index = self.build_snapshot(before, timeout).await?;
            purgeable = before;
        }
        if let Some(purgeable) = self.release_damaged_log().await.max(purgeable) {
            let pinned = self.inner.shards.stores().filter_map(ShardSnapshots::pinned_index);
            let upto = pinned.fold(purgeable, u64::min);
            let upto = first_kept().map_or(upto, |first| first.saturating_sub(1).min(upto));
            raft.trigger().purge_log(upto).await.map_err(|_| Stopped)?;
        }
        Ok(index)
    }

    /// Writes a snapshot that is newer than `before`, and returns its index.
    async fn build_snapshot(&self, before: Option<u64>, timeout: Duration) -> Result<u64, Stopped> {
        let mut skipped = self.inner.shards.skipped_snapshot.subscribe();
        self.inner.raft.trigger().snapshot().await.map_err(|_| Stopped)?;
        let newer = |m: &RaftMetrics<TypeConfig>| m.snapshot.map(|id| id.index) > before;
        let wait = self.inner.raft.wait(Some(timeout));
        let metrics = tokio::select! {
            biased;
            metrics = wait.metrics(newer, "a newer snapshot") => metrics.map_err(|_| Stopped)?,
            _ = skipped.changed() => return Err(Stopped),
        };
        self.inner.snapshots_written.fetch_add(1, Ordering::Relaxed);
        Ok(metrics.snapshot.map_or(0, |id| id.index))
    }

    /// Waits until the replica or its snapshot store fails, and returns the reason.
    pub async fn failed(&self) -> String {
        tokio::select! {
            biased;
            why = self.core_failed() => if self.is_superseded() { SUPERSEDED.to_owned() } else { why },
            why = self.snapshots().stopped() => why,
        }
    }

    async fn core_failed(&self) -> String {
        // The full metrics change with every entry. These close when the core exits.
        let mut server = self.inner.raft.server_metrics();
        while server.changed().await.is_ok() {}
        match &self.inner.raft.metrics().borrow_watched().running_state {
            Err(fatal) => fatal.to_string(),
            Ok(()) => "the Raft core task has exited".to_owned(),
        }
    }

    /// Completes when leadership, the applied index or the membership may have changed.
    pub fn changes(&self) -> impl Future<Output = bool> + Send + 'static + use<M> {
        let mut metrics = self.inner.raft.server_metrics();
        drop(metrics.borrow_and_update());
        async move { metrics.changed().await.is_ok() }
    }

    /// Stops the replica.
    pub async fn stop(&self) {
        self.inner.shards.stopping.send_replace(true);
        *self.inner.member_links.lock() = MemberLinks::default();
        // The tasks end regardless, and a panic in one has already been logged.
        let _ = self.inner.raft.shutdown().await;
        // Fails only on a second call.
        let _ = self.inner.stopped.set(());
    }
}

/// Whether a quorum acknowledged this leader in the last `within`.
fn is_confirmed(metrics: &RaftMetrics<TypeConfig>, within: Duration) -> bool {
    // A single voter is its own quorum, so openraft requests no acknowledgements.
    let is_alone = metrics.membership_config.membership().voter_ids().nth(1).is_none();
    let acked = metrics.last_quorum_acked;
    is_alone || acked.is_some_and(|acked| TypeConfig::now() < acked.into_inner() + within)
}
