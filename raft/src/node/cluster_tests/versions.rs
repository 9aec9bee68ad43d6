//! Tests of the version exchange.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use openraft::BasicNode;
use proto::pb;
use proto::pb::replicate_response::Result as Answer;
use tokio::sync::broadcast;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;

use crate::disk::MemDisk;
use crate::network::grpc::{GrpcTransport, PeerService};
use crate::node::test_cluster::{
    MemTransport, Member, config, envelope, initialize, start, start_all, start_with, stop,
    wait_for, wait_for_leader,
};
use crate::transport::Transport;
use crate::transport::client_tests::OfflineTransport;
use crate::transport::link::Link;
use crate::{Machine, OldestRelease, Replica};

const INCOMPATIBLE: pb::PeerProtocol = pb::PeerProtocol { version: 9, min_version: 8 };

async fn wait_for_version(replica: &Replica<impl Machine>, version: u32) {
    wait_for(|| (replica.supported_version() == version).then_some(())).await;
}

/// Sends one heartbeat on a new link. Returns the result and the version that the link recorded.
async fn heartbeat(transport: impl Transport, addr: &str, envelope: pb::Envelope) -> (Answer, u32) {
    let link = Link::start(
        2,
        envelope.to,
        addr,
        None,
        Arc::new(transport),
        broadcast::Sender::new(1),
        Default::default(),
    );
    let mut session = link.open_within(Duration::from_secs(30)).await.unwrap();
    assert_eq!(link.supported_version(), 1, "nothing is reported yet");
    let vote = Some(pb::RaftVote { term: 9, node_id: 2, committed: true });
    let request = pb::ReplicateRequest { envelope: Some(envelope), vote, ..Default::default() };
    assert!(session.send(request).await);
    (session.answer().await.unwrap().result.unwrap(), link.supported_version())
}

fn is_incompatible(result: &Answer) -> bool {
    matches!(result, Answer::Error(why) if why.starts_with("incompatible peer protocol"))
}

#[tokio::test(start_paused = true)]
async fn the_leader_reports_the_minimum_including_itself() {
    for versions in [[2, 3, 4], [4, 2, 3], [3, 4, 2]] {
        let nodes = start_all(&MemTransport::default(), versions, 3).await;
        wait_for_version(&nodes[wait_for_leader(&nodes).await].1, 2).await;
    }
}

#[tokio::test(start_paused = true)]
async fn learners_count_and_non_members_do_not() {
    let nodes = start_all(&MemTransport::default(), [4, 3, 2], 1).await;
    let leader = &nodes[wait_for_leader(&nodes).await].1;
    assert_eq!(leader.supported_version(), 4);
    assert_eq!(nodes[1].1.supported_version(), 1, "not a member yet");
    leader.raft().add_learner(2, BasicNode::new("2"), false).await.unwrap();
    wait_for_version(leader, 3).await;
    leader.raft().add_learner(4, BasicNode::new("offline"), false).await.unwrap();
    wait_for_version(leader, 1).await;
}

#[tokio::test(start_paused = true)]
async fn a_report_does_not_outlive_its_connection() {
    let network = MemTransport::default();
    let mut nodes = start_all(&network, [3; 3], 3).await;
    let (_node, leader) = nodes.remove(wait_for_leader(&nodes).await);
    wait_for_version(&leader, 3).await;
    let mut follower = nodes.remove(0);
    let id = follower.1.node_id();
    for version in [2, 3] {
        stop(&network, follower).await;
        wait_for_version(&leader, 1).await;
        follower = start(&network, id, version).await;
        wait_for_version(&leader, version).await;
    }
}

#[tokio::test(start_paused = true)]
async fn unversioned_responses_are_accepted_and_incompatible_ones_rejected() {
    let peer = |versions| OfflineTransport {
        back_after: Some(Duration::ZERO),
        versions,
        ..Default::default()
    };
    let unversioned = heartbeat(peer((None, 0)), "1", envelope()).await;
    assert_eq!(unversioned, (Answer::MatchedNothing(true), 1));
    let (result, version) = heartbeat(peer((Some(INCOMPATIBLE), 5)), "1", envelope()).await;
    assert!(is_incompatible(&result) && version == 1, "{result:?}, {version}");
}

