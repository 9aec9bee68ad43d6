//! Stages a snapshot that a peer streams.

use futures::StreamExt as _;
use proto::pb;

use super::{Inbound, LinkError};
use crate::group::Replica;
use crate::log::range;
use crate::machine::{GroupSnapshot, Machine};
use crate::snapshot::{Manifest, SnapshotError, SnapshotWriter};
use crate::types::Vote;

/// Stages a peer's snapshot, or returns the local one if that is at least as new.
pub(super) async fn stage<M: Machine>(
    replica: &Replica<M>,
    vote: Vote,
    header: pb::SnapshotHeader,
    mut parts: Inbound<pb::InstallSnapshotRequest>,
) -> Result<GroupSnapshot, LinkError> {
    let pb::SnapshotHeader { last, membership_at, membership, range, .. } = header;
    let (shards, range) = (replica.group_shards(), range::or_single(replica.group(), range));
    let is_known = |shard| range::last_index_for(&range, shard).is_some();
    if range.first != replica.group() || range.end <= range.first || !shards.ids().all(is_known) {
        return Err(LinkError("the snapshot is for other shards than the replica has".into()));
    }
    replica.apply_logged_splits(vote, &range).await;
    let failed = |error: SnapshotError| {
        // Stop the store: the peer would retry, and a second fsync can succeed without saving data.
        if !error.is_invalid_input() {
            replica.snapshots().stop(&error);
        }
        LinkError(error.to_string())
    };
    let is_as_new =
        |own: &GroupSnapshot| own.manifest().last.map(|id| id.index) >= last.map(|id| id.index);
    let (manifest, mut views) = (Manifest { last, membership_at, membership }, Vec::new());
    for shard in range.first..range.end.min(shards.ids().end) {
        let mut writer = shards.slot(shard).snapshots.begin().await.map_err(failed)?;
        if let Some(own) = shards.snapshot().filter(is_as_new) {
            return Ok(own);
        }
        receive_records(&mut parts, &mut writer, failed).await?;
        writer.remove_others().map_err(failed)?;
        views.push(writer.stage(manifest.clone()).await.map_err(failed)?);
    }
    Ok(GroupSnapshot { range, views })
}

/// Receives the records of one shard.
async fn receive_records(
    parts: &mut Inbound<pb::InstallSnapshotRequest>,
    writer: &mut SnapshotWriter,
    failed: impl Fn(SnapshotError) -> LinkError,
) -> Result<(), LinkError> {
    while let Some(part) = parts.next().await.transpose()? {
        let Some(pb::install_snapshot_request::Part::Records(records)) = part.part else {
            return Err(LinkError("expected snapshot records".into()));
        };
        for record in &records.records {
            let put = match record.part {
                Some(number) => writer.put_parts(&[(number, &record.value)]),
                None => writer.put(&record.key, &record.value),
            };
            put.map_err(&failed)?;
        }
        if records.complete {
            return Ok(());
        }
    }
    Err(LinkError("the snapshot stream ended early".into()))
}
