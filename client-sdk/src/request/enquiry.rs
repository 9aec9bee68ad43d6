//! The items of an enquiry.

use proto::ids::{Legs, TripId};
use proto::pb;
use proto::pipeline::enquire::ItemRef;

use crate::position::Position;

/// A question about one ride, for [`Client::enquire`](crate::Client::enquire).
#[derive(Clone, Debug)]
#[must_use]
pub struct Enquiry {
    pub(crate) trip: TripId,
    pub(crate) after: Position,
    legs: Option<pb::Legs>,
    from_stop: Box<str>,
    to_stop: Box<str>,
    /// Boxed, because each method moves the whole item.
    seller: Option<Box<pb::Seller>>,
    party_size: u32,
}

impl Enquiry {
    /// Asks about the whole trip, for general sale.
    pub fn new(trip: &TripId) -> Self {
        Self {
            trip: trip.clone(),
            after: Position::default(),
            legs: None,
            from_stop: Box::default(),
            to_stop: Box::default(),
            seller: None,
            party_size: 0,
        }
    }

    pub(crate) fn to_wire(&self, min_position: u64) -> ItemRef<'_> {
        ItemRef {
            trip_id: self.trip.as_str(),
            legs: self.legs,
            from_stop: &self.from_stop,
            to_stop: &self.to_stop,
            seller: self.seller.as_deref(),
            party_size: self.party_size,
            min_position,
        }
    }

    /// Asks about these legs.
    pub fn legs(mut self, legs: Legs) -> Self {
        self.legs = Some(pb::Legs { from: legs.from().into(), to: legs.to().into() });
        self
    }

    /// Asks about the ride between two stops, each by id, station or name. An empty one is the
    /// first or last stop.
    pub fn between(mut self, from: impl Into<String>, to: impl Into<String>) -> Self {
        self.from_stop = from.into().into_boxed_str();
        self.to_stop = to.into().into_boxed_str();
        self
    }

    /// Counts what a hold with this channel, class and entitlements can get.
    pub fn seller(mut self, seller: pb::Seller) -> Self {
        self.seller = Some(Box::new(seller));
        self
    }

    /// Also asks in which zones this many passengers can sit together.
    pub fn party_size(mut self, passengers: u32) -> Self {
        self.party_size = passengers;
        self
    }

    /// Makes it a read of one's own write; see [`Client::trip_after`](crate::Client::trip_after).
    pub fn after(mut self, position: Position) -> Self {
        self.after = position;
        self
    }
}
