//! An in-memory replacement for sled, with fault injection and power cuts.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use sled::IVec;

use super::record;
use super::store::MANIFESTS;
use super::tree::Pair;

/// The simulator's replacement for sled. Clones share the same state.
///
/// Changes are visible immediately and durable after a sync. A power cut keeps a prefix of the
/// unsynced changes.
#[derive(Clone, Debug, Default)]
pub struct MemSnapshots(Arc<Mutex<State>>);

type Trees = BTreeMap<String, BTreeMap<Vec<u8>, IVec>>;

#[derive(Debug, Default)]
struct State {
    /// The visible state.
    seen: Trees,
    /// The synced state.
    durable: Trees,
    /// Unsynced changes, oldest first.
    unsynced: Vec<Change>,
    /// Syncs that will fail.
    failing_syncs: u32,
    /// The tree whose pairs cannot be read.
    #[cfg(test)]
    refused: Option<String>,
    off: bool,
}

#[derive(Clone, Debug)]
enum Change {
    Insert(String, Vec<u8>, IVec),
    Remove(String, Vec<u8>),
    Clear(String),
}

impl Change {
    fn apply(&self, trees: &mut Trees) {
        match self {
            Self::Insert(tree, key, value) => {
                trees.entry(tree.clone()).or_default().insert(key.clone(), value.clone());
            }
            Self::Remove(tree, key) => {
                trees.entry(tree.clone()).or_default().remove(key);
            }
            Self::Clear(tree) => drop(trees.remove(tree)),
        }
    }
}

impl MemSnapshots {
    /// An empty store.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes the next `count` syncs fail.
    pub fn fail_syncs(&self, count: u32) {
        self.0.lock().failing_syncs = count;
    }

    /// Makes every scan of `tree` fail with an I/O error.
    #[cfg(test)]
    pub(super) fn refuse_scans_of(&self, tree: Option<&str>) {
        self.0.lock().refused = tree.map(str::to_owned);
    }

    /// Flips a bit of a value that is chosen by `choice`; false when the store is empty.
    pub fn damage(&self, choice: u64) -> bool {
        let mut state = self.0.lock();
        let values: usize = state.seen.values().map(BTreeMap::len).sum();
        let nth = choice.checked_rem(values as u64).unwrap_or(0) as usize;
        let mut pairs = state.seen.iter().flat_map(|(t, pairs)| pairs.iter().map(move |p| (t, p)));
        let Some((tree, (key, value))) = pairs.nth(nth) else { return false };
        let tree = tree.clone();
        let key = key.clone();
        let mut bytes = value.to_vec();
        let bit = (choice >> 32) as usize % (bytes.len() * 8).max(1);
        if let Some(byte) = bytes.get_mut(bit / 8) {
            *byte ^= 1 << (bit % 8);
        }
        let decay = Change::Insert(tree, key, bytes.into());
        decay.apply(&mut state.seen);
        decay.apply(&mut state.durable);
        true
    }

    /// Damages the manifest of every shard's newest generation.
    pub fn damage_newest_generations(&self) {
        let state = &mut *self.0.lock();
        let keys = state.seen.get(MANIFESTS).into_iter().flat_map(BTreeMap::keys);
        let by_shard = keys.filter_map(|key| Some((record::split_version_key(key)?.0, key)));
        let damage = |key: &Vec<u8>| Change::Insert(MANIFESTS.into(), key.clone(), b"?".into());
        for change in Vec::from_iter(BTreeMap::from_iter(by_shard).into_values().map(damage)) {
            change.apply(&mut state.seen);
            change.apply(&mut state.durable);
        }
    }

    /// Simulates a process kill: the returned copy has all the data, and the old handles fail.
    #[must_use]
    pub fn kill(&self) -> Self {
        let mut state = self.0.lock();
        state.off = true;
        let kept = state.unsynced.len();
        Self::found(&state, kept)
    }

    /// Cuts the power and returns the store as found after a reboot. `choice` selects how many
    /// unsynced changes survive. The old handles fail.
    #[must_use]
    pub fn power_cut(&self, choice: u64) -> Self {
        let mut state = self.0.lock();
        state.off = true;
        let kept = choice % (state.unsynced.len() as u64 + 1);
        Self::found(&state, kept as usize)
    }

    fn found(state: &State, kept: usize) -> Self {
        let mut durable = state.durable.clone();
        state.unsynced[..kept].iter().for_each(|change| change.apply(&mut durable));
        let found = State { seen: durable.clone(), durable, ..State::default() };
        Self(Arc::new(Mutex::new(found)))
    }

