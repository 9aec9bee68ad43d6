//! A request marked as a retry always gets an identical reply, from any node and across faults.
//! Under memory pressure a trip may evict the outcome after a minute.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use actors::ids::{CommandId, LogPosition, TripId};
use actors::request::Answer;
use actors::seat_map::{CommandBody, Outcome};

use super::{Event, Invariant, Subject};

/// A request's body, log position and outcome.
type Known = (CommandBody, LogPosition, Outcome);

#[derive(Default)]
pub(super) struct OneAnswer {
    /// Replies by id. Different bodies with one id are separate requests.
    answers: BTreeMap<(TripId, CommandId), Vec<Known>>,
    /// Log positions at which each trip evicted outcomes.
    forgot: BTreeMap<TripId, BTreeSet<LogPosition>>,
}

impl OneAnswer {
    /// Whether the trip evicted outcomes between two positions, given in either order.
    fn forgot_between(&self, trip: &TripId, one: LogPosition, other: LogPosition) -> bool {
        let between = (Bound::Excluded(one.min(other)), Bound::Included(one.max(other)));
        self.forgot.get(trip).is_some_and(|forgot| forgot.range(between).next().is_some())
    }
}

impl Invariant for OneAnswer {
    fn name(&self) -> &'static str {
        "one_answer"
    }

    fn demands(&self) -> &'static str {
        "a retried request gets an identical reply from every node"
    }

    fn subject(&self) -> Subject {
        Subject::Answer
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let answered = match event {
            Event::Answered(answered) => answered,
            Event::Decided { trip, command, position, .. } => {
                if matches!(command.body, CommandBody::Forget { .. }) {
                    self.forgot.entry((*trip).clone()).or_default().insert(*position);
                }
                return Ok(());
            }
            _ => return Ok(()),
        };
        let (true, Some(command)) = (answered.resent, answered.command) else { return Ok(()) };
        let Answer::Decided { outcome, position, .. } = answered.answer else { return Ok(()) };
        let (trip, id) = (answered.trip, answered.id);
        let answers = self.answers.get(&(trip.clone(), id)).map_or(&[][..], Vec::as_slice);
        let of_this = || answers.iter().filter(|(body, ..)| *body == command.body);
        if of_this().any(|(_, at, known)| (at, known) == (position, outcome)) {
            return Ok(());
        }
        if let Some((_, at, known)) =
            of_this().find(|(_, at, _)| !self.forgot_between(trip, *at, *position))
        {
            let trip = trip.as_str();
            return Err(format!(
                "trip {trip}: {id} returned {known:?} at {at}, and then {outcome:?} at {position}"
            ));
        }
        let new = (command.body.clone(), *position, outcome.clone());
        self.answers.entry((trip.clone(), id)).or_default().push(new);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixture::{Fixture, hold};
    use super::*;

    #[test]
    fn replies_may_differ_only_after_eviction() {
        let (mut fixture, mut one) = (Fixture::new(), OneAnswer::default());
        let asked = hold(2);
        let held = fixture.decide(&mut one, 2, &asked);
        let anew = fixture.decide(&mut one, 3, &hold(3));
        fixture.forget(&mut one, 5);
        fixture.answer(&mut one, 7, &asked, &anew).unwrap();
        fixture.answer(&mut one, 2, &asked, &held).unwrap();
        fixture.answer(&mut one, 7, &asked, &anew).unwrap();
        fixture.answer(&mut one, 8, &asked, &held).unwrap_err();
        fixture.answer(&mut one, 3, &asked, &anew).unwrap_err();
    }
}
