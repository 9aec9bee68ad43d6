//! A cluster of real nodes in one process, on loopback, with real disks in a temporary directory.

#![allow(dead_code, clippy::unwrap_used)]

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use proto::ids::TripId;
use proto::pb::cluster_client::ClusterClient;
use proto::pb::inventory_client::InventoryClient;
use proto::pb::{self, Code, Problem};
use proto::ring::shard_of;
use seatgrid_node::ports::Ports;
use seatgrid_node::{Config, Node, StartError, StartOptions};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Runtime};
use tonic::transport::Channel;
use tonic::{Code as GrpcCode, Status};

/// Timeout for every condition that a test waits on.
pub(crate) const DEADLINE: Duration = Duration::from_secs(30);

/// Long timeouts, because several debug-build clusters share the machine and slow nodes must not
/// trigger elections.
const SLOW_RAFT_TIMEOUTS: &str = "[raft]\nheartbeat_ms = 50\nelection_timeout_min_ms = 200\n\
                       election_timeout_max_ms = 300\n";

pub(crate) struct Cluster {
    pub(crate) config: Config,
    /// Used for each node that is started from now on.
    pub(crate) options: StartOptions,
    dir: tempfile::TempDir,
    nodes: Vec<Option<Node>>,
    killable: Option<(u64, NodeRuntime)>,
    _ports: Ports,
}

/// One node's runtime. Dropping it aborts all tasks, like killing a process.
struct NodeRuntime(Option<Runtime>);

impl Drop for NodeRuntime {
    fn drop(&mut self) {
        // A blocking shutdown panics inside another runtime.
        self.0.take().unwrap().shutdown_background();
    }
}

impl Cluster {
    /// Starts three nodes.
    pub(crate) async fn start() -> Self {
        Self::with_settings("").await
    }

    /// Starts three nodes with more lines in their configuration.
    pub(crate) async fn with_settings(settings: &str) -> Self {
        Self::with_options(settings, StartOptions::default()).await
    }

    pub(crate) async fn with_options(settings: &str, options: StartOptions) -> Self {
        let mut text =
            format!("{settings}\n{SLOW_RAFT_TIMEOUTS}[cluster]\nid = \"test\"\nshards = 3\n");
        let claimed = Ports::claim(9).unwrap();
        let ports: Vec<u16> = claimed.all().collect();
        for n in 0..3 {
            text += &format!(
                "[[cluster.nodes]]\nid = {}\nclient = \"127.0.0.1:{}\"\npeer = \"127.0.0.1:{}\"\n\
                 admin = \"127.0.0.1:{}\"\n",
                n + 1,
                ports[3 * n],
                ports[3 * n + 1],
                ports[3 * n + 2]
            );
        }
        let mut config = Config::parse(Path::new("cluster.toml"), &text).unwrap();
        if !settings.contains("segment_mib") {
            // With the default, each test would first fill 384 MiB of segments.
            *config.storage.segment_mib.get_mut() = 4;
        }
        // RUST_LOG overrides it.
        config.telemetry.log_filter = "off".into();
        seatgrid_node::telemetry::start_logging(&config.telemetry);
        let (dir, nodes) = (tempfile::tempdir().unwrap(), vec![None, None, None]);
        let mut cluster = Self { config, dir, nodes, options, killable: None, _ports: claimed };
        for id in 1..=3 {
            cluster.start_node(id).await;
        }
        cluster.wait_until_led().await;
        cluster
    }

    pub(crate) fn data_dir(&self, id: u64) -> PathBuf {
        self.dir.path().join(format!("node-{id}"))
    }

    pub(crate) async fn start_node(&mut self, id: u64) {
        let node =
            start(&self.config, &self.options, id, &self.data_dir(id), Instant::now() + DEADLINE)
                .await;
        self.nodes[id as usize - 1] = Some(node);
    }

