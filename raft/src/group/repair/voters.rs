//! Requests stored data of one shard from the other voters. Every repair fetches through here.

use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::BoxFuture;
use prost::Message as _;
use proto::pb;
use proto::pb::install_snapshot_request::Part;
use tokio::time::timeout;

use crate::error::Stopped;
use crate::machine::Peers;
use crate::snapshot::ShardSnapshots;
use crate::snapshot::space::Reserve;
use crate::transport::links::Links;
use crate::transport::{Inbound, LinkError};

/// How long a peer may take for its response, which includes writing a snapshot, and for each
/// further message.
const PEER_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) type Parts = Inbound<pb::InstallSnapshotRequest>;

pub(super) struct Voters {
    pub(super) links: Weak<Links>,
    pub(super) addresses: BTreeMap<u64, String>,
    pub(super) group: u32,
    pub(super) shard: u32,
    pub(super) store: ShardSnapshots,
}

impl Voters {
    /// The values and parts that verify, from all of the peer's versions of a record.
    pub(super) async fn versions(
        &self,
        peer: u64,
        key: &[u8],
        min_index: u64,
    ) -> Result<Vec<Bytes>, LinkError> {
        let key = Some(Bytes::copy_from_slice(key));
        let request = pb::FetchSnapshotRequest { key, min_index, ..Default::default() };
        fragments(self.fetch(peer, request).await?).await
    }

    /// The parts and the value of a record, from a snapshot that includes `min_index`. The list is
    /// empty if that snapshot has no such record. `None` if the peer cannot supply it.
    pub(super) async fn record(
        &self,
        peer: u64,
        key: &[u8],
        min_index: u64,
    ) -> Result<Option<Vec<pb::SnapshotRecord>>, LinkError> {
        let record = Some(Bytes::copy_from_slice(key));
        let request = pb::FetchSnapshotRequest { record, min_index, ..Default::default() };
        let Some(answer) = self.piece(peer, request).await? else { return Ok(None) };
        let decoded = pb::SnapshotRecords::decode(answer);
        Ok(Some(decoded.map_err(|error| LinkError(error.to_string()))?.records))
    }

    /// Begins the transfer of a snapshot that includes `min_index`.
    pub(super) async fn snapshot(
        &self,
        peer: u64,
        min_index: u64,
        accepts_damage: bool,
    ) -> Result<(pb::SnapshotHeader, Parts), LinkError> {
        let request = pb::FetchSnapshotRequest { min_index, accepts_damage, ..Default::default() };
        let mut parts = self.fetch(peer, request).await?;
        let header = header(&mut parts).await?;
        Ok((header.ok_or_else(|| LinkError("the snapshot stream has no header".into()))?, parts))
    }

    /// Receives one answer into memory, if it would fit on the disk.
    async fn piece(
        &self,
        peer: u64,
        request: pb::FetchSnapshotRequest,
    ) -> Result<Option<Bytes>, LinkError> {
        // Without a key, release 0.5.0 would send its whole snapshot.
        let request = pb::FetchSnapshotRequest { key: Some(Bytes::new()), ..request };
        let mut parts = self.fetch(peer, request).await?;
        let Some(header) = header(&mut parts).await? else { return Ok(None) };
        let claim = self.store.claim_space(header.bytes, Reserve::Partial);
        let _claim = claim.map_err(|error| LinkError(error.to_string()))?;
        let answer = fragments(parts).await?.concat();
        if answer.len() as u64 != header.bytes {
            return Err(LinkError("the answer ended early".into()));
        }
        Ok(Some(answer.into()))
    }

    async fn fetch(
        &self,
        peer: u64,
        request: pb::FetchSnapshotRequest,
    ) -> Result<Parts, LinkError> {
        let links = self.links.upgrade().ok_or_else(|| LinkError(Stopped.to_string()))?;
        let addr = self.addresses.get(&peer);
        let addr = addr.ok_or_else(|| LinkError(format!("node {peer} is not a voter")))?;
        let envelope = Some(links.envelope(peer, self.group));
        let request = pb::FetchSnapshotRequest { envelope, shard: self.shard, ..request };
        let silent = |_| LinkError("the peer does not respond".to_owned());
        let response = timeout(PEER_TIMEOUT, links.transport.fetch_snapshot(addr, request)).await;
        let parts =
            futures::stream::unfold(response.map_err(silent)??, move |mut parts| async move {
                let part = timeout(PEER_TIMEOUT, parts.next()).await;
                Some((part.unwrap_or_else(|elapsed| Some(Err(silent(elapsed))))?, parts))
            });
        Ok(parts.boxed())
    }
}

impl Peers for Voters {
    fn ids(&self) -> Vec<u64> {
        self.addresses.keys().copied().collect()
    }

    fn ask(&self, peer: u64, request: Bytes) -> BoxFuture<'_, Option<Bytes>> {
        let request = pb::FetchSnapshotRequest { piece: Some(request), ..Default::default() };
        Box::pin(async move { self.piece(peer, request).await.ok()? })
    }
}

async fn header(parts: &mut Parts) -> Result<Option<pb::SnapshotHeader>, LinkError> {
    match parts.next().await.transpose()?.and_then(|part| part.part) {
        Some(Part::Header(header)) => Ok(Some(header)),
        _ => Ok(None),
    }
}

async fn fragments(mut parts: Parts) -> Result<Vec<Bytes>, LinkError> {
    let mut fragments = Vec::new();
    while let Some(part) = parts.next().await {
        if let Some(Part::Fragment(fragment)) = part?.part {
            fragments.push(fragment);
        }
    }
    Ok(fragments)
}
