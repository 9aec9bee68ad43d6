//! State machine safety: all replicas apply the same entry at an index, and each process applies
//! entries in increasing order.

use std::collections::BTreeMap;

use actors::ids::ShardId;
use xxhash_rust::xxh3::xxh3_64;

use super::{Event, Invariant, Subject};

#[derive(Default)]
pub(super) struct LogAgreement {
    entries: BTreeMap<(ShardId, u64), (u64, u64)>,
    /// Last applied index by process incarnation and shard.
    newest: BTreeMap<(u64, ShardId), u64>,
}

impl Invariant for LogAgreement {
    fn name(&self) -> &'static str {
        "log_agreement"
    }

    fn demands(&self) -> &'static str {
        "all replicas apply the same entry at an index, and none twice"
    }

    fn subject(&self) -> Subject {
        Subject::Entry
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Applied { node, life, shard, index, payload } = event else { return Ok(()) };
        let digest = xxh3_64(payload);
        let (first, seen) = self.entries.entry((*shard, *index)).or_insert((*node, digest));
        if *seen != digest {
            return Err(format!(
                "shard {shard}: nodes {first} and {node} apply different entries at {index}"
            ));
        }
        let newest = self.newest.entry((*life, *shard)).or_default();
        if *index <= *newest {
            return Err(format!(
                "shard {shard}, node {node}: entry {index} was applied after {newest}"
            ));
        }
        *newest = *index;
        Ok(())
    }
}
