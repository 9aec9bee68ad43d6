//! Proves how old a replica's state is at most, for reads with a maximum staleness.
//!
//! A replica cannot tell that from its log: it may be cut off, or follow a deposed leader. Only a
//! leader with a lease knows an index that includes every acknowledged command. It takes that index
//! at each tick, and sends it with its lease renewals.
//!
//! A renewal can be delayed for any time, so its arrival proves nothing. A follower therefore puts
//! its own monotonic time into each response, and the leader returns the last such time that it had
//! received before it took the index.
//!
//! Example: a follower responds at 1,000 ms. At its next tick the leader has its lease and is at
//! index 70. Once the follower has applied 70, it has every command from before 1,000 ms. It can
//! then serve a maximum staleness of 10 s until about 10,000 ms, even if all other nodes fail.
//!
//! The clock is trusted as far as for a lease: it may be 10% slow, and a suspension of the host
//! voids the earlier proofs.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::suspension::{self, Suspensions};
use crate::config::lease_for;

/// Bounds the proofs that a lagging replica keeps.
const MAX_PENDING: usize = 64;

/// Every command that was acknowledged before `time` is at or before `index`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Proof {
    /// On this node's clock.
    pub(crate) time: Instant,
    pub(crate) index: u64,
}

/// The proofs of one replica.
#[derive(Debug)]
pub(crate) struct Freshness(Mutex<State>);

#[derive(Debug)]
struct State {
    /// The latest time among the proofs whose index has been applied.
    complete_until: Option<Instant>,
    /// The proofs whose index has not been applied yet.
    pending: Vec<Proof>,
    suspensions: Suspensions,
}

impl State {
    fn advance(&mut self, applied: u64) {
        for proof in self.pending.extract_if(.., |proof| proof.index <= applied) {
            self.complete_until = self.complete_until.max(Some(proof.time));
        }
    }
}

impl Freshness {
    pub(crate) fn new() -> Self {
        let suspensions = Suspensions::new();
        Self(Mutex::new(State { complete_until: None, pending: Vec::new(), suspensions }))
    }

    /// Adds a proof to a replica that has applied the log up to `applied`.
    pub(crate) fn record(&self, proof: Proof, applied: u64) {
        let mut state = self.0.lock();
        // A suspension voids all proofs from before it is noticed, so it must be noticed early.
        state.suspensions.latest();
        state.advance(applied);
        // The oldest stay. Otherwise a replica that always lags would never reach one.
        state.pending.truncate(MAX_PENDING - 1);
        state.pending.push(proof);
    }

    /// Whether the log up to `applied` has every command that was acknowledged at least `max` ago.
    pub(crate) fn is_within(&self, max: Duration, applied: u64) -> bool {
        let mut state = self.0.lock();
        state.advance(applied);
        let Some(complete_until) = state.complete_until else { return false };
        // A shorter suspension goes unnoticed, and a small `max` has no margin for it.
        let age = complete_until.elapsed() + suspension::TOLERANCE;
        let was_suspended = state.suspensions.latest() >= Some(complete_until);
        age <= lease_for(max) && !was_suspended
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const HOUR: Duration = Duration::from_hours(1);

    fn proof(index: u64) -> Proof {
        Proof { time: Instant::now(), index }
    }

    #[tokio::test(start_paused = true)]
    async fn a_proof_counts_once_applied_and_allows_for_a_slow_clock() {
        let freshness = Freshness::new();
        assert!(!freshness.is_within(HOUR, 70), "there is no proof");
        freshness.record(proof(70), 69);
        assert!(!freshness.is_within(HOUR, 69));
        advance(Duration::from_millis(898)).await;
        assert!(freshness.is_within(SECOND, 70));
        advance(Duration::from_millis(1)).await;
        assert!(!freshness.is_within(SECOND, 70));
        assert!(freshness.is_within(HOUR, 70));
    }

    #[tokio::test(start_paused = true)]
    async fn a_replica_that_always_lags_keeps_reaching_proofs() {
        let freshness = Freshness::new();
        let lag = 3 * MAX_PENDING as u64;
        for index in 1..10 * lag {
            let applied = index.saturating_sub(lag);
            freshness.record(proof(index), applied);
            advance(SECOND).await;
            assert!(!freshness.is_within(SECOND * lag as u32, applied));
            assert_eq!(freshness.is_within(SECOND * 3 * lag as u32, applied), applied > 0);
            assert!(freshness.0.lock().pending.len() <= MAX_PENDING);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_suspension_voids_the_earlier_proofs() {
        let freshness = Freshness::new();
        freshness.record(proof(1), 1);
        assert!(freshness.is_within(HOUR, 1));
        freshness.0.lock().suspensions.pretend(SECOND);
        assert!(!freshness.is_within(HOUR, 1));
        advance(SECOND).await;
        freshness.record(proof(1), 1);
        assert!(freshness.is_within(HOUR, 1));
    }
}
