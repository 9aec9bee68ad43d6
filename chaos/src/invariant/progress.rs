//! Within one process, a replica's term and applied index never decrease, and `purged <= snapshot
//! <= applied <= last log index`.

use std::collections::BTreeMap;

use actors::ids::ShardId;

use super::{Event, Invariant, Standing, Subject};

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
        let Event::Stands(standing) = event else { return Ok(()) };
        let Standing { node, life, shard, term, last, applied, snapshot, purged, .. } = **standing;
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

    const SOUND: Standing = Standing {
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
    fn only_another_life_begins_anew() {
        let mut progress = Progress::default();
        let mut look = |standing| progress.look(&Event::Stands(&standing));
        look(SOUND).unwrap();
        look(Standing { term: 3, ..SOUND }).unwrap_err();
        look(SOUND).unwrap();
        look(Standing { applied: 7, ..SOUND }).unwrap_err();
        look(Standing { life: 2, term: 0, applied: 6, ..SOUND }).unwrap();
    }

    #[test]
    fn nothing_is_beyond_what_it_rests_on() {
        let mut progress = Progress::default();
        let mut look = |standing| progress.look(&Event::Stands(&standing));
        look(Standing { purged: 7, ..SOUND }).unwrap_err();
        look(Standing { snapshot: 9, ..SOUND }).unwrap_err();
        look(Standing { applied: 10, ..SOUND }).unwrap_err();
    }
}
