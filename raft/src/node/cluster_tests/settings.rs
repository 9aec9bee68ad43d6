//! Tests of the settings that peers compare.

use proto::pb;

use crate::node::test_cluster::{MemTransport, envelope, start};

#[tokio::test(start_paused = true)]
async fn a_different_shard_count_or_node_list_is_rejected() {
    let (node, _replica) = start(&MemTransport::default(), 1, 1).await;
    let recall = |shards, nodes: &[u64]| {
        let envelope = Some(pb::Envelope { shards, ..envelope() });
        let nodes = nodes.to_vec();
        node.peers().recall(&pb::RecallRequest { envelope, nodes, ..Default::default() })
    };
    recall(1, &[1, 2, 3]).expect("the settings are equal");
    recall(0, &[]).expect("unknown settings match any");
    assert!(recall(8, &[1, 2, 3]).unwrap_err().0.contains("is 8 on node 2 and 1 on node 1"));
    assert!(recall(1, &[1, 2]).unwrap_err().0.starts_with("cluster.nodes"));
}
