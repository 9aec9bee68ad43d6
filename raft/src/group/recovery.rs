//! Recovery of a replica that may have lost acknowledged data.
//!
//! Raft assumes stable storage. A replica that lost its log could help elect a leader that lacks a
//! committed entry. One that lost its vote could acknowledge a leader that it helped depose. A
//! replica therefore stays in recovery, across restarts, while data may be missing:
//!
//! * It neither votes nor campaigns.
//! * It rejects all leaders until it has queried its peers, and then those below the highest term
//!   reported. The responses must come from intact peers that form a majority without this replica,
//!   so that one of them has every entry that this replica helped commit.
//!
//! Recovery ends when either:
//!
//! * the replica has applied the highest index those peers reported and an entry of the current
//!   leader's term, and so has every committed entry it ever acknowledged; or
//! * every peer reports an empty shard. A new cluster therefore needs all nodes up once.
//!
//! The replica has also lost the record of the lease that it granted. That lease is no longer than
//! the leader's election timeout, so recovery lasts at least that long if its own is shorter.
//!
//! A new replica starts in recovery because it cannot tell a new disk from a wiped one. A replica
//! that found a damaged log or snapshot never reports itself empty, which prevents the shard from
//! being initialized again. With three nodes, one recovering and one down, the shard is
//! unavailable: the third node alone does not know what was committed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use proto::pb::RecallResponse;
use tokio::time::Instant;
use tracing::info;

use crate::group::Replica;
use crate::log::store::slot;
use crate::machine::Machine;
use crate::mutant::{Mutant, planted};
use crate::network::client::Links;
use crate::snapshot::ShardSnapshots;
use crate::wal::{FlushFailed, GroupId, Op, Wal};

/// How often a recovering replica checks its progress.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Marker value: the replica has all the data it acknowledged.
const INTACT: &[u8] = b"whole";

/// Marker value: the replica is known to have lost data.
const LOST: &[u8] = b"lost";

/// The durable recovery state of one replica.
pub(crate) struct RecoveryMarker {
    wal: Wal,
    group: GroupId,
}

impl RecoveryMarker {
    pub(crate) fn of(wal: &Wal, group: GroupId) -> Self {
        Self { wal: wal.clone(), group }
    }

    /// Whether the replica has all the data it acknowledged.
    pub(crate) fn is_intact(&self) -> bool {
        self.wal.meta(self.group, slot::RECOVERY).is_some_and(|mark| mark == INTACT)
    }

    /// Whether the replica is known to have lost data.
    pub(crate) fn has_lost(&self) -> bool {
        self.wal.meta(self.group, slot::RECOVERY).is_some_and(|mark| mark == LOST)
    }

    /// Records data loss after a WAL quarantine, unless the new WAL already has a marker.
    pub(crate) fn note_loss(&self) -> Result<(), FlushFailed> {
        if self.wal.meta(self.group, slot::RECOVERY).is_some() {
            return Ok(());
        }
        self.wal.submit_wait(self.group, vec![lost()])
    }

    /// Whether local state is unrecoverable: the log was purged and no snapshot is usable.
    pub(crate) fn needs_rebuild(&self, snapshots: &ShardSnapshots) -> bool {
        let purged = self.wal.meta(self.group, slot::PURGED).is_some();
        purged && snapshots.current().is_none()
    }

    /// Discards the log, keeps the vote and records the data loss.
    pub(crate) fn reset(&self) -> Result<(), FlushFailed> {
        let vote = self.wal.meta(self.group, slot::VOTE);
        let vote = vote.map(|data| Op::Meta { slot: slot::VOTE, data });
        self.wal.remove_group(self.group, Box::new(|_| {}));
        self.wal.submit_wait(self.group, vote.into_iter().chain([lost()]).collect())
    }

