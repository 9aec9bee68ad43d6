//! One buyer's calls, from the hold to its confirmation, release or expiry.

use std::time::Duration;

use client_sdk::ids::{HoldId, Legs, TripId};
use client_sdk::{
    BeginPayment, Cancel, Client, Confirm, Extend, Held, Hold, Release, Swap, new_hold_id,
};

use super::buyers::{Buyers, SERVICES};
use super::history::{History, Record};
use super::trips::seat_name;
use crate::devices::rng::SeededRng;
use crate::verify::call::{Kind, Outcome};

/// Range of hold TTLs.
const TTL_MS: (u64, u64) = (2_000, 6_000);

/// Maximum think time between calls.
const THINK_MS: u64 = 250;

/// Share of holds that are extended.
const EXTENDED_PER_MILLE: u64 = 150;

/// Share of holds that are confirmed.
const CONFIRMED_PER_MILLE: u64 = 400;

/// Share of holds that are released. The rest expire.
const RELEASED_PER_MILLE: u64 = 300;

/// Share of confirms preceded by `BeginPayment`.
const PAID_PER_MILLE: u64 = 300;

/// Share of bookings that are cancelled.
const CANCELLED_PER_MILLE: u64 = 200;

/// Share of bookings that swap a seat, on trips with swaps.
const EXCHANGED_PER_MILLE: u64 = 300;

/// Only one in this many trips has swaps, because they weaken the checks of refusals.
const EXCHANGES_ON_ONE_OF: usize = 4;

/// Parameters of one buyer's hold.
pub(super) struct Purchase<'a> {
    pub(super) history: &'a History,
    client: &'a Client,
    trip: &'a TripId,
    hold: HoldId,
    seats: Vec<u32>,
    legs: Legs,
    ttl_ms: u64,
}

impl Purchase<'_> {
    /// The record of a call that has no answer yet.
    pub(super) fn record(&self, kind: Kind, again: bool) -> Record {
        // A swap changes the hold's seats, so record none.
        let seats = if kind == Kind::Other { Vec::new() } else { self.seats.clone() };
        Record {
            number: 0,
            kind,
            trip: self.trip.as_str().to_owned(),
            hold: self.hold,
            seats,
            legs: (self.legs.from(), self.legs.to()),
            ttl_ms: self.ttl_ms,
            again,
            invoked_us: 0,
            completed_us: 0,
            outcome: Outcome::Unknown,
            code: String::new(),
            shard: self.client.shard_of(self.trip).get(),
            position: 0,
            fence: 0,
            expires_at_ms: 0,
            reacquired: false,
        }
    }

    fn ttl(&self) -> Duration {
        Duration::from_millis(self.ttl_ms)
    }
}

impl Buyers {
    /// Runs one buyer.
    pub(super) async fn purchase(&self, history: &History, mut rng: SeededRng) {
        let client = &self.services[rng.below(SERVICES as u64) as usize];
        let number = rng.below(self.trips.len() as u64) as usize;
        let trip = &self.trips[number];
        let first = rng.below(self.seats.into()) as u32;
        let mut seats = vec![first];
        if rng.per_mille(300) && first + 1 < self.seats {
            seats.push(first + 1);
        }
        let from = rng.below(self.legs.into()) as u16;
        let to = rng.between(u64::from(from) + 1, self.legs.into()) as u16;
        let Ok(legs) = Legs::new(from, to) else { return };
        let ttl_ms = rng.between(TTL_MS.0, TTL_MS.1);
        let purchase = Purchase { history, client, trip, hold: new_hold_id(), seats, legs, ttl_ms };
        let hold = Hold::numbers(trip, purchase.seats.clone())
            .id(purchase.hold)
            .legs(legs)
            .ttl(purchase.ttl());
        let held = self.ask(&purchase, Kind::Hold, &mut rng, || client.send(hold.clone())).await;
        let Some(held) = held else { return };
        if rng.per_mille(EXTENDED_PER_MILLE) {
            think(&mut rng).await;
            let extend = Extend::new(trip, purchase.hold, purchase.ttl());
            self.ask(&purchase, Kind::Extend, &mut rng, || client.send(extend.clone())).await;
        }
        think(&mut rng).await;
        match rng.below(1_000) {
            0..CONFIRMED_PER_MILLE => {
                let exchanges = number % EXCHANGES_ON_ONE_OF == EXCHANGES_ON_ONE_OF - 1;
                self.buy(&purchase, &held, exchanges, &mut rng).await;
            }
            n if n < CONFIRMED_PER_MILLE + RELEASED_PER_MILLE => {
                let release = Release::new(trip, purchase.hold);
                self.ask(&purchase, Kind::Release, &mut rng, || client.send(release.clone())).await;
            }
            _ => {}
        }
    }

    /// Confirms the hold, then sometimes swaps a seat or cancels.
    async fn buy(
        &self,
        purchase: &Purchase<'_>,
        held: &Held,
        exchanges: bool,
        rng: &mut SeededRng,
    ) {
        let Purchase { client, trip, hold, .. } = *purchase;
        if rng.per_mille(PAID_PER_MILLE) {
            let begin = BeginPayment::new(trip, hold);
            self.ask(purchase, Kind::Extend, rng, || client.send(begin.clone())).await;
            think(rng).await;
        }
        let confirm = Confirm::from(held);
        let confirmed =
            self.ask(purchase, Kind::Confirm, rng, || client.send(confirm.clone())).await;
        if confirmed.is_none() {
            return;
        }
        think(rng).await;
        if exchanges && rng.per_mille(EXCHANGED_PER_MILLE) {
            let take = rng.below(self.seats.into()) as u32;
            let swap = Swap::new(trip, hold, [seat_name(purchase.seats[0])], [seat_name(take)]);
            self.ask(purchase, Kind::Other, rng, || client.send(swap.clone())).await;
            think(rng).await;
        }
        if rng.per_mille(CANCELLED_PER_MILLE) {
            let cancel = Cancel::all(trip, hold);
            self.ask(purchase, Kind::Cancel, rng, || client.send(cancel.clone())).await;
        }
    }
}

async fn think(rng: &mut SeededRng) {
    tokio::time::sleep(Duration::from_millis(rng.below(THINK_MS))).await;
}
