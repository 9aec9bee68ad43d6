//! One buyer's calls, from the hold to its confirmation, release or expiry.

use std::time::Duration;

use client_sdk::ids::{HoldId, Legs, TripId};
use client_sdk::{
    BeginPayment, Cancel, Client, Confirm, Extend, Held, Hold, Release, Swap, new_hold_id,
};

use super::buyers::{Buyers, SERVICES};
use super::history::{History, Record};
use super::trips::seat_name;
use crate::sim::chance::Chance;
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
pub(super) struct Wish<'a> {
    pub(super) history: &'a History,
    client: &'a Client,
    trip: &'a TripId,
    hold: HoldId,
    seats: Vec<u32>,
    legs: Legs,
    ttl_ms: u64,
}

impl Wish<'_> {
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
    pub(super) async fn visit(&self, history: &History, mut chance: Chance) {
        let client = &self.services[chance.below(SERVICES as u64) as usize];
        let number = chance.below(self.trips.len() as u64) as usize;
        let trip = &self.trips[number];
        let first = chance.below(self.seats.into()) as u32;
        let mut seats = vec![first];
        if chance.per_mille(300) && first + 1 < self.seats {
            seats.push(first + 1);
        }
        let from = chance.below(self.legs.into()) as u16;
        let to = chance.between(u64::from(from) + 1, self.legs.into()) as u16;
        let Ok(legs) = Legs::new(from, to) else { return };
        let ttl_ms = chance.between(TTL_MS.0, TTL_MS.1);
        let wish = Wish { history, client, trip, hold: new_hold_id(), seats, legs, ttl_ms };
        let hold = Hold::numbers(trip, wish.seats.clone()).id(wish.hold).legs(legs).ttl(wish.ttl());
        let held = self.ask(&wish, Kind::Hold, &mut chance, || client.hold(hold.clone())).await;
        let Some(held) = held else { return };
        if chance.per_mille(EXTENDED_PER_MILLE) {
            think(&mut chance).await;
            let extend = Extend::new(trip, wish.hold, wish.ttl());
            self.ask(&wish, Kind::Extend, &mut chance, || client.extend(extend.clone())).await;
        }
        think(&mut chance).await;
        match chance.below(1_000) {
            0..CONFIRMED_PER_MILLE => {
                let exchanges = number % EXCHANGES_ON_ONE_OF == EXCHANGES_ON_ONE_OF - 1;
                self.buy(&wish, &held, exchanges, &mut chance).await;
            }
            n if n < CONFIRMED_PER_MILLE + RELEASED_PER_MILLE => {
                let release = Release::new(trip, wish.hold);
                self.ask(&wish, Kind::Release, &mut chance, || client.release(release.clone()))
                    .await;
            }
            _ => {}
        }
    }

    /// Confirms the hold, then sometimes swaps a seat or cancels.
    async fn buy(&self, wish: &Wish<'_>, held: &Held, exchanges: bool, chance: &mut Chance) {
        let Wish { client, trip, hold, .. } = *wish;
        if chance.per_mille(PAID_PER_MILLE) {
            let begin = BeginPayment::new(trip, hold);
            self.ask(wish, Kind::Extend, chance, || client.begin_payment(begin.clone())).await;
            think(chance).await;
        }
        let confirm = Confirm::from(held);
        let confirmed =
            self.ask(wish, Kind::Confirm, chance, || client.confirm(confirm.clone())).await;
        if confirmed.is_none() {
            return;
        }
        think(chance).await;
        if exchanges && chance.per_mille(EXCHANGED_PER_MILLE) {
            let take = chance.below(self.seats.into()) as u32;
            let swap = Swap::new(trip, hold, [seat_name(wish.seats[0])], [seat_name(take)]);
            self.ask(wish, Kind::Other, chance, || client.swap(swap.clone())).await;
            think(chance).await;
        }
        if chance.per_mille(CANCELLED_PER_MILLE) {
            let cancel = Cancel::all(trip, hold);
            self.ask(wish, Kind::Cancel, chance, || client.cancel(cancel.clone())).await;
        }
    }
}

async fn think(chance: &mut Chance) {
    tokio::time::sleep(Duration::from_millis(chance.below(THINK_MS))).await;
}
