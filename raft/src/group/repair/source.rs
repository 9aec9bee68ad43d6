//! Serves stored data to a peer that repairs its own.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use prost::Message as _;
use proto::limits::{MAX_WHOLE_RECORD_BYTES, RECORD_FRAGMENT_BYTES};
use proto::pb;
use proto::pb::install_snapshot_request::Part;
use tokio_stream::wrappers::ReceiverStream;

use super::snapshots::snapshot_index;
use crate::error::Stopped;
use crate::group::Replica;
use crate::machine::{GroupSnapshot, Machine};
use crate::snapshot::{Item, ShardSnapshots};
use crate::transport::LinkError;
use crate::transport::snapshot_sender::{OnDamage, send_snapshot, to_wire};
use crate::types::Vote;

/// How long a request waits for a new snapshot.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(30);

type Parts = BoxStream<'static, pb::InstallSnapshotRequest>;

impl<M: Machine> Replica<M> {
    pub(crate) async fn serve_fetch(
        &self,
        request: pb::FetchSnapshotRequest,
    ) -> Result<Parts, LinkError> {
        let pb::FetchSnapshotRequest {
            shard, min_index, key, record, piece, accepts_damage, ..
        } = request;
        let refused = |why: &str| LinkError(format!("the replica of shard {shard} {why}"));
        if !self.shards().contains(&shard) {
            return Err(refused("is in another group"));
        }
        if let Some(request) = piece {
            return Ok(answer(self.inner.machines.serve_piece(shard, request).await));
        }
        let store = &self.inner.shards.slot(shard).snapshots;
        // A new generation drops the older one, which a damaged replica may need itself. It is
        // worth that for a single record, or once the replica has tried its older generation.
        let may_write =
            key.is_some() || !store.is_damaged() || (accepts_damage && store.is_beyond_repair());
        if snapshot_index(store) < min_index && may_write && !store.needs_reload() {
            // The log is kept, because an archiver may need it. After a failure, the records that
            // are there may still help.
            let _ = self.write_snapshot_keeping(SNAPSHOT_TIMEOUT, || Some(0)).await;
        }
        let is_recent = snapshot_index(store) >= min_index;
        if let Some(key) = record {
            return Ok(answer(if is_recent { newest_version(store, key).await } else { None }));
        }
        if let Some(key) = key {
            return versions(store, key.to_vec()).await;
        }
        if store.is_damaged() && !accepts_damage {
            return Err(refused("is damaged too"));
        }
        // The receiver would replace what may be the last copy of those pieces.
        if store.lacks_pieces() && !accepts_damage {
            return Err(refused("lacks pieces that it has yet to fetch"));
        }
        if !is_recent {
            return Err(refused("has no recent snapshot"));
        }
        let view = store.current().ok_or_else(|| refused("has no snapshot"))?;
        let links = self.inner.links.upgrade().ok_or_else(|| LinkError(Stopped.to_string()))?;
        let snapshot = GroupSnapshot { range: pb::GroupRange::default(), views: vec![view] };
        let throttle = Arc::clone(&links.snapshot_throttle);
        let on_damage = if accepts_damage { OnDamage::Mark } else { OnDamage::Fail };
        // The receiver reads only the manifest and the size. The sending task has its own pins.
        let (parts, _) =
            send_snapshot(pb::Envelope::default(), Vote::new(0, 0), snapshot, throttle, on_damage);
        Ok(ReceiverStream::new(parts).boxed())
    }
}

/// The encoded parts and value of a record, unless it cannot be read.
async fn newest_version(store: &ShardSnapshots, key: Bytes) -> Option<Bytes> {
    if key.len() > crate::snapshot::MAX_KEY_BYTES {
        return None;
    }
    let reader = store.clone();
    let encoded = store.blocking(move || {
        let mut items = Vec::new();
        if let Some((value, parts)) = reader.get(&key)? {
            items.extend(parts.into_iter().map(|(number, part)| Item::Part(number, part)));
            items.push(Item::Record(key.to_vec(), value));
        }
        let records = items.into_iter().map(to_wire).collect();
        Ok(pb::SnapshotRecords { records, complete: true }.encode_to_vec())
    });
    encoded.await.ok().map(Bytes::from)
}

/// A header with the size, and the fragments. No message at all stands for no answer.
fn answer(answer: Option<Bytes>) -> Parts {
    let mut parts = Vec::new();
    if let Some(mut rest) = answer {
        let header = pb::SnapshotHeader { bytes: rest.len() as u64, ..Default::default() };
        parts.push(Part::Header(header));
        while !rest.is_empty() {
            parts.push(Part::Fragment(rest.split_to(rest.len().min(RECORD_FRAGMENT_BYTES))));
        }
    }
    stream(parts)
}

/// One message for each value and part of a record that fits in one.
async fn versions(store: &ShardSnapshots, key: Vec<u8>) -> Result<Parts, LinkError> {
    let reader = store.clone();
    let pieces = store.blocking(move || reader.pieces_of(&key)).await;
    let mut pieces = pieces.map_err(|error| LinkError(error.to_string()))?;
    pieces.retain(|piece| piece.len() <= MAX_WHOLE_RECORD_BYTES);
    Ok(stream(pieces.into_iter().map(Part::Fragment).collect()))
}

fn stream(parts: Vec<Part>) -> Parts {
    futures::stream::iter(parts).map(|part| pb::InstallSnapshotRequest { part: Some(part) }).boxed()
}
