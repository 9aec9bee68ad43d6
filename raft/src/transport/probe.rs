//! Periodic probes, by which a node learns the clock and the disk state of a peer.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use proto::pb;
use tokio::time::Instant;

pub(super) const PROBE_INTERVAL: Duration = Duration::from_millis(500);

/// Age at which a response no longer describes the peer.
const MAX_AGE: Duration = Duration::from_secs(5);

/// Unanswered probes that are remembered.
const MAX_PENDING: usize = 64;

/// Reads this node's wall clock, in Unix milliseconds.
#[derive(Clone)]
pub(crate) struct WallClock(pub(crate) Arc<dyn Fn() -> u64 + Send + Sync>);

impl fmt::Debug for WallClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WallClock")
    }
}

/// A peer's latest response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sample {
    pub(crate) status: pb::PeerStatus,
    pub(crate) sent_at: Instant,
    pub(crate) received_at: Instant,
}

impl Sample {
    /// The age of the peer's oldest unfinished write when it responded.
    pub(crate) fn write_age(&self) -> Duration {
        Duration::from_millis(self.status.write_age_ms)
    }
}

/// The probes of one connection.
#[derive(Debug, Default)]
pub(super) struct Probes {
    /// Session numbers and send times, oldest first.
    pending: VecDeque<(u64, Instant)>,
    latest: Option<Sample>,
}

impl Probes {
    pub(super) fn sent(&mut self, session: u64) {
        if self.pending.len() == MAX_PENDING {
            self.pending.pop_front();
        }
        self.pending.push_back((session, Instant::now()));
    }

    /// Takes any response of the peer.
    pub(super) fn received(&mut self, response: &pb::ReplicateResponse) {
        if let Some((_, sent_at)) = self.pending.pop_front_if(|it| it.0 == response.session) {
            let received_at = Instant::now();
            self.latest = response.status.map(|status| Sample { status, sent_at, received_at });
        }
    }

    /// How long ago the newest answered probe was sent.
    pub(super) fn answered_age(&self) -> Option<Duration> {
        Some(self.latest?.sent_at.elapsed())
    }

    pub(super) fn latest(&self) -> Option<Sample> {
        let now = Instant::now();
        self.latest.filter(|sample| now < sample.received_at + MAX_AGE)
    }
}
