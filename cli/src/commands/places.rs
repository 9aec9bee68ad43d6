//! Output form of a hold's present places.

use client_sdk::pb;
use serde::Serialize;

use crate::output::optional;
use crate::value::{legs_text, places_text};

#[derive(Debug, Serialize)]
pub(crate) struct PlacesView {
    seats: Vec<String>,
    zone: String,
    quantity: u32,
    legs: Option<String>,
    moved: bool,
}

impl From<&pb::HoldPlaces> for PlacesView {
    fn from(places: &pb::HoldPlaces) -> Self {
        let pb::HoldPlaces { seats, zone, quantity, legs, moved } = places.clone();
        Self { seats, zone, quantity, legs: legs.map(legs_text), moved }
    }
}

impl PlacesView {
    pub(super) fn lines(&self) -> [(&str, String); 2] {
        let moved = if self.moved { " (moved since the hold was granted)" } else { "" };
        let places = places_text(&self.seats, &self.zone, self.quantity);
        [("places", places + moved), ("legs", optional(self.legs.as_ref()))]
    }
}
