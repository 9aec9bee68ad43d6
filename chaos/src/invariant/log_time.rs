//! Entry timestamps never decrease along a log.

use std::collections::BTreeMap;

use actors::entry::EntryReader;
use actors::ids::{ShardId, Timestamp};

use super::{Event, Invariant, Subject};

#[derive(Default)]
pub(super) struct LogTime {
    stamps: BTreeMap<(ShardId, u64), Timestamp>,
}

impl Invariant for LogTime {
    fn name(&self) -> &'static str {
        "log_time"
    }

    fn demands(&self) -> &'static str {
        "log timestamps never decrease"
    }

    fn subject(&self) -> Subject {
        Subject::Entry
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Applied { shard, index, payload, .. } = event else { return Ok(()) };
        let Ok(entry) = EntryReader::new(payload) else { return Ok(()) };
        if self.stamps.insert((*shard, *index), entry.at).is_some() {
            return Ok(());
        }
        let before = self.stamps.range((*shard, 0)..(*shard, *index)).next_back();
        match before {
            Some(((_, earlier), at)) if *at > entry.at => Err(format!(
                "shard {shard}: entry {index} is stamped {} ms before entry {earlier}",
                at.ms_since(entry.at)
            )),
            _ => Ok(()),
        }
    }
}
