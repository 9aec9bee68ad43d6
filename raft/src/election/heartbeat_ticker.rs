//! Keeps replicas quiet as long as nothing is wrong.
//!
//! openraft looks at its timers some five times between two heartbeats, on every replica, and each look is a
//! round of its core: a node with many shards would spend most of its time on that. Here one look for each
//! heartbeat is enough. Where a replica leads, it sends the heartbeat; where it hears its leader, there is nothing
//! to do. In both cases openraft's own timers rest. They run as soon as a heartbeat is overdue, long before an
//! election is: who stands for election, and when, is openraft's matter alone.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::{Instant, MissedTickBehavior};

use crate::group::Replica;
use crate::group::shard_log::ShardLog as _;
use crate::machine::Machine;

/// What a replica knows about heartbeats.
#[derive(Debug)]
pub(crate) struct HeartbeatState {
    started_at: Instant,
    /// When the leader was heard last, in microseconds since `born`; 0 before it ever was.
    leader_contact_us: AtomicU64,
    /// Whether heartbeats are sent where the replica leads.
    sending: AtomicBool,
}

impl HeartbeatState {
    pub(crate) fn new() -> Self {
        Self {
            started_at: Instant::now(),
            leader_contact_us: AtomicU64::new(0),
            sending: AtomicBool::new(true),
        }
    }

    /// A message of the leader was accepted.
    pub(crate) fn record_leader_contact(&self) {
        let elapsed_us = self.started_at.elapsed().as_micros();
        self.leader_contact_us
            .store(u64::try_from(elapsed_us).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Whether the leader was heard within a time.
    pub(crate) fn leader_seen_within(&self, within: Duration) -> bool {
        let heard = Duration::from_micros(self.leader_contact_us.load(Ordering::Relaxed));
        !heard.is_zero() && self.started_at.elapsed() < heard + within
    }

    /// Sends heartbeats or none where the replica leads.
    pub(crate) fn set_sending_heartbeats(&self, sending: bool) {
        self.sending.store(sending, Ordering::Relaxed);
    }
}

/// Looks after a replica until it stops. All replicas of a node are looked at together, every `heartbeat` after
/// `born`: what they send to one peer goes out at once.
pub(crate) async fn tick_heartbeats<M: Machine>(
    replica: Replica<M>,
    heartbeat: Duration,
    started_at: Instant,
) {
    let since_last = started_at.elapsed().as_nanos() % heartbeat.as_nanos();
    let next = heartbeat - Duration::from_nanos(since_last as u64);
    let mut ticks = tokio::time::interval_at(Instant::now() + next, heartbeat);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let mut timers_paused = false;
    while !replica.has_stopped() {
        ticks.tick().await;
        let (leadership, heartbeats) = (replica.leadership(), replica.heartbeats());
        let sends = leadership.leads && heartbeats.sending.load(Ordering::Relaxed);
        // A heartbeat and a half: one that is a little late is none that is missing.
        let is_fine =
            sends || !leadership.leads && heartbeats.leader_seen_within(heartbeat * 3 / 2);
        if is_fine != timers_paused {
            timers_paused = is_fine;
            replica.raft().runtime_config().tick(!timers_paused);
        }
        if sends && replica.raft().trigger().heartbeat().await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn leader_contact_expires() {
        let heartbeats = HeartbeatState::new();
        tokio::time::advance(Duration::from_millis(10)).await;
        assert!(!heartbeats.leader_seen_within(Duration::from_secs(1)), "nobody has spoken yet");
        heartbeats.record_leader_contact();
        tokio::time::advance(Duration::from_millis(37)).await;
        assert!(heartbeats.leader_seen_within(Duration::from_millis(38)));
        assert!(!heartbeats.leader_seen_within(Duration::from_millis(37)));
        heartbeats.record_leader_contact();
        assert!(heartbeats.leader_seen_within(Duration::from_millis(1)));
    }
}
