//! Live records and the idempotency log, indexed by id.

use std::borrow::Cow;
use std::sync::OnceLock;

use mutants::{Mutant, planted};
use proto::ids::{CommandId, HoldId, Timestamp};
use slab::Slab;

use super::idempotency::{Entry, IdempotencyLog, Place};
use super::listing::{Key, Listings};
use super::search_keys::NewKeys;
use super::spill::{Spill, Window};
use crate::collections::id_table::IdTable;
use crate::collections::prefetch::fetch_whole;
use crate::seat_map::encoding::finished;
use crate::seat_map::encoding::finished::Finished;
use crate::seat_map::model::limits::{
    MAX_PAGES, MAX_REMEMBERED, MIN_REMEMBER_MS, PAGE_ENTRIES, REMEMBER_MS,
};
use crate::seat_map::model::{NONE, Record, retention_time};

/// Tags an index value as a location in the idempotency log rather than a record slot.
const IS_FINISHED: u32 = 1 << 31;

const _: () =
    assert!(Place::BITS < IS_FINISHED.ilog2(), "a marked place is not the number of a free cell");

/// All known ids.
#[derive(Clone, Debug, Default)]
pub(crate) struct Registry {
    /// Maps an id to a record slot or a tagged location in the idempotency log.
    ids: IdTable,
    /// Live holds, bookings and blocks.
    records: Slab<Box<Record>>,
    /// Further indexes of `records`, once the trip has been listed.
    listings: OnceLock<Box<Listings>>,
    /// Finished records and command outcomes.
    idempotency: IdempotencyLog,
    /// Entries that have left the log.
    pub(crate) spill: Spill,
    /// The retention lag of the trip's settings. Not stored.
    pub(super) lag_ms: u64,
    /// Set while a shard collects them for its search index. Not stored.
    pub(super) new_keys: Option<NewKeys>,
}

/// What is stored under an id, in memory or spilled.
pub(crate) enum Stored {
    /// The slot of a live record.
    Live(u32),
    Finished(Finished),
    /// A deleted trip of the same id used it.
    Retired,
}

/// The result of an id lookup.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Known<'a> {
    /// A live hold, booking or block: the slot of its record.
    Live(u32),
    /// A finished record or command outcome.
    Finished(Entry<'a>),
}

/// A live or finished hold, booking or block.
pub(crate) struct Found<'a> {
    /// The slot of its record; [`NONE`] if it is finished.
    pub(crate) slot: u32,
    /// Its record.
    pub(crate) record: Cow<'a, Record>,
}

impl Registry {
    /// The record in a slot.
    #[inline]
    pub(crate) fn record(&self, slot: u32) -> &Record {
        &self.records[slot as usize]
    }

    /// Mutable access to the record in a slot.
    #[inline]
    pub(crate) fn record_mut(&mut self, slot: u32) -> &mut Record {
        self.update_listings(slot, |listings, record| listings.begin_edit(slot, record));
        &mut self.records[slot as usize]
    }

    /// Tells the listings, if there are any, about the record in `slot`.
    #[inline]
    fn update_listings(&mut self, slot: u32, update: impl FnOnce(&mut Listings, &Record)) {
        let Some(listings) = self.listings.get_mut() else { return };
        let record_in = |slot: u32| -> &Record { &self.records[slot as usize] };
        listings.end_edit(record_in);
        update(listings, record_in(slot));
    }

    /// The live records above `after` that may have the key, by id. [`Registry::unlisted`] may have
    /// it too.
    pub(super) fn listed(&self, key: Key, after: Option<HoldId>) -> impl Iterator<Item = &Record> {
        let records = self.records().map(|(_, record)| record);
        let ids = self.listings.get_or_init(Box::default).ids(key, after, records);
        ids.filter_map(|id| Some(self.record(self.live_slot(id)?)))
    }

    /// The only live record that [`Registry::listed`] can miss.
    pub(super) fn unlisted(&self) -> Option<&Record> {
        Some(self.record(self.listings.get()?.edited()?))
    }

