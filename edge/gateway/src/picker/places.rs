//! The places of one hold, with their labels, ticket types and prices.

use std::sync::Arc;

use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

use super::prices::is_same_name;
use super::spots::{Spot, spots};
use super::tokens::{Position, StoredPlace, Token};
use crate::inventory::names::{NameMapping, NamesId};
use crate::inventory::seating::Directory;
use crate::inventory::views::{id_text, non_empty};

pub(super) struct CartHold {
    pub(super) id: String,
    pub(super) hold: pb::GetHoldResponse,
    /// The names of its boarding and alighting stop.
    pub(super) stops: [Option<String>; 2],
    /// Whether the cluster chose the seats.
    pub(super) chosen: bool,
    pub(super) places: Vec<Place>,
    pub(super) directory: Arc<Directory>,
}

/// With the names of its stops, everything about a place that the version covers.
#[derive(Clone, Serialize, ToSchema)]
#[schema(as = PickerPlace)]
pub(super) struct Place {
    /// Stays the same when other places change, and when the place is reseated.
    pub(super) id: String,
    pub(super) trip_id: String,
    /// Null for general admission, and while it has no place.
    pub(super) seat: Option<String>,
    /// The seat or zone as the buyer sees it.
    pub(super) label: String,
    pub(super) zone: String,
    pub(super) from_stop: u32,
    pub(super) to_stop: u32,
    fare_class: Option<String>,
    pub(super) ticket_type: Option<String>,
    /// In minor units. Null if the token has no price for the place, or its terms are outdated.
    pub(super) price: Option<u64>,
    /// True if an update has left it without a place on a remaining leg. It stays paid for or sold.
    #[serde(skip_serializing_if = "Option::is_none")]
    displaced: Option<bool>,
    /// An update has left the place without a price until the token has new terms.
    #[serde(skip)]
    pub(super) outdated: bool,
    /// Where it was before an update moved it to another price.
    #[serde(skip)]
    pub(super) moved_from: Option<Position>,
    #[serde(skip)]
    names_id: Option<NamesId>,
}

/// A trip in the names that its holds were read with.
pub(super) struct TripNames {
    pub(super) read: Arc<pb::GetTripResponse>,
    /// Empty if the cart has no seats on the trip.
    pub(super) directory: Arc<Directory>,
    /// From each earlier id with which a place was stored.
    pub(super) mappings: Vec<(NamesId, NameMapping)>,
}

impl TripNames {
    fn id(&self) -> Option<NamesId> {
        NamesId::from_wire(self.read.names_id)
    }

    /// `None` unless the names have changed since the position was stored.
    fn mapping(&self, position: &Position) -> Option<&NameMapping> {
        self.mappings.iter().find(|(id, _)| Some(*id) == position.names_id).map(|(_, it)| it)
    }

    /// The present name of the position's zone, if that is known and still exists.
    fn zone<'a>(&'a self, position: &'a Position) -> Option<&'a String> {
        let zone = position.zone.as_ref()?;
        self.mapping(position).map_or(Some(zone), |mapping| mapping.zones.get(zone))
    }
}

impl CartHold {
    /// `None` if the directory lacks one of the seats.
    pub(super) fn new(token: &Token, hold: pb::GetHoldResponse, trip: &TripNames) -> Option<Self> {
        let id = id_text(&hold.hold_id).unwrap_or_default();
        let stored = Vec::from_iter(token.row.places.iter().filter(|place| place.hold_id == id));
        let chosen = !hold.seats.is_empty() && stored.iter().any(|place| place.chosen);
        let pb::Legs { from, to } = hold.ride_legs().or(hold.legs).unwrap_or_default();
        let directory = trip.directory.clone();
        let spots = spots(&hold, &directory)?;
        let matched = match_places(&spots, trip, stored);
        let mut places = Vec::new();
        for (index, (spot, stored)) in spots.into_iter().zip(matched).enumerate() {
            let mut place = Place {
                id: stored.map_or_else(|| place_id(&id, index), |it| it.id.clone()),
                trip_id: hold.trip_id.clone(),
                seat: spot.seat,
                label: spot.label,
                zone: spot.zone,
                from_stop: from,
                to_stop: to,
                fare_class: non_empty(&hold.fare_class),
                ticket_type: stored.and_then(|it| it.ticket_type.clone()),
                price: None,
                displaced: spot.is_displaced.then_some(true),
                outdated: false,
                moved_from: None,
                names_id: trip.id(),
            };
            match stored.and_then(|it| it.quote) {
                Some(quote) if hold.state() != pb::HoldState::Held => place.price = quote.price,
                _ => place.apply_terms(token, trip, stored.map(|it| &it.position)),
            }
            places.push(place);
        }
        let stop = |index: u32| non_empty(&trip.read.stops.get(index as usize)?.name);
        Some(Self { id, hold, stops: [stop(from), stop(to)], chosen, places, directory })
    }

