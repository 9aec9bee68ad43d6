//! Every id that the trip knows: of live holds, and of what is finished but still remembered (`memory.rs`).

use std::borrow::Cow;

use mutants::{Mutant, planted};
use proto::ids::{CommandId, HoldId, LogPosition, Timestamp};
use slab::Slab;

use super::idempotency::{Entry, IdempotencyLog, Place};
use crate::collections::id_table::IdTable;
use crate::collections::prefetch::fetch_whole;
use crate::seat_map::codec::values::finished;
use crate::seat_map::codec::values::finished::Finished;
use crate::seat_map::codec::values::stored_outcome::StoredOutcome;
use crate::seat_map::model::limits::{
    MAX_PAGES, MAX_REMEMBERED, MIN_REMEMBER_MS, PAGE_ENTRIES, REMEMBER_MS,
};
use crate::seat_map::model::{NONE, Record};

/// Marks a number in the table of ids as a place in the memory instead of a record's slot.
const IS_FINISHED: u32 = 1 << 31;

const _: () =
    assert!(Place::BITS < IS_FINISHED.ilog2(), "a marked place is not the number of a free cell");

/// All known ids.
#[derive(Clone, Debug, Default)]
pub(crate) struct Registry {
    /// From id to the slot of a record, or to a place in the memory when marked.
    ids: IdTable,
    /// Live holds, bookings and blocks.
    records: Slab<Box<Record>>,
    /// What is finished.
    memory: IdempotencyLog,
}

/// What an id stands for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Known<'a> {
    /// A live hold, booking or block: the slot of its record.
    Live(u32),
    /// Something finished.
    Finished(Entry<'a>),
}

