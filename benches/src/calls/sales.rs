//! The calls of a sale, and the reads of one trip.

use std::io;

use client_sdk::ids::HoldId;
use client_sdk::{
    Cancel, CancelBundle, Confirm, ConfirmBundle, Enquiry, Hold, HoldBest, HoldBundle,
    JoinWaitlist, LeaveWaitlist, Release, TripView, pb,
};
use serde_json::json;

use super::caller::{Caller, items, length, number, text_id, untimed, wire_id};
use super::trips::buyer_id;
use super::venue::{Venue, VenueStep};

const BUYER: &str = "caller";

impl Venue {
    /// The reads follow a change, so the gateway cannot answer them from its cache.
    pub(super) async fn sale(&self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let trip = &self.trip;
        let (hold, seats) = if caller.uses_http() {
            let body = json!({"quantity": 2, "buyer_id": BUYER});
            let held = caller.post(self.path("/holds"), body).await?;
            (text_id(&held["hold_id"])?, length(&held["seats"]))
        } else {
            let request = HoldBest::new(trip, 2).buyer(buyer_id(BUYER));
            let held = caller.sdk(client.hold_best(request)).await?;
            (held.hold, held.seats.len() as u64)
        };
        caller.check("hold the best two seats", seats, 2)?;

        let seats = if caller.uses_http() {
            length(&caller.get(self.path(&format!("/holds/{hold}"))).await?["seats"])
        } else {
            caller.sdk(client.get_hold(trip, hold)).await?.seats.len() as u64
        };
        caller.check("look up a hold", seats, 2)?;

        if caller.uses_http() {
            self.post_to_hold(caller, hold, "confirm").await?;
        } else {
            caller.sdk(client.confirm(Confirm::new(trip, hold))).await?;
        }
        caller.accept("confirm");

        let sold = if caller.uses_http() {
            number(&caller.get(self.path("")).await?["totals"]["sold"])
        } else {
            let read = caller.sdk(client.trip(trip, TripView::default())).await?;
            read.totals.unwrap_or_default().sold.into()
        };
        caller.check("totals", sold, self.booked + 2)?;

        let request = pb::ListHoldsRequest { buyer_id: BUYER.to_owned(), ..self.listing() };
        let (found, _) = caller.list_holds(request).await?;
        caller.check("one buyer's bookings", u64::from(found == [hold]), 1)?;

        if caller.uses_http() {
            self.post_to_hold(caller, hold, "cancel").await?;
        } else {
            caller.sdk(client.cancel(Cancel::all(trip, hold))).await?;
        }
        caller.accept("cancel");
        Ok(())
    }

    pub(super) async fn seat_map(&self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let trip = &self.trip;
        let hold = if caller.uses_http() {
            let body = json!({"seats": [self.free_seat()]});
            text_id(&caller.post(self.path("/holds"), body).await?["hold_id"])?
        } else {
            caller.sdk(client.hold(Hold::seats(trip, [self.free_seat()]))).await?.hold
        };
        caller.accept("hold a seat");

        let free = if caller.uses_http() {
            let read = caller.get(self.path("/seats")).await?;
            items(&read["seats"]).iter().filter(|seat| seat["state"] == "free").count()
        } else {
            let read = caller.sdk(client.trip(trip, TripView::with_seats())).await?;
            read.seats.iter().filter(|seat| seat.state() == pb::SeatState::Free).count()
        };
        caller.check(VenueStep::SeatMap.name(), free as u64, self.free() - 1)?;

        if caller.uses_http() {
            self.post_to_hold(caller, hold, "release").await?;
        } else {
            caller.sdk(client.release(Release::new(trip, hold))).await?;
        }
        caller.accept("release");
        Ok(())
    }

    pub(super) async fn reads(&self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let available = if caller.uses_http() {
            let body = json!({"items": [{"trip_id": self.trip.as_str(), "party_size": 2}]});
            let results = caller.post("/enquiries".to_owned(), body).await?;
            number(&results[0]["answer"]["zones"][0]["available"])
        } else {
            let results = caller.sdk(client.enquire([Enquiry::new(&self.trip).party_size(2)]));
            let results = results.await?;
            let zones = results.iter().flatten().flat_map(|answer| &answer.zones);
            zones.map(|zone| u64::from(zone.available)).sum()
        };
        caller.check("enquiry for a party", available, self.free())?;

        let (page, _) = caller.list_holds(self.listing()).await?;
        caller.check("page of 100 bookings", page.len() as u64, self.booked.min(100))
    }