    pub(super) fn listings_match_records(&self) -> bool {
        let Some(mut listings) = self.listings.get().cloned() else { return true };
        listings.end_edit(|slot| self.record(slot));
        listings.match_records(&Vec::from_iter(self.records().map(|(_, record)| record)))
    }

    /// The idempotency log.
    pub(crate) fn idempotency(&self) -> &IdempotencyLog {
        &self.idempotency
    }

    /// Mutable access to the idempotency log, for snapshots and restores.
    pub(crate) fn idempotency_mut(&mut self) -> &mut IdempotencyLog {
        &mut self.idempotency
    }

    /// Live records with their slots. The order is unspecified; sort before exposing it.
    pub(crate) fn records(&self) -> impl Iterator<Item = (u32, &Record)> {
        self.records.iter().map(|(slot, record)| (slot as u32, &**record))
    }

    /// The live records that occupy their places: all but the unseated ones.
    pub(crate) fn seated_records(&self) -> impl Iterator<Item = (u32, &Record)> {
        self.records().filter(|(_, record)| !record.is_unseated())
    }

    /// How many live records there are.
    pub(crate) fn record_count(&self) -> usize {
        self.records.len()
    }

    /// How many ids are known.
    pub(crate) fn id_count(&self) -> usize {
        self.ids.len()
    }

    /// Looks up an id in memory and then in the spill store.
    #[inline]
    pub(crate) fn lookup(&self, id: CommandId, at: Timestamp) -> Option<Stored> {
        match self.find(id, at) {
            Some(Known::Live(slot)) => Some(Stored::Live(slot)),
            Some(Known::Finished(entry)) => Some(Stored::Finished(entry.read())),
            None => self.spill.get(id, retention_time(at, self.lag_ms)),
        }
    }

    /// The slot of a live record.
    #[inline]
    pub(crate) fn live_slot(&self, id: HoldId) -> Option<u32> {
        self.ids.find(hash(id.into()), |tagged| {
            tagged & IS_FINISHED == 0 && self.record(tagged).id == id
        })
    }

