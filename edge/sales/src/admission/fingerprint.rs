//! A hash of what was asked for, by which a reused idempotency key is recognised.

use base::store::columns::to_json;
use serde::Serialize;

use super::items::{Item, ReserveRequest};
use crate::pricing::Passenger;

/// `zones` has the zone of each item's quote.
///
/// Depends neither on the prices nor on the order in which seats are listed with their passengers.
pub(super) fn of(items: &[Item], zones: &[Option<String>]) -> i64 {
    hash(items, zones, |request| {
        let mut reduced =
            Vec::from_iter(reduced(request).map(|(position, passenger)| {
                (request.seats.get(position).ok_or(position), passenger)
            }));
        reduced.sort_unstable_by_key(|&(place, _)| place);
        reduced
    })
}

/// Rows of earlier releases have a hash of the passenger types without their seats.
pub(super) fn matches(stored: i64, items: &[Item], zones: &[Option<String>]) -> bool {
    let types = |request| Vec::from_iter(reduced(request).map(|(_, passenger)| passenger));
    stored == of(items, zones) || stored == hash(items, zones, types)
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
        let (from, to) = (legs.from(), legs.to());
        (&show.id, seats, zone, request.quantity, from, to, passengers(request))
    });
    xxhash_rust::xxh3::xxh3_64(to_json(&Vec::from_iter(parts)).as_bytes()).cast_signed()
}
