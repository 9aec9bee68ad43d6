//! A replica as the log of its shard: proposals and leadership.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::future::BoxFuture;
use mutants::{Mutant, hook, planted};
use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::errors::{ClientWriteError, ForwardReason};

use super::clocks::QuorumTime;
use super::shard_log::{Leadership, OnFailure, ProposeError, ShardLog};
use super::{Inner, Replica, is_confirmed};
use crate::error::Stopped;
use crate::log::range;
use crate::log::shared::{Part, SharedEntry};
use crate::machine::Machine;
use crate::types::{LeaderId, OnComplete, WriteResult};

/// Size beyond which proposals go into separate entries.
const MAX_SHARED_BYTES: usize = 1 << 20;
/// More than the framing of a part and the header of an entry take.
const PART_OVERHEAD_BYTES: usize = 40;

pub(super) struct Proposal {
    term: u64,
    part: Part,
    failed: OnFailure,
}

impl Inner {
    /// The largest entry that fits into the WAL segments of every member.
    pub(super) fn max_entry_bytes(&self) -> usize {
        self.member_links.lock().entry_limits().fold(self.shards.wal.record_limit(), usize::min)
    }

    /// Takes the oldest proposals that fit into one entry.
    fn next_proposals(&self) -> Option<(u64, Vec<Part>, Vec<OnFailure>)> {
        let mut outbox = self.outbox.lock();
        let term = outbox.first()?.term;
        let limit = self.max_entry_bytes().min(MAX_SHARED_BYTES);
        let mut bytes = 0;
        let fitting = outbox.iter().enumerate().take_while(|&(at, next)| {
            bytes += next.part.payload.len() + PART_OVERHEAD_BYTES;
            // The positions of a shard's commands must differ, so it has one part per entry.
            let is_first = outbox[..at].iter().all(|other| other.part.shard != next.part.shard);
            next.term == term && bytes <= limit && is_first
        });
        let count = fitting.count().max(1);
        let (parts, callbacks) = outbox.drain(..count).map(|it| (it.part, it.failed)).unzip();
        Some((term, parts, callbacks))
    }

    async fn send_proposals(&self) -> Result<(), Stopped> {
        let mut sent = Ok(());
        while let Some((term, parts, callbacks)) = self.next_proposals() {
            let entry = SharedEntry { parts, split_at: None };
            let shards = Arc::clone(&self.shards);
            let write = self.raft.write(entry.to_payload(self.group));
            let done = OnComplete(Box::new(move |result: WriteResult| {
                for (part, failed) in entry.parts.into_iter().zip(callbacks) {
                    let last_index = range::last_index_for(&shards.range.borrow(), part.shard);
                    if let Some(error) = failure(&result, last_index, part.payload) {
                        failed(error);
                    }
                }
            }));
            let leader = LeaderId { term, node_id: self.node_id };
            sent = sent.and(write.with_leader(leader).responder(done).await.map_err(|_| Stopped));
        }
        sent
    }
}

/// Why a payload is not applied. Its shard is in the group up to `last_index`.
fn failure(result: &WriteResult, last_index: Option<u64>, payload: Bytes) -> Option<ProposeError> {
    hook!(return super::planted::drop_late_command(result));
    Some(match result {
        Ok(written) if Some(written.log_id.index) <= last_index => return None,
        Ok(_) => ProposeError::NotLeader(None),
        Err(ClientWriteError::ForwardToLeader(to)) if to.reason == ForwardReason::LeaseExpired => {
            ProposeError::Lapsed(payload)
        }
        Err(ClientWriteError::ForwardToLeader(to)) => ProposeError::NotLeader(to.leader_id),
        Err(_) => ProposeError::Unknown,
    })
}

impl<M: Machine> ShardLog for Replica<M> {
    fn propose(
        &self,
        term: u64,
        payload: Bytes,
        failed: OnFailure,
    ) -> BoxFuture<'_, Result<(), Stopped>> {
        let part = Part { shard: self.shard, payload };
        self.inner.outbox.lock().push(Proposal { term, part, failed });
        Box::pin(self.inner.send_proposals())
    }

    fn group_id(&self) -> Option<u32> {
        Some(self.inner.group)
    }

    fn newest_payload(&self) -> Result<Option<Bytes>, Stopped> {
        let applied = self.inner.raft.metrics().borrow_watched().last_applied;
        let newest = self.inner.shards.newest_payload(self.shard, applied.map_or(0, |id| id.index));
        newest.map_err(|_| Stopped)
    }

    fn leadership(&self) -> Leadership {
        let metrics = self.inner.raft.metrics();
        let metrics = metrics.borrow_watched();
        let term = metrics.vote.leader_id.term;
        // In this order, because a split is cleared only after its shards have left.
        let is_splitting = self.is_splitting(term);
        if !self.shards().contains(&self.shard) {
            return Leadership::default();
        }
        if self.inner.stall.has_left(term) {
            return Leadership { term, ..Leadership::default() };
        }
        let leads = metrics.state == ServerState::Leader
            && metrics.vote.committed
            && metrics.vote.leader_id.node_id == self.inner.node_id
            && metrics.running_state.is_ok();
        let confirmed = is_confirmed(&metrics, self.inner.lease);
        let caught_up =
            metrics.last_applied.is_some_and(|id| id.leader_id == metrics.vote.leader_id);
        let handing_over =
            leads && (is_splitting || self.inner.handing_over.load(Ordering::Acquire) == term);
        let membership = metrics.membership_config.membership();
        let has_lease = leads
            && (confirmed || planted(Mutant::LeasesFromNewVotersOnly))
            && self.grants().has_quorum(metrics.vote, membership);
        Leadership {
            leader: metrics.current_leader,
            term,
            leads,
            confirmed: leads && confirmed,
            may_answer: has_lease && caught_up && !handing_over,
            handing_over,
        }
    }

    fn quorum_time(&self, own_ms: u64) -> QuorumTime {
        self.read_clocks(own_ms)
    }

    fn max_payload_bytes(&self) -> usize {
        self.inner.max_entry_bytes().saturating_sub(PART_OVERHEAD_BYTES)
    }

    fn is_stalled(&self) -> bool {
        Self::is_stalled(self)
    }

    fn supported_version(&self) -> u32 {
        Self::supported_version(self)
    }

    fn leadership_moves(&self) -> BoxFuture<'static, ()> {
        // The cheaper server metrics are published before the metrics that `leadership` reads.
        let mut metrics = self.inner.raft.metrics();
        drop(metrics.borrow_and_update());
        Box::pin(async move {
            if metrics.changed().await.is_err() {
                // A stopped replica never changes leadership.
                std::future::pending::<()>().await;
            }
        })
    }
}
