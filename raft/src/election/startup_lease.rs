//! Why a replica that has just started votes for nobody.
//!
//! A follower that confirms its leader promises to elect nobody else for a lease, and the leader answers reads from
//! memory meanwhile. openraft forgets the promise when the process ends. A node that is back within the lease would help
//! to elect somebody who was cut off from that leader: two replicas would decide at the same time, one of them from an
//! old state. So a replica that has ever voted neither votes nor stands until any lease that it granted is over. It
//! follows, and takes what its leader sends, from the beginning.

use std::time::Duration;

use tokio::time::Instant;

use crate::config::RaftConfig;
use crate::election::fast_failover::campaign_rank;
use crate::group::Replica;
use crate::log::store::LogStore;
use crate::machine::Machine;

/// Until when a leader may count on a replica.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StartupLease(Option<Instant>);

impl StartupLease {
    /// What a replica may have promised before its node began to start at `born`.
    pub(crate) fn of(log: &LogStore, config: &RaftConfig, started_at: Instant) -> Self {
        let is_bound = log.has_voted() && !config.peers.is_empty();
        Self(is_bound.then(|| started_at + config.election_timeout_max))
    }

    /// Whether the replica is bound now.
    pub(crate) fn is_active(self) -> bool {
        self.0.is_some_and(|until| Instant::now() < until)
    }
}

/// Lets a replica stand for election once it is free: one after the other, where all have started at once.
pub(crate) async fn release<M: Machine>(replica: Replica<M>, step: Duration) {
    let Some(until) = replica.startup_lease().0 else { return };
    tokio::time::sleep_until(until).await;
    tokio::time::sleep(step * campaign_rank(&replica, None).unwrap_or(0)).await;
    replica.enable_elections();
}
