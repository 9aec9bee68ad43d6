//! Per-hold and per-buyer seat limits are respected. Counts are recomputed from the holds and
//! bookings, independently of the seat map's counters.

use std::collections::BTreeMap;

use actors::ids::{BuyerId, HoldId};
use actors::seat_map::{Rules, SeatMap};

use super::bookings::{Booking, live_bookings};
use super::{Event, Invariant, Subject};

pub(super) struct Limits;

impl Invariant for Limits {
    fn name(&self) -> &'static str {
        "limits"
    }

    fn demands(&self) -> &'static str {
        "no hold or buyer exceeds the trip's seat limits"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let check = |map: &SeatMap| {
            // A booking without places does not count.
            let mut live = live_bookings(map);
            live.retain(|_, booking| !booking.seated.is_empty());
            check(&map.trip().rules, &live)
        };
        match event {
            Event::Decided { trip, position, outcome: Ok(_), map, .. } => {
                check(map).map_err(|what| format!("trip {} at {position}: {what}", trip.as_str()))
            }
            Event::AtRest { node, trip, map, .. } => {
                check(map).map_err(|what| format!("node {node}, trip {}: {what}", trip.as_str()))
            }
            _ => Ok(()),
        }
    }
}

/// Checks live holds and bookings against the trip's limits.
fn check(rules: &Rules, live: &BTreeMap<HoldId, Booking>) -> Result<(), String> {
    let mut buyers: BTreeMap<&BuyerId, u32> = BTreeMap::new();
    for (id, booking) in live {
        let places = booking.quantity();
        if places > rules.max_seats_per_hold {
            let most = rules.max_seats_per_hold;
            return Err(format!("hold {id} has {places} places; the limit is {most}"));
        }
        *buyers.entry(&booking.records[0].buyer).or_default() += places;
    }
    // 0 is no limit.
    let most = rules.max_seats_per_buyer;
    match buyers.into_iter().find(|(_, places)| most > 0 && *places > most) {
        Some((buyer, places)) => {
            Err(format!("buyer {} has {places} places; the limit is {most}", buyer.as_str()))
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use actors::seat_map::{Command, CommandBody, HoldQuantity, Span, ZoneRef};

    use super::super::fixture::{at, id, position};
    use super::*;
    use crate::trips::{TTL_DEFAULT_MS, coach};

    /// One buyer's holds of the given sizes, on a trip without a per-buyer limit.
    fn buy(quantities: &[u32]) -> BTreeMap<HoldId, Booking> {
        let mut map = SeatMap::open(at(0), position(1), id(1), &Arc::new(coach(1))).unwrap();
        for (number, quantity) in (2..).zip(quantities) {
            let body = CommandBody::HoldQuantity(HoldQuantity {
                buyer: BuyerId::new("somebody").unwrap(),
                zone: ZoneRef::Name("standing".into()),
                quantity: *quantity,
                legs: Span::Whole,
                ttl_ms: TTL_DEFAULT_MS,
            });
            let command = Command { id: id(number.into()), body };
            map.apply(at(number), position(number), &command).unwrap();
        }
        live_bookings(&map)
    }

    #[test]
    fn the_buyer_limit_counts_all_holds() {
        let rules = coach(0).rules;
        assert_eq!((rules.max_seats_per_buyer, rules.max_seats_per_hold), (6, 8));
        check(&rules, &buy(&[4, 2])).unwrap();
        check(&rules, &buy(&[4, 3])).unwrap_err();
        check(&coach(1).rules, &buy(&[4, 3])).unwrap();
    }

    #[test]
    fn no_hold_is_larger_than_the_trip_allows() {
        let rules = Rules { max_seats_per_hold: 3, ..coach(1).rules };
        check(&rules, &buy(&[3, 3])).unwrap();
        check(&rules, &buy(&[4])).unwrap_err();
    }
}
