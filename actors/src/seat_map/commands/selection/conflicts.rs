//! Seat conflict detection and suggested alternatives.

use proto::ids::{Legs, SeatNo, Timestamp};

use crate::collections::InlineVec;
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::model::limits::{ALTERNATIVES, ALTERNATIVES_REACH, MAX_BLOCKING, MAX_WINNERS};
use crate::seat_map::model::{Attributes, Blocking, Places, Refusal, SeatRef, Taken, Winners};
use crate::seat_map::state::SeatMap;

/// Refuses seats that the layout does not have. The seats are ascending.
#[inline]
pub(crate) fn check_known(map: &SeatMap, seats: &[SeatNo]) -> Result<(), Refusal> {
    let count = map.terms.layout.seats().len();
    match seats.last() {
        Some(last) if last.index() >= count => {
            let unknown = seats.iter().find(|seat| seat.index() >= count).unwrap_or(last);
            Err(Refusal::UnknownSeat(SeatRef::Number(*unknown)))
        }
        _ => Ok(()),
    }
}

/// Refuses occupied seats. Seats of holds that are due at `at` count as free.
#[inline]
pub(crate) fn check_free(
    map: &SeatMap,
    access: Access<'_>,
    seats: &[SeatNo],
    legs: Legs,
) -> Result<(), Refusal> {
    match seats.iter().position(|&seat| !map.occupancy.is_free(seat, legs)) {
        None => Ok(()),
        Some(first) => explain(map, access, seats, first, legs),
    }
}

/// Refuses places that a hold, booking or block has. A channel's allocation takes no place.
pub(crate) fn check_unoccupied(
    map: &SeatMap,
    at: Timestamp,
    places: &Places,
    legs: Legs,
) -> Result<(), Refusal> {
    match *places {
        Places::Seats(ref seats) => check_free(map, Access::or_general(map, at, ""), seats, legs),
        Places::Quantity { zone, count: requested } => {
            let taken = map.counters.most_taken(zone, legs);
            let available = map.layout().capacity(zone).saturating_sub(taken);
            if requested > available {
                return Err(Refusal::InsufficientStock { zone: Some(zone), requested, available });
            }
            Ok(())
        }
    }
}

/// Builds the refusal from the conflicting claims on `seats[first..]`, if there are any.
fn explain(
    map: &SeatMap,
    access: Access<'_>,
    seats: &[SeatNo],
    first: usize,
    legs: Legs,
) -> Result<(), Refusal> {
    let mut blocking = InlineVec::new();
    let mut retry_at: Option<Timestamp> = None;
    for &seat in &seats[first..] {
        for claim in map.occupancy.claims_on(seat).filter(|claim| claim.legs.overlaps(legs)) {
            let record = map.registry.record(claim.owner);
            if record.is_due(access.at) {
                continue;
            }
            if record.state.can_expire() {
                let deadline = record.deadline_at(access.at);
                retry_at = Some(retry_at.map_or(deadline, |at| at.min(deadline)));
            }
            if blocking.len() < MAX_BLOCKING {
                let state = record.state.class().expect("only live records have claims");
                blocking.push(Blocking { seat, legs: claim.legs, state });
            }
        }
    }
    let Some(near) = blocking.first().map(|blocking| blocking.seat) else { return Ok(()) };
    let alternatives = alternatives(map, access, seats, near, legs);
    Err(Refusal::SeatsTaken(Taken { blocking, retry_at, alternatives }))
}

/// Free seats in the zone of `near`, nearest first, excluding the requested ones.
fn alternatives(
    map: &SeatMap,
    access: Access<'_>,
    asked: &[SeatNo],
    near: SeatNo,
    legs: Legs,
) -> InlineVec<SeatNo, 5> {
    let mut found = InlineVec::new();
    let layout = &map.terms.layout;
    let zone = layout.zone_of(near);
    if map.counters.most_taken(zone, legs) >= layout.capacity(zone) {
        return found;
    }
    let seats = layout.seats();
    let model = &seats[near.index()];
    let suits = |number: u32| {
        let seat = SeatNo::new(number);
        map.occupancy.is_free(seat, legs)
            && layout.zone_of(seat) == zone
            && access.allows(seat)
            && kept_like(seats[seat.index()].attributes, model.attributes)
            && asked.binary_search(&seat).is_err()
    };
    let end = u32::try_from(seats.len()).expect("seats are counted in 32 bits");
    for reach in 1..=ALTERNATIVES_REACH {
        let below = near.get().checked_sub(reach);
        let above = Some(near.get() + reach).filter(|above| *above < end);
        for number in [below, above].into_iter().flatten() {
            if suits(number) {
                found.push(SeatNo::new(number));
                if found.len() == ALTERNATIVES {
                    return found;
                }
            }
        }
    }
    found
}

/// Whether the requested seat has every restricted attribute of `seat`.
fn kept_like(seat: Attributes, asked: Attributes) -> bool {
    asked.contains(seat.shared_with(Attributes::KEPT))
}

/// Fences of the seats' current owners, ordered by seat and leg.
pub(crate) fn winners(map: &SeatMap, at: Timestamp, seats: &[SeatNo], legs: Legs) -> Winners {
    let mut winners = Winners::new();
    for &seat in seats {
        for claim in map.occupancy.claims_on(seat).filter(|claim| claim.legs.overlaps(legs)) {
            let record = map.registry.record(claim.owner);
            let is_new = !record.is_due(at) && !winners.contains(&record.fence);
            if is_new && winners.len() < MAX_WINNERS {
                winners.push(record.fence);
            }
        }
    }
    winners
}
