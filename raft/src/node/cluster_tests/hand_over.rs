//! Leadership transfers that wait for their target, in an in-memory cluster.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::disk::MemDisk;
use crate::node::test_cluster::{
    MemTransport, Member, config, initialize, start, start_all, wait_for, wait_for_leader,
};
use crate::node::tests::drive;
use crate::snapshot::MemSnapshots;
use crate::{HandOverError, OnFailure, RaftNode, ShardLog as _};

async fn commit((_, leader): &Member) {
    let before = leader.status().applied_index;
    let failed: OnFailure = Box::new(|error| panic!("the proposal failed: {error:?}"));
    let term = leader.leadership().term;
    leader.propose(term, Bytes::from_static(&[0; 8]), failed).await.expect("it runs");
    wait_for(|| (leader.status().applied_index > before).then_some(())).await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_keeps_committing_until_its_target_has_caught_up() {
    let network = MemTransport::default();
    let mut nodes = vec![start(&network, 1, 1).await, start(&network, 2, 1).await];
    let disk = Arc::new(MemDisk::new());
    let opened =
        RaftNode::open_simulated(config(3), disk, Arc::new(network.clone()), MemSnapshots::new());
    let node = opened.expect("a new node opens").0;
    let writer = tokio::spawn(drive(node.wal().clone()));
    network.listen("3", &node);
    let replica = node.start(0, Arc::default(), node.snapshots(0)).await.expect("it starts");
    nodes.push((node, replica));
    initialize(&nodes, 3).await;
    assert_eq!(wait_for_leader(&nodes).await, 0);
    wait_for(|| (nodes[2].1.status().applied_index > 0).then_some(())).await;
    let leader = &nodes[0].1;
    let term = leader.leadership().term;

    // Node 3 stays in contact and lacks only a few entries, but writes no more.
    writer.abort();
    commit(&nodes[0]).await;
    let keep_committing = async {
        loop {
            commit(&nodes[0]).await;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let refused = tokio::select! {
        result = leader.hand_over_to(3) => result,
        never = keep_committing => never,
    };
    assert!(refused.is_err_and(HandOverError::may_pass), "{refused:?}");
    assert!(leader.leadership().may_answer && leader.leadership().term == term);

    tokio::spawn(drive(nodes[2].0.wal().clone()));
    assert_eq!(leader.hand_over_to(3).await, Ok(()));
    assert_eq!(wait_for_leader(&nodes).await, 2);
    assert_eq!(nodes[2].1.leadership().term, term + 1, "no election came in between");
}

#[tokio::test(start_paused = true)]
async fn an_idle_leader_hands_over_to_a_voter_that_responds() {
    let nodes = start_all(&MemTransport::default(), [1; 3], 3).await;
    assert_eq!(wait_for_leader(&nodes).await, 0);
    tokio::time::sleep(Duration::from_secs(5)).await;
    let leader = &nodes[0].1;
    assert_eq!(leader.hand_over_to(1).await, Err(HandOverError::NoSuchVoter));
    assert_eq!(nodes[1].1.hand_over_to(3).await, Err(HandOverError::NotLeader));

    nodes[1].1.stop().await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(leader.hand_over_to(2).await, Err(HandOverError::Unresponsive { node: 2 }));
    assert_eq!(leader.hand_over(0).await, Ok(3));
    assert_eq!(wait_for_leader(&nodes).await, 2);
}
