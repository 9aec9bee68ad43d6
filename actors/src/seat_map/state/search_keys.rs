//! The buyers and references of a trip, as keys for its shard's search index.
//!
//! A key is a hash, so it says only that a trip may match. Keys are neither stored nor replicated.
//! A shard reads all keys of a trip once, and then takes the new ones after each command.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::map::SeatMap;
use crate::collections::InlineVec;
use crate::seat_map::encoding::finished;
use crate::seat_map::encoding::record::Searchable;
use crate::seat_map::model::Record;

/// Seeds that keep a buyer apart from a reference of the same text.
const BUYER_SEED: u64 = 0;
const REFERENCE_SEED: u64 = 1;

/// Turns the key of a live record into that of an ended one. Any value but zero works.
const ENDED_MASK: u32 = 0x9e37_79b9;

/// A record has at most two keys. With twice as many for each known id, at least half are outdated.
const MAX_KEYS_PER_ID: usize = 4;

/// So few keys are not worth reading all records again.
const MIN_OUTDATED_KEYS: usize = 256;

/// The hash of a buyer or a reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SearchKey(pub(crate) u32);

impl SearchKey {
    /// The keys of a live record with these texts. An empty text has none.
    #[inline]
    pub fn of(buyer: &str, reference: &str) -> impl Iterator<Item = Self> + use<> {
        let key = |text: &str, seed| match text {
            "" => None,
            text => Some(Self(xxh3_64_with_seed(text.as_bytes(), seed) as u32)),
        };
        key(buyer, BUYER_SEED).into_iter().chain(key(reference, REFERENCE_SEED))
    }

    /// The key of an ended record with the same text. Most searches want only live ones, and need
    /// not load a trip on which the buyer's hold has expired.
    #[must_use]
    pub fn ended(self) -> Self {
        Self(self.0 ^ ENDED_MASK)
    }
}

/// All keys of a trip.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SearchKeys {
    /// Ascending, and each once.
    pub keys: Vec<SearchKey>,
    /// Whether it has a live hold or a booking, with or without a key.
    pub has_bookings: bool,
}

impl SearchKeys {
    /// Call [`SearchKeys::sorted`] after the last record.
    #[inline]
    pub(in crate::seat_map) fn add(&mut self, record: Searchable<'_>) {
        let is_live = record.state.class().is_some();
        for key in SearchKey::of(record.buyer, record.reference) {
            self.keys.push(if is_live { key } else { key.ended() });
        }
        self.has_bookings |= record.state.counts_for_buyer();
    }

    pub(in crate::seat_map) fn sorted(mut self) -> Self {
        self.keys.sort_unstable();
        self.keys.dedup();
        self
    }
}

/// The keys of the records that have become live, or have got another buyer.
#[derive(Clone, Debug, Default)]
pub(crate) struct NewKeys {
    keys: InlineVec<SearchKey, 4>,
    /// How many have been taken since the collection began.
    taken: u32,
}

impl NewKeys {
    #[inline]
    pub(super) fn add(&mut self, record: &Record) {
        let Searchable { buyer, reference, .. } = searchable(record);
        SearchKey::of(buyer, reference).for_each(|key| self.keys.push(key));
    }
}

#[inline]
fn searchable(record: &Record) -> Searchable<'_> {
    Searchable { state: record.state, buyer: record.buyer.as_str(), reference: record.reference() }
}

impl SeatMap {
    /// The keys of all records that [`SeatMap::list_holds`] can return. Visits every record.
    #[doc(hidden)]
    #[must_use]
    pub fn search_keys(&self) -> SearchKeys {
        let mut keys = SearchKeys::default();
        self.registry.records().for_each(|(_, record)| keys.add(searchable(record)));
        for (_, entry) in self.registry.idempotency().iter() {
            let ended =
                finished::skim(entry.0).expect("entries are validated before they are kept");
            if let Some(record) = ended {
                keys.add(record);
            }
        }
        keys.sorted()
    }

    /// Starts to collect keys for [`SeatMap::take_new_keys`].
    #[doc(hidden)]
    pub fn collect_new_keys(&mut self) {
        self.registry.new_keys = Some(NewKeys::default());
    }

    /// The keys that commands have added since the last call. They also stand for their records
    /// once those have ended.
    ///
    /// `None` asks the caller to start again from [`SeatMap::search_keys`]: no keys were collected,
    /// or most of those that it has taken are outdated.
    #[doc(hidden)]
    #[inline]
    pub fn take_new_keys(&mut self) -> Option<InlineVec<SearchKey, 4>> {
        let max_taken = MAX_KEYS_PER_ID * self.registry.id_count() + MIN_OUTDATED_KEYS;
        let new = self.registry.new_keys.as_mut()?;
        new.taken = new.taken.saturating_add(new.keys.len() as u32);
        if new.taken as usize > max_taken {
            return None;
        }
        Some(std::mem::take(&mut new.keys))
    }

    /// Call this after changing the buyer of a live record.
    pub(in crate::seat_map) fn note_new_buyer(&mut self, slot: u32) {
        if let Some(mut new) = self.registry.new_keys.take() {
            new.add(self.registry.record(slot));
            self.registry.new_keys = Some(new);
        }
    }
}
