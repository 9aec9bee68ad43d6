//! The links between the old and new bookings of an exchange, as JSON.

use base::tenant;
use client_sdk::ids::TripId;
use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

use super::{id_text, non_empty};

/// How an exchange relates a booking to others.
#[derive(Serialize, ToSchema)]
pub(crate) struct ExchangeLinks {
    /// The bookings that this one replaces, or will replace once it is confirmed.
    replaces: Vec<BookingLink>,
    /// The new bookings of the last exchange that has replaced this one or some of its places. In
    /// the feed, only the `cancelled` that the exchange has made lists them.
    replaced_by: Vec<BookingLink>,
    /// Staff have rebooked the buyer, who did not ask for it. Refers to `replaced_by` unless that
    /// is empty, and otherwise to `replaces`.
    rebooked: bool,
}

impl ExchangeLinks {
    /// `trip` is that of the booking which has the links.
    pub(crate) fn new(trip: &str, links: &pb::ExchangeLinks) -> Self {
        let prefix = prefix_of_readers(trip);
        let view = |link: &pb::BookingLink| BookingLink::within(&prefix, link);
        Self {
            replaces: links.replaces.iter().map(view).collect(),
            replaced_by: links.replaced_by.iter().map(view).collect(),
            rebooked: links.rebooked,
        }
    }
}

/// What the ids of those trips start with that every key which reaches `trip` also reaches.
fn prefix_of_readers(trip: &str) -> String {
    let trip = trip.parse::<TripId>();
    match trip.as_ref().map_or(tenant::PLATFORM, tenant::of_trip) {
        tenant::PLATFORM => String::new(),
        org => tenant::trip_prefix(org),
    }
}

/// A booking on any trip.
#[derive(Serialize, ToSchema)]
pub(crate) struct BookingLink {
    /// Null if the link is on an organisation's trip, and leads to a trip that is not its own.
    trip_id: Option<String>,
    hold_id: String,
}

impl BookingLink {
    /// Leaves out the trip unless its id starts with `prefix`.
    fn within(prefix: &str, link: &pb::BookingLink) -> Self {
        let view = Self::from(link);
        if link.trip_id.starts_with(prefix) { view } else { Self { trip_id: None, ..view } }
    }
}

impl From<&pb::BookingLink> for BookingLink {
    fn from(link: &pb::BookingLink) -> Self {
        Self {
            trip_id: non_empty(&link.trip_id),
            hold_id: id_text(&link.hold_id).unwrap_or_default(),
        }
    }
}
