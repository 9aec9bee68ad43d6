//! The client history is linearizable. Uses neither the log nor its positions; see `crate::verify`.

use super::{Event, Invariant, Subject};

pub(super) struct Linearizable;

impl Invariant for Linearizable {
    fn name(&self) -> &'static str {
        "linearizable"
    }

    fn demands(&self) -> &'static str {
        "one sequential order of all calls explains every reply, without using the log"
    }

    fn subject(&self) -> Subject {
        Subject::Call
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        match event {
            Event::Explained(verdict) => match &verdict.contradictions[..] {
                [] => Ok(()),
                [first, ..] => Err(format!("{}: {}", first.rule, first.text)),
            },
            _ => Ok(()),
        }
    }
}
