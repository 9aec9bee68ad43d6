//! Drives the heartbeats of all replicas of a node, and pauses openraft's election timer while a
//! replica is healthy.
//!
//! A heartbeat runs openraft's core loop, which would dominate CPU use on a node with many shards.
//! One task therefore ticks once per heartbeat interval and sends each peer one message that renews
//! the leases of all groups led here; see [`crate::lease::granted`]. A group sends regular
//! heartbeats while a follower does not renew. Otherwise it runs them only three times per lease,
//! and those that would tell a follower nothing new are answered locally.
//!
//! A follower's timer resumes at the last tick before its election timeout expires.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use openraft::AsyncRuntime as _;
use openraft::async_runtime::watch::WatchReceiver as _;
use parking_lot::Mutex;
use rand::RngExt as _;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::check_quorum::CheckQuorum;
use crate::config::RaftConfig;
use crate::group::Replica;
use crate::group::shard_log::{Leadership, ShardLog as _};
use crate::machine::Machine;
use crate::runtime::{Runtime, RuntimeRng};
use crate::transport::link::Renewal;
use crate::transport::links::Links;

/// A leader shortens its interval to send this many heartbeats per election timeout of a follower.
const MIN_HEARTBEATS_PER_TIMEOUT: u32 = 3;

/// Regular heartbeats per lease of a group whose followers renew. openraft needs them to keep
/// accepting proposals.
const REFRESHES_PER_LEASE: u32 = 3;

/// Ticks the replicas of one node. Its task runs while there are any.
pub(crate) struct HeartbeatTicker<M: Machine> {
    config: Arc<RaftConfig>,
    /// Weak, because the links close when the node is dropped.
    links: Weak<Links>,
    /// Replicas that the task has yet to take over; `None` while no task runs.
    added: Mutex<Option<Vec<Replica<M>>>>,
}

/// A replica and what the ticker remembers about it.
struct Ticked<M: Machine> {
    replica: Replica<M>,
    check_quorum: CheckQuorum,
    /// The last tick at which it did not lead.
    followed_at: Instant,
    /// The randomized wait between the end of the granted lease and a campaign, once drawn.
    election_timeout: Option<Duration>,
    /// Triggers a heartbeat. A task, so that a group with a full queue cannot delay the others.
    trigger: Option<JoinHandle<()>>,
}

/// One tick of all replicas.
struct Tick<'a> {
    config: &'a RaftConfig,
    now: Instant,
    /// Whether every leader runs a regular heartbeat.
    refreshes: bool,
    /// The interval until the next tick.
    interval: Duration,
    /// By peer.
    renewals: BTreeMap<u64, Vec<Renewal>>,
}

impl<M: Machine> HeartbeatTicker<M> {
    pub(crate) fn new(config: Arc<RaftConfig>, links: &Arc<Links>) -> Arc<Self> {
        Arc::new(Self { config, links: Arc::downgrade(links), added: Mutex::default() })
    }

    /// Ticks `replica` until it stops.
    pub(crate) fn add(self: &Arc<Self>, replica: Replica<M>) {
        let mut added = self.added.lock();
        if added.is_none() {
            // Through `Runtime`, so that a simulated pause stops the renewals.
            drop(Runtime::spawn(Arc::clone(self).run()));
        }
        added.get_or_insert_default().push(replica);
    }

    async fn run(self: Arc<Self>) {
        let config = &*self.config;
        let started_at = Instant::now();
        let mut replicas = Vec::new();
        let mut interval = config.heartbeat;
        let mut refreshed_at = started_at;
        loop {
            let since_last = started_at.elapsed().as_nanos() % interval.as_nanos();
            tokio::time::sleep(interval - Duration::from_nanos(since_last as u64)).await;
            if !self.update(&mut replicas) {
                return;
            }
            let now = Instant::now();
            let refreshes = now + interval > refreshed_at + config.lease() / REFRESHES_PER_LEASE;
            if refreshes {
                refreshed_at = now;
            }
            let renewals = BTreeMap::new();
            let mut tick = Tick { config, now, refreshes, interval: config.heartbeat, renewals };
            replicas.iter_mut().for_each(|replica| replica.tick(&mut tick));
            interval = tick.interval;
            if let Some(links) = self.links.upgrade() {
                tick.renewals.into_iter().for_each(|(peer, all)| links.renew_leases(peer, all));
            }
        }
    }

