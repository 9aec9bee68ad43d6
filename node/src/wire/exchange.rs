//! Converts the request for an exchange, and the links between its bookings.

use std::collections::BTreeMap;

use actors::ids::{BuyerId, TripId};
use actors::seat_map::{
    BookingLink, Command, CommandBody, Exchange, Hold, HoldOptions, Replacement, Seats, Span,
    Successor,
};
use prost::Message as _;
use proto::limits::{MAX_BUNDLE_TRIPS, MAX_REPLACED_BOOKINGS};
use proto::pb::bundle_part::Hold as Wire;
use proto::pb::{self, Problem};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::bundle::{self, within};
use super::bundle_parts::{NewBundle, NewPart};
use super::{hold_id, refusal_problem, trip_id};

/// The trips of both sides, before any other validation.
pub(crate) fn trips(request: &pb::HoldExchangeRequest) -> Result<Vec<&str>, Problem> {
    check_count(&request.replaces)?;
    let mut trips = bundle::trips(&request.parts)?;
    trips.extend(request.replaces.iter().map(|old| old.trip_id.as_str()));
    trips.sort_unstable();
    trips.dedup();
    if trips.len() > MAX_BUNDLE_TRIPS {
        let message = format!("an exchange has at most {MAX_BUNDLE_TRIPS} trips on both sides");
        return Err(Problem::invalid("replaces", message));
    }
    Ok(trips)
}

fn check_count(replaces: &[pb::ReplacedBooking]) -> Result<(), Problem> {
    let count = replaces.len();
    if (1..=MAX_REPLACED_BOOKINGS).contains(&count) {
        return Ok(());
    }
    let message =
        format!("an exchange replaces 1 to {MAX_REPLACED_BOOKINGS} bookings, not {count}");
    Err(Problem::invalid("replaces", message))
}

/// Validates a request to hold an exchange. See [`Exchange::is_rebooking`].
///
/// # Errors
/// If the id, a part or a replaced booking is invalid.
pub fn new_exchange(
    request: pb::HoldExchangeRequest,
    resent: bool,
    is_rebooking: bool,
) -> Result<NewBundle, Problem> {
    trips(&request)?;
    let pb::HoldExchangeRequest { bundle_id, parts, replaces, take_blocked, confirm: _ } = request;
    let ttl_ms = parts.iter().filter_map(|part| part.hold.as_ref()).map(ttl_of).max().unwrap_or(0);
    let mut new = bundle::new_bundle(pb::HoldBundleRequest { bundle_id, parts }, resent)?;
    let mut shared = Exchange::default();
    shared.new_trips = new.parts.iter().map(|part| part.trip.to_string()).collect();
    shared.is_rebooking = is_rebooking;
    shared.takes_blocked = take_blocked;
    let mut ends = BTreeMap::<TripId, Vec<Replacement>>::new();
    for (index, old) in replaces.into_iter().enumerate() {
        let field = format!("replaces[{index}]");
        let (trip, end) = replacement(old).map_err(|problem| within(&field, problem))?;
        let link = BookingLink { trip: trip.to_string(), hold: end.hold.clone() };
        if end.hold == new.id.as_bytes() {
            let message = "must differ from the id of each booking that it replaces";
            return Err(Problem::invalid("bundle_id", message));
        } else if shared.replaces.contains(&link) {
            return Err(Problem::invalid(&field, "this booking is named twice"));
        }
        shared.replaces.push(link);
        ends.entry(trip).or_default().push(end);
    }

    let without_new_places =
        ends.keys().filter(|&trip| !shared.new_trips.contains(&trip.to_string()));
    new.parts.extend(without_new_places.map(|trip| ending_part(trip.clone(), ttl_ms)));
    for part in &mut new.parts {
        let mut exchange = shared.clone();
        exchange.ends = ends.remove(&part.trip).unwrap_or_default();
        let hashed = exchange.without_guards().encode_to_vec();
        new.request_hash = xxh3_64_with_seed(&hashed, new.request_hash);
        part.options.exchange = Some(Box::new(exchange));
    }
    Ok(new)
}

fn replacement(old: pb::ReplacedBooking) -> Result<(TripId, Replacement), Problem> {
    let pb::ReplacedBooking { trip_id: trip, hold_id: id, seats, quantity, fence, if_revision } =
        old;
    let trip = trip_id(&trip)?;
    let hold = hold_id(&id)?;
    if !seats.is_empty() && quantity != 0 {
        return Err(Problem::invalid("quantity", "cannot be combined with seats"));
    }
    // The names have the limits of those in a hold.
    let names = Seats::Names(seats.iter().map(|name| name.as_str().into()).collect());
    let command = Command { id: hold.into(), body: hold_of(names, 0) };
    command.check_readable().map_err(|refusal| refusal_problem(&refusal, None, true))?;
    let mut end = Replacement::default();
    end.hold = hold.as_bytes().to_vec();
    end.seats = seats;
    end.quantity = quantity;
    end.fence = fence;
    end.revision = if_revision;
    Ok((trip, end))
}

fn ttl_of(hold: &Wire) -> u64 {
    match hold {
        Wire::Seats(r) => r.ttl_ms,
        Wire::Best(r) => r.ttl_ms,
        Wire::Quantity(r) => r.ttl_ms,
    }
}

fn hold_of(seats: Seats, ttl_ms: u64) -> CommandBody {
    CommandBody::Hold(Hold { buyer: BuyerId::default(), seats, legs: Span::Whole, ttl_ms })
}

/// It must last as long as the new places, because an expired part is retained only for a time.
fn ending_part(trip: TripId, ttl_ms: u64) -> NewPart {
    let hold = hold_of(Seats::Numbers(Default::default()), ttl_ms);
    NewPart { trip, hold, options: HoldOptions::default(), conditions: Default::default() }
}

/// The links of a hold or booking. `is_shown` decides whether they include its successor.
pub(super) fn links(
    options: &HoldOptions,
    is_shown: impl Fn(&Successor) -> bool,
) -> Option<Box<pb::ExchangeLinks>> {
    let exchange = options.exchange.as_ref()?;
    let link = |trip: &String, hold: &Vec<u8>| pb::BookingLink {
        trip_id: trip.clone(),
        hold_id: hold.clone().into(),
    };
    let mut links = pb::ExchangeLinks {
        replaces: exchange.replaces.iter().map(|old| link(&old.trip, &old.hold)).collect(),
        replaced_by: Vec::new(),
        rebooked: exchange.is_rebooking,
    };
    if let Some(next) = &exchange.successor
        && is_shown(next)
    {
        links.replaced_by = next.trips.iter().map(|trip| link(trip, &next.hold)).collect();
        links.rebooked = next.is_rebooking;
    }
    (links != pb::ExchangeLinks::default()).then(|| Box::new(links))
}
