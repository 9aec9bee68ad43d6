//! Converts the messages of the `Seasons` service, and combines the availability of trips.

use std::sync::Arc;

use actors::ids::{Timestamp, ZoneNo};
use actors::seat_map::{Layout, SeatMap, WholeTripAvailability, ZoneKind};
use prost::Message as _;
use proto::limits::MAX_BUNDLE_TRIPS;
use proto::pb::bundle_part::Hold as Wire;
use proto::pb::{self, Code, GetAvailabilityResponse as Availability, Problem};
use xxhash_rust::xxh3::{Xxh3, xxh3_64_with_seed};

use super::bundle::{bundle_id, ids_mut, new_part, required, within};
use super::query::{Query, ReadFn};
use super::{at_trip, refusal_problem, trip_id};
use crate::bundle::coordinator::NewBundle;

/// Tells the hash of a season ticket from that of another bundle.
const REQUEST_SEED: u64 = 1;

pub(crate) fn check_name(name: &str) -> Result<(), Problem> {
    trip_id(name).map(drop).map_err(|problem| {
        let why = format!("a season is named like a trip: {}", problem.message);
        Problem::invalid("name", why)
    })
}

pub(crate) fn check_trips(trips: &[String]) -> Result<(), Problem> {
    let invalid = |why: String| Problem::invalid("trip_ids", why);
    if !(1..=MAX_BUNDLE_TRIPS).contains(&trips.len()) {
        let count = trips.len();
        return Err(invalid(format!("a season has 1 to {MAX_BUNDLE_TRIPS} trips, not {count}")));
    }
    for (index, trip) in trips.iter().enumerate() {
        trip_id(trip).map_err(|problem| invalid(problem.message))?;
        if trips[..index].contains(trip) {
            return Err(invalid(format!("trip {trip} is named twice")));
        }
    }
    Ok(())
}

/// The `wanted` trips in the order of the season, or all if none is named.
pub(crate) fn select(season: &pb::Season, wanted: &[String]) -> Result<Vec<String>, Problem> {
    if wanted.is_empty() {
        return Ok(season.trip_ids.clone());
    }
    check_trips(wanted)?;
    if let Some(other) = wanted.iter().find(|trip| !season.trip_ids.contains(trip)) {
        let why = format!("trip {other} is not in season {}", season.name);
        return Err(Problem::invalid("trip_ids", why));
    }
    Ok(season.trip_ids.iter().filter(|trip| wanted.contains(trip)).cloned().collect())
}

/// The bundle of a season ticket on `trips`.
pub(crate) fn new_ticket(
    request: pb::HoldSeasonRequest,
    trips: &[String],
    resent: bool,
) -> Result<NewBundle, Problem> {
    let id = bundle_id(&request.bundle_id)?;
    let mut hold = required(request.places.and_then(|places| places.hold), "places")?;
    let (legs, from, to, has_numbers) = match &hold {
        Wire::Seats(r) => (r.legs, &r.from_stop, &r.to_stop, !r.seat_numbers.is_empty()),
        Wire::Best(r) => (r.legs, &r.from_stop, &r.to_stop, false),
        Wire::Quantity(r) => (r.legs, &r.from_stop, &r.to_stop, false),
    };
    if legs.is_some() || !from.is_empty() || !to.is_empty() || has_numbers {
        let why = "a season ticket cannot name legs, stops or seat numbers";
        return Err(Problem::invalid("places", why));
    }
    let (ignored_trip, ignored_id) = ids_mut(&mut hold);
    (*ignored_trip, *ignored_id) = Default::default();
    let part = |trip: &String| {
        new_part(id, trip_id(trip)?, hold.clone()).map_err(|problem| within("places", problem))
    };
    let parts = trips.iter().map(part).collect::<Result<_, _>>()?;
    let places = Some(pb::BundlePart { hold: Some(hold) });
    let mut canonical = pb::HoldSeasonRequest { places, ..request };
    canonical.trip_ids.sort_unstable();
    let request_hash = xxh3_64_with_seed(&canonical.encode_to_vec(), REQUEST_SEED);
    Ok(NewBundle { id, parts, request_hash, same_seats: true, resent })
}

/// What a shard reports about a trip. The rest of the response is built outside its actor.
pub(crate) type Found = (WholeTripAvailability, Arc<Layout>);

