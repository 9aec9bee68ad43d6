//! What a gateway does through the inventory API, mostly to the shop's bookings.

use anyhow::{Context as _, Result};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::observation::Sale;
use super::steps::{pick, trip};
use super::world::{CONNECTING, Skipped, World};
use crate::app::buyer::Booking;
use crate::app::clock::at;
use crate::app::org::Show;

const CUSTOMER: &str = "gateway-customer";

#[derive(Clone, Copy, Debug)]
pub(super) enum GatewayAction {
    Sell {
        trip: usize,
        quantity: u8,
    },
    Release {
        nth: usize,
    },
    CancelBooking {
        nth: usize,
    },
    CancelPlace {
        nth: usize,
        place: usize,
    },
    SwapSeat {
        nth: usize,
        place: usize,
    },
    Transfer {
        nth: usize,
    },
    /// Renumbers the later stops, and shortens or ends the bookings that use this one.
    RemoveStop {
        trip: usize,
        stop: usize,
    },
    RemoveTrip {
        trip: usize,
        archive: bool,
    },
    /// Removes the connecting trip, and opens and publishes its id for the evening.
    ReuseTripId {
        archive: bool,
    },
}

pub(super) fn actions() -> impl Strategy<Value = GatewayAction> {
    use GatewayAction::*;
    prop_oneof![
        2 => (trip(), 1..4_u8).prop_map(|(trip, quantity)| Sell { trip, quantity }),
        2 => pick().prop_map(|nth| Release { nth }),
        1 => pick().prop_map(|nth| CancelBooking { nth }),
        4 => (pick(), pick()).prop_map(|(nth, place)| CancelPlace { nth, place }),
        4 => (pick(), pick()).prop_map(|(nth, place)| SwapSeat { nth, place }),
        2 => pick().prop_map(|nth| Transfer { nth }),
        2 => (trip(), 0..3_usize).prop_map(|(trip, stop)| RemoveStop { trip, stop }),
        1 => (trip(), any::<bool>()).prop_map(|(trip, archive)| RemoveTrip { trip, archive }),
        2 => any::<bool>().prop_map(|archive| ReuseTripId { archive }),
    ]
}

impl GatewayAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        let gateway = &world.app.gateway;
        let is_live = |it: &Booking| it.is_confirmed() || it.awaits_payment();
        match self {
            Self::Sell { trip, quantity } => {
                sell(world, trip, json!({"zone": "Standard", "quantity": quantity})).await?;
            }
            Self::Release { nth } => {
                command(world, &world.pick(nth, Booking::awaits_payment)?, "release", json!({}))
                    .await?;
            }
            Self::CancelBooking { nth } => {
                let sale = world.pick(nth, is_live)?;
                cancel(world, &sale, json!({}), sale.booking.quantity).await?;
            }
            Self::CancelPlace { nth, place } => {
                let sale = world.pick(nth, is_live)?;
                let seat = sale.booking.seats.iter().cycle().nth(place);
                let part = seat.map_or(json!({"quantity": 1}), |seat| json!({"seats": [seat]}));
                cancel(world, &sale, part, 1).await?;
            }
            Self::SwapSeat { nth, place } => {
                let sale = world.pick(nth, |it| is_live(it) && !it.seats.is_empty())?;
                let map = gateway.get(&world.shows[sale.trip].inventory("/seats")).await?.ok()?;
                let mut seats = map["seats"].as_array().context("no seats")?.iter();
                let take = &seats.find(|seat| seat["state"] == "free").context(Skipped)?["name"];
                let give = sale.booking.seats.iter().cycle().nth(place);
                command(world, &sale, "swap", json!({"give": [give], "take": [take]})).await?;
            }
            Self::Transfer { nth } => {
                let sale = world.pick(nth, is_live)?;
                command(world, &sale, "transfer", json!({"buyer_id": CUSTOMER})).await?;
                world.announced.lose(&sale.booking.id, sale.booking.quantity);
                world.foreign_holds.insert(sale.hold_key());
            }
            Self::RemoveStop { trip, stop } => remove_stop(world, trip, stop).await?,
            Self::RemoveTrip { trip, archive } => remove(world, trip, archive).await?,
            Self::ReuseTripId { archive } => {
                remove(world, CONNECTING, archive).await?;
                let id = &world.shows[CONNECTING].trip_id;
                world.shows[CONNECTING] = Show::open(world.app, id, at(1, "18:00")).await?;
            }
        }
        Ok(())
    }
}

