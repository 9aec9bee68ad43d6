//! Output form of a hold's present places.

use client_sdk::ids::TripId;
use client_sdk::{Client, TripView, pb, seat_changes};
use serde::Serialize;

use super::value::{id_text, legs_text, places_text};

#[derive(Debug, Serialize)]
pub(crate) struct PlacesView {
    seats: Vec<String>,
    zone: String,
    quantity: u32,
    legs: Option<String>,
    moved: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    segments: Vec<SegmentView>,
}

impl From<&pb::HoldPlaces> for PlacesView {
    fn from(places: &pb::HoldPlaces) -> Self {
        let pb::HoldPlaces { seats, zone, quantity, legs, moved, segments } = places.clone();
        let segments = segments.into_iter().map(SegmentView::from).collect();
        Self { seats, zone, quantity, legs: legs.map(legs_text), moved, segments }
    }
}

impl PlacesView {
    pub(crate) fn lines(&self) -> [(&str, String); 2] {
        let moved = if self.moved { " (moved since the hold was granted)" } else { "" };
        let places = places_text(&self.seats, &self.zone, self.quantity);
        match &self.segments[..] {
            [] => [("places", places + moved), ("legs", self.legs.clone().unwrap_or_default())],
            split => [("places", segments_text(split) + moved), ("legs", String::new())],
        }
    }
}

/// The seats of a split booking between two seat changes.
#[derive(Debug, Serialize)]
pub(crate) struct SegmentView {
    hold: String,
    seats: Vec<String>,
    legs: Option<String>,
}

impl From<pb::SeatSegment> for SegmentView {
    fn from(pb::SeatSegment { hold_id, seats, legs }: pb::SeatSegment) -> Self {
        Self { hold: id_text(&hold_id), seats, legs: legs.map(legs_text) }
    }
}

/// Formats segments as in `1A on 0..1, 4B on 1..3`.
pub(crate) fn segments_text(segments: &[SegmentView]) -> String {
    let text = |it: &SegmentView| {
        format!("{} on {}", it.seats.join(" "), it.legs.as_deref().unwrap_or_default())
    };
    Vec::from_iter(segments.iter().map(text)).join(", ")
}

/// The seat changes of a split booking. Stops are given by number if the trip cannot be read, so
/// that a granted hold is still printed.
pub(crate) async fn named_changes(
    client: &Client,
    trip: &TripId,
    segments: &[pb::SeatSegment],
) -> Vec<String> {
    if segments.is_empty() {
        return Vec::new();
    }
    let trip = client.trip(trip, TripView::default()).await;
    seat_changes(segments, &trip.map(|trip| trip.stops).unwrap_or_default())
}
