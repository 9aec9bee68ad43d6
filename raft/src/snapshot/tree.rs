//! Record storage: ordered maps in sled or in memory, with large values in the heap.

use std::collections::BTreeMap;
use std::sync::Arc;

use sled::IVec;

use super::blocks::{self, Blocks};
use super::heap::Heap;
use super::mem::{MemSnapshots, MemTree};
use super::parts::Part;
use super::record;
use super::sled_db::SledDb;

/// A key and its value.
pub(super) type Pair = (IVec, IVec);

/// All maps of a node.
#[derive(Clone, Debug)]
pub(super) enum Db {
    Sled(Arc<SledDb>),
    Memory(MemSnapshots),
}

impl Db {
    pub(super) fn open_map(&self, name: &str) -> sled::Result<Map> {
        match self {
            Self::Sled(db) => {
                db.write(|db| db.open_tree(name))?;
                Ok(Map::Sled(Arc::clone(db), name.into()))
            }
            Self::Memory(db) => Ok(Map::Memory(db.tree(name))),
        }
    }

    pub(super) fn has_map(&self, name: &str) -> bool {
        match self {
            Self::Sled(db) => {
                let names = db.read(|db| Ok(db.tree_names()));
                names.iter().flatten().any(|known| **known == *name.as_bytes())
            }
            Self::Memory(db) => db.has_tree(name),
        }
    }
}

/// The versions of all records of a shard, as [`record::encode_value`] makes them.
#[derive(Clone, Debug)]
pub(super) struct Tree {
    /// Short versions as they are; heads of the others.
    heads: Blocks,
    /// The large values.
    long: Arc<Heap>,
}

impl Tree {
    pub(super) fn open(heads: Map, long: Heap) -> sled::Result<Self> {
        Ok(Self { heads: Blocks::open(heads)?, long: Arc::new(long) })
    }

    /// Writes a version. `before` is the head it overwrites, if any.
    pub(super) fn insert(
        &self,
        key: &[u8],
        stored: &[u8],
        before: Option<&IVec>,
    ) -> sled::Result<()> {
        match record::long_value(stored) {
            Some(value) => {
                let head = record::encode_head(stored, self.long.append(value)?);
                self.insert_head(key, &head)?;
            }
            None => self.insert_head(key, stored)?,
        }
        before.map_or(Ok(()), |before| self.forget(key, before))
    }

    /// Inserts a head without writing to the heap.
    pub(super) fn insert_head(&self, key: &[u8], head: &[u8]) -> sled::Result<()> {
        self.heads.insert(key, head)
    }

    /// Removes a version and returns whether it existed.
    pub(super) fn remove(&self, key: &[u8]) -> sled::Result<bool> {
        let Some(head) = self.head(key)? else { return Ok(false) };
        self.heads.remove(key)?;
        self.forget(key, &head)?;
        Ok(true)
    }

    /// Releases the heap space that only the removed version referenced.
    fn forget(&self, key: &[u8], head: &IVec) -> sled::Result<()> {
        let mut parts = self.parts(key, head)?;
        if !parts.is_empty() {
            for (key, head) in self.versions(record::prefix_of(key))? {
                let needed = self.parts(&key, &head)?;
                parts.retain(|part| !part.is_among(&needed));
                // A damaged version may need any of them once it is repaired.
                if needed.is_empty() && record::has_parts(&head) {
                    parts.clear();
                }
            }
        }
        let places = parts.iter().map(Part::place).chain(record::location_of(head));
        places.for_each(|place| self.long.forget(place));
        Ok(())
    }

    /// The parts of a version; empty if it fails its checksum.
    pub(super) fn parts(&self, key: &[u8], head: &IVec) -> sled::Result<Vec<Part>> {
        if !record::has_parts(head) {
            return Ok(Vec::new());
        }
        let stored = self.whole(head.clone())?;
        let value = record::decode_value(key, &stored).ok().flatten();
        Ok(value.map_or_else(Vec::new, |value| value.parts))
    }

    /// The head of a version.
    pub(super) fn head(&self, key: impl AsRef<[u8]>) -> sled::Result<Option<IVec>> {
        self.heads.get(key.as_ref())
    }

    /// Loads the full version for `head`. Returns `head` itself if the heap value is missing.
    pub(super) fn whole(&self, head: IVec) -> sled::Result<IVec> {
        let Some(place) = record::location_of(&head) else { return Ok(head) };
        let value = self.long.read(place)?;
        Ok(value.map_or(head.clone(), |value| record::join_head(&head, &value).into()))
    }

    pub(super) fn clear(&self) -> sled::Result<()> {
        self.heads.clear()?;
        Ok(self.long.clear()?)
    }

    /// All keys with the heads of their versions, for [`Tree::whole`].
    pub(super) fn heads(&self) -> blocks::Iter {
        self.heads.iter()
    }

    /// The keys and heads of one record's versions, oldest first.
    pub(super) fn versions(&self, prefix: &[u8]) -> sled::Result<Vec<Pair>> {
        self.heads.beginning_with(prefix)
    }

    /// Writes buffered changes to sled without syncing.
    pub(super) fn write(&self) -> sled::Result<()> {
        self.heads.write()
    }

    /// Removes the versions that `kept` rejects, and all unreferenced heap values.
    pub(super) fn keep(&self, kept: impl Fn(&[u8]) -> bool) -> sled::Result<()> {
        let mut needed = BTreeMap::new();
        // Count parts shared with the previous version only once.
        let mut before = (IVec::default(), Vec::new());
        for pair in self.heads() {
            let (key, head) = pair?;
            if !kept(&key) {
                self.heads.remove(&key)?;
                continue;
            }
            let parts = self.parts(&key, &head)?;
            let counted = if record::same_key(&before.0, &key) { &before.1[..] } else { &[] };
            let new = parts.iter().filter(|part| !part.is_among(counted)).map(Part::place);
            for place in new.chain(record::location_of(&head)) {
                *needed.entry(place.file).or_default() += u64::from(place.bytes);
            }
            before = (key, parts);
        }
        self.heads.write()?;
        Ok(self.long.keep(&needed)?)
    }

