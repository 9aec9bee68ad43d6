//! Output form of a hold's present places.

use client_sdk::ids::TripId;
use client_sdk::{Client, TripView, pb, ride_text, seat_changes};
use serde::Serialize;

use super::ride::RideView;
use super::value::{id_text, legs_text, places_text};

/// Stands where the places of a displaced booking would.
pub(crate) const NO_PLACE: &str = "no place";

#[derive(Debug, Serialize)]
pub(crate) struct PlacesView {
    seats: Vec<String>,
    zone: String,
    quantity: u32,
    legs: Option<String>,
    moved: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    segments: Vec<SegmentView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ride: Option<RideView>,
    #[serde(skip)]
    note: String,
    #[serde(skip)]
    wire_ride: Option<Box<pb::Ride>>,
}

impl From<&pb::HoldPlaces> for PlacesView {
    fn from(places: &pb::HoldPlaces) -> Self {
        let pb::HoldPlaces { seats, zone, quantity, legs, moved, segments, ride } = places.clone();
        Self {
            seats,
            zone,
            quantity,
            legs: legs.map(legs_text),
            moved,
            segments: segments.into_iter().map(SegmentView::from).collect(),
            note: ride.as_ref().map(|ride| ride_text(ride, &[])).unwrap_or_default(),
            ride: ride.as_deref().map(RideView::from),
            wire_ride: ride,
        }
    }
}

impl PlacesView {
    /// Replaces the numbers of the stops in its note with their names.
    pub(crate) async fn name_stops(&mut self, client: &Client, trip: &TripId) {
        if let Some(ride) = &self.wire_ride {
            self.note = ride_text(ride, &stops_for_names(client, trip).await);
        }
    }

    /// The seats, the general admission or the segments, in one line.
    pub(crate) fn text(&self) -> String {
        let places = places_text(&self.seats, &self.zone, self.quantity);
        match &self.segments[..] {
            [] if places.is_empty() => NO_PLACE.to_owned(),
            [] => places,
            split => segments_text(split),
        }
    }

    pub(crate) fn lines(&self) -> [(&str, String); 3] {
        let moved = if self.moved { " (moved since the hold was granted)" } else { "" };
        let (places, legs) = match &self.segments[..] {
            [] if self.seats.is_empty() && self.quantity == 0 => (self.text(), String::new()),
            [] => (self.text() + moved, self.legs.clone().unwrap_or_default()),
            _ => (self.text() + moved, String::new()),
        };
        [("places", places), ("legs", legs), ("note", self.note.clone())]
    }
}

/// The places of a booking between two seat changes.
#[derive(Debug, Serialize)]
pub(crate) struct SegmentView {
    hold: String,
    seats: Vec<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    zone: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    quantity: Option<u32>,
    legs: Option<String>,
}

impl From<pb::SeatSegment> for SegmentView {
    fn from(pb::SeatSegment { hold_id, seats, legs, zone, quantity }: pb::SeatSegment) -> Self {
        let quantity = (quantity > 0).then_some(quantity);
        Self { hold: id_text(&hold_id), seats, zone, quantity, legs: legs.map(legs_text) }
    }
}

/// Formats segments as in `1A on 0..1, 4B on 1..3`.
pub(crate) fn segments_text(segments: &[SegmentView]) -> String {
    let text = |it: &SegmentView| {
        let places = places_text(&it.seats, &it.zone, it.quantity.unwrap_or(0));
        format!("{places} on {}", it.legs.as_deref().unwrap_or_default())
    };
    Vec::from_iter(segments.iter().map(text)).join(", ")
}

/// The stops of a trip, to name them in a result. They are given by number if the trip cannot be
/// read, so that the result is still printed.
pub(crate) async fn stops_for_names(client: &Client, trip: &TripId) -> Vec<pb::Stop> {
    client.trip(trip, TripView::default()).await.map(|trip| trip.stops).unwrap_or_default()
}

/// The seat changes of a split booking.
pub(crate) async fn named_changes(
    client: &Client,
    trip: &TripId,
    segments: &[pb::SeatSegment],
) -> Vec<String> {
    if segments.is_empty() {
        return Vec::new();
    }
    seat_changes(segments, &stops_for_names(client, trip).await)
}
