//! `TransferLeader` to a voter that is behind.

use proto::pb::{self, Code, Problem};

use crate::support::Cluster;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_voter_gets_the_leadership_only_once_it_has_caught_up() {
    let mut cluster = Cluster::start().await;
    cluster.open("trip", 4).await;
    let shard = cluster.trip("trip").await.position.unwrap().shard;
    let behind = cluster.leader_of("trip").await % 3 + 1;
    cluster.stop_node(behind).await;
    cluster.hold("trip", 1, "1A").await.unwrap();

    let request = pb::TransferLeaderRequest { shard, to_node: behind };
    let poller = testkit::Poller::new(testkit::DEADLINE);
    let refusal = loop {
        let mut client = cluster.cluster_client(cluster.leader_of("trip").await).await;
        let problem = Problem::from_status(&client.transfer_leader(request).await.unwrap_err());
        // A busy machine can cause an election meanwhile.
        if !matches!(problem.code(), Code::NotLeader | Code::Unavailable) {
            break problem;
        }
        poller.pause(problem.message).await;
    };
    assert_eq!(refusal.code(), Code::MembershipRefused, "{refusal:?}");
    assert!(refusal.message.contains(&format!("was not transferred: node {behind} ")));
    cluster.hold("trip", 2, "1B").await.unwrap();

    cluster.start_node(behind).await;
    cluster.make_leader(behind).await;
    cluster.hold("trip", 3, "1C").await.unwrap();
    cluster.stop().await;
}
