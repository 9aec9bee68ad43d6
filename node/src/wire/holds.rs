//! Reads and lists of holds.

use actors::ids::{HoldId, ShardId, Timestamp, TripId};
use actors::seat_map::{
    HoldDetails, HoldFilter, HoldOptions, HoldState, Layout, PartForm, Places, ReplyStatus,
    SeatMap, Span,
};
use prost::Message;
use proto::pb::{self, Code, Problem};

use super::problem::{legs_out, seat_name};
use super::query::{Query, ReadFn, page_size};
use super::view::{id, origin, quantity};
use super::{buyer_id, exchange, legs, ride, trip_id};

/// Size after which a page ends, so that it fits the 4 MiB that clients accept by default.
pub(crate) const PAGE_BYTES: usize = 1 << 20;

const STATES: [(HoldState, pb::HoldState); 6] = [
    (HoldState::Held, pb::HoldState::Held),
    (HoldState::Paying, pb::HoldState::Paying),
    (HoldState::Sold, pb::HoldState::Confirmed),
    (HoldState::Expired, pb::HoldState::Expired),
    (HoldState::Released, pb::HoldState::Released),
    (HoldState::Cancelled, pb::HoldState::Cancelled),
];

/// Unspecified for a block or an unknown hold.
pub(super) fn state(state: Option<HoldState>) -> pb::HoldState {
    STATES
        .iter()
        .find(|pair| Some(pair.0) == state)
        .map_or(pb::HoldState::Unspecified, |pair| pair.1)
}

/// Only its coordinator sees a part of an exchange that has no new places.
pub(super) fn get(
    map: &SeatMap,
    trip: &TripId,
    shard: ShardId,
    hold: HoldId,
    now: Timestamp,
) -> Result<pb::GetHoldResponse, Problem> {
    let found = map.hold_details(hold).filter(|found| form(&found.options) != PartForm::Ending);
    known(found.map(|found| describe(map, trip, shard, found, now)))
}

pub(super) fn get_part(
    map: &SeatMap,
    trip: &TripId,
    shard: ShardId,
    hold: HoldId,
    now: Timestamp,
) -> Result<pb::GetHoldResponse, Problem> {
    known(map.hold_details(hold).map(|found| describe(map, trip, shard, found, now)))
}

fn form(options: &HoldOptions) -> PartForm {
    options.exchange.as_ref().map_or(PartForm::Plain, |exchange| exchange.form())
}

fn known(found: Option<pb::GetHoldResponse>) -> Result<pb::GetHoldResponse, Problem> {
    found.filter(|hold| hold.state() != pb::HoldState::Unspecified).ok_or_else(|| {
        Problem::new(Code::UnknownHold, "the hold does not exist or is no longer retained")
    })
}

pub(super) fn describe(
    map: &SeatMap,
    trip: &TripId,
    shard: ShardId,
    HoldDetails { hold, options, layout, segments, ride, revision, .. }: HoldDetails<'_>,
    now: Timestamp,
) -> pb::GetHoldResponse {
    let (zone, quantity) = quantity(&hold.places, layout);
    let is_live = hold.state.class().is_some();
    let ride = ride.map(|it| if is_live { ride::live(&it, map, now) } else { ride::stored(&it) });
    let is_displaced = ride.as_ref().is_some_and(|ride| ride.displaced);
    let lists_places = quantity > 0 || !hold.places.seats().is_empty();
    // A part that shares its places has yet to get them.
    let has_lost_places = options.is_unseated() && form(&options) == PartForm::Plain;
    pb::GetHoldResponse {
        trip_id: trip.to_string(),
        hold_id: id(hold.id),
        buyer_id: hold.buyer.to_string(),
        state: state(Some(hold.state)).into(),
        seats: seat_names(&hold.places, layout),
        zone,
        quantity,
        legs: Some(legs_out(hold.legs)),
        fence: hold.fence.get(),
        segments: ride::segments(&segments, layout),
        split_of: options.split_of().map(id).unwrap_or_default(),
        booked_to_stop: options.booked_to().unwrap_or_default().to_owned(),
        former_places: has_lost_places && lists_places && !is_displaced,
        exchange: exchange::links(&options, |_| true),
        ride,
        revision,
        bundle_trip_id: options.bundle.map(|mark| mark.lead_trip).unwrap_or_default(),
        fare_class: options.fare_class,
        reference: options.reference,
        channel: options.channel,
        entitlements: options.entitlements,
        granted_at_ms: hold.granted_at.as_unix_ms(),
        expires_at_ms: hold.expires_at.as_unix_ms(),
        position: origin(shard, map.position()),
    }
}

