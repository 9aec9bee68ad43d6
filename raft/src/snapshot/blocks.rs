//! Packs many small key-value pairs into each sled value.
//!
//! sled spends several microseconds per value regardless of size, and a snapshot can have 100,000
//! records. Adjacent pairs are therefore stored in blocks, like B-tree leaves, each keyed by its
//! lower bound. Changes are buffered and written together.
//!
//! Splits are crash-safe: later blocks are written first, and readers ignore pairs at or beyond the
//! next block's lower bound.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use parking_lot::{Mutex, RwLock};
use sled::IVec;

use super::tree::{Map, Pair};

/// Target block size. A single pair may exceed it.
const BLOCK_BYTES: usize = 4 << 10;

/// Maximum bytes of buffered changes.
const CHANGED_BYTES: usize = 4 << 20;

/// An ordered map in blocks. Clones are handles of one map.
#[derive(Clone, Debug)]
pub(super) struct Blocks {
    stored: Map,
    state: Arc<RwLock<State>>,
    /// Serializes writers.
    changing: Arc<Mutex<()>>,
}

#[derive(Debug)]
struct State {
    /// The lower bound of each block. The first is the empty key.
    first_keys: BTreeSet<Vec<u8>>,
    /// Buffered changes; `None` is a removal.
    changes: BTreeMap<Vec<u8>, Option<IVec>>,
    /// Bytes of the changes.
    bytes: usize,
}

/// A key and a value.
type Entry<'a> = (&'a [u8], &'a [u8]);

impl Blocks {
    /// Opens the blocks in `stored`.
    pub(super) fn open(stored: Map) -> sled::Result<Self> {
        let mut state = State::new();
        for block in stored.scan_prefix([]) {
            state.first_keys.insert(block?.0.to_vec());
        }
        let blocks = Self { stored, state: Arc::new(RwLock::new(state)), changing: Arc::default() };
        blocks.repair()?;
        Ok(blocks)
    }

    /// Drops out-of-range pairs, which would reappear if the next block were deleted, and sorts
    /// blocks whose keys are damaged.
    fn repair(&self) -> sled::Result<()> {
        let state = self.state.read();
        for first in &state.first_keys {
            let stored = self.stored.get(first)?.unwrap_or_default();
            let next = state.first_key_after(first);
            let is_of_it =
                |(key, _): &Entry<'_>| *key >= &**first && next.is_none_or(|next| *key < next);
            let is_in_order = pairs(&stored).is_sorted_by(|a, b| a.0 < b.0);
            if !is_in_order || !pairs(&stored).all(|pair| is_of_it(&pair)) {
                let in_order: BTreeMap<_, _> = pairs(&stored).filter(is_of_it).collect();
                let mut block = Vec::with_capacity(stored.len());
                in_order.into_iter().for_each(|pair| append(&mut block, pair));
                self.stored.insert(first, block)?;
            }
        }
        Ok(())
    }

    /// Buffers an insert until [`Blocks::write`].
    pub(super) fn insert(&self, key: &[u8], value: &[u8]) -> sled::Result<()> {
        self.change(key, Some(value.into()))
    }

    /// Buffers a removal until [`Blocks::write`].
    pub(super) fn remove(&self, key: &[u8]) -> sled::Result<()> {
        self.change(key, None)
    }

    fn change(&self, key: &[u8], value: Option<IVec>) -> sled::Result<()> {
        let _write_lock = self.changing.lock();
        let are_many = {
            let mut state = self.state.write();
            state.bytes += key.len() + value.as_ref().map_or(0, |value| value.len());
            state.changes.insert(key.to_vec(), value);
            state.bytes >= CHANGED_BYTES
        };
        if are_many { self.write_changes() } else { Ok(()) }
    }

    pub(super) fn get(&self, key: &[u8]) -> sled::Result<Option<IVec>> {
        let state = self.state.read();
        if let Some(changed) = state.changes.get(key) {
            return Ok(changed.clone());
        }
        let block = self.stored.get(state.first_key(key))?.unwrap_or_default();
        let found = pairs(&block).find(|(found, _)| *found >= key);
        Ok(found.filter(|(found, _)| *found == key).map(|(_, value)| value.into()))
    }

