//! A hash of what was asked for, by which a reused idempotency key is recognised.

use std::collections::BTreeSet;

use base::store::columns::to_json;
use serde::Serialize;

use super::items::{Item, ReserveRequest};
use crate::pricing::Passenger;

/// `zones` has the zone of each item's quote.
///
/// Depends neither on the prices nor on the order in which seats are listed with their passengers.
pub(super) fn of(items: &[Item], zones: &[Option<String>]) -> i64 {
    if items.iter().any(|item| item.request.depends_on_names()) {
        return of_requests(items.iter().map(|item| &item.request));
    }
    hash(items, zones, reduced_by_place)
}

/// For requests with `if_names` or stop indexes. It needs no show, so it also recognises a retry
/// after the names have changed.
pub(super) fn of_requests<'a>(requests: impl IntoIterator<Item = &'a ReserveRequest>) -> i64 {
    let parts = requests.into_iter().map(|request| {
        let ReserveRequest { seats, zone, quantity, passengers, from_stop, to_stop, .. } = request;
        let tickets = quantity.map_or(seats.len().max(passengers.len()), |it| it as usize);
        let places = (BTreeSet::from_iter(seats), zone, tickets);
        (request.show_id().ok(), places, from_stop, to_stop, reduced_by_place(request))
    });
    xxhash_rust::xxh3::xxh3_64(to_json(&Vec::from_iter(parts)).as_bytes()).cast_signed()
}

/// Rows of earlier releases have a hash of the passenger types without their seats.
pub(super) fn matches(stored: i64, items: &[Item], zones: &[Option<String>]) -> bool {
    let types = |request| Vec::from_iter(reduced(request).map(|(_, passenger)| passenger));
    stored == hash(items, zones, reduced_by_place)
        || stored == of_requests(items.iter().map(|item| &item.request))
        || stored == hash(items, zones, types)
}

/// The passengers that are not adults, each with a seat or else a position.
fn reduced_by_place(request: &ReserveRequest) -> Vec<(Result<&String, usize>, Passenger)> {
    let place = |(at, passenger)| (request.seats.get::<usize>(at).ok_or(at), passenger);
    let mut reduced = Vec::from_iter(reduced(request).map(place));
    reduced.sort_unstable_by_key(|&(place, _)| place);
    reduced
}

fn reduced(request: &ReserveRequest) -> impl Iterator<Item = (usize, Passenger)> {
    request.passengers.iter().copied().enumerate().filter(|&(_, it)| it != Passenger::Adult)
}

fn hash<'a, T: Serialize>(
    items: &'a [Item],
    zones: &[Option<String>],
    passengers: impl Fn(&'a ReserveRequest) -> T,
) -> i64 {
    let parts = items.iter().zip(zones).map(|(Item { show, legs, request, .. }, zone)| {
        let mut seats = Vec::from_iter(&request.seats);
        seats.sort_unstable();
        let from = legs.from();
        let to = legs.to();
        (&show.id, seats, zone, request.quantity, from, to, passengers(request))
    });
    xxhash_rust::xxh3::xxh3_64(to_json(&Vec::from_iter(parts)).as_bytes()).cast_signed()
}
