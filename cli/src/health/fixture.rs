//! A healthy cluster, for the tests of findings.

use std::time::Duration;

use client_sdk::{Error, pb};

use super::finding::Limits;
use super::{Health, Statuses};

pub(super) const LIMITS: Limits = Limits {
    max_lag: 2_000,
    max_fsync: Duration::from_millis(100),
    max_clock_skew: Duration::from_millis(500),
    min_cert_validity: None,
    max_backup_age: None,
    max_archive_age: None,
};

/// Four healthy nodes after `change`. Nodes 1 to 3 hold the only shard.
pub(super) fn health(change: impl FnOnce(&mut Vec<pb::GetStatusResponse>)) -> Health {
    let status = |node_id| {
        let replica = pb::ReplicaStatus {
            leader: 1,
            applied_index: 9_000,
            has_live_leader: Some(true),
            voters: vec![1, 2, 3],
            ..Default::default()
        };
        let replicas = Vec::from_iter((node_id < 4).then_some(replica));
        pb::GetStatusResponse { node_id, replicas, replication_factor: 3, ..Default::default() }
    };
    let mut responses: Vec<_> = (1..=4).map(status).collect();
    change(&mut responses);
    let down = |id| (id, Err(Error::Unavailable { message: "refused".into() }));
    let mut statuses: Statuses = (1..=4).map(down).collect();
    statuses.extend(responses.into_iter().map(|status| (status.node_id, Ok(status))));
    let nodes = (1..=4).map(|node_id| pb::NodeInfo { node_id, endpoint: "n".into() }).collect();
    let shards = vec![pb::ShardInfo::default()];
    Health::new(pb::GetTopologyResponse { nodes, shards, ..Default::default() }, statuses)
}

/// The node's replica of the shard's group.
pub(super) fn group(node: &mut pb::GetStatusResponse) -> &mut pb::GroupStatus {
    let groups = vec![pb::GroupStatus { end_shard: 1, ..Default::default() }];
    &mut node.quorum.get_or_insert(pb::QuorumStatus { groups, metadata: None }).groups[0]
}

pub(super) fn link(from: &mut pb::GetStatusResponse, node_id: u64, connected: bool) {
    group(from).links.push(pb::PeerLink { node_id, connected, probe_age_ms: Some(400) });
}

pub(super) fn cut(nodes: &mut [pb::GetStatusResponse], a: u64, b: u64) {
    link(&mut nodes[a as usize - 1], b, false);
    link(&mut nodes[b as usize - 1], a, false);
}

pub(super) fn messages(health: &Health) -> Vec<String> {
    health.findings(LIMITS).into_iter().map(|finding| finding.message).collect()
}
