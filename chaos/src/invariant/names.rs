//! A command with `if_names` runs only on the definition that it was written against, and is
//! refused for its names only on another one.

use actors::seat_map::{Refusal, RejectionCode};

use super::{Event, Invariant, Subject};

pub(super) struct Names;

impl Invariant for Names {
    fn name(&self) -> &'static str {
        "names"
    }

    fn demands(&self) -> &'static str {
        "a command runs only while its names mean what they did when it was written"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, outcome, map, .. } = event else {
            return Ok(());
        };
        let required = command.body.conditions().if_names;
        let present = map.trip().names_id();
        let code = outcome.as_ref().err().and_then(Refusal::rejection_code);
        let is_wrong = match outcome {
            Ok(_) => required != 0 && required != present && !map.was_replayed(),
            Err(_) => code == Some(RejectionCode::NamesChanged) && required == present,
        };
        if is_wrong {
            return Err(format!(
                "trip {trip} at {position}: {} required the names {required:016x} and returned \
                 {outcome:?}, while the trip has {present:016x}",
                command.id
            ));
        }
        Ok(())
    }
}
