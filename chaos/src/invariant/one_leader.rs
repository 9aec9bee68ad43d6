//! Election safety and leader completeness: a restarted node never resumes leadership in the same
//! term, and the latest leader has every applied entry. The simulator also reports a deposed leader
//! that still holds its lease under this name.
//!
//! openraft identifies a leadership by (term, node). A term may therefore have successive leaders,
//! each elected by a majority; the higher node id is the later one.

use std::collections::{BTreeMap, BTreeSet};

use actors::ids::ShardId;

use super::{Event, Invariant, ReplicaStatus, Subject};

#[derive(Default)]
pub(super) struct OneLeader {
    shards: BTreeMap<ShardId, Shard>,
}

#[derive(Default)]
struct Shard {
    /// The process incarnation that led, by term and node.
    led: BTreeMap<(u64, u64), u64>,
    /// Highest term reported by any replica.
    term: u64,
    /// Leaders reported for that term.
    leaders: BTreeSet<u64>,
    /// The newest entry that any replica has applied.
    applied: u64,
}

impl Invariant for OneLeader {
    fn name(&self) -> &'static str {
        "one_leader"
    }

    fn demands(&self) -> &'static str {
        "every leader was elected, and the latest has every applied entry"
    }

    fn subject(&self) -> Subject {
        Subject::Standing
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        match event {
            Event::Applied { shard, index, .. } => {
                let applied = &mut self.shards.entry(*shard).or_default().applied;
                *applied = (*applied).max(*index);
                Ok(())
            }
            Event::Stands(status) => {
                let shard = self.shards.entry(status.shard).or_default();
                shard.look(status).map_err(|what| format!("shard {}: {what}", status.shard))
            }
            _ => Ok(()),
        }
    }
}

impl Shard {
    fn look(&mut self, status: &ReplicaStatus) -> Result<(), String> {
        let ReplicaStatus { node, life, term, leader, leads, last, .. } = *status;
        if term > self.term {
            self.term = term;
            self.leaders.clear();
        }
        if term == self.term {
            self.leaders.extend(leader);
        }
        if !leads {
            return Ok(());
        }
        let first = *self.led.entry((term, node)).or_insert(life);
        if first != life {
            return Err(format!("node {node} resumed leadership in term {term} after a restart"));
        }
        // A leader that does not yet know it was deposed may lack later entries.
        let is_newest = term == self.term && self.leaders.iter().all(|leader| *leader == node);
        if is_newest && last < self.applied {
            let applied = self.applied;
            return Err(format!(
                "node {node} leads in term {term} with a log up to {last}, but entry {applied} \
                 was applied"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn leads(node: u64, life: u64, term: u64, last: u64) -> ReplicaStatus {
        ReplicaStatus {
            node,
            life,
            term,
            leader: Some(node),
            leads: true,
            last,
            ..ReplicaStatus::default()
        }
    }

    fn apply(one: &mut OneLeader, index: u64) {
        let shard = ShardId::default();
        let payload = &[][..];
        one.look(&Event::Applied { node: 1, life: 1, shard, index, payload }).unwrap();
    }

    #[test]
    fn leadership_does_not_survive_a_restart() {
        let mut one = OneLeader::default();
        one.look(&Event::Stands(&leads(1, 1, 5, 0))).unwrap();
        one.look(&Event::Stands(&leads(1, 1, 5, 0))).unwrap();
        // A different node or term is a different leadership.
        one.look(&Event::Stands(&leads(2, 2, 5, 0))).unwrap();
        one.look(&Event::Stands(&leads(1, 3, 6, 0))).unwrap();
        one.look(&Event::Stands(&leads(1, 3, 5, 0))).unwrap_err();
    }

    #[test]
    fn only_deposed_leaders_may_lack_applied_entries() {
        let mut one = OneLeader::default();
        one.look(&Event::Stands(&leads(1, 1, 5, 7))).unwrap();
        apply(&mut one, 7);
        one.look(&Event::Stands(&leads(1, 1, 5, 7))).unwrap();
        one.look(&Event::Stands(&leads(2, 2, 6, 9))).unwrap();
        apply(&mut one, 9);
        one.look(&Event::Stands(&leads(1, 1, 5, 7))).unwrap();
        one.look(&Event::Stands(&leads(3, 3, 7, 8))).unwrap_err();
    }
}
