//! The planted bugs of the handler of peer requests.

use mutants::{Mutant, planted};
use openraft::raft::VoteResponse;
use proto::pb;

use crate::log::codec;
use crate::log::store::LogStore;
use crate::types::{TypeConfig, Vote};

/// [`Mutant::VotesForEverybody`]: grants the `requested` vote, whatever openraft answered.
pub(super) fn vote_for_everybody(
    mut answer: VoteResponse<TypeConfig>,
    requested: pb::RaftVote,
) -> VoteResponse<TypeConfig> {
    if planted(Mutant::VotesForEverybody) {
        answer.vote = codec::vote_from_wire(requested);
        answer.vote_granted = true;
    }
    answer
}

/// [`Mutant::SyncsBeforeHeartbeatAck`]: waits for the disk before it acknowledges a heartbeat.
pub(super) async fn sync_before_ack(log: &LogStore, heartbeat: Option<Vote>) {
    if heartbeat.is_some() && planted(Mutant::SyncsBeforeHeartbeatAck) {
        drop(log.durable(Vec::new()).await);
    }
}
