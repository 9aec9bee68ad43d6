//! Any error other than "unknown" means that the command has not executed and never will.

use std::collections::BTreeSet;

use actors::ids::CommandId;

use super::{Event, Invariant, Subject};

#[derive(Default)]
pub(super) struct HonestErrors {
    denied: BTreeSet<CommandId>,
    done: BTreeSet<CommandId>,
}

impl Invariant for HonestErrors {
    fn name(&self) -> &'static str {
        "honest_errors"
    }

    fn demands(&self) -> &'static str {
        "a command reported as not executed never takes effect"
    }

    fn subject(&self) -> Subject {
        Subject::Denial
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let (trip, id) = match event {
            Event::Decided { trip, command, outcome: Ok(_), .. } => {
                self.done.insert(command.id);
                (trip, command.id)
            }
            Event::Denied { trip, id } => {
                self.denied.insert(*id);
                (trip, *id)
            }
            _ => return Ok(()),
        };
        if self.denied.contains(&id) && self.done.contains(&id) {
            let trip = trip.as_str();
            return Err(format!("trip {trip}: {id} took effect but was reported as not executed"));
        }
        Ok(())
    }
}
