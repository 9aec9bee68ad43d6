//! After the faults stop, every shard elects a leader, replicas catch up, buyers finish and unpaid
//! holds expire.

use super::{Event, Invariant, Subject};

pub(super) struct Liveness;

impl Invariant for Liveness {
    fn name(&self) -> &'static str {
        "liveness"
    }

    fn demands(&self) -> &'static str {
        "after the faults, nodes start, shards serve requests, buyers finish and replicas catch \
         up"
    }

    fn subject(&self) -> Subject {
        Subject::Goal
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        match event {
            Event::Stuck(what) => Err((*what).to_owned()),
            _ => Ok(()),
        }
    }
}
