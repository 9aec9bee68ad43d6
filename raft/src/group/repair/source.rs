//! Serves stored data to a peer that repairs its own.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use proto::limits::MAX_WHOLE_RECORD_BYTES;
use proto::pb;
use proto::pb::install_snapshot_request::Part;
use tokio_stream::wrappers::ReceiverStream;

use super::snapshots::snapshot_index;
use crate::error::Stopped;
use crate::group::Replica;
use crate::machine::{GroupSnapshot, Machine};
use crate::snapshot::ShardSnapshots;
use crate::transport::LinkError;
use crate::transport::snapshot_sender::send_snapshot;
use crate::types::Vote;

/// How long a request waits for a new snapshot.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(30);

type Parts = BoxStream<'static, pb::InstallSnapshotRequest>;

impl<M: Machine> Replica<M> {
    pub(crate) async fn serve_fetch(
        &self,
        request: pb::FetchSnapshotRequest,
    ) -> Result<Parts, LinkError> {
        let pb::FetchSnapshotRequest { shard, min_index, key, .. } = request;
        let refused = |why: &str| LinkError(format!("the replica of shard {shard} {why}"));
        if !self.shards().contains(&shard) {
            return Err(refused("is in another group"));
        }
        let store = &self.inner.shards.slot(shard).snapshots;
        // A new generation drops the older one, which a damaged replica may need itself.
        let will_refuse = key.is_none() && store.is_damaged();
        if snapshot_index(store) < min_index && !will_refuse {
            // The log is kept, because an archiver may need it. After a failure, the records that
            // are there may still help.
            let _ = self.write_snapshot_keeping(SNAPSHOT_TIMEOUT, || Some(0)).await;
        }
        if let Some(key) = key {
            return pieces(store, key.to_vec()).await;
        }
        if store.is_damaged() {
            return Err(refused("is damaged too"));
        }
        if snapshot_index(store) < min_index {
            return Err(refused("has no recent snapshot"));
        }
        let view = store.current().ok_or_else(|| refused("has no snapshot"))?;
        let links = self.inner.links.upgrade().ok_or_else(|| LinkError(Stopped.to_string()))?;
        let snapshot = GroupSnapshot { range: pb::GroupRange::default(), views: vec![view] };
        let throttle = Arc::clone(&links.snapshot_throttle);
        // The receiver reads only the manifest in the header. The sending task has its own pins.
        let (parts, _) =
            send_snapshot(pb::Envelope::default(), Vote::new(0, 0), snapshot, throttle);
        Ok(ReceiverStream::new(parts).boxed())
    }
}

/// One message for each value and part of a record that fits in one.
async fn pieces(store: &ShardSnapshots, key: Vec<u8>) -> Result<Parts, LinkError> {
    let reader = store.clone();
    let pieces = store.blocking(move || reader.pieces_of(&key)).await;
    let mut pieces = pieces.map_err(|error| LinkError(error.to_string()))?;
    pieces.retain(|piece| piece.len() <= MAX_WHOLE_RECORD_BYTES);
    let message = |piece| pb::InstallSnapshotRequest { part: Some(Part::Fragment(piece)) };
    Ok(futures::stream::iter(pieces).map(message).boxed())
}
