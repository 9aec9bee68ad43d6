//! What the nodes have reported, and how recent their reports must be.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use proto::pb;

use crate::health::MAX_PROBE_AGE;

/// A Raft group, named by any of its shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Group {
    Shard(u32),
    Metadata,
}

/// The result of asking every node for its status once.
pub struct Statuses {
    shard_count: u32,
    /// Each node's status, or why there is none.
    pub(super) by_node: BTreeMap<u64, Result<pb::GetStatusResponse, String>>,
    /// The newest history id that a node reports.
    pub(super) history: u64,
}

impl Statuses {
    /// `by_node` has each node's status, or why there is none.
    #[must_use]
    pub fn new(
        shard_count: u32,
        by_node: BTreeMap<u64, Result<pb::GetStatusResponse, String>>,
    ) -> Self {
        let history = by_node.values().flatten().map(|it| it.history).max().unwrap_or(0);
        Self { shard_count, by_node, history }
    }

    /// `None` if the node has not responded.
    #[must_use]
    pub fn process_id(&self, node: u64) -> Option<u64> {
        Some(self.by_node.get(&node)?.as_ref().ok()?.process_id)
    }

    /// The revision of the map that a node knows. `None` if it does not say.
    pub(super) fn map_revision(&self, node: u64) -> Option<u64> {
        Some(self.by_node.get(&node)?.as_ref().ok()?.metadata.as_ref()?.revision)
    }

    /// The statuses of the newest history. The voters of an earlier one say nothing about it.
    pub(super) fn current(&self) -> impl Iterator<Item = (u64, &pb::GetStatusResponse)> {
        let responses =
            self.by_node.iter().filter_map(|(&node, it)| Some((node, it.as_ref().ok()?)));
        responses.filter(|(_, status)| status.history == self.history)
    }

    /// The nodes that were asked, except for those that are only configured.
    pub(super) fn members(&self) -> impl Iterator<Item = u64> {
        let is_member = |node: &u64| self.current().all(|(_, it)| !it.non_members.contains(node));
        self.by_node.keys().copied().filter(is_member)
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = Group> {
        let has_metadata = self.current().any(|(_, status)| status.metadata.is_some());
        (0..self.shard_count).map(Group::Shard).chain(has_metadata.then_some(Group::Metadata))
    }

    /// The report of each node that has a replica of `group`.
    pub(super) fn replicas_of(&self, group: Group) -> BTreeMap<u64, &pb::GroupStatus> {
        let replicas = self.current().filter_map(|(node, status)| {
            let replica = match group {
                Group::Shard(shard) => crate::health::group_of(status, shard),
                Group::Metadata => status.quorum.as_ref()?.metadata.as_ref(),
            };
            Some((node, replica?))
        });
        replicas.collect()
    }
}

/// How recent the evidence must be, and what the metadata group has decided.
#[derive(Clone)]
pub struct Baseline {
    /// A link counts if a probe that is at most this old has been answered.
    pub max_probe_age: Duration,
    /// The nodes that are about to stop, and the ends of their leases. They do not count.
    pub reserved: BTreeMap<u64, u64>,
    /// The placements of the map, by shard. A stop must also suit the moves in them.
    pub placements: Vec<pb::Placement>,
    /// The voters towards which the metadata group changes.
    pub metadata_target: Vec<u64>,
    /// A node with an unfinished write of this age does not count.
    pub(super) write_limit: Duration,
    /// The nodes whose disks could not be probed.
    pub(super) unprobed: BTreeSet<u64>,
    /// By a group's first shard, the index that a voter must have applied.
    applied: BTreeMap<Group, u64>,
}

impl Default for Baseline {
    fn default() -> Self {
        Self {
            max_probe_age: MAX_PROBE_AGE,
            reserved: BTreeMap::new(),
            placements: Vec::new(),
            metadata_target: Vec::new(),
            write_limit: MAX_PROBE_AGE,
            unprobed: BTreeSet::new(),
            applied: BTreeMap::new(),
        }
    }
}

impl Baseline {
    /// Requires later reports to have applied all that any replica has applied in `statuses`.
    #[must_use]
    pub fn after(statuses: &Statuses) -> Self {
        let mut applied = BTreeMap::new();
        for quorum in statuses.current().filter_map(|(_, status)| status.quorum.as_ref()) {
            let shards = quorum.groups.iter().map(|it| (Group::Shard(it.first_shard), it));
            let metadata = quorum.metadata.iter().map(|it| (Group::Metadata, it));
            for (group, replica) in shards.chain(metadata) {
                let highest = applied.entry(group).or_default();
                *highest = replica.applied_index.max(*highest);
            }
        }
        Self { applied, ..Self::default() }
    }

    /// Requires the writes to have finished that the calls for `probed` started at least `age` ago.
    pub fn require_writes(&mut self, probed: &Statuses, age: Duration) {
        let silent = probed.by_node.iter().filter(|(_, status)| status.is_err());
        self.unprobed = silent.map(|(&node, _)| node).collect();
        self.write_limit = age;
    }

    /// The voter sets that the map has for `group`. Its replicas may not have reported them yet.
    pub(super) fn planned_voters(&self, group: Group) -> Vec<&Vec<u64>> {
        let mut sets = match group {
            Group::Shard(shard) => {
                let placement = self.placements.get(shard as usize);
                Vec::from_iter(placement.into_iter().flat_map(|it| [&it.voters, &it.target]))
            }
            Group::Metadata => vec![&self.metadata_target],
        };
        sets.retain(|set| !set.is_empty());
        sets
    }

    /// The revision of the map that has the running move of `group`.
    pub(super) fn move_revision(&self, group: Group) -> Option<u64> {
        let Group::Shard(shard) = group else { return None };
        let placement = self.placements.get(shard as usize)?;
        (!placement.target.is_empty()).then_some(placement.target_revision)
    }

    pub(super) fn applied_in(&self, group: Group) -> u64 {
        self.applied.get(&group).copied().unwrap_or(0)
    }
}
