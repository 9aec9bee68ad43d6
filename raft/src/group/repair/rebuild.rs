//! Reloads a shard from a whole snapshot: a peer's, or its own older one.
//!
//! A peer with damage of its own still helps. The units that it cannot read stay as they are in the
//! local snapshot, and the replay begins there. This requires a peer's snapshot that is at least as
//! new as every local record, because a unit must not be ahead of the queues.

use std::collections::BTreeSet;
use std::io;

use bytes::Bytes;
use proto::pb;
use tracing::{info, warn};

use super::snapshots::{Attempt, no_copy, snapshot_index};
use crate::machine::{Machine, Peers as _};
use crate::snapshot::kinds::RecordKind;
use crate::snapshot::space::Reserve;
use crate::snapshot::{Manifest, ShardSnapshots, SnapshotError, SnapshotView};
use crate::transport::LinkError;
use crate::transport::snapshot_records::receive_records;

impl<M: Machine> Attempt<'_, M> {
    /// Uses the first source that works. Only `useful_peers` may have damage: the snapshot of
    /// another damaged peer would be copied in every attempt, and repair nothing.
    pub(super) async fn rebuild(
        &self,
        useful_peers: &BTreeSet<u64>,
        is_older_intact: bool,
    ) -> io::Result<()> {
        let shard = self.shard;
        for peer in self.voters.ids() {
            let rebuilt = async {
                let staged = self.stage_from(peer, useful_peers.contains(&peer)).await;
                self.replica.inner.machines.reload(shard, staged.map_err(io::Error::other)?).await
            };
            match rebuilt.await {
                Ok(()) => {
                    info!(shard, peer, "rebuilt a shard from a peer's snapshot");
                    return Ok(());
                }
                Err(error) => warn!(shard, peer, %error, "cannot rebuild from a peer"),
            }
        }
        if !is_older_intact {
            return Err(no_copy());
        }
        self.rebuild_from_older().await?;
        info!(shard, "rebuilt a shard from its older snapshot");
        Ok(())
    }

    async fn rebuild_from_older(&self) -> io::Result<()> {
        let Self { replica, shard, store, .. } = *self;
        let mut writer = replica.inner.machines.begin(shard).await?;
        let older = store.older().map_err(io::Error::other)?.ok_or_else(no_copy)?;
        let _claim = store.claim_space(store.copy_bytes(), Reserve::Whole)?;
        let manifest = older.manifest().clone();
        let copied = store.blocking(move || writer.replace_all(&older).map(|()| writer)).await;
        let staged = copied.map_err(io::Error::other)?.stage(manifest).await;
        replica.inner.machines.reload(shard, staged.map_err(io::Error::other)?).await
    }

    /// Receives a peer's snapshot and makes it durable, without committing it.
    async fn stage_from(
        &self,
        peer: u64,
        may_have_damage: bool,
    ) -> Result<SnapshotView, LinkError> {
        let Self { replica, shard, store, .. } = *self;
        let own = if may_have_damage { self.extent().await } else { None };
        let mut min_index = own.as_ref().map_or(snapshot_index(store), |(_, extent)| extent.index);
        // A replay cannot pass a damaged entry, so the snapshot must include it.
        if replica.inner.shards.wal.damage().is_set() {
            min_index = min_index.max(replica.inner.machines.applied_index());
        }
        let (header, mut parts) = self.voters.snapshot(peer, min_index, own.is_some()).await?;
        let pb::SnapshotHeader { last, membership_at, membership, bytes, .. } = header;
        let refused = |error: io::Error| LinkError(error.to_string());
        let failed = |error: SnapshotError| {
            // A second fsync can succeed without saving data, so the next peer must not be tried.
            if !error.is_invalid_input() && !error.is_damage() {
                store.stop(&error);
            }
            LinkError(error.to_string())
        };
        let mut writer = replica.inner.machines.begin(shard).await.map_err(refused)?;
        // The log may be purged up to the shard's own snapshot at any time.
        if last.map_or(0, |id| id.index) < snapshot_index(store) {
            return Err(LinkError("its snapshot is older than the local one".to_owned()));
        }
        // Release 0.5.0 sends no size.
        let bytes = if bytes > 0 { bytes } else { store.copy_bytes() };
        let _claim = store.claim_space(bytes, Reserve::Whole).map_err(refused)?;
        let damaged = receive_records(&mut parts, &mut writer, failed).await?;

        let mut manifest = Manifest { last, membership_at, membership };
        let mut kept = BTreeSet::new();
        if !damaged.is_empty() {
            let newest = store.current().map(|view| view.generation());
            let own = own.filter(|(view, _)| Some(view.generation()) == newest);
            let changed = || LinkError("a snapshot was written during the repair".to_owned());
            manifest = own.ok_or_else(changed)?.0.manifest().clone();
            let reader = store.clone();
            let units = store.blocking(move || Ok(units_to_keep::<M>(&reader, &damaged)));
            kept = units.await.map_err(failed)??;
        }
        let is_combined = !kept.is_empty();
        let is_kept = move |key: &[u8]| match (M::RECORDS.kind)(key) {
            RecordKind::Unit(unit) => kept.contains(&unit),
            // A unit may refer to any immutable record of its snapshot.
            RecordKind::Immutable => is_combined,
            RecordKind::Essential | RecordKind::Page { .. } => false,
        };
        let complete =
            store.blocking(move || writer.remove_others_except(is_kept).map(|()| writer));
        complete.await.map_err(failed)?.stage(manifest).await.map_err(failed)
    }
}

/// The local units and immutable records that replace those which a peer could not read. Fails
/// unless the machine can be restored with them.
fn units_to_keep<M: Machine>(
    store: &ShardSnapshots,
    damaged: &[Bytes],
) -> Result<BTreeSet<Vec<u8>>, LinkError> {
    let mut kept = BTreeSet::new();
    for key in damaged {
        let lacking = || LinkError(format!("its record \"{}\" is damaged", key.escape_ascii()));
        let unit = match (M::RECORDS.kind)(key) {
            RecordKind::Unit(unit) => unit,
            RecordKind::Immutable => key.to_vec(),
            RecordKind::Essential | RecordKind::Page { .. } => return Err(lacking()),
        };
        let is_restorable = match store.get(key) {
            Ok(record) => record.is_some(),
            // It is damaged on both replicas, and stays so.
            Err(error) => error.is_damage() && (M::RECORDS.stand_in)(key).is_some(),
        };
        if !is_restorable {
            return Err(lacking());
        }
        kept.insert(unit);
    }
    Ok(kept)
}
