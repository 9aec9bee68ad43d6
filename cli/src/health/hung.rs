//! Recognises a node that has stopped working.

use std::time::Duration;

use node::health::MAX_PROBE_AGE;

use super::Health;

impl Health {
    /// Whether `node` answers neither this command nor its peers. One that still answers a peer may
    /// be part of a majority. At least one peer must say so, because a command that reaches no node
    /// knows nothing about them.
    pub(crate) fn is_hung(&self, node: u64) -> bool {
        let quorums = self.responses().filter_map(|(_, status)| status.quorum.as_ref());
        let groups = quorums.flat_map(|it| it.groups.iter().chain(&it.metadata));
        let links = groups.flat_map(|group| &group.links);
        let links = Vec::from_iter(links.filter(|link| link.node_id == node));
        let is_reported = !links.is_empty();
        let open = links.iter().filter(|link| link.connected);
        let mut ages = open.filter_map(|link| link.probe_age_ms.map(Duration::from_millis));
        let answers_a_peer = ages.any(|age| age <= MAX_PROBE_AGE);
        self.is_down(node) && is_reported && !answers_a_peer
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixture::{cut, health, link};

    #[test]
    fn a_node_that_answers_this_command_or_a_peer_is_not_hung() {
        let is_hung = |responds: bool, answers_node_2: bool| {
            let health = health(|nodes| {
                cut(nodes, 1, 3);
                link(&mut nodes[1], 3, answers_node_2);
                nodes.retain(|node| responds || node.node_id != 3);
            });
            health.is_hung(3)
        };
        assert!(is_hung(false, false));
        assert!(!is_hung(true, false) && !is_hung(false, true));
    }

    #[test]
    fn a_node_is_hung_only_if_a_peer_reports_its_link() {
        assert!(!health(|nodes| nodes.truncate(1)).is_hung(3));
        assert!(!health(Vec::clear).is_hung(3));
    }
}
