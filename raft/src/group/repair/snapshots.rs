//! One attempt to repair the snapshots of a shard. Each step takes on what those before it left:
//!
//! 1. A peer has the same bytes, and they are written over the damaged ones.
//! 2. A peer has the record in the same state; see [`super::records`].
//! 3. The machine replaces the record, from memory or with pieces from its peers.
//! 4. The shard is reloaded from a peer's snapshot or its own older one; see [`super::rebuild`].
//! 5. The machine leaves out what it can do without.
//!
//! Damage that only the older generation has ends with that generation. A shard that lacks entries
//! and whose snapshot is intact replays its own log, and asks its peers if that fails.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use tokio::time::Instant;
use tracing::{info, warn};

use super::voters::Voters;
use crate::error::Stopped;
use crate::group::Replica;
use crate::machine::{Machine, Peers as _, Repair};
use crate::snapshot::scan::Findings;
use crate::snapshot::{ShardSnapshots, SnapshotView};

/// The records of a shard that have been damaged since its machine was last reloaded.
pub(super) type KnownDamage = BTreeSet<Vec<u8>>;

pub(super) struct Attempt<'a, M: Machine> {
    pub(super) replica: &'a Replica<M>,
    pub(super) shard: u32,
    pub(super) store: &'a ShardSnapshots,
    pub(super) voters: Voters,
    /// The result of the last scan.
    pub(super) found: Findings,
    /// The duration of all scans.
    pub(super) scan_time: Duration,
}

impl<'a, M: Machine> Attempt<'a, M> {
    pub(super) fn new(replica: &'a Replica<M>, shard: u32) -> Self {
        let store = &replica.inner.shards.slot(shard).snapshots;
        let voters = Voters {
            links: replica.inner.links.clone(),
            addresses: replica.other_voters(),
            group: replica.group(),
            shard,
            store: store.clone(),
        };
        let found = Findings::default();
        Self { replica, shard, store, voters, found, scan_time: Duration::ZERO }
    }

    pub(super) async fn run(&mut self, known: &mut KnownDamage) -> io::Result<()> {
        self.verify().await?;
        known.extend(self.found.keys.iter().cloned());
        if self.found.in_newest && self.patch().await {
            self.verify().await?;
        }
        if self.found.in_newest {
            self.replace_records(known).await?;
        }
        if self.store.needs_reload() {
            if let Err(error) = self.reload_own().await {
                let shard = self.shard;
                warn!(shard, %error, "cannot reload a halted shard from its own snapshot and log");
                self.rebuild(&BTreeSet::from_iter(self.voters.ids()), false).await?;
            }
        } else if self.found.in_older {
            self.stage_unchanged().await?.commit().await.map_err(io::Error::other)?;
        } else {
            return Ok(());
        }
        self.sync_and_verify().await
    }

    /// Steps 2 to 5. Fails unless the newest generation is intact afterwards.
    async fn replace_records(&mut self, known: &mut KnownDamage) -> io::Result<()> {
        let useful_peers = self.take_records().await?;
        if self.found.in_newest && self.can_catch_up(known) {
            *known = self.found.keys.iter().cloned().collect();
            if let Err(error) = self.reload_own().await {
                let shard = self.shard;
                warn!(shard, %error, "cannot reload a halted shard from its own snapshot and log");
            }
        }
        // Step 3 writes a snapshot, which drops the older generation.
        let depends_on_older = self.voters.addresses.is_empty() && !self.found.in_older;
        if self.found.in_newest && !depends_on_older {
            self.ask_machine(false).await?;
        }
        if !self.found.in_newest {
            return Ok(());
        }
        let error = match self.rebuild(&useful_peers, !self.found.in_older).await {
            Ok(()) => {
                known.clear();
                // Only now is the damaged generation dropped.
                self.write_snapshot().await?;
                no_copy()
            }
            // The older generation is an intact copy, so nothing may be given up.
            Err(error) if error.kind() == io::ErrorKind::StorageFull => return Err(error),
            Err(error) => {
                self.ask_machine(true).await?;
                error
            }
        };
        if self.found.in_newest { Err(error) } else { Ok(()) }
    }

    /// Whether a reload lets the machine apply what it has skipped, although some damage remains.
    fn can_catch_up(&self, known: &KnownDamage) -> bool {
        let Findings { keys, has_unlisted, .. } = &self.found;
        let has_repaired_some = known.len() > keys.len();
        let can_do_without = |key: &Vec<u8>| (M::RECORDS.stand_in)(key).is_some();
        let can_restore = !has_unlisted && keys.iter().all(can_do_without);
        self.store.needs_reload() && has_repaired_some && can_restore
    }

    /// Lets the machine replace damaged records or fetch the pieces that it lacks, and stores them.
    pub(super) async fn ask_machine(&mut self, is_last_resort: bool) -> io::Result<()> {
        // Such a machine writes no snapshot.
        if self.store.needs_reload() {
            return Ok(());
        }
        let repair = Repair { damaged: &self.found.keys, peers: &self.voters, is_last_resort };
        if self.replica.inner.machines.repair(self.shard, repair).await {
            self.write_snapshot().await?;
        }
        Ok(())
    }

    /// Repairs damaged versions in place, and returns whether any of them was.
    async fn patch(&self) -> bool {
        let min_index = snapshot_index(self.store);
        let mut remaining = self.found.versions.clone();
        for peer in self.voters.ids() {
            for version in remaining.clone() {
                let Some(key) = ShardSnapshots::key_of(&version) else { continue };
                // The rebuild reports why a peer is of no use.
                let Ok(pieces) = self.voters.versions(peer, key, min_index).await else { break };
                if self.store.patch(version.clone(), pieces).await.unwrap_or(false) {
                    let shard = self.shard;
                    info!(shard, peer, "repaired a snapshot record with a peer's copy");
                    remaining.retain(|other| *other != version);
                }
            }
        }
        remaining.len() < self.found.versions.len()
    }

    async fn reload_own(&self) -> io::Result<()> {
        let unchanged = self.stage_unchanged().await?;
        self.replica.inner.machines.reload(self.shard, unchanged).await
    }

    async fn stage_unchanged(&self) -> io::Result<SnapshotView> {
        let unchanged = self.store.stage_unchanged().await.map_err(io::Error::other)?;
        unchanged.ok_or_else(|| io::Error::other(Stopped))
    }

    async fn write_snapshot(&mut self) -> io::Result<()> {
        self.replica.inner.machines.snapshot_shard(self.shard).await?;
        self.sync_and_verify().await
    }

    /// A commit does not sync the removal of the generation that it drops.
    pub(super) async fn sync_and_verify(&mut self) -> io::Result<()> {
        let synced = self.store.clone();
        self.store.blocking(move || synced.sync()).await.map_err(io::Error::other)?;
        self.verify().await
    }

    async fn verify(&mut self) -> io::Result<()> {
        self.found = verify(self.store, &mut self.scan_time).await?;
        Ok(())
    }
}

impl<M: Machine> Replica<M> {
    /// Whether the snapshots of all shards verify on disk. Adds the duration to `scan_time`.
    pub(super) async fn are_snapshots_intact(&self, scan_time: &mut Duration) -> bool {
        for shard in self.inner.shards.ids() {
            let store = &self.inner.shards.slot(shard).snapshots;
            if store.is_damaged() || store.is_behind() || store.needs_reload() {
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
}

pub(super) fn no_copy() -> io::Error {
    io::Error::other("no intact copy is available")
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