pub(crate) fn query(
    request: &pb::GetAvailabilityRequest,
    now: Timestamp,
) -> Result<Query<impl ReadFn<Found> + use<>>, Problem> {
    let channel = request.channel.clone();
    let read = move |map: &SeatMap, _| {
        let found = map.whole_trip_availability(now.max(map.clock()), &channel);
        let found = found.map_err(|refusal| refusal_problem(&refusal, None, true))?;
        Ok((found, Arc::clone(&map.trip().layout)))
    };
    Ok(Query { trip: trip_id(&request.trip_id)?, stale: false, read })
}

pub(crate) fn availability(
    request: &pb::GetAvailabilityRequest,
    (found, layout): Found,
) -> Availability {
    let zones = (0..).map(ZoneNo::new).zip(layout.zones()).zip(found.by_zone);
    let zones = zones.map(|((number, zone), free)| pb::SeasonZone {
        zone: zone.name.to_string(),
        general_admission: zone.kind != ZoneKind::Numbered,
        capacity: layout.capacity(number),
        free,
    });
    let seats = |is_wanted| if is_wanted { layout.seats() } else { &[] }.iter();
    Availability {
        layout_hash: layout_hash(&layout),
        unavailable: found.unavailable.into(),
        zones: zones.collect(),
        closed: found.is_closed,
        seat_zones: seats(request.seat_zones).map(|seat| seat.zone.get().into()).collect(),
        seat_names: seats(request.seat_names).map(|seat| seat.name.to_string()).collect(),
    }
}

/// Covers what gives seat and zone numbers their meaning. Capacities and attributes may differ.
fn layout_hash(layout: &Layout) -> u64 {
    let zones = layout.zones().iter();
    let zones =
        zones.map(|zone| (&zone.name, u16::MAX - u16::from(zone.kind == ZoneKind::Numbered)));
    let seats = layout.seats().iter().map(|seat| (&seat.name, seat.zone.get()));
    let mut hash = Xxh3::new();
    for (name, tag) in zones.chain(seats) {
        hash.update(&tag.to_le_bytes());
        hash.update(&(name.len() as u32).to_le_bytes());
        hash.update(name.as_bytes());
    }
    hash.digest()
}

/// The places that are available on all `trips`.
pub(crate) fn intersect(trips: Vec<(&str, Availability)>) -> Result<Availability, Problem> {
    let mut trips = trips.into_iter();
    let Some((first, mut all)) = trips.next() else { return Ok(Availability::default()) };
    let mut unavailable = all.unavailable.to_vec();
    for (trip, one) in trips {
        if one.layout_hash != all.layout_hash {
            let why = format!("trips {first} and {trip} have different seats or zones");
            return Err(at_trip(trip, Problem::new(Code::NotSupported, why)));
        }
        all.closed |= one.closed;
        unavailable.iter_mut().zip(&one.unavailable).for_each(|(all, one)| *all |= one);
        for (all, one) in all.zones.iter_mut().zip(one.zones) {
            (all.capacity, all.free) = (all.capacity.min(one.capacity), all.free.min(one.free));
        }
    }
    Ok(Availability { unavailable: unavailable.into(), ..all })
}

/// The totals and free seats of an availability that has its `seat_zones`. Nothing is free if the
/// sale of any trip has closed.
pub(crate) fn free_places(all: Availability) -> (Vec<pb::SeasonZone>, Vec<String>) {
    let Availability { unavailable, mut zones, seat_zones, seat_names, closed, .. } = all;
    if closed {
        zones.iter_mut().for_each(|zone| zone.free = 0);
        return (zones, Vec::new());
    }
    let is_free =
        |seat: usize| unavailable.get(seat / 8).is_some_and(|byte| byte >> (seat % 8) & 1 == 0);
    let mut free = vec![0; zones.len()];
    for (_, zone) in seat_zones.into_iter().enumerate().filter(|(seat, _)| is_free(*seat)) {
        if let Some(count) = free.get_mut(zone as usize) {
            *count += 1;
        }
    }
    for (zone, free) in zones.iter_mut().zip(free).filter(|(zone, _)| !zone.general_admission) {
        zone.free = zone.free.min(free);
    }
    let names = seat_names.into_iter().enumerate().filter(|(seat, _)| is_free(*seat));
    (zones, names.map(|(_, name)| name).collect())
}
