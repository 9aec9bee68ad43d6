//! The passive trips whose state a replica does not have, whatever their records hold by now.

use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::record::{self, TripRecord};
use crate::ids::LogPosition;
use crate::storage::key_prefix;

/// Why a replica does not have the state of a trip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lack {
    /// The cluster was restored from a backup that lacks the trip.
    LeftOut,
    /// Its record was damaged when the snapshot was loaded. Its position is only an upper bound.
    StandIn,
    /// The replica has skipped its commands up to this one, so its record is out of date.
    Skipped(LogPosition),
}

/// The commands that a replica has skipped since it last had the state of the whole shard.
#[derive(Clone, Copy)]
pub(crate) struct Skips {
    /// Equal on replicas that have skipped the same commands, and never 0.
    pub(crate) digest: u64,
    /// The end of the feed before the first one. Other replicas number later changes differently.
    pub(crate) common_feed_end: u64,
}

#[derive(Default)]
pub(crate) struct DamagedTrips {
    /// By trip number.
    trips: BTreeMap<u32, Lack>,
    skips: Option<Skips>,
}

impl DamagedTrips {
    pub(crate) fn get(&self, number: u32) -> Option<Lack> {
        self.trips.get(&number).copied()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (u32, Lack)> {
        self.trips.iter().map(|(&number, &lack)| (number, lack))
    }

    pub(crate) fn skips(&self) -> Option<Skips> {
        self.skips
    }

    pub(crate) fn insert(&mut self, number: u32, lack: Lack) {
        self.trips.insert(number, lack);
    }

    /// Notes a skipped command. `feed_end` is the end of the replica's feed before it.
    pub(crate) fn skip(&mut self, number: u32, position: LogPosition, feed_end: u64) {
        self.trips.insert(number, Lack::Skipped(position));
        let skips = self.skips.get_or_insert(Skips { digest: 0, common_feed_end: feed_end });
        skips.digest = xxh3_64_with_seed(&position.packed().to_le_bytes(), skips.digest).max(1);
    }

    /// Forgets a trip that is removed.
    pub(crate) fn remove(&mut self, number: u32) {
        self.trips.remove(&number);
        if !self.trips.values().any(|lack| matches!(lack, Lack::Skipped(_))) {
            self.skips = None;
        }
    }
}

/// The trip's id, if this snapshot record takes the place of a damaged trip.
#[must_use]
pub fn left_out_trip<'a>(key: &'a [u8], value: &[u8]) -> Option<&'a str> {
    let id = key.strip_prefix(&[key_prefix::TRIP])?;
    let Ok(TripRecord::LeftOut(_)) = record::decode_trip(value) else { return None };
    std::str::from_utf8(id).ok()
}