    /// Collects the pairs with a key prefix, in order. Intended for small results.
    pub(super) fn beginning_with(&self, prefix: &[u8]) -> sled::Result<Vec<Pair>> {
        let mut found = Vec::new();
        let state = self.state.read();
        for first in state.first_keys_from(state.first_key(prefix)) {
            if **first > *prefix && !first.starts_with(prefix) {
                break;
            }
            let block = self.stored.get(first)?.unwrap_or_default();
            let pairs = state.pairs(first, prefix, &block);
            found.extend(pairs.take_while(|(key, _)| key.starts_with(prefix)).map(to_pair));
        }
        Ok(found)
    }

    /// Iterates in key order. Concurrent inserts may be missed.
    pub(super) fn iter(&self) -> Iter {
        Iter { blocks: self.clone(), next: Some(Vec::new()), pairs: Vec::new().into_iter() }
    }

    pub(super) fn clear(&self) -> sled::Result<()> {
        let _write_lock = self.changing.lock();
        self.stored.clear()?;
        *self.state.write() = State::new();
        Ok(())
    }

    /// Writes buffered changes to sled without syncing.
    pub(super) fn write(&self) -> sled::Result<()> {
        let _write_lock = self.changing.lock();
        self.write_changes()
    }

    /// Safe with concurrent readers: a change stays buffered until written, and a new block is
    /// visible before its pairs leave the old one.
    fn write_changes(&self) -> sled::Result<()> {
        let mut empty = Vec::new();
        let mut before = Bound::Unbounded;
        while let Some((first, divided)) = self.last_changed(&before)? {
            for (first, block) in divided.later {
                self.stored.insert(&first, block)?;
                self.state.write().first_keys.insert(first);
            }
            if divided.first.is_empty() {
                empty.push(first.clone());
            } else {
                self.stored.insert(&first, divided.first)?;
            }
            before = Bound::Excluded(first);
        }
        empty.iter().try_for_each(|first| self.stored.remove(first).map(drop))?;
        let mut state = self.state.write();
        let written = std::mem::take(&mut state.changes);
        state.bytes = 0;
        for first in empty.iter().filter(|first| !first.is_empty()) {
            state.first_keys.remove(first);
        }
        drop(state);
        // Deallocate outside the lock.
        drop(written);
        Ok(())
    }

    /// The lower bound and new contents of the last changed block below `before`.
    fn last_changed(&self, before: &Bound<Vec<u8>>) -> sled::Result<Option<(Vec<u8>, Divided)>> {
        let state = self.state.read();
        let before = before.as_ref().map(Vec::as_slice);
        let mut changes = state.changes.range::<[u8], _>((Bound::Unbounded, before));
        let Some((key, _)) = changes.next_back() else { return Ok(None) };
        let first = state.first_key(key);
        let stored = self.stored.get(first)?.unwrap_or_default();
        Ok(Some((first.to_vec(), divide(state.pairs(first, first, &stored)))))
    }

    /// The pairs of the first block from this key on, and the first key of the next block.
    fn next_block(&self, from: &[u8]) -> sled::Result<(Vec<Pair>, Option<Vec<u8>>)> {
        let state = self.state.read();
        let mut first_keys = state.first_keys_from(from);
        let Some(first) = first_keys.next() else { return Ok((Vec::new(), None)) };
        let block = self.stored.get(first)?.unwrap_or_default();
        let pairs = state.pairs(first, first, &block).map(to_pair).collect();
        Ok((pairs, first_keys.next().cloned()))
    }
}

impl State {
    fn new() -> Self {
        Self { first_keys: BTreeSet::from([Vec::new()]), changes: BTreeMap::new(), bytes: 0 }
    }

    /// The lower bound of the block that contains `key`.
    fn first_key(&self, key: &[u8]) -> &[u8] {
        let upto = (Bound::Unbounded, Bound::Included(key));
        self.first_keys.range::<[u8], _>(upto).next_back().map_or(&[], Vec::as_slice)
    }

    /// Where the next block begins.
    fn first_key_after(&self, first: &[u8]) -> Option<&[u8]> {
        let others = (Bound::Excluded(first), Bound::Unbounded);
        self.first_keys.range::<[u8], _>(others).next().map(Vec::as_slice)
    }