    /// Looks up an id in memory. Entries aged [`REMEMBER_MS`] are ignored even before eviction.
    #[inline]
    pub(crate) fn find(&self, id: CommandId, at: Timestamp) -> Option<Known<'_>> {
        let tagged = self.ids.find(hash(id), |tagged| self.id_of(tagged) == id)?;
        if tagged & IS_FINISHED == 0 {
            return Some(Known::Live(tagged));
        }
        let entry = self.idempotency.entry(Place::from_number(tagged));
        (!is_forgotten(entry.at(), retention_time(at, self.lag_ms)))
            .then_some(Known::Finished(entry))
    }

    /// Whether a lookup of `id` leads to `place`. Unlike `find`, it does not scan the page.
    pub(crate) fn resolves_to(&self, id: CommandId, place: Place) -> bool {
        let expected = mark(place);
        self.ids.find(hash(id), |tagged| tagged == expected || self.id_of(tagged) == id)
            == Some(expected)
    }

    /// A hold, booking or block.
    #[inline]
    pub(crate) fn find_hold(&self, id: HoldId, at: Timestamp) -> Option<Found<'_>> {
        match self.lookup(id.into(), at)? {
            Stored::Live(slot) => Some(Found { slot, record: Cow::Borrowed(self.record(slot)) }),
            Stored::Retired => None,
            Stored::Finished(finished) => match finished {
                Finished::Record(record) => Some(Found { slot: NONE, record: Cow::Owned(record) }),
                Finished::Command { .. } => None,
            },
        }
    }

    /// Prefetches the index bucket of an id.
    #[inline]
    pub(crate) fn prefetch(&self, id: CommandId) {
        self.ids.prefetch(hash(id));
    }

    /// The probable slot of a live hold, matched by hash alone.
    #[inline]
    pub(crate) fn probable_record(&self, id: HoldId) -> Option<u32> {
        let tagged = self.ids.find(hash(id.into()), |_| true)?;
        (tagged & IS_FINISHED == 0).then_some(tagged)
    }

    /// Prefetches the record in a slot.
    #[inline]
    pub(crate) fn prefetch_record(&self, slot: u32) {
        fetch_whole(self.record(slot));
    }

    /// Prefetches the header of the open idempotency page.
    #[inline]
    pub(crate) fn prefetch_idempotency(&self) {
        self.idempotency.prefetch();
    }

    /// Prefetches the index bucket and append position that finishing a hold writes.
    #[inline]
    pub(crate) fn prefetch_end_of(&self, id: HoldId) {
        self.ids.prefetch(hash(id.into()));
        self.idempotency.prefetch_end();
    }

    /// Adds a live hold, booking or block whose id is not known.
    #[inline]
    pub(crate) fn insert(&mut self, record: Record) -> u32 {
        if let Some(new_keys) = &mut self.new_keys {
            new_keys.add(&record);
        }
        let id = record.id.into();
        let slot = self.records.insert(Box::new(record)) as u32;
        self.ids.insert(hash(id), slot);
        self.update_listings(slot, Listings::insert);
        slot
    }

    /// Records the outcome of a new command that created no hold.
    #[inline]
    pub(crate) fn remember(&mut self, at: Timestamp, id: CommandId, what: &Finished) {
        let place = self.idempotency.append(at, |out| finished::put(out, at, what));
        self.ids.insert(hash(id), mark(place));
        self.forget_beyond_limit();
    }

    /// Moves a record to the idempotency log. Its final state must already be set.
    pub(crate) fn finish(&mut self, slot: u32, at: Timestamp) {
        self.update_listings(slot, Listings::remove);
        let record = *self.records.remove(slot as usize);
        let id = record.id.into();
        let what = Finished::Record(record);
        let place = self.idempotency.append(at, |out| finished::put(out, at, &what));
        self.ids.replace(hash(id), slot, mark(place));
        self.forget_beyond_limit();
    }

    /// Restores an encoded entry that has been validated.
    pub(crate) fn restore(&mut self, at: Timestamp, id: CommandId, bytes: &[u8]) {
        let place = self.idempotency.append(at, |out| out.extend_from_slice(bytes));
        self.ids.insert(hash(id), mark(place));
        self.forget_beyond_limit();
    }

    /// Makes a finished hold live again and returns its slot.
    pub(crate) fn revive(&mut self, record: Record) -> u32 {
        let id = record.id.into();
        if let Some(tagged) = self.ids.find(hash(id), |tagged| self.id_of(tagged) == id) {
            assert!(tagged & IS_FINISHED != 0, "only finished holds can be revived");
            self.idempotency.take_out(Place::from_number(tagged));
            self.ids.remove(hash(id), tagged);
        }
        self.insert(record)
    }

    /// Removes a live record without remembering it.
    pub(super) fn remove(&mut self, slot: u32) {
        self.update_listings(slot, Listings::remove);
        let record = self.records.remove(slot as usize);
        self.ids.remove(hash(record.id.into()), slot);
    }

    /// Reverts the idempotency log to [`IdempotencyLog::begin_undo`], together with the index.
    pub(super) fn undo_idempotency(&mut self) {
        let pages = self.idempotency.pages_to_undo();
        for (place, entry) in pages.iter().flat_map(|&page| self.idempotency.page(page)) {
            self.ids.remove(hash(entry.id()), mark(place));
        }
        self.idempotency.undo();
        for (place, entry) in pages.iter().flat_map(|&page| self.idempotency.page(page)) {
            self.ids.insert(hash(entry.id()), mark(place));
        }
    }

    /// Whether any entry is at least [`REMEMBER_MS`] old.
    #[inline]
    pub(crate) fn has_old(&self, now: Timestamp) -> bool {
        let now = retention_time(now, self.lag_ms);
        self.idempotency.since().is_some_and(|finished| is_forgotten(finished, now))
    }

    /// Evicts entries that are at least [`REMEMBER_MS`] old.
    #[inline]
    pub(crate) fn forget_old(&mut self, now: Timestamp) {
        let now = retention_time(now, self.lag_ms);
        self.forget_while(|finished| is_forgotten(finished, now));
    }

    /// Evicts entries that finished before `before` and are at least [`MIN_REMEMBER_MS`] old.
    pub(crate) fn forget_before(&mut self, before: Timestamp, now: Timestamp) {
        let is_young = |at| now.ms_since(at) < MIN_REMEMBER_MS && !planted(Mutant::ForgetsTooSoon);
        self.forget_while(|finished| finished < before && !is_young(finished));
    }

    /// Bytes on the heap, without what records own.
    pub(crate) fn heap_bytes(&self) -> usize {
        let slots = self.records.capacity() * size_of::<(usize, Box<Record>)>();
        let records = slots + self.records.len() * size_of::<Record>();
        let listings = self.listings.get().map_or(0, |listings| listings.heap_bytes());
        self.ids.heap_bytes() + records + listings + self.idempotency.heap_bytes()
    }

    #[inline]
    pub(super) fn is_over_limit(&self) -> bool {
        self.idempotency.len() > MAX_REMEMBERED || self.idempotency.pages().len() > MAX_PAGES
    }

    /// Enforces the size limits before cluster version 3, by dropping whole pages.
    #[inline]
    fn forget_beyond_limit(&mut self) {
        while !self.spill.enabled && self.is_over_limit() {
            self.forget_page(|_| true, None);
        }
    }

    /// Evicts the oldest entries while their finish time satisfies `is_over`.
    #[inline]
    fn forget_while(&mut self, is_over: impl Fn(Timestamp) -> bool) {
        while self.idempotency.since().is_some_and(&is_over) {
            self.forget_page(&is_over, None);
        }
    }

    /// Evicts from the first page and spills entries within `window`. Index buckets are scattered
    /// and cold, so all are prefetched first.
    pub(super) fn forget_page(
        &mut self,
        is_over: impl FnMut(Timestamp) -> bool,
        window: Option<Window>,
    ) {
        let mut gone = [(0, 0); PAGE_ENTRIES];
        let mut count = 0;
        self.idempotency.forget_first(is_over, |id, place, entry| {
            if let Some(window) = window {
                self.spill.put(id, entry, window);
            }
            let hash = hash(id);
            self.ids.prefetch(hash);
            gone[count] = (hash, mark(place));
            count += 1;
        });
        gone[..count].iter().for_each(|&(hash, number)| self.ids.remove(hash, number));
    }

    #[inline]
    fn id_of(&self, tagged: u32) -> CommandId {
        if tagged & IS_FINISHED == 0 {
            return self.record(tagged).id.into();
        }
        self.idempotency.entry(Place::from_number(tagged)).id()
    }
}

