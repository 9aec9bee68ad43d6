//! Whether a replica remembers all that it acknowledged, and what it does if not.
//!
//! Raft counts on it: an entry is committed once a majority has it on disk, and a new leader has every
//! committed entry because a majority voted for it and each voter refused candidates that knew less. A
//! replica that lost its log, voting for anybody, could elect a leader without an entry that only it and
//! the old leader had. And one that lost its vote could acknowledge entries of a leader that was deposed
//! with its help. So a replica is marked, durably, as long as it may have forgotten something:
//!
//! * It neither votes nor stands for election.
//! * It listens to no leader before it has asked the others, and then to none of an earlier term than
//!   they know. As many must answer as make a majority of the shard, all of them others, all of them
//!   unmarked: whatever was committed with the help of this replica, one of them has it.
//!
//! The mark goes when
//!
//! * it has applied all that the logs of those others had then, and an entry of the current leader's own
//!   term: then it has everything that it ever acknowledged and that was committed; or
//! * every other node says that the shard has no past: then there is nothing to forget. So a new cluster
//!   needs all its nodes once, at its founding.
//!
//! A new replica begins marked, for it cannot tell an empty disk from a lost one. One that knows of a past that it lost,
//! since its log was damaged or its snapshots were, says so: nobody founds the shard anew because of it. Of three nodes, one
//! that is marked and one that is down are two too many: only the third and the one that is down know
//! together what was committed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use proto::pb::RecallResponse;
use tracing::info;

use crate::group::Replica;
use crate::log::store::slot;
use crate::machine::Machine;
use crate::mutant::{Mutant, planted};
use crate::network::client::Links;
use crate::snapshot::ShardSnapshots;
use crate::wal::{FlushFailed, GroupId, Op, Wal};

/// How often a marked replica looks whether it may lose its mark.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Content of the slot once the replica remembers everything.
const INTACT: &[u8] = b"whole";

/// Content of the slot of a replica that had something, and does not remember it.
const LOST: &[u8] = b"lost";

/// The memory of one replica.
pub(crate) struct RecoveryMarker {
    wal: Wal,
    group: GroupId,
}

impl RecoveryMarker {
    pub(crate) fn of(wal: &Wal, group: GroupId) -> Self {
        Self { wal: wal.clone(), group }
    }

    /// Whether the replica remembers all that it acknowledged.
    pub(crate) fn is_intact(&self) -> bool {
        self.wal.meta(self.group, slot::RECOVERY).is_some_and(|mark| mark == INTACT)
    }

    /// Whether there was something that the replica does not remember.
    pub(crate) fn has_lost(&self) -> bool {
        self.wal.meta(self.group, slot::RECOVERY).is_some_and(|mark| mark == LOST)
    }

    /// Marks a replica whose log was put aside, unless it has begun anew since.
    pub(crate) fn note_loss(&self) -> Result<(), FlushFailed> {
        if self.wal.meta(self.group, slot::RECOVERY).is_some() {
            return Ok(());
        }
        self.wal.submit_wait(self.group, vec![lost()])
    }

    /// Whether the state cannot be restored: its snapshots are damaged or gone, and the log before them was
    /// purged. A log that has everything needs no snapshot.
    pub(crate) fn needs_rebuild(&self, snapshots: &ShardSnapshots) -> bool {
        let purged = self.wal.meta(self.group, slot::PURGED).is_some();
        purged && snapshots.current().is_none()
    }

    /// Drops what is left of the log but the vote, and marks the replica.
    pub(crate) fn reset(&self) -> Result<(), FlushFailed> {
        let vote = self.wal.meta(self.group, slot::VOTE);
        let vote = vote.map(|data| Op::Meta { slot: slot::VOTE, data });
        self.wal.remove_group(self.group, Box::new(|_| {}));
        self.wal.submit_wait(self.group, vote.into_iter().chain([lost()]).collect())
    }

    /// Takes the mark away once nothing can be missing, unless the replica stops before.
    pub(crate) async fn recover<M: Machine>(
        self,
        replica: Replica<M>,
        links: Arc<Links>,
        peers: BTreeMap<u64, String>,
    ) {
        // The index up to which the others had entries when they were asked.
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
                    info!(shard = self.group, term, upto, "the replica learns what it forgot");
                }
            }
            if !replica.rejects_all_leaders() && replica.has_caught_up(upto) {
                break;
            }
        }
        let whole = Op::Meta { slot: slot::RECOVERY, data: Bytes::from_static(INTACT) };
        let (done, durable) = tokio::sync::oneshot::channel();
        self.wal.submit(self.group, vec![whole], Box::new(move |result| drop(done.send(result))));
        if matches!(durable.await, Ok(Ok(()))) {
            replica.allow_votes();
            info!(shard = self.group, "the replica remembers everything and may vote");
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

/// How many others must answer a replica that may have forgotten something: a majority of the shard,
/// without this replica.
fn others_needed(others: usize) -> usize {
    let needed = majority_with(others).min(others);
    needed - usize::from(planted(Mutant::AsksTooFew))
}

/// A majority of a shard that has so many replicas beside this one.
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
            // Whatever was committed with this replica's help, so many others have it.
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
