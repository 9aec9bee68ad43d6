//! Tells staff what a change would refund, before they make it.
//!
//! A copy of the booking follows its planned places with the code that the real change runs later.

use std::collections::BTreeSet;
use std::sync::Arc;

use base::error::{Error, Result};
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::pb;
use client_sdk::plan::Plan;
use serde::Serialize;
use tokio::task::spawn_blocking;
use utoipa::ToSchema;

use super::Service;
use super::record::Recorder;
use crate::app::App;
use crate::catalog::cache::SeatZones;
use crate::catalog::plan::ChangePlan;
use crate::catalog::shows::{self, Show};
use crate::catalog::zone_moves::{NewPlaces, ZoneRefund};
use crate::orders::assignment::assign;
use crate::orders::bookings::{self, Booking, BookingStatus};
use crate::orders::live_hold::LiveHold;
use crate::orders::ride::Ride;
use crate::orders::tickets::Ticket;
use crate::orders::{self, Order};

/// Adds to a plan what its moves to other zones would refund. `after` is the show with the zones and
/// prices that it would have, and `layout` its new one.
#[base::boxed]
pub async fn add_refunds(
    app: &App,
    plan: &mut ChangePlan,
    after: &Show,
    layout: Option<pb::Layout>,
) -> Result<()> {
    plan.note_renamed_zones(after);
    let changing = plan.moves_between_zones();
    if changing.is_empty() {
        return Ok(());
    }
    let zones = match layout {
        None => app.shows.seat_zones(&app.cluster, after).await?,
        Some(layout) => {
            let read = spawn_blocking(move || Plan::from_layout(&layout));
            let new = read.await.map_err(Error::internal)?;
            let seats = new.seats.iter().map(|seat| (&seat.name, &new.zones[seat.zone].name));
            Arc::new(SeatZones::new(&after.terms, seats))
        }
    };
    for (places, refund) in changing {
        *refund = ZoneRefund::of_move(app, after, places, &zones).await?;
    }
    Ok(())
}

impl ZoneRefund {
    /// `show` has the zones and prices after the update. `None` if the shop has no such booking, or
    /// if it travels as it was sold.
    #[base::boxed]
    async fn of_move(
        app: &App,
        show: &Show,
        places: &NewPlaces,
        zones: &SeatZones,
    ) -> Result<Option<Self>> {
        let hold = &places.hold;
        let Some((order, booking)) = paid_booking(app, show, &hold.hold_id).await? else {
            return Ok(None);
        };
        if places.is_segment {
            let zones_without_fare = BTreeSet::new();
            return Ok(Some(Self { amount: None, currency: booking.currency, zones_without_fare }));
        }
        let tickets = order.live_tickets(&booking);
        let moved = follow(LiveHold { app, show, booking: &booking, hold }, tickets, zones).await?;
        Ok(Self::new(&order, &moved))
    }

    /// Likewise for a booking that leaves the trip `from`.
    #[base::boxed]
    pub async fn of_rebooking(
        app: &App,
        from: &Show,
        moved: &pb::Rebooking,
    ) -> Result<Option<Self>> {
        let keeps_its_zones = moved.other_zones.is_empty();
        if keeps_its_zones {
            return Ok(None);
        }
        let Some(places) = &moved.places else { return Ok(None) };
        let Some((order, old)) = paid_booking(app, from, &moved.hold_id).await? else {
            return Ok(None);
        };
        let hold = &pb::GetHoldResponse {
            seats: places.seats.clone(),
            zone: places.zone.clone(),
            quantity: places.quantity,
            legs: places.legs,
            ..Default::default()
        };
        let show = &shows::get(&app.store, &shows::id_of(&moved.to_trip_id)).await?;
        let as_sold = |ticket: Ticket| {
            let zone = old.ride.booked_zone(ticket.id.number).unwrap_or(&ticket.zone).clone();
            Ticket { seat: None, zone, ..ticket }
        };
        let tickets = Vec::from_iter(order.live_tickets(&old).into_iter().map(as_sold));
        let legs = places.legs.unwrap_or_default();
        let [from_stop, to_stop] = [legs.from as u16, legs.to as u16];
        let ride = Ride::new(show, from_stop, to_stop, &app.config);
        let booking = &Booking { from_stop, to_stop, ride, ..old };
        let zones = app.shows.seat_zones(&app.cluster, show).await?;
        let moved = follow(LiveHold { app, show, booking, hold }, tickets, &zones).await?;
        Ok(Self::new(&order, &moved))
    }

