//! Which records can come from another snapshot. A repair and a salvage both combine snapshots.

use super::{SnapshotError, SnapshotView, record};

/// What the state machine knows about its snapshot records.
#[derive(Clone, Copy)]
pub struct Records {
    /// How the record of this key can be salvaged.
    pub kind: fn(&[u8]) -> RecordKind,
    /// The newest log index that any record of the snapshot may include, if this record tells it.
    pub newest_index: fn(&[u8], &[u8]) -> Option<u64>,
    /// Orders the states of a unit, and those of the essential records, in one sequence.
    pub position: fn(&[u8], &[u8]) -> Option<u64>,
    /// The value that a record needs after the queues with these names have lost their start.
    pub after_truncation: Rewrite,
    /// The records that the machine can do without, and what it reads in their place.
    pub stand_in: StandIn,
}

/// Takes the key of a damaged record, and returns the value that replaces it for a reader, if any.
pub type StandIn = fn(&[u8]) -> Option<Vec<u8>>;

/// Takes a key, its value and the names of some queues, and returns the new value.
pub type Rewrite = fn(&[u8], Vec<u8>, &[&str]) -> Vec<u8>;

impl Records {
    /// For a state that is restored whole or not at all.
    pub const INDIVISIBLE: Self = Self {
        kind: |_| RecordKind::Essential,
        newest_index: |_, _| None,
        position: |_, _| None,
        after_truncation: |_, value, _| value,
        stand_in: |_| None,
    };
}

/// How a record can be salvaged.
pub enum RecordKind {
    /// The other records can be used only together with those of this kind, from one snapshot.
    Essential,
    /// It belongs to the unit with this key, such as a trip. A unit can come from any snapshot that
    /// the log continues, and can be left out.
    Unit(Vec<u8>),
    /// Its key determines its value, so it can come from any snapshot.
    Immutable,
    /// A page of a queue, which can lose its start. Keys ascend from the oldest page.
    Page {
        /// What the queue holds.
        name: &'static str,
        /// Tells apart the queues of one name.
        queue: Vec<u8>,
    },
}

/// How new the newest records of a snapshot may be.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Extent {
    /// See [`Records::newest_index`].
    pub(crate) index: u64,
    /// See [`Records::position`].
    pub(crate) position: u64,
}

impl SnapshotView {
    /// Reads the essential records. Blocks on the disk.
    pub(crate) fn extent(&self, records: Records) -> Result<Extent, SnapshotError> {
        let index = self.manifest().last.map_or(0, |last| last.index);
        let mut extent = Extent { index, position: 0 };
        for version in self.shard.versions() {
            let version = version?;
            let Some((key, _)) = record::split_version_key(&version.sled_key) else { continue };
            let is_essential = matches!((records.kind)(key), RecordKind::Essential);
            if is_essential
                && version.is_in(self.generation())
                && let Some((value, _)) = self.shard.get_as_of(self.generation(), key)?
            {
                extent.index = extent.index.max((records.newest_index)(key, &value).unwrap_or(0));
                extent.position = extent.position.max((records.position)(key, &value).unwrap_or(0));
            }
        }
        Ok(extent)
    }
}
