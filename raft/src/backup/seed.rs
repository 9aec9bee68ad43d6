//! Creates a group from restored state, and keeps replicas with different states apart.
//!
//! Raft assumes that equal log ids imply equal states, and restoring each replica separately could
//! break that. A seeded replica therefore starts in recovery, and ignores every peer that lacks the
//! same seed. It leaves recovery like a blank replica, once all voters report that they are still
//! at that seed, or like a wiped one, if the group has started without it.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use openraft::BasicNode;
use proto::pb::RecallResponse;
use tracing::error;

use crate::group::Replica;
use crate::log::range;
use crate::log::store::{begin_after, slot};
use crate::machine::{Machine, manifest_at};
use crate::node::{OpenError, RaftNode};
use crate::types::{Membership, log_id};
use crate::wal::{GroupId, Op, Wal};

/// The start of a restored group. It must be the same on all voters.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Seed {
    /// Identifies the state and the other fields.
    pub id: Bytes,
    /// The term of the state's log id. Leaders have later terms.
    pub term: u64,
    /// The log continues after this index.
    pub index: u64,
    /// The voters with their peer addresses.
    pub voters: BTreeMap<u64, String>,
    /// The number of shards that share the log; 1 by default.
    pub shards: u32,
}

impl Seed {
    /// See the fields.
    #[must_use]
    pub fn new(id: Bytes, term: u64, index: u64, voters: BTreeMap<u64, String>) -> Self {
        Self { id, term, index, voters, shards: 1 }
    }
}

impl<M: Machine> RaftNode<M> {
    /// Makes the records in the group's snapshot store the state of a new group. The group must
    /// have no log, and must not be running.
    ///
    /// # Errors
    /// When a store fails.
    pub async fn seed(&self, group: GroupId, seed: &Seed) -> Result<(), OpenError> {
        // No node has id 0, so no leader can have written this log id.
        let last = log_id(seed.term, 0, seed.index);
        let nodes = seed.voters.iter().map(|(&id, addr)| (id, BasicNode::new(addr)));
        let membership = Membership::from(nodes.collect::<BTreeMap<_, _>>());
        let shards = group..group + seed.shards;
        // Twice, so that the generation to fall back on is usable too.
        for shard in shards.clone().chain(shards.clone()) {
            self.snapshots(shard).begin().await?.commit(manifest_at(last, &membership)).await?;
        }
        let mut ops = begin_after(last, seed.term, &membership);
        let data = [&seed.index.to_le_bytes()[..], &seed.id].concat().into();
        ops.push(Op::Meta { slot: slot::SEED, data });
        ops.extend(range::write(self.wal(), &range::of(shards)));
        let (done, durable) = tokio::sync::oneshot::channel();
        self.wal().submit(group, ops, Box::new(move |result| drop(done.send(result))));
        Ok(durable.await.unwrap_or(Err(crate::wal::FlushFailed::Closed))?)
    }
}

/// The seed of a replica, as it reports it to its peers.
#[derive(Debug, Default)]
pub(crate) struct SeedState {
    /// Empty if the replica was not restored.
    pub(crate) id: Bytes,
    /// Whether the log has no entry after the seed.
    pub(crate) is_current: bool,
}

impl SeedState {
    pub(crate) fn read(wal: &Wal, group: GroupId) -> Self {
        let stored = wal.meta(group, slot::SEED).unwrap_or_default();
        let Some((index, id)) = stored.split_first_chunk() else { return Self::default() };
        let is_current = wal.next_index(group) == u64::from_le_bytes(*index).checked_add(1);
        Self { id: stored.slice_ref(id), is_current }
    }
}

/// The part of recovery that concerns seeded replicas.
#[derive(Default)]
pub(crate) struct SeedCheck {
    /// The differences that were logged, by peer.
    logged: BTreeSet<(u64, Bytes)>,
}

impl SeedCheck {
    /// Drops the responses of peers with another seed. Returns whether the group can start, because
    /// all voters are at this replica's seed.
    pub(crate) fn screen<M: Machine>(
        &mut self,
        replica: &Replica<M>,
        responses: &mut BTreeMap<u64, RecallResponse>,
    ) -> bool {
        let own = replica.log().seed();
        if own.id.is_empty() {
            return false;
        }
        let shard = replica.group();
        for (peer, other) in responses.extract_if(.., |_, peer| peer.seed != own.id) {
            let why = if other.seed.is_empty() {
                "was not restored"
            } else {
                "was restored from another backup or time, or with another configuration"
            };
            if self.logged.insert((peer, other.seed)) {
                error!(shard, peer, "the restored replica is waiting, because its peer {why}");
            }
        }
        let voters = Vec::from_iter(replica.stored_membership().voter_ids());
        let has_responded = |id: &u64| *id == replica.node_id() || responses.contains_key(id);
        own.is_current
            && !voters.is_empty()
            && voters.iter().all(has_responded)
            && responses.values().all(|peer| peer.at_seed)
    }
}
