//! A deleted trip stays deleted until it is opened again, and no other trip goes missing. A retry
//! that was meant for it does not act on the reopened trip.

use std::collections::BTreeMap;

use actors::ids::{CommandId, LogPosition, Timestamp};

use super::idempotency::IdempotencyRules;
use super::{Event, Invariant, Observation, Subject};
use crate::trips::is_managed;

#[derive(Default)]
pub(super) struct DeletedTrips {
    rules: IdempotencyRules,
    /// When each command first succeeded on a managed trip, and where that trip was opened.
    executed: BTreeMap<CommandId, (Timestamp, LogPosition)>,
}

impl Invariant for DeletedTrips {
    fn name(&self) -> &'static str {
        "deleted_trips"
    }

    fn demands(&self) -> &'static str {
        "a trip exists exactly from its opening to its deletion"
    }

    fn subject(&self) -> Subject {
        Subject::Trip
    }

    fn unit(&self) -> &'static str {
        Observation::LOOKUPS
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, at, command, outcome: Ok(_), map, .. } = event else {
            return Ok(());
        };
        let is_exempt = command.body.is_upkeep() || command.body.opens().is_some();
        if is_exempt || !is_managed(trip) {
            return Ok(());
        }
        let (first_at, opened_at) =
            *self.executed.entry(command.id).or_insert((*at, map.opened_at()));
        if opened_at != map.opened_at() && at.ms_since(first_at) < self.rules.window_ms() {
            return Err(format!("{} was executed again on the reopened trip {trip}", command.id));
        }
        Ok(())
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        self.rules.observe(observation);
        match *observation {
            Observation::NotFound { trip, floor, opened_at: Some(opened_at) }
                if opened_at <= floor =>
            {
                Err(format!("trip {trip} was not found, but has existed since {opened_at}"))
            }
            Observation::Listed { node, trips, logged } if trips != logged => {
                Err(format!("node {node} has trips {trips:?}, but the log has {logged:?}"))
            }
            _ => Ok(()),
        }
    }
}
