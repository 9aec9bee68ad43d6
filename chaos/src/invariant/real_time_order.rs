//! No stale replies: a request sent after a reply arrived sees at least that reply's position.

use actors::request::Answer;
use actors::seat_map::Refusal;

use super::{Event, Invariant, Subject};

pub(super) struct RealTimeOrder;

impl Invariant for RealTimeOrder {
    fn name(&self) -> &'static str {
        "real_time_order"
    }

    fn demands(&self) -> &'static str {
        "a request sees the effects of every reply received before it was sent"
    }

    fn subject(&self) -> Subject {
        Subject::Answer
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let (trip, position, floor) = match event {
            Event::Answered(answered) => match answered.answer {
                // This reply carries the position of the id's original request.
                Answer::Decided { outcome: Err(Refusal::IdReused), .. } => return Ok(()),
                Answer::Decided { position, .. } => (answered.trip, *position, answered.floor),
                Answer::Failed(_) => return Ok(()),
            },
            Event::Read { trip, position, floor, .. } => (*trip, *position, *floor),
            _ => return Ok(()),
        };
        if position < floor {
            let trip = trip.as_str();
            return Err(format!(
                "trip {trip}: stale reply at {position}; a client had already seen {floor}"
            ));
        }
        Ok(())
    }
}
