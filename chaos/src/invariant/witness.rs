//! Every reply matches a replay of the log at the reply's position. A precheck refusal must follow
//! from the state at that position.

use actors::request::Answer;
use actors::seat_map::{Check, Refusal};

use super::{Answered, Event, Invariant, Subject};

/// A refusal may depend on the time of the check, which replies omit. These offsets from the trip's
/// clock are tried first.
const FIRST_MS: [u64; 3] = [0, 60_000, 3_600_000];

/// Then every offset below this is tried, because some refusals apply only in a short interval.
const LATEST_MS: u64 = 60_000;

pub(super) struct Witness;

impl Invariant for Witness {
    fn name(&self) -> &'static str {
        "witness"
    }

    fn demands(&self) -> &'static str {
        "every reply matches a fault-free replay of the log at its position"
    }

    fn subject(&self) -> Subject {
        Subject::Answer
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let answered = match event {
            Event::Answered(answered) => answered,
            Event::Read { trip, position, digest, map: Some(map), .. } => {
                return if map.digest() == *digest {
                    Ok(())
                } else {
                    let trip = trip.as_str();
                    Err(format!("trip {trip}: a read at {position} differs from the replay"))
                };
            }
            _ => return Ok(()),
        };
        let Answer::Decided { outcome, position, .. } = answered.answer else { return Ok(()) };
        let trip = answered.trip.as_str();
        let id = answered.id;
        // A different command that reuses the id does not get the logged outcome.
        let of_another = matches!(outcome, Err(Refusal::IdReused));
        match (answered.decided.filter(|decided| *decided == outcome || !of_another), outcome) {
            (Some(decided), outcome) if decided != outcome => Err(format!(
                "trip {trip}: {id} returned {outcome:?} at {position}, but the log has \
                 {decided:?}"
            )),
            (None, Err(refusal)) if !is_explained(answered, refusal) => Err(format!(
                "trip {trip}: {id} was refused with {refusal:?}, which the state at {position} \
                 does not justify"
            )),
            _ => Ok(()),
        }
    }
}

/// Whether the state at the reply's position produces this refusal at some time. True if that exact
/// state is unavailable.
fn is_explained(answered: &Answered<'_>, refusal: &Refusal) -> bool {
    let (Some(map), Some(command)) = (answered.map, answered.command) else { return true };
    let refuses = |ms| match map.check(map.view().clock().plus_ms(ms), command) {
        Check::Known(_, Err(known)) => known.code() == refusal.code(),
        Check::Refuse(refused) => refused.code() == refusal.code(),
        Check::Known(_, Ok(_)) | Check::Propose => false,
    };
    FIRST_MS.into_iter().chain(1..LATEST_MS).any(refuses)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use actors::ids::{LogPosition, Timestamp};
    use actors::seat_map::{Command, CommandBody, Extend, Outcome, SeatMap};
    use proto::ids::HoldId;

    use super::super::fixture::{hold, id, position};
    use super::*;
    use crate::trips::{HOLD_CAP_MS, TTL_DEFAULT_MS, coach, trip_id};

    fn refused(outcome: &Outcome) -> &Refusal {
        outcome.as_ref().expect_err("it is refused")
    }

    /// `HoldCapReached` applies only from when an extension would exceed the cap until expiry.
    #[test]
    fn time_dependent_refusals_are_explained() {
        let at = |ms| Timestamp::from_unix_ms(1_000_000 + ms);
        let mut map = SeatMap::open(at(0), position(1), id(1), &Arc::new(coach(1))).unwrap();
        map.apply(at(0), position(2), &hold(2)).unwrap();
        let extend = |number, ttl_ms| {
            let hold = HoldId::from_u128(2).expect("it is not zero");
            Command { id: id(number), body: CommandBody::Extend(Extend { hold, ttl_ms }) }
        };
        let mut last = 0;
        for index in 3.. {
            last += TTL_DEFAULT_MS - 1;
            map.apply(at(last), position(index), &extend(u128::from(index), 10_000)).unwrap();
            if last + 10_000 >= HOLD_CAP_MS {
                break;
            }
        }
        let asked = extend(99, TTL_DEFAULT_MS);
        let refuse = |map: &SeatMap, ms| map.clone().apply(at(ms), position(99), &asked);
        let by_the_cap = refuse(&map, HOLD_CAP_MS - 1);
        assert!(matches!(refused(&by_the_cap), Refusal::HoldCapReached { .. }), "{by_the_cap:?}");
        let by_the_clock = refuse(&map, HOLD_CAP_MS);
        assert!(matches!(refused(&by_the_clock), Refusal::HoldExpired { .. }), "{by_the_clock:?}");

        let trip = trip_id(1);
        let answer =
            Answer::Decided { outcome: Ok(map.opened()), position: position(9), layout: None };
        let answered = Answered {
            trip: &trip,
            id: asked.id,
            command: Some(&asked),
            answer: &answer,
            floor: LogPosition::default(),
            decided: None,
            first: true,
            resent: false,
            map: Some(&map),
        };
        assert!(is_explained(&answered, refused(&by_the_cap)));
        assert!(is_explained(&answered, refused(&by_the_clock)));
        assert!(!is_explained(&answered, &Refusal::HoldReleased));
    }
}
