//! An entry is applied only after a majority has appended it.
//!
//! While the membership changes, this requires a majority of the smallest one seen.

use std::collections::BTreeMap;

use actors::ids::ShardId;

use super::{Event, Invariant, Subject};

#[derive(Default)]
pub(super) struct Quorum {
    shards: BTreeMap<ShardId, Shard>,
}

#[derive(Default)]
struct Shard {
    /// The fewest voters in any membership; 0 until one is known.
    voters: usize,
    /// Highest log index that each node has ever had.
    reached: BTreeMap<u64, u64>,
}

impl Invariant for Quorum {
    fn name(&self) -> &'static str {
        "quorum"
    }

    fn demands(&self) -> &'static str {
        "an entry is applied only after a majority has appended it"
    }

    fn subject(&self) -> Subject {
        Subject::Standing
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        match event {
            Event::Stands(status) => {
                let shard = self.shards.entry(status.shard).or_default();
                let known = [shard.voters, status.voters].into_iter().filter(|&voters| voters > 0);
                shard.voters = known.min().unwrap_or(0);
                let reached = shard.reached.entry(status.node).or_default();
                *reached = (*reached).max(status.last);
            }
            Event::Applied { node, shard, index, .. } => {
                let Shard { voters, reached } = self.shards.entry(*shard).or_default();
                let have = reached.values().filter(|last| *last >= index).count();
                if have * 2 <= *voters {
                    return Err(format!(
                        "shard {shard}: node {node} applied entry {index}, which only {have} of \
                         {voters} nodes had appended"
                    ));
                }
            }
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::ReplicaStatus;
    use super::*;

    #[test]
    fn two_of_three_are_enough_and_one_is_not() {
        let mut quorum = Quorum::default();
        let reaches = |quorum: &mut Quorum, node, last| {
            let status = ReplicaStatus { node, last, voters: 3, ..ReplicaStatus::default() };
            quorum.look(&Event::Stands(&status)).unwrap();
        };
        let apply = |quorum: &mut Quorum, index| {
            let shard = ShardId::default();
            let payload = &[][..];
            quorum.look(&Event::Applied { node: 1, life: 1, shard, index, payload })
        };
        reaches(&mut quorum, 1, 8);
        reaches(&mut quorum, 2, 7);
        reaches(&mut quorum, 3, 2);
        apply(&mut quorum, 7).unwrap();
        apply(&mut quorum, 8).unwrap_err();
        // Later data loss does not undo the node's acknowledgement.
        reaches(&mut quorum, 2, 0);
        apply(&mut quorum, 7).unwrap();
    }
}
