//! Migrates older layouts, which stored one sled value per record and split long records into
//! parts.

use super::tree::{Db, Map, Tree};

/// Size of one part.
const PART_BYTES: usize = 6 << 10;

/// Size of the count of further parts, which follows the first part.
const COUNT_BYTES: usize = 4;

/// A shard's records in a legacy layout.
pub(super) struct LegacyRecords {
    /// Records, by their keys.
    single: Option<Map>,
    /// Their further parts.
    parts: Option<Map>,
}

impl LegacyRecords {
    pub(super) fn of(db: &Db, group: u32) -> sled::Result<Self> {
        let find = |name: String| -> sled::Result<Option<Map>> {
            if !db.has_map(&name) {
                return Ok(None);
            }
            let map = db.open_map(&name)?;
            let first = map.scan_prefix([]).next().transpose()?;
            Ok(first.map(|_| map))
        };
        let single = format!("records-{group}");
        let parts = format!("records-{group}-parts");
        Ok(Self { single: find(single)?, parts: find(parts)? })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.single.is_none() && self.parts.is_none()
    }

    /// Copies all records into the current layout. Idempotent.
    pub(super) fn move_to(&self, records: &Tree) -> sled::Result<()> {
        for pair in self.single.iter().flat_map(|single| single.scan_prefix([])) {
            let (key, head) = pair?;
            records.insert_head(&key, &head)?;
        }
        self.parts.as_ref().map_or(Ok(()), |parts| join(records, parts))
    }

    pub(super) fn clear(&self) -> sled::Result<()> {
        self.single.iter().chain(&self.parts).try_for_each(Map::clear)
    }
}

/// Reassembles split records. A record with a missing part later fails its checksum.
fn join(records: &Tree, parts: &Map) -> sled::Result<()> {
    for pair in records.heads() {
        let (key, head) = pair?;
        let Some((first, count)) = head.split_last_chunk::<COUNT_BYTES>() else { continue };
        if first.len() != PART_BYTES {
            continue;
        }
        let mut stored = first.to_vec();
        let mut missing = 0..u32::from_le_bytes(*count);
        for number in missing.by_ref() {
            match parts.get(&[&key, &number.to_be_bytes()[..]].concat())? {
                Some(part) => stored.extend_from_slice(&part),
                None => break,
            }
        }
        if missing.is_empty() {
            records.insert(&key, &stored, Some(&head))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::blocks::Blocks;
    use super::super::{MemSnapshots, record, tests};
    use super::*;
    use crate::disk::MemDisk;

    /// Converts the records to the layout with one sled value each.
    fn separate(trees: &MemSnapshots) -> Map {
        let db = Db::Memory(trees.clone());
        let blocks = db.open_map("blocks-1").unwrap();
        let single = db.open_map("records-1").unwrap();
        for pair in Blocks::open(blocks.clone()).unwrap().iter() {
            let (key, head) = pair.unwrap();
            single.insert(&key, head.to_vec()).unwrap();
        }
        blocks.clear().unwrap();
        single
    }

    /// Converts a long record to the oldest, split layout.
    fn split(db: &Db, key: &[u8], stored: &[u8]) {
        let heads = db.open_map("records-1").unwrap();
        let parts = db.open_map("records-1-parts").unwrap();
        let (first, rest) = stored.split_at(PART_BYTES);
        let count = rest.len().div_ceil(PART_BYTES) as u32;
        heads.insert(key, [first, &count.to_le_bytes()].concat()).unwrap();
        for (number, part) in (0_u32..).zip(rest.chunks(PART_BYTES)) {
            parts.insert(&[key, &number.to_be_bytes()].concat(), part.to_vec()).unwrap();
        }
    }

    #[test]
    fn legacy_records_are_migrated() {
        let trees = MemSnapshots::new();
        let disk = MemDisk::new();
        let open = || tests::store(&trees, &disk).shard(1, |_| true).unwrap();
        let long = "+".repeat(20_000);
        for in_parts in [false, true] {
            tests::write(&open(), 10, &[("a", "1"), ("b", &long), ("c", &long)], &[]);
            let single = separate(&trees);
            if in_parts {
                let key =
                    single.scan_prefix(record::key_prefix(b"b")).next_back().unwrap().unwrap().0;
                let stored = record::encode_value(&key, Some(long.as_bytes()));
                split(&Db::Memory(trees.clone()), &key, &stored);
            }
            for _ in 0..2 {
                assert_eq!(
                    tests::records(&open().current().unwrap()),
                    tests::pairs(&[("a", "1"), ("b", &long), ("c", &long)])
                );
                assert!(LegacyRecords::of(&Db::Memory(trees.clone()), 1).unwrap().is_empty());
            }
        }
    }
}
