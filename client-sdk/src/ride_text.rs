//! Describes the places and the ride of a booking in one line of English.

use proto::pb;

const DISPLACED: &str = "displaced";
const NOT_SERVED: &str = "not served";
const NO_PLACE: &str = "no place";
const MIXED_PLACES: &str = "mixed places";
pub(crate) const FORMER_PLACES: &str = "places of an earlier vehicle";

/// Describes each seat change of a split booking, as in `change to 4B at Bonn`. A stop that
/// `stops` lacks is given by its number. For segments with gaps, use [`segments_text`].
#[must_use]
pub fn seat_changes(segments: &[pb::SeatSegment], stops: &[pb::Stop]) -> Vec<String> {
    let describe = |segment: &pb::SeatSegment| {
        let stop = stop_name(stops, segment.legs.unwrap_or_default().from);
        format!("change to {} at {stop}", segment.seats.join(" "))
    };
    segments.chunk_by(|a, b| a.seats == b.seats).skip(1).map(|run| describe(&run[0])).collect()
}

/// Lists segments with their stops, as in `1A from Ash to Birch; 1 in Deck from Birch to Cedar`.
#[must_use]
pub fn segments_text(segments: &[pb::SeatSegment], stops: &[pb::Stop]) -> String {
    let describe = |segment: &pb::SeatSegment| {
        let places = if segment.seats.is_empty() {
            format!("{} in {}", segment.quantity, segment.zone)
        } else {
            segment.seats.join(" ")
        };
        format!("{places} {}", from_to(stops, segment.legs))
    };
    Vec::from_iter(segments.iter().map(describe)).join("; ")
}

/// A booking's seats with their changes, or [`segments_text`] if its places are not plain. Empty
/// for plain general admission, and without a place.
#[must_use]
pub fn places_text(booking: &pb::GetHoldResponse, stops: &[pb::Stop]) -> String {
    // The legs of former places may not be legs of the present trip.
    describe_places(booking, booking.has_plain_places() || booking.former_places, stops)
}

pub(crate) fn describe_places(
    booking: &pb::GetHoldResponse,
    is_plain: bool,
    stops: &[pb::Stop],
) -> String {
    if !is_plain {
        return segments_text(&booking.place_segments(), stops);
    }
    let mut parts = vec![booking.seats.join(" ")];
    parts.extend(seat_changes(&booking.segments, stops));
    parts.join("; ")
}

/// Says how a booking's places differ from what was sold, as in
/// `displaced; no place for 1 from Birch to Cedar`.
#[must_use]
pub fn ride_text(ride: &pb::Ride, stops: &[pb::Stop]) -> String {
    let mut parts = Vec::new();
    if ride.displaced {
        parts.push(DISPLACED.to_owned());
    }
    let booked = format!("booked from {} to {}", ride.from_stop, ride.to_stop);
    if ride.legs.is_none() {
        parts.push(format!("{NOT_SERVED}, {booked}"));
    }
    for gap in &ride.missing {
        parts.push(format!("{NO_PLACE} for {} {}", gap.quantity, from_to(stops, gap.legs)));
    }
    if ride.shortened
        && let Some(legs) = ride.legs
    {
        let begins_as_sold = stop_name(stops, legs.from) == ride.from_stop;
        let booked = if begins_as_sold { format!("booked to {}", ride.to_stop) } else { booked };
        parts.push(format!("shortened, {booked}"));
    }
    if !ride.other_zones.is_empty() {
        parts.push(format!("in another zone: {}", ride.other_zones.join(", ")));
    }
    parts.join("; ")
}

/// What updates have done to a booking's ride and places. Empty if it has them as they were sold.
#[must_use]
pub fn booking_note(booking: &pb::GetHoldResponse, stops: &[pb::Stop]) -> String {
    let Some(ride) = &booking.ride else {
        return ride_note(&booking.booked_to_stop, booking.former_places);
    };
    if booking.former_places {
        // Its ride is over, so the legs on which it has no place now are of no interest.
        return ride_note(&booking.booked_to_stop, true);
    }
    let is_mixed = !booking.has_plain_places() && ride.legs.is_some() && ride.missing.is_empty();
    let parts = [if is_mixed { MIXED_PLACES } else { "" }, &ride_text(ride, stops)];
    Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join("; ")
}