    /// Starts a node that can be killed. One at a time.
    pub(crate) async fn start_mortal_node(&mut self, id: u64) {
        assert!(self.killable.is_none(), "another node can be killed");
        let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
        let options = self.options.clone();
        let (config, dir, deadline) =
            (self.config.clone(), self.data_dir(id), Instant::now() + DEADLINE);
        let started =
            runtime.spawn(async move { start(&config, &options, id, &dir, deadline).await });
        self.killable = Some((id, NodeRuntime(Some(runtime))));
        self.nodes[id as usize - 1] = Some(started.await.unwrap());
    }

    /// Kills that node without transferring leadership or finishing calls.
    pub(crate) fn kill_node(&mut self, id: u64) {
        let (killable, runtime) = self.killable.take().unwrap();
        assert_eq!(killable, id);
        drop(runtime);
        self.nodes[id as usize - 1] = None;
    }

    /// Starts a node once.
    pub(crate) async fn try_start_node(&mut self, id: u64) -> Result<(), StartError> {
        let node = Node::start(&self.config, id, &self.data_dir(id)).await?;
        self.nodes[id as usize - 1] = Some(node);
        Ok(())
    }

    /// Snapshots every shard on the given nodes.
    pub(crate) async fn snapshot(&self, nodes: &[u64]) {
        for &id in nodes {
            let mut client = self.cluster_client(id).await;
            client.snapshot_now(pb::SnapshotNowRequest {}).await.unwrap();
        }
    }

    pub(crate) async fn stop_node(&mut self, id: u64) {
        self.nodes[id as usize - 1].take().unwrap().drain_and_stop().await;
    }

    /// Stops all nodes and starts them again.
    pub(crate) async fn restart(&mut self, downtime: Duration) {
        self.stop_all().await;
        tokio::time::sleep(downtime).await;
        for id in 1..=3 {
            self.start_node(id).await;
        }
        self.wait_until_led().await;
    }

    /// Restarts a node with an empty disk, after its peers have purged their logs.
    pub(crate) async fn wipe(&mut self, id: u64) {
        self.stop_node(id).await;
        std::fs::remove_dir_all(self.data_dir(id)).unwrap();
        for _ in 0..2 {
            self.audit().await;
            self.snapshot(&self.running()).await;
        }
        self.start_node(id).await;
        self.audit().await;
    }

    pub(crate) async fn stop(mut self) -> tempfile::TempDir {
        self.stop_all().await;
        self.dir
    }

    /// Stops the nodes together, so that no quorum keeps running while the first one closes.
    async fn stop_all(&mut self) {
        let nodes = self.nodes.iter_mut().filter_map(Option::take);
        futures::future::join_all(nodes.map(Node::drain_and_stop)).await;
    }

    pub(crate) fn node(&self, id: u64) -> &Node {
        self.nodes[id as usize - 1].as_ref().unwrap()
    }

    pub(crate) fn endpoint(&self, id: u64) -> String {
        format!("http://{}", self.config.member(id).unwrap().client.get_ref())
    }