#[tokio::test(start_paused = true)]
async fn every_rpc_rejects_an_incompatible_peer() {
    let network = MemTransport::default();
    let (node, _replica) = start(&network, 1, 1).await;
    let envelope = pb::Envelope { protocol: Some(INCOMPATIBLE), ..envelope() };
    assert!(is_incompatible(&heartbeat(network, "1", envelope.clone()).await.0));
    let handler = node.peers();
    let envelope = || Some(envelope.clone());
    let vote = pb::VoteRequest { envelope: envelope(), ..Default::default() };
    let transfer = pb::HandOverRequest { envelope: envelope(), ..Default::default() };
    let header = pb::SnapshotHeader { envelope: envelope(), ..Default::default() };
    let part = Some(pb::install_snapshot_request::Part::Header(header));
    let snapshot = futures::stream::iter([Ok(pb::InstallSnapshotRequest { part })]);
    for error in [
        handler.vote(vote).await.unwrap_err(),
        handler.hand_over(transfer).await.unwrap_err(),
        handler
            .recall(&pb::RecallRequest { envelope: envelope(), ..Default::default() })
            .unwrap_err(),
        handler.install_snapshot(snapshot.boxed()).await.unwrap_err(),
    ] {
        assert!(error.0.starts_with("incompatible peer protocol"), "{error}");
    }
}

/// Starts a node that supports cluster version 8, and refuses peers below version 7.
async fn start_strict(network: &MemTransport, id: u64) -> Member {
    let oldest = OldestRelease { name: "0.5.0", cluster_version: 7 };
    let disk = MemDisk::new();
    start_with(network, config(id), &disk, |node| {
        node.with_supported_version(8).with_oldest_release(oldest)
    })
    .await
}

/// Why `member` rejects a request of node `from`, if it does.
fn rejection((node, replica): &Member, from: u64) -> Option<String> {
    let envelope = Some(pb::Envelope { from, to: replica.node_id(), ..envelope() });
    node.peers().recall(&pb::RecallRequest { envelope, ..Default::default() }).err().map(|it| it.0)
}

#[tokio::test(start_paused = true)]
async fn a_peer_that_is_too_old_is_refused_until_it_is_upgraded() {
    let network = MemTransport::default();
    let mut nodes = vec![start_strict(&network, 1).await, start_strict(&network, 2).await];
    nodes.push(start(&network, 3, 7).await);
    initialize(&nodes, 3).await;
    wait_for_leader(&nodes).await;
    assert_eq!(rejection(&nodes[0], 3), None, "the oldest release works");

    stop(&network, nodes.remove(2)).await;
    let old = start(&network, 3, 6).await;
    for member in &nodes {
        let why = wait_for(|| rejection(member, 3)).await;
        assert!(why.starts_with("node 3 is too old") && why.contains("0.5.0 or later"), "{why}");
    }
    tokio::time::sleep(Duration::from_secs(10)).await;
    wait_for_leader(&nodes).await;
    assert!(!old.1.may_vote(), "it has no data, and cannot recover from its peers");

    stop(&network, old).await;
    let (_node, upgraded) = start(&network, 3, 7).await;
    wait_for(|| upgraded.may_vote().then_some(())).await;
    assert_eq!(rejection(&nodes[0], 3), None);
}

#[tokio::test(start_paused = true)]
async fn a_node_does_not_recover_from_a_cluster_that_is_too_old() {
    let network = MemTransport::default();
    let mut nodes = start_all(&network, [6; 3], 3).await;
    wait_for_leader(&nodes).await;
    stop(&network, nodes.remove(2)).await;
    let (_node, newer) = start_strict(&network, 3).await;
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert!(!newer.may_vote());
    wait_for_leader(&nodes).await;
}

#[tokio::test]
async fn grpc_reports_the_version_of_the_addressed_node_only() {
    let nodes = start_all(&MemTransport::default(), [5; 3], 3).await;
    let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap();
    let addr = format!("http://{}", incoming.local_addr().unwrap());
    let server = Server::builder().add_service(PeerService::server(nodes[0].0.peers()));
    tokio::spawn(server.serve_with_incoming(incoming));
    assert_eq!(heartbeat(GrpcTransport::default(), &addr, envelope()).await.1, 5);
    let misaddressed = pb::Envelope { to: 3, ..envelope() };
    assert_eq!(heartbeat(GrpcTransport::default(), &addr, misaddressed).await.1, 1);
}
