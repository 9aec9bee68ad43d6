//! `Control`, on the peer port.

use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use proto::pb::control_server::{self, ControlServer};
use proto::pb::{self, ClusterMap, Code, NodeAddress, Problem};
use raft::network::grpc::Sender;
use tonic::{Request, Response, Status, Streaming};

use super::{Control, links};
use crate::directory::is_everywhere;
use crate::history::layer;
use crate::placement::map;

/// Serves `seatgrid.v1.Control`.
pub(crate) struct ControlService {
    control: Arc<Control>,
}

impl ControlService {
    pub(crate) fn server(control: Arc<Control>) -> ControlServer<Self> {
        ControlServer::new(Self { control })
    }

    fn check_cluster(&self, cluster_id: &str) -> Result<(), Status> {
        let own = &self.control.directory.cluster_id;
        if cluster_id == self.control.directory.peer_cluster_id() {
            return Ok(());
        }
        if cluster_id.strip_prefix(own).is_some_and(|it| it.is_empty() || it.starts_with('@')) {
            return Err(other_history());
        }
        Err(refused(format!("it belongs to cluster {own:?}, but cluster.id is {cluster_id:?}")))
    }
}

/// Temporary, because one of the two nodes may still join the other's history.
fn other_history() -> Status {
    let why = "it has another history: one of the nodes predates a restore or unsafe recovery";
    Problem::new(Code::Unavailable, why).into_status()
}

fn refused(why: String) -> Status {
    Problem::new(Code::MembershipRefused, why).into_status()
}

#[tonic::async_trait]
impl control_server::Control for ControlService {
    async fn describe_cluster(
        &self,
        request: Request<pb::DescribeClusterRequest>,
    ) -> Result<Response<pb::DescribeClusterResponse>, Status> {
        let caller = Sender::of(&request);
        let request = request.into_inner();
        let directory = &self.control.directory;
        let known = directory.map();
        let is_adopted = map::is_adopted(&known);
        if !request.cluster_id.is_empty() {
            self.check_cluster(&request.cluster_id)?;
        }
        if is_adopted && ![0, known.cluster_uid].contains(&request.cluster_uid) {
            return Err(refused(format!(
                "it belongs to another cluster that is also named {:?}; a node can only join a \
                 cluster with an empty data directory",
                directory.cluster_id
            )));
        }
        if let Some(report) = request.history.filter(|it| it.cluster_id == directory.cluster_id) {
            caller.check(report.node_id)?;
            directory.history.note(report.node_id, report.history.unwrap_or_default());
        }
        if let Some(sender) = request.sender {
            caller.check(sender.node_id)?;
            if self.control.survey().runs_elsewhere(sender.node_id, &sender.peer).is_none() {
                directory.note_announcement(sender, true);
            }
        }
        let own = NodeAddress { node_id: directory.id, peer: directory.own_member().peer };
        let is_placed = !is_adopted && !known.placements.is_empty();
        Ok(Response::new(pb::DescribeClusterResponse {
            cluster_id: directory.cluster_id.clone(),
            shard_count: directory.shard_count,
            map: (known.revision > request.revision).then(|| ClusterMap::clone(&known)),
            addresses: [own].into_iter().chain(directory.announced(true)).collect(),
            replicates_everywhere: is_placed && is_everywhere(&known),
            supports_metadata: true,
            has_metadata_group: self.control.metadata.state().is_adopted(),
            history: Some(directory.history.own()),
            groups: directory.initial_groups(),
        }))
    }

    async fn register_node(
        &self,
        request: Request<pb::RegisterNodeRequest>,
    ) -> Result<Response<pb::RegisterNodeResponse>, Status> {
        let caller = Sender::of(&request);
        let request = request.into_inner();
        self.check_cluster(&request.cluster_id)?;
        let member = request.member.unwrap_or_default();
        caller.check(member.node_id)?;
        let map =
            self.control.register(&member, request.join).await.map_err(Problem::into_status)?;
        Ok(Response::new(pb::RegisterNodeResponse { map: Some(ClusterMap::clone(&map)) }))
    }

    async fn propose_metadata(
        &self,
        request: Request<pb::ProposeMetadataRequest>,
    ) -> Result<Response<pb::ProposeMetadataResponse>, Status> {
        let request = request.into_inner();
        self.check_cluster(&request.cluster_id)?;
        let outcome = self.control.metadata.append(request.entry).await;
        outcome.map(Response::new).map_err(Status::unavailable)
    }

    type OpenLinkStream = BoxStream<'static, Result<pb::LinkFrame, Status>>;

    async fn open_link(
        &self,
        request: Request<Streaming<pb::LinkFrame>>,
    ) -> Result<Response<Self::OpenLinkStream>, Status> {
        let peer = request.metadata().get(links::NODE_KEY).and_then(|id| id.to_str().ok());
        let peer = peer.and_then(|id| id.parse().ok());
        let peer = peer.ok_or_else(|| Status::invalid_argument("the link names no node"))?;
        Sender::of(&request).check(peer)?;
        let history = layer::header(request.metadata().as_ref(), layer::PEER_KEY);
        if history.map_err(Problem::into_status)?.unwrap_or(0)
            != self.control.directory.history.peer_id()
        {
            return Err(other_history());
        }
        let outbound = self.control.links.accept(peer, request.into_inner());
        let outbound =
            outbound.ok_or_else(|| Status::unavailable("the node accepts no link now"))?;
        Ok(Response::new(outbound.map(Ok).boxed()))
    }
}
