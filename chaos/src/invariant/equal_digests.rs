//! Replicas that applied the same log have identical state, which also equals that of a replay
//! without snapshots, restarts or faults.

use std::collections::BTreeMap;

use actors::audit::Audit;
use actors::ids::ShardId;

use super::{Event, Invariant, Subject};

/// Audit results kept per shard.
const MARKS_KEPT: usize = 64;

#[derive(Default)]
pub(super) struct EqualDigests {
    marks: BTreeMap<ShardId, BTreeMap<u64, (u64, Audit)>>,
}

impl Invariant for EqualDigests {
    fn name(&self) -> &'static str {
        "equal_digests"
    }

    fn demands(&self) -> &'static str {
        "replicas have the same state at the same log index"
    }

    fn subject(&self) -> Subject {
        Subject::Audit
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        match event {
            Event::Audited { node, shard, audit } => {
                let marks = self.marks.entry(*shard).or_default();
                if marks.len() > MARKS_KEPT {
                    marks.pop_first();
                }
                let (first, seen) =
                    marks.entry(audit.index).or_insert_with(|| (*node, (*audit).clone()));
                if (seen.digest, seen.trips, seen.tally) != (audit.digest, audit.trips, audit.tally)
                {
                    return Err(format!(
                        "shard {shard} at {}: nodes {first} and {node} differ: {seen:?}, {audit:?}",
                        audit.index
                    ));
                }
            }
            Event::AtRest { node, trip, map, replayed } if map.digest() != replayed.digest() => {
                let here = map.position();
                let there = replayed.position();
                return Err(format!(
                    "node {node}, trip {}: state at {here} differs from the replay at {there}",
                    trip.as_str()
                ));
            }
            _ => {}
        }
        Ok(())
    }
}
