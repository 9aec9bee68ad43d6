//! Why a shard is led again soon after its leader's process has ended.
//!
//! To openraft silence may be anything: a follower waits for the leader's lease, and then for an election timeout,
//! before it stands for election. A stream to the leader that breaks says more: nearly always the process has ended, and
//! the followers learn of it in the same moment. Who hears nothing from then on stands as soon as the leases are over,
//! one follower after the other, so that they do not split the votes. Each asks first whether it would be elected
//! (Pre-Vote): as long as others hear the leader they refuse, and nothing has happened. Where this fails, openraft's own
//! timers are still there.

use std::time::Duration;

use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::Instant;

use crate::config::RaftConfig;
use crate::group::Replica;
use crate::group::shard_log::ShardLog as _;
use crate::machine::Machine;
use crate::types::Vote;
use crate::wal::GroupId;

/// Losses that a replica may be behind with. It passes over more, and waits for its election timeout.
pub(crate) const DISCONNECT_QUEUE_LEN: usize = 64;

/// What the leader sent last may be taken a moment after its stream broke, and the lease counts from then.
const IN_FLIGHT_GRACE: Duration = Duration::from_millis(5);

/// The stream to a peer broke.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Disconnect {
    pub(crate) peer: u64,
    pub(crate) at: Instant,
}

/// When followers stand.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FailoverTiming {
    /// How long a follower grants nobody a vote after it heard its leader.
    lease: Duration,
    /// Between one follower and the next. An election nearly always takes less; a slower one is overtaken.
    pub(crate) step: Duration,
}

impl FailoverTiming {
    pub(crate) fn of(config: &RaftConfig) -> Self {
        Self { lease: config.election_timeout_max, step: 2 * config.heartbeat }
    }
}

/// Looks after a replica until its node's links are gone.
pub(crate) async fn campaign_on_disconnect<M: Machine>(
    replica: Replica<M>,
    mut disconnects: Receiver<Disconnect>,
    timing: FailoverTiming,
) {
    loop {
        match disconnects.recv().await {
            Ok(disconnect) => campaign(&replica, disconnect, timing).await,
            Err(RecvError::Lagged(_)) => {}
            Err(RecvError::Closed) => return,
        }
    }
}

async fn campaign<M: Machine>(
    replica: &Replica<M>,
    disconnect: Disconnect,
    timing: FailoverTiming,
) {
    if replica.leadership().leader != Some(disconnect.peer) {
        return;
    }
    let Some(campaign_rank) = campaign_rank(replica, Some(disconnect.peer)) else { return };
    tokio::time::sleep_until(
        disconnect.at + timing.lease + IN_FLIGHT_GRACE + timing.step * campaign_rank,
    )
    .await;
    // Metrics come later than votes: whoever stood before this one would be disturbed.
    let vote = replica.raft().with_raft_state(|state| *state.vote_ref()).await;
    let follows = |vote: Vote| vote.committed && vote.leader_id.node_id == disconnect.peer;
    let is_heard = replica.heartbeats().leader_seen_within(timing.lease / 2);
    let may_campaign = replica.may_vote() && !replica.startup_lease().is_active();
    if vote.is_ok_and(follows) && !is_heard && may_campaign {
        // It fails where the replica stops.
        let _ = replica.raft().trigger().elect(true).await;
    }
}

/// How many others stand before this replica, where `leader` does not; `None` where it is no voter.
pub(crate) fn campaign_rank<M: Machine>(replica: &Replica<M>, leader: Option<u64>) -> Option<u32> {
    let others = replica.status().voters.into_keys().filter(|&voter| Some(voter) != leader);
    rank_among(&others.collect::<Vec<_>>(), replica.node_id(), replica.group())
}

/// Who is first changes from shard to shard, so that all the others take over from a node that had many.
pub(crate) fn rank_among(voters: &[u64], node: u64, group: GroupId) -> Option<u32> {
    let place = voters.iter().position(|&voter| voter == node)?;
    let first = group as usize % voters.len();
    Some(((place + voters.len() - first) % voters.len()) as u32)
}

#[cfg(test)]
mod tests;
