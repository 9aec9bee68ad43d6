//! Reports what a replica can contribute to the quorum of its group.

use proto::pb;

use super::Replica;
use super::shard_log::ShardLog as _;
use crate::machine::Machine;

/// An error may blame a peer whose newest answered probe is older than this.
const MAX_PROBE_AGE_MS: u64 = 2_000;

impl<M: Machine> Replica<M> {
    /// The replica's state, and its links to the other voters. Performs no I/O.
    #[doc(hidden)]
    #[must_use]
    pub fn quorum_status(&self) -> pb::GroupStatus {
        let status = self.status();
        let membership = self.membership();
        let shards = self.shards();
        let others = membership.voters().into_iter().filter(|&id| id != self.node_id());
        let voter_sets = membership.voter_sets.iter().map(|set| set.iter().copied().collect());
        let seed = self.log().seed();
        let may_vote = self.may_vote();
        let stall = match self.stall() {
            Some(stall) => stall.to_string(),
            None if status.role == "stopped" => "the replica has stopped".to_owned(),
            None => String::new(),
        };
        pb::GroupStatus {
            first_shard: shards.start,
            end_shard: shards.end,
            leader: self.leadership().leader.filter(|_| self.has_live_leader()).unwrap_or(0),
            voter_sets: voter_sets.map(|voters| pb::VoterSet { voters }).collect(),
            membership_index: membership.log_index,
            may_vote,
            stall,
            damage: self.damage().unwrap_or_default(),
            missing_disk_bytes: self.missing_disk_bytes(),
            applied_index: status.applied_index,
            links: others.map(|id| self.link_to(id)).collect(),
            seed: (!seed.id.is_empty()).then_some(pb::GroupSeed {
                id: seed.id,
                index: seed.index,
                waiting: seed.is_current && !may_vote,
            }),
        }
    }

    /// The voters that this replica cannot reach, if the others are no majority.
    #[doc(hidden)]
    #[must_use]
    pub fn unreachable_quorum(&self) -> Vec<u64> {
        let reaches = |voter: u64| {
            let link = self.link_to(voter);
            // A new connection has no answered probe yet.
            let is_fresh = link.probe_age_ms.is_none_or(|ms| ms <= MAX_PROBE_AGE_MS);
            voter == self.node_id() || link.connected && is_fresh
        };
        if self.has_majority(reaches) {
            return Vec::new();
        }
        self.stored_membership().voter_ids().filter(|&voter| !reaches(voter)).collect()
    }

    fn link_to(&self, peer: u64) -> pb::PeerLink {
        let link = self.inner.links.upgrade().and_then(|links| links.existing(peer));
        link.map_or(pb::PeerLink { node_id: peer, ..Default::default() }, |link| link.status())
    }
}