    fn new(order: &Order, moved: &Booking) -> Option<Self> {
        if moved.ride.other_zones().is_empty() {
            return None;
        }
        let mut zones_without_fare = BTreeSet::new();
        for group in &moved.ride.disruption.as_ref()?.groups {
            for service in &group.legs {
                let Service::OtherZone { zone, fare, booked_fare } = service else { continue };
                if fare.is_none() {
                    zones_without_fare.insert(zone.clone());
                }
                if booked_fare.is_none() {
                    zones_without_fare.insert(group.booked_zone.clone());
                }
            }
        }
        let amount = zones_without_fare.is_empty().then(|| order.refund_after_ride(moved));
        Some(Self { amount, currency: moved.currency.clone(), zones_without_fare })
    }
}

async fn paid_booking(app: &App, show: &Show, hold: &[u8]) -> Result<Option<(Order, Booking)>> {
    let booking = bookings::by_hold(&app.store, &show.id, HoldId::from_slice(hold)?).await?;
    let Some(booking) = booking.filter(|it| it.status == BookingStatus::Confirmed) else {
        return Ok(None);
    };
    Ok(Some((orders::get(&app.store, booking.order_id()).await?, booking)))
}

/// The booking once its `tickets` have the places of the hold.
async fn follow(live: LiveHold<'_>, tickets: Vec<Ticket>, zones: &SeatZones) -> Result<Booking> {
    let ride = live.ride().await?;
    let mut state = live.state(&ride, false).await?;
    state.zones = live.zones().await?;
    state.past_legs = live.past_legs();
    let places = live.places_in(&ride, Some(zones)).await?;
    let (placed, _) = assign(tickets, &places, 0, &[], false);
    let [from_stop, to_stop] = live.legs();
    let mut moved = Booking { from_stop, to_stop, ride, ..live.booking.clone() };
    let is_event = live.show.event_id.is_some();
    Recorder { old: live.booking, state: &state, is_event }.run(&mut moved, placed, true);
    Ok(moved)
}

/// What a correction of a trip's progress would do to the shop's bookings.
#[derive(Default, Serialize, ToSchema)]
pub struct ProgressPlan {
    /// The bookings whose ride would be over from now on.
    rides_over: u32,
    /// What the shop would refund to those at once, in minor units.
    refund: i64,
}

impl ProgressPlan {
    #[base::boxed]
    pub async fn new(app: &App, show: &Show, departed_stops: u16) -> Result<Self> {
        let now = Time::now();
        let mut plan = Self::default();
        for booking in bookings::sold(&app.store, &show.id).await? {
            let ride = &booking.ride;
            let is_open = booking.status == BookingStatus::Confirmed
                && ride.is_served()
                && !ride.is_over(now);
            let has_arrived = booking.to_stop < departed_stops;
            if !is_open || !has_arrived {
                continue;
            }
            plan.rides_over += 1;
            let Some(disruption) = &ride.disruption else { continue };
            // The refund of a shortened ride waits for the arrival that was booked.
            let booked_end = disruption.booked.as_ref().and_then(|booked| booked.ends_at);
            if booked_end.is_none_or(|end| end <= now) {
                let order = orders::get(&app.store, booking.order_id()).await?;
                plan.refund += order.refund_after_ride(&booking);
            }
        }
        Ok(plan)
    }
}