    /// Adds new replicas and removes stopped ones. Returns false if the task must end.
    fn update(&self, replicas: &mut Vec<Ticked<M>>) -> bool {
        let mut added = self.added.lock();
        replicas.extend(added.take().into_iter().flatten().map(|replica| Ticked {
            replica,
            check_quorum: CheckQuorum::default(),
            followed_at: Instant::now(),
            election_timeout: None,
            trigger: None,
        }));
        replicas.retain(|Ticked { replica, .. }| {
            if replica.is_superseded() {
                let replica = replica.clone();
                tokio::spawn(async move { replica.stop().await });
                return false;
            }
            !replica.has_stopped()
        });
        *added = (!replicas.is_empty()).then(Vec::new);
        added.is_some()
    }
}

impl<M: Machine> Ticked<M> {
    fn tick(&mut self, tick: &mut Tick<'_>) {
        self.replica.follow_membership();
        self.replica.check_stall(tick.now - self.followed_at);
        self.replica.check_damage();
        self.replica.report_needed_entries();
        let leadership = self.replica.leadership();
        let timeout = tick.config.election_timeout_max;
        let may_send =
            self.check_quorum.allows_heartbeats(&self.replica, leadership, timeout, tick.now);
        let is_fine = if leadership.leads {
            may_send
        } else {
            self.followed_at = tick.now;
            // A stalled replica does not campaign.
            self.follows(tick.config) || self.replica.is_stalled()
        };
        self.replica.pause_election_timer(is_fine);
        if leadership.leads && may_send {
            self.lead(leadership, tick);
        }
    }

    /// Whether a follower's timer stays paused. openraft does not see renewals and would campaign
    /// too early.
    fn follows(&mut self, config: &RaftConfig) -> bool {
        // Allow half an interval of jitter.
        if self.replica.heartbeats().leader_seen_within(config.heartbeat * 3 / 2) {
            self.election_timeout = None;
            return true;
        }
        let range = config.election_timeout_min..=config.election_timeout_max;
        let timeout = self.election_timeout.get_or_insert_with(|| RuntimeRng.random_range(range));
        // The next tick would be late.
        self.replica.granted_lease().ended_within(timeout.saturating_sub(config.heartbeat))
    }

    /// Queues a renewal for each follower, and runs a regular heartbeat if one is needed.
    fn lead(&mut self, Leadership { term, handing_over, .. }: Leadership, tick: &mut Tick<'_>) {
        let replica = &self.replica;
        let grants = self.replica.grants();
        if let Some(timeout) = grants.shortest_timeout(term) {
            tick.interval = tick.interval.min(timeout / MIN_HEARTBEATS_PER_TIMEOUT);
        }
        let proof = replica.prove_freshness();
        let mut needs_heartbeat = tick.refreshes;
        let metrics = replica.raft().metrics();
        for (&peer, acked) in metrics.borrow_watched().heartbeat.iter().flatten() {
            if peer == replica.node_id() {
                continue;
            }
            needs_heartbeat |= !grants.is_renewed(peer, term, tick.config.heartbeat);
            // Renewals end if openraft's core hangs or stops sending heartbeats.
            let age = acked.as_ref().map(|at| openraft::Instant::elapsed(&at.into_inner()));
            if !handing_over && age.is_some_and(|age| age < tick.config.lease()) {
                let grants = Arc::clone(grants);
                let renewal = Renewal { group: replica.group(), term, grants, proof };
                tick.renewals.entry(peer).or_default().push(renewal);
            }
        }
        if needs_heartbeat && self.trigger.as_ref().is_none_or(JoinHandle::is_finished) {
            let raft = replica.raft().clone();
            // Fails only if the replica has stopped.
            self.trigger =
                Some(tokio::spawn(async move { drop(raft.trigger().heartbeat().await) }));
        }
    }
}
