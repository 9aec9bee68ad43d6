//! An update ends no booking whose ride is over. It ends none of a passenger on board either, if the
//! zone has a place for each of them.
//!
//! Only the dispatcher's trips are checked, because their stops keep their indexes.

use std::collections::BTreeMap;

use actors::ids::{HoldId, Legs, TripId, ZoneNo};
use actors::seat_map::{HoldState, Manage, Places, Progress, SeatMap};

use super::bookings::live_bookings;
use super::{Event, Invariant, Subject};
use crate::trips::RIDE_PREFIX;

#[derive(Default)]
pub(super) struct OnBoard {
    /// The bookings of each trip after its last command.
    trips: BTreeMap<TripId, BTreeMap<HoldId, Booking>>,
}

struct Booking {
    legs: Legs,
    zone: ZoneNo,
    count: u32,
}

impl Invariant for OnBoard {
    fn name(&self) -> &'static str {
        "on_board"
    }

    fn demands(&self) -> &'static str {
        "no passenger on board loses a place while the vehicle has room"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, map, .. } = *event else { return Ok(()) };
        if !trip.as_str().starts_with(RIDE_PREFIX) {
            return Ok(());
        }
        let before = self.trips.insert(trip.clone(), bookings(map)).unwrap_or_default();
        let Some(Manage::Update(_)) = command.body.manage() else { return Ok(()) };
        let Some(progress) = map.progress(map.clock()) else { return Ok(()) };
        let after = live_bookings(map);
        for (id, lost) in before.iter().filter(|(id, _)| !after.contains_key(id)) {
            if let Some(why) = must_stay(map, &progress, lost, &before) {
                return Err(format!("trip {trip} at {position}: booking {id} has ended, {why}"));
            }
        }
        Ok(())
    }
}

/// Why an update had to keep one of the bookings that the trip had before it.
fn must_stay(
    map: &SeatMap,
    progress: &Progress,
    lost: &Booking,
    before: &BTreeMap<HoldId, Booking>,
) -> Option<&'static str> {
    if progress.is_over(lost.legs) {
        return Some("but its ride is over");
    }
    // No ride starts at a stop that has become the last one.
    let has_boarded =
        |it: &Booking| progress.has_left(it.legs.from()) && it.legs.from() < map.trip().leg_count();
    let is_on_board = |it: &Booking| has_boarded(it) && !progress.is_over(it.legs);
    let on_board = before.values().filter(|it| it.zone == lost.zone && is_on_board(it));
    let has_room = on_board.map(|it| it.count).sum::<u32>() <= map.layout().capacity(lost.zone);
    (is_on_board(lost) && has_room).then_some("but its party is on board and the vehicle has room")
}

/// The bookings whose ride is served.
fn bookings(map: &SeatMap) -> BTreeMap<HoldId, Booking> {
    let sold = live_bookings(map).into_iter().filter(|(_, it)| it.state() == HoldState::Sold);
    let bookings = sold.filter_map(|(id, booking)| {
        let zone = match (&booking.ride, &booking.records[0].places) {
            (Some(ride), _) => map.layout().find_zone(&ride.groups[0].zone)?,
            (None, Places::Quantity { zone, .. }) => *zone,
            (None, Places::Seats(seats)) => {
                map.hold_details(id)?.layout.seats()[seats[0].index()].zone
            }
        };
        Some((id, Booking { legs: booking.legs()?, zone, count: booking.quantity() }))
    });
    bookings.collect()
}
