//! The calls that change a trip or a booking.

use std::io;

use bytes::Bytes;
use client_sdk::ids::HoldId;
use client_sdk::{
    CancelBundle, CancelTrip, Exchange, Hold, ReplacedBooking, Unblock, UpdateTrip, pb,
};
use serde_json::{Value, json};

use super::caller::{Caller, items, number, text_id, untimed, wire_id};
use super::trips::{stop_name, time_ms, time_text};
use super::venue::{Venue, VenueStep};

/// An update, for the SDK and as the body of a request.
struct Update(pb::TripUpdate, Value);

impl Venue {
    /// Records that the passengers have boarded and the trip has left, and takes that back.
    pub(super) async fn departure(&self, caller: &mut Caller) -> io::Result<()> {
        for (call, stops) in [("record the departure", 1), ("take the departure back", 0)] {
            let update = pb::TripUpdate { departed_stops: Some(stops), ..Default::default() };
            let body = json!({"departed_stops": stops});
            let (moved, _) = self.update(caller, Update(update, body)).await?;
            caller.check(call, moved, 0)?;
        }
        Ok(())
    }

    pub(super) async fn delay(&self, caller: &mut Caller, round: u32) -> io::Result<()> {
        let minutes = u64::from(round % 10) + 1;
        let stop = stop_name(0);
        let patch = json!({"stop": stop, "expected_departure": time_text(minutes)});
        let body = json!({"stop_patches": [patch]});
        let expected_departure_ms = Some(time_ms(minutes));
        let patch = pb::StopPatch { stop, expected_departure_ms, ..Default::default() };
        let update = pb::TripUpdate::default().with_stop_patch(patch);
        let (moved, _) = self.update(caller, Update(update, body)).await?;
        caller.check(VenueStep::Delay.name(), moved, 0)
    }

    /// No booking begins or ends at that stop.
    pub(super) async fn closed_stop(&self, caller: &mut Caller) -> io::Result<()> {
        for (call, is_closed) in [("close a stop", true), ("reopen the stop", false)] {
            let stop = stop_name(1);
            let patch = json!({"stop": stop, "no_boarding": is_closed, "no_alighting": is_closed});
            let body = json!({"stop_patches": [patch]});
            let patch = pb::StopPatch {
                stop,
                no_boarding: Some(is_closed),
                no_alighting: Some(is_closed),
                ..Default::default()
            };
            let update = pb::TripUpdate::default().with_stop_patch(patch);
            let (moved, _) = self.update(caller, Update(update, body)).await?;
            caller.check(call, moved, 0)?;
        }
        Ok(())
    }

    /// The seat's owner gets another one.
    pub(super) async fn blocked_seat(&self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let booking = self.book(&client).await?;
        let seats = [self.free_seat()];
        let update = pb::TripUpdate::default().with_block(pb::NewBlock::of_seats(seats));
        let body = json!({"block": {"seats": seats}});
        let updated = self.update(caller, Update(update, body)).await;
        self.cancel(&client, booking).await?;
        let (moved, block) = updated?;
        let block = block.ok_or_else(|| io::Error::other("the update has made no block"))?;
        untimed(client.unblock(Unblock::all(&self.trip, block.into()))).await?;
        caller.check(VenueStep::BlockedSeat.name(), moved, 1)
    }

    /// Returns how many bookings got other places, and the block that the update has made.
    async fn update(
        &self,
        caller: &mut Caller,
        Update(update, body): Update,
    ) -> io::Result<(u64, Option<HoldId>)> {
        if caller.uses_http() {
            let receipt = caller.post(self.path("/update"), body).await?;
            return Ok((number(&receipt["moved"]), text_id(&receipt["block_id"]).ok()));
        }
        let client = caller.client.clone();
        let receipt = caller.sdk(client.update_trip(UpdateTrip::new(&self.trip, update))).await?;
        Ok((receipt.moved.into(), receipt.block_id.map(HoldId::from)))
    }

    pub(super) async fn exchange(&self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let old = self.book(&client).await?;
        let seats = [self.free_seat()];
        let (new, is_confirmed) = if caller.uses_http() {
            let body = json!({
                "replaces": [{"trip_id": self.trip.as_str(), "hold_id": old.to_string()}],
                "parts": [{"trip_id": self.other.as_str(), "hold": {"seats": seats}}],
                "confirm": true,
            });
            let bundle = caller.post("/bundles/exchange".to_owned(), body).await?;
            (text_id(&bundle["bundle_id"])?, bundle["state"] == "confirmed")
        } else {
            let replaced = [ReplacedBooking::new(&self.trip, old)];
            let request = Exchange::new(replaced, [Hold::seats(&self.other, seats)]);
            let bundle = caller.sdk(client.exchange(request)).await?;
            (wire_id(&bundle.bundle_id)?, bundle.state() == pb::HoldState::Confirmed)
        };
        caller.check(VenueStep::Exchange.name(), is_confirmed.into(), 1)?;
        untimed(client.cancel_bundle(CancelBundle::new(&self.other, new))).await.map(drop)
    }

    pub(super) async fn cancellation(&self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let displaced = if caller.uses_http() {
            let receipt = caller.post(self.path("/cancel"), json!({"displace": true})).await?;
            number(&receipt["displaced"])
        } else {
            let request = CancelTrip::new(&self.trip).displace(true);
            caller.sdk(client.cancel_trip(request)).await?.displaced.into()
        };
        caller.check(VenueStep::Cancellation.name(), displaced, self.booked)
    }

    pub(super) async fn rebooking(&mut self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let request = pb::ListHoldsRequest { displaced: true, ..self.listing() };
        let (page, _) = caller.list_holds(request).await?;
        caller.check("page of displaced bookings", page.len() as u64, self.booked.min(100))?;

        let moved = if caller.uses_http() {
            let hold_ids = [page[0].to_string()];
            let body = json!({"to_trip_ids": [self.other.as_str()], "hold_ids": hold_ids});
            let result = caller.post(self.path("/rebook"), body).await?;
            items(&result["bookings"]).iter().filter(|it| it["new_ride"].is_object()).count()
        } else {
            let request = pb::RebookRequest {
                trip_id: self.trip.to_string(),
                to_trip_ids: vec![self.other.to_string()],
                hold_ids: vec![Bytes::copy_from_slice(page[0].as_bytes())],
                ..Default::default()
            };
            let result = caller.sdk(client.rebook(request)).await?;
            result.bookings.iter().filter(|it| it.left() == pb::LeftReason::Unspecified).count()
        };
        self.booked -= moved as u64;
        caller.check("rebook a displaced booking", moved as u64, 1)
    }
}
