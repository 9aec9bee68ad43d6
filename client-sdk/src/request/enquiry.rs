//! The items of an enquiry.

use proto::ids::{Legs, TripId};
use proto::pb;

use crate::position::Position;

/// A question about one ride, for [`Client::enquire`](crate::Client::enquire).
#[derive(Clone, Debug)]
#[must_use]
pub struct Enquiry {
    pub(crate) trip: TripId,
    pub(crate) after: Position,
    /// Without the trip and the position.
    pub(crate) wire: pb::Enquiry,
}

impl Enquiry {
    /// Asks about the whole trip, for general sale.
    pub fn new(trip: &TripId) -> Self {
        Self { trip: trip.clone(), after: Position::default(), wire: pb::Enquiry::default() }
    }

    /// Asks about these legs.
    pub fn legs(mut self, legs: Legs) -> Self {
        self.wire.legs = Some(pb::Legs { from: legs.from().into(), to: legs.to().into() });
        self
    }

    /// Asks about the ride between two stops, each by id, station or name. An empty one is the
    /// first or last stop.
    pub fn between(mut self, from: impl Into<String>, to: impl Into<String>) -> Self {
        self.wire.from_stop = from.into();
        self.wire.to_stop = to.into();
        self
    }

    /// Counts what a hold with this channel, class and entitlements can get.
    pub fn seller(mut self, seller: pb::Seller) -> Self {
        self.wire.seller = Some(seller);
        self
    }

    /// Also asks in which zones this many passengers can sit together.
    pub fn party_size(mut self, passengers: u32) -> Self {
        self.wire.party_size = passengers;
        self
    }

    /// Makes it a read of one's own write; see [`Client::trip_after`](crate::Client::trip_after).
    pub fn after(mut self, position: Position) -> Self {
        self.after = position;
        self
    }
}