    /// The whole HTTP response of a node's admin port.
    pub(crate) async fn admin_get(&self, id: u64, path: &str) -> String {
        let address = self.config.member(id).unwrap().admin.get_ref();
        let mut stream = TcpStream::connect(address).await.unwrap();
        let request = format!("GET {path} HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        answer
    }

    pub(crate) async fn channel(&self, id: u64) -> Channel {
        Channel::from_shared(self.endpoint(id)).unwrap().connect_lazy()
    }

    pub(crate) async fn inventory(&self, id: u64) -> InventoryClient<Channel> {
        InventoryClient::new(self.channel(id).await)
    }

    pub(crate) async fn cluster_client(&self, id: u64) -> ClusterClient<Channel> {
        ClusterClient::new(self.channel(id).await)
    }

    pub(crate) fn running(&self) -> Vec<u64> {
        (1..=3).filter(|&id| self.nodes[id as usize - 1].is_some()).collect()
    }

    /// Waits until all running nodes agree on a running leader of every shard.
    pub(crate) async fn wait_until_led(&self) {
        let deadline = Instant::now() + DEADLINE;
        loop {
            let mut views = Vec::new();
            for id in self.running() {
                let topology =
                    self.cluster_client(id).await.get_topology(pb::GetTopologyRequest {}).await;
                if let Ok(topology) = topology {
                    let shards = topology.into_inner().shards;
                    views.push(shards.iter().map(|s| s.leader).collect::<Vec<u64>>());
                }
            }
            let agreed = views.len() == self.running().len()
                && views.windows(2).all(|pair| pair[0] == pair[1])
                && views[0].iter().all(|leader| self.running().contains(leader));
            if agreed {
                return;
            }
            assert!(Instant::now() < deadline, "no agreement on leaders: {views:?}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// The node that leads a trip's shard.
    pub(crate) async fn leader_of(&self, trip: &str) -> u64 {
        let mut client = self.cluster_client(self.running()[0]).await;
        let topology = client.get_topology(pb::GetTopologyRequest {}).await.unwrap().into_inner();
        let shard = shard_of(&TripId::new(trip).unwrap(), topology.shards.len() as u32).get();
        topology.shards.iter().find(|found| found.shard == shard).unwrap().leader
    }

    /// Tries the running nodes in turn until one gives a final answer.
    pub(crate) async fn call<T, F>(
        &self,
        call: impl Fn(InventoryClient<Channel>) -> F,
    ) -> Result<T, Problem>
    where
        F: Future<Output = Result<tonic::Response<T>, Status>>,
    {
        self.call_at(&self.running(), call).await
    }

    /// Like [`Self::call`], but only tries `nodes`.
    pub(crate) async fn call_at<T, F>(
        &self,
        nodes: &[u64],
        call: impl Fn(InventoryClient<Channel>) -> F,
    ) -> Result<T, Problem>
    where
        F: Future<Output = Result<tonic::Response<T>, Status>>,
    {
        self.call_service(nodes, |channel| call(InventoryClient::new(channel))).await
    }

    /// Like [`Self::call_at`], for any service.
    pub(crate) async fn call_service<T, F>(
        &self,
        nodes: &[u64],
        call: impl Fn(Channel) -> F,
    ) -> Result<T, Problem>
    where
        F: Future<Output = Result<tonic::Response<T>, Status>>,
    {
        let deadline = Instant::now() + DEADLINE;
        loop {
            for &id in nodes {
                match call(self.channel(id).await).await {
                    Ok(answer) => return Ok(answer.into_inner()),
                    Err(status) => {
                        let problem = Problem::from_status(&status);
                        if !passes(&status) {
                            return Err(problem);
                        }
                        assert!(Instant::now() < deadline, "still {problem:?}");
                    }
                }
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    pub(crate) async fn open(&self, trip: &str, seats: u32) -> pb::OpenTripResponse {
        let request = trip_of(trip, seats);
        let opened = self.call(|mut c| {
            let request = request.clone();
            async move { c.open_trip(request).await }
        });
        opened.await.unwrap()
    }

    pub(crate) async fn hold(
        &self,
        trip: &str,
        hold: u128,
        seat: &str,
    ) -> Result<pb::HoldResponse, Problem> {
        let request = hold_request(trip, hold, seat);
        self.call(|mut c| {
            let request = request.clone();
            async move { c.hold(request).await }
        })
        .await
    }

    pub(crate) async fn confirm(
        &self,
        trip: &str,
        hold: u128,
    ) -> Result<pb::ConfirmResponse, Problem> {
        let request = pb::ConfirmRequest {
            trip_id: trip.into(),
            hold_id: hold.to_be_bytes().to_vec().into(),
            ..Default::default()
        };
        self.call(|mut c| {
            let request = request.clone();
            async move { c.confirm(request).await }
        })
        .await
    }

    pub(crate) async fn trip(&self, trip: &str) -> pb::GetTripResponse {
        let request =
            pb::GetTripRequest { trip_id: trip.into(), seats: true, ..Default::default() };
        let found = self.call(|mut c| {
            let request = request.clone();
            async move { c.get_trip(request).await }
        });
        found.await.unwrap()
    }

    /// Audits every shard: equal digests on all running replicas, no violation.
    pub(crate) async fn audit(&self) {
        let topology = self.cluster_client(self.running()[0]).await;
        let topology = topology.clone().get_topology(pb::GetTopologyRequest {}).await.unwrap();
        for shard in topology.into_inner().shards {
            let index = self.start_audit(shard.shard).await;
            let mut digests = Vec::new();
            for id in self.running() {
                let audit = self.audit_of(id, shard.shard, index).await;
                assert_eq!(audit.violations, Vec::<String>::new(), "shard {}", shard.shard);
                digests.push((audit.digest, audit.trips));
            }
            assert!(digests.windows(2).all(|p| p[0] == p[1]), "shard {}: {digests:?}", shard.shard);
        }
    }

    /// Starts an audit on the current leader and returns its log index.
    async fn start_audit(&self, shard: u32) -> u64 {
        let deadline = Instant::now() + DEADLINE;
        loop {
            for id in self.running() {
                let mut client = self.cluster_client(id).await;
                match client.start_audit(pb::StartAuditRequest { shard }).await {
                    Ok(started) => return started.into_inner().index,
                    Err(status) => {
                        assert!(passes(&status) && Instant::now() < deadline, "{status:?}");
                    }
                }
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    async fn audit_of(&self, id: u64, shard: u32, index: u64) -> pb::GetAuditResponse {
        let mut client = self.cluster_client(id).await;
        let deadline = Instant::now() + DEADLINE;
        loop {
            let audit = client.get_audit(pb::GetAuditRequest { shard, index }).await.unwrap();
            if audit.get_ref().ready {
                return audit.into_inner();
            }
            assert!(Instant::now() < deadline, "node {id} does not reach entry {index}");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
}

/// Whether a call may succeed later, or on another node.
fn passes(status: &Status) -> bool {
    let code = Problem::from_status(status).code();
    matches!(code, Code::NotLeader | Code::Unavailable | Code::UnknownOutcome)
        || status.code() == GrpcCode::Unavailable
}

/// Starts a node, retrying while its previous listeners are still closing.
async fn start(
    config: &Config,
    options: &StartOptions,
    id: u64,
    dir: &Path,
    deadline: Instant,
) -> Node {
    loop {
        match Node::start_with(config, id, dir, options.clone()).await {
            Ok(node) => return node,
            Err(error) => assert!(Instant::now() < deadline, "node {id}: {error}"),
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// A trip of two legs with rows of four seats, 1A 1B 1C 1D, 2A ...
pub(crate) fn trip_of(trip: &str, seats: u32) -> pb::OpenTripRequest {
    TripId::new(trip).unwrap();
    let rows = (0..seats.div_ceil(4)).map(|row| pb::Row {
        deck: 0,
        places: ["A", "B", "C", "D"]
            .iter()
            .map(|letter| pb::Place { seat: format!("{}{letter}", row + 1), ..Default::default() })
            .collect(),
    });
    let zones = vec![pb::Zone { name: "standard".into(), general_admission_capacity: None }];
    let stop = |name: &str| pb::Stop { name: name.into(), ..Default::default() };
    pb::OpenTripRequest {
        trip_id: trip.into(),
        layout: Some(pb::Layout {
            name: "coach".into(),
            zones,
            rows: rows.collect(),
            geometry: None,
        }),
        stops: vec![stop("A"), stop("B"), stop("C")],
        ..Default::default()
    }
}

pub(crate) fn hold_request(trip: &str, hold: u128, seat: &str) -> pb::HoldRequest {
    pb::HoldRequest {
        trip_id: trip.into(),
        hold_id: hold.to_be_bytes().to_vec().into(),
        buyer_id: format!("buyer-{hold}"),
        seats: vec![seat.into()],
        ..Default::default()
    }
}