    fn first_keys_from(&self, from: &[u8]) -> impl Iterator<Item = &Vec<u8>> {
        self.first_keys.range::<[u8], _>((Bound::Included(from), Bound::Unbounded))
    }

    /// A block's in-range pairs starting at `from`, merged with buffered changes.
    fn pairs<'a>(
        &'a self,
        first: &'a [u8],
        from: &'a [u8],
        stored: &'a [u8],
    ) -> impl Iterator<Item = Entry<'a>> {
        let from = from.max(first);
        let next = self.first_key_after(first);
        let end = next.map_or(Bound::Unbounded, Bound::Excluded);
        let mut changes = self.changes.range::<[u8], _>((Bound::Included(from), end)).peekable();
        let mut stored = pairs(stored)
            .skip_while(move |(key, _)| *key < from)
            .take_while(move |(key, _)| next.is_none_or(|next| *key < next))
            .peekable();
        std::iter::from_fn(move || {
            loop {
                let Some((key, _)) = changes.peek() else { return stored.next() };
                if stored.peek().is_some_and(|(older, _)| *older < key.as_slice()) {
                    return stored.next();
                }
                stored.next_if(|(older, _)| older == key);
                if let (key, Some(value)) = changes.next()? {
                    return Some((key, value));
                }
            }
        })
    }
}

/// See [`Blocks::iter`].
pub(super) struct Iter {
    blocks: Blocks,
    /// Where the next block begins.
    next: Option<Vec<u8>>,
    pairs: std::vec::IntoIter<Pair>,
}

impl Iterator for Iter {
    type Item = sled::Result<Pair>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(pair) = self.pairs.next() {
                return Some(Ok(pair));
            }
            match self.blocks.next_block(&self.next.take()?) {
                Ok((pairs, next)) => {
                    self.pairs = pairs.into_iter();
                    self.next = next;
                }
                Err(error) => return Some(Err(error)),
            }
        }
    }
}

fn to_pair((key, value): Entry<'_>) -> Pair {
    (key.into(), value.into())
}

/// Decodes a block up to any damage. The manifest's digest detects the missing records.
pub(super) fn pairs(mut block: &[u8]) -> impl Iterator<Item = Entry<'_>> {
    std::iter::from_fn(move || {
        let (key, rest) = block.split_first_chunk()?;
        let (value, rest) = rest.split_first_chunk()?;
        let (key, rest) = rest.split_at_checked(u16::from_le_bytes(*key).into())?;
        let (value, rest) = rest.split_at_checked(u16::from_le_bytes(*value).into())?;
        block = rest;
        Some((key, value))
    })
}

fn append(block: &mut Vec<u8>, (key, value): Entry<'_>) {
    for part in [key, value] {
        let length = u16::try_from(part.len()).expect("keys and inline values are bounded");
        block.extend_from_slice(&length.to_le_bytes());
    }
    block.extend_from_slice(key);
    block.extend_from_slice(value);
}

/// The encoded result of splitting a block.
#[derive(Debug, PartialEq, Eq)]
struct Divided {
    /// The pairs that stay in the original block.
    first: Vec<u8>,
    /// The new blocks with their lower bounds, in descending order.
    later: Vec<(Vec<u8>, Vec<u8>)>,
}