    pub(super) fn is_held(&self) -> bool {
        self.hold.state() == pb::HoldState::Held
    }
}

impl Place {
    fn apply_terms(&mut self, token: &Token, trip: &TripNames, stored: Option<&Position>) {
        self.moved_from = stored.filter(|it| self.has_moved_price(token, trip, it)).cloned();
        self.outdated =
            self.moved_from.is_some() || token.terms.is_outdated(&self.trip_id, &self.zone);
        if !self.outdated {
            (self.ticket_type, self.price) = self.offer_in(token, &self.zone);
        }
    }

    /// The ticket type and price that it would have in a zone.
    fn offer_in(&self, token: &Token, zone: &str) -> (Option<String>, Option<u64>) {
        let prices = token.terms.prices(&self.trip_id, zone);
        let offered = prices.ticket_type(self.ticket_type.as_deref());
        let class = self.fare_class.as_deref().unwrap_or_default();
        let price = prices.price(class, offered.as_deref(), self.to_stop - self.from_stop);
        (offered, price)
    }

    /// Whether an update since the terms were written has put the seat in a zone with another
    /// price, or in one that is not for sale.
    fn has_moved_price(&self, token: &Token, trip: &TripNames, stored: &Position) -> bool {
        let Some(written) = token.written.trip(&self.trip_id) else { return false };
        let is_updated = written.names_id != trip.id() && trip.mapping(stored).is_some();
        let is_standing = self.seat.is_none() && stored.seat.is_none() && self.displaced.is_none();
        if !is_updated || is_standing || stored.zone.is_none() {
            return false;
        }
        match trip.zone(stored) {
            None => written.names_zones(),
            Some(zone) if *zone == self.zone => false,
            Some(zone) => {
                let is_closed = |zone| token.terms.check_for_sale(&self.trip_id, zone).is_err();
                is_closed(zone)
                    || is_closed(&self.zone)
                    || self.offer_in(token, zone).1 != self.offer_in(token, &self.zone).1
            }
        }
    }

    pub(super) fn stored(&self, hold_id: &str, chosen: bool) -> StoredPlace {
        let present = || Position {
            names_id: self.names_id,
            seat: self.seat.clone(),
            label: Some(self.label.clone()),
            zone: Some(self.zone.clone()),
        };
        StoredPlace {
            id: self.id.clone(),
            hold_id: hold_id.to_owned(),
            position: self.moved_from.clone().unwrap_or_else(present),
            ticket_type: self.ticket_type.clone(),
            chosen,
            quote: None,
        }
    }
}

pub(super) fn place_id(first_hold_id: &str, index: usize) -> String {
    format!("{first_hold_id}.{index}")
}

/// The entry of each place of a hold: by its seat, or after a reseating by its zone, or else in
/// order. An update can pass a seat's name to another seat, so after one the label identifies it.
/// Earlier releases stored no entries.
fn match_places<'a>(
    spots: &[Spot],
    trip: &TripNames,
    mut stored: Vec<&'a StoredPlace>,
) -> Vec<Option<&'a StoredPlace>> {
    let mut matched = vec![None; spots.len()];
    let mut pass = |fits: &dyn Fn(&Spot, &Position) -> bool| {
        for (spot, entry) in spots.iter().zip(&mut matched).filter(|(_, it)| it.is_none()) {
            let found = stored.iter().position(|it| fits(spot, &it.position));
            *entry = found.map(|at| stored.remove(at));
        }
    };
    pass(&|spot, it| match (&spot.seat, trip.mapping(it)) {
        (None, _) => false,
        (Some(seat), None) => it.seat.as_ref().is_some_and(|own| is_same_name(own, seat)),
        (Some(_), Some(_)) => it.label.as_ref() == Some(&spot.label),
    });
    pass(&|spot, it| trip.zone(it) == Some(&spot.zone));
    pass(&|_, _| true);
    matched
}
