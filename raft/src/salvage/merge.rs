//! Builds a shard's snapshot from the verified records of several.
//!
//! One snapshot is the base. It decides which trips exist, and supplies the shard's own record and
//! its queues. Each trip that is damaged in it comes from another snapshot, the donor. The result
//! starts at the oldest of these snapshots. That is valid because a record may be newer than its
//! manifest, and replay skips the entries that a record already includes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::inventory::{Key, Snapshot};
use super::{RecordKind, Records, TruncatedQueue};
use crate::snapshot::{ShardSnapshots, SnapshotError};
use crate::types::LogId;

/// Which record comes from where. Snapshots are given as positions in the shard's list.
pub(super) struct Merge {
    base: usize,
    /// By key, the donor of each unit and each immutable record that the base lacks.
    donors: BTreeMap<Key, usize>,
    /// The units that no usable snapshot has.
    pub(super) lost: Vec<Key>,
    /// Units whose donor has changes that the base's queues have never seen.
    ahead: usize,
    /// The pages up to the last damaged one of each queue, which cannot have a hole.
    dropped_pages: BTreeMap<Key, &'static str>,
}

/// What a merge gives up, the worst first.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Loss {
    units: usize,
    ahead: usize,
    pages: usize,
}

impl std::iter::Sum for Loss {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, it| Self {
            units: sum.units + it.units,
            ahead: sum.ahead + it.ahead,
            pages: sum.pages + it.pages,
        })
    }
}

impl Merge {
    /// The merge with the least loss. `is_passed` tells whether the log continues a snapshot.
    pub(super) fn best(all: &[Snapshot], is_passed: impl Fn(LogId) -> bool) -> Option<Self> {
        let usable = Vec::from_iter((0..all.len()).filter(|&n| is_passed(all[n].last)));
        let merges = usable.iter().filter_map(|&base| Self::onto(base, all, &usable));
        merges.min_by_key(|merge| (merge.loss(), merge.donors.len(), all[merge.base].last))
    }

    fn onto(base: usize, all: &[Snapshot], usable: &[usize]) -> Option<Self> {
        if !all[base].has_essential_records {
            return None;
        }
        let mut merge = Self {
            base,
            donors: BTreeMap::new(),
            lost: Vec::new(),
            ahead: 0,
            dropped_pages: all[base].pages_up_to_damage(),
        };
        for unit in &all[base].damaged_units {
            // The newest copy that is not ahead of the base needs the shortest replay.
            let copies = usable.iter().filter_map(|&n| {
                let is_ahead = *all[n].units.get(unit)? > all[base].position;
                Some((is_ahead, Reverse(all[n].last), n))
            });
            match copies.min() {
                Some((is_ahead, _, donor)) => {
                    merge.ahead += usize::from(is_ahead);
                    merge.donors.insert(unit.clone(), donor);
                }
                None => merge.lost.push(unit.clone()),
            }
        }
        // A unit may refer to any immutable record of its snapshot. Every copy of one is the same.
        let needed = merge.sources().into_iter().flat_map(|n| all[n].immutable.keys());
        for key in needed.filter(|key| !all[base].has_immutable(key)) {
            merge.donors.insert(key.clone(), all.iter().position(|it| it.has_immutable(key))?);
        }
        Some(merge)
    }

    pub(super) fn loss(&self) -> Loss {
        Loss { units: self.lost.len(), ahead: self.ahead, pages: self.dropped_pages.len() }
    }

    pub(super) fn truncated(&self, shard: u32) -> impl Iterator<Item = TruncatedQueue> + use<> {
        let names = BTreeSet::from_iter(self.dropped_pages.values().copied());
        names.into_iter().map(move |name| TruncatedQueue { shard, name })
    }

    /// The base and all donors.
    fn sources(&self) -> BTreeSet<usize> {
        self.donors.values().copied().chain([self.base]).collect()
    }

    /// The base and the donors of units. The log must continue each of them.
    pub(super) fn replayed<'a>(&self, all: &'a [Snapshot]) -> Vec<&'a Snapshot> {
        let of_units = self.donors.iter().filter(|(key, n)| all[**n].units.contains_key(*key));
        of_units.map(|(_, &n)| &all[n]).chain([&all[self.base]]).collect()
    }

    /// Writes the result as the first generation of `to`.
    pub(super) fn write(
        &self,
        all: &[Snapshot],
        records: Records,
        to: &ShardSnapshots,
    ) -> Result<(), SnapshotError> {
        let truncated = Vec::from_iter(self.dropped_pages.values().copied());
        let mut writer = futures::executor::block_on(to.begin())?;
        for source in self.sources() {
            all[source].content.for_each_verified(|key, mut value, parts| {
                if self.source_of(key, records) != Some(source) {
                    return Ok(());
                }
                if !truncated.is_empty() {
                    value = (records.after_truncation)(key, value, &truncated);
                }
                writer.put_parts(parts)?;
                writer.put(key, &value)
            })?;
        }
        let oldest = self.replayed(all).into_iter().min_by_key(|it| it.last);
        let manifest = oldest.unwrap_or(&all[self.base]).content.view.manifest();
        writer.commit_blocking(manifest.clone()).map(drop)
    }

    /// The snapshot that supplies a record; `None` if the result does not have it.
    fn source_of(&self, key: &[u8], records: Records) -> Option<usize> {
        let donor_or_base = |key: &[u8]| self.donors.get(key).copied().unwrap_or(self.base);
        match (records.kind)(key) {
            RecordKind::Unit(unit) if self.lost.binary_search(&unit).is_ok() => None,
            RecordKind::Unit(unit) => Some(donor_or_base(&unit)),
            RecordKind::Immutable => Some(donor_or_base(key)),
            RecordKind::Page { .. } if self.dropped_pages.contains_key(key) => None,
            RecordKind::Page { .. } | RecordKind::Essential => Some(self.base),
        }
    }
}
