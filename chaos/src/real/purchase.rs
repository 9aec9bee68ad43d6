//! One buyer's hold. Retries each call for it, and records every attempt in the history.

use std::time::Duration;

use client_sdk::ids::{HoldId, Legs, TripId};
use client_sdk::{Client, Confirmed, Done, Error, Extended, Held, PaymentBegun, Reduced, Swapped};

use super::history::{History, Record};
use crate::devices::rng::SeededRng;
use crate::verify::call::{Kind, Outcome};

/// Deadline of a call: longer than an election, shorter than the buyer's timeout.
pub(super) const DEADLINE: Duration = Duration::from_secs(3);

/// Maximum attempts per request.
const TRIES: usize = 3;

/// Share of calls abandoned while waiting for the reply.
const LEAVING_PER_MILLE: u64 = 30;

/// Share of successful requests that are repeated to test idempotency.
const REPEATED_PER_MILLE: u64 = 100;

/// Share of unknown outcomes that are retried.
const ASKED_AGAIN_PER_MILLE: u64 = 700;

/// Parameters of one buyer's hold.
pub(super) struct Purchase<'a> {
    pub(super) history: &'a History,
    pub(super) client: &'a Client,
    pub(super) trip: &'a TripId,
    pub(super) hold: HoldId,
    pub(super) seats: Vec<u32>,
    pub(super) legs: Legs,
    pub(super) ttl_ms: u64,
}

impl Purchase<'_> {
    /// The record of a call that has no answer yet.
    fn record(&self, kind: Kind, again: bool) -> Record {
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

    pub(super) fn ttl(&self) -> Duration {
        Duration::from_millis(self.ttl_ms)
    }

    /// Retries a call until it gets a reply or the buyer gives up.
    pub(super) async fn ask<T: Answer, F>(
        &self,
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
            match self.once(kind, turn > 0, timeout, call()).await {
                Some(Ok(answer)) => {
                    if rng.per_mille(REPEATED_PER_MILLE) {
                        // The history checker compares the two replies.
                        let _ = self.once(kind, true, 2 * DEADLINE, call()).await;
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
        kind: Kind,
        again: bool,
        timeout: Duration,
        call: impl Future<Output = Result<client_sdk::Outcome<T>, Error>>,
    ) -> Option<Result<T, Error>> {
        let mut record = self.record(kind, again);
        record.invoked_us = self.history.now_us();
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
        self.history.add(record);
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
