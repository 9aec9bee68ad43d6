//! A feed reader leaves a node that claims to lead but no longer receives changes.

use std::time::Duration;

use seatgrid_client_sdk::ids::ShardId;
use seatgrid_client_sdk::pb::feed_server::{Feed, FeedServer};
use seatgrid_client_sdk::{Client, Options, pb};
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status};

use crate::fake::Node;

/// Answers every read with these changes.
struct Replica(Vec<pb::FeedChange>);

#[tonic::async_trait]
impl Feed for Replica {
    async fn read_feed(
        &self,
        request: Request<pb::ReadFeedRequest>,
    ) -> Result<Response<pb::ReadFeedResponse>, Status> {
        tokio::time::sleep(Duration::from_millis(request.get_ref().wait_ms.into())).await;
        Ok(Response::new(pb::ReadFeedResponse { changes: self.0.clone(), ..Default::default() }))
    }

    async fn update_group(
        &self,
        _: Request<pb::UpdateGroupRequest>,
    ) -> Result<Response<pb::UpdateGroupResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn describe_feed(
        &self,
        _: Request<pb::DescribeFeedRequest>,
    ) -> Result<Response<pb::DescribeFeedResponse>, Status> {
        Err(Status::unimplemented(""))
    }
}

fn serve(node_id: u64, changes: Vec<pb::FeedChange>) -> pb::NodeInfo {
    let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap();
    let endpoint = format!("http://{}", incoming.local_addr().unwrap());
    tokio::spawn(
        Server::builder().serve_with_incoming(FeedServer::new(Replica(changes)), incoming),
    );
    pb::NodeInfo { node_id, endpoint }
}

#[tokio::test]
async fn changes_come_from_the_replica_that_has_them() {
    let changes = vec![pb::FeedChange { trip_id: "t".into(), ..Default::default() }];
    let (_sender, topology) = tokio::sync::watch::channel(pb::GetTopologyResponse {
        cluster_id: "test".into(),
        drill: false,
        closed: false,
        cluster_uid: String::new(),
        origin_uid: String::new(),
        tenant_prefix: String::new(),
        history: 0,
        shard_count: 1,
        nodes: vec![serve(1, Vec::new()), serve(2, changes.clone())],
        shards: vec![pb::ShardInfo { leader: 1, ..Default::default() }],
    });
    let seed = Node::start(topology, std::sync::Arc::new(|_| Vec::new()), None).await;
    let client = Client::connect([&seed.endpoint], Options::default()).await.unwrap();
    let mut tail = client.resume_feed([(ShardId::new(0), 0)]);
    let batch = tokio::time::timeout(Duration::from_secs(30), tail.next()).await.unwrap();
    assert_eq!(batch.unwrap().changes, changes);
}
