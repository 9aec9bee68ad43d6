//! Chooses the node to ask whether the groups keep their quorum, and asks it about the present.

use std::cmp::Reverse;
use std::time::Duration;

use client_sdk::{Client, pb};
use node::health::{has_majority, unreachable_peers};

use super::Health;
use crate::base::node_problem;

impl Health {
    /// The endpoints of the responding nodes, best first. A node counts the peers that it cannot
    /// reach as down, and can reserve a stop only through the metadata group's leader.
    pub(crate) fn endpoints_to_ask(&self) -> Vec<&str> {
        let mut nodes = Vec::from_iter(self.topology.nodes.iter().filter_map(|node| {
            let status = self.statuses.get(&node.node_id)?.as_ref().ok()?;
            Some((node.endpoint.as_str(), status))
        }));
        nodes.sort_by_cached_key(|(_, status)| {
            let is_current = status.history == self.history;
            let has_metadata_leader = status.metadata.as_ref().is_some_and(|it| it.leader != 0);
            let works = !status.draining && node_problem::stall(status).is_none();
            (Reverse((is_current, has_metadata_leader, works)), unreachable_peers(status).len())
        });
        nodes.into_iter().map(|(endpoint, _)| endpoint).collect()
    }

    /// Whether a finding needs a node's answer, which costs another call to every node.
    pub(super) fn needs_quorum_answer(&self) -> bool {
        let could_elect = |voters: &[u64]| has_majority(voters, |node| !self.is_down(node));
        let shard_fails =
            self.topology.shards.iter().any(|it| it.leader == 0 && could_elect(&it.voters));
        let metadata_fails = self.metadata_views().all(|(_, view)| view.leader == 0)
            && self.metadata_views().any(|(_, view)| could_elect(&view.voters));
        shard_fails || metadata_fails || !self.link_problems().is_empty()
    }

    /// The first answer within `timeout`.
    pub(super) async fn ask_quorum(
        &self,
        client: &Client,
        timeout: Duration,
    ) -> Option<pb::GetQuorumResponse> {
        // The node must give up on a hung peer before this command gives up on the node.
        let status_timeout_ms = u64::try_from(timeout.as_millis() / 2).unwrap_or(u64::MAX);
        let request = pb::GetQuorumRequest { status_timeout_ms };
        let first_answer = async {
            for endpoint in self.endpoints_to_ask() {
                if let Ok(Some(answer)) = client.quorum(endpoint, request, timeout).await {
                    return Some(answer);
                }
            }
            None
        };
        tokio::time::timeout(timeout, first_answer).await.ok()?
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixture::{cut, health};
    use super::*;

    #[test]
    fn a_working_node_that_reaches_all_others_is_asked_first() {
        let mut health = health(|nodes| {
            cut(nodes, 1, 2);
            nodes[3].draining = true;
        });
        health.topology.nodes.iter_mut().for_each(|it| it.endpoint = it.node_id.to_string());
        assert_eq!(health.endpoints_to_ask(), ["3", "1", "2", "4"]);
    }

    #[test]
    fn a_node_is_asked_only_about_a_broken_link_or_a_failed_election() {
        let needs_answer_without_leader = |responding| {
            let change = |nodes: &mut Vec<pb::GetStatusResponse>| {
                nodes.truncate(responding);
                nodes.iter_mut().for_each(|it| it.replicas[0].has_live_leader = Some(false));
            };
            health(change).needs_quorum_answer()
        };
        assert!(!health(|_| {}).needs_quorum_answer());
        assert!(health(|nodes| cut(nodes, 2, 3)).needs_quorum_answer());
        assert!(needs_answer_without_leader(2) && !needs_answer_without_leader(1));
    }
}
