//! Converts the messages of `Rebook`, and of the calls between nodes that it makes.

use actors::ids::{HoldId, Timestamp, TripId};
use actors::seat_map::rebook::{NewPlaces, Parties, Party, Selection, TargetState};
use actors::seat_map::{Command, Manage, SalesPause, SeatMap};
use bytes::Bytes;
use prost::Message as _;
use proto::pb::bundle_part::Hold as Wire;
use proto::pb::{self, Problem};

use super::problem::legs_out;
use super::query::{Freshness, Query, ReadFn};
use super::{Routed, hold_id, new_command_id, trip_id};

/// Each target is paused and copied, so their number bounds the effect of one call.
pub(crate) const MAX_TARGETS: usize = 16;

/// Bounds the work on the shard, the pause and the response.
const MAX_BOOKINGS: usize = 5_000;

/// A valid request.
pub(crate) struct Rebook {
    pub(crate) source: TripId,
    pub(crate) targets: Vec<TripId>,
    /// Selects the bookings of the source.
    pub(crate) parties: pb::ListPartiesRequest,
    pub(crate) dry_run: bool,
}

pub(crate) fn request(request: pb::RebookRequest) -> Result<Rebook, Problem> {
    let pb::RebookRequest { trip_id: trip, to_trip_ids, all, dry_run, hold_ids } = request;
    let source = trip_id(&trip)?;
    let invalid = |message: String| Problem::invalid("to_trip_ids", message);
    if to_trip_ids.len() > MAX_TARGETS {
        let count = to_trip_ids.len();
        return Err(invalid(format!("a rebooking has at most {MAX_TARGETS} targets, not {count}")));
    }
    let mut targets = Vec::new();
    for name in &to_trip_ids {
        let target = trip_id(name).map_err(|why| Problem { field: "to_trip_ids".into(), ..why })?;
        if target == source {
            return Err(invalid(format!("trip {target} cannot be rebooked onto itself")));
        }
        if targets.contains(&target) {
            return Err(invalid(format!("trip {target} is named twice")));
        }
        targets.push(target);
    }
    let parties = pb::ListPartiesRequest { trip_id: trip, all, hold_ids };
    selection(&parties)?;
    Ok(Rebook { source, targets, parties, dry_run })
}

fn selection(request: &pb::ListPartiesRequest) -> Result<Selection, Problem> {
    let count = request.hold_ids.len();
    if count > MAX_BOOKINGS {
        let message = format!("a call moves at most {MAX_BOOKINGS} bookings, not {count}");
        return Err(Problem::invalid("hold_ids", message));
    }
    if count == 0 {
        return Ok(if request.all { Selection::All } else { Selection::Displaced });
    }
    let ids: Result<Vec<HoldId>, Problem> = request.hold_ids.iter().map(|id| hold_id(id)).collect();
    ids.map(Selection::Named).map_err(|why| Problem { field: "hold_ids".into(), ..why })
}

pub(crate) fn list_parties(
    request: &pb::ListPartiesRequest,
    now: Timestamp,
) -> Result<Query<impl ReadFn<pb::ListPartiesResponse> + use<>>, Problem> {
    let trip = trip_id(&request.trip_id)?;
    let selection = selection(request)?;
    let name = trip.clone();
    let read = move |map: &SeatMap, _| {
        let parties = Parties::of(map, name.as_str(), now, &selection, MAX_BOOKINGS);
        Ok(pb::ListPartiesResponse { parties: parties.encode_to_vec().into() })
    };
    Ok(Query { trip, freshness: Freshness::Linearizable, read })
}

pub(crate) fn get_occupancy(
    request: &pb::GetOccupancyRequest,
    now: Timestamp,
) -> Result<Query<impl ReadFn<TargetState> + use<>>, Problem> {
    let read = move |map: &SeatMap, _| Ok(TargetState::of(map, now));
    Ok(Query { trip: trip_id(&request.trip_id)?, freshness: Freshness::Linearizable, read })
}

pub(crate) fn set_sales_pause(request: &pb::SetSalesPauseRequest) -> Result<Routed, Problem> {
    let pause = SalesPause { owner: request.owner, duration_ms: request.duration_ms };
    let command = Command { id: new_command_id(), body: Manage::PauseSales(pause).into() };
    Ok(Routed { trip: trip_id(&request.trip_id)?, command })
}

/// The fields that describe the old booking.
pub(crate) fn old_booking(party: &Party) -> pb::Rebooking {
    let [from_stop, to_stop] = party.stop_names().map(str::to_owned);
    pb::Rebooking {
        hold_id: party.hold.clone().into(),
        buyer_id: party.buyer.clone(),
        reference: party.reference.clone(),
        quantity: party.quantity(),
        from_stop,
        to_stop,
        ..Default::default()
    }
}

/// A move, without its new id and its missed connections.
pub(crate) fn moved(party: &Party, target: &TripId, new: &NewPlaces) -> pb::Rebooking {
    let places = pb::HoldPlaces {
        seats: new.seats.clone(),
        zone: new.zone.clone(),
        quantity: if new.seats.is_empty() { party.quantity() } else { 0 },
        legs: Some(legs_out(new.legs)),
        ..Default::default()
    };
    let arrival_ms = new.arrival.map_or(0, Timestamp::as_unix_ms);
    let planned_ms = party.times.planned_arrival_ms;
    let are_times_known = arrival_ms != 0 && planned_ms != 0;
    pb::Rebooking {
        to_trip_id: target.to_string(),
        places: Some(places),
        other_zones: new.other_zones.clone(),
        departure_ms: new.departure.map_or(0, Timestamp::as_unix_ms),
        arrival_ms,
        later_by_ms: if are_times_known {
            arrival_ms.checked_signed_diff(planned_ms)
        } else {
            None
        },
        ..old_booking(party)
    }
}

/// The exchange that makes a move. It fails if the booking or the target's names have changed.
pub(crate) fn exchange(
    id: HoldId,
    source: &TripId,
    party: &Party,
    target: &TripId,
    new: NewPlaces,
) -> pb::HoldExchangeRequest {
    let trip_id = target.to_string();
    let buyer_id = party.buyer.clone();
    let reference = party.reference.clone();
    let fare_class = party.fare_class.clone();
    let legs = Some(legs_out(new.legs));
    let NewPlaces { seats, zone, channel, names_id: if_names, .. } = new;
    let hold = if seats.is_empty() {
        Wire::Quantity(pb::HoldQuantityRequest {
            trip_id,
            buyer_id,
            zone,
            quantity: party.quantity(),
            legs,
            reference,
            channel,
            fare_class,
            if_names,
            ..Default::default()
        })
    } else {
        Wire::Seats(pb::HoldRequest {
            trip_id,
            buyer_id,
            seats,
            legs,
            reference,
            channel,
            entitlements: party.entitlements,
            fare_class,
            if_names,
            ..Default::default()
        })
    };
    let old = pb::ReplacedBooking {
        trip_id: source.to_string(),
        hold_id: party.hold.clone().into(),
        if_revision: party.revision,
        ..Default::default()
    };
    pb::HoldExchangeRequest {
        bundle_id: Bytes::copy_from_slice(id.as_bytes()),
        parts: vec![pb::BundlePart { hold: Some(hold) }],
        replaces: vec![old],
        ..Default::default()
    }
}
