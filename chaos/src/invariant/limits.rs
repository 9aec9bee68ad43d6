//! Per-hold and per-buyer seat limits are respected. Counts are recomputed from the holds and
//! bookings, independently of the seat map's counters.
//!
//! Both sides of an unconfirmed exchange are live. The places that it replaces are not counted.

use std::collections::BTreeMap;

use actors::ids::{BuyerId, HoldId};
use actors::seat_map::{Rules, SeatMap};

use super::bookings::{Booking, live_bookings};
use super::exchanges::{ends_of, places_ended};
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
            live.retain(|_, booking| !booking.seated.is_empty() || booking.is_sharing);
            check(&map.trip().rules, &live, &being_replaced(map, &live))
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

/// How many places of each booking an unconfirmed exchange of the same buyer replaces. Of several
/// exchanges only one can be confirmed, so their places are not added up.
fn being_replaced(map: &SeatMap, live: &BTreeMap<HoldId, Booking>) -> BTreeMap<HoldId, u32> {
    let mut replaced = BTreeMap::<HoldId, u32>::new();
    for (id, part) in live.iter().filter(|(_, it)| it.state().can_expire()) {
        for end in ends_of(&map.view().hold_options(*id)) {
            if let Ok(old_id) = HoldId::from_slice(&end.hold)
                && let Some(old) = live.get(&old_id)
                && old.records[0].buyer == part.records[0].buyer
            {
                let most = replaced.entry(old_id).or_default();
                *most = places_ended(end, old.quantity()).max(*most);
            }
        }
    }
    replaced
}

/// Checks live holds and bookings against the trip's limits.
fn check(
    rules: &Rules,
    live: &BTreeMap<HoldId, Booking>,
    replaced: &BTreeMap<HoldId, u32>,
) -> Result<(), String> {
    let mut buyers: BTreeMap<&BuyerId, u32> = BTreeMap::new();
    for (id, booking) in live {
        let places = booking.quantity();
        if places > rules.max_seats_per_hold {
            let most = rules.max_seats_per_hold;
            return Err(format!("hold {id} has {places} places; the limit is {most}"));
        }
        *buyers.entry(&booking.records[0].buyer).or_default() +=
            places - replaced.get(id).unwrap_or(&0);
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
        check(&rules, &buy(&[4, 2]), &BTreeMap::new()).unwrap();
        check(&rules, &buy(&[4, 3]), &BTreeMap::new()).unwrap_err();
        check(&coach(1).rules, &buy(&[4, 3]), &BTreeMap::new()).unwrap();
    }

    #[test]
    fn no_hold_is_larger_than_the_trip_allows() {
        let rules = Rules { max_seats_per_hold: 3, ..coach(1).rules };
        check(&rules, &buy(&[3, 3]), &BTreeMap::new()).unwrap();
        check(&rules, &buy(&[4]), &BTreeMap::new()).unwrap_err();
    }
}
