//! Runs the local replica of the metadata group, and keeps the group's membership in line with the
//! map: three or five voters, and all other members as learners.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use actors::seat_map::ClusterVersion;
use proto::pb::peer_server::PeerServer;
use raft::disk::RealDisk;
use raft::network::grpc::PeerService;
use raft::{
    MembershipTarget, OpenError, RaftConfig, RaftNode, Replica, ReplicaOrigin, ShardLog as _,
};
use tokio::runtime::Handle;
use tracing::{debug, error, warn};

use super::machine::MetadataMachine;
use super::mount::{self, Mounted};
use super::{Metadata, State};
use crate::consensus::{self, thread};
use crate::placement::{map, stops};

/// The group's directory within the data directory.
pub(super) const DIRECTORY: &str = "metadata";

/// The group's timing, unless that of the shards is slower. It is mostly idle, and no sale waits
/// for its elections.
const HEARTBEAT: Duration = Duration::from_millis(125);
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(750);
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(1_500);

const SEGMENT_BYTES: u32 = 1 << 20;

/// Log entries between snapshots.
const SNAPSHOT_AFTER_ENTRIES: u64 = 256;
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(30);

const MAINTENANCE_INTERVAL: Duration = Duration::from_millis(250);

/// The group's storage and transport on this node.
#[derive(Clone)]
pub(crate) struct MetadataGroup {
    pub(crate) raft: RaftNode<MetadataMachine>,
    metadata: Metadata,
    replication: Handle,
}

impl MetadataGroup {
    /// `shards` is the configuration of the shards' Raft node.
    pub(crate) fn open(
        metadata: Metadata,
        shards: &RaftConfig,
        replication: &Handle,
    ) -> Result<Self, OpenError> {
        let config = RaftConfig {
            cluster_id: cluster_id(&shards.cluster_id),
            shards: 1,
            data_dir: shards.data_dir.join(DIRECTORY),
            heartbeat: shards.heartbeat.max(HEARTBEAT),
            election_timeout_min: shards.election_timeout_min.max(ELECTION_TIMEOUT_MIN),
            election_timeout_max: shards.election_timeout_max.max(ELECTION_TIMEOUT_MAX),
            wal_segment_bytes: SEGMENT_BYTES,
            wal_cache_bytes: SEGMENT_BYTES as usize,
            wal_spare_segments: 1,
            ..shards.clone()
        };
        let transport = metadata.directory.raft_transport(Some(mount::PREFIX));
        let (raft, _) = RaftNode::open(config, Arc::new(RealDisk::new()), transport)?;
        let raft = raft.with_supported_version(ClusterVersion::LATEST.get());
        let raft = raft.with_oldest_release(consensus::OLDEST_PEER);
        Ok(Self { raft, metadata, replication: replication.clone() })
    }

    /// The service for the peer port.
    pub(crate) fn service(&self) -> Mounted<PeerServer<PeerService<MetadataMachine>>> {
        Mounted(PeerService::server(self.raft.peers()))
    }

    /// Starts the replica if this node has run it before.
    pub(crate) async fn resume(&self) -> Result<(), OpenError> {
        if self.raft.stored_groups().is_empty() {
            return Ok(());
        }
        self.start(map::is_adopted(&self.metadata.directory.map())).await
    }

    /// Starts the replica. Unless the group `exists`, it is created once all members have done so.
    pub(crate) async fn start(&self, exists: bool) -> Result<(), OpenError> {
        let origin = match exists {
            true => ReplicaOrigin::Joining,
            false => ReplicaOrigin::Initial(self.metadata.directory.founders()),
        };
        let start = self.raft.start_replica(0, Arc::clone(&self.metadata.machine), origin);
        let replica = thread::within(&self.replication, start).await?;
        self.metadata.replica.get_or_init(|| replica);
        Ok(())
    }

    /// Runs until the replica fails. The node then keeps selling with the map that it has.
    /// `reserved` returns the nodes whose stop is reserved.
    pub(crate) async fn maintain(self, reserved: impl Fn() -> BTreeSet<u64>) {
        let replica = loop {
            match self.metadata.replica() {
                Some(replica) => break replica,
                None => tokio::time::sleep(MAINTENANCE_INTERVAL).await,
            }
        };
        let directory = &self.metadata.directory;
        let bootstrap = async {
            let founders = directory.founders();
            if founders.first() == Some(&directory.id) {
                consensus::bootstrap(replica.clone(), directory.addresses_of(&founders)).await;
            }
        };
        let tend = async {
            loop {
                tokio::time::sleep(MAINTENANCE_INTERVAL).await;
                snapshot_if_due(replica).await;
                self.follow_map(replica, &reserved).await;
            }
        };
        tokio::select! {
            why = replica.failed() => {
                error!(why, "the metadata replica stopped; restart this node");
            }
            _ = futures::future::join(bootstrap, tend) => {}
        }
    }

    /// On the leader, takes one step towards the membership that the map calls for.
    async fn follow_map(
        &self,
        replica: &Replica<MetadataMachine>,
        reserved: &impl Fn() -> BTreeSet<u64>,
    ) {
        // A new leader knows all reservations only once it has applied the earlier terms.
        if !replica.leadership().may_answer {
            return;
        }
        let mut states = self.metadata.watch();
        let state = states.borrow_and_update().clone();
        // A group that was created again is behind its nodes' copies of the map at first.
        let known = self.metadata.directory.map().revision;
        let Some(cluster) = state.map.as_ref().filter(|it| it.revision >= known) else { return };
        let voters = stops::metadata_target(cluster, self.metadata.chosen_voters(), &reserved());
        let members: BTreeSet<u64> = map::present(cluster).map(|it| it.node_id).collect();
        let version = ClusterVersion::OLDEST_LIVE.get();
        let target = MembershipTarget::new(voters.into_iter().collect(), version);
        let target = target.with_learners(members);
        let is_outdated = |newer: &Arc<State>| {
            newer.map.as_ref().is_some_and(|it| it.revision > cluster.revision)
        };
        // A reserved stop raises the revision, and must not be followed by an earlier decision.
        let stepped = tokio::select! {
            biased;
            _ = states.wait_for(is_outdated) => return,
            stepped = replica.step_membership(&target) => stepped,
        };
        if let Err(error) = stepped {
            debug!(%error, "the membership of the metadata group cannot change yet");
        }
    }

    /// Stops the replica and closes its storage.
    pub(crate) async fn close(self) {
        if let Some(replica) = self.metadata.replica() {
            replica.stop().await;
        }
        self.raft.close();
    }
}

/// The cluster id in the group's messages, given that of the shards.
pub(crate) fn cluster_id(shards: &str) -> String {
    format!("{shards}/metadata")
}

async fn snapshot_if_due(replica: &Replica<MetadataMachine>) {
    let status = replica.status();
    let is_due = status.applied_index >= status.snapshot_index + SNAPSHOT_AFTER_ENTRIES;
    if (is_due || replica.wants_snapshot())
        && replica.write_snapshot(SNAPSHOT_TIMEOUT).await.is_err()
    {
        warn!("the snapshot of the metadata group timed out");
    }
}
