//! Reads the generations of a store that may be damaged.

use std::collections::BTreeSet;
use std::path::Path;

use super::open::catch_panic;
use super::store::Generation;
use super::{Item, SnapshotError, SnapshotStore, SnapshotView};

/// A generation whose records are all accounted for: verified, or known to be damaged.
#[derive(Clone)]
pub(crate) struct Readable {
    pub(crate) view: SnapshotView,
    /// The keys of the damaged records.
    pub(crate) damaged: BTreeSet<Vec<u8>>,
}

/// Opens a copy of a store. sled changes the files that it opens.
pub(crate) fn open(copy: &Path) -> Result<SnapshotStore, SnapshotError> {
    // A start that has failed may have left the files as they were before it.
    let failed = |source| SnapshotError::Sync { path: copy.to_owned(), source };
    super::unopened::restore(copy).map_err(failed)?;
    Ok(SnapshotStore::attempt(copy, |_| Ok(()))?.0)
}

/// The number of each generation of a shard, and its content or why it is unusable.
pub(crate) type Generations = Vec<(u64, Result<Readable, String>)>;

pub(crate) fn generations(store: &SnapshotStore, shard: u32) -> Result<Generations, SnapshotError> {
    catch_panic(&store.path, || {
        let snapshots = store.without_generation(shard)?;
        let mut found = Vec::new();
        for (number, manifest) in snapshots.stored_manifests()? {
            let Some((manifest, digest)) = manifest else {
                found.push((number, Err("its manifest cannot be read".to_owned())));
                continue;
            };
            let view =
                SnapshotView::new(snapshots.clone(), Generation { number, manifest, digest });
            found.push((number, Readable::check(view)?));
        }
        if found.is_empty() && !snapshots.records.long().paths().is_empty() {
            found.push((1, Err("sled has lost all manifests".to_owned())));
        }
        Ok(found)
    })
}

impl Readable {
    fn check(view: SnapshotView) -> Result<Result<Self, String>, SnapshotError> {
        let mut damaged = BTreeSet::new();
        let mut records = view.records();
        while let Some(item) = records.next() {
            let Err(error) = item else { continue };
            match error {
                SnapshotError::Damaged { .. } => {
                    damaged.insert(records.current_key().to_vec());
                }
                // The digest lacks the damaged records, except those with only a damaged part.
                SnapshotError::Incomplete { expected, found, .. }
                    if (found + 1..=found + damaged.len() as u64).contains(&expected) => {}
                SnapshotError::Incomplete { .. } => return Ok(Err(error.to_string())),
                error => return Err(error),
            }
        }
        Ok(Ok(Self { view, damaged }))
    }

    /// Passes the key, the value and the parts of each verified record to `visit`.
    pub(crate) fn for_each_verified(
        &self,
        mut visit: impl FnMut(&[u8], Vec<u8>, &[(u64, Vec<u8>)]) -> Result<(), SnapshotError>,
    ) -> Result<(), SnapshotError> {
        let mut parts = Vec::new();
        let mut records = self.view.records();
        while let Some(item) = records.next() {
            let is_damaged = self.damaged.contains(records.current_key());
            match item {
                Ok(_) | Err(SnapshotError::Damaged { .. }) if is_damaged => {}
                Ok(Item::Part(number, part)) => parts.push((number, part)),
                Ok(Item::Record(key, value)) => visit(&key, value, &std::mem::take(&mut parts))?,
                Err(SnapshotError::Incomplete { .. }) if !self.damaged.is_empty() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}
