//! A command executes once. Every successful retry returns the first logged outcome, and an id
//! reused with a different body never succeeds.
//!
//! Under memory pressure a trip evicts outcomes older than a minute. Earlier replies may still be
//! in flight, for example from a deposed leader that was paused.
//!
//! Precheck refusals are not logged, so a later duplicate may see a different state and counts as
//! the first attempt.

use std::collections::BTreeMap;

use actors::ids::{CommandId, LogPosition, Timestamp, TripId};
use actors::request::Answer;
use actors::seat_map::{CommandBody, Outcome, Refusal};

use super::{Event, Invariant, Subject};

#[derive(Default)]
pub(super) struct ExactlyOnce {
    first: BTreeMap<CommandId, (Outcome, TripId, Timestamp)>,
    /// Evicted outcomes, with the log position of the eviction.
    forgotten: BTreeMap<CommandId, Vec<(Outcome, LogPosition)>>,
}

impl ExactlyOnce {
    fn forget(&mut self, trip: &TripId, before: Timestamp, position: LogPosition) {
        let goes = |_: &CommandId, (_, of, at): &mut (Outcome, TripId, Timestamp)| {
            of == trip && *at < before
        };
        for (id, (outcome, ..)) in self.first.extract_if(.., goes) {
            self.forgotten.entry(id).or_default().push((outcome, position));
        }
    }

    fn was_true(&self, id: CommandId, outcome: &Outcome, position: LogPosition) -> bool {
        let mut forgotten = self.forgotten.get(&id).into_iter().flatten();
        forgotten.any(|(first, until)| first == outcome && position < *until)
    }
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

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        match event {
            Event::Decided { trip, at, position, command, outcome, .. } => {
                if let CommandBody::Forget { before } = &command.body {
                    self.forget(trip, *before, *position);
                }
                // `IdReused` is the outcome of a different command with the same id.
                let of_another = matches!(outcome, Err(Refusal::IdReused));
                if command.body.is_upkeep() || of_another {
                    return Ok(());
                }
                let new = || ((*outcome).clone(), (*trip).clone(), *at);
                let (first, ..) = self.first.entry(command.id).or_insert_with(new);
                if *first != **outcome {
                    let (trip, id) = (trip.as_str(), command.id);
                    return Err(format!(
                        "trip {trip} at {position}: {id} was {first:?}, now {outcome:?}"
                    ));
                }
            }
            Event::Answered(answered) => {
                let Answer::Decided { outcome: outcome @ Ok(_), position, .. } = answered.answer
                else {
                    return Ok(());
                };
                let (trip, id) = (answered.trip.as_str(), answered.id);
                if !answered.first {
                    return Err(format!(
                        "trip {trip}: {id} returned {outcome:?}, but the id belongs to a \
                         different command"
                    ));
                }
                match self.first.get(&id) {
                    Some((first, ..)) if first == outcome => {}
                    _ if self.was_true(id, outcome, *position) => {}
                    first => {
                        return Err(format!(
                            "trip {trip}: {id} returned {outcome:?}, but the log has {first:?}"
                        ));
                    }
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
        let (mut fixture, mut once) = (Fixture::new(), ExactlyOnce::default());
        let (asked, another) = (hold(2), hold(3));
        let held = fixture.decide(&mut once, 2, &asked);
        let other = fixture.decide(&mut once, 3, &another);
        fixture.forget(&mut once, 5);
        fixture.answer(&mut once, 2, &asked, &held).unwrap();
        fixture.answer(&mut once, 2, &asked, &other).unwrap_err();
        fixture.answer(&mut once, 6, &asked, &held).unwrap_err();
    }
}
