//! Commands that act on a trip, its stock, its waitlist or a consumer group.

use seatgrid_client_sdk::ids::{BuyerId, ShardId};
use seatgrid_client_sdk::pb::pipeline_reply::Reply;
use seatgrid_client_sdk::{
    Batch, Block, CancelTrip, Client, DeleteTrip, Hold, HoldBest, JoinWaitlist, LeaveWaitlist,
    SaleAction, SetChannel, SetClass, SetClasses, SetSale, Swap, Transfer, Unblock, UpdateTrip, pb,
};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::protocol::{Request, Result, with_id};
use crate::{layouts, rides, streams};

pub(crate) async fn run(client: &Client, request: &Request) -> Result<Value> {
    let trip = request.trip()?;
    let hold = request.hold_id()?;
    let seats = request.seats.clone();
    let names = request.if_names;
    Ok(match request.op.as_str() {
        "batch" => batch(client, request).await?,
        "block" => {
            let block = with_id!(request, Block::seats(&trip, seats)).if_names(names);
            let blocked = client.block_with(block).await?;
            json!({ "block_id": blocked.block.to_string() })
        }
        "unblock" => {
            let unblock = Unblock { seats, ..Unblock::all(&trip, request.block_id.parse()?) };
            let unblock = with_id!(request, unblock).if_names(names);
            json!({ "left": client.unblock_with(unblock).await?.left })
        }
        "set_sale" => {
            let action = SaleAction::from_str_name(&format!("SALE_ACTION_{}", request.action));
            let set = SetSale::new(&trip, action.unwrap_or_default());
            client.set_sale(with_id!(request, set)).await.map(|_| json!({}))?
        }
        "transfer" => {
            let transfer = Transfer::new(&trip, hold, BuyerId::new(&request.buyer)?);
            let transfer = transfer.if_revision(request.if_revision);
            json!({ "fence": client.transfer(with_id!(request, transfer)).await?.fence.get() })
        }
        "load_bookings" => {
            let booking = pb::BookingToLoad {
                hold_id: hold.as_bytes().to_vec().into(),
                buyer_id: request.buyer.clone(),
                seats,
                ..Default::default()
            };
            let load = pb::LoadBookingsRequest {
                trip_id: trip.as_str().to_owned(),
                bookings: vec![booking],
                if_names: names,
            };
            let result = client.load_bookings(load).await?.results.remove(0);
            let loaded = result.problem.is_none();
            json!({ "loaded": loaded, "fence": result.fence, "existed": result.existed })
        }
        "join_waitlist" => {
            let party = HoldBest { id: hold, ..HoldBest::new(&trip, request.quantity) };
            let join = JoinWaitlist::new(party).if_names(names);
            let joined = client.join_waitlist(join.final_refusal(request.final_refusal)).await?;
            json!({ "queue_position": joined.queue_position })
        }
        "preview_update" => {
            rides::plan_json(&client.preview_update(&trip, &update(request)?).await?)?
        }
        "reset_group" => {
            let shard = ShardId::new(request.shard);
            let to = streams::start(request);
            json!({ "offset": client.reset_group(&request.group, shard, to).await?.offset })
        }
        _ => {
            let receipt = receipt(client, request).await?;
            json!({
                "moved": receipt.moved, "ended": receipt.ended,
                "shortened": receipt.shortened, "rides_over": receipt.rides_over,
                "displaced": receipt.displaced, "seated": receipt.seated,
                "block_id": receipt.block_id.map(|id| id.to_string()).unwrap_or_default(),
            })
        }
    })
}

fn update(request: &Request) -> Result<pb::TripUpdate> {
    let stop = |(index, name): (usize, &String)| pb::Stop {
        name: name.clone(),
        departure_ms: request.departures_ms.get(index).copied().unwrap_or(0),
        ..Default::default()
    };
    let has_layout = !request.rows.is_empty() || request.layout_file.is_some();
    let mut update = pb::TripUpdate {
        layout: has_layout.then(|| layouts::of(request)).transpose()?,
        stops: request.stops.iter().enumerate().map(stop).collect(),
        departed_stops: request.departed_stops,
        keep_past_departures: request.keep_past_departures,
        shorten_rides: request.shorten_rides,
        stop_patches: request.stop_patches.iter().cloned().map(Into::into).collect(),
        block: request.block.clone().map(Into::into),
        ..Default::default()
    };
    for block in &request.unblock {
        update = update.with_unblock(block.parse()?);
    }
    for (sold, allowed) in &request.other_zones {
        update = update.with_other_zone(sold, allowed);
    }
    Ok(update)
}

async fn receipt(client: &Client, request: &Request) -> Result<pb::Receipt> {
    let trip = request.trip()?;
    let names = request.if_names;
    Ok(match request.op.as_str() {
        "update_trip" => {
            let mut update = with_id!(request, UpdateTrip::new(&trip, update(request)?));
            update.force = request.force;
            client.update_trip(update.displace(request.displace).if_names(names)).await?
        }
        "cancel_trip" => {
            let cancel = CancelTrip::new(&trip).not_departed(request.not_departed);
            let cancel = cancel.ran(request.ran).displace(request.displace);
            client.cancel_trip(with_id!(request, cancel)).await?
        }
        "delete_trip" => client.delete_trip(with_id!(request, DeleteTrip::new(&trip))).await?,
        "set_channel" => {
            let name = request.channel.clone();
            let seats = request.seats.clone();
            let channel = pb::Channel { name, seats, ..Default::default() };
            client
                .set_channel(with_id!(request, SetChannel::new(&trip, channel).if_names(names)))
                .await?
        }
        "set_class" => {
            let mut set = with_id!(request, SetClass::new(&trip, &request.name));
            set.limit = request.limit;
            set.rank = request.rank;
            set.nested = request.nested;
            client.set_class(set.if_names(names)).await?
        }
        "set_classes" => {
            let changes = request.names.iter().map(|name| SetClass::new(&trip, name).limit(1));
            client
                .set_classes(with_id!(request, SetClasses::new(&trip, changes).if_names(names)))
                .await?
        }
        "leave_waitlist" => {
            let leave = LeaveWaitlist::new(&trip, request.hold_id()?);
            client.leave_waitlist(with_id!(request, leave)).await?
        }
        _ => return Err(request.unsupported()),
    })
}

#[derive(Deserialize)]
pub(crate) struct BatchSwap {
    hold_id: String,
    give: Vec<String>,
    take: Vec<String>,
}

async fn batch(client: &Client, request: &Request) -> Result<Value> {
    let trip = request.trip()?;
    let holds = request.holds.iter().map(|seats| Hold::seats(&trip, seats));
    let mut batch = holds.fold(Batch::new(&trip), Batch::hold);
    for swap in &request.swaps {
        batch = batch.swap(Swap::new(&trip, swap.hold_id.parse()?, &swap.give, &swap.take));
    }
    if let Some(id) = request.command_id()? {
        batch = batch.derive_ids(id);
    }
    let fences = client.batch(batch).await?.replies.into_iter().map(|reply| match reply {
        Reply::Held(held) => Some(held.fence),
        Reply::Swapped(swapped) => Some(swapped.fence),
        _ => None,
    });
    Ok(json!({ "fences": Vec::from_iter(fences) }))
}
