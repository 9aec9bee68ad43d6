//! Converts the messages of the `Management` service.

use actors::seat_map::{
    Attributes, Channel, Command, Manage, Receipt, ReplyStatus, SeatMap, Transfer, Update,
};
use proto::pb::{self, Problem};

use super::query::{Query, ReadFn};
use super::request::{command_id, fence};
use super::{Origin, Routed, buyer_id, hold_id, holds, layout, refusal_problem, trip_id};

pub(super) fn route(trip: &str, id: &[u8], manage: Manage) -> Result<Routed, Problem> {
    Ok(Routed {
        trip: trip_id(trip)?,
        command: Command { id: command_id(id)?, body: manage.into() },
    })
}

pub(crate) fn update_trip(r: pb::UpdateTripRequest) -> Result<Routed, Problem> {
    let mut update = update(r.update)?;
    update.force = r.force;
    update.if_version = (r.if_version > 0).then_some(r.if_version);
    route(&r.trip_id, &r.command_id, Manage::Update(Box::new(update)))
}

pub(crate) fn cancel_trip(r: pb::CancelTripRequest) -> Result<Routed, Problem> {
    route(&r.trip_id, &r.command_id, Manage::CancelTrip)
}

pub(crate) fn delete_trip(r: pb::DeleteTripRequest) -> Result<Routed, Problem> {
    route(&r.trip_id, &r.command_id, Manage::Delete { archive: r.archive, force: r.force })
}

pub(crate) fn set_channel(r: pb::SetChannelRequest) -> Result<Routed, Problem> {
    let wire = r.channel.ok_or_else(|| Problem::invalid("channel", "a channel is required"))?;
    let mut channel = Channel::default();
    (channel.name, channel.seats, channel.zone) = (wire.name, wire.seats, wire.zone);
    (channel.quota, channel.release_at_ms) = (wire.quota, wire.release_at_ms);
    route(&r.trip_id, &r.command_id, Manage::SetChannel(channel))
}

pub(crate) fn transfer(r: pb::TransferRequest) -> Result<Routed, Problem> {
    if r.buyer_id.is_empty() {
        return Err(Problem::invalid("buyer_id", "the new buyer is required"));
    }
    let mut transfer = Transfer::new(hold_id(&r.hold_id)?, buyer_id(&r.buyer_id)?);
    transfer.fence = fence(r.fence);
    transfer.entitlements = Attributes::from_bits(r.entitlements);
    route(&r.trip_id, &r.command_id, Manage::Transfer(transfer))
}

fn update(wire: Option<pb::TripUpdate>) -> Result<Update, Problem> {
    let wire = wire.ok_or_else(|| Problem::invalid("update", "an update is required"))?;
    let mut update = Update::default();
    update.title = wire.title.map(layout::title).transpose()?;
    update.stops = (!wire.stops.is_empty()).then(|| layout::stops(wire.stops)).transpose()?;
    update.rename_stops = wire.rename_stops;
    update.rules = wire.rules.map(layout::rules).transpose()?;
    update.capacities =
        wire.capacities.into_iter().map(|new| (new.zone.into(), new.capacity)).collect();
    update.layout = wire.layout.map(layout::layout).transpose()?;
    update.source = wire.source;
    Ok(update)
}

pub(crate) fn receipt(
    Receipt { version, moved, ended, .. }: Receipt,
    origin: Origin,
    status: &ReplyStatus,
) -> pb::Receipt {
    pb::Receipt { position: Some(origin.wire()), replayed: status.replayed, version, moved, ended }
}

pub(crate) fn transferred(
    done: Receipt,
    origin: Origin,
    status: &ReplyStatus,
) -> pb::TransferResponse {
    pb::TransferResponse {
        receipt: Some(receipt(done, origin, status)),
        fence: origin.position.packed(),
        state: holds::state(status.state).into(),
        superseded: status.superseded,
    }
}

/// Queries a dry run. A page token is the number of moves to skip.
pub(crate) fn preview(
    r: pb::PreviewUpdateRequest,
) -> Result<Query<impl ReadFn<pb::PreviewUpdateResponse>>, Problem> {
    let (trip, update) = (trip_id(&r.trip_id)?, update(r.update)?);
    let skip: usize = match r.page_token.as_str() {
        "" => 0,
        token => token.parse().map_err(|_| holds::invalid_page_token())?,
    };
    let id = trip.clone();
    let read = move |map: &SeatMap, shard| {
        let plan = map.preview(&update).map_err(|refusal| refusal_problem(&refusal, None, true))?;
        let (total, unfit) = (plan.moves.len(), plan.moves.partition_point(|one| one.to.is_err()));
        let moves = holds::fill_page(plan.moves.into_iter().skip(skip).map(|one| {
            pb::Move {
                hold: Some(holds::describe(map, &id, shard, one.from)),
                new_seats: one
                    .to
                    .as_ref()
                    .map(|places| holds::seat_names(places, &plan.trip.layout))
                    .unwrap_or_default(),
                unfit_reason: one.to.err().unwrap_or_default().to_owned(),
            }
        }));
        let next = skip + moves.len();
        Ok(pb::PreviewUpdateResponse {
            version: map.version(),
            kept: plan.kept as u32,
            moved: (total - unfit) as u32,
            unfit: unfit as u32,
            moves,
            next_page_token: if next < total { next.to_string() } else { String::new() },
        })
    };
    Ok(Query { trip, stale: false, read })
}
