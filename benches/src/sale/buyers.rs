//! Generates the sale's buyers and records their requests.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use client_sdk::new_hold_id;
use futures::{StreamExt as _, TryStreamExt as _};
use hdrhistogram::Histogram;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::Notify;
use tokio::task::JoinSet;

use super::{Latencies, SaleTrial};
use crate::lane::Answer;
use crate::pace::{Arrivals, Ticker};
use crate::seller::{Action, Order, Seller};
use crate::workload::{RequestGenerator, SeatRequest, TTL_S, Workload};

/// Concurrent bookings before the sale.
const PREPARING: usize = 256;

/// A trial ends when this many buyers are waiting, which bounds the client's memory.
const MAX_WAITING: usize = 50_000;

/// The TTL of a hold that is left to expire.
const ABANDONED_TTL_S: u32 = 1;

const MAX_LATENCY_US: u64 = 60_000_000;

/// The buyers of one trial.
pub(crate) struct Buyers<S> {
    seller: S,
    inventory: Workload,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Standing bookings, oldest first.
    bookings: VecDeque<Order>,
    latencies_us: BTreeMap<&'static str, Histogram<u64>>,
    failed: u64,
    abandoned: u64,
}

impl<S: Seller> Buyers<S> {
    /// Books a quarter of the seats, which also warms up the system.
    pub(crate) async fn prepare(seller: S, inventory: Workload) -> io::Result<Arc<Self>> {
        let book = async |ask| {
            let order = Order { id: new_hold_id(), ask };
            seller.change(Action::Hold, order).await?;
            match seller.change(Action::Confirm, order).await? {
                Answer::Ended => Ok(order),
                _ => Err(io::Error::other("a booking before the sale failed")),
            }
        };
        let asks = RequestGenerator::new(inventory, (0, 1), 0);
        let booked = futures::stream::iter(asks.take(inventory.capacity() as usize / 4).map(book));
        let bookings = booked.buffer_unordered(PREPARING).try_collect().await?;
        let state = Mutex::new(State { bookings, ..State::default() });
        Ok(Arc::new(Self { seller, inventory, state }))
    }

    /// Lets `rate` buyers per second arrive for `duration`, and waits until all have finished.
    pub(crate) async fn arrive(self: Arc<Self>, rate: f64, duration: Duration) -> SaleTrial {
        let tick = Arc::new(Notify::new());
        let _ticker = Ticker::start(vec![Arc::clone(&tick)], rate);
        let mut now = Instant::now();
        let end = now + duration;
        let mut arrivals = Arrivals::new(now, rate, 1);
        let mut rng = SmallRng::seed_from_u64(2);
        let mut waiting = JoinSet::new();
        let mut trial = SaleTrial { rate, ..SaleTrial::default() };
        while now < end && !trial.overloaded {
            tick.notified().await;
            while let Some(finished) = waiting.try_join_next() {
                finished.expect("no buyer panics");
            }
            now = Instant::now();
            while !trial.overloaded
                && let Some(arrived) = arrivals.due(now.min(end))
            {
                trial.buyers += 1;
                let ask = SeatRequest {
                    trip: rng.random_range(0..self.inventory.trips),
                    first: rng.random_range(0..self.inventory.seats),
                    count: 1,
                    // Lower numbers belong to the bookings before the sale.
                    buyer: self.inventory.capacity() + trial.buyers,
                    ..SeatRequest::default()
                };
                let buyers = Arc::clone(&self);
                waiting.spawn(async move {
                    // Both start on arrival, so that a stall of one cannot hide that of the other.
                    tokio::join!(buyers.read(ask.trip, arrived), buyers.buy(ask, arrived));
                });
                trial.overloaded = waiting.len() >= MAX_WAITING;
            }
        }
        waiting.join_all().await;
        let state = self.state();
        for (kind, us) in &state.latencies_us {
            let [p50_us, p99_us] = [0.5, 0.99].map(|quantile| us.value_at_quantile(quantile));
            trial.requests.insert(kind, Latencies { count: us.len(), p50_us, p99_us });
        }
        SaleTrial { failed: state.failed, abandoned: state.abandoned, ..trial }
    }

    async fn read(&self, trip: u32, arrived: Instant) {
        match self.seller.read(trip).await {
            Ok(()) => self.record("read", arrived),
            Err(_) => self.state().failed += 1,
        }
    }

    async fn buy(&self, ask: SeatRequest, arrived: Instant) {
        let next = Workload::life(1).follow_up(&ask).map(|next| Action::of(next.step));
        let ttl_s = if next.is_some() { TTL_S } else { ABANDONED_TTL_S };
        let order = Order { id: new_hold_id(), ask: SeatRequest { ttl_s, ..ask } };
        if !self.change(Action::Hold, order, arrived).await {
            return;
        }
        let Some(next) = next else {
            self.state().abandoned += 1;
            return;
        };
        if self.change(next, order, Instant::now()).await && next == Action::Confirm {
            self.state().bookings.push_back(order);
            let oldest = self.state().bookings.pop_front().expect("one was just added");
            self.change(Action::Cancel, oldest, Instant::now()).await;
        }
    }

    /// Sends and records a change. Returns whether it was made.
    async fn change(&self, action: Action, order: Order, since: Instant) -> bool {
        let answer = self.seller.change(action, order).await.unwrap_or(Answer::Failed);
        match answer {
            Answer::Held | Answer::Ended => self.record(action.name(), since),
            Answer::Taken => self.record("refusal", since),
            Answer::Failed => self.state().failed += 1,
        }
        matches!(answer, Answer::Held | Answer::Ended)
    }

    fn record(&self, kind: &'static str, since: Instant) {
        let us = since.elapsed().as_micros() as u64;
        let empty = || Histogram::new_with_max(MAX_LATENCY_US, 3).expect("the bounds are in order");
        self.state().latencies_us.entry(kind).or_insert_with(empty).saturating_record(us);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no buyer panics")
    }
}
