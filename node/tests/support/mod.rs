//! Three nodes in the test process, with calls that follow their leaders.

#![allow(dead_code, clippy::unwrap_used)]

use std::ops::{Deref, DerefMut};
use std::time::Duration;

use proto::ids::TripId;
use proto::pb::cluster_client::ClusterClient;
use proto::pb::inventory_client::InventoryClient;
use proto::pb::{self, Code, Problem};
use proto::ring::shard_of;
use seatgrid_node::StartOptions;
use testkit::{DEADLINE, Poller};
use testkit_nodes::Nodes;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tonic::transport::Channel;
use tonic::{Code as GrpcCode, Status};

pub(crate) struct Cluster(Nodes);

impl Deref for Cluster {
    type Target = Nodes;

    fn deref(&self) -> &Nodes {
        &self.0
    }
}

impl DerefMut for Cluster {
    fn deref_mut(&mut self) -> &mut Nodes {
        &mut self.0
    }
}

impl Cluster {
    /// Configures nodes with three shards, without starting them.
    pub(crate) fn prepare(nodes: u16) -> Self {
        Self(Nodes::new(nodes, 3))
    }

    /// Starts three nodes.
    pub(crate) async fn start() -> Self {
        Self::with_settings("").await
    }

    /// Starts three nodes with more lines in their configuration.
    pub(crate) async fn with_settings(settings: &str) -> Self {
        Self::with_options(settings, StartOptions::default()).await
    }

    pub(crate) async fn with_options(settings: &str, options: StartOptions) -> Self {
        let mut cluster = Self::prepare(3);
        cluster.configure(settings);
        cluster.options = options;
        cluster.start_all().await;
        cluster.wait_until_led().await;
        cluster
    }

    /// Snapshots every shard on the given nodes.
    pub(crate) async fn snapshot(&self, nodes: &[u64]) {
        for &id in nodes {
            let mut client = self.cluster_client(id).await;
            client.snapshot_now(pb::SnapshotNowRequest {}).await.unwrap();
        }
    }

    /// Stops all nodes and starts them again.
    pub(crate) async fn restart(&mut self, downtime: Duration) {
        self.stop_all().await;
        tokio::time::sleep(downtime).await;
        self.start_all().await;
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

    pub(crate) async fn stop(mut self) {
        self.stop_all().await;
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

    pub(crate) async fn passes_probe(&self, id: u64, path: &str) -> bool {
        self.admin_get(id, path).await.starts_with("HTTP/1.1 200")
    }

    /// The value of a metric that has one series.
    pub(crate) async fn metric(&self, id: u64, name: &str) -> f64 {
        let text = self.admin_get(id, "/metrics").await;
        let line = text.lines().find(|line| line.starts_with(name)).unwrap();
        line.rsplit(' ').next().unwrap().parse().unwrap()
    }

    pub(crate) async fn status(&self, id: u64) -> pb::GetStatusResponse {
        let mut client = self.cluster_client(id).await;
        client.get_status(pb::GetStatusRequest {}).await.unwrap().into_inner()
    }

    /// Transfers the leadership of each shard to a node.
    pub(crate) async fn make_leader(&self, to_node: u64) {
        for shard in 0..3 {
            let poller = Poller::new(DEADLINE);
            let leads = |it: &pb::ReplicaStatus| it.shard == shard && it.role == "leader";
            while !self.status(to_node).await.replicas.iter().any(leads) {
                let mut results = Vec::new();
                for id in self.running() {
                    let request = pb::TransferLeaderRequest { shard, to_node };
                    results.push(self.cluster_client(id).await.transfer_leader(request).await);
                }
                poller.pause(format!("node {to_node} does not lead {shard}: {results:?}")).await;
            }
        }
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

    /// Waits until all running nodes agree on a running leader of every shard.
    pub(crate) async fn wait_until_led(&self) {
        let poller = Poller::new(DEADLINE);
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
            poller.pause(format!("no agreement on leaders: {views:?}")).await;
        }
    }

    /// The node that leads a trip's shard. Waits out an election.
    pub(crate) async fn leader_of(&self, trip: &str) -> u64 {
        let mut client = self.cluster_client(self.running()[0]).await;
        let poller = Poller::new(DEADLINE);
        loop {
            let topology = client.get_topology(pb::GetTopologyRequest {}).await.unwrap();
            let shards = topology.into_inner().shards;
            let shard = shard_of(&TripId::new(trip).unwrap(), shards.len() as u32).get();
            match shards.iter().find(|found| found.shard == shard).unwrap().leader {
                0 => poller.pause(format!("shard {shard} has no leader")).await,
                leader => return leader,
            }
        }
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
        let poller = Poller::new(DEADLINE);
        loop {
            let mut last = None;
            for &id in nodes {
                match call(self.channel(id).await).await {
                    Ok(answer) => return Ok(answer.into_inner()),
                    Err(status) => {
                        let problem = Problem::from_status(&status);
                        if !passes(&status) {
                            return Err(problem);
                        }
                        last = Some(problem);
                    }
                }
            }
            poller.pause(format!("still {last:?}")).await;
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
        let poller = Poller::new(DEADLINE);
        loop {
            for id in self.running() {
                let mut client = self.cluster_client(id).await;
                match client.start_audit(pb::StartAuditRequest { shard }).await {
                    Ok(started) => return started.into_inner().index,
                    Err(status) => {
                        assert!(passes(&status), "{status:?}");
                    }
                }
            }
            poller.pause("no node starts an audit").await;
        }
    }

    async fn audit_of(&self, id: u64, shard: u32, index: u64) -> pb::GetAuditResponse {
        let mut client = self.cluster_client(id).await;
        let poller = Poller::new(DEADLINE);
        loop {
            let audit = client.get_audit(pb::GetAuditRequest { shard, index }).await.unwrap();
            if audit.get_ref().ready {
                return audit.into_inner();
            }
            poller.pause(format!("node {id} does not reach entry {index}")).await;
        }
    }
}

/// Whether a call may succeed later, or on another node.
fn passes(status: &Status) -> bool {
    let problem = Problem::from_status(status);
    // On a busy machine, a single entry can wait long enough for a shard to shed the next command.
    // The SDKs retry that. The other causes of `OVERLOADED` are returned, because tests check them.
    let is_shard_late = problem.message == "too many commands are waiting for the shard";
    matches!(problem.code(), Code::NotLeader | Code::Unavailable | Code::UnknownOutcome)
        || is_shard_late
        || status.code() == GrpcCode::Unavailable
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
            ..Default::default()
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
