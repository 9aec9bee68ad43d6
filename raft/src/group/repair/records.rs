//! Replaces single records with those of the peers, each from whichever peer has it.
//!
//! The queues of a snapshot, such as the feed, are exact at its extent. A replay adds to them only
//! what a unit has not seen yet. So a unit from a peer must be in the state that it had at that
//! extent: the peer's snapshot includes the extent, and the unit has not changed since.

use std::collections::BTreeSet;
use std::io;

use proto::pb;
use tracing::info;

use super::snapshots::Attempt;
use crate::machine::{Machine, Peers as _};
use crate::snapshot::SnapshotView;
use crate::snapshot::kinds::{Extent, RecordKind};
use crate::snapshot::space::Reserve;
use crate::transport::snapshot_records::write_record;

/// Bytes that are gathered in memory before they are written.
const BATCH_BYTES: usize = 32 << 20;

/// What the peers have supplied.
#[derive(Default)]
struct Batch {
    /// Each record follows its parts.
    items: Vec<pb::SnapshotRecord>,
    bytes: usize,
    /// The peers that have a later state of a damaged unit.
    ahead: BTreeSet<u64>,
}

impl<M: Machine> Attempt<'_, M> {
    /// Returns the peers whose snapshot would repair something, even if it has other damage.
    pub(super) async fn take_records(&mut self) -> io::Result<BTreeSet<u64>> {
        loop {
            let Some((view, extent)) = self.extent().await else { return Ok(BTreeSet::new()) };
            let batch = self.gather(extent).await;
            let is_full = batch.bytes >= BATCH_BYTES;
            let damaged = self.found.keys.clone();
            if !batch.items.is_empty() {
                self.store_batch(&view, batch.items, batch.bytes).await?;
            }
            if !is_full || self.found.keys == damaged {
                let needs_whole_snapshot =
                    self.found.keys.iter().any(|key| is_inseparable::<M>(key));
                let all = BTreeSet::from_iter(self.voters.ids());
                return Ok(if needs_whole_snapshot { all } else { batch.ahead });
            }
        }
    }

    /// The newest generation, unless its essential records cannot be read.
    pub(super) async fn extent(&self) -> Option<(SnapshotView, Extent)> {
        let view = self.store.current()?;
        self.store.blocking(move || view.extent(M::RECORDS).map(|it| (view, it))).await.ok()
    }

    async fn gather(&self, extent: Extent) -> Batch {
        let mut batch = Batch::default();
        let mut peers = self.voters.ids();
        for key in self.found.keys.iter().filter(|key| stands_alone::<M>(key)) {
            for peer in peers.clone() {
                let items = match self.voters.record(peer, key, extent.index).await {
                    Ok(Some(items)) => items,
                    Ok(None) => continue,
                    // The rebuild reports why a peer is of no use.
                    Err(_) => {
                        peers.retain(|&other| other != peer);
                        continue;
                    }
                };
                if !items.last().is_some_and(|record| is_usable::<M>(key, record, extent)) {
                    batch.ahead.insert(peer);
                    continue;
                }
                batch.bytes += items.iter().map(|item| item.value.len()).sum::<usize>();
                batch.items.extend(items);
                break;
            }
            if batch.bytes >= BATCH_BYTES {
                break;
            }
        }
        batch
    }

    /// Commits a generation that is `base` with the new records. The machine's state is the same.
    async fn store_batch(
        &mut self,
        base: &SnapshotView,
        items: Vec<pb::SnapshotRecord>,
        bytes: usize,
    ) -> io::Result<()> {
        let mut writer = self.replica.inner.machines.begin(self.shard).await?;
        if self.store.current().map(|view| view.generation()) != Some(base.generation()) {
            return Err(io::Error::other("a snapshot was written during the repair"));
        }
        let _claim = self.store.claim_space(bytes as u64, Reserve::Partial)?;
        let records = items.iter().filter(|item| item.part.is_none()).count();
        let written = self.store.blocking(move || {
            items.iter().try_for_each(|item| write_record(&mut writer, item)).map(|()| writer)
        });
        let writer = written.await.map_err(io::Error::other)?;
        writer.commit(base.manifest().clone()).await.map_err(io::Error::other)?;
        info!(shard = self.shard, records, "replaced damaged records with those of the peers");
        self.sync_and_verify().await
    }
}

/// Whether the record means the same in any snapshot.
fn stands_alone<M: Machine>(key: &[u8]) -> bool {
    match (M::RECORDS.kind)(key) {
        RecordKind::Unit(unit) => unit == key,
        RecordKind::Immutable => true,
        RecordKind::Essential | RecordKind::Page { .. } => false,
    }
}

/// Whether nothing but another snapshot can replace the record.
fn is_inseparable<M: Machine>(key: &[u8]) -> bool {
    let is_page = matches!((M::RECORDS.kind)(key), RecordKind::Page { .. });
    is_page && (M::RECORDS.stand_in)(key).is_none()
}

fn is_usable<M: Machine>(key: &[u8], record: &pb::SnapshotRecord, extent: Extent) -> bool {
    if record.key != key {
        return false;
    }
    if matches!((M::RECORDS.kind)(key), RecordKind::Immutable) {
        return true;
    }
    (M::RECORDS.position)(key, &record.value).is_some_and(|position| position <= extent.position)
}
