//! Makes this node follow the cluster map: starts and deletes replicas, and passes addresses on.
//!
//! A replica that is on disk always starts. It is deleted only on the rebalancer's order, because
//! the local map may be out of date.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock;
use actors::machine::ShardMachine;
use actors::shard::{Retention, ShardHandle, ShardScheduler, ShardSettings};
use proto::ids::{Fence, ShardId};
use proto::pb::{ClusterMap, MemberState};
use ractor::ActorCell;
use raft::{RaftNode, Replica, ReplicaOrigin};
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tracing::{info, warn};

use crate::consensus::{bootstrap, thread};
use crate::directory::Directory;
use crate::error::StartError;
use crate::metadata::group::{self, MetadataGroup};
use crate::net::closed;
use crate::placement::{groups, map, members};
use crate::shards::{Shard, ShardTable};

/// How often the addresses are passed on without a new map, because announcements expire.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5);

/// Orders to delete a replica that wait. The rebalancer repeats those that are dropped.
const DELETIONS_QUEUED: usize = 64;

/// What the host needs to run replicas.
pub(crate) struct Resources {
    pub(crate) directory: Arc<Directory>,
    pub(crate) shards: ShardTable,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) raft: RaftNode<ShardMachine>,
    pub(crate) metadata: MetadataGroup,
    pub(crate) supervisor: ActorCell,
    pub(crate) replication: Handle,
    /// Takes errors that stop the node.
    pub(crate) failed: mpsc::Sender<String>,
    pub(crate) passivate_after: Duration,
    /// Its feed size is that of the whole node.
    pub(crate) retention: Retention,
    /// Memory for idempotency records on the whole node.
    pub(crate) remember_bytes: usize,
    /// See [`crate::MembershipOptions::create_shards`].
    pub(crate) create_shards: bool,
}

/// The control plane's side of the host.
#[derive(Clone)]
pub(crate) struct HostHandle {
    /// The newest revision of the map for which all replicas have been started.
    pub(crate) revision: watch::Receiver<u64>,
    deletions: mpsc::Sender<(u32, u64)>,
}

impl HostHandle {
    /// Deletes a replica, unless the map is older than `revision` or assigns it to this node.
    pub(crate) fn delete(&self, shard: u32, revision: u64) {
        let _ = self.deletions.try_send((shard, revision));
    }
}

pub(crate) struct Host {
    resources: Resources,
    scheduler: ShardScheduler,
    /// The tasks of each running replica. Dropping them aborts them.
    running: BTreeMap<u32, JoinSet<()>>,
    /// The shards that were on disk at startup and have not been deleted since.
    stored: Vec<u32>,
    /// Notified when a running replica has split.
    splits: Arc<Notify>,
    /// The map that was last followed.
    map: Arc<ClusterMap>,
    /// The number of parts into which the node's budgets are divided.
    shares: usize,
    revision: watch::Sender<u64>,
    deletions: mpsc::Receiver<(u32, u64)>,
}

impl Host {
    pub(crate) fn new(resources: Resources) -> (Self, HostHandle) {
        let (revision, seen) = watch::channel(0);
        let (orders, deletions) = mpsc::channel(DELETIONS_QUEUED);
        let running = BTreeMap::new();
        let map = Arc::default();
        let scheduler = ShardScheduler::start();
        let stored = resources.raft.stored_groups();
        let host = Self {
            resources,
            scheduler,
            running,
            stored,
            splits: Arc::default(),
            map,
            shares: 0,
            revision,
            deletions,
        };
        (host, HostHandle { revision: seen, deletions: orders })
    }

    /// Follows the map until the node closes. After a failure or a removal, closes the node.
    pub(crate) async fn run(mut self, closing: watch::Sender<bool>) {
        let mut maps = self.resources.directory.watch();
        let mut histories = self.resources.directory.history.watch();
        let error = loop {
            if let Err(error) = self.follow_map().await {
                break error;
            }
            tokio::select! {
                biased;
                () = closed(closing.subscribe()) => return,
                Ok(()) = maps.changed() => {}
                Ok(()) = histories.changed() => {}
                () = self.splits.notified() => {}
                Some((shard, revision)) = self.deletions.recv() => {
                    if let Err(error) = self.delete(shard, revision).await {
                        break error;
                    }
                }
                () = tokio::time::sleep(REFRESH_INTERVAL) => {}
            }
        };
        closing.send_replace(true);
        // When the queue is full, the node is about to stop for an earlier failure.
        let _ = self.resources.failed.try_send(error.to_string());
    }

