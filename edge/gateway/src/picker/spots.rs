//! Where each member of a hold's party is. A cart has one place for each, also for those whom an
//! update has displaced while they pay.

use client_sdk::pb;

use crate::inventory::seating::Directory;

/// A seat, a place in a general-admission zone, or the zone that was sold to somebody without one.
pub(super) struct Spot {
    pub(super) seat: Option<String>,
    pub(super) zone: String,
    /// The seat or zone as the buyer sees it.
    pub(super) label: String,
    /// It lacks a place on a remaining leg.
    pub(super) is_displaced: bool,
}

impl Spot {
    fn in_zone(zone: &str) -> Self {
        Self { seat: None, zone: zone.to_owned(), label: zone.to_owned(), is_displaced: false }
    }
}

/// The seats that a hold has in the present layout, on any leg.
pub(super) fn present_seats(hold: &pb::GetHoldResponse) -> impl Iterator<Item = &String> {
    let later = hold.segments.iter().flat_map(|segment| &segment.seats);
    let seats = if hold.former_places { None } else { Some(hold.seats.iter().chain(later)) };
    seats.into_iter().flatten()
}

/// One spot for each member of the party, on the first leg on which any of them has a place. `None`
/// if the directory lacks one of the seats.
pub(super) fn spots(hold: &pb::GetHoldResponse, directory: &Directory) -> Option<Vec<Spot>> {
    if hold.former_places && hold.ride.is_none() {
        return Some(former_spots(hold));
    }
    let segments = if hold.former_places { Vec::new() } else { hold.place_segments() };
    let first_stop = |segment: &pb::SeatSegment| segment.legs.unwrap_or_default().from;
    let boarding_stop = segments.iter().map(first_stop).min();
    let mut spots = Vec::new();
    for segment in segments.iter().filter(|it| Some(first_stop(it)) == boarding_stop) {
        for seat in &segment.seats {
            let zone = &directory.get(seat)?.zone;
            let label = directory.text(seat);
            spots.push(Spot { seat: Some(seat.clone()), label, ..Spot::in_zone(zone) });
        }
        if segment.seats.is_empty() {
            spots.extend((0..segment.quantity).map(|_| Spot::in_zone(&segment.zone)));
        }
    }
    if let Some(ride) = &hold.ride {
        add_missing(&mut spots, ride);
    }
    Some(spots)
}

/// The places of an earlier vehicle. The present layout can have other seats with their names.
fn former_spots(hold: &pb::GetHoldResponse) -> Vec<Spot> {
    let spot = |index: usize| Spot {
        label: hold.seats.get(index).unwrap_or(&hold.zone).clone(),
        ..Spot::in_zone(&hold.zone)
    };
    (0..hold.party_size() as usize).map(spot).collect()
}

/// Completes the party with the zones that were sold, and marks those who lack a place.
fn add_missing(spots: &mut Vec<Spot>, ride: &pb::Ride) {
    let mut sold = Vec::new();
    for group in &ride.groups {
        sold.extend((0..group.quantity).map(|_| &group.zone));
    }
    for spot in &*spots {
        if let Some(index) = sold.iter().position(|zone| **zone == spot.zone) {
            sold.remove(index);
        }
    }
    let without_place = (ride.quantity as usize).saturating_sub(spots.len());
    spots.extend(sold.into_iter().take(without_place).map(|zone| Spot::in_zone(zone)));
    if ride.displaced {
        for spot in spots.iter_mut().rev().take(ride.missing_after(0) as usize) {
            spot.is_displaced = true;
        }
    }
}
