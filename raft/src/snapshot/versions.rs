//! Lists the versions of a shard's records from sled alone, so that damaged values do not matter.

use std::iter::Peekable;
use std::ops::Range;

use sled::IVec;

use super::view::ScanResult;
use super::{ShardSnapshots, SnapshotError, blocks, record};

/// One stored version of a record.
pub(super) struct Version {
    pub(super) sled_key: IVec,
    pub(super) head: IVec,
    /// The generations that have this version. `None` if the key is malformed.
    pub(super) generations: Option<Range<u64>>,
}

impl Version {
    pub(super) fn is_in(&self, generation: u64) -> bool {
        self.generations.as_ref().is_some_and(|all| all.contains(&generation))
    }
}

/// All versions, by key and then by age.
pub(super) struct Versions {
    shard: ShardSnapshots,
    heads: Peekable<blocks::Iter>,
}

impl Iterator for Versions {
    type Item = Result<Version, SnapshotError>;

    fn next(&mut self) -> Option<Self::Item> {
        let (sled_key, head) = match self.heads.next()? {
            Ok(pair) => pair,
            Err(error) => return Some(Err(self.shard.store.failed(error))),
        };
        let generation_of = |key: &[u8]| record::split_version_key(key).map(|(_, number)| number);
        let replaced_in = match self.heads.peek() {
            Some(Ok((next, _))) if record::same_key(&sled_key, next) => generation_of(next),
            _ => None,
        };
        let end = replaced_in.unwrap_or(u64::MAX);
        let generations = generation_of(&sled_key).map(|written_in| written_in..end);
        Some(Ok(Version { sled_key, head, generations }))
    }
}

impl ShardSnapshots {
    pub(super) fn versions(&self) -> Versions {
        Versions { shard: self.clone(), heads: self.records.heads().peekable() }
    }

    /// The digest of a generation, and the versions that it does not need.
    pub(super) fn tally(&self, generation: u64) -> Result<ScanResult, SnapshotError> {
        let mut found = ScanResult::default();
        for version in self.versions() {
            let version = version?;
            if version.is_in(generation) {
                found.digest.add(&version.head);
                if record::is_tombstone(&version.head) {
                    found.garbage.tombstones.push(version.sled_key);
                }
            } else if version.generations.is_some_and(|all| all.end <= generation) {
                found.garbage.replaced.push(version.sled_key);
            }
        }
        Ok(found)
    }
}
