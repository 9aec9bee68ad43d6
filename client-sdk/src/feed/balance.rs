//! Shares a group's shards evenly between its members, without a coordinator.
//!
//! The members are the consumers that have a lease. A consumer without one makes itself known by
//! leasing the join group on shard 0, which is deleted once that consumer has a shard. Each member
//! derives the same quotas from this list. Leases keep shards exclusive while views differ.

use std::collections::BTreeSet;

use proto::ids::ShardId;
use proto::pb;
use xxhash_rust::xxh3::xxh3_64;

/// The name of the join group. It is hashed because `group` can have the maximum length.
pub(super) fn join_group(group: &str) -> String {
    format!("_join.{:016x}", xxh3_64(group.as_bytes()))
}

/// What one member should do next.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct BalanceStep {
    pub(super) claim: Vec<ShardId>,
    pub(super) release: Vec<ShardId>,
    /// Lease the join group.
    pub(super) join: bool,
    /// Delete the join group.
    pub(super) end_join: bool,
}

/// Plans for the consumer `me`, which is serving the shards in `owned`.
pub(super) fn plan(
    feeds: &[pb::ShardFeed],
    group: &str,
    me: &str,
    owned: &[ShardId],
    now_ms: u64,
) -> BalanceStep {
    let is_other = |state: &&pb::GroupState| state.lease_until_ms > now_ms && state.consumer != me;
    let mut members = BTreeSet::from([me]);
    let mut free = Vec::new();
    for feed in feeds.iter().filter(|feed| !owned.contains(&ShardId::new(feed.shard))) {
        match find(feed, group).filter(is_other) {
            Some(state) => {
                members.insert(&state.consumer);
            }
            None => free.push(ShardId::new(feed.shard)),
        }
    }
    let joining = feeds.first().and_then(|feed| find(feed, &join_group(group)));
    let other_joining = joining.filter(is_other);
    members.extend(other_joining.map(|state| state.consumer.as_str()));

    let rank = members.iter().take_while(|&&member| member != me).count();
    let quota =
        (feeds.len() / members.len() + usize::from(rank < feeds.len() % members.len())).max(1);
    free.truncate(quota.saturating_sub(owned.len()));
    let wants_to_join = owned.is_empty() && members.len() <= feeds.len();
    BalanceStep {
        join: wants_to_join && free.is_empty() && other_joining.is_none(),
        end_join: !wants_to_join && joining.is_some() && other_joining.is_none(),
        claim: free,
        release: owned.iter().skip(quota).copied().collect(),
    }
}

fn find<'a>(feed: &'a pb::ShardFeed, group: &str) -> Option<&'a pb::GroupState> {
    feed.groups.iter().find(|state| state.name == group)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `owners` has one letter per shard, or `-` for an expired lease.
    fn planned(owners: &str, joining: Option<char>, me: char) -> BalanceStep {
        let lease = |name: String, owner: char| pb::GroupState {
            name,
            consumer: owner.into(),
            lease_until_ms: if owner == '-' { 5 } else { 6 },
            ..Default::default()
        };
        let mut feeds = Vec::new();
        let mut owned = Vec::new();
        for (shard, owner) in (0..).zip(owners.chars()) {
            feeds.push(pb::ShardFeed {
                shard,
                groups: vec![lease("g".into(), owner)],
                ..Default::default()
            });
            owned.extend((owner == me).then_some(ShardId::new(shard)));
        }
        feeds[0].groups.extend(joining.map(|owner| lease(join_group("g"), owner)));
        plan(&feeds, "g", &me.to_string(), &owned, 5)
    }

    #[test]
    fn a_new_member_gets_its_share() {
        let share = [3, 4].map(ShardId::new);
        assert!(planned("aaaaa", None, 'b').join);
        assert_eq!(planned("aaaaa", Some('b'), 'a').release, share);
        assert_eq!(planned("aaa--", Some('b'), 'a'), BalanceStep::default());
        assert_eq!(planned("aaa--", Some('b'), 'b').claim, share);
        assert_eq!(
            planned("aaabb", Some('b'), 'b'),
            BalanceStep { end_join: true, ..BalanceStep::default() }
        );
    }

    #[test]
    fn a_surplus_member_waits_for_a_lease_to_expire() {
        assert_eq!(planned("bc", None, 'a'), BalanceStep::default());
        assert_eq!(planned("b-", None, 'a').claim, [ShardId::new(1)]);
    }

    #[test]
    fn a_member_that_crashed_while_joining_is_forgotten() {
        let claim = vec![ShardId::new(1)];
        assert_eq!(
            planned("a-", Some('-'), 'a'),
            BalanceStep { claim, end_join: true, ..BalanceStep::default() }
        );
    }
}
