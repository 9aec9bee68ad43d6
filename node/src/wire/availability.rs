//! Converts what a seller can hold on one trip.

use std::sync::Arc;

use actors::ids::{Timestamp, ZoneNo};
use actors::seat_map::{Availability, HoldOptions, Layout, SeatMap, Span, ZoneKind};
use proto::pb::{self, Problem};

use super::query::{Freshness, Query, ReadFn};
use super::request::invalid_option;
use super::{refusal_problem, trip_id, view};

pub(super) fn options(seller: pb::Seller) -> Result<HoldOptions, Problem> {
    let mut options = HoldOptions::default();
    options.channel = seller.channel;
    options.entitlements = seller.entitlements;
    options.fare_class = seller.fare_class;
    options.cheapest_class = seller.cheapest_class;
    options.override_rules = seller.override_rules;
    options.validate().map_err(invalid_option)?;
    Ok(options)
}

pub(crate) fn seller(options: &HoldOptions) -> pb::Seller {
    let HoldOptions { channel, entitlements, fare_class, cheapest_class, override_rules, .. } =
        options.clone();
    pb::Seller { channel, entitlements, fare_class, cheapest_class, override_rules }
}

/// Whether a bitmap of unavailable seats leaves the seat available.
pub(super) fn is_offered(unavailable: &[u8], seat: usize) -> bool {
    unavailable.get(seat / 8).is_some_and(|byte| byte >> (seat % 8) & 1 == 0)
}

/// Fills in the availability and the classes of a trip for holds with these options.
pub(super) fn add_to_trip(
    trip: &mut pb::GetTripResponse,
    map: &SeatMap,
    at: Timestamp,
    span: Span,
    options: &HoldOptions,
) -> Result<(), Problem> {
    let legs = view::resolve(map, span)?;
    let problem = |it| refusal_problem(&it, None, true);
    let mut found = map.availability(at, legs, options).map_err(problem)?;
    trip.classes = view::classes(map.fare_classes_for(at, legs, options).map_err(problem)?);
    let layout = map.layout();
    let stop = |index: u16| &map.trip().stops[usize::from(index)];
    if found.is_closed || !stop(legs.from()).boarding || !stop(legs.to()).alighting {
        found.by_zone.fill(0);
    }
    let seats = trip.seats.iter().filter(|seat| {
        let seat = seat.number as usize;
        is_offered(&found.unavailable, seat) && found.by_zone[layout.seats()[seat].zone.index()] > 0
    });
    let seats = seats.map(|seat| seat.name.clone()).collect();
    let zones = layout.zones().iter().zip(found.by_zone);
    let zones = zones
        .map(|(zone, available)| pb::ZoneAvailability { zone: zone.name.to_string(), available });
    trip.availability = Some(pb::Availability { zones: zones.collect(), seats });
    Ok(())
}

/// What a shard reports about a trip of a season. The response is built outside its actor.
pub(crate) struct Found {
    /// `None` if only the layout was requested.
    places: Option<Availability>,
    layout: Arc<Layout>,
    whole_units: bool,
    names_id: Option<u64>,
    cancelled: bool,
    ends_at: Option<Timestamp>,
}

pub(crate) fn query(
    request: &pb::GetAvailabilityRequest,
    now: Timestamp,
) -> Result<Query<impl ReadFn<Found> + use<>>, Problem> {
    let of_older_node = || pb::Seller { channel: request.channel.clone(), ..Default::default() };
    let options = options(request.seller.clone().unwrap_or_else(of_older_node))?;
    let wants_places = !request.layout_only;
    let read = move |map: &SeatMap, _| {
        Ok(Found {
            places: wants_places
                .then(|| places(map, now.max(map.clock()), &options))
                .transpose()?,
            layout: Arc::clone(&map.trip().layout),
            whole_units: wants_places && map.policy().whole_units && !options.override_rules,
            names_id: map.names_id(),
            cancelled: map.is_cancelled(),
            ends_at: map.ends_at(),
        })
    };
    Ok(Query { trip: trip_id(&request.trip_id)?, freshness: Freshness::Linearizable, read })
}

fn places(map: &SeatMap, at: Timestamp, options: &HoldOptions) -> Result<Availability, Problem> {
    // A date that has passed need not have the channel or class.
    let places = map.availability(at, map.legs(), options).or_else(|refusal| {
        let general = map.whole_trip_availability(at, "");
        general.ok().filter(|general| general.is_closed).ok_or(refusal)
    });
    places.map_err(|refusal| refusal_problem(&refusal, None, true))
}

pub(crate) fn response(
    request: &pb::GetAvailabilityRequest,
    found: Found,
) -> pb::GetAvailabilityResponse {
    let layout = &found.layout;
    let hashes = found.layout.hashes();
    let (unavailable, by_zone, closed) =
        found.places.map(|it| (it.unavailable, it.by_zone, it.is_closed)).unwrap_or_default();
    let zones = (0..).map(ZoneNo::new).zip(layout.zones()).zip(by_zone);
    let zones = zones.map(|((number, zone), free)| pb::SeasonZone {
        zone: zone.name.to_string(),
        general_admission: zone.kind != ZoneKind::Numbered,
        capacity: layout.capacity(number),
        free,
    });
    let seats = |is_wanted| if is_wanted { layout.seats() } else { &[] }.iter();
    let labels = |name: &String| hashes.seat_labels.get(layout.find_seat(name)?.index()).copied();
    pb::GetAvailabilityResponse {
        layout_hash: hashes.names,
        labels_hash: hashes.labels,
        seat_units: if found.whole_units { layout.units().to_vec() } else { Vec::new() },
        unavailable: unavailable.into(),
        zones: zones.collect(),
        closed,
        seat_zones: seats(request.seat_zones).map(|seat| seat.zone.get().into()).collect(),
        seat_names: seats(request.seat_names).map(|seat| seat.name.to_string()).collect(),
        seat_labels: if request.seat_names { hashes.seat_labels.to_vec() } else { Vec::new() },
        requested_labels: request.labels_of.iter().map(|it| labels(it).unwrap_or(0)).collect(),
        names_id: found.names_id.unwrap_or(0),
        cancelled: found.cancelled,
        ends_at_ms: found.ends_at.map_or(0, Timestamp::as_unix_ms),
    }
}
