//! Converts the messages of the `Waitlist` service.

use actors::ids::{LogPosition, Timestamp};
use actors::seat_map::{
    Adjacent, Attributes, HoldBest, Join, Layout, Manage, Receipt, ReplyStatus, SeatMap, Span,
    WaitlistEntry, ZoneRef, derived_id,
};
use proto::pb::get_waitlist_entry_response::Status;
use proto::pb::{self, Code, Problem};

use super::problem::legs_out;
use super::query::{Query, ReadFn, page_size};
use super::request::{invalid_option, named_command, stops};
use super::view::id;
use super::{Origin, Routed, buyer_id, hold_id, holds, legs, manage, trip_id};

pub(crate) fn join(r: pb::JoinWaitlistRequest) -> Result<Routed, Problem> {
    let request = HoldBest {
        buyer: buyer_id(&r.buyer_id)?,
        quantity: r.quantity,
        zone: (!r.zone.is_empty()).then(|| ZoneRef::Name(r.zone.into())),
        required: Attributes::from_bits(r.require),
        wanted: Attributes::from_bits(r.prefer),
        avoided: Attributes::from_bits(r.avoid),
        adjacent: if r.adjacent { Adjacent::Required } else { Adjacent::Preferred },
        legs: legs(r.legs)?,
        ttl_ms: r.ttl_ms,
    };
    let mut join = Join::new(hold_id(&r.hold_id)?, request);
    let options = &mut join.options;
    options.reference = r.reference;
    options.channel = r.channel;
    options.entitlements = r.entitlements;
    options.fare_class = r.fare_class;
    options.cheapest_class = r.cheapest_class;
    options.validate().map_err(invalid_option)?;
    join.conditions = stops(r.from_stop, r.to_stop);
    let id = derived_id::of_join(join.hold);
    let command = named_command(id.as_bytes(), Manage::JoinWaitlist(join).into(), r.if_names)?;
    Ok(Routed { trip: trip_id(&r.trip_id)?, command })
}

pub(crate) fn joined(
    receipt: Receipt,
    origin: Origin,
    status: &ReplyStatus,
) -> pb::JoinWaitlistResponse {
    pb::JoinWaitlistResponse {
        receipt: Some(manage::receipt(receipt, origin, status)),
        queue_position: receipt.queue_position,
        state: holds::state(status.state).into(),
        superseded: status.superseded,
        places: holds::places(status),
        fare_class: status.fare_class.clone(),
    }
}

pub(crate) fn leave(r: &pb::LeaveWaitlistRequest) -> Result<Routed, Problem> {
    manage::route(&r.trip_id, &r.command_id, Manage::LeaveWaitlist(hold_id(&r.hold_id)?))
}

/// Queries a waiting entry or its offer.
pub(crate) fn get(
    request: &pb::GetWaitlistEntryRequest,
    now: Timestamp,
) -> Result<Query<impl ReadFn<pb::GetWaitlistEntryResponse> + use<>>, Problem> {
    let trip = trip_id(&request.trip_id)?;
    let hold = hold_id(&request.hold_id)?;
    let id = trip.clone();
    let read = move |map: &SeatMap, shard| {
        let status = match map.waitlist_entry(hold) {
            Some((index, entry)) => Status::Waiting(describe(map.layout(), index, entry)),
            None => Status::Offer(holds::get(map, &id, shard, hold, now).map_err(|_| {
                Problem::new(Code::UnknownHold, "the entry is not on the waitlist and has no offer")
            })?),
        };
        Ok(pb::GetWaitlistEntryResponse { status: Some(status), length: length(map) })
    };
    Ok(Query { trip, freshness: request.mode().into(), read })
}

/// Queries a page of entries. A page token is the log position of the page's first entry.
pub(crate) fn list(
    request: &pb::ListWaitlistRequest,
) -> Result<Query<impl ReadFn<pb::ListWaitlistResponse> + use<>>, Problem> {
    let trip = trip_id(&request.trip_id)?;
    let buyer = buyer_id(&request.buyer_id)?;
    let first = LogPosition::from_packed(match request.page_token.as_str() {
        "" => 0,
        token => token.parse().map_err(|_| holds::invalid_page_token())?,
    });
    let size = page_size(request.page_size);
    let read = move |map: &SeatMap, _| {
        let start = map.waitlist().partition_point(|entry| entry.position < first);
        let mut matches = (start..)
            .zip(&map.waitlist()[start..])
            .filter(|(_, entry)| buyer.is_anonymous() || entry.join.request.buyer == buyer);
        let page = matches.by_ref().take(size);
        let entries = page.map(|(index, entry)| describe(map.layout(), index, entry)).collect();
        let next_page_token =
            matches.next().map(|(_, next)| next.position.packed().to_string()).unwrap_or_default();
        Ok(pb::ListWaitlistResponse { entries, next_page_token, length: length(map) })
    };
    Ok(Query { trip, freshness: request.mode().into(), read })
}

fn length(map: &SeatMap) -> u32 {
    map.waitlist().len() as u32
}

fn describe(layout: &Layout, index: usize, entry: &WaitlistEntry) -> pb::WaitlistEntry {
    let Join { hold, request, options, .. } = &entry.join;
    let zone = match &request.zone {
        Some(ZoneRef::Number(zone)) => layout.zone(*zone).map(|zone| zone.name.to_string()),
        Some(ZoneRef::Name(name)) => Some(name.to_string()),
        None => None,
    };
    pb::WaitlistEntry {
        hold_id: id(*hold),
        queue_position: index as u32 + 1,
        buyer_id: request.buyer.to_string(),
        quantity: request.quantity,
        zone: zone.unwrap_or_default(),
        require: request.required.bits(),
        avoid: request.avoided.bits(),
        prefer: request.wanted.bits(),
        adjacent: request.adjacent == Adjacent::Required,
        legs: match request.legs {
            Span::Legs(legs) => Some(legs_out(legs)),
            Span::Whole => None,
        },
        ttl_ms: request.ttl_ms,
        reference: options.reference.clone(),
        channel: options.channel.clone(),
        entitlements: options.entitlements,
        fare_class: options.fare_class.clone(),
        cheapest_class: options.cheapest_class,
        joined_at_ms: entry.joined_at.as_unix_ms(),
    }
}
