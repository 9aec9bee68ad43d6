//! A stop that got a yes costs no quorum, unless another node fails after that yes.
//!
//! A node counts as stopped from its yes on, because it may stop at any moment. So every voter set
//! that it is in needs a majority without all such nodes, and without those that were down already.

use std::collections::BTreeMap;

use raft::quorum::has_majority;

use super::{Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct ReservedStops {
    /// For each node with a yes, the nodes that have been down since before it.
    granted: BTreeMap<u64, Vec<u64>>,
}

impl ReservedStops {
    fn check(&self, group: u32, voters: &[u64]) -> Result<(), String> {
        for (node, down) in self.granted.iter().filter(|(node, _)| voters.contains(node)) {
            let stays = |voter: u64| !self.granted.contains_key(&voter) && !down.contains(&voter);
            if !has_majority(voters, stays) {
                let granted = Vec::from_iter(self.granted.keys());
                return Err(format!(
                    "shard {group}: the voters {voters:?} have no majority once {granted:?} stop; \
                     {down:?} were down when node {node} got its yes"
                ));
            }
        }
        Ok(())
    }
}

impl Invariant for ReservedStops {
    fn name(&self) -> &'static str {
        "reserved_stops"
    }

    fn demands(&self) -> &'static str {
        "a stop that got a yes costs no quorum, unless another node fails afterwards"
    }

    fn subject(&self) -> Subject {
        Subject::Standing
    }

    fn unit(&self) -> &'static str {
        Observation::STOPS
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        match *observation {
            Observation::StopGranted { node, down } => {
                self.granted.insert(node, down.to_vec());
            }
            Observation::StopEnded { node } => {
                self.granted.remove(&node);
            }
            Observation::Voters { group, voters, down } => {
                for earlier in self.granted.values_mut() {
                    earlier.retain(|node| down.contains(node));
                }
                return self.check(group, voters);
            }
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_failure_excuses_a_lost_majority() {
        let mut stops = ReservedStops::default();
        let mut holds = |observation| stops.observe(&observation).is_ok();
        let voters = |voters, down| Observation::Voters { group: 0, voters, down };
        assert!(holds(Observation::StopGranted { node: 1, down: &[5] }));
        assert!(holds(Observation::StopGranted { node: 4, down: &[5] }));
        assert!(holds(voters(&[1, 2, 3], &[2, 5])));
        assert!(!holds(voters(&[1, 2, 4], &[5])) && !holds(voters(&[1, 2, 5], &[5])));
        assert!(holds(Observation::StopEnded { node: 4 }));
        assert!(holds(voters(&[1, 2, 4], &[])) && holds(voters(&[1, 2, 5], &[5])));
    }
}
