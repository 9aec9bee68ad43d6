//! Lists which records of a snapshot are verified and which are damaged.

use std::collections::{BTreeMap, BTreeSet};

use super::{RecordKind, Records};
use crate::log::codec;
use crate::snapshot::SnapshotError;
use crate::snapshot::salvage::Readable;
use crate::types::LogId;

/// The key of a record.
pub(super) type Key = Vec<u8>;

/// A generation of a shard whose records are all accounted for.
pub(super) struct Snapshot {
    pub(super) content: Readable,
    pub(super) last: LogId,
    /// Its records may include entries up to this index.
    pub(super) newest_index: u64,
    /// The position of its essential records; see [`Records::position`].
    pub(super) position: u64,
    pub(super) has_essential_records: bool,
    /// The position of each unit whose records are all verified.
    pub(super) units: BTreeMap<Key, u64>,
    pub(super) damaged_units: BTreeSet<Key>,
    /// Whether each immutable record is verified.
    pub(super) immutable: BTreeMap<Key, bool>,
    /// The pages of each queue, by its name and id, and whether they are verified.
    queues: BTreeMap<(&'static str, Key), BTreeMap<Key, bool>>,
}

impl Snapshot {
    /// `None` for a snapshot from before the first entry.
    pub(super) fn of(content: Readable, records: Records) -> Result<Option<Self>, SnapshotError> {
        let Some(last) = content.view.manifest().last.map(codec::log_id_from_wire) else {
            return Ok(None);
        };
        let mut snapshot = Self {
            content: content.clone(),
            last,
            newest_index: last.index,
            position: 0,
            has_essential_records: true,
            units: BTreeMap::new(),
            damaged_units: BTreeSet::new(),
            immutable: BTreeMap::new(),
            queues: BTreeMap::new(),
        };
        content.for_each_verified(|key, value, _| {
            snapshot.add(key, Some(&value), records);
            Ok(())
        })?;
        for key in &content.damaged {
            snapshot.add(key, None, records);
        }
        snapshot.units.retain(|unit, _| !snapshot.damaged_units.contains(unit));
        Ok(Some(snapshot))
    }

    /// Notes a record. A damaged one has no value.
    fn add(&mut self, key: &[u8], value: Option<&[u8]>, records: Records) {
        let position = value.and_then(|value| (records.position)(key, value)).unwrap_or(0);
        match ((records.kind)(key), value) {
            (RecordKind::Essential, Some(value)) => {
                self.position = self.position.max(position);
                let index = (records.newest_index)(key, value).unwrap_or(0);
                self.newest_index = self.newest_index.max(index);
            }
            (RecordKind::Essential, None) => self.has_essential_records = false,
            (RecordKind::Unit(unit), Some(_)) => {
                let newest = self.units.entry(unit).or_default();
                *newest = position.max(*newest);
            }
            (RecordKind::Unit(unit), None) => {
                self.damaged_units.insert(unit);
            }
            (RecordKind::Immutable, _) => {
                self.immutable.insert(key.to_vec(), value.is_some());
            }
            (RecordKind::Page { name, queue }, _) => {
                let pages = self.queues.entry((name, queue)).or_default();
                pages.insert(key.to_vec(), value.is_some());
            }
        }
    }

    pub(super) fn has_immutable(&self, key: &[u8]) -> bool {
        self.immutable.get(key) == Some(&true)
    }

    /// The last damaged page of each queue and all before it, with the queue's name.
    pub(super) fn pages_up_to_damage(&self) -> BTreeMap<Key, &'static str> {
        let mut found = BTreeMap::new();
        for ((name, _), pages) in &self.queues {
            let newest_first = pages.iter().rev();
            let lost = newest_first.skip_while(|(_, is_verified)| **is_verified);
            found.extend(lost.map(|(key, _)| (key.clone(), *name)));
        }
        found
    }
}
