//! Selling does not depend on the control plane.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use proto::pb::membership_client::MembershipClient;
use proto::pb::{self, Code, Problem};
use testkit::{DEADLINE, Poller};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::Request;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Channel, Server};
use tower::ServiceExt as _;

use crate::support::Cluster;

/// Starts a proxy of a peer port that passes only the shards' traffic while `is_cut` is set.
fn proxy(peer: SocketAddr, is_cut: Arc<AtomicBool>) -> SocketAddr {
    let channel = Channel::from_shared(format!("http://{peer}")).unwrap().connect_lazy();
    let forward = tower::service_fn(move |request: Request<Body>| {
        let is_control = !request.uri().path().starts_with("/seatgrid.v1.Peer/");
        let is_refused = is_control && is_cut.load(Ordering::Relaxed);
        let channel = channel.clone();
        async move {
            let response = if is_refused { None } else { channel.oneshot(request).await.ok() };
            Ok::<_, Infallible>(response.unwrap_or_else(|| Status::unavailable("cut").into_http()))
        }
    });
    let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap().with_nodelay(Some(true));
    let address = incoming.local_addr().unwrap();
    tokio::spawn(Server::builder().serve_with_incoming(forward, incoming));
    address
}

/// Waits until node 1 has reports from this many members.
async fn wait_for_reports(cluster: &Cluster, count: usize) -> pb::ListMembersResponse {
    let mut client = MembershipClient::new(cluster.channel(1).await);
    let poller = Poller::new(DEADLINE);
    loop {
        let listed = client.list_members(pb::ListMembersRequest {}).await;
        if let Ok(listed) = &listed
            && listed.get_ref().members.iter().filter(|member| member.up).count() == count
        {
            return listed.get_ref().clone();
        }
        poller.pause(format!("{listed:?}")).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_restart_and_sell_without_control_links_or_a_metadata_quorum() {
    let mut cluster = Cluster::start().await;
    cluster.open("trip", 8).await;
    wait_for_reports(&cluster, 3).await;

    let is_cut = Arc::new(AtomicBool::new(true));
    for node in &mut cluster.config.cluster.nodes {
        node.peer_via = Some(proxy(*node.peer.get_ref(), Arc::clone(&is_cut)));
    }
    cluster.restart(Duration::ZERO).await;
    cluster.hold("trip", 1, "1A").await.unwrap();
    cluster.confirm("trip", 1).await.unwrap();

    let mut client = MembershipClient::new(cluster.channel(1).await);
    let pause = pb::RebalanceRequest { paused: Some(true), replication_factor: 0 };
    let refusal = Problem::from_status(&client.rebalance(pause).await.unwrap_err());
    assert_eq!(refusal.code(), Code::Unavailable, "{refusal:?}");
    let listed = client.list_members(pb::ListMembersRequest {}).await.unwrap().into_inner();
    assert_eq!((listed.members.len(), listed.metadata_leader), (3, 0));
    assert!(listed.members[1..].iter().all(|member| !member.up), "{listed:?}");

    is_cut.store(false, Ordering::Relaxed);
    assert!(!wait_for_reports(&cluster, 3).await.paused);
    cluster.audit().await;
    cluster.stop().await;
}
