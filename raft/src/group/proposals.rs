//! A replica as the log of its shard: proposals and leadership.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::future::BoxFuture;
use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::errors::{ClientWriteError, ForwardReason};

use super::shard_log::{Leadership, OnFailure, ProposeError, ShardLog, Stopped};
use super::{Replica, is_confirmed};
use crate::machine::Machine;
use crate::mutant::{Mutant, planted};
use crate::types::{LeaderId, OnComplete, WriteResult};

impl<M: Machine> ShardLog for Replica<M> {
    fn propose(
        &self,
        term: u64,
        payload: Bytes,
        failed: OnFailure,
    ) -> BoxFuture<'_, Result<(), Stopped>> {
        let kept = payload.clone();
        let done = OnComplete(Box::new(move |result: WriteResult| match result {
            Ok(_) => {}
            Err(ClientWriteError::ForwardToLeader(to))
                if to.reason == ForwardReason::LeaseExpired =>
            {
                failed(ProposeError::Lapsed(kept));
            }
            Err(ClientWriteError::ForwardToLeader(to)) => {
                failed(ProposeError::NotLeader(to.leader_id));
            }
            Err(_) => failed(ProposeError::Unknown),
        }));
        let leader = LeaderId { term, node_id: self.inner.node_id };
        let write = self.inner.raft.write(payload.into()).with_leader(leader).responder(done);
        Box::pin(async move { write.await.map_err(|_| Stopped) })
    }

    fn newest_payload(&self) -> Result<Option<Bytes>, Stopped> {
        self.inner.log.newest_payload().map_err(|_| Stopped)
    }

    fn leadership(&self) -> Leadership {
        let metrics = self.inner.raft.metrics();
        let metrics = metrics.borrow_watched();
        let term = metrics.vote.leader_id.term;
        let leads = metrics.state == ServerState::Leader
            && metrics.vote.committed
            && metrics.vote.leader_id.node_id == self.inner.node_id
            && metrics.running_state.is_ok();
        let confirmed = is_confirmed(&metrics, self.inner.lease);
        let caught_up =
            metrics.last_applied.is_some_and(|id| id.leader_id == metrics.vote.leader_id);
        let handing_over = leads && self.inner.handing_over.load(Ordering::Acquire) == term;
        let membership = metrics.membership_config.membership();
        let is_acked = confirmed || planted(Mutant::LeasesFromNewVotersOnly);
        let has_lease = leads && is_acked && self.grants().has_quorum(metrics.vote, membership);
        Leadership {
            leader: metrics.current_leader,
            term,
            leads,
            confirmed: leads && confirmed,
            may_answer: has_lease && caught_up && !handing_over,
            handing_over,
        }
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