/// The tagged index value of a location.
#[inline]
fn mark(place: Place) -> u32 {
    place.number() | IS_FINISHED
}

/// Whether an entry's retention period has elapsed.
fn is_forgotten(finished: Timestamp, now: Timestamp) -> bool {
    finished.plus_ms(REMEMBER_MS) <= now
}

/// Mixes an id to a hash. Ids are random, but some clients count upwards and some keep low bits
/// equal: each half goes through a folded multiplication, which spreads every bit over all others.
#[inline]
fn hash(id: CommandId) -> u32 {
    let number = id.as_u128();
    let low = fold(number as u64 ^ 0x9e37_79b9_7f4a_7c15, 0xd1b5_4a32_d192_ed03);
    fold((number >> 64) as u64 ^ low, 0x8ebc_6af0_9c88_c6e3) as u32
}

#[inline]
fn fold(a: u64, b: u64) -> u64 {
    let product = u128::from(a) * u128::from(b);
    (product >> 64) as u64 ^ product as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The table selects a bucket by the low bits and compares the whole hash.
    #[test]
    fn ids_that_look_alike_spread_over_the_table() {
        for shift in [0, 32, 60, 64, 100] {
            let ids = (1..=1024_u128).map(|n| HoldId::from_u128(n << shift | 1 << 127));
            let hashes = ids.map(|id| hash(id.expect("it is not zero").into()));
            let mut places = [0; 64];
            let mut tops = [0; 128];
            for hash in hashes {
                places[hash as usize % 64] += 1;
                tops[(hash >> 25) as usize] += 1;
            }
            assert!(places.iter().all(|&n| n < 48), "1,024 ids over 64 places: {places:?}");
            assert!(tops.iter().all(|&n| n < 32), "1,024 ids over 128 highest bits: {tops:?}");
        }
    }
}
