//! Divides the segments of a hold among its passengers. It is pure.
//!
//! For example, a pair has 1A and 1B from Ash to Birch, and only 2A from there to Cedar. The first
//! passenger has 1A and then 2A. The second has 1B and then no place.

use std::cmp::Reverse;

use client_sdk::pb;
use xxhash_rust::xxh3::Xxh3;

use super::Stretch;
use crate::catalog::seat_labels::SeatLabels;
use crate::catalog::shows::Show;

/// Changes with the hold's places. `None` if they are those of an ordinary booking.
pub(crate) fn signature(hold: &pb::GetHoldResponse) -> Option<u64> {
    if hold.has_plain_places() {
        return None;
    }
    let mut hasher = Xxh3::new();
    for segment in hold.place_segments() {
        let pb::Legs { from, to } = segment.legs.unwrap_or_default();
        let pb::SeatSegment { seats, zone, quantity, .. } = segment;
        hasher.update(format!("{from} {to} {quantity} {zone}\n{}\0", seats.join("\n")).as_bytes());
    }
    Some(hasher.digest())
}

/// A seat with its zone, a zone alone for general admission, or neither for no place.
type Spot = (Option<String>, Option<String>);

/// The places of each passenger, in travel order. Those with the most legs seated come first, and
/// all lists are empty if the trip serves no part of the ride. `zone_of` gives a seat's zone.
pub(crate) fn of_passengers(
    show: &Show,
    hold: &pb::GetHoldResponse,
    labels: &SeatLabels,
    zone_of: impl Fn(&String) -> Option<String>,
) -> Vec<Vec<Stretch>> {
    let mut passengers = vec![Vec::<Stretch>::new(); hold.party_size() as usize];
    let segments = hold.place_segments();
    let gaps = Vec::from_iter(hold.ride.iter().flat_map(|ride| &ride.missing).map(|it| it.legs));
    let name = |stop: u16| show.terms.stops.get(usize::from(stop)).map(|it| it.name.clone());
    let ride = hold.ride_legs().unwrap_or_default();
    for leg in ride.from..ride.to {
        let covers = |legs: Option<pb::Legs>| legs.is_some_and(|it| it.from <= leg && leg < it.to);
        let mut spots = Vec::new();
        for segment in segments.iter().filter(|segment| covers(segment.legs)) {
            spots.extend(segment.seats.iter().map(|seat| (Some(seat.clone()), zone_of(seat))));
            spots.extend((0..segment.quantity).map(|_| (None, Some(segment.zone.clone()))));
        }
        // The party travelled this leg on places of an earlier vehicle.
        if spots.is_empty() && !gaps.iter().copied().any(covers) {
            continue;
        }
        let from_stop = leg as u16;
        let to_stop = from_stop + 1;
        let destination = name(to_stop).unwrap_or_default();
        let spots = distribute(&passengers, spots);
        for (stretches, (seat, zone)) in passengers.iter_mut().zip(spots) {
            let destination = destination.clone();
            match stretches.last_mut() {
                Some(last) if (&last.seat, &last.zone) == (&seat, &zone) => {
                    last.to_stop = to_stop;
                    last.destination = destination;
                }
                _ => stretches.push(Stretch {
                    from_stop,
                    to_stop,
                    origin: name(from_stop).unwrap_or_default(),
                    destination,
                    seat_label: labels.get(seat.as_ref()),
                    seat,
                    zone,
                }),
            }
        }
    }
    passengers.sort_by_key(|stretches| {
        let seated = stretches.iter().filter(|it| it.has_place());
        Reverse(seated.map(|it| it.to_stop - it.from_stop).sum::<u16>())
    });
    passengers
}

/// Gives each passenger a spot for the next leg. Those who can stay where they are do so.
fn distribute(passengers: &[Vec<Stretch>], mut spots: Vec<Spot>) -> Vec<Spot> {
    // From the back, so that a large party with general admission costs no search.
    spots.reverse();
    let mut stay = |stretches: &Vec<Stretch>| {
        let last = stretches.last().filter(|it| it.has_place())?;
        let at = spots.iter().rposition(|(seat, zone)| (seat, zone) == (&last.seat, &last.zone))?;
        Some(spots.remove(at))
    };
    let staying = Vec::from_iter(passengers.iter().map(&mut stay));
    staying.into_iter().map(|spot| spot.or_else(|| spots.pop()).unwrap_or_default()).collect()
}