    pub(super) fn has_tree(&self, name: &str) -> bool {
        self.0.lock().seen.contains_key(name)
    }

    pub(super) fn tree(&self, name: &str) -> MemTree {
        MemTree { store: self.clone(), name: name.to_owned() }
    }

    /// Makes every change durable.
    pub(super) fn sync(&self) -> sled::Result<()> {
        let mut state = self.on()?;
        if state.failing_syncs > 0 {
            state.failing_syncs -= 1;
            return Err(sled::Error::Io(io::Error::other("injected fault")));
        }
        let state = &mut *state;
        state.unsynced.drain(..).for_each(|change| change.apply(&mut state.durable));
        Ok(())
    }

    fn on(&self) -> sled::Result<MutexGuard<'_, State>> {
        let state = self.0.lock();
        if state.off {
            return Err(sled::Error::Io(io::Error::other("the power is off")));
        }
        Ok(state)
    }

    fn change(&self, change: Change) -> sled::Result<()> {
        let mut state = self.on()?;
        change.apply(&mut state.seen);
        state.unsynced.push(change);
        Ok(())
    }
}

/// One tree of a [`MemSnapshots`].
#[derive(Clone, Debug)]
pub(super) struct MemTree {
    store: MemSnapshots,
    name: String,
}

impl MemTree {
    pub(super) fn insert(&self, key: &[u8], value: Vec<u8>) -> sled::Result<Option<IVec>> {
        let before = self.get(key)?;
        self.store.change(Change::Insert(self.name.clone(), key.to_vec(), value.into()))?;
        Ok(before)
    }

    pub(super) fn remove(&self, key: &[u8]) -> sled::Result<Option<IVec>> {
        let before = self.get(key)?;
        if before.is_some() {
            self.store.change(Change::Remove(self.name.clone(), key.to_vec()))?;
        }
        Ok(before)
    }

    pub(super) fn get(&self, key: &[u8]) -> sled::Result<Option<IVec>> {
        let state = self.store.on()?;
        Ok(state.seen.get(&self.name).and_then(|pairs| pairs.get(key)).cloned())
    }

    pub(super) fn clear(&self) -> sled::Result<()> {
        self.store.change(Change::Clear(self.name.clone()))
    }

    /// Copies the current pairs with a key prefix.
    pub(super) fn scan(&self, prefix: &[u8]) -> std::vec::IntoIter<sled::Result<Pair>> {
        let state = match self.store.on() {
            Ok(state) => state,
            Err(error) => return vec![Err(error)].into_iter(),
        };
        #[cfg(test)]
        if state.refused.as_ref() == Some(&self.name) {
            const EIO: i32 = 5;
            return vec![Err(sled::Error::Io(io::Error::from_raw_os_error(EIO)))].into_iter();
        }
        let pairs = state.seen.get(&self.name).into_iter();
        let pairs = pairs.flat_map(|pairs| pairs.range(prefix.to_vec()..));
        let pairs = pairs.take_while(|(key, _)| key.starts_with(prefix));
        let pairs = pairs.map(|(key, value)| Ok((key.as_slice().into(), value.clone())));
        pairs.collect::<Vec<_>>().into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(tree: &MemTree) -> Vec<u8> {
        tree.scan(&[]).map(|pair| pair.unwrap().0[0]).collect()
    }

    #[test]
    fn a_power_cut_keeps_what_was_synced_and_the_first_changes_after_it() {
        let store = MemSnapshots::new();
        let tree = store.tree("t");
        tree.insert(b"a", vec![1]).unwrap();
        store.sync().unwrap();
        tree.insert(b"b", vec![1]).unwrap();
        tree.remove(b"a").unwrap();
        assert_eq!(keys(&tree), b"b");
        let legacy = |choice| keys(&store.power_cut(choice).tree("t"));
        assert_eq!(
            [legacy(0), legacy(1), legacy(2)],
            [b"a".to_vec(), b"ab".to_vec(), b"b".to_vec()]
        );
        assert!(tree.insert(b"c", vec![1]).is_err(), "the old handle is dead");
    }

    #[test]
    fn a_sync_that_fails_makes_nothing_durable() {
        let store = MemSnapshots::new();
        store.tree("t").insert(b"a", vec![1]).unwrap();
        store.fail_syncs(1);
        assert!(store.sync().is_err());
        assert_eq!(keys(&store.power_cut(0).tree("t")), b"");
    }
}
