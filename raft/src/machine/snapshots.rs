//! The snapshot of a group, which consists of one snapshot per shard.
//!
//! Shards commit theirs one after another, so they differ in age. The oldest gives the group's
//! index.

use std::io;

use mutants::hook;
use openraft::storage::RaftSnapshotBuilder;
use openraft::type_config::alias::SnapshotOf;
use proto::pb::GroupRange;
use tracing::warn;

use super::adapter::{AppliedState, Machines};
use crate::error::Stopped;
use crate::log::codec;
use crate::snapshot::{Manifest, SnapshotView, SnapshotWriter};
use crate::types::{LogId, Membership, SnapshotMeta, StoredMembership, TypeConfig};

/// A snapshot passed to openraft. Boxed because openraft embeds it in a command type that is moved
/// dozens of times per entry.
pub(crate) type OpenSnapshot = Box<GroupSnapshot>;

#[derive(Debug)]
pub struct GroupSnapshot {
    pub(crate) range: GroupRange,
    /// By shard. A received snapshot omits those that have left the local replica.
    pub(crate) views: Vec<SnapshotView>,
}

impl GroupSnapshot {
    pub(crate) fn manifest(&self) -> &Manifest {
        oldest_manifest(&self.views)
    }

    /// Adds openraft's snapshot metadata.
    pub(crate) fn open(self) -> io::Result<SnapshotOf<TypeConfig, OpenSnapshot>> {
        let manifest = self.manifest();
        let membership =
            codec::decode_membership(&manifest.membership).map_err(io::Error::other)?;
        let membership_at = manifest.membership_at.map(codec::log_id_from_wire);
        let last_membership = StoredMembership::new(membership_at, membership);
        let meta = SnapshotMeta { last_log_id: last_of(manifest), last_membership };
        Ok(openraft::storage::Snapshot { meta, snapshot: Box::new(self) })
    }
}

pub(crate) fn oldest_manifest(views: &[SnapshotView]) -> &Manifest {
    let manifests = views.iter().map(SnapshotView::manifest);
    manifests.min_by_key(|manifest| last_of(manifest)).expect("a group has a shard")
}

pub(super) fn last_of(manifest: &Manifest) -> Option<LogId> {
    manifest.last.map(codec::log_id_from_wire)
}

/// The manifest of a group whose log begins after `last`.
pub(crate) fn manifest_at(last: LogId, membership: &Membership) -> Manifest {
    let last = Some(codec::log_id_to_wire(last));
    Manifest { last, membership_at: last, membership: codec::encode_membership(membership) }
}

impl RaftSnapshotBuilder<TypeConfig> for Machines {
    type SnapshotData = OpenSnapshot;

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<TypeConfig, OpenSnapshot>, io::Error> {
        for shard in self.shards.ids() {
            let store = &self.shards.slot(shard).snapshots;
            match self.snapshot_shard(shard).await {
                // An error would stop the node. The group's snapshot keeps its index instead.
                Err(error) if store.is_damaged() || store.needs_reload() => {
                    warn!(shard, %error, "a damaged shard cannot write its snapshot");
                    self.shards.skipped_snapshot.send_replace(());
                }
                written => written?,
            }
        }
        self.shards.snapshot().ok_or_else(|| io::Error::other(Stopped))?.open()
    }
}

impl Machines {
    /// Writes the next generation of one shard.
    pub(crate) async fn snapshot_shard(&self, shard: u32) -> io::Result<()> {
        let writer = self.begin(shard).await?;
        // Read first, so that records can be newer than the manifest but never older.
        let AppliedState { applied, membership } = self.state.lock().clone();
        let current = self.shards.slot(shard).snapshots.current();
        // An interrupted install or a running split may have stored a later state.
        let is_ahead = current.is_some_and(|view| last_of(view.manifest()) > applied);
        if self.shards.ids().contains(&shard) && !is_ahead {
            let manifest = Manifest {
                last: applied.map(codec::log_id_to_wire),
                membership_at: (*membership.log_id()).map(codec::log_id_to_wire),
                membership: codec::encode_membership(membership.membership()),
            };
            self.write(shard, writer, manifest).await?;
        }
        Ok(())
    }

    /// Takes the write lock of a shard's snapshots. Take several in the order of the shards.
    pub(crate) async fn begin(&self, shard: u32) -> io::Result<SnapshotWriter> {
        let writer = self.shards.slot(shard).snapshots.begin().await.map_err(io::Error::other)?;
        // openraft's worker outlives its core, and the shard's data may have been deleted since.
        if *self.shards.stopping.borrow() {
            return Err(io::Error::other(Stopped));
        }
        Ok(writer)
    }

    pub(super) async fn write(
        &self,
        shard: u32,
        writer: SnapshotWriter,
        manifest: Manifest,
    ) -> io::Result<()> {
        let machine = self.get(shard);
        let write = async {
            let writer = machine.write_snapshot(writer).await.map_err(io::Error::other)?;
            hook!(let manifest = super::planted::stamp_late(self, manifest));
            let staged = writer.stage(manifest).await.map_err(io::Error::other)?;
            staged.clone().commit().await.map(|_| staged).map_err(io::Error::other)
        };
        // The staged view holds the write lock, so no other snapshot begins before this call.
        let written = write.await;
        machine.snapshot_done(written.is_ok());
        written.map(drop)
    }
}
