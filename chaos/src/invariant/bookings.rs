//! The live holds and bookings of a trip, each with all its segments.

use std::collections::BTreeMap;

use actors::feed::FeedChange;
use actors::ids::{HoldId, Legs};
use actors::seat_map::{HoldDetails, HoldFilter, HoldState, HoldView, Ride, SeatMap};

use super::exchanges::is_unreported;

/// A live hold or booking.
pub(super) struct Booking {
    /// Its records in travel order, including those that occupy nothing.
    pub(super) records: Vec<HoldView>,
    /// The records that occupy places, in travel order.
    pub(super) seated: Vec<HoldView>,
    /// What was sold, if its places differ from that.
    pub(super) ride: Option<Ride>,
    /// Whether it is an exchange that shares places with a booking. Its first record then lists all
    /// its places, and the others occupy those that are not shared.
    pub(super) is_sharing: bool,
}

impl Booking {
    pub(super) fn state(&self) -> HoldState {
        self.records[0].state
    }

    /// The size of its party.
    pub(super) fn quantity(&self) -> u32 {
        self.ride.as_ref().map_or(self.records[0].places.count(), Ride::quantity)
    }

    /// The part of its ride that the trip serves.
    pub(super) fn legs(&self) -> Option<Legs> {
        match &self.ride {
            Some(ride) => ride.legs(),
            None => Legs::new(self.records[0].legs.from(), self.records.last()?.legs.to()).ok(),
        }
    }

    /// How many places it has on a leg.
    pub(super) fn places_on(&self, leg: u16) -> u32 {
        self.seated.iter().filter(|it| covers(it.legs, leg)).map(|it| it.places.count()).sum()
    }
}

/// By the id of the booking. Blocks are left out.
pub(super) fn live_bookings(map: &SeatMap) -> BTreeMap<HoldId, Booking> {
    let mut bookings = BTreeMap::<HoldId, Booking>::new();
    let mut live = map.list_holds(&HoldFilter::default(), usize::MAX);
    live.sort_by_key(|one| (!is_unreported(&one.options), one.hold.legs.from()));
    for HoldDetails { hold, options, .. } in live {
        let booking = bookings.entry(options.split_of().unwrap_or(hold.id)).or_insert_with(|| {
            let ride = options.sold_ride().cloned();
            let is_sharing = is_unreported(&options);
            Booking { records: Vec::new(), seated: Vec::new(), ride, is_sharing }
        });
        if !options.is_unseated() {
            booking.seated.push(hold.clone());
        }
        booking.records.push(hold);
    }
    bookings
}

/// The hold, booking or block that a change belongs to. It can name a later segment.
pub(super) fn booking_of(change: &FeedChange) -> Option<HoldId> {
    change.options.split_of().or(change.change.hold)
}

pub(super) fn covers(legs: Legs, leg: u16) -> bool {
    (legs.from()..legs.to()).contains(&leg)
}
