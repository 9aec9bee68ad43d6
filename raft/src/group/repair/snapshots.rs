//! Repairs the snapshots of one shard. The cheapest way that works is used:
//!
//! 1. A peer has the same bytes, and they are written over the damaged ones.
//! 2. The shard is reloaded from a peer's whole snapshot. Each voter is tried in turn.
//! 3. The shard is reloaded from its own older generation.
//!
//! Damage that only the older generation has ends with that generation. A halted shard whose
//! snapshot is intact replays its own log, and asks its peers if that fails.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use proto::pb;
use proto::pb::install_snapshot_request::Part;
use sled::IVec;
use tokio::time::{Instant, timeout};
use tracing::{info, warn};

use crate::error::Stopped;
use crate::group::Replica;
use crate::machine::Machine;
use crate::snapshot::scan::Findings;
use crate::snapshot::{Manifest, ShardSnapshots, SnapshotError, SnapshotView};
use crate::transport::snapshot_records::receive_records;
use crate::transport::{Inbound, LinkError};

/// How long a peer may take for its response, which includes writing a snapshot, and for each
/// further message.
const PEER_TIMEOUT: Duration = Duration::from_secs(60);

/// A voter and its address.
type Peer<'a> = (&'a u64, &'a String);

impl<M: Machine> Replica<M> {
    /// One attempt. Adds the duration of its scans to `scan_time`.
    pub(super) async fn repair_snapshots(
        &self,
        shard: u32,
        scan_time: &mut Duration,
    ) -> io::Result<()> {
        let store = &self.inner.shards.slot(shard).snapshots;
        let mut found = verify(store, scan_time).await?;
        if found.in_newest && self.patch(shard, &found.versions).await {
            found = verify(store, scan_time).await?;
        }
        if found.in_newest {
            self.rebuild(shard, !found.in_older).await?;
            // Only now is the damaged generation dropped.
            self.inner.machines.snapshot_shard(shard).await?;
        } else if found.in_older || store.is_halted() {
            let unchanged = store.stage_unchanged().await.map_err(io::Error::other)?;
            let unchanged = unchanged.ok_or_else(|| io::Error::other(Stopped))?;
            if !store.is_halted() {
                unchanged.commit().await.map_err(io::Error::other)?;
            } else if let Err(error) = self.inner.machines.reload(shard, unchanged).await {
                warn!(shard, %error, "cannot reload a halted shard from its own snapshot and log");
                self.rebuild(shard, false).await?;
            }
        } else {
            return Ok(());
        }
        // A commit does not sync the removal of the generation that it drops.
        let synced = store.clone();
        store.blocking(move || synced.sync()).await.map_err(io::Error::other)?;
        verify(store, scan_time).await.map(drop)
    }

    /// Whether the snapshots of all shards verify on disk. Adds the duration to `scan_time`.
    pub(super) async fn are_snapshots_intact(&self, scan_time: &mut Duration) -> bool {
        for shard in self.inner.shards.ids() {
            let store = &self.inner.shards.slot(shard).snapshots;
            if store.is_damaged() || store.is_behind() {
                return false;
            }
            match verify(store, scan_time).await {
                Ok(found) if found.in_newest || found.in_older => return false,
                Ok(_) => {}
                Err(error) => {
                    warn!(shard, %error, "cannot verify a snapshot, so the damaged log is kept");
                    return false;
                }
            }
        }
        true
    }

    /// Repairs damaged versions in place, and returns whether any of them was.
    async fn patch(&self, shard: u32, versions: &[IVec]) -> bool {
        let store = &self.inner.shards.slot(shard).snapshots;
        let mut remaining = versions.to_vec();
        for peer in &self.other_voters() {
            for version in remaining.clone() {
                let Some(key) = ShardSnapshots::key_of(&version) else { continue };
                // The rebuild reports why a peer is of no use.
                let Ok(pieces) = self.fetch_pieces(peer, shard, key).await else { break };
                if store.patch(version.clone(), pieces).await.unwrap_or(false) {
                    info!(shard, peer = peer.0, "repaired a snapshot record with a peer's copy");
                    remaining.retain(|other| *other != version);
                }
            }
        }
        remaining.len() < versions.len()
    }

    async fn fetch_pieces(
        &self,
        peer: Peer<'_>,
        shard: u32,
        key: &[u8],
    ) -> Result<Vec<Bytes>, LinkError> {
        let mut parts = self.fetch(peer, shard, Some(key)).await?;
        let mut pieces = Vec::new();
        while let Some(part) = parts.next().await {
            if let Some(Part::Fragment(piece)) = part?.part {
                pieces.push(piece);
            }
        }
        Ok(pieces)
    }

