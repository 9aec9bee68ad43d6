//! Faults in an in-memory cluster on virtual time, whose two shards begin in one group.

mod sizes;
mod split_recovery;
mod stalls;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::test_cluster::{MemTransport, wait_for};
use super::tests::drive;
use crate::config::tests::alone;
use crate::disk::MemDisk;
use crate::machine::tests::Number;
use crate::snapshot::MemSnapshots;
use crate::{RaftConfig, RaftNode, Replica, ReplicaOrigin, ShardLog as _};

const MIB: u32 = 1 << 20;

#[derive(Default)]
struct Cluster {
    network: MemTransport,
    /// Each node's segment size and data.
    storage: BTreeMap<u64, (u32, MemDisk, MemSnapshots)>,
    nodes: BTreeMap<u64, RaftNode<Number>>,
    /// By node and group.
    replicas: BTreeMap<(u64, u32), Replica<Number>>,
    /// The tasks that flush the logs.
    writers: BTreeMap<u64, JoinHandle<()>>,
}

impl Cluster {
    /// Starts a node for each segment size. Node 1 leads.
    async fn new(segments: &[u32]) -> Self {
        let storage = segments.iter().map(|&bytes| (bytes, MemDisk::new(), MemSnapshots::new()));
        let mut cluster = Self { storage: (1..).zip(storage).collect(), ..Self::default() };
        let ids = 1..=segments.len() as u64;
        for id in ids.clone() {
            cluster.open(id);
            cluster.start_groups(id).await;
        }
        wait_for(|| cluster.replicas.values().all(Replica::may_vote).then_some(())).await;
        cluster.replica(1).initialize(ids.map(|id| (id, id.to_string())).collect()).await.unwrap();
        cluster.write(0, 1).await;
        // Every peer answers a probe.
        sleep(Duration::from_secs(1)).await;
        assert_eq!(cluster.leader(0).await.node_id(), 1);
        cluster
    }

    fn open(&mut self, node_id: u64) -> &RaftNode<Number> {
        let others = self.storage.keys().filter(|&&id| id != node_id);
        let peers = others.map(|&id| (id, id.to_string())).collect();
        let (wal_segment_bytes, disk, trees) = self.storage[&node_id].clone();
        let config = RaftConfig {
            node_id,
            peers,
            shards: 2,
            wal_segment_bytes,
            ..alone(Path::new("/node"))
        };
        let network = Arc::new(self.network.clone());
        let node = RaftNode::open_simulated(config, Arc::new(disk), network, trees).unwrap().0;
        self.network.listen(&node_id.to_string(), &node);
        self.nodes.insert(node_id, node);
        self.resume_disk(node_id);
        &self.nodes[&node_id]
    }

    /// Starts the node's groups that do not run yet.
    async fn start_groups(&mut self, id: u64) {
        let node = &self.nodes[&id];
        for shards in node.groups_to_start(Some(0..2)) {
            let origin = ReplicaOrigin::Initial(self.storage.keys().copied().collect());
            let machines = shards.clone().map(|_| Arc::default()).collect();
            let replica = node.start_group(shards.start, machines, origin).await.unwrap();
            self.replicas.insert((id, shards.start), replica);
        }
    }

    /// Waits until a node has applied the split, and starts its new group.
    async fn finish_split(&mut self, id: u64) {
        wait_for(|| (self.replica(id).shards() == (0..1)).then_some(())).await;
        self.start_groups(id).await;
    }

    /// Stops a node, if it runs.
    async fn stop(&mut self, id: u64) {
        self.network.unlisten(&id.to_string());
        for replica in [0, 1].map(|group| self.replicas.remove(&(id, group))).iter().flatten() {
            replica.stop().await;
        }
        self.nodes.remove(&id).into_iter().for_each(RaftNode::close);
    }

    fn hang_disk(&self, id: u64) {
        self.writers[&id].abort();
    }

    fn resume_disk(&mut self, id: u64) {
        let wal = self.nodes[&id].wal().clone();
        while wal.step() {}
        self.writers.insert(id, tokio::spawn(drive(wal)));
    }

    /// A node's replica of the first group.
    fn replica(&self, id: u64) -> &Replica<Number> {
        &self.replicas[&(id, 0)]
    }

    async fn leader(&self, group: u32) -> &Replica<Number> {
        let leads = |it: &&Replica<Number>| it.group() == group && it.leadership().may_answer;
        wait_for(|| self.replicas.values().find(leads)).await
    }

    /// Proposes an entry and returns its index.
    async fn propose(&self, group: u32, bytes: usize) -> u64 {
        let leader = self.leader(group).await;
        let index = leader.status().last_log_index + 1;
        let term = leader.leadership().term;
        leader.propose(term, vec![1; bytes].into(), Box::new(drop)).await.unwrap();
        index
    }

    /// Commits an entry and returns its index.
    async fn write(&self, group: u32, bytes: usize) -> u64 {
        let index = self.propose(group, bytes).await;
        applies(self.leader(group).await, index).await;
        index
    }

    /// Proposes the split on node 1 without waiting for it.
    fn begin_split(&self) {
        let leader = self.replica(1).clone();
        tokio::spawn(async move { leader.split(1).await });
    }
}

async fn applies(replica: &Replica<Number>, index: u64) {
    wait_for(|| (replica.status().applied_index >= index).then_some(())).await;
}