    /// Starts the replicas that the map assigns to this node, and those on disk.
    pub(crate) async fn follow_map(&mut self) -> Result<(), StartError> {
        let directory = Arc::clone(&self.resources.directory);
        let table = self.resources.shards.clone();
        let known = directory.map();
        if known != self.map
            && let Err(error) = directory.save(Arc::clone(&known)).await
        {
            warn!(%error, "cannot save the cluster map");
        }
        self.map = Arc::clone(&known);
        if map::state_of(&known, directory.id) == MemberState::Removed {
            return Err(StartError::Membership(members::was_removed(directory.id).message));
        }
        self.resources.raft.set_addresses(directory.addresses());
        self.resources.metadata.raft.set_addresses(directory.addresses());
        table.set_routing(directory.routing());
        if directory.history.waits_for().is_some() {
            return Ok(());
        }
        self.follow_history();

        for shard in table.groups() {
            let replica = &shard.replica;
            let group = shard.replica.group();
            if replica.is_provisional() && replica.shards() != groups::range_of(&known, group) {
                self.stop(group).await;
            }
        }
        let assigned = groups::heads(&known).filter(|it| map::is_assigned(it, directory.id));
        let wanted = assigned.map(|it| it.shard).chain(self.stored.iter().copied());
        let wanted = wanted.filter(|&shard| table.get(shard).is_none());
        let mut missing =
            self.resources.raft.groups_to_start(wanted.map(|it| groups::range_of(&known, it)));
        missing.retain(|shards| !self.running.contains_key(&shards.start));
        let added = missing.iter().cloned().flatten().filter(|&it| table.get(it).is_none());
        self.divide_budgets(table.local().len() + added.count());
        let first_leaders =
            if missing.is_empty() { Vec::new() } else { map::first_leaders(&known) };
        for shards in missing {
            let is_first_leader = first_leaders.get(shards.start as usize) == Some(&directory.id);
            self.start(shards, is_first_leader).await?;
        }
        self.revision
            .send_if_modified(|it| std::mem::replace(it, known.revision) != known.revision);
        Ok(())
    }

    /// Passes the node's history on to the replicas that are running.
    fn follow_history(&self) {
        let Resources { directory, shards: table, raft, metadata, .. } = &self.resources;
        let cluster_id = directory.peer_cluster_id();
        table.local().iter().for_each(|shard| self.set_history(&shard.handle));
        metadata.raft.set_cluster_id(group::cluster_id(&cluster_id));
        raft.set_cluster_id(cluster_id);
    }

    fn set_history(&self, shard: &ShardHandle) {
        let history = self.resources.directory.history.own();
        shard.set_closed(history.closed);
        shard.set_history(history.id, Fence::new(history.after_fence));
    }

    fn divide_budgets(&mut self, replicas: usize) {
        if std::mem::replace(&mut self.shares, replicas.max(1)) != self.shares {
            let (remember_bytes, retention) = self.share();
            for shard in self.resources.shards.local() {
                shard.handle.set_budgets(remember_bytes, retention.feed_bytes);
            }
        }
    }

    /// One replica's memory for idempotency records, and its retention.
    fn share(&self) -> (usize, Retention) {
        let mut retention = self.resources.retention;
        retention.feed_bytes /= self.shares;
        (self.resources.remember_bytes / self.shares, retention)
    }

    /// The voters with which a shard is created, unless it is known to exist.
    fn initial_voters(&self, shard: u32) -> Option<BTreeSet<u64>> {
        let placement =
            self.map.placements.get(shard as usize).filter(|it| it.observed.is_none())?;
        Some(placement.voters.iter().copied().collect())
    }

