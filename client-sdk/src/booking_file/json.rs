//! JSON lines, and the output of `seatgrid trip manifest -o json`.

use proto::ids::TripId;
use proto::pb;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::{Entry, FORMER_PLACES, IRREGULAR_PLACES, id_bytes, id_from_key, parse_id, trip_of};

/// A mistyped field would book the whole trip instead of a part, so unknown ones are refused.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Line {
    trip: Option<String>,
    id: Option<String>,
    key: Option<String>,
    buyer: Option<String>,
    reference: Option<String>,
    seats: Option<Vec<String>>,
    zone: Option<String>,
    quantity: Option<u32>,
    from: Option<String>,
    to: Option<String>,
    legs: Option<String>,
    segments: Option<Vec<Segment>>,
    fare_class: Option<String>,
    channel: Option<String>,
    entitlements: Option<Vec<String>>,
    cancelled: Option<bool>,
}

#[derive(Deserialize)]
struct Segment {
    seats: Vec<String>,
    legs: String,
}

#[derive(Deserialize)]
struct Manifest {
    trip: String,
    bookings: Vec<Listed>,
}

/// A booking of a manifest, which also has fields that only describe it.
#[derive(Deserialize)]
struct Listed {
    hold: String,
    buyer: String,
    reference: String,
    seats: Vec<String>,
    zone: String,
    quantity: u32,
    origin: String,
    destination: String,
    legs: Option<String>,
    segments: Option<Vec<Segment>>,
    fare_class: String,
    channel: String,
    entitlements: Vec<String>,
    #[serde(default)]
    former_places: bool,
    ride: Option<ListedRide>,
}

#[derive(Deserialize)]
struct ListedRide {
    legs: Option<IgnoredAny>,
    #[serde(default)]
    missing: Vec<IgnoredAny>,
}

impl Listed {
    fn obstacle(&self) -> Option<&'static str> {
        if self.former_places {
            return Some(FORMER_PLACES);
        }
        let ride = self.ride.as_ref()?;
        let has_standing_segment = self.segments.iter().flatten().any(|it| it.seats.is_empty());
        let is_plain = ride.legs.is_some() && ride.missing.is_empty() && !has_standing_segment;
        (!is_plain).then_some(IRREGULAR_PLACES)
    }
}

pub(super) fn read(text: &str, default_trip: Option<&TripId>) -> Result<Vec<Entry>, String> {
    if is_manifest(text) {
        return read_manifests(text, default_trip);
    }
    let mut entries = Vec::new();
    for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
        let line = serde_json::from_str(line).map_err(|error| without_line(&error));
        let entry = line.and_then(|line| entry(number, line, default_trip));
        entries.push(entry.map_err(|why| format!("line {number}: {why}"))?);
    }
    Ok(entries)
}

/// The parser has seen only one line, so its own line number is always 1.
fn without_line(error: &serde_json::Error) -> String {
    error.to_string().replace(" at line 1 column ", " at column ")
}

fn is_manifest(text: &str) -> bool {
    #[derive(Deserialize)]
    struct Probe {
        bookings: Option<IgnoredAny>,
    }
    let first = serde_json::Deserializer::from_str(text).into_iter::<Probe>().next();
    first.is_some_and(|first| first.is_ok_and(|probe| probe.bookings.is_some()))
}

/// The manifests of several trips can follow each other.
fn read_manifests(text: &str, default_trip: Option<&TripId>) -> Result<Vec<Entry>, String> {
    let mut entries = Vec::new();
    for manifest in serde_json::Deserializer::from_str(text).into_iter::<Manifest>() {
        let Manifest { trip, bookings } = manifest.map_err(|error| error.to_string())?;
        for listed in bookings {
            let number = entries.len() + 1;
            let obstacle = listed.obstacle();
            let entry = entry(number, line_of(&trip, listed), default_trip);
            let entry = entry.map_err(|why| format!("booking {number}: {why}"))?;
            entries.push(Entry { obstacle, ..entry });
        }
    }
    Ok(entries)
}

fn line_of(trip: &str, listed: Listed) -> Line {
    let has_obstacle = listed.obstacle().is_some();
    let mut line = Line {
        trip: Some(trip.to_owned()),
        id: Some(listed.hold),
        buyer: Some(listed.buyer),
        reference: Some(listed.reference),
        fare_class: Some(listed.fare_class),
        channel: Some(listed.channel),
        entitlements: Some(listed.entitlements),
        ..Line::default()
    };
    if has_obstacle {
        return line;
    }
    if listed.segments.is_some() {
        line.segments = listed.segments;
        return line;
    }
    // With both, the trip refuses a booking whose indexes now mean other stops.
    line.legs = listed.legs;
    line.from = Some(listed.origin);
    line.to = Some(listed.destination);
    if listed.seats.is_empty() {
        line.zone = Some(listed.zone);
        line.quantity = Some(listed.quantity);
    } else {
        line.seats = Some(listed.seats);
    }
    line
}

fn entry(number: usize, line: Line, default_trip: Option<&TripId>) -> Result<Entry, String> {
    let trip = trip_of(&line.trip.unwrap_or_default(), default_trip)?;
    let id = match (&line.id, line.key.as_deref()) {
        (Some(id), None) => parse_id(id)?,
        (None, Some(key)) if !key.is_empty() => id_from_key(key),
        _ => return Err("give either `id` or `key`, so that the load can run again".to_owned()),
    };
    let mut segments = Vec::new();
    for Segment { seats, legs } in line.segments.unwrap_or_default() {
        segments.push(pb::SeatSegment {
            seats,
            legs: Some(parse_legs(&legs)?),
            ..Default::default()
        });
    }
    let booking = pb::BookingToLoad {
        hold_id: id_bytes(id),
        buyer_id: line.buyer.unwrap_or_default(),
        reference: line.reference.unwrap_or_default(),
        seats: line.seats.unwrap_or_default(),
        zone: line.zone.unwrap_or_default(),
        quantity: line.quantity.unwrap_or_default(),
        legs: line.legs.as_deref().map(parse_legs).transpose()?,
        from_stop: line.from.unwrap_or_default(),
        to_stop: line.to.unwrap_or_default(),
        fare_class: line.fare_class.unwrap_or_default(),
        channel: line.channel.unwrap_or_default(),
        entitlements: entitlement_bits(&line.entitlements.unwrap_or_default())?,
        segments,
    };
    Ok(Entry {
        number,
        trip,
        id,
        is_cancelled: line.cancelled.unwrap_or(false),
        obstacle: None,
        booking,
    })
}

fn parse_legs(text: &str) -> Result<pb::Legs, String> {
    let stops = text.split_once("..");
    let stops = stops.and_then(|(from, to)| from.parse().ok().zip(to.parse().ok()));
    let invalid = || format!("legs {text:?}: expected a range of stops, such as \"0..2\"");
    stops.map(|(from, to)| pb::Legs { from, to }).ok_or_else(invalid)
}

fn entitlement_bits(names: &[String]) -> Result<u32, String> {
    let mut bits = 0;
    for name in names {
        let mut known = (0..u32::BITS).map(|index| 1 << index);
        let bit = known.find(|&bit| layout::attribute_names(bit).iter().any(|it| *it == name));
        bits |= bit.ok_or_else(|| format!("the entitlement {name:?} is unknown"))?;
    }
    Ok(bits)
}
