//! A request marked as a retry always gets an identical reply, from any node and across faults.
//! Under memory pressure a trip may lose the outcome once the window ends.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use actors::ids::{CommandId, LogPosition, Timestamp, TripId};
use actors::request::Answer;
use actors::seat_map::{CommandBody, Outcome, Refusal};

use super::idempotency::{IdempotencyRules, is_temporary};
use super::{Event, Invariant, Observation, Subject};
use crate::trips::is_managed;

/// A request's body, log position and outcome.
type Known = (CommandBody, LogPosition, Outcome);

#[derive(Default)]
pub(super) struct OneAnswer {
    /// Replies by id. Different bodies with one id are separate requests.
    answers: BTreeMap<(TripId, CommandId), Vec<Known>>,
    /// Log positions at which each trip evicted outcomes.
    forgot: BTreeMap<TripId, BTreeSet<LogPosition>>,
    /// The log time of each command.
    times: BTreeMap<(TripId, LogPosition), Timestamp>,
    rules: IdempotencyRules,
}

impl OneAnswer {
    /// Whether the trip may have lost an outcome between two positions, given in either order.
    fn forgot_between(&self, trip: &TripId, one: LogPosition, other: LogPosition) -> bool {
        let between = (Bound::Excluded(one.min(other)), Bound::Included(one.max(other)));
        let time = |position| self.times.get(&(trip.clone(), position)).map(|at| at.as_unix_ms());
        let apart_ms = time(one).zip(time(other)).map_or(0, |(one, other)| one.abs_diff(other));
        apart_ms >= self.rules.window_ms()
            && self.forgot.get(trip).is_some_and(|forgot| forgot.range(between).next().is_some())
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

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        self.rules.observe(observation);
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let answered = match event {
            Event::Answered(answered) => answered,
            Event::Decided { trip, command, position, at, .. } => {
                self.times.insert(((*trip).clone(), *position), *at);
                if matches!(command.body, CommandBody::Forget { .. }) {
                    self.forgot.entry((*trip).clone()).or_default().insert(*position);
                }
                return Ok(());
            }
            _ => return Ok(()),
        };
        let (true, Some(command)) = (answered.resent, answered.command) else { return Ok(()) };
        let Answer::Decided { outcome, position, .. } = answered.answer else { return Ok(()) };
        // A reopened trip refuses the ids of the deleted one only until their window ends.
        let is_retired = is_managed(answered.trip) && *outcome == Err(Refusal::IdReused);
        if is_retired || is_temporary(command, outcome) {
            return Ok(());
        }
        let trip = answered.trip;
        let id = answered.id;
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
    fn replies_may_differ_only_after_eviction_and_the_window() {
        let mut fixture = Fixture::new();
        let mut one = OneAnswer::default();
        let asked = hold(2);
        let held = fixture.decide(&mut one, 2, &asked);
        let anew = fixture.decide(&mut one, 3, &hold(3));
        fixture.forget(&mut one, 5);
        for index in [7, 70_000, 70_001] {
            fixture.decide(&mut one, index, &hold(index.into())).unwrap();
        }
        fixture.answer(&mut one, 2, &asked, &held).unwrap();
        fixture.answer(&mut one, 7, &asked, &anew).unwrap_err();
        fixture.answer(&mut one, 70_000, &asked, &anew).unwrap();
        fixture.answer(&mut one, 2, &asked, &held).unwrap();
        fixture.answer(&mut one, 70_001, &asked, &held).unwrap_err();
    }
}
