//! Whether the cluster accepts holds on a trip.
//!
//! This binds every sales channel. `sales::catalog::sale_state` decides whether the shop sells.

use base::time::Time;
use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

#[derive(Clone, Copy, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = SaleState)]
pub(crate) enum HoldAcceptance {
    Open,
    /// The trip's rules open the sale later.
    NotYetOpen,
    /// The trip is frozen.
    Paused,
    /// By a command, or by the trip's rules.
    Closed,
}

impl HoldAcceptance {
    /// For a ride that starts at `departure`.
    pub(crate) fn of(trip: &pb::GetTripResponse, departure: Option<Time>) -> Self {
        let rules = trip.rules.unwrap_or_default();
        let cutoff = departure.filter(|_| rules.close_at_departure);
        let cutoff = cutoff.map(|at| Time(at.0.saturating_add(rules.close_offset_ms)));
        let mut ends = cutoff.into_iter().chain(Time::from_wire(rules.sale_closes_at_ms));
        if trip.closed || ends.any(Time::has_passed) {
            Self::Closed
        } else if trip.frozen {
            Self::Paused
        } else if Time::from_wire(rules.sale_opens_at_ms).is_none_or(Time::has_passed) {
            Self::Open
        } else {
            Self::NotYetOpen
        }
    }
}