    async fn spawn_actor(&self, shard: u32) -> Result<ShardHandle, StartError> {
        let Resources { clock, raft, supervisor, .. } = &self.resources;
        let (remember_bytes, retention) = self.share();
        let settings = ShardSettings {
            shard: ShardId::new(shard),
            clock: Arc::clone(clock),
            snapshots: raft.snapshots(shard),
            first_proposal: rand::random(),
            passivate_after: self.resources.passivate_after,
            remember_bytes,
        };
        let scheduler = self.scheduler.clone();
        let handle =
            ShardHandle::spawn_in(scheduler, settings, retention, supervisor.clone()).await?;
        handle.set_trip_budget(self.resources.shards.trip_budget().clone());
        self.set_history(&handle);
        Ok(handle)
    }

    async fn start(&mut self, shards: Range<u32>, is_first_leader: bool) -> Result<(), StartError> {
        let Resources { directory, shards: table, raft, replication, failed, .. } = &self.resources;
        let group = shards.start;
        let is_forked = table.get(group).is_some_and(|it| it.replica.has_forked(&shards));
        let mut handles = Vec::new();
        for shard in shards.clone() {
            handles.push(match table.get(shard).filter(|_| is_forked) {
                Some(local) => local.handle.clone(),
                None => {
                    table.remove(shard).await;
                    self.spawn_actor(shard).await?
                }
            });
        }
        let initial = self.initial_voters(group).filter(|_| self.resources.create_shards);
        let origin = match initial.clone() {
            _ if is_forked => ReplicaOrigin::Forked,
            Some(voters) => ReplicaOrigin::Initial(voters),
            None => ReplicaOrigin::Joining,
        };
        let machines = handles.iter().map(|handle| Arc::new(handle.machine())).collect();
        let replica =
            thread::within(replication, raft.start_group(group, machines, origin)).await?;

        let mut tasks = JoinSet::new();
        // This task wakes several times per entry, so it runs on the runtime that wakes it.
        tasks.spawn_on(watch_replica(replica.clone(), failed.clone()), replication);
        if let Some(voters) = initial.filter(|_| is_first_leader) {
            tasks.spawn(bootstrap(replica.clone(), directory.addresses_of(&voters)));
        }
        tasks.spawn(report_splits(replica.clone(), shards.clone(), Arc::clone(&self.splits)));
        for (shard, handle) in shards.zip(handles) {
            let replica = replica.for_shard(shard);
            handle.attach(Arc::new(replica.clone()));
            table.insert(Shard { handle, replica });
        }
        self.running.insert(group, tasks);
        Ok(())
    }

    /// Stops a group's replica and actors. Returns whether it was running.
    async fn stop(&mut self, group: u32) -> bool {
        let Some(mut tasks) = self.running.remove(&group) else { return false };
        tasks.shutdown().await;
        let table = &self.resources.shards;
        for shard in table.local().iter().filter(|it| it.replica.group() == group) {
            table.remove(shard.replica.shard()).await;
        }
        true
    }

    async fn delete(&mut self, shard: u32, revision: u64) -> Result<(), StartError> {
        let directory = Arc::clone(&self.resources.directory);
        let table = self.resources.shards.clone();
        let known = directory.map();
        let placement = known.placements.get(shard as usize);
        if known.revision < revision
            || placement.is_none_or(|it| map::is_assigned(it, directory.id))
        {
            return Ok(());
        }
        if !self.stop(shard).await {
            return Ok(());
        }
        self.resources.raft.remove_replica(shard).await?;
        self.stored.retain(|&other| table.get(other).is_some());
        info!(shard, "deleted a replica that has moved to another node");
        Ok(())
    }
}

async fn watch_replica(replica: Replica<ShardMachine>, failed: mpsc::Sender<String>) {
    let why = replica.failed().await;
    // The send fails only if the node is already stopping.
    let _ = failed.send(format!("the replica of shard {} stopped: {why}", replica.group())).await;
}

async fn report_splits(replica: Replica<ShardMachine>, shards: Range<u32>, splits: Arc<Notify>) {
    for shard in shards.skip(1).rev() {
        replica.loses(shard).await;
        splits.notify_one();
    }
}