    /// Reloads the shard from the first source that works.
    async fn rebuild(&self, shard: u32, is_older_intact: bool) -> io::Result<()> {
        for peer in &self.other_voters() {
            let rebuilt = async {
                let staged = self.stage_from(peer, shard).await.map_err(io::Error::other)?;
                self.inner.machines.reload(shard, staged).await
            };
            match rebuilt.await {
                Ok(()) => {
                    info!(shard, peer = peer.0, "rebuilt a shard from a peer's snapshot");
                    return Ok(());
                }
                Err(error) => warn!(shard, peer = peer.0, %error, "cannot rebuild from a peer"),
            }
        }
        let no_copy = || io::Error::other("no intact copy is available");
        if !is_older_intact {
            return Err(no_copy());
        }
        let store = &self.inner.shards.slot(shard).snapshots;
        let mut writer = self.inner.machines.begin(shard).await?;
        let older = store.older().map_err(io::Error::other)?.ok_or_else(no_copy)?;
        let manifest = older.manifest().clone();
        let copied = store.blocking(move || writer.replace_all(&older).map(|()| writer)).await;
        let staged = copied.map_err(io::Error::other)?.stage(manifest).await;
        self.inner.machines.reload(shard, staged.map_err(io::Error::other)?).await?;
        info!(shard, "rebuilt a shard from its older snapshot");
        Ok(())
    }

    /// Receives a peer's snapshot and makes it durable, without committing it.
    async fn stage_from(&self, peer: Peer<'_>, shard: u32) -> Result<SnapshotView, LinkError> {
        let mut parts = self.fetch(peer, shard, None).await?;
        let first = parts.next().await.transpose()?.and_then(|part| part.part);
        let Some(Part::Header(pb::SnapshotHeader { last, membership_at, membership, .. })) = first
        else {
            return Err(LinkError("the snapshot stream has no header".to_owned()));
        };
        let store = &self.inner.shards.slot(shard).snapshots;
        let failed = |error: SnapshotError| {
            // A second fsync can succeed without saving data, so the next peer must not be tried.
            if !error.is_invalid_input() && !error.is_damage() {
                store.stop(&error);
            }
            LinkError(error.to_string())
        };
        let begun = self.inner.machines.begin(shard).await;
        let mut writer = begun.map_err(|error| LinkError(error.to_string()))?;
        // The log may be purged up to the shard's own snapshot at any time.
        if last.map_or(0, |id| id.index) < snapshot_index(store) {
            return Err(LinkError("its snapshot is older than the local one".to_owned()));
        }
        receive_records(&mut parts, &mut writer, failed).await?;
        let complete = store.blocking(move || writer.remove_others().map(|()| writer));
        let writer = complete.await.map_err(failed)?;
        writer.stage(Manifest { last, membership_at, membership }).await.map_err(failed)
    }

    /// Asks a peer for one record or, without a `key`, for its snapshot.
    async fn fetch(
        &self,
        (&peer, addr): Peer<'_>,
        shard: u32,
        key: Option<&[u8]>,
    ) -> Result<Inbound<pb::InstallSnapshotRequest>, LinkError> {
        let links = self.inner.links.upgrade().ok_or_else(|| LinkError(Stopped.to_string()))?;
        // A replay cannot pass a damaged entry, so the snapshot must include it.
        let min_index = if key.is_none() && self.inner.shards.wal.damage().is_set() {
            self.inner.machines.applied_index()
        } else {
            snapshot_index(&self.inner.shards.slot(shard).snapshots)
        };
        let request = pb::FetchSnapshotRequest {
            envelope: Some(links.envelope(peer, self.group())),
            shard,
            min_index,
            key: key.map(|key| key.to_vec().into()),
        };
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

pub(super) fn snapshot_index(store: &ShardSnapshots) -> u64 {
    store.current().and_then(|view| view.manifest().last).map_or(0, |last| last.index)
}

/// Scans both generations, and clears the shard's damage if they are intact.
async fn verify(store: &ShardSnapshots, scan_time: &mut Duration) -> io::Result<Findings> {
    let reports = store.damage().reports();
    let mut scan = store.scan().await.map_err(io::Error::other)?;
    let started_at = Instant::now();
    let scanned = store.blocking(move || {
        while scan.step()?.is_some() {}
        Ok(scan.findings)
    });
    let findings = scanned.await.map_err(io::Error::other)?;
    *scan_time += started_at.elapsed();
    // The scan has reported whatever it has found.
    store.damage().clear(reports);
    Ok(findings)
}
