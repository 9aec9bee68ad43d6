use actors::seat_map::{Command, CommandBody, Hold, SeatList, SeatMap, Seats, Span};
use proto::ids::{BuyerId, SeatNo};

use super::*;
use crate::invariant::fixture::{at, id, position};
use crate::trips::{TTL_DEFAULT_MS, coach, trip_id};
use crate::verify::search::MAX_OPEN_CALLS;

/// Checks linearizability of `people` concurrent holds of one seat.
fn explain_a_crowd_of(people: usize) -> Explained {
    let oracle = Oracle::new(Trace::begin(false));
    let trip = trip_id(1);
    let mut map = SeatMap::open(at(0), position(1), id(1), &Arc::new(coach(1))).unwrap();
    for number in (2..).take(people) {
        let body = CommandBody::Hold(Hold {
            buyer: BuyerId::default(),
            seats: Seats::Numbers(SeatList::from([SeatNo::new(0)].as_slice())),
            legs: Span::Whole,
            ttl_ms: TTL_DEFAULT_MS,
        });
        let command = Command { id: id(number.into()), body };
        let outcome = map.apply(at(number), position(number), &command);
        oracle.called(&trip, &command, &Called::Decided(outcome), (0, true));
    }
    let explained = oracle.explain();
    assert!(oracle.verdict().0.is_empty());
    explained
}

#[test]
fn unfinished_searches_are_reported() {
    let few = explain_a_crowd_of(MAX_OPEN_CALLS);
    assert_eq!((few.calls, few.given_up), (MAX_OPEN_CALLS as u64, 0));
    assert_eq!(few.unfinished, [""; 0]);
    let many = explain_a_crowd_of(MAX_OPEN_CALLS + 1);
    assert_eq!((many.calls, many.given_up), (0, 1));
    assert!(many.unfinished[0].contains("1 searches hit a limit"), "{many:?}");
}
