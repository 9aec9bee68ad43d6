//! Drives heartbeats and pauses openraft's timers while a replica is healthy.
//!
//! openraft ticks every replica on a timer of its own, and each tick runs its core loop, which
//! would dominate CPU use on a node with many shards. This task ticks once per heartbeat
//! instead: a leader sends its heartbeat, and a follower with recent contact does nothing.
//! openraft's timers resume as soon as a heartbeat is overdue, well before the election timeout, so
//! election timing is unaffected.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::Instant;

use crate::group::Replica;
use crate::group::shard_log::ShardLog as _;
use crate::machine::Machine;

/// A leader shortens its interval to send this many heartbeats per election timeout of a follower.
const MIN_HEARTBEATS_PER_TIMEOUT: u32 = 3;

/// Heartbeat state of one replica.
#[derive(Debug)]
pub(crate) struct HeartbeatState {
    started_at: Instant,
    /// Last contact with the leader, in microseconds since `started_at`; 0 if none.
    leader_contact_us: AtomicU64,
    /// Whether the replica sends heartbeats while it leads.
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

    /// Records that a request from the leader was accepted.
    pub(crate) fn record_leader_contact(&self) {
        let elapsed_us = self.started_at.elapsed().as_micros();
        self.leader_contact_us
            .store(u64::try_from(elapsed_us).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Whether the leader made contact in the last `within`.
    pub(crate) fn leader_seen_within(&self, within: Duration) -> bool {
        let heard = Duration::from_micros(self.leader_contact_us.load(Ordering::Relaxed));
        !heard.is_zero() && self.started_at.elapsed() < heard + within
    }

    /// Enables or suspends heartbeats while the replica leads.
    pub(crate) fn set_sending_heartbeats(&self, sending: bool) {
        self.sending.store(sending, Ordering::Relaxed);
    }
}

/// Runs until the replica stops. Ticks are aligned to `started_at`, so that a node's heartbeats to
/// one peer are sent together.
pub(crate) async fn tick_heartbeats<M: Machine>(
    replica: Replica<M>,
    heartbeat: Duration,
    started_at: Instant,
) {
    let mut interval = heartbeat;
    let mut timers_paused = false;
    while !replica.has_stopped() {
        let since_last = started_at.elapsed().as_nanos() % interval.as_nanos();
        tokio::time::sleep(interval - Duration::from_nanos(since_last as u64)).await;
        if replica.is_superseded() {
            return replica.stop().await;
        }
        replica.follow_membership();
        let (leadership, heartbeats) = (replica.leadership(), replica.heartbeats());
        let sends = leadership.leads && heartbeats.sending.load(Ordering::Relaxed);
        let shortest = replica.grants().shortest_timeout(leadership.term).filter(|_| sends);
        interval = shortest.map_or(heartbeat, |it| heartbeat.min(it / MIN_HEARTBEATS_PER_TIMEOUT));
        // Allow half an interval of jitter.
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
        assert!(!heartbeats.leader_seen_within(Duration::from_secs(1)), "no leader contact yet");
        heartbeats.record_leader_contact();
        tokio::time::advance(Duration::from_millis(37)).await;
        assert!(heartbeats.leader_seen_within(Duration::from_millis(38)));
        assert!(!heartbeats.leader_seen_within(Duration::from_millis(37)));
        heartbeats.record_leader_contact();
        assert!(heartbeats.leader_seen_within(Duration::from_millis(1)));
    }
}