    /// The heap of large values.
    pub(super) fn long(&self) -> &Heap {
        &self.long
    }
}

/// One ordered map.
#[derive(Clone, Debug)]
pub(super) enum Map {
    /// A tree by its name, because the database can be replaced.
    Sled(Arc<SledDb>, Arc<str>),
    Memory(MemTree),
}

impl Map {
    /// Writes a value, and returns the one before it.
    pub(super) fn insert(&self, key: &[u8], value: Vec<u8>) -> sled::Result<Option<IVec>> {
        match self {
            Self::Sled(db, name) => db.write(|db| db.open_tree(&**name)?.insert(key, value)),
            Self::Memory(tree) => tree.insert(key, value),
        }
    }

    pub(super) fn remove(&self, key: &[u8]) -> sled::Result<Option<IVec>> {
        match self {
            Self::Sled(db, name) => db.write(|db| db.open_tree(&**name)?.remove(key)),
            Self::Memory(tree) => tree.remove(key),
        }
    }

    pub(super) fn get(&self, key: &[u8]) -> sled::Result<Option<IVec>> {
        match self {
            Self::Sled(db, name) => db.read(|db| db.open_tree(&**name)?.get(key)),
            Self::Memory(tree) => tree.get(key),
        }
    }

    pub(super) fn clear(&self) -> sled::Result<()> {
        match self {
            Self::Sled(db, name) => db.write(|db| db.open_tree(&**name)?.clear()),
            Self::Memory(tree) => tree.clear(),
        }
    }

    pub(super) fn scan_prefix(&self, prefix: impl AsRef<[u8]>) -> Pairs {
        match self {
            Self::Sled(db, name) => match db.read(|db| db.open_tree(&**name)) {
                Ok(tree) => Pairs::Sled(tree.scan_prefix(prefix)),
                Err(error) => Pairs::Memory(vec![Err(error)].into_iter()),
            },
            Self::Memory(tree) => Pairs::Memory(tree.scan(prefix.as_ref())),
        }
    }
}

/// Pairs in the order of their keys.
#[expect(clippy::large_enum_variant, reason = "production has the large one, and never moves it")]
pub(super) enum Pairs {
    Sled(sled::Iter),
    Memory(std::vec::IntoIter<sled::Result<Pair>>),
}

impl Iterator for Pairs {
    type Item = sled::Result<Pair>;

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            Self::Sled(pairs) => pairs.next(),
            Self::Memory(pairs) => pairs.next(),
        }
    }
}

impl DoubleEndedIterator for Pairs {
    fn next_back(&mut self) -> Option<Self::Item> {
        match self {
            Self::Sled(pairs) => pairs.next_back(),
            Self::Memory(pairs) => pairs.next_back(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::disk::{Disk as _, MemDisk};

    const DIR: &str = "/long";

    fn tree(db: &Db, disk: &MemDisk) -> Tree {
        let long = Heap::open(Arc::new(disk.clone()), Path::new(DIR)).unwrap();
        Tree::open(db.open_map("t").unwrap(), long).unwrap()
    }

    fn version(key: &[u8], length: usize) -> Vec<u8> {
        let value: Vec<u8> = (0..length).map(|n| (n % 251) as u8).collect();
        record::encode_value(key, Some(&value))
    }

    #[test]
    fn versions_of_every_length_come_back_and_leave_nothing_behind() {
        let dir = tempfile::tempdir().unwrap();
        let sled = Arc::new(SledDb::open(dir.path()).unwrap());
        for db in [Db::Memory(MemSnapshots::new()), Db::Sled(sled)] {
            let disk = MemDisk::new();
            let before = tree(&db, &disk);
            let around = [1, record::SHORT_BYTES, 6 << 10, 200_000];
            for length in around.iter().flat_map(|n| [n - 1, *n, n + 1]) {
                let stored = version(b"key", length);
                let replaced = before.head(b"key").unwrap();
                before.insert(b"key", &stored, replaced.as_ref()).unwrap();
                let head = before.head(b"key").unwrap().unwrap();
                assert_eq!(head.len() < stored.len(), length > record::SHORT_BYTES);
                assert_eq!(before.whole(head).unwrap(), stored, "{length} bytes");
            }
            before.write().unwrap();
            let after = tree(&db, &disk);
            after.keep(|_| true).unwrap();
            let head = after.head(b"key").unwrap().unwrap();
            assert_eq!(after.whole(head).unwrap(), version(b"key", 200_001));
            assert!(after.remove(b"key").unwrap());
            assert!(!after.remove(b"key").unwrap());
            after.long().remove_unneeded().unwrap();
            assert_eq!((after.heads().count(), disk.list(Path::new(DIR)).unwrap().len()), (0, 0));
        }
    }

    #[test]
    fn a_version_with_a_missing_value_fails_verification() {
        let db = Db::Memory(MemSnapshots::new());
        let disk = MemDisk::new();
        let before = tree(&db, &disk);
        before.insert(b"key", &version(b"key", 5_000), None).unwrap();
        before.write().unwrap();
        disk.remove(&Path::new(DIR).join("1")).unwrap();
        let tree = tree(&db, &disk);
        let stored = tree.whole(tree.head(b"key").unwrap().unwrap()).unwrap();
        assert!(record::decode_value(b"key", &stored).is_err());
    }
}
