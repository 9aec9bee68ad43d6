//! Open-loop load generator. Buyers arrive at a fixed rate and retry through the SDK until they get
//! a reply or give up. `purchase.rs` defines what each buyer does.

use std::sync::Arc;
use std::time::Duration;

use client_sdk::ids::TripId;
use client_sdk::{
    Client, Confirmed, Done, Error, Extended, Held, Options, PaymentBegun, Reduced, Swapped,
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::MissedTickBehavior;

use super::history::{History, Record};
use super::plan::{Hardware, Plan};
use super::purchase::Purchase;
use super::trips::open;
use crate::devices::rng::SeededRng;
use crate::verify::call::{Kind, Outcome};

/// Number of SDK clients.
pub(super) const SERVICES: usize = 3;

/// Trips opened concurrently.
const OPENED_AT_A_TIME: usize = 16;

/// Deadline of a call: longer than an election, shorter than the buyer's timeout.
const DEADLINE: Duration = Duration::from_secs(3);

/// Maximum attempts per request.
const TRIES: usize = 3;

/// Share of calls abandoned while waiting for the reply.
const LEAVING_PER_MILLE: u64 = 30;

/// Share of successful requests that are repeated to test idempotency.
const REPEATED_PER_MILLE: u64 = 100;

/// Share of unknown outcomes that are retried.
const ASKED_AGAIN_PER_MILLE: u64 = 700;

/// Buyers of one run.
#[derive(Clone)]
pub struct Buyers {
    pub(super) services: Arc<[Client]>,
    pub(super) trips: Arc<[TripId]>,
    pub(super) seats: u32,
    pub(super) legs: u16,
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

    /// Retries a call until it gets a reply or the buyer gives up.
    pub(super) async fn ask<T: Answer, F>(
        &self,
        purchase: &Purchase<'_>,
        kind: Kind,
        rng: &mut SeededRng,
        call: impl Fn() -> F,
    ) -> Option<T>
    where
        F: Future<Output = Result<client_sdk::Outcome<T>, Error>>,
    {
        for turn in 0..TRIES {
            let timeout = if rng.per_mille(LEAVING_PER_MILLE) {
                Duration::from_millis(rng.below(20))
            } else {
                // The SDK's own deadline fires first.
                2 * DEADLINE
            };
            match self.once(purchase, kind, turn > 0, timeout, call()).await {
                Some(Ok(answer)) => {
                    if rng.per_mille(REPEATED_PER_MILLE) {
                        // The history checker compares the two replies.
                        let _ = self.once(purchase, kind, true, 2 * DEADLINE, call()).await;
                    }
                    return Some(answer);
                }
                Some(Err(error)) if error.is_retryable() => {}
                Some(Err(_)) => return None,
                // An abandoned call may be retried.
                None => {}
            }
            if !rng.per_mille(ASKED_AGAIN_PER_MILLE) {
                return None;
            }
        }
        None
    }

    /// Makes and records one SDK call. Returns `None` on timeout.
    async fn once<T: Answer>(
        &self,
        purchase: &Purchase<'_>,
        kind: Kind,
        again: bool,
        timeout: Duration,
        call: impl Future<Output = Result<client_sdk::Outcome<T>, Error>>,
    ) -> Option<Result<T, Error>> {
        let mut record = purchase.record(kind, again);
        record.invoked_us = purchase.history.now_us();
        let answer = tokio::time::timeout(timeout, call).await.ok();
        // The history needs the first answer, even if the hold has ended since.
        let answer = answer.map(|answer| answer.map(|outcome| outcome.value));
        match &answer {
            Some(Ok(answer)) => {
                record.outcome = Outcome::Ok;
                answer.write(&mut record);
            }
            Some(Err(error)) => {
                record.outcome = outcome(error);
                record.code = error.code().as_str_name().to_owned();
                if let Some(position) = error.refusal().and_then(|refusal| refusal.position) {
                    record.shard = position.shard.get();
                    record.position = position.log.packed();
                }
            }
            None => "LEFT".clone_into(&mut record.code),
        }
        purchase.history.add(record);
        answer
    }
}

fn outcome(error: &Error) -> Outcome {
    match error {
        Error::Refused(_) => Outcome::Refused,
        Error::Overloaded { .. } | Error::Unavailable { .. } | Error::DeadlineExceeded { .. } => {
            Outcome::Failed
        }
        Error::Unknown { .. } => Outcome::Unknown,
        _ => Outcome::Defect,
    }
}

/// A successful reply.
pub(super) trait Answer {
    /// Copies the reply's fields into the record.
    fn write(&self, record: &mut Record);
}

impl Answer for Held {
    fn write(&self, record: &mut Record) {
        record.shard = self.position.shard.get();
        record.position = self.position.log.packed();
        record.fence = self.fence.get();
        record.expires_at_ms = self.expires_at.as_unix_ms();
    }
}

impl Answer for Confirmed {
    fn write(&self, record: &mut Record) {
        record.shard = self.position.shard.get();
        record.position = self.position.log.packed();
        record.fence = self.fence.get();
        record.reacquired = self.reacquired;
    }
}

impl Answer for Done {
    fn write(&self, record: &mut Record) {
        record.shard = self.position.shard.get();
        record.position = self.position.log.packed();
    }
}

impl Answer for Extended {
    fn write(&self, record: &mut Record) {
        record.shard = self.position.shard.get();
        record.position = self.position.log.packed();
        record.expires_at_ms = self.expires_at.as_unix_ms();
    }
}

impl Answer for PaymentBegun {
    fn write(&self, record: &mut Record) {
        record.shard = self.position.shard.get();
        record.position = self.position.log.packed();
        record.expires_at_ms = self.pinned_until.as_unix_ms();
    }
}

impl Answer for Reduced {
    fn write(&self, record: &mut Record) {
        record.shard = self.position.shard.get();
        record.position = self.position.log.packed();
    }
}

impl Answer for Swapped {
    fn write(&self, record: &mut Record) {
        record.shard = self.position.shard.get();
        record.position = self.position.log.packed();
    }
}
