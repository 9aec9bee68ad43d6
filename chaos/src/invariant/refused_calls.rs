//! A call that was reported as refused never runs, not even by an attempt that arrives later.
//!
//! Calls without an id of their own share a derived one, and a later call may succeed. So a command
//! must not take effect if every call with its id was refused.

use std::collections::BTreeMap;

use actors::ids::{CommandId, TripId};

use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct RefusedCalls {
    calls: BTreeMap<(TripId, CommandId), Calls>,
}

/// The calls with one id.
#[derive(Default)]
struct Calls {
    begun: u64,
    refused: u64,
    has_run: bool,
}

impl Calls {
    fn check(&self, trip: &TripId, id: CommandId) -> Result<(), String> {
        if self.has_run && self.refused == self.begun {
            return Err(format!("trip {trip}: {id} took effect, but its caller was refused"));
        }
        Ok(())
    }
}

impl Invariant for RefusedCalls {
    fn name(&self) -> &'static str {
        "refused_calls"
    }

    fn demands(&self) -> &'static str {
        "a call that was reported as refused never runs"
    }

    fn subject(&self) -> Subject {
        Subject::Denial
    }

    fn unit(&self) -> &'static str {
        Observation::REFUSALS
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, command, outcome: Ok(_), .. } = *event else { return Ok(()) };
        let Some(calls) = self.calls.get_mut(&(trip.clone(), command.id)) else { return Ok(()) };
        calls.has_run = true;
        calls.check(trip, command.id)
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        match *observation {
            Observation::CallBegun { trip, id } => {
                self.calls.entry((trip.clone(), id)).or_default().begun += 1;
                Ok(())
            }
            Observation::CallRefused { trip, id } => {
                let calls = self.calls.entry((trip.clone(), id)).or_default();
                calls.refused += 1;
                calls.check(trip, id)
            }
            _ => Ok(()),
        }
    }
}
