//! The request that opens a trip.

use bytes::Bytes;
use proto::ids::{CommandId, TripId};
use proto::pb;

use super::command_bytes;
use crate::layout::{Layout, LayoutDocument, wire_layout};

/// Opens a trip for sale.
///
/// Without an explicit id, opening the same trip again is a retry and returns the original result.
#[derive(Clone, Debug, PartialEq)]
pub struct OpenTrip {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key, derived from the trip id if `None`.
    pub id: Option<CommandId>,
    /// The display title.
    pub title: String,
    /// The seating plan.
    pub layout: pb::Layout,
    /// At least two stops, or empty for a single leg.
    pub stops: Vec<pb::Stop>,
    /// The sale rules. Zero values select the defaults.
    pub rules: pb::SaleRules,
}

impl OpenTrip {
    /// Creates a single-leg trip with default rules.
    #[must_use]
    pub fn new(trip: &TripId, layout: &Layout) -> Self {
        Self::with_wire_layout(trip, wire_layout(layout))
    }

    /// Like [`OpenTrip::new`], with the positions, labels and shapes of a layout file.
    #[must_use]
    pub fn from_document(trip: &TripId, document: &LayoutDocument) -> Self {
        Self::with_wire_layout(trip, document.to_wire())
    }

    /// Like [`OpenTrip::new`], with a layout already converted for reuse across many trips.
    #[must_use]
    pub fn with_wire_layout(trip: &TripId, layout: pb::Layout) -> Self {
        Self {
            trip: trip.clone(),
            id: None,
            title: String::new(),
            layout,
            stops: Vec::new(),
            rules: pb::SaleRules::default(),
        }
    }

    /// Sets the title.
    #[must_use]
    pub fn title(mut self, title: impl Into<String>) -> Self {
        self.title = title.into();
        self
    }

    /// Sets the stops.
    #[must_use]
    pub fn stops(mut self, stops: Vec<pb::Stop>) -> Self {
        self.stops = stops;
        self
    }

    /// Sets the stops from names alone.
    #[must_use]
    pub fn stop_names(self, names: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let stop = |name: String| pb::Stop { name, ..Default::default() };
        self.stops(names.into_iter().map(Into::into).map(stop).collect())
    }

    /// Sets the rules.
    #[must_use]
    pub fn rules(mut self, rules: pb::SaleRules) -> Self {
        self.rules = rules;
        self
    }

    /// See [`OpenTripWith::source`].
    #[must_use]
    pub fn source(self, source: u64) -> OpenTripWith {
        OpenTripWith::from(self).source(source)
    }

    /// See [`OpenTripWith::source_key`].
    #[must_use]
    pub fn source_key(self, key: impl Into<String>) -> OpenTripWith {
        OpenTripWith::from(self).source_key(key)
    }
}

/// An [`OpenTrip`] with optional fields.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct OpenTripWith {
    pub(crate) trip: TripId,
    pub(crate) request: pb::OpenTripRequest,
}

impl OpenTripWith {
    /// Tags the trip with its origin, such as the [`source_tag`] of a timetable.
    #[must_use]
    pub fn source(mut self, source: u64) -> Self {
        self.request.source = source;
        self
    }

    /// Identifies the trip within its source, in at most 512 bytes.
    #[must_use]
    pub fn source_key(mut self, key: impl Into<String>) -> Self {
        self.request.source_key = key.into();
        self
    }

    /// Opens the trip with these rides off sale. It does not change a trip that is open already.
    #[must_use]
    pub fn suspensions(mut self, suspensions: impl IntoIterator<Item = pb::Suspension>) -> Self {
        self.request.suspensions.extend(suspensions);
        self.request.guard_suspensions();
        self
    }
}

impl From<OpenTrip> for OpenTripWith {
    fn from(open: OpenTrip) -> Self {
        let request = pb::OpenTripRequest {
            trip_id: open.trip.as_str().to_owned(),
            command_id: open.id.map_or_else(Bytes::new, command_bytes),
            title: open.title,
            layout: Some(open.layout),
            stops: open.stops,
            rules: Some(open.rules),
            ..Default::default()
        };
        Self { trip: open.trip, request }
    }
}

/// Hashes a name for [`OpenTrip::source`]. The result is stable across releases and never 0.
#[must_use]
pub fn source_tag(name: &str) -> u64 {
    xxhash_rust::xxh3::xxh3_64(name.as_bytes()).max(1)
}
