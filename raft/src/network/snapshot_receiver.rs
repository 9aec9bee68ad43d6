//! Stages a snapshot that a peer streams.

use proto::pb;

use crate::group::Replica;
use crate::log::range;
use crate::machine::{GroupSnapshot, Machine};
use crate::snapshot::space::Reserve;
use crate::snapshot::{Manifest, ShardSnapshots, SnapshotError};
use crate::transport::snapshot_records::receive_records;
use crate::transport::{Inbound, LinkError};
use crate::types::Vote;

/// Stages a peer's snapshot, or returns the local one if that is at least as new.
pub(super) async fn stage<M: Machine>(
    replica: &Replica<M>,
    vote: Vote,
    header: pb::SnapshotHeader,
    mut parts: Inbound<pb::InstallSnapshotRequest>,
) -> Result<GroupSnapshot, LinkError> {
    let pb::SnapshotHeader { last, membership_at, membership, range, bytes, .. } = header;
    let shards = replica.group_shards();
    let range = range::or_single(replica.group(), range);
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
    let manifest = Manifest { last, membership_at, membership };
    // Release 0.5.0 sends no size.
    let bytes =
        if bytes > 0 { bytes } else { shards.stores().map(ShardSnapshots::copy_bytes).sum() };
    let mut claim = None;
    let mut views = Vec::new();
    for shard in range.first..range.end.min(shards.ids().end) {
        let mut writer = shards.slot(shard).snapshots.begin().await.map_err(failed)?;
        if let Some(own) = shards.snapshot().filter(is_as_new) {
            return Ok(own);
        }
        // Not before `begin`, which frees the space of an aborted transfer.
        if claim.is_none() {
            let claimed = shards.slot(shard).snapshots.claim_space(bytes, Reserve::Partial);
            claim = Some(claimed.map_err(|error| LinkError(error.to_string()))?);
        }
        for key in receive_records(&mut parts, &mut writer, failed).await? {
            replica.check_lost_record(shard, &key)?;
            writer.put_unreadable(&key).map_err(failed)?;
        }
        writer.remove_others().map_err(failed)?;
        views.push(writer.stage(manifest.clone()).await.map_err(failed)?);
    }
    Ok(GroupSnapshot { range, views })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures::StreamExt as _;
    use prost::Message as _;
    use proto::limits::MAX_PEER_MESSAGE_BYTES;
    use tokio_stream::wrappers::ReceiverStream;

    use super::*;
    use crate::snapshot::SnapshotStore;
    use crate::transport::snapshot_sender::{OnDamage, send_snapshot};

    #[tokio::test]
    async fn a_record_that_exceeds_a_message_is_sent_in_fragments() {
        let dir = tempfile::tempdir().unwrap();
        let (store, _) = SnapshotStore::open(dir.path()).unwrap();
        let [from, to] = [0, 1].map(|shard| store.shard(shard, |_| true).unwrap());
        let large = b"0123456".repeat(MAX_PEER_MESSAGE_BYTES / 7 + 1);
        let records = [(b"a", &b"before"[..]), (b"b", &large), (b"c", b"after")];
        let mut writer = from.begin().await.unwrap();
        records.iter().for_each(|(key, value)| writer.put(*key, value).unwrap());
        let views = vec![writer.commit(Manifest::default()).await.unwrap()];

        let snapshot = GroupSnapshot { range: range::of(0..1), views };
        let (sent, _pins) = send_snapshot(
            pb::Envelope::default(),
            Vote::new(1, 1),
            snapshot,
            Arc::default(),
            OnDamage::Fail,
        );
        let parts = ReceiverStream::new(sent).skip(1);
        let parts = parts.inspect(|part| assert!(part.encoded_len() < MAX_PEER_MESSAGE_BYTES));
        let mut parts = parts.map(Ok).boxed();
        let mut writer = to.begin().await.unwrap();
        receive_records(&mut parts, &mut writer, |e| LinkError(e.to_string())).await.unwrap();
        writer.commit(Manifest::default()).await.unwrap();
        for (key, value) in records {
            assert!(to.get(key).unwrap().unwrap().0 == value);
        }
    }
}
