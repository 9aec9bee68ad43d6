//! One shard that this node hosts.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use actors::shard::Counts;
use actors::telemetry::metrics::ShardMetrics;
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use proto::pb;
use raft::ShardLog as _;
use tokio::sync::watch;

use super::{Routing, Shard};

/// How long a status report waits for the actor of a stalled replica.
const STALLED_ACTOR_WAIT: Duration = Duration::from_millis(100);

/// A shard that this node hosts, or did until recently.
#[derive(Debug)]
pub(crate) struct LocalShard {
    shard: Shard,
    node: u64,
    routing: Arc<ArcSwap<Routing>>,
    removed: watch::Sender<bool>,
    /// Set while the replica has not been current for a while; see [`super::contact`].
    cut_off: watch::Sender<bool>,
    /// The nodes whose full disks make the shard reject new holds.
    full_disks: Mutex<Vec<u64>>,
}

impl Deref for LocalShard {
    type Target = Shard;

    fn deref(&self) -> &Shard {
        &self.shard
    }
}

impl LocalShard {
    pub(super) fn new(shard: Shard, node: u64, routing: Arc<ArcSwap<Routing>>) -> Self {
        Self {
            shard,
            node,
            routing,
            removed: watch::Sender::new(false),
            cut_off: watch::Sender::new(false),
            full_disks: Mutex::default(),
        }
    }

    /// Whether the replica is a voter with all the data that it has acknowledged. A learner or a
    /// replica that is being rebuilt may lack whole trips, so it must not serve even stale reads.
    /// A stalled one falls behind without limit, and may not know the leader. A damaged one may
    /// fail to read what an intact one can.
    pub(crate) fn is_serving(&self) -> bool {
        let is_voter = || self.replica.status().voters.contains_key(&self.node);
        self.replica.leadership().leads
            || self.replica.may_vote()
                && !self.replica.is_stalled()
                && !self.replica.is_damaged()
                && is_voter()
                && !self.has_left()
    }

    /// Whether the replica gets its group's changes as they are committed.
    pub(crate) fn is_current(&self) -> bool {
        let is_applying = !self.replica.is_stalled() && !self.replica.snapshots().is_behind();
        self.replica.has_live_leader() && is_applying
    }

    pub(super) fn set_cut_off(&self, is_cut_off: bool) {
        self.cut_off.send_if_modified(|was| std::mem::replace(was, is_cut_off) != is_cut_off);
    }

    /// Whether the replica's streams would be stale. The contact may be back since the last poll.
    pub(crate) fn is_cut_off(&self) -> bool {
        *self.cut_off.borrow() && !self.is_current()
    }

    /// Waits until [`Self::is_cut_off`].
    pub(crate) async fn cut_off(&self) {
        let mut changes = self.cut_off.subscribe();
        while !self.is_cut_off() {
            // `self` owns the sender, so the channel cannot close.
            let _ = changes.changed().await;
        }
    }

    /// A replica that has moved away may stay for an archiver, and never learns of its removal.
    fn has_left(&self) -> bool {
        let routing = self.routing.load();
        let holders = routing.placement.get(self.replica.shard() as usize);
        holders.is_some_and(|it| !it.contains(&self.node)) && !self.replica.has_live_leader()
    }

    /// The actor's statistics, unless it has stopped or may not answer.
    pub(crate) async fn measure(&self) -> Option<(Counts, Box<ShardMetrics>)> {
        let stalled = async {
            while !self.replica.is_stalled() {
                tokio::time::sleep(STALLED_ACTOR_WAIT).await;
            }
            tokio::time::sleep(STALLED_ACTOR_WAIT).await;
        };
        tokio::select! {
            measured = self.handle.measure() => measured,
            () = stalled => None,
        }
    }

    pub(crate) fn full_disks(&self) -> Vec<u64> {
        self.full_disks.lock().clone()
    }

    pub(crate) fn set_full_disks(&self, nodes: Vec<u64>) {
        let mut full_disks = self.full_disks.lock();
        self.handle.shed_holds(!nodes.is_empty());
        *full_disks = nodes;
    }

    pub(super) fn mark_removed(&self) {
        self.removed.send_replace(true);
    }

    pub(crate) fn is_removed(&self) -> bool {
        *self.removed.borrow()
    }

    /// Waits until the shard is removed from this node.
    pub(crate) async fn removed(&self) {
        // `self` owns the sender, so the channel cannot close.
        let _ = self.removed.subscribe().wait_for(|&removed| removed).await;
    }

    pub(super) fn info(&self) -> pb::ShardInfo {
        let status = self.replica.status();
        pb::ShardInfo {
            shard: self.handle.shard().get(),
            leader: status.leadership.leader.unwrap_or(0),
            term: status.leadership.term,
            voters: status.voters.into_keys().collect(),
        }
    }

    /// The replica's view, with a leader only if that leader is alive.
    pub(crate) fn live_info(&self) -> pb::ShardInfo {
        let info = self.info();
        pb::ShardInfo {
            leader: if self.replica.has_live_leader() { info.leader } else { 0 },
            ..info
        }
    }
}
