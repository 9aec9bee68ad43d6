//! A trip that generates events for unit tests of invariants.

use std::sync::Arc;

use actors::ids::{CommandId, LogIndex, LogPosition, Timestamp, TripId};
use actors::request::Answer;
use actors::seat_map::{Command, CommandBody, HoldQuantity, Outcome, SeatMap, Span, ZoneRef};
use proto::ids::BuyerId;

use super::{Answered, Event, Invariant};
use crate::trips::{TTL_DEFAULT_MS, coach, trip_id};

pub(super) struct Fixture {
    trip: TripId,
    map: SeatMap,
}

pub(crate) fn position(index: u64) -> LogPosition {
    LogPosition::new(LogIndex::new(index), 0)
}

pub(crate) fn id(number: u128) -> CommandId {
    CommandId::from_u128(number).expect("it is not zero")
}

pub(crate) fn at(index: u64) -> Timestamp {
    Timestamp::from_unix_ms(1_000_000 + index)
}

impl Fixture {
    pub(super) fn new() -> Self {
        let map = SeatMap::open(at(0), position(1), id(1), &Arc::new(coach(1))).unwrap();
        Self { trip: trip_id(1), map }
    }

    /// Applies a command and reports the decision to the invariant.
    pub(super) fn decide(
        &mut self,
        invariant: &mut impl Invariant,
        index: u64,
        command: &Command,
    ) -> Outcome {
        let trip = &self.trip;
        let at = at(index);
        let position = position(index);
        let outcome = self.map.apply(at, position, command);
        let event =
            Event::Decided { trip, at, position, command, outcome: &outcome, map: &self.map };
        invariant.look(&event).unwrap();
        outcome
    }

    /// Reports the eviction of all earlier outcomes.
    pub(super) fn forget(&self, invariant: &mut impl Invariant, index: u64) {
        let command = Command { id: id(99), body: CommandBody::Forget { before: at(index) } };
        let trip = &self.trip;
        let at = at(index);
        let position = position(index);
        let outcome = &Ok(self.map.opened());
        let event =
            Event::Decided { trip, at, position, command: &command, outcome, map: &self.map };
        invariant.look(&event).unwrap();
    }

    /// Reports a reply to a retry at the given log index.
    pub(super) fn answer(
        &self,
        invariant: &mut impl Invariant,
        index: u64,
        command: &Command,
        outcome: &Outcome,
    ) -> Result<(), String> {
        let answer =
            Answer::Decided { outcome: outcome.clone(), position: position(index), layout: None };
        invariant.look(&Event::Answered(Answered {
            trip: &self.trip,
            id: command.id,
            command: Some(command),
            answer: &answer,
            floor: LogPosition::default(),
            decided: None,
            first: true,
            resent: true,
            map: None,
        }))
    }
}

/// A hold of one general admission place.
pub(crate) fn hold(number: u128) -> Command {
    let hold = HoldQuantity {
        buyer: BuyerId::default(),
        zone: ZoneRef::Name("standing".into()),
        quantity: 1,
        legs: Span::Whole,
        ttl_ms: TTL_DEFAULT_MS,
    };
    Command { id: id(number), body: CommandBody::HoldQuantity(hold) }
}
