//! Acknowledges heartbeats without waiting for the disk.
//!
//! openraft holds every response until all earlier entries are durable. On a slow disk under load,
//! the leader would lose its lease. The lease only requires that the follower has restarted its
//! election timer for this leader.

use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::type_config::alias::InstantOf;

use crate::group::Replica;
use crate::machine::Machine;
use crate::mutant::{Mutant, planted};
use crate::types::{TypeConfig, Vote};

/// Time allowed for the regular response, which saves a query on a healthy disk.
const GRACE_PERIOD: Duration = Duration::from_millis(5);

/// Completes if the replica has accepted a request from the leader of `vote` since `received_at`,
/// and otherwise stays pending.
pub(super) async fn accepted<M: Machine>(
    replica: &Replica<M>,
    vote: Vote,
    received_at: InstantOf<TypeConfig>,
) {
    tokio::time::sleep(GRACE_PERIOD).await;
    let renewed = replica.raft().with_raft_state(move |state| {
        *state.vote_ref() == vote && state.vote_last_modified() >= Some(received_at)
    });
    let renewed = matches!(renewed.await, Ok(true));
    // Metrics report the durable vote, on which the startup lease depends.
    let is_durable = replica.raft().metrics().borrow_watched().vote == vote;
    if !renewed || !is_durable || planted(Mutant::SyncsBeforeHeartbeatAck) {
        std::future::pending::<()>().await;
    }
}
