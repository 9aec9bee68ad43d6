//! Open-loop load generator. Buyers arrive at a fixed rate and retry through the SDK until they get
//! a reply or give up. Each buyer holds seats, and then confirms, releases or leaves the hold.

use std::sync::Arc;
use std::time::Duration;

use client_sdk::ids::{Legs, TripId};
use client_sdk::{
    BeginPayment, Cancel, Client, Confirm, Error, Extend, Held, Hold, Options, Release, Swap,
    new_hold_id,
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::MissedTickBehavior;

use super::history::History;
use super::plan::{Hardware, Plan};
use super::purchase::{DEADLINE, Purchase};
use super::trips::{open, seat_name};
use crate::devices::rng::SeededRng;
use crate::verify::call::Kind;

/// Number of SDK clients.
const SERVICES: usize = 3;

/// Trips opened concurrently.
const OPENED_AT_A_TIME: usize = 16;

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

/// Buyers of one run.
#[derive(Clone)]
pub struct Buyers {
    services: Arc<[Client]>,
    trips: Arc<[TripId]>,
    seats: u32,
    legs: u16,
}

impl Buyers {
    /// Connects, and opens the trips of a plan; their names begin with `prefix`.
    ///
    /// # Errors
    /// If the cluster does not answer.
    pub async fn start(plan: &Plan, endpoints: &[String], prefix: &str) -> Result<Self, Error> {
        Self::start_on(plan, Hardware::default(), endpoints, prefix).await
    }

    pub(super) async fn start_on(
        plan: &Plan,
        hardware: Hardware,
        endpoints: &[String],
        prefix: &str,
    ) -> Result<Self, Error> {
        let mut services = Vec::new();
        for _ in 0..SERVICES {
            let mut options = Options::default().deadline(DEADLINE);
            if hardware.attempt_timeout_ms > 0 {
                options.attempt_timeout = Duration::from_millis(hardware.attempt_timeout_ms);
            }
            services.push(Client::connect(endpoints, options).await?);
        }
        let trips: Vec<TripId> = (1..=plan.trips)
            .map(|n| TripId::new(&format!("{prefix}trip-{n}")))
            .collect::<Result<_, _>>()?;
        let opened = trips.iter().map(|trip| open(&services[0], trip, plan));
        stream::iter(opened).buffer_unordered(OPENED_AT_A_TIME).try_collect::<()>().await?;
        Ok(Self {
            services: services.into(),
            trips: trips.into(),
            seats: u32::try_from(plan.seats).unwrap_or(u32::MAX),
            legs: u16::try_from(plan.legs).unwrap_or(u16::MAX),
        })
    }

    /// The trips.
    #[must_use]
    pub fn trips(&self) -> &[TripId] {
        &self.trips
    }

    /// Generates load for the plan's duration, then waits for all buyers to finish.
    pub async fn run(&self, plan: &Plan, seed: u64, history: &Arc<History>) {
        let mut rng = SeededRng::new(seed).fork("buyers");
        let mut tasks = JoinSet::new();
        let room = Arc::new(Semaphore::new(usize::try_from(plan.buyers).unwrap_or(usize::MAX)));
        let mut arrivals =
            tokio::time::interval(Duration::from_micros(1_000_000 / plan.arrivals_per_s));
        arrivals.set_missed_tick_behavior(MissedTickBehavior::Burst);
        let end = history.at_ms(plan.duration_s * 1_000);
        while tokio::time::Instant::now() < end {
            tokio::select! {
                _ = arrivals.tick() => {}
                () = tokio::time::sleep_until(end) => break,
            }
            while tasks.try_join_next().is_some() {}
            // Arrivals beyond the concurrency limit are dropped.
            if let Ok(place) = Arc::clone(&room).try_acquire_owned() {
                let buyers = self.clone();
                let rng = rng.fork("life");
                let history = Arc::clone(history);
                tasks.spawn(async move {
                    buyers.purchase(&history, rng).await;
                    drop(place);
                });
            }
        }
        while tasks.join_next().await.is_some() {}
    }

    /// Runs one buyer.
    async fn purchase(&self, history: &History, mut rng: SeededRng) {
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
        let held = purchase.ask(Kind::Hold, &mut rng, || client.send(hold.clone())).await;
        let Some(held) = held else { return };
        if rng.per_mille(EXTENDED_PER_MILLE) {
            think(&mut rng).await;
            let extend = Extend::new(trip, purchase.hold, purchase.ttl());
            purchase.ask(Kind::Extend, &mut rng, || client.send(extend.clone())).await;
        }
        think(&mut rng).await;
        match rng.below(1_000) {
            0..CONFIRMED_PER_MILLE => {
                let exchanges = number % EXCHANGES_ON_ONE_OF == EXCHANGES_ON_ONE_OF - 1;
                self.buy(&purchase, &held, exchanges, &mut rng).await;
            }
            n if n < CONFIRMED_PER_MILLE + RELEASED_PER_MILLE => {
                let release = Release::new(trip, purchase.hold);
                purchase.ask(Kind::Release, &mut rng, || client.send(release.clone())).await;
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
            purchase.ask(Kind::Extend, rng, || client.send(begin.clone())).await;
            think(rng).await;
        }
        let confirm = Confirm::from(held);
        let confirmed = purchase.ask(Kind::Confirm, rng, || client.send(confirm.clone())).await;
        if confirmed.is_none() {
            return;
        }
        think(rng).await;
        if exchanges && rng.per_mille(EXCHANGED_PER_MILLE) {
            let take = rng.below(self.seats.into()) as u32;
            let swap = Swap::new(trip, hold, [seat_name(purchase.seats[0])], [seat_name(take)]);
            purchase.ask(Kind::Other, rng, || client.send(swap.clone())).await;
            think(rng).await;
        }
        if rng.per_mille(CANCELLED_PER_MILLE) {
            let cancel = Cancel::all(trip, hold);
            purchase.ask(Kind::Cancel, rng, || client.send(cancel.clone())).await;
        }
    }
}

async fn think(rng: &mut SeededRng) {
    tokio::time::sleep(Duration::from_millis(rng.below(THINK_MS))).await;
}