async fn sell(world: &mut World<'_>, trip: usize, mut hold: Value) -> Result<()> {
    let gateway = &world.app.gateway;
    let show = &world.shows[trip];
    hold["buyer_id"] = json!(CUSTOMER);
    let id = gateway.post(&show.inventory("/holds"), hold).await?.text("hold_id")?;
    gateway.post(&show.hold(&id, "confirm"), json!({})).await?.ok()?;
    world.foreign_holds.insert((trip, id));
    Ok(())
}

/// Sells each seat that is free for the whole trip on one of its two legs.
pub(super) async fn fragment(world: &mut World<'_>, trip: usize) -> Result<()> {
    let map = world.app.gateway.get(&world.shows[trip].inventory("/seats")).await?.ok()?;
    let seats = map["seats"].as_array().context("no seats")?.iter();
    let free = Vec::from_iter(seats.filter(|it| it["state"] == "free").map(|it| &it["name"]));
    for (leg, seats) in free.chunks(free.len().div_ceil(2).max(1)).enumerate() {
        let hold = json!({"seats": seats, "from_stop": leg, "to_stop": leg + 1,
            "if_names": map["names_id"]});
        sell(world, trip, hold).await?;
    }
    Ok(())
}

async fn command(world: &World<'_>, sale: &Sale, name: &str, body: Value) -> Result<()> {
    let path = world.shows[sale.trip].hold(sale.booking.hold_id(), name);
    let mut gateway = world.app.gateway.clone();
    if body.get("quantity").is_some() {
        gateway = gateway.header("idempotency-key", &client_sdk::new_command_id().to_string());
    }
    gateway.post(&path, body).await?.ok().map(drop)
}

async fn cancel(world: &mut World<'_>, sale: &Sale, part: Value, places: u32) -> Result<()> {
    command(world, sale, "cancel", part).await?;
    world.announced.lose(&sale.booking.id, places);
    world.foreign_holds.remove(&sale.hold_key());
    Ok(())
}

async fn remove_stop(world: &mut World<'_>, trip: usize, stop: usize) -> Result<()> {
    let gateway = &world.app.gateway;
    let show = &world.shows[trip];
    let mut snapshot = gateway.get(&show.inventory("/snapshot")).await?.ok()?;
    let stops =
        snapshot["stops"].as_array_mut().filter(|stops| stops.len() > 2).context(Skipped)?;
    stops.remove(stop);
    let plan =
        gateway.post(&show.inventory("/update/preview"), json!({"stops": stops})).await?.ok()?;
    let update = json!({"stops": stops, "force": true, "if_plan": plan["plan_id"]});
    gateway.post(&show.inventory("/update"), update).await?.ok()?;
    world.announced.end(trip, plan["ends_if_forced"].as_u64().context("no count")?);
    world.announced.disrupted.insert(trip);
    Ok(())
}

/// Ends only the bookings that have not departed. The trip may be gone already.
async fn remove(world: &mut World<'_>, trip: usize, archive: bool) -> Result<()> {
    let gateway = &world.app.gateway;
    let show = &world.shows[trip];
    let reply = match archive {
        true => gateway.post(&show.inventory("/archive"), json!({"force": true})).await?,
        false => gateway.delete(&show.inventory("?force=true")).await?,
    };
    if reply.status != 404 {
        reply.ok()?;
    }
    world.removed.insert(trip);
    world.foreign_holds.retain(|(on, _)| *on != trip);
    for Sale { booking, .. } in world.sales.iter().filter(|sale| sale.trip == trip) {
        if booking.departs_at > world.app.clock.now_ms() || world.announced.retimed.contains(&trip)
        {
            world.announced.lose(&booking.id, booking.quantity);
        }
    }
    Ok(())
}
