//! Finds the zones that Raft groups cannot do without, and what a change of the members would cost.
//!
//! A group depends on a zone if it has several voters there, and the others are no majority. With
//! voters in the zones a, a and b, it depends on a. With voters in a and b, it depends on neither:
//! it needs each of its nodes, wherever they are, which is a matter of the replication factor.

use std::collections::{BTreeMap, BTreeSet};

use proto::pb::{ClusterMap, ZoneDependency};

use super::map;
use crate::health::describe_zone_dependency;

/// The voters of all groups.
pub(crate) struct Voters<'a> {
    map: &'a ClusterMap,
    /// By shard.
    shards: Vec<&'a [u64]>,
    metadata: Vec<u64>,
}

impl<'a> Voters<'a> {
    pub(crate) fn current(map: &'a ClusterMap, metadata: &[u64]) -> Self {
        let shards = map.placements.iter().map(|it| it.voters.as_slice()).collect();
        Self { map, shards, metadata: metadata.to_vec() }
    }

    /// The voters once all moves have finished. `targets` belongs to `map`.
    pub(crate) fn planned(map: &'a ClusterMap, targets: &'a [Vec<u64>], metadata: &[u64]) -> Self {
        let shards = targets.iter().map(Vec::as_slice).collect();
        Self { map, shards, metadata: map::metadata_voters(map, metadata.to_vec()) }
    }

    /// Empty if all members are in one zone, because such a cluster is not meant to survive it.
    pub(crate) fn zone_dependencies(&self) -> Vec<ZoneDependency> {
        let zones = BTreeSet::from_iter(map::present(self.map).map(|member| member.zone.as_str()));
        if zones.len() < 2 {
            return Vec::new();
        }
        self.needed_zones()
    }

    fn needed_zones(&self) -> Vec<ZoneDependency> {
        let mut by_zone: BTreeMap<&str, ZoneDependency> = BTreeMap::new();
        for (shard, voters) in (0..).zip(&self.shards) {
            for zone in self.zones_needed_by(voters) {
                by_zone.entry(zone).or_default().shards.push(shard);
            }
        }
        for zone in self.zones_needed_by(&self.metadata) {
            by_zone.entry(zone).or_default().metadata_group = true;
        }
        let named = |(zone, groups): (&str, ZoneDependency)| ZoneDependency {
            zone: zone.to_owned(),
            ..groups
        };
        by_zone.into_iter().map(named).collect()
    }

    fn zones_needed_by(&self, voters: &[u64]) -> Vec<&'a str> {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for member in voters.iter().filter_map(|&id| map::member(self.map, id)) {
            // A member without a zone counts as a zone of its own.
            if !member.zone.is_empty() {
                *counts.entry(member.zone.as_str()).or_default() += 1;
            }
        }
        counts.retain(|_, inside| {
            let has_majority_outside = voters.len() - *inside > voters.len() / 2;
            *inside > 1 && !has_majority_outside
        });
        counts.into_keys().collect()
    }

    fn fewest_replicas(&self) -> usize {
        self.shards.iter().map(|voters| voters.len()).min().unwrap_or(0)
    }

    /// One sentence for each redundancy that these voters have, and those `after` a change lack.
    pub(crate) fn losses(&self, after: &Voters<'_>) -> Vec<String> {
        let mut losses = Vec::new();
        let had = self.fewest_replicas();
        let left = after.fewest_replicas();
        if left < had {
            let effect = match left {
                0 | 1 => "the loss of one disk loses bookings".to_owned(),
                2 => "the loss of one node stops sales".to_owned(),
                _ => format!("the loss of {} nodes stops sales", left.div_ceil(2)),
            };
            losses.push(format!("shards keep {left} of their {had} replicas, and {effect}"));
        }
        let known = self.needed_zones();
        let new = after.needed_zones().into_iter().filter(|it| !known.contains(it));
        losses.extend(new.map(|it| describe_zone_dependency(&it)));
        losses.into_iter().map(|loss| format!("after this change, {loss}")).collect()
    }
}

#[cfg(test)]
mod tests {
    use proto::pb::{Member, MemberState};

    use super::*;
    use crate::placement::map::tests::active;
    use crate::placement::map::{ShardCounts, initial};

    /// Two shards in one group, on a node for each letter. A dash stands for no zone.
    fn cluster(zones: &str, factor: u32) -> ClusterMap {
        let member = |(id, zone): (u64, char)| Member {
            zone: zone.to_string().replace('-', ""),
            ..active(id)
        };
        let members = (1..).zip(zones.chars()).map(member).collect();
        initial(members, ShardCounts { shards: 2, groups: 1 }, factor)
    }

    fn dependencies(zones: &str, factor: u32) -> Vec<String> {
        let map = cluster(zones, factor);
        let metadata = map::metadata_voters(&map, Vec::new());
        let found = Voters::current(&map, &metadata).zone_dependencies();
        found.iter().map(describe_zone_dependency).collect()
    }

    fn losses(zones: &str, change: impl FnOnce(&mut ClusterMap)) -> Vec<String> {
        let before = cluster(zones, 3);
        let mut after = before.clone();
        change(&mut after);
        let metadata = map::metadata_voters(&before, Vec::new());
        let targets = [&before, &after].map(map::targets);
        let planned = Voters::planned(&before, &targets[0], &metadata);
        planned.losses(&Voters::planned(&after, &targets[1], &metadata))
    }

    #[test]
    fn a_group_depends_on_a_zone_with_half_of_its_voters() {
        for zones in ["abc", "aabc", "aabbc", "---", "a--", "aaa"] {
            assert!(dependencies(zones, 3).is_empty(), "{zones}");
        }
        assert!(dependencies("ab", 2).is_empty());
        let both = r#"the loss of zone "a" stops shards 0-1 and the metadata group"#;
        assert_eq!([dependencies("aab", 3), dependencies("aa-", 3)], [[both], [both]]);
        assert_eq!(dependencies("aaabc", 3), [r#"the loss of zone "a" stops the metadata group"#]);
        assert_eq!(dependencies("aabc", 4), [r#"the loss of zone "a" stops shards 0-1"#]);
    }

    #[test]
    fn a_change_is_told_only_what_it_removes() {
        let leaves =
            |at: usize| move |map: &mut ClusterMap| map.members[at].set_state(MemberState::Leaving);
        assert!(losses("aabc", leaves(0)).is_empty());
        assert!(losses("aab", |map| map.members[0].weight = 2).is_empty());
        let zone =
            r#"after this change, the loss of zone "a" stops shards 0-1 and the metadata group"#;
        assert_eq!(losses("aabc", leaves(3)), [zone]);
        assert_eq!(losses("abc", |map| map.members[1].zone = "a".into()), [zone]);
        let replicas = "after this change, shards keep 2 of their 3 replicas, and the loss of one \
                        node stops sales";
        assert_eq!(losses("abc", |map| map.replication_factor = 2), [replicas]);
    }
}
