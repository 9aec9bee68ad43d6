//! A party that buys a ticket, and then has it exchanged or rebooked.

use std::time::Duration;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::{
    Cancel, Client, Confirm, ConfirmBundle, Error, Exchange, Hold, HoldBest, ReleaseBundle,
    ReplacedBooking, new_hold_id, pb,
};
use futures::future::join;
use tokio::time::{sleep, timeout};

use super::STOPS;
use super::verdict::{PARTY_SIZE, Told};
use crate::devices::rng::SeededRng;
use crate::real::purchase::DEADLINE;

/// The time to live of new places.
const TTL: Duration = Duration::from_secs(2);

/// Share of calls abandoned while waiting for the reply.
const LEAVING_PER_MILLE: u64 = 100;

/// Share of requests that are sent again after their answer.
const REPEATED_PER_MILLE: u64 = 200;

/// All its holds have the id of its first ticket as their reference.
pub(super) struct Party {
    pub(super) ticket_id: HoldId,
    trip: TripId,
    ticket: pb::GetHoldResponse,
    pub(super) told: Vec<Told>,
}

impl Party {
    /// Books the first leg of any trip.
    pub(super) async fn buy(
        client: &Client,
        trips: &[TripId],
        rng: &mut SeededRng,
    ) -> Option<Self> {
        let trip = rng.pick(trips)?.clone();
        let id = new_hold_id();
        let hold = HoldBest::new(&trip, PARTY_SIZE as u32).id(id).ttl(TTL);
        let hold = hold.between(STOPS[0], STOPS[1]).reference(id.to_string());
        let held = client.send(hold).await.ok()?.value;
        client.send(Confirm::from(&held)).await.ok()?;
        let ticket = client.get_hold(&trip, id).await.ok()?;
        Some(Self { ticket_id: id, trip, ticket, told: Vec::new() })
    }

    /// Makes one exchange or rebooking, or two that compete.
    pub(super) async fn change(&mut self, client: &Client, trips: &[TripId], rng: &mut SeededRng) {
        let mut rival = rng.fork("rival");
        self.told = match rng.below(8) {
            0 => Vec::from_iter(self.rebook(client, trips).await),
            1 | 2 => {
                let both = join(
                    self.exchange(client, trips, rng),
                    self.exchange(client, trips, &mut rival),
                );
                let (one, other) = both.await;
                one.into_iter().chain(other).collect()
            }
            _ => self.exchange(client, trips, rng).await,
        };
    }

    /// Returns each answer that says how the exchange ends.
    async fn exchange(&self, client: &Client, trips: &[TripId], rng: &mut SeededRng) -> Vec<Told> {
        let (trip, request) = self.request(trips, rng);
        let id = request.id;
        let mut answers = Vec::new();
        if rng.per_mille(400) {
            let request = request.confirm(true);
            answers.push(ask(rng, client.send(request.clone())).await);
            if rng.per_mille(REPEATED_PER_MILLE) {
                answers.push(ask(rng, client.send(request)).await);
            }
        } else if ask(rng, client.send(request)).await == Some(true) {
            let ending = rng.below(12);
            if ending == 0 {
                // The confirm races the expiry.
                sleep(TTL).await;
            } else if ending < 3
                && ask(rng, client.send(ReleaseBundle::new(trip, id))).await == Some(true)
            {
                answers.push(Some(false));
            }
            answers.push(ask(rng, client.send(ConfirmBundle::new(trip, id))).await);
        }
        answers.into_iter().flatten().map(|is_confirmed| Told { id, is_confirmed }).collect()
    }

    /// A request that keeps the size of the party, and the trip of its new places. It names the
    /// ticket's revision, so no second exchange may succeed.
    fn request<'a>(&'a self, trips: &'a [TripId], rng: &mut SeededRng) -> (&'a TripId, Exchange) {
        let whole = ReplacedBooking::from(&self.ticket);
        let any_trip = &trips[rng.below(trips.len() as u64) as usize];
        let best =
            |quantity: usize| HoldBest::new(any_trip, quantity as u32).between(STOPS[0], STOPS[1]);
        let (trip, old, new) = match rng.below(4) {
            0 => {
                let further =
                    Hold::seats(&self.trip, &self.ticket.seats).between(STOPS[0], STOPS[2]);
                (&self.trip, whole, further)
            }
            1 => (any_trip, whole.seats(&self.ticket.seats[..1]), best(1)),
            _ => (any_trip, whole, best(PARTY_SIZE)),
        };
        let new = new.ttl(TTL).reference(self.ticket_id.to_string());
        (trip, Exchange::new([old], [new]).final_refusal(true))
    }

    /// Moves the party to another trip. That pauses the sale on which the other parties depend.
    async fn rebook(&self, client: &Client, trips: &[TripId]) -> Option<Told> {
        let request = pb::RebookRequest {
            trip_id: self.trip.to_string(),
            to_trip_ids: trips
                .iter()
                .filter(|it| **it != self.trip)
                .map(TripId::to_string)
                .collect(),
            hold_ids: vec![self.ticket.hold_id.clone()],
            ..Default::default()
        };
        let reply = timeout(DEADLINE, client.rebook(request)).await.ok()?.ok()?;
        // A party that is left has no new id.
        let id = HoldId::from_slice(&reply.bookings.first()?.new_hold_id).ok()?;
        Some(Told { id, is_confirmed: true })
    }

    /// Its live holds and bookings.
    pub(super) async fn holds(
        &self,
        client: &Client,
        trips: &[TripId],
    ) -> Result<Vec<pb::GetHoldResponse>, Error> {
        let mut holds = Vec::new();
        for trip in trips {
            let request = pb::ListHoldsRequest {
                trip_id: trip.to_string(),
                reference: self.ticket_id.to_string(),
                ..Default::default()
            };
            holds.extend(client.list_holds_page(request).await?.holds);
        }
        Ok(holds)
    }
}

/// A cancel that fails only keeps seats from later parties.
pub(super) async fn cancel_bookings(client: &Client, holds: &[pb::GetHoldResponse]) {
    for booking in holds.iter().filter(|it| it.state() == pb::HoldState::Confirmed) {
        if let (Ok(trip), Ok(id)) =
            (TripId::new(&booking.trip_id), HoldId::from_slice(&booking.hold_id))
        {
            _ = client.send(Cancel::all(&trip, id)).await;
        }
    }
}

/// Whether the call has succeeded or was refused; `None` if that is unknown.
async fn ask<T>(rng: &mut SeededRng, call: impl Future<Output = Result<T, Error>>) -> Option<bool> {
    let leaves = rng.per_mille(LEAVING_PER_MILLE);
    let patience = if leaves { Duration::from_millis(rng.below(20)) } else { 2 * DEADLINE };
    match timeout(patience, call).await {
        Ok(Ok(_)) => Some(true),
        Ok(Err(Error::Refused(_))) => Some(false),
        _ => None,
    }
}
