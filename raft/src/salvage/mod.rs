//! Finds the newest state that can be verified in stopped data directories, and writes it to a new
//! one.
//!
//! It reads the current, quarantined and retained parts of each directory, and changes none. The
//! state of a group is one snapshot per shard and one sequence of entries that passes them all.
//! Each record and each entry may come from a different node.

mod entries;
mod inventory;
mod merge;
mod sources;
mod state;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use proto::pb::GroupRange;
use sources::Sources;
pub use sources::{Part, PartKind};
use state::State;

use crate::disk::RealDisk;
use crate::error::OpenError;
use crate::snapshot::SnapshotStore;
pub use crate::snapshot::kinds::{RecordKind, Records, Rewrite};
use crate::wal::{MAX_BATCH_BYTES, Options, Wal};

/// A queue that has lost its pages up to a damaged one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TruncatedQueue {
    /// Its shard.
    pub shard: u32,
    /// What it holds.
    pub name: &'static str,
}

/// What can be salvaged of one group.
pub struct Group {
    /// Its shards.
    pub shards: Range<u32>,
    /// The index up to which its state can be verified.
    pub last_index: Option<u64>,
    /// The highest index of any verified entry or snapshot. A gap may make it unusable.
    pub highest_index: Option<u64>,
    /// The keys of the damaged records that the state lacks.
    pub dropped: Vec<String>,
    /// The queues that lack their start.
    pub truncated: Vec<TruncatedQueue>,
    range: GroupRange,
    state: Option<State>,
}

/// The content of some directories that each hold a `wal` and `snapshots`.
pub struct Survey {
    /// Every log and snapshot store that was found.
    pub parts: Vec<Part>,
    /// Every group, in the order of its shards.
    pub groups: Vec<Group>,
    sources: Sources,
    records: Records,
}

impl Survey {
    /// Reads the directories. `scratch` gets a copy of each snapshot store, and must
    /// outlive the survey.
    ///
    /// # Errors
    /// When a node is running, or a directory cannot be listed or copied.
    pub fn take(
        dirs: &[PathBuf],
        shards: u32,
        scratch: &Path,
        records: Records,
    ) -> Result<Self, OpenError> {
        let (sources, parts) = Sources::read(dirs, shards, scratch, records)?;
        let mut groups = Vec::new();
        let mut first = 0;
        while first < shards {
            let mut range = sources.range(first);
            range.end = range.end.clamp(first + 1, shards);
            let state = State::best(&sources, &range);
            groups.push(Group {
                shards: first..range.end,
                last_index: state.as_ref().map(|state| state.last.index),
                highest_index: sources.highest_index(&range),
                dropped: state.iter().flat_map(State::dropped).collect(),
                truncated: state.iter().flat_map(State::truncated).collect(),
                range: range.clone(),
                state,
            });
            first = range.end;
        }
        Ok(Self { parts, groups, sources, records })
    }

    /// Writes `wal` and `snapshots` into `dir`. The replicas may not vote.
    ///
    /// # Errors
    /// When a store fails.
    pub fn write(&self, dir: &Path) -> Result<(), OpenError> {
        let mut options = Options::default();
        options.segment_bytes = self.sources.segment_bytes.unwrap_or(options.segment_bytes);
        let batch_bytes = MAX_BATCH_BYTES.min(options.segment_bytes as usize / 4);
        let (wal, _) = Wal::open(Arc::new(RealDisk::new()), &dir.join("wal"), options)?;
        let (store, _) = SnapshotStore::open(&dir.join("snapshots"))?;
        for Group { range, state, .. } in &self.groups {
            let mut ops = Vec::from_iter(crate::log::range::write(&wal, range));
            ops.push(crate::log::marker::RecoveryMarker::lost());
            wal.submit_wait(range.first, ops)?;
            if let Some(state) = state {
                state.write(&self.sources, self.records, &wal, &store, batch_bytes)?;
            }
        }
        wal.close();
        Ok(())
    }
}

/// Values by group or by shard.
type ById<T> = BTreeMap<u32, T>;
