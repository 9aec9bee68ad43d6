//! A command executes once. Every successful retry returns the first logged outcome, and an id
//! reused with a different body never succeeds.
//!
//! A trip evicts outcomes under memory pressure, when it is deleted, and after a day. They are lost
//! once the window ends. Earlier replies may still be in flight, for example from a deposed leader
//! that was paused.
//!
//! Precheck refusals are not logged, so a later duplicate may see a different state and counts as
//! the first attempt.

use std::collections::BTreeMap;

use actors::ids::{CommandId, LogPosition, Timestamp, TripId};
use actors::request::Answer;
use actors::seat_map::limits::REMEMBER_MS;
use actors::seat_map::{CommandBody, Manage, Outcome, Refusal};

use super::idempotency::{IdempotencyRules, is_temporary};
use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct ExactlyOnce {
    rules: IdempotencyRules,
    /// The executions of each id, oldest first. There are several only if the trip forgot one.
    executions: BTreeMap<(TripId, CommandId), Vec<Execution>>,
    /// Each trip has evicted the outcomes before this time.
    evicted_before: BTreeMap<TripId, Timestamp>,
}

#[derive(Debug)]
struct Execution {
    outcome: Outcome,
    position: LogPosition,
    at: Timestamp,
}

impl Invariant for ExactlyOnce {
    fn name(&self) -> &'static str {
        "exactly_once"
    }

    fn demands(&self) -> &'static str {
        "every successful retry returns the first outcome in the log"
    }

    fn subject(&self) -> Subject {
        Subject::Answer
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        self.rules.observe(observation);
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        match event {
            Event::Decided { trip, at, position, command, outcome, map } => {
                let evicted_before = self.evicted_before.entry((*trip).clone()).or_default();
                if let CommandBody::Forget { before } = &command.body {
                    *evicted_before = (*before).max(*evicted_before);
                }
                if matches!(command.body.manage(), Some(Manage::Delete { .. })) && outcome.is_ok() {
                    *evicted_before = at.plus_ms(1);
                }
                // `IdReused` is the outcome of a different command with the same id.
                let of_another = matches!(outcome, Err(Refusal::IdReused));
                if of_another || is_temporary(command, outcome) {
                    return Ok(());
                }
                let id = command.id;
                let executions = self.executions.entry(((*trip).clone(), id)).or_default();
                match executions.last() {
                    Some(last) if map.was_replayed() && last.outcome == **outcome => {}
                    Some(last)
                        if last.at >= *evicted_before && at.ms_since(last.at) < REMEMBER_MS
                            || at.ms_since(last.at) < self.rules.window_ms() =>
                    {
                        return Err(format!(
                            "trip {trip} at {position}: {id} was {last:?}, now {outcome:?}"
                        ));
                    }
                    _ => executions.push(Execution {
                        outcome: (*outcome).clone(),
                        position: *position,
                        at: *at,
                    }),
                }
            }
            Event::Answered(answered) => {
                let Answer::Decided { outcome: outcome @ Ok(_), position, .. } = answered.answer
                else {
                    return Ok(());
                };
                if answered.command.is_some_and(|command| is_temporary(command, outcome)) {
                    return Ok(());
                }
                let trip = answered.trip.as_str();
                let id = answered.id;
                if !answered.first {
                    return Err(format!(
                        "trip {trip}: {id} returned {outcome:?}, but the id belongs to a \
                         different command"
                    ));
                }
                let executions = self.executions.get(&(answered.trip.clone(), id));
                let first = executions.into_iter().flatten().find(|it| it.position == *position);
                if first.is_none_or(|first| first.outcome != *outcome) {
                    return Err(format!(
                        "trip {trip}: {id} returned {outcome:?}, but the log has {first:?}"
                    ));
                }
            }
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixture::{Fixture, hold};
    use super::*;

    /// A paused, deposed leader replies after the trip has evicted the outcome.
    #[test]
    fn evicted_outcomes_are_valid_at_earlier_positions() {
        let mut fixture = Fixture::new();
        let mut once = ExactlyOnce::default();
        let asked = hold(2);
        let another = hold(3);
        let held = fixture.decide(&mut once, 2, &asked);
        let other = fixture.decide(&mut once, 3, &another);
        fixture.forget(&mut once, 5);
        fixture.answer(&mut once, 2, &asked, &held).unwrap();
        fixture.answer(&mut once, 2, &asked, &other).unwrap_err();
        fixture.answer(&mut once, 6, &asked, &held).unwrap_err();
    }
}
