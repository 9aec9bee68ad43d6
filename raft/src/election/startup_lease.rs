//! Blocks voting after a restart until any previously granted lease has expired.
//!
//! A follower that acknowledges its leader must not vote for another during the lease, because the
//! leader serves local reads. openraft does not persist this. A quickly restarted node could help
//! elect a second leader, and the first would serve stale reads. A replica that has ever voted
//! therefore neither votes nor campaigns for one lease period. It accepts replication immediately.

use std::time::Duration;

use tokio::time::Instant;

use crate::config::RaftConfig;
use crate::election::fast_failover::campaign_rank;
use crate::group::Replica;
use crate::log::store::LogStore;
use crate::machine::Machine;

/// The latest expiry of a lease granted before the restart.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StartupLease(Option<Instant>);

impl StartupLease {
    /// The lease that the replica may have granted before `started_at`.
    pub(crate) fn of(log: &LogStore, config: &RaftConfig, started_at: Instant) -> Self {
        let is_bound = log.has_voted() && !config.peers.is_empty();
        Self(is_bound.then(|| started_at + config.election_timeout_max))
    }

    /// Whether the lease may still be in force.
    pub(crate) fn is_active(self) -> bool {
        self.0.is_some_and(|until| Instant::now() < until)
    }
}

/// Enables elections once the lease expires, staggered in case all nodes started together.
pub(crate) async fn release<M: Machine>(replica: Replica<M>, step: Duration) {
    let Some(until) = replica.startup_lease().0 else { return };
    tokio::time::sleep_until(until).await;
    tokio::time::sleep(step * campaign_rank(&replica, None).unwrap_or(0)).await;
    replica.enable_elections();
}
