//! The organisation that a row or a trip belongs to.

use client_sdk::ids::TripId;

/// The `tenant_id` of what belongs to no organisation.
pub const PLATFORM: &str = "default";

/// The id of the trip's organisation, or [`PLATFORM`].
pub fn of_trip(trip: &TripId) -> &str {
    let parts = trip.as_str().strip_prefix("org.").and_then(|rest| rest.split_once(':'));
    parts.map_or(PLATFORM, |(id, _)| id)
}
