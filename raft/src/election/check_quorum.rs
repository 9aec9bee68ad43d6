//! Suspends the heartbeats of a leader that has lost its quorum.
//!
//! In a one-way partition, a leader that can send but not receive commits nothing, yet its
//! heartbeats prevent an election. Suspending them lets the followers elect another leader. They
//! resume when a quorum responds or the replica is elected again.

use std::time::Duration;

use tokio::time::Instant;
use tracing::warn;

use crate::group::Replica;
use crate::group::shard_log::ShardLog as _;
use crate::machine::Machine;

/// Maximum election timeouts without a quorum before heartbeats stop. Chosen to outlast a disk or
/// scheduler stall.
const QUORUM_LOSS_TIMEOUTS: u32 = 4;

/// Runs until the replica stops. `election_timeout` is the maximum election timeout.
pub(crate) async fn check_quorum<M: Machine>(replica: Replica<M>, election_timeout: Duration) {
    let mut unconfirmed_since = None;
    let mut silent = false;
    while !replica.has_stopped() {
        let leadership = replica.leadership();
        // Followers do not respond until they have saved the new leader's vote.
        let is_new = replica.log().election_backoff().is_active();
        let unheard = leadership.leads && !leadership.confirmed && !is_new;
        unconfirmed_since = unheard.then(|| unconfirmed_since.unwrap_or_else(Instant::now));
        let too_long = |since: Instant| since.elapsed() >= election_timeout * QUORUM_LOSS_TIMEOUTS;
        let now_silent = unconfirmed_since.is_some_and(too_long);
        if now_silent != silent {
            silent = now_silent;
            if silent {
                warn!(shard = replica.group(), "leader lost its quorum; suspending heartbeats");
            }
            replica.set_sending_heartbeats(!silent);
        }
        tokio::time::sleep(election_timeout).await;
    }
}
