//! Within one process, a replica's term and applied index never decrease, and `purged <= snapshot
//! <= applied <= last log index`.

use std::collections::BTreeMap;

use actors::ids::ShardId;

use super::{Event, Invariant, ReplicaStatus, Subject};

#[derive(Default)]
pub(super) struct Progress {
    /// Latest term and applied index, by process incarnation and shard.
    reached: BTreeMap<(u64, ShardId), (u64, u64)>,
}

impl Invariant for Progress {
    fn name(&self) -> &'static str {
        "progress"
    }

    fn demands(&self) -> &'static str {
        "a replica's term and applied index never decrease"
    }

    fn subject(&self) -> Subject {
        Subject::Standing
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Stands(status) = event else { return Ok(()) };
        let ReplicaStatus { node, life, shard, term, last, applied, snapshot, purged, .. } =
            **status;
        let what = |what: String| Err(format!("shard {shard}, node {node}: {what}"));
        let before = self.reached.insert((life, shard), (term, applied)).unwrap_or_default();
        if term < before.0 || applied < before.1 {
            return what(format!(
                "term {term} and applied {applied} follow term {} and applied {}",
                before.0, before.1
            ));
        }
        if !(purged <= snapshot && snapshot <= applied && applied <= last) {
            return what(format!(
                "expected purged {purged} <= snapshot {snapshot} <= applied {applied} <= last \
                 index {last}"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOUND: ReplicaStatus = ReplicaStatus {
        node: 1,
        life: 1,
        shard: ShardId::new(0),
        term: 4,
        leader: None,
        leads: false,
        last: 9,
        applied: 8,
        snapshot: 6,
        purged: 3,
        voters: 3,
    };

    #[test]
    fn progress_resets_only_on_restart() {
        let mut progress = Progress::default();
        let mut look = |status| progress.look(&Event::Stands(&status));
        look(SOUND).unwrap();
        look(ReplicaStatus { term: 3, ..SOUND }).unwrap_err();
        look(SOUND).unwrap();
        look(ReplicaStatus { applied: 7, ..SOUND }).unwrap_err();
        look(ReplicaStatus { life: 2, term: 0, applied: 6, ..SOUND }).unwrap();
    }

    #[test]
    fn log_indexes_are_ordered() {
        let mut progress = Progress::default();
        let mut look = |status| progress.look(&Event::Stands(&status));
        look(ReplicaStatus { purged: 7, ..SOUND }).unwrap_err();
        look(ReplicaStatus { snapshot: 9, ..SOUND }).unwrap_err();
        look(ReplicaStatus { applied: 10, ..SOUND }).unwrap_err();
    }
}
