//! Finds the shards that sell nothing after a restore or unsafe recovery.

use super::Health;
use super::finding::{Finding, Kind};

impl Health {
    /// The shards whose most advanced replica is closed. Another may lag behind a reopening.
    pub(crate) fn closed_shards(&self) -> Vec<u64> {
        let is_closed = |shard: &u32| {
            let replicas = self.statuses.keys().filter_map(|&node| self.replica(node, *shard));
            replicas.max_by_key(|it| (it.applied_index, it.closed)).is_some_and(|it| it.closed)
        };
        self.topology.shards.iter().map(|it| it.shard).filter(is_closed).map(u64::from).collect()
    }

    /// The finding of a closed cluster.
    pub(crate) fn closure(&self) -> Option<Finding> {
        let shards = self.closed_shards();
        if shards.is_empty() {
            return None;
        }
        let problem = "the cluster is closed after a restore or unsafe recovery, and sells nothing";
        let hint = "bring lost bookings back with `seatgrid booking load`, then run `seatgrid \
                    cluster reopen`";
        Some(Finding { shards, ..Finding::new(Kind::ClusterClosed, problem.to_owned(), hint) })
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixture::{LIMITS, health};
    use super::*;

    #[test]
    fn a_closed_cluster_is_named_unless_only_a_lagging_replica_is_closed() {
        let findings = health(|nodes| nodes[0].replicas[0].closed = true).findings(LIMITS);
        assert_eq!(findings[0].kind, Kind::ClusterClosed);
        assert!(findings[0].hint.contains("`seatgrid cluster reopen`"));
        let lagging = health(|nodes| {
            nodes[2].replicas[0].closed = true;
            nodes[2].replicas[0].applied_index -= 1;
        });
        assert_eq!(lagging.closure(), None);
    }
}