    pub(super) async fn seat_history(&self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let seat = &self.shape.seats[0];
        let owners = if caller.uses_http() {
            length(&caller.get(self.path(&format!("/seats/{seat}"))).await?["owners"])
        } else {
            caller.sdk(client.explain_seat(&self.trip, seat, None)).await?.owners.len() as u64
        };
        caller.check(VenueStep::SeatHistory.name(), owners, 1)
    }

    pub(super) async fn manifest(&self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let bookings = if caller.uses_http() {
            length(&caller.get(self.path("/manifest")).await?["bookings"])
        } else {
            caller.sdk(client.manifest(&self.trip, None)).await?.bookings.len() as u64
        };
        caller.check(VenueStep::Manifest.name(), bookings, self.booked)
    }

    pub(super) async fn bundle(&self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let trips = [&self.trip, &self.other];
        let (bundle, parts) = if caller.uses_http() {
            let hold = json!({"seats": [self.free_seat()]});
            let parts = trips.map(|trip| json!({"trip_id": trip.as_str(), "hold": hold}));
            let held = caller.post("/bundles".to_owned(), json!({"parts": parts})).await?;
            (text_id(&held["bundle_id"])?, length(&held["parts"]))
        } else {
            let parts = trips.map(|trip| Hold::seats(trip, [self.free_seat()]));
            let held = caller.sdk(client.hold_bundle(HoldBundle::new(parts))).await?;
            (wire_id(&held.bundle_id)?, held.parts.len() as u64)
        };
        caller.check("hold a bundle of two", parts, 2)?;

        let is_confirmed = if caller.uses_http() {
            let path = self.path(&format!("/bundles/{bundle}/confirm"));
            caller.post(path, json!({})).await?["state"] == "confirmed"
        } else {
            let request = ConfirmBundle::new(&self.trip, bundle);
            caller.sdk(client.confirm_bundle(request)).await?.state() == pb::HoldState::Confirmed
        };
        caller.check("confirm the bundle", is_confirmed.into(), 1)?;
        untimed(client.cancel_bundle(CancelBundle::new(&self.trip, bundle))).await.map(drop)
    }

    pub(super) async fn waitlist(&self, caller: &mut Caller) -> io::Result<()> {
        let client = caller.client.clone();
        let (entry, position) = if caller.uses_http() {
            let body = json!({"quantity": 3, "adjacent": true});
            let joined = caller.post(self.path("/waitlist"), body).await?;
            (text_id(&joined["hold_id"])?, number(&joined["queue_position"]))
        } else {
            let request = JoinWaitlist::new(HoldBest::new(&self.trip, 3).adjacent());
            let joined = caller.sdk(client.join_waitlist(request)).await?;
            (joined.hold, joined.queue_position.unwrap_or(0).into())
        };
        caller.check("join the waitlist", position, 1)?;

        if caller.uses_http() {
            caller.post(self.path(&format!("/waitlist/{entry}/leave")), json!({})).await?;
        } else {
            caller.sdk(client.leave_waitlist(LeaveWaitlist::new(&self.trip, entry))).await?;
        }
        caller.accept("leave the waitlist");
        Ok(())
    }

    /// A request for the first 100 holds and bookings.
    pub(super) fn listing(&self) -> pb::ListHoldsRequest {
        pb::ListHoldsRequest { trip_id: self.trip.to_string(), ..Default::default() }
    }

    fn free(&self) -> u64 {
        self.shape.seats.len() as u64 - self.booked
    }

    async fn post_to_hold(&self, caller: &mut Caller, hold: HoldId, verb: &str) -> io::Result<()> {
        caller.post(self.path(&format!("/holds/{hold}/{verb}")), json!({})).await.map(drop)
    }
}
