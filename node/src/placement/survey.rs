//! What the nodes report about their replicas and their load.

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::pb::{ClusterMap, MembershipEntry};

use super::map;

/// One node's load report.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Report {
    #[prost(uint64, tag = "1")]
    pub(crate) node: u64,
    /// The node has started every replica that this revision of the map assigns to it.
    #[prost(uint64, tag = "2")]
    pub(crate) revision: u64,
    /// The node is shutting down.
    #[prost(bool, tag = "3")]
    pub(crate) stopping: bool,
    /// The shards of which it runs a replica, ascending.
    #[prost(uint32, repeated, tag = "4")]
    pub(crate) hosted: Vec<u32>,
    /// Those of them that cannot vote yet, or are stalled or damaged.
    #[prost(uint32, repeated, tag = "5")]
    pub(crate) recovering: Vec<u32>,
    #[prost(message, repeated, tag = "6")]
    pub(crate) led: Vec<LedShard>,
    /// Totals over all local replicas.
    #[prost(uint64, tag = "7")]
    pub(crate) trips: u64,
    #[prost(uint64, tag = "8")]
    pub(crate) live_holds: u64,
    /// The peer address that the node advertises.
    #[prost(string, tag = "9")]
    pub(crate) peer: String,
    /// Free disk space is below the reserve.
    #[prost(bool, tag = "15")]
    pub(crate) disk_full: bool,
    /// The shards whose log on this node continues where an archiver has stopped, ascending.
    #[prost(uint32, repeated, tag = "16")]
    pub(crate) unarchived: Vec<u32>,
    /// From the node that runs the rebalancer: by group, the wait for a return to the leader zone.
    #[prost(btree_map = "uint32, uint64", tag = "20")]
    pub(crate) zone_delays_ms: BTreeMap<u32, u64>,
    /// As in the node's status.
    #[prost(uint64, tag = "21")]
    pub(crate) process_id: u64,
}

/// A leader's view of its shard.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct LedShard {
    #[prost(uint32, tag = "1")]
    pub(crate) shard: u32,
    #[prost(uint64, tag = "2")]
    pub(crate) term: u64,
    /// Ascending. Empty while the membership is joint or not committed, or the leader has no lease.
    #[prost(uint64, repeated, tag = "3")]
    pub(crate) voters: Vec<u64>,
    /// The membership is joint or has learners.
    #[prost(bool, tag = "4")]
    pub(crate) transitional: bool,
    #[prost(message, required, tag = "5")]
    pub(crate) entry: MembershipEntry,
    /// The latest step of the running move.
    #[prost(string, tag = "6")]
    pub(crate) step: String,
    /// The shard is not the first of its group.
    #[prost(bool, tag = "7")]
    pub(crate) shares_log: bool,
    /// An archiver needs entries from before the group's split, which only its present nodes have.
    #[prost(bool, tag = "8")]
    pub(crate) awaits_archiver: bool,
}

impl LedShard {
    /// Whether the committed membership consists of exactly these voters.
    pub(crate) fn has_settled_on(&self, voters: &[u64]) -> bool {
        !self.transitional && self.voters == voters
    }
}

/// The latest reports of the nodes that are up.
#[derive(Clone, Debug, Default)]
pub(crate) struct Survey {
    pub(crate) reports: BTreeMap<u64, Arc<Report>>,
}

impl Survey {
    pub(crate) fn is_up(&self, node: u64) -> bool {
        self.reports.get(&node).is_some_and(|report| !report.stopping)
    }

    /// The address from which `node` reports, if it is another one than `peer`.
    pub(crate) fn runs_elsewhere(&self, node: u64, peer: &str) -> Option<&str> {
        self.reports.get(&node).map(|report| &*report.peer).filter(|&running| running != peer)
    }

    /// Those of `nodes` that are not up.
    pub(crate) fn down(&self, nodes: &[u64]) -> Vec<u64> {
        nodes.iter().copied().filter(|&node| !self.is_up(node)).collect()
    }

    /// Whether `node` is up and its replica of `shard` takes part in elections.
    pub(crate) fn votes(&self, node: u64, shard: u32) -> bool {
        self.reports.get(&node).is_some_and(|report| {
            !report.stopping
                && report.hosted.binary_search(&shard).is_ok()
                && report.recovering.binary_search(&shard).is_err()
        })
    }

    /// The shards that have moved away from `node` without entries that an archiver needs.
    pub(crate) fn awaiting_archiver(&self, map: &ClusterMap, node: u64) -> Vec<u32> {
        let of = |id: u64| self.reports.get(&id).map_or(&[][..], |report| &report.unarchived);
        let voters_lack = |shard: &u32| {
            let voters = map.placements.get(*shard as usize).map(|it| &it.voters);
            voters.into_iter().flatten().all(|&id| of(id).binary_search(shard).is_err())
        };
        of(node).iter().copied().filter(voters_lack).collect()
    }

    /// The leader of each shard. Reports differ in age, so the newest claim wins.
    pub(crate) fn leaders(&self) -> BTreeMap<u32, (&Report, &LedShard)> {
        let reports = self.reports.values();
        let mut claims: Vec<_> =
            reports.flat_map(|report| report.led.iter().map(move |led| (&**report, led))).collect();
        claims.sort_by_key(|(_, led)| (led.entry.recovery_epoch, led.term));
        claims.into_iter().map(|claim| (claim.1.shard, claim)).collect()
    }

    /// How long a group still waits to return to the leader zone.
    pub(crate) fn zone_delay_ms(&self, group: u32) -> u64 {
        let delays = self.reports.values().filter_map(|report| report.zone_delays_ms.get(&group));
        delays.copied().max().unwrap_or(0)
    }

    /// The shards with fewer working voters than they should have.
    pub(crate) fn under_replicated(&self, map: &ClusterMap) -> Vec<u32> {
        let wanted = map::wanted_voters(map);
        let short = map.placements.iter().filter(|placement| {
            placement.voters.iter().filter(|&&id| self.votes(id, placement.shard)).count() < wanted
        });
        short.map(|placement| placement.shard).collect()
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// The reports of the nodes in `up` if they match the map. The first voter that is up leads.
    pub(crate) fn survey(map: &ClusterMap, up: &[u64]) -> Survey {
        let report = |&node: &u64| {
            let hosted = map.placements.iter().filter(|shard| map::is_assigned(shard, node));
            let led = hosted.clone().filter(|shard| {
                shard.voters.iter().find(|voter| up.contains(voter)) == Some(&node)
            });
            let led = led.map(|placement| LedShard {
                shard: placement.shard,
                term: 1,
                voters: placement.voters.clone(),
                ..LedShard::default()
            });
            let report = Report {
                node,
                revision: map.revision,
                peer: map::tests::active(node).peer,
                hosted: hosted.map(|placement| placement.shard).collect(),
                led: led.collect(),
                ..Report::default()
            };
            (node, Arc::new(report))
        };
        Survey { reports: up.iter().map(report).collect() }
    }
}
