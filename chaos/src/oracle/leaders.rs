//! Leader history of each shard, as reported by the nodes.

use std::collections::BTreeMap;

use crate::report::LeaderChange;

/// Maximum changes recorded; later ones are dropped.
const MAX_CHANGES: usize = 20_000;

/// The leaders of all shards.
#[derive(Debug, Default)]
pub(super) struct Leaders {
    now: BTreeMap<u32, u64>,
    changes: Vec<LeaderChange>,
}

impl Leaders {
    /// Records that a node gained or lost leadership. If two claim it, the later claim wins.
    pub(super) fn believes(&mut self, at_ms: u64, shard: u32, node: u64, leads: bool) {
        let known = self.now.get(&shard).copied();
        let led = match (leads, known == Some(node)) {
            (true, false) => Some(node),
            (false, true) => None,
            _ => return,
        };
        match led {
            Some(node) => self.now.insert(shard, node),
            None => self.now.remove(&shard),
        };
        if self.changes.len() < MAX_CHANGES {
            self.changes.push(LeaderChange { at_ms, shard, node: led });
        }
    }

    /// Records that a node's process exited.
    pub(super) fn gone(&mut self, at_ms: u64, node: u64) {
        let led: Vec<u32> = self
            .now
            .iter()
            .filter(|(_, leader)| **leader == node)
            .map(|(shard, _)| *shard)
            .collect();
        led.into_iter().for_each(|shard| self.believes(at_ms, shard, node, false));
    }

    /// All changes in time order.
    pub(super) fn changes(&self) -> &[LeaderChange] {
        &self.changes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deposed_leader_takes_nothing_from_its_successor() {
        let mut leaders = Leaders::default();
        leaders.believes(1, 0, 1, true);
        leaders.believes(2, 0, 2, true);
        leaders.believes(3, 0, 1, false);
        leaders.gone(4, 1);
        leaders.gone(5, 2);
        let led = |at_ms, node| LeaderChange { at_ms, shard: 0, node };
        assert_eq!(leaders.changes(), [led(1, Some(1)), led(2, Some(2)), led(5, None)]);
    }
}
