//! What a lookup says about a booking's ride and places, whether or not the two differ.

use crate::pb::{GetHoldResponse, Legs, Ride, SeatSegment};

impl Ride {
    /// The most members of the party who lack a place on one remaining leg, once the trip has left
    /// this many stops.
    #[must_use]
    pub fn missing_after(&self, departed_stops: u32) -> u32 {
        if self.legs.is_none() {
            return if self.displaced { self.quantity } else { 0 };
        }
        // A leg is past once the trip has left the stop at which it ends.
        let is_remaining = |legs: Legs| legs.to >= departed_stops;
        let remaining = self.missing.iter().filter(|gap| gap.legs.is_some_and(is_remaining));
        remaining.map(|gap| gap.quantity).max().unwrap_or(0)
    }
}

impl SeatSegment {
    /// The number of its seats or general-admission places.
    #[must_use]
    pub fn size(&self) -> u32 {
        self.seats.len() as u32 + self.quantity
    }
}

impl GetHoldResponse {
    /// Whether its ride is not over, and it lacks a place on a remaining leg or is not served.
    #[must_use]
    pub fn is_displaced(&self) -> bool {
        self.ride.as_ref().is_some_and(|ride| ride.displaced)
    }

    /// How many travel on it, with or without a place.
    #[must_use]
    pub fn party_size(&self) -> u32 {
        let places = self.quantity.max(self.seats.len() as u32);
        self.ride.as_ref().map_or(places, |ride| ride.quantity)
    }

    /// The legs that it travels, over all its segments. `None` if the trip serves none of them.
    #[must_use]
    pub fn ride_legs(&self) -> Option<Legs> {
        if let Some(ride) = &self.ride {
            return ride.legs;
        }
        let last = self.segments.last().and_then(|segment| segment.legs);
        self.legs.map(|legs| Legs { to: last.unwrap_or(legs).to, ..legs })
    }

    /// Its places in travel order: one segment unless it is split, and none if it has no place.
    #[must_use]
    pub fn place_segments(&self) -> Vec<SeatSegment> {
        if !self.segments.is_empty() {
            return self.segments.clone();
        }
        let only = SeatSegment {
            hold_id: self.hold_id.clone(),
            seats: self.seats.clone(),
            legs: self.legs,
            zone: self.zone.clone(),
            quantity: self.quantity,
        };
        if only.size() == 0 { Vec::new() } else { vec![only] }
    }

    /// Whether its places could have been sold as they are: the whole party has seats, or general
    /// admission in one zone, on every leg that it travels.
    #[must_use]
    pub fn has_plain_places(&self) -> bool {
        let Some(ride) = &self.ride else { return true };
        let seats_the_party = |segment: &SeatSegment| segment.seats.len() == ride.quantity as usize;
        ride.legs.is_some() && ride.missing.is_empty() && self.segments.iter().all(seats_the_party)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pb::MissingPlaces;

    fn legs(from: u32, to: u32) -> Option<Legs> {
        Some(Legs { from, to })
    }

    #[test]
    fn a_gap_counts_until_the_trip_has_left_its_last_stop() {
        let gap = |legs, quantity| MissingPlaces { legs, quantity };
        let missing = vec![gap(legs(0, 1), 3), gap(legs(2, 3), 1)];
        let ride = Ride { legs: legs(0, 4), quantity: 3, missing, ..Ride::default() };
        assert_eq!([0, 1, 2, 3, 4].map(|departed| ride.missing_after(departed)), [3, 3, 1, 1, 0]);

        let not_served = Ride { quantity: 2, displaced: true, ..Ride::default() };
        assert_eq!(not_served.missing_after(9), 2);
    }

    #[test]
    fn a_booking_without_a_place_keeps_its_party_and_legs() {
        let missing = vec![MissingPlaces { legs: legs(1, 3), quantity: 2 }];
        let ride = Ride { legs: legs(1, 3), quantity: 2, missing, ..Ride::default() };
        let booking =
            GetHoldResponse { legs: legs(1, 3), ride: Some(ride.into()), ..Default::default() };
        assert_eq!((booking.party_size(), booking.ride_legs()), (2, legs(1, 3)));
        assert_eq!((booking.place_segments(), booking.has_plain_places()), (Vec::new(), false));
    }
}
