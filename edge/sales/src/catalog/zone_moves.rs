//! A planned move of a booking to another zone, and its refund. The orders work out the amount.

use std::collections::BTreeSet;

use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

/// The places that an update would give a booking, in the form of its hold.
pub(crate) struct NewPlaces {
    pub(crate) hold: pb::GetHoldResponse,
    /// The update lists each segment of a split booking by itself.
    pub(crate) is_segment: bool,
}

impl NewPlaces {
    /// `None` for a hold that ends, or gets no place.
    pub(crate) fn of_move(one: &pb::Move) -> Option<Self> {
        let old = one.hold.as_ref()?;
        let first_zone = one.new_zones.first()?;
        let is_standing = one.new_seats.is_empty();
        let hold = pb::GetHoldResponse {
            hold_id: if old.split_of.is_empty() { &old.hold_id } else { &old.split_of }.clone(),
            seats: one.new_seats.clone(),
            zone: if is_standing { first_zone.clone() } else { String::new() },
            quantity: if is_standing { old.party_size() } else { 0 },
            legs: one.new_legs.or(old.legs),
            segments: one.new_segments.clone(),
            ride: one.new_ride.clone(),
            ..Default::default()
        };
        let is_split = !old.segments.is_empty() || !old.split_of.is_empty();
        Some(Self { hold, is_segment: is_split && !one.is_kept })
    }
}

/// What a booking that travels in another zone gets back after its ride.
#[derive(Serialize, ToSchema)]
pub struct ZoneRefund {
    /// In minor units. Null if it is not known yet.
    pub(crate) amount: Option<i64>,
    pub(crate) currency: String,
    /// The zones whose missing fare leaves the amount unknown.
    pub(crate) zones_without_fare: BTreeSet<String>,
}
