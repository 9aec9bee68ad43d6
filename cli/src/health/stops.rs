//! What the nodes' reports say about reserved stops, and about nodes that have stopped working.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client_sdk::pb;
use node::health::MAX_PROBE_AGE;

use super::Health;
use super::quorum::Baseline;

impl Health {
    fn stop_views(
        &self,
    ) -> impl Iterator<Item = (u64, &pb::MetadataStatus, &pb::StopReservations)> {
        self.metadata_views().filter_map(|(node, view)| Some((node, view, view.stops.as_ref()?)))
    }

    /// `None` if the node does not respond.
    fn process_id(&self, node: u64) -> Option<u64> {
        Some(self.statuses.get(&node)?.as_ref().ok()?.process_id)
    }

    /// The nodes whose reserved stop is still to come, and the ends of their leases.
    pub(crate) fn reserved_stops(&self) -> BTreeMap<u64, u64> {
        let mut reserved = BTreeMap::new();
        for reservation in self.stop_views().flat_map(|(_, _, stops)| &stops.reservations) {
            let has_restarted = match (reservation.process_id, self.process_id(reservation.node_id))
            {
                (Some(reserved), Some(running)) => reserved != running,
                // A node that did not respond may have been paused, and still be about to stop.
                _ => false,
            };
            if !has_restarted {
                let until_ms: &mut u64 = reserved.entry(reservation.node_id).or_default();
                *until_ms = reservation.until_ms.max(*until_ms);
            }
        }
        reserved
    }

    /// The request that reserves a stop after [`Self::reserved_stops`], and the endpoint to send it
    /// to. `None` if no responding node supports reservations.
    pub(crate) fn stop_request(
        &self,
        nodes: &BTreeSet<u64>,
        lease: Duration,
    ) -> Option<(&str, pb::ReserveStopRequest)> {
        let revision = self.stop_views().map(|(_, _, stops)| stops.revision).max()?;
        let (best, ..) = self.stop_views().max_by_key(|(node, view, stops)| {
            let works = self.node_fault(*node, &Baseline::default()).is_none();
            (view.leader != 0, stops.revision, works)
        })?;
        let endpoint = &self.topology.nodes.iter().find(|it| it.node_id == best)?.endpoint;
        let node = |&node_id: &u64| pb::StopReservation {
            node_id,
            process_id: self.process_id(node_id),
            until_ms: 0,
        };
        let nodes = nodes.iter().map(node).collect();
        let lease_ms = u64::try_from(lease.as_millis()).unwrap_or(u64::MAX);
        Some((endpoint, pb::ReserveStopRequest { nodes, lease_ms, revision }))
    }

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

    pub(crate) fn has_responses(&self) -> bool {
        self.responses().next().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::super::quorum::tests::Reports;
    use super::*;

    /// Why node 1 cannot stop, if only node 2 knows of a reservation for node 3.
    fn verdict(nodes: u64, reserved_process: Option<u64>, running_process: u64) -> String {
        let mut reports = Reports::new(nodes);
        let reservation =
            pb::StopReservation { node_id: 3, process_id: reserved_process, until_ms: 1_000 };
        let stops = pb::StopReservations { revision: 1, reservations: vec![reservation] };
        reports.node(2).metadata.as_mut().unwrap().stops = Some(stops);
        reports.node(3).process_id = running_process;
        let health = reports.health(nodes);
        let mut baseline = health.baseline();
        baseline.reserved = health.reserved_stops();
        String::from_iter(health.blockers(&[1].into(), &baseline).iter().map(ToString::to_string))
    }

    #[test]
    fn a_reserved_node_counts_again_once_it_is_known_to_have_restarted() {
        let no = "shard 0 and the metadata group: node 3 has reserved its stop until \
                  1970-01-01T00:00:01Z";
        assert_eq!([verdict(3, Some(7), 7), verdict(3, None, 7)], [no, no]);
        assert_eq!([verdict(3, Some(7), 8), verdict(3, Some(0), 8)], ["", ""]);
        assert_eq!(verdict(5, Some(7), 7), "", "five voters can spare two");
    }

    #[test]
    fn during_an_upgrade_a_stop_is_reserved_through_an_upgraded_node() {
        let mut reports = Reports::new(3);
        let endpoint = |reports: &Reports| {
            let mut health = reports.health(3);
            let node = |node_id| pb::NodeInfo { node_id, endpoint: format!("n{node_id}") };
            health.topology.nodes = (1..=3).map(node).collect();
            let request = health.stop_request(&[1].into(), Duration::from_secs(1));
            request.map(|(endpoint, _)| endpoint.to_owned())
        };
        assert_eq!(endpoint(&reports), None);
        reports.node(2).metadata.as_mut().unwrap().stops = Some(Default::default());
        assert_eq!(endpoint(&reports).as_deref(), Some("n2"));
    }

    #[test]
    fn a_node_that_answers_this_command_or_a_peer_is_not_hung() {
        let mut reports = Reports::new(3);
        (1..=3).for_each(|node| reports.node(node).quorum.as_mut().unwrap().metadata = None);
        reports.cut(1, 2);
        reports.cut(1, 3);
        reports.cut(2, 3);
        assert!(!reports.health(3).is_hung(3));
        reports.0.remove(&3);
        assert!(reports.health(3).is_hung(3));
        reports.shard(1).links.iter_mut().for_each(|link| link.connected = true);
        assert!(!reports.health(3).is_hung(3));
    }

    #[test]
    fn a_node_is_hung_only_if_a_peer_reports_its_link() {
        let mut reports = Reports::new(3);
        reports.0.retain(|&node, _| node == 1);
        reports.node(1).quorum = None;
        assert!(!reports.health(3).is_hung(3));
        reports.0.clear();
        assert!(!reports.health(3).is_hung(3));
    }
}