/// A hold, booking or block that somebody names, alive or finished.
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

    /// The record in a slot, to change.
    #[inline]
    pub(crate) fn record_mut(&mut self, slot: u32) -> &mut Record {
        &mut self.records[slot as usize]
    }

    /// What is finished, and in which order.
    pub(crate) fn memory(&self) -> &IdempotencyLog {
        &self.memory
    }

    /// The same, for who restores it.
    pub(crate) fn memory_mut(&mut self) -> &mut IdempotencyLog {
        &mut self.memory
    }

    /// Every live record with its slot. The order says nothing: sort before it shows.
    pub(crate) fn records(&self) -> impl Iterator<Item = (u32, &Record)> {
        self.records.iter().map(|(slot, record)| (slot as u32, &**record))
    }

    /// How many live records there are.
    pub(crate) fn record_count(&self) -> usize {
        self.records.len()
    }

    /// How many ids are known.
    pub(crate) fn id_count(&self) -> usize {
        self.ids.len()
    }

    /// What the id stands for at a moment: what has been finished for [`REMEMBER_MS`] is forgotten,
    /// swept or not.
    #[inline]
    pub(crate) fn find(&self, id: CommandId, at: Timestamp) -> Option<Known<'_>> {
        let tagged = self.ids.find(hash(id), |tagged| self.id_of(tagged) == id)?;
        if tagged & IS_FINISHED == 0 {
            return Some(Known::Live(tagged));
        }
        let entry = self.memory.entry(Place::from_number(tagged));
        (!is_forgotten(entry.at(), at)).then_some(Known::Finished(entry))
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
        match self.find(id.into(), at)? {
            Known::Live(slot) => Some(Found { slot, record: Cow::Borrowed(self.record(slot)) }),
            Known::Finished(entry) => match entry.read() {
                Finished::Record(record) => Some(Found { slot: NONE, record: Cow::Owned(record) }),
                Finished::Command { .. } => None,
            },
        }
    }

    /// Asks for the place where an id would be found.
    #[inline]
    pub(crate) fn prefetch(&self, id: CommandId) {
        self.ids.prefetch(hash(id));
    }

    /// The record that is probably that of a live hold, found without a look at it.
    #[inline]
    pub(crate) fn probable_record(&self, id: HoldId) -> Option<u32> {
        let tagged = self.ids.find(hash(id.into()), |_| true)?;
        (tagged & IS_FINISHED == 0).then_some(tagged)
    }

    /// Asks for the record in a slot.
    #[inline]
    pub(crate) fn prefetch_record(&self, slot: u32) {
        fetch_whole(self.record(slot));
    }

    /// Asks for what says where something would be remembered.
    #[inline]
    pub(crate) fn prefetch_memory(&self) {
        self.memory.prefetch();
    }

    /// Asks for what the end of a live hold changes here: its place in the table of ids, and where it would be remembered.
    #[inline]
    pub(crate) fn prefetch_end_of(&self, id: HoldId) {
        self.ids.prefetch(hash(id.into()));
        self.memory.prefetch_end();
    }

    /// Adds a live hold, booking or block whose id is not known.
    #[inline]
    pub(crate) fn insert(&mut self, record: Record) -> u32 {
        let id = record.id.into();
        let slot = self.records.insert(Box::new(record)) as u32;
        self.ids.insert(hash(id), slot);
        slot
    }

    /// Remembers the answer to a command that made no hold and whose id is not known.
    #[inline]
    pub(crate) fn remember(
        &mut self,
        (at, position): (Timestamp, LogPosition),
        id: CommandId,
        fingerprint: u64,
        answer: StoredOutcome,
    ) {
        let what = Finished::Command { id, fingerprint, position, answer };
        let place = self.memory.append(at, |out| finished::put(out, at, &what));
        self.ids.insert(hash(id), mark(place));
        self.forget_beyond_limit();
    }

    /// Moves a live hold, booking or block, whose state says how it ended, to the finished ones.
    pub(crate) fn finish(&mut self, slot: u32, at: Timestamp) {
        let record = *self.records.remove(slot as usize);
        let id = record.id.into();
        let what = Finished::Record(record);
        let place = self.memory.append(at, |out| finished::put(out, at, &what));
        self.ids.replace(hash(id), slot, mark(place));
        self.forget_beyond_limit();
    }

    /// Adds something finished as its bytes, which were checked.
    pub(crate) fn restore(&mut self, at: Timestamp, id: CommandId, bytes: &[u8]) {
        let place = self.memory.append(at, |out| out.extend_from_slice(bytes));
        self.ids.insert(hash(id), mark(place));
        self.forget_beyond_limit();
    }

    /// Brings a finished hold back to life; gives its slot.
    ///
    /// # Panics
    /// If there is no finished hold of this id.
    pub(crate) fn revive(&mut self, hold: HoldId) -> u32 {
        let hash = hash(hold.into());
        let found = self.ids.find(hash, |tagged| self.id_of(tagged) == hold.into());
        let tagged = found.filter(|tagged| tagged & IS_FINISHED != 0);
        let tagged = tagged.expect("only what is finished comes back to life");
        let place = Place::from_number(tagged);
        let Finished::Record(record) = self.memory.entry(place).read() else {
            panic!("only a hold comes back to life")
        };
        self.memory.take_out(place);
        let slot = self.records.insert(Box::new(record)) as u32;
        self.ids.replace(hash, tagged, slot);
        slot
    }

    /// Whether something has been finished for [`REMEMBER_MS`].
    #[inline]
    pub(crate) fn has_old(&self, now: Timestamp) -> bool {
        self.memory.since().is_some_and(|finished| is_forgotten(finished, now))
    }

    /// Forgets what has been finished for [`REMEMBER_MS`].
    #[inline]
    pub(crate) fn forget_old(&mut self, now: Timestamp) {
        self.forget_while(|finished| is_forgotten(finished, now));
    }

    /// Forgets what finished before a moment, but nothing of the last [`MIN_REMEMBER_MS`].
    pub(crate) fn forget_before(&mut self, before: Timestamp, now: Timestamp) {
        let is_young = |at| now.ms_since(at) < MIN_REMEMBER_MS && !planted(Mutant::ForgetsTooSoon);
        self.forget_while(|finished| finished < before && !is_young(finished));
    }

    /// Bytes on the heap, without what records own.
    pub(crate) fn heap_bytes(&self) -> usize {
        let slots = self.records.capacity() * size_of::<(usize, Box<Record>)>();
        let records = slots + self.records.len() * size_of::<Record>();
        self.ids.heap_bytes() + records + self.memory.heap_bytes()
    }

    /// Forgets the oldest page beyond a limit: one by one, each would be looked for by itself.
    #[inline]
    fn forget_beyond_limit(&mut self) {
        while self.memory.len() > MAX_REMEMBERED || self.memory.pages().len() > MAX_PAGES {
            self.forget_page(|_| true);
        }
    }

    /// Forgets what finished first, for as long as `is_over` says so of when it did.
    #[inline]
    fn forget_while(&mut self, is_over: impl Fn(Timestamp) -> bool) {
        while self.memory.since().is_some_and(&is_over) {
            self.forget_page(&is_over);
        }
    }

    /// The same within a page. The places of all its ids are asked for before the first one is needed: they are all
    /// over the table, and nobody has touched them of late.
    fn forget_page(&mut self, is_over: impl FnMut(Timestamp) -> bool) {
        let mut gone = [(0, 0); PAGE_ENTRIES];
        let mut count = 0;
        self.memory.forget_first(is_over, |id, place| {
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
        self.memory.entry(Place::from_number(tagged)).id()
    }
}

/// The number in the table of ids of something finished.
#[inline]
fn mark(place: Place) -> u32 {
    place.number() | IS_FINISHED
}

/// Whether something that finished at `finished` is forgotten at `now`.
fn is_forgotten(finished: Timestamp, now: Timestamp) -> bool {
    finished.plus_ms(REMEMBER_MS) <= now
}

/// Mixes an id to a hash. Ids are random, but some clients count upwards and some keep low bits equal:
/// each half goes through a folded multiplication, which spreads every bit over all others.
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

    /// The table takes the place from the low bits, and tells ids apart by all of them.
    #[test]
    fn ids_that_look_alike_spread_over_the_table() {
        for shift in [0, 32, 60, 64, 100] {
            let ids = (1..=1024_u128).map(|n| HoldId::from_u128(n << shift | 1 << 127));
            let hashes = ids.map(|id| hash(id.expect("it is not zero").into()));
            let (mut places, mut tops) = ([0; 64], [0; 128]);
            for hash in hashes {
                places[hash as usize % 64] += 1;
                tops[(hash >> 25) as usize] += 1;
            }
            assert!(places.iter().all(|&n| n < 48), "1,024 ids over 64 places: {places:?}");
            assert!(tops.iter().all(|&n| n < 32), "1,024 ids over 128 highest bits: {tops:?}");
        }
    }
}