    /// Runs recovery and then enables voting. Returns early if the replica stops.
    pub(crate) async fn recover<M: Machine>(
        self,
        replica: Replica<M>,
        links: Arc<Links>,
        peers: BTreeMap<u64, String>,
        own_timeout: Duration,
    ) {
        let started_at = Instant::now();
        // The highest log index that the peers reported.
        let mut upto = 0;
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            if replica.has_stopped() {
                return;
            }
            if replica.rejects_all_leaders() || replica.is_blank() {
                let answers = self.query_peers(&links, &peers).await;
                let no_past = answers.len() == peers.len() && answers.iter().all(|a| a.blank);
                if replica.is_blank() && no_past {
                    break;
                }
                let whole: Vec<_> = answers.iter().filter(|answer| answer.whole).collect();
                if replica.rejects_all_leaders() && whole.len() >= others_needed(peers.len()) {
                    upto = whole.iter().map(|answer| answer.last_index).max().unwrap_or(0);
                    let term = whole.iter().map(|answer| answer.term).max().unwrap_or(0);
                    replica.accept_terms_from(term);
                    info!(
                        shard = self.group,
                        term, upto, "replica is catching up; voting is disabled until then"
                    );
                }
            }
            if !replica.rejects_all_leaders()
                && replica.has_caught_up(upto)
                && replica.leader_timeout() <= own_timeout.max(started_at.elapsed())
            {
                break;
            }
        }
        let whole = Op::Meta { slot: slot::RECOVERY, data: Bytes::from_static(INTACT) };
        let (done, durable) = tokio::sync::oneshot::channel();
        self.wal.submit(self.group, vec![whole], Box::new(move |result| drop(done.send(result))));
        if matches!(durable.await, Ok(Ok(()))) {
            replica.allow_votes();
            info!(shard = self.group, "replica is up to date; voting is enabled");
        }
    }

    async fn query_peers(
        &self,
        links: &Links,
        peers: &BTreeMap<u64, String>,
    ) -> Vec<RecallResponse> {
        let asked = peers.iter().map(|(&peer, addr)| links.recall(self.group, peer, addr));
        join_all(asked).await.into_iter().flatten().collect()
    }
}

fn lost() -> Op {
    Op::Meta { slot: slot::RECOVERY, data: Bytes::from_static(LOST) }
}

/// Number of intact peers that must respond: a majority that excludes this replica.
fn others_needed(others: usize) -> usize {
    let needed = majority_with(others).min(others);
    needed - usize::from(planted(Mutant::AsksTooFew))
}

/// Majority size for this replica plus `others`.
fn majority_with(others: usize) -> usize {
    others.div_ceil(2) + 1
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use proto::pb;

    use super::*;
    use crate::disk::MemDisk;
    use crate::snapshot::{Manifest, MemSnapshots, SnapshotStore};
    use crate::wal::Options;

    #[test]
    fn queried_peers_intersect_every_majority() {
        assert_eq!([0, 1, 2, 3, 4].map(majority_with), [1, 2, 2, 3, 3]);
        for others in 2..8 {
            let asked = others_needed(others);
            // At least this many peers have each entry that this replica helped commit.
            let helpers = majority_with(others) - 1;
            assert!(asked + helpers > others, "{asked} of {others}");
        }
    }

    #[test]
    fn a_log_that_has_everything_makes_up_for_lost_snapshots() {
        let (disk, options) = (Arc::new(MemDisk::new()), Options::default());
        let (wal, _) = Wal::open(disk.clone(), Path::new("/wal"), options).unwrap();
        let store = SnapshotStore::in_memory(MemSnapshots::new(), disk, Path::new("/snapshots"));
        let writer = futures::executor::block_on(store.shard(1, |_| true).unwrap().begin());
        let (last, membership) = (Some(pb::LogId::default()), Bytes::new());
        let manifest = Manifest { last, membership_at: None, membership };
        writer.unwrap().commit_blocking(manifest).unwrap();
        let snapshots = store.shard(1, |_| false).unwrap();
        assert!(snapshots.lost());
        let marker = RecoveryMarker::of(&wal, 1);
        assert!(!marker.needs_rebuild(&snapshots));
        let purged = Op::Meta { slot: slot::PURGED, data: Bytes::from_static(b"1") };
        marker.wal.submit_wait(1, vec![purged]).unwrap();
        assert!(marker.needs_rebuild(&snapshots));
    }
}
