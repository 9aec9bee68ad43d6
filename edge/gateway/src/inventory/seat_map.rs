//! A seat map in two parts: a layout that any cache may keep, and one letter of state per seat.

use client_sdk::{attribute_names, pb};
use serde::Serialize;
use utoipa::ToSchema;
use xxhash_rust::xxh3::Xxh3;

use super::seats::Seats;
use super::views::Trip;

#[derive(Serialize, ToSchema)]
pub struct SeatAvailability {
    /// Without its seats.
    trip: Trip,
    /// Names the layout that `states` refers to.
    layout_id: String,
    /// The path of the plan, whose seats are in the same order.
    plan_url: String,
    /// One letter per seat of the layout: `f`ree, `h`eld, `p`aying, `s`old or `b`locked.
    #[schema(example = "ffhs")]
    states: String,
}

impl SeatAvailability {
    pub(super) fn new(trip: &pb::GetTripResponse, seats: &Seats, plan_url: String) -> Self {
        Self {
            trip: Trip::without_seats(trip),
            layout_id: seats.layout_id().into(),
            plan_url,
            states: state_letters(seats),
        }
    }
}

pub(crate) fn state_letters(seats: &Seats) -> String {
    String::from_iter(seats.states().iter().map(|state| match state {
        pb::SeatState::Free => 'f',
        pb::SeatState::Held => 'h',
        pb::SeatState::Paying => 'p',
        pb::SeatState::Sold => 's',
        _ => 'b',
    }))
}

#[derive(Serialize, ToSchema)]
pub struct LayoutSeat {
    name: String,
    zone: String,
    deck: u32,
    row: Option<u32>,
    /// Position in the row, counting aisles.
    place: u32,
    /// Lower ranks are chosen first.
    rank: Option<u32>,
    /// Seats with the same number form a unit, such as a table or compartment.
    #[serde(skip_serializing_if = "Option::is_none")]
    unit: Option<u32>,
    attributes: Vec<&'static str>,
}

pub(super) fn layout(seats: &[pb::SeatInfo]) -> Vec<LayoutSeat> {
    Vec::from_iter(seats.iter().map(|seat| LayoutSeat {
        name: seat.name.clone(),
        zone: seat.zone.clone(),
        deck: seat.deck,
        row: seat.row,
        place: seat.place,
        rank: (seat.rank > 0).then_some(seat.rank),
        unit: (seat.unit > 0).then_some(seat.unit),
        attributes: attribute_names(seat.attributes),
    }))
}

/// A hash of everything in [`layout`], which all processes compute alike.
pub(super) fn layout_id(seats: &[pb::SeatInfo]) -> String {
    let mut hasher = Xxh3::new();
    for seat in seats {
        let name = seat.name.len() as u32;
        let zone = seat.zone.len() as u32;
        let row = seat.row.unwrap_or(u32::MAX);
        let numbers = [name, zone, seat.deck, row, seat.place, seat.rank, seat.attributes];
        hasher.update(numbers.map(u32::to_le_bytes).as_flattened());
        hasher.update(seat.name.as_bytes());
        hasher.update(seat.zone.as_bytes());
        // A layout without units has the same id in processes of earlier releases.
        if seat.unit > 0 {
            hasher.update(&seat.unit.to_le_bytes());
        }
    }
    format!("{:016x}", hasher.digest())
}
