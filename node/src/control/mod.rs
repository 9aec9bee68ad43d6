//! The control plane: finding the cluster, the node actors and their links, and the rebalancer.
//!
//! The metadata group is the source of truth. The links carry only reports and orders, which are
//! repeated until they have had their effect, so any message may be lost.

mod actor;
pub(crate) mod discovery;
pub(crate) mod history_exchange;
pub(crate) mod join;
pub(crate) mod links;
mod message;
pub(crate) mod rebalancer;
pub(crate) mod reopening;
pub(crate) mod reporter;
pub(crate) mod service;
pub(crate) mod shedding;
pub(crate) mod stop_reservations;
mod stored_values;
mod zone_returns;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use proto::pb::{ClusterMap, Member, Problem};

use self::links::Links;
use self::reopening::Reopening;
use crate::config::membership::MembershipOptions;
use crate::directory::Directory;
use crate::metadata::Metadata;
use crate::placement::plan::{Policy, RebalancePlan};
use crate::placement::survey::{Report, Survey};
use crate::placement::{map, members};

/// Silence after which a link is closed and its node counts as down.
const PEER_TIMEOUT: Duration = Duration::from_secs(6);

/// Interval of reports and of the rebalancer.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);

/// The same while replicas or leaders are moving.
const BUSY_INTERVAL: Duration = Duration::from_millis(150);

/// The wanted voters of each shard.
type Targets = Arc<Vec<Vec<u64>>>;

/// The state that the parts of the control plane share.
pub(crate) struct Control {
    pub(crate) directory: Arc<Directory>,
    pub(crate) metadata: Metadata,
    pub(crate) links: Links,
    /// Moves that the rebalancer completed while it ran on this node.
    pub(crate) moves_completed: AtomicU64,
    /// Random, and new after each start of the node.
    pub(crate) process_id: u64,
    options: MembershipOptions,
    /// The latest report of each node, with its arrival time.
    reports: Mutex<BTreeMap<u64, (Instant, Arc<Report>)>>,
    /// The latest step of each move that this node is carrying out, by shard.
    steps: Mutex<BTreeMap<u32, String>>,
    /// While the rebalancer runs on this node, each group's wait for a return to the leader zone.
    zone_delays_ms: Mutex<BTreeMap<u32, u64>>,
    /// The last map that was planned for, and the result.
    planned: Mutex<Option<(Arc<ClusterMap>, Targets)>>,
}

impl Control {
    pub(crate) fn new(directory: Arc<Directory>, options: MembershipOptions) -> Arc<Self> {
        Arc::new(Self {
            metadata: Metadata::new(Arc::clone(&directory), stored_values::decodes),
            directory,
            links: Links::new(),
            moves_completed: AtomicU64::new(0),
            process_id: rand::random(),
            options,
            reports: Mutex::default(),
            steps: Mutex::default(),
            zone_delays_ms: Mutex::default(),
            planned: Mutex::default(),
        })
    }

    pub(crate) fn reopening(&self) -> Reopening {
        Reopening { metadata: self.metadata.clone(), directory: Arc::clone(&self.directory) }
    }

    /// The reports of the nodes that are up, including this one.
    pub(crate) fn survey(&self) -> Survey {
        let reports = self.reports.lock();
        let fresh = reports.iter().filter(|(_, (at, _))| at.elapsed() < PEER_TIMEOUT);
        Survey { reports: fresh.map(|(&node, (_, report))| (node, Arc::clone(report))).collect() }
    }

    /// [`map::targets`], which can take a while for thousands of shards.
    pub(crate) async fn targets(&self, cluster: &Arc<ClusterMap>) -> Targets {
        let cached = self.planned.lock().clone();
        if let Some((_, targets)) = cached.filter(|(planned, _)| Arc::ptr_eq(planned, cluster)) {
            return targets;
        }
        let input = Arc::clone(cluster);
        let planned = tokio::task::spawn_blocking(move || map::targets(&input)).await;
        // Without a result, which happens at shutdown, nothing moves.
        let unchanged = |_| cluster.placements.iter().map(|it| it.voters.clone()).collect();
        let targets = Arc::new(planned.unwrap_or_else(unchanged));
        *self.planned.lock() = Some((Arc::clone(cluster), Arc::clone(&targets)));
        targets
    }

    pub(crate) fn plan(
        &self,
        map: &ClusterMap,
        targets: &[Vec<u64>],
        survey: &Survey,
        reserved: &BTreeSet<u64>,
    ) -> RebalancePlan {
        let mut plan = RebalancePlan::new(map, targets, survey, self.policy());
        plan.wait_for_stops(reserved);
        plan
    }

    pub(crate) fn policy(&self) -> Policy<'_> {
        let MembershipOptions { groups, leader_zone, .. } = &self.options;
        Policy { may_split: *groups == 0, leader_zone: leader_zone.as_deref() }
    }

    /// Activates a node or records its addresses; see [`members::register`].
    async fn register(&self, node: &Member, join: bool) -> Result<Arc<ClusterMap>, Problem> {
        self.metadata.change_map(|map| members::register(map, node, join, &self.survey())).await
    }

    /// How long reports and the rebalancer wait between rounds.
    fn interval(&self) -> Duration {
        let known = self.directory.map();
        let is_busy = known.spread_leaders && !known.paused
            || known
                .placements
                .iter()
                .any(|it| !it.target.is_empty() || it.observed.is_none() || it.splitting);
        if is_busy && map::is_adopted(&known) { BUSY_INTERVAL } else { IDLE_INTERVAL }
    }
}
