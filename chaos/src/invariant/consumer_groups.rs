//! A group's offset never passes an undelivered change and never loses an acknowledged commit. A
//! fenced consumer cannot commit, and all replicas end with the same groups.

use std::collections::BTreeMap;

use actors::feed::Group;
use actors::ids::ShardId;

use super::{Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct ConsumerGroups {
    /// The final groups of the first replica checked.
    groups: BTreeMap<ShardId, Vec<Group>>,
}

impl Invariant for ConsumerGroups {
    fn name(&self) -> &'static str {
        "consumer_groups"
    }

    fn demands(&self) -> &'static str {
        "a consumer group receives every retained change in order and keeps its offset"
    }

    fn subject(&self) -> Subject {
        Subject::Watched
    }

    fn unit(&self) -> &'static str {
        Observation::LEASES
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        match *observation {
            Observation::Leased { shard, state: (_, offset), delivered, .. }
                if offset > delivered =>
            {
                Err(format!("shard {shard}: the group skipped from {delivered} to {offset}"))
            }
            Observation::Leased { shard, state, floor, .. }
                if state.0 < floor.0 || state.1 < floor.1 =>
            {
                Err(format!("shard {shard}: epoch and offset {state:?} follow {floor:?}"))
            }
            Observation::FeedEnd { node, shard, info, .. } => {
                let groups = &info.groups;
                let first = self.groups.entry(shard).or_insert_with(|| groups.clone());
                if first == groups {
                    return Ok(());
                }
                Err(format!("shard {shard}: node {node} has {groups:?}, and another {first:?}"))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_neither_skips_nor_goes_back() {
        let passes = |state| {
            let leased = Observation::Leased {
                shard: ShardId::new(0),
                state,
                floor: (2, 10),
                delivered: 15,
            };
            ConsumerGroups::default().observe(&leased).is_ok()
        };
        assert_eq!([(2, 10), (3, 15)].map(passes), [true; 2]);
        assert_eq!([(1, 10), (3, 9), (2, 16)].map(passes), [false; 3]);
    }
}