/// Whether a [`booking_note`] is that of a booking whose places are not plain.
pub(crate) fn notes_irregular_places(note: &str) -> bool {
    [DISPLACED, NOT_SERVED, NO_PLACE, MIXED_PLACES].iter().any(|start| note.starts_with(start))
}

/// Describes the fields of these names of a hold or a change, as in `shortened, booked to Bonn`.
/// Empty if neither is set. [`booking_note`] and [`ride_text`] say more.
#[must_use]
pub fn ride_note(booked_to_stop: &str, former_places: bool) -> String {
    let mut notes = Vec::new();
    if !booked_to_stop.is_empty() {
        notes.push(format!("shortened, booked to {booked_to_stop}"));
    }
    if former_places {
        notes.push(FORMER_PLACES.to_owned());
    }
    notes.join("; ")
}

fn from_to(stops: &[pb::Stop], legs: Option<pb::Legs>) -> String {
    let pb::Legs { from, to } = legs.unwrap_or_default();
    format!("from {} to {}", stop_name(stops, from), stop_name(stops, to))
}

fn stop_name(stops: &[pb::Stop], index: u32) -> String {
    stops.get(index as usize).map_or_else(|| format!("stop {index}"), |stop| stop.name.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stops() -> Vec<pb::Stop> {
        let stop = |name: &str| pb::Stop { name: name.into(), ..Default::default() };
        ["Ash", "Birch", "Cedar", "Dale"].map(stop).into()
    }

    fn legs(from: u32, to: u32) -> Option<pb::Legs> {
        Some(pb::Legs { from, to })
    }

    fn seat(name: &str, from: u32) -> pb::SeatSegment {
        pb::SeatSegment {
            seats: vec![name.into()],
            legs: legs(from, from + 1),
            ..Default::default()
        }
    }

    fn ride(from_stop: &str, to_stop: &str, legs: Option<pb::Legs>) -> pb::Ride {
        let (from_stop, to_stop) = (from_stop.into(), to_stop.into());
        pb::Ride { from_stop, to_stop, legs, quantity: 1, ..Default::default() }
    }

    fn booking(ride: pb::Ride, segments: Vec<pb::SeatSegment>) -> pb::GetHoldResponse {
        pb::GetHoldResponse { ride: Some(ride.into()), segments, ..Default::default() }
    }

    #[test]
    fn segments_on_the_same_seat_are_no_change() {
        let segments = [seat("7", 0), seat("7", 1), seat("8", 2)];
        assert_eq!(seat_changes(&segments, &[]), ["change to 8 at stop 2"]);
    }

    #[test]
    fn a_gap_between_segments_on_the_same_seat_is_shown() {
        let missing = vec![pb::MissingPlaces { legs: legs(1, 2), quantity: 1 }];
        let ride = pb::Ride { missing, displaced: true, ..ride("Ash", "Dale", legs(0, 3)) };
        let booking = booking(ride, vec![seat("7", 0), seat("7", 2)]);
        assert_eq!(places_text(&booking, &stops()), "7 from Ash to Birch; 7 from Cedar to Dale");
        let note = booking_note(&booking, &stops());
        assert_eq!(note, "displaced; no place for 1 from Birch to Cedar");
        assert!(notes_irregular_places(&note));
    }

    #[test]
    fn seats_with_general_admission_are_not_plain() {
        let zone = "Deck".to_owned();
        let standing = pb::SeatSegment { seats: vec![], zone, quantity: 1, ..seat("", 1) };
        let ride =
            pb::Ride { other_zones: vec!["Deck".into()], ..ride("Ash", "Cedar", legs(0, 2)) };
        let booking = booking(ride, vec![seat("7", 0), standing]);
        let places = places_text(&booking, &stops());
        assert_eq!(places, "7 from Ash to Birch; 1 in Deck from Birch to Cedar");
        assert_eq!(booking_note(&booking, &stops()), "mixed places; in another zone: Deck");
    }

    #[test]
    fn a_shorter_ride_names_the_stops_that_it_lost() {
        let text = |ride| ride_text(&pb::Ride { shortened: true, ..ride }, &stops());
        assert_eq!(text(ride("Ash", "Elm", legs(0, 3))), "shortened, booked to Elm");
        assert_eq!(text(ride("Elm", "Dale", legs(1, 3))), "shortened, booked from Elm to Dale");
        assert_eq!(text(ride("Elm", "Fir", None)), "not served, booked from Elm to Fir");
    }
}
