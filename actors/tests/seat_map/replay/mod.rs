//! Seeded logs of every released cluster version must lead to the states that a release reached.
//!
//! Never change a digest. If one differs, the change to `apply` needs a new cluster version.

mod commands;
mod history;
mod large_trips;
mod updates;

use std::collections::BTreeSet;

use seatgrid_actors::seat_map::ClusterVersion;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use history::History;

const SEEDS: u64 = 60;

/// Random numbers. They come from a hash, so that no library update can change them.
struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: u32) -> u32 {
        self.0 = xxh3_64_with_seed(b"next", self.0);
        (self.0 % u64::from(limit)) as u32
    }

    fn one_in(&mut self, count: u32) -> bool {
        self.below(count) == 0
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len() as u32) as usize]
    }
}

/// The digest of histories that use every feature of `version`.
fn digest(version: ClusterVersion) -> u64 {
    let mut digest = 0;
    let mut offered = BTreeSet::new();
    let mut accepted = BTreeSet::new();
    for seed in 0..SEEDS {
        let history = History::run(seed, version, version);
        digest ^= history.digest;
        offered.extend(history.features.offered);
        accepted.extend(history.features.accepted);
    }
    assert_eq!(accepted, offered, "a feature that is always refused pins nothing");
    digest
}

#[test]
fn version_1_reaches_the_released_states() {
    assert_eq!(digest(ClusterVersion::V1), 11496015366033720499);
}

#[test]
fn version_2_reaches_the_released_states() {
    assert_eq!(digest(ClusterVersion::V2), 15177201464032598850);
}

#[test]
fn version_3_reaches_the_released_states() {
    assert_eq!(digest(ClusterVersion::V3), 4955266027793254344);
}

#[test]
fn version_4_reaches_the_released_states() {
    assert_eq!(digest(ClusterVersion::V4), 11913774915246448830);
}

#[test]
fn version_5_reaches_the_released_states() {
    assert_eq!(digest(ClusterVersion::V5), 11966372887203273014);
}

#[test]
fn version_6_reaches_the_released_states() {
    assert_eq!(digest(ClusterVersion::V6), 8288975735891390580);
}

#[test]
fn version_7_reaches_the_released_states() {
    assert_eq!(digest(ClusterVersion::V7), 3844003896532643448);
}

/// Otherwise the digests would not notice a rule that is applied to older entries. Version 2 has
/// changed only formats.
#[test]
fn the_rules_of_the_next_version_change_each_history() {
    for number in 2..7 {
        let version = ClusterVersion::new(number).unwrap();
        let next = ClusterVersion::new(number + 1).unwrap();
        let differs = |seed| {
            History::run(seed, version, version).digest != History::run(seed, version, next).digest
        };
        assert!((0..SEEDS).any(differs), "version {version}");
    }
}
