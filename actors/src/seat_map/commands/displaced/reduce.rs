//! Decides what remains of a booking with a stored ride when part of its party is cancelled.
//!
//! 1. Seats name members of the party, so they must be those of one segment.
//! 2. A quantity takes the members without a place first, and then those without needs.
//! 3. On each leg, the party keeps as many places as it has members. The named seats go first.
//!
//! # Example
//! A pair has 1A and 1B as far as Birch, and only 1A from there. If 1A is cancelled, the other
//! member keeps 1B as far as Birch, and 1A from there.

use super::booking::Booking;
use super::party;
use super::seater;
use super::stretches::Stretches;
use crate::seat_map::model::{Cause, MissingPlaces, Part, Places, Refusal};
use crate::seat_map::state::SeatMap;

/// The booking without that part. Its party may then be empty.
pub(crate) fn without(
    map: &SeatMap,
    slot: u32,
    part: &Part,
    departed_stops: u16,
) -> Result<Booking, Refusal> {
    let mut booking = Booking::of(map, slot);
    let size = booking.ride.quantity();
    let mut named = Places::none();
    match part {
        Part::All => booking.ride.groups.clear(),
        Part::Quantity(count) if (1..=size).contains(count) => {
            remove_quantity(map, &mut booking, *count, departed_stops);
        }
        Part::Quantity(count) => {
            return Err(Refusal::InvalidQuantity { quantity: *count, min: 1, max: size });
        }
        Part::Seats(seats) => {
            named = Places::Seats(seats.numbers().clone());
            check_one_segment(&booking, &named)?;
            party::remove_members(map.layout(), &mut booking.ride, &named);
        }
    }
    let removed = size - booking.ride.quantity();
    let fewer =
        |gap: &MissingPlaces| MissingPlaces::new(gap.legs(), gap.count.saturating_sub(removed));
    booking.ride.missing =
        booking.ride.missing.iter().map(fewer).filter(|gap| gap.count > 0).collect();
    booking.places = needed_places(map, &booking, &named);
    // The rollback of a batch knows only the segments that the booking had.
    booking.max_segments = map.segment_slots(slot).len();
    Ok(booking)
}

fn check_one_segment(booking: &Booking, named: &Places) -> Result<(), Refusal> {
    let foreign = |own: &Places| named.seats().iter().copied().find(|it| !own.seats().contains(it));
    let mut segments = booking.places.0.iter().map(|segment| &segment.places);
    let first = segments.clone().next().ok_or(Cause::NoPlaces(()))?;
    if segments.any(|own| foreign(own).is_none()) {
        return Ok(());
    }
    Err(Refusal::NotInHold { seat: foreign(first) })
}

fn remove_quantity(map: &SeatMap, booking: &mut Booking, mut count: u32, departed_stops: u16) {
    let lacking =
        booking.remaining_legs(departed_stops).map(|legs| seater::lacking(map, booking, legs));
    let worst = lacking.into_iter().flatten().map(|on_legs| on_legs.into_iter().max().unwrap_or(0));
    let groups = &mut booking.ride.groups;
    let without_place = Vec::from_iter(worst.enumerate());
    let anybody = (0..groups.len()).map(|index| (index, u32::MAX));
    for (index, at_most) in without_place.into_iter().rev().chain(anybody.rev()) {
        let removed = count.min(at_most).min(groups[index].count);
        groups[index].count -= removed;
        count -= removed;
    }
    groups.retain(|group| group.count > 0);
}

fn needed_places(map: &SeatMap, booking: &Booking, named: &Places) -> Stretches {
    let Booking { ride, places, .. } = booking;
    let mut needed = Stretches::default();
    for legs in places.intervals(map.legs()) {
        let mut held = party::held(map.layout(), places.on_leg(legs.from()));
        let mut excess = places.count_on(legs.from()).saturating_sub(ride.quantity());
        held.retain(|one| {
            let goes = excess > 0 && one.seat.is_some_and(|seat| named.seats().contains(&seat));
            excess -= u32::from(goes);
            !goes
        });
        for (one, _) in party::assign(map.layout(), &ride.groups, held).used {
            needed.add(one.places(), legs);
        }
    }
    needed
}
