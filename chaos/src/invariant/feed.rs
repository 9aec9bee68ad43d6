//! Every replica's feed has the changes of the log, at the same offsets.

use super::{Invariant, Observation, Subject};

pub(super) struct Feed;

impl Invariant for Feed {
    fn name(&self) -> &'static str {
        "feed"
    }

    fn demands(&self) -> &'static str {
        "every replica's feed has the log's change at each offset"
    }

    fn subject(&self) -> Subject {
        Subject::Watched
    }

    fn unit(&self) -> &'static str {
        Observation::CHANGES
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        match *observation {
            Observation::FeedRead { node, offset, change, logged } => {
                let expected = logged.map(|it| (offset, &it.trip, &it.change, &it.names));
                if expected == Some((change.offset, &change.trip, &change.change, &change.names))
                    && logged.is_some_and(|it| {
                        it.owner == change.owner && it.definition == change.definition
                    })
                {
                    return Ok(());
                }
                Err(format!("node {node} has {change:?} at {offset}, but the log has {logged:?}"))
            }
            Observation::FeedEnd { node, shard, info, logged } if info.end_offset != logged => {
                let end = info.end_offset;
                Err(format!("node {node}, shard {shard}: the feed has {end} of {logged} changes"))
            }
            _ => Ok(()),
        }
    }
}
