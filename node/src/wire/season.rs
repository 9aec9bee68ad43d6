//! Converts the messages of the `Seasons` service.

use prost::Message as _;
use proto::limits::MAX_BUNDLE_TRIPS;
use proto::pb::bundle_part::Hold as Wire;
use proto::pb::{self, Problem};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::bundle::{bundle_id, ids_mut, new_part, required, within, without_if_names};
use super::bundle_parts::NewBundle;
use super::trip_id;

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
    *ignored_trip = Default::default();
    *ignored_id = Default::default();
    let part = |trip: &String| {
        new_part(id, trip_id(trip)?, hold.clone()).map_err(|problem| within("places", problem))
    };
    let parts = trips.iter().map(part).collect::<Result<_, _>>()?;
    let places = Some(without_if_names(hold));
    let mut canonical = pb::HoldSeasonRequest { places, ..request };
    canonical.trip_ids.sort_unstable();
    let request_hash = xxh3_64_with_seed(&canonical.encode_to_vec(), REQUEST_SEED);
    Ok(NewBundle { id, parts, request_hash, season: Some(canonical.name), resent, obstacle: None })
}
