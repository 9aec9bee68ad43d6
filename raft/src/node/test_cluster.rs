//! An in-memory cluster of three nodes for tests.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use proto::pb;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use crate::config::tests::alone;
use crate::disk::MemDisk;
use crate::machine::tests::Number;
use crate::network::peer::PeerHandler;
use crate::node::RaftNode;
use crate::node::tests::drive;
use crate::snapshot::MemSnapshots;
use crate::transport::{Inbound, LinkError, Transport};
use crate::{RaftConfig, Replica, ShardLog as _};

pub(crate) type Member = (RaftNode<Number>, Replica<Number>);

/// Delivers calls to running nodes without delay.
#[derive(Clone, Debug, Default)]
pub(crate) struct MemTransport(Arc<Mutex<BTreeMap<String, Arc<PeerHandler<Number>>>>>);

impl MemTransport {
    /// Serves `node` at `addr`.
    pub(crate) fn listen(&self, addr: &str, node: &RaftNode<Number>) {
        self.0.lock().insert(addr.to_owned(), node.peers());
    }

    /// Refuses new calls to `addr`.
    pub(crate) fn unlisten(&self, addr: &str) {
        self.0.lock().remove(addr);
    }

    fn call<T, F>(
        &self,
        addr: &str,
        call: impl FnOnce(Arc<PeerHandler<Number>>) -> F + Send + 'static,
    ) -> BoxFuture<'static, Result<T, LinkError>>
    where
        F: Future<Output = Result<T, LinkError>> + Send,
    {
        let peer = self.0.lock().get(addr).cloned();
        Box::pin(async move { call(peer.ok_or_else(|| LinkError("refused".into()))?).await })
    }
}

impl Transport for MemTransport {
    fn replicate(
        &self,
        addr: &str,
        out: mpsc::Receiver<pb::ReplicateRequest>,
    ) -> BoxFuture<'static, Result<Inbound<pb::ReplicateResponse>, LinkError>> {
        let frames = ReceiverStream::new(out).map(Ok).boxed();
        self.call(addr, |peer| async move { Ok(peer.replicate(frames).map(Ok).boxed()) })
    }

    fn vote(
        &self,
        addr: &str,
        request: pb::VoteRequest,
    ) -> BoxFuture<'static, Result<pb::VoteResponse, LinkError>> {
        self.call(addr, |peer| async move { peer.vote(request).await })
    }

    fn hand_over(
        &self,
        addr: &str,
        request: pb::HandOverRequest,
    ) -> BoxFuture<'static, Result<pb::HandOverResponse, LinkError>> {
        self.call(addr, |peer| async move { peer.hand_over(request).await })
    }

    fn recall(
        &self,
        addr: &str,
        request: pb::RecallRequest,
    ) -> BoxFuture<'static, Result<pb::RecallResponse, LinkError>> {
        self.call(addr, |peer| async move { peer.recall(&request) })
    }

    fn fetch_snapshot(
        &self,
        addr: &str,
        request: pb::FetchSnapshotRequest,
    ) -> BoxFuture<'static, Result<Inbound<pb::InstallSnapshotRequest>, LinkError>> {
        self.call(
            addr,
            |peer| async move { Ok(peer.fetch_snapshot(request).await?.map(Ok).boxed()) },
        )
    }

    fn install_snapshot(
        &self,
        addr: &str,
        parts: mpsc::Receiver<pb::InstallSnapshotRequest>,
    ) -> BoxFuture<'static, Result<pb::InstallSnapshotResponse, LinkError>> {
        let parts = ReceiverStream::new(parts).map(Ok).boxed();
        self.call(addr, |peer| async move { peer.install_snapshot(parts).await })
    }
}

pub(crate) fn config(node_id: u64) -> RaftConfig {
    let peers = (1..=3).filter(|&id| id != node_id).map(|id| (id, id.to_string())).collect();
    RaftConfig { node_id, peers, ..alone(Path::new("/node")) }
}

pub(crate) async fn start(network: &MemTransport, node_id: u64, version: u32) -> Member {
    start_on(network, config(node_id), &MemDisk::new(), version).await
}

pub(crate) async fn start_on(
    network: &MemTransport,
    config: RaftConfig,
    disk: &MemDisk,
    version: u32,
) -> Member {
    start_with(network, config, disk, |node| node.with_supported_version(version)).await
}

/// Starts a node that `configure` has set up.
pub(crate) async fn start_with(
    network: &MemTransport,
    config: RaftConfig,
    disk: &MemDisk,
    configure: impl FnOnce(RaftNode<Number>) -> RaftNode<Number>,
) -> Member {
    let node_id = config.node_id;
    let disk = Arc::new(disk.clone());
    let opened =
        RaftNode::open_simulated(config, disk, Arc::new(network.clone()), MemSnapshots::new());
    let node = configure(opened.expect("a new node opens").0);
    tokio::spawn(drive(node.wal().clone()));
    network.listen(&node_id.to_string(), &node);
    let replica = node.start(0, Arc::default(), node.snapshots(0)).await.expect("it starts");
    (node, replica)
}

/// Polls `find` until it returns a value.
pub(crate) async fn wait_for<T>(find: impl Fn() -> Option<T>) -> T {
    let search = async {
        loop {
            match find() {
                Some(wait_for) => return wait_for,
                None => tokio::time::sleep(Duration::from_millis(1)).await,
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(60), search)
        .await
        .expect("the condition holds in time")
}

/// Returns the leader's position in `nodes`.
pub(crate) async fn wait_for_leader(nodes: &[Member]) -> usize {
    wait_for(|| nodes.iter().position(|(_, replica)| replica.leadership().may_answer)).await
}

/// Starts nodes 1 to 3 with these supported versions, and initializes the first `voters`.
pub(crate) async fn start_all(
    network: &MemTransport,
    versions: [u32; 3],
    voters: u64,
) -> Vec<Member> {
    let mut nodes = Vec::new();
    for (id, version) in (1..).zip(versions) {
        nodes.push(start(network, id, version).await);
    }
    initialize(&nodes, voters).await;
    nodes
}

/// Initializes the group on node 1, with the first `voters` nodes.
pub(crate) async fn initialize(nodes: &[Member], voters: u64) {
    wait_for(|| nodes.iter().all(|(_, replica)| replica.may_vote()).then_some(())).await;
    let voters = (1..=voters).map(|id| (id, id.to_string())).collect();
    nodes[0].1.initialize(voters).await.expect("the group is initialized");
}

pub(crate) async fn stop(network: &MemTransport, (node, replica): Member) {
    network.unlisten(&replica.node_id().to_string());
    replica.stop().await;
    node.close();
}

/// An envelope from node 2 to node 1, with no version and no settings.
pub(crate) fn envelope() -> pb::Envelope {
    pb::Envelope { cluster_id: "cluster".into(), from: 2, to: 1, ..Default::default() }
}
