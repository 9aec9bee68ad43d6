//! A replica's shards, and the leader's side of a split. Replicas fork in [`crate::machine`].

use std::marker::PhantomData;
use std::ops::Range;
use std::sync::Arc;

use mutants::SplitMutant;
use proto::pb::GroupRange;
use thiserror::Error;
use tokio::sync::oneshot;

use super::Replica;
use super::shard_log::ShardLog as _;
use crate::config::GROUP_STATE_BYTES;
use crate::log::shared::SharedEntry;
use crate::log::{codec, range};
use crate::machine::Machine;
use crate::types::{AppendRequest, LeaderId, OnComplete, Vote, WriteResult};

/// Why a group was not split. A later call may succeed.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum SplitError {
    /// Only a leader with a lease splits. If it was deposed meanwhile, the split may still commit.
    #[error("this replica is not the leader")]
    NotLeader,
    /// The shard is not in the group, or is its first.
    #[error("the shard does not follow another one in this group")]
    NoBoundary,
    /// Another split or a membership change is running.
    #[error("another split or a membership change is running")]
    Busy,
    /// A shard of this replica lacks commands, so its peers may not be able to store it either.
    #[error("a damaged shard has skipped commands")]
    Damaged,
    /// Every WAL segment begins with the state of all groups, and has no room for another.
    #[error("the WAL segments are too small for another group; see storage.segment_mib")]
    SegmentsTooSmall,
}

/// A split that a leader has proposed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Proposed {
    term: u64,
    at: u32,
}

impl<M: Machine> Replica<M> {
    /// The shard for which this handle proposes and reads.
    #[must_use]
    pub fn shard(&self) -> u32 {
        self.shard
    }

    /// The shards that share the log now. A split may have removed [`Replica::shard`].
    #[must_use]
    pub fn shards(&self) -> Range<u32> {
        self.inner.shards.ids()
    }

    /// The handle for another of the shards with which this replica started.
    #[must_use]
    pub fn for_shard(&self, shard: u32) -> Self {
        Self { inner: Arc::clone(&self.inner), shard, machine: PhantomData }
    }

    /// Whether the replica has yet to learn from its peers that it has the right shards. Until then
    /// it accepts no entries, and may be stopped and started with other shards.
    #[must_use]
    pub fn is_provisional(&self) -> bool {
        self.inner.shards.range.borrow().provisional
    }

    /// The index of the split that created the group, or 0.
    #[must_use]
    pub fn split_index(&self) -> u64 {
        self.inner.shards.range.borrow().split_index
    }

    /// The last index up to which this log is that of `shard`; `None` if it never was.
    #[must_use]
    pub fn last_index_for(&self, shard: u32) -> Option<u64> {
        range::last_index_for(&self.inner.shards.range.borrow(), shard)
    }

    /// Whether this replica has applied the split that created the group of `shards`, whose
    /// machines can then continue as [`crate::ReplicaOrigin::Forked`]. Otherwise it needs new ones.
    #[must_use]
    pub fn has_forked(&self, shards: &Range<u32>) -> bool {
        self.inner.shards.forked.lock().contains(shards)
    }

    /// Completes once `shard` has left the group.
    pub async fn loses(&self, shard: u32) {
        // Cannot fail, because the replica holds the sender.
        let _ = self.inner.shards.range.subscribe().wait_for(|range| range.end <= shard).await;
    }

    /// Makes `at` and the later shards a new group with the same voters, and waits until this
    /// replica has forked. The node must then start it; see [`crate::RaftNode::groups_to_start`].
    ///
    /// The group applies nothing while it snapshots those shards, so write a snapshot first.
    ///
    /// # Errors
    /// See [`SplitError`].
    pub async fn split(&self, at: u32) -> Result<(), SplitError> {
        let proposed = self.begin_split(at)?;
        let (reply, applied) = oneshot::channel();
        let inner = Arc::downgrade(&self.inner);
        let done = OnComplete(Box::new(move |result: WriteResult| {
            // The entry was applied or was never appended, or else the term is over.
            if let Some(inner) = inner.upgrade() {
                inner.splitting.lock().take_if(|current| *current == proposed);
            }
            let _ = reply.send(result.is_ok());
        }));
        let payload =
            SharedEntry { parts: Vec::new(), split_at: Some(at) }.to_payload(self.group());
        let leader = LeaderId { term: proposed.term, node_id: self.node_id() };
        // A stopped replica drops `reply`.
        let _ = self.raft().write(payload).with_leader(leader).responder(done).await;
        match applied.await {
            Ok(true) if self.shards().contains(&at) => Err(SplitError::Busy),
            Ok(true) => Ok(()),
            _ => Err(SplitError::NotLeader),
        }
    }

    fn begin_split(&self, at: u32) -> Result<Proposed, SplitError> {
        let leadership = self.leadership();
        if !leadership.may_answer {
            return Err(SplitError::NotLeader);
        }
        let mut splitting = self.inner.splitting.lock();
        if splitting.is_some_and(|other| other.term >= leadership.term) {
            return Err(SplitError::Busy);
        }
        if at == self.group() || !self.shards().contains(&at) {
            return Err(SplitError::NoBoundary);
        }
        if self.lacks_entries() {
            return Err(SplitError::Damaged);
        }
        let groups = self.inner.shards.wal.groups().len() + 1;
        if groups * GROUP_STATE_BYTES > self.inner.max_entry_bytes() {
            return Err(SplitError::SegmentsTooSmall);
        }
        Ok(*splitting.insert(Proposed { term: leadership.term, at }))
    }

    /// Whether the leader of `term` has proposed to split this shard off. The followers may fork
    /// and elect a leader before it applies that entry, so its lease no longer covers the shard.
    pub(super) fn is_splitting(&self, term: u64) -> bool {
        self.inner
            .splitting
            .lock()
            .is_some_and(|split| split.term == term && split.at <= self.shard)
            && !SplitMutant::AnswersDuringSplit.is_planted()
    }

    /// Applies those of a snapshot's splits that are in the local log. This replica may be part of
    /// the majority that committed them, and the snapshot would replace its copy of their shards.
    pub(crate) async fn apply_logged_splits(&self, vote: Vote, sent: &GroupRange) {
        for split in sent.splits.iter().filter(|split| self.shards().contains(&split.first)) {
            let Some(entry) = split.entry.map(codec::log_id_from_wire) else { return };
            let logged = self.log().read(entry.index, entry.index + 1, usize::MAX);
            let lacks_it = logged.is_ok_and(|it| it.first().is_none_or(|own| own.log_id != entry));
            if lacks_it || SplitMutant::SkipsLoggedSplit.is_planted() {
                return;
            }
            let commit = AppendRequest {
                vote,
                prev_log_id: Some(entry),
                entries: Vec::new(),
                leader_commit: Some(entry),
            };
            // A replica that rejects this also rejects the snapshot.
            if self.raft().append_entries(commit).await.is_ok_and(|it| it.is_ok()) {
                self.loses(split.first).await;
            }
        }
    }
}
