//! The organisation that a row or a trip belongs to.

use client_sdk::ids::TripId;

use crate::error::{Code, Result};

const ORGANISATION_SUSPENDED: Code = Code::new("ORGANISATION_SUSPENDED", 403);

/// The `tenant_id` of what belongs to no organisation.
pub const PLATFORM: &str = "default";

/// What the ids of the organisation's trips start with.
pub fn trip_prefix(org: &str) -> String {
    format!("org.{org}:")
}

/// The organisation that the trip's id names, or [`PLATFORM`]. An event's show can belong to an
/// organisation without such an id, so the owner of a show is its `tenant_id`.
pub fn of_trip(trip: &TripId) -> &str {
    let parts = trip.as_str().strip_prefix("org.").and_then(|rest| rest.split_once(':'));
    parts.map_or(PLATFORM, |(id, _)| id)
}

/// Fails if the organisation is suspended, which it is if there is a reason.
pub fn ensure_active(suspension_reason: Option<&str>) -> Result<()> {
    let Some(reason) = suspension_reason else { return Ok(()) };
    Err(ORGANISATION_SUSPENDED.error(format!("the organisation is suspended: {reason}")))
}
