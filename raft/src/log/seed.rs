//! The stored record of the state that a replica was restored from.

use bytes::Bytes;

use super::slots::CHECKED;
use super::store::slot;
use crate::wal::{GroupId, Wal};

/// The seed of a replica, as it reports it to its peers.
#[derive(Debug, Default)]
pub(crate) struct SeedState {
    /// Empty if the replica was not restored.
    pub(crate) id: Bytes,
    /// The log continues after this index.
    pub(crate) index: u64,
    /// Whether the log has no entry after the seed.
    pub(crate) is_current: bool,
}

impl SeedState {
    pub(crate) fn read(wal: &Wal, group: GroupId) -> Self {
        let Some(stored) = wal.meta(group, slot::SEED) else { return Self::default() };
        let (index, id) = stored.split_first_chunk().expect(CHECKED);
        let index = u64::from_le_bytes(*index);
        let is_current = wal.next_index(group) == index.checked_add(1);
        Self { id: stored.slice_ref(id), index, is_current }
    }
}
