//! Finds the zones that Raft groups cannot do without, and what a change of the members would cost.
//!
//! A group depends on a zone if it has several voters there, and the others are no majority. With
//! voters in the zones a, a and b, it depends on a. With voters in a and b, it depends on neither:
//! it needs each of its nodes, wherever they are, which is a matter of the replication factor.

use std::collections::{BTreeMap, BTreeSet};

use proto::pb::{ClusterMap, ZoneDependency};
use raft::quorum::{assume_linked, keeps_quorum};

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
        counts.retain(|&zone, inside| {
            let is_outside = |id| map::member(self.map, id).is_none_or(|it| it.zone != zone);
            *inside > 1 && !keeps_quorum(&[voters], is_outside, assume_linked)
        });
        counts.into_keys().collect()
    }

    /// The zone that has every replica of every shard, if there is one.
    fn only_zone(&self) -> Option<&'a str> {
        let voters = self.shards.iter().copied().flatten();
        let mut members = voters.filter_map(|&id| map::member(self.map, id));
        let zone = members.next()?.zone.as_str();
        let has_all = !zone.is_empty() && members.all(|member| member.zone == zone);
        has_all.then_some(zone)
    }

    /// Whether the loss of one zone, or of one member without a zone, leaves a shard's replica.
    fn spans_zones(&self) -> bool {
        let nodes = BTreeSet::from_iter(self.shards.iter().copied().flatten());
        nodes.len() > 1 && self.only_zone().is_none()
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
        let only_zone = after.only_zone();
        if let Some(zone) = only_zone
            && self.spans_zones()
        {
            losses.push(format!("all replicas are in zone {zone:?}, and its loss loses bookings"));
        }
        let known = self.needed_zones();
        for dependency in after.needed_zones() {
            // Either the sentence above says more, or the cluster already was in one zone.
            let is_only_zone = only_zone == Some(dependency.zone.as_str());
            let is_known = known.iter().any(|known| includes(known, &dependency));
            if !is_only_zone && !is_known {
                losses.push(describe_zone_dependency(&dependency));
            }
        }
        losses.into_iter().map(|loss| format!("after this change, {loss}")).collect()
    }
}

/// Whether `outer` is about the same zone as `inner`, and names all of its groups.
fn includes(outer: &ZoneDependency, inner: &ZoneDependency) -> bool {
    let has_shards = inner.shards.iter().all(|shard| outer.shards.contains(shard));
    let has_metadata_group = outer.metadata_group || !inner.metadata_group;
    outer.zone == inner.zone && has_shards && has_metadata_group
}

#[cfg(test)]
mod tests {
    use proto::pb::{Member, MemberState};

    use super::*;
    use crate::placement::map::tests::active;
    use crate::placement::map::{ShardCounts, initial};
    use crate::placement::members;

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

    #[test]
    fn the_loss_of_the_second_zone_is_told() {
        let all = r#"after this change, all replicas are in zone "a", and its loss loses bookings"#;
        for zones in ["aab", "aa-"] {
            assert_eq!(losses(zones, |map| map.members[2].zone = "a".into()), [all], "{zones}");
        }
        for state in [MemberState::Leaving, MemberState::Draining] {
            assert_eq!(losses("aaab", |map| map.members[3].set_state(state)), [all], "{state:?}");
        }
        assert!(losses("aaaa", |map| map.members[3].set_state(MemberState::Leaving)).is_empty());
        assert!(losses("-", |map| map.members[0].zone = "a".into()).is_empty());
    }

    #[test]
    fn a_new_member_is_told_only_a_new_dependency() {
        let adding = |zones: &str, zone: &str| {
            losses(zones, |map| {
                let new = Member { node_id: 9, zone: zone.into(), ..Member::default() };
                members::add(map, &new).unwrap();
                members::assume_joined(map);
            })
        };
        let metadata = r#"after this change, the loss of zone "a" stops the metadata group"#;
        assert_eq!(adding("aabc", "a"), [metadata]);
        for (zones, zone) in [("abc", "a"), ("aabc", "b"), ("aaab", "c"), ("aaa", "b"), ("a", "a")]
        {
            assert!(adding(zones, zone).is_empty(), "{zones} and {zone}");
        }
    }
}
