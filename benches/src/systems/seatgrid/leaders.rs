//! Leader discovery.

use std::io;

use client_sdk::pb::cluster_client::ClusterClient;
use client_sdk::pb::{GetTopologyRequest, GetTopologyResponse};
use tokio::time::{Instant, sleep};
use tonic::transport::{Channel, Endpoint};

use crate::systems::server::{POLL, START_TIMEOUT};

/// One node's view of the topology.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Leaders {
    /// The endpoints of all nodes.
    pub nodes: Vec<String>,
    /// Each shard's leader, as an index into `nodes`.
    pub leaders: Vec<usize>,
}

/// Polls a node until it knows every shard's leader. This waits out startup and elections.
pub(super) async fn known_by(endpoint: &str) -> io::Result<Leaders> {
    let end = Instant::now() + START_TIMEOUT;
    let mut node = ClusterClient::new(connect(endpoint)?);
    loop {
        let why = match node.get_topology(GetTopologyRequest::default()).await {
            Ok(topology) => match of(topology.into_inner()) {
                Some(leaders) => return Ok(leaders),
                None => "a shard has no leader".to_owned(),
            },
            Err(status) => status.to_string(),
        };
        if Instant::now() >= end {
            return Err(io::Error::other(format!("{endpoint}: {why}")));
        }
        sleep(POLL).await;
    }
}

/// Returns `None` if any shard has no leader.
fn of(topology: GetTopologyResponse) -> Option<Leaders> {
    let position = |leader: u64| topology.nodes.iter().position(|node| node.node_id == leader);
    let leaders = topology.shards.iter().map(|shard| position(shard.leader));
    let leaders = leaders.collect::<Option<_>>()?;
    let nodes = topology.nodes.into_iter().map(|node| node.endpoint).collect();
    Some(Leaders { nodes, leaders })
}

/// A connection that is made when it is first used.
pub(super) fn connect(endpoint: &str) -> io::Result<Channel> {
    let endpoint = Endpoint::from_shared(endpoint.to_owned()).map_err(io::Error::other)?;
    Ok(endpoint.tcp_nodelay(true).connect_lazy())
}

#[cfg(test)]
mod tests {
    use client_sdk::pb::{NodeInfo, ShardInfo};

    use super::*;

    #[test]
    fn a_shard_without_a_leader_is_waited_for() {
        let node = |node_id, endpoint: &str| NodeInfo { node_id, endpoint: endpoint.to_owned() };
        let shard = |leader| ShardInfo { leader, ..Default::default() };
        let led = |leaders: &[u64]| {
            of(GetTopologyResponse {
                nodes: vec![node(1, "a"), node(2, "b")],
                shards: leaders.iter().copied().map(shard).collect(),
                ..Default::default()
            })
        };
        let nodes = vec!["a".to_owned(), "b".to_owned()];
        assert_eq!(led(&[2, 1, 2]), Some(Leaders { nodes, leaders: vec![1, 0, 1] }));
        assert_eq!(led(&[2, 0]), None);
    }
}
