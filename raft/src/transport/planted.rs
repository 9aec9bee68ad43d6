//! The planted bugs of sending to peers.

use std::time::Duration;

use mutants::{Mutant, planted};
use openraft::network::RPCOption;
use openraft::raft::{VoteRequest, VoteResponse};
use proto::pb;
use tokio::time::Instant;

use super::client::RpcError;
use super::link::Renewal;
use crate::lease::grants::LeaseGrants;
use crate::types::{AppendRequest, AppendResult, TypeConfig};

/// [`Mutant::LeadsOnAfterARestart`]: counts a vote without asking for it, if the candidate led the
/// previous term before its restart.
pub(super) fn skip_election(
    request: &VoteRequest<TypeConfig>,
    grants: &LeaseGrants,
) -> Option<Result<VoteResponse<TypeConfig>, RpcError>> {
    if !planted(Mutant::LeadsOnAfterARestart) {
        return None;
    }
    let candidate = request.vote.leader_id;
    let leader = request.last_log_id?.leader_id;
    let has_led = (leader.term + 1, leader.node_id) == (candidate.term, candidate.node_id)
        && leader.term > 0
        && grants.shortest_timeout(leader.term).is_none();
    has_led.then(|| Ok(VoteResponse::new(request.vote, None, true)))
}

/// [`Mutant::DropsSlowVotes`]: waits for a vote only as long as openraft suggests.
pub(super) fn drop_slow_votes(timeout: Duration, option: &RPCOption) -> Duration {
    if planted(Mutant::DropsSlowVotes) { option.hard_ttl() } else { timeout }
}

/// [`Mutant::TakesSentForStored`]: the acknowledgement to report as soon as `request` is sent.
pub(super) fn take_sent_for_stored(
    request: &AppendRequest,
) -> Option<Result<AppendResult, RpcError>> {
    let last = request.entries.last().filter(|_| planted(Mutant::TakesSentForStored))?;
    Some(Ok(Ok(Some(last.log_id))))
}

/// [`Mutant::LosesARecordOnTheWay`]: omits the last record of a shard's snapshot.
pub(super) fn lose_record(part: &mut pb::SnapshotRecords) {
    if planted(Mutant::LosesARecordOnTheWay) {
        part.records.pop();
    }
}

/// [`Mutant::TrustsSentRenewals`]: counts renewals as granted before the peer has responded.
pub(super) fn trust_sent_renewals(peer: u64, renewals: &[Renewal], sent_at: Instant) {
    if planted(Mutant::TrustsSentRenewals) {
        renewals.iter().for_each(|it| it.grants.record_renewal(peer, it.term, sent_at, u64::MAX));
    }
}