/// The present places of a reply's hold.
pub(super) fn places(status: &ReplyStatus) -> Option<Box<pb::HoldPlaces>> {
    let now = status.places.as_ref()?;
    let (zone, quantity) = quantity(&now.places, &now.layout);
    let seats = seat_names(&now.places, &now.layout);
    let legs = Some(legs_out(now.legs));
    let segments = ride::segments(&now.segments, &now.layout);
    let ride = now.ride.as_deref().map(ride::stored);
    // A caller that checks only this must also notice a booking that has got no other place.
    let moved = now.moved || (seats.is_empty() && quantity == 0);
    Some(Box::new(pb::HoldPlaces { seats, zone, quantity, legs, moved, segments, ride }))
}

pub(super) fn seat_names(places: &Places, layout: &Layout) -> Vec<String> {
    places.seats().iter().map(|&seat| seat_name(Some(layout), seat).into()).collect()
}

/// A page token is the last hold and its trip. It has no effect on another trip.
pub(crate) fn filter(request: &pb::ListHoldsRequest) -> Result<HoldFilter, Problem> {
    let mut filter = HoldFilter::default();
    filter.buyer = Some(buyer_id(&request.buyer_id)?).filter(|buyer| !buyer.is_anonymous());
    filter.reference = Some(request.reference.clone()).filter(|reference| !reference.is_empty());
    filter.legs = match legs(request.legs)? {
        Span::Whole => None,
        Span::Legs(legs) => Some(legs),
    };
    for &number in &request.states {
        let (state, _) = STATES
            .iter()
            .find(|pair| i32::from(pair.1) == number)
            .ok_or_else(|| Problem::invalid("states", format!("{number} is not a hold state")))?;
        if !filter.states.contains(state) {
            filter.states.push(*state);
        }
    }
    if !request.page_token.is_empty() {
        let parsed = request
            .page_token
            .split_once('/')
            .and_then(|(hold, trip)| Some((hold.parse().ok()?, trip)));
        let (hold, trip) = parsed.ok_or_else(invalid_page_token)?;
        filter.after = (trip == request.trip_id).then_some(hold);
    }
    Ok(filter)
}

pub(crate) fn invalid_page_token() -> Problem {
    Problem::invalid("page_token", "must be a response's next_page_token")
}

/// Queries a page of one trip's holds.
pub(crate) fn list(
    request: &pb::ListHoldsRequest,
    now: Timestamp,
) -> Result<Query<impl ReadFn<pb::ListHoldsResponse> + use<>>, Problem> {
    let trip = trip_id(&request.trip_id)?;
    let mut filter = filter(request)?;
    let only_displaced = request.displaced;
    let size = page_size(request.page_size);
    let id = trip.clone();
    let read = move |map: &SeatMap, shard| {
        filter.displaced_at = only_displaced.then(|| now.max(map.clock()));
        let found = map.list_holds(&filter, size + 1);
        let page = found.iter().take(size);
        let holds = fill_page(page.map(|hold| describe(map, &id, shard, hold.clone(), now)));
        let next_page_token = if holds.len() < found.len() {
            format!("{}/{id}", found[holds.len() - 1].hold.id)
        } else {
            String::new()
        };
        Ok(pb::ListHoldsResponse { holds, next_page_token, version: map.version() })
    };
    Ok(Query { trip, freshness: request.mode().into(), read })
}

/// Queries a page of a trip's blocks. A page token is the id of the last block.
pub(crate) fn list_blocks(
    request: &pb::ListBlocksRequest,
) -> Result<Query<impl ReadFn<pb::ListBlocksResponse> + use<>>, Problem> {
    let trip = trip_id(&request.trip_id)?;
    let size = page_size(request.page_size);
    let mut filter = HoldFilter::default();
    filter.states = vec![HoldState::Blocked];
    if !request.page_token.is_empty() {
        filter.after = Some(request.page_token.parse().map_err(|_| invalid_page_token())?);
    }
    let read = move |map: &SeatMap, _| {
        let found = map.list_holds(&filter, size + 1);
        let blocks = fill_page(found.iter().take(size).map(describe_block));
        let last =
            (blocks.len() < found.len()).then(|| found[blocks.len() - 1].hold.id.to_string());
        let next_page_token = last.unwrap_or_default();
        Ok(pb::ListBlocksResponse { blocks, next_page_token, version: map.version() })
    };
    Ok(Query { trip, freshness: request.mode().into(), read })
}

fn describe_block(HoldDetails { hold, layout, .. }: &HoldDetails<'_>) -> pb::BlockInfo {
    let (zone, quantity) = quantity(&hold.places, layout);
    pb::BlockInfo {
        block_id: id(hold.id),
        seats: seat_names(&hold.places, layout),
        zone,
        quantity,
        legs: Some(legs_out(hold.legs)),
        reason: hold.note.as_str().to_owned(),
        created_at_ms: hold.granted_at.as_unix_ms(),
    }
}

/// Takes items until they exceed [`PAGE_BYTES`].
pub(crate) fn fill_page<M: Message>(items: impl Iterator<Item = M>) -> Vec<M> {
    let mut bytes = 0;
    items
        .take_while(|item| {
            let has_room = bytes <= PAGE_BYTES;
            bytes += item.encoded_len();
            has_room
        })
        .collect()
}
