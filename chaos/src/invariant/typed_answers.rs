//! Valid requests never fail with `Fenced` or `TooLarge`. `Overloaded` is allowed: it is normal
//! backpressure when the log is slow.

use actors::request::{Answer, Failure};

use super::{Event, Invariant, Subject};

pub(super) struct TypedAnswers;

impl Invariant for TypedAnswers {
    fn name(&self) -> &'static str {
        "typed_answers"
    }

    fn demands(&self) -> &'static str {
        "valid requests never cause an internal error"
    }

    fn subject(&self) -> Subject {
        Subject::Answer
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        match event {
            Event::Answered(answered) => match answered.answer {
                Answer::Failed(failure @ (Failure::Fenced | Failure::TooLarge)) => {
                    let trip = answered.trip.as_str();
                    let id = answered.id;
                    Err(format!("trip {trip}: {id} returned {}", failure.code()))
                }
                _ => Ok(()),
            },
            Event::Audited { node, shard, audit } if audit.fenced > 0 => {
                Err(format!("node {node}, shard {shard}: {} trips are fenced", audit.fenced))
            }
            _ => Ok(()),
        }
    }
}