/// Divides pairs into blocks of about the same size.
fn divide<'a>(pairs: impl Iterator<Item = Entry<'a>>) -> Divided {
    let mut all = Vec::new();
    let mut begins = Vec::new();
    for pair in pairs {
        begins.push((all.len(), pair.0));
        append(&mut all, pair);
    }
    let block_bytes = all.len() / all.len().div_ceil(BLOCK_BYTES).max(1);
    let mut later = Vec::new();
    for (begin, key) in begins.into_iter().skip(1).rev() {
        if all.len() - begin >= block_bytes {
            later.push((key.to_vec(), all.split_off(begin)));
        }
    }
    Divided { first: all, later }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::super::MemSnapshots;
    use super::super::tree::Db;
    use super::*;

    #[derive(Clone, Debug)]
    enum Step {
        Insert(Vec<u8>, usize),
        Remove(Vec<u8>),
        Write,
        Restart,
        /// Crashes, keeping this many unsynced writes.
        Kill(u64),
    }

    fn map(trees: &MemSnapshots) -> Map {
        Db::Memory(trees.clone()).open_map("blocks").unwrap()
    }

    fn all(blocks: &Blocks) -> BTreeMap<Vec<u8>, Vec<u8>> {
        let all: Vec<_> = blocks.iter().map(Result::unwrap).collect();
        assert!(all.is_sorted_by(|a, b| a.0 < b.0), "{all:?}");
        all.into_iter().map(|(key, value)| (key.to_vec(), value.to_vec())).collect()
    }

    fn key() -> impl Strategy<Value = Vec<u8>> {
        (0..3_u8, 0..400_u16).prop_map(|(length, n)| {
            let mut key = vec![b'k'; length.into()];
            key.extend_from_slice(&n.to_be_bytes());
            key
        })
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![
            200 => (key(), 0..900_usize).prop_map(|(key, length)| Step::Insert(key, length)),
            120 => key().prop_map(Step::Remove),
            3 => Just(Step::Write),
            1 => Just(Step::Restart),
            1 => any::<u64>().prop_map(Step::Kill),
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn blocks_are_an_ordered_map(steps in prop::collection::vec(step(), 1..1_500)) {
            let mut trees = MemSnapshots::new();
            let mut blocks = Blocks::open(map(&trees)).unwrap();
            let mut expected = BTreeMap::new();
            let mut written = expected.clone();
            for (n, step) in steps.into_iter().enumerate() {
                match step {
                    Step::Insert(key, length) => {
                        let value = vec![n as u8; length];
                        blocks.insert(&key, &value).unwrap();
                        expected.insert(key, value);
                    }
                    Step::Remove(key) => {
                        blocks.remove(&key).unwrap();
                        expected.remove(&key);
                    }
                    Step::Write => {
                        blocks.write().unwrap();
                        trees.sync().unwrap();
                        written = expected.clone();
                    }
                    Step::Restart => {
                        blocks.write().unwrap();
                        trees.sync().unwrap();
                        written = expected.clone();
                        blocks = Blocks::open(map(&trees)).unwrap();
                    }
                    Step::Kill(kept) => {
                        // Each pair has either its synced value or the newer one.
                        blocks.write().unwrap();
                        trees = trees.power_cut(kept);
                        blocks = Blocks::open(map(&trees)).unwrap();
                        let found = all(&blocks);
                        for (key, value) in &found {
                            let known = [written.get(key), expected.get(key)];
                            prop_assert!(known.contains(&Some(value)), "{key:?} is of no time");
                        }
                        for (key, value) in &written {
                            let stays = expected.get(key) == Some(value);
                            prop_assert!(!stays || found.contains_key(key), "{key:?} is lost");
                        }
                        written = found.clone();
                        expected = found;
                    }
                }
            }
            prop_assert_eq!(&all(&blocks), &expected);
            for (key, value) in &expected {
                prop_assert_eq!(&*blocks.get(key).unwrap().unwrap(), &value[..]);
            }
            let found = blocks.beginning_with(b"kk").unwrap();
            prop_assert_eq!(found.len(), expected.keys().filter(|key| key.starts_with(b"kk")).count());
        }
    }

    #[test]
    fn keys_in_their_order_fill_the_blocks() {
        let trees = MemSnapshots::new();
        let blocks = Blocks::open(map(&trees)).unwrap();
        let keys: Vec<_> = (0..100_000_u32).map(u32::to_be_bytes).collect();
        keys.iter().for_each(|key| blocks.insert(key, &[7; 42]).unwrap());
        assert!(map(&trees).scan_prefix([]).count() > 0, "many changes do not wait for the end");
        blocks.write().unwrap();
        let full = map(&trees)
            .scan_prefix([])
            .filter(|block| block.as_ref().unwrap().1.len() > BLOCK_BYTES * 9 / 10);
        assert!(full.count() * BLOCK_BYTES > 100_000 * 50 * 9 / 10);
        keys.iter().for_each(|key| blocks.remove(key).unwrap());
        blocks.write().unwrap();
        assert_eq!(map(&trees).scan_prefix([]).count(), 0);
        assert_eq!(blocks.state.read().first_keys.len(), 1);
    }
}
