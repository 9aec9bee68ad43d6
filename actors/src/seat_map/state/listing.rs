//! The live records of a trip by state, buyer and reference, so that a list reads only its page.
//!
//! The first list that needs an index builds it, and the registry then keeps it current. A trip
//! that is never listed has no index to update. The indexes are neither stored nor replicated.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::OnceLock;

use proto::ids::{BuyerId, HoldId};
use xxhash_rust::xxh3::xxh3_64;

use crate::seat_map::model::{HoldState, Record};

/// The fields that have an index.
const FIELDS: [Field; 3] = [Field::State, Field::Buyer, Field::Reference];

#[derive(Clone, Copy)]
enum Field {
    State,
    Buyer,
    Reference,
}

/// A value of a field. Texts are hashed, so a reader must check each record that it finds.
#[derive(Clone, Copy)]
pub(super) struct Key {
    field: Field,
    value: u32,
}

impl Key {
    pub(super) fn state(state: HoldState) -> Self {
        Self { field: Field::State, value: state as u32 }
    }

    pub(super) fn buyer(buyer: &BuyerId) -> Self {
        Self { field: Field::Buyer, value: xxh3_64(buyer.as_str().as_bytes()) as u32 }
    }

    pub(super) fn reference(reference: &str) -> Self {
        Self { field: Field::Reference, value: xxh3_64(reference.as_bytes()) as u32 }
    }
}

impl Field {
    fn value(self, record: &Record) -> u32 {
        match self {
            Self::State => Key::state(record.state).value,
            Self::Buyer => Key::buyer(&record.buyer).value,
            Self::Reference => match record.options() {
                Some(options) => Key::reference(options.reference).value,
                None => Key::reference("").value,
            },
        }
    }

    fn index<'a>(self, records: impl Iterator<Item = &'a Record>) -> Index {
        records.map(|record| (self.value(record), record.id)).collect()
    }
}

/// The value of a field, and the record that has it.
type Index = BTreeSet<(u32, HoldId)>;

/// The indexes of one trip.
#[derive(Clone, Debug, Default)]
pub(super) struct Listings {
    /// In the order of [`FIELDS`].
    indexes: [OnceLock<Index>; FIELDS.len()],
    /// The record that was last borrowed for a change. Its entries may be outdated.
    edited: Option<Edited>,
}

#[derive(Clone, Copy, Debug)]
struct Edited {
    slot: u32,
    /// The values of its fields before the change.
    values: [u32; FIELDS.len()],
}

impl Listings {
    /// The ids above `after` that may have the key, ascending. Also see [`Listings::edited`].
    pub(super) fn ids<'a>(
        &self,
        key: Key,
        after: Option<HoldId>,
        records: impl Iterator<Item = &'a Record>,
    ) -> impl Iterator<Item = HoldId> {
        let index = self.indexes[key.field as usize].get_or_init(|| key.field.index(records));
        let start = match after {
            Some(id) => Excluded((key.value, id)),
            None => Included((key.value, HoldId::from_u128(1).expect("only 0 is not an id"))),
        };
        let entries = index.range((start, Unbounded));
        entries.take_while(move |entry| entry.0 == key.value).map(|entry| entry.1)
    }

    /// The slot of the only record that [`Listings::ids`] can miss.
    pub(super) fn edited(&self) -> Option<u32> {
        self.edited.map(|edited| edited.slot)
    }

    /// Notes that the record in `slot` is about to change. [`Listings::end_edit`] must have run.
    pub(super) fn begin_edit(&mut self, slot: u32, record: &Record) {
        self.edited = Some(Edited { slot, values: FIELDS.map(|field| field.value(record)) });
    }

    /// Updates the entries of the record that was last changed.
    pub(super) fn end_edit<'a>(&mut self, record_in: impl FnOnce(u32) -> &'a Record) {
        let Some(Edited { slot, values }) = self.edited.take() else { return };
        let record = record_in(slot);
        for (field, index) in self.built() {
            let old = values[field as usize];
            let new = field.value(record);
            if old != new {
                index.remove(&(old, record.id));
                index.insert((new, record.id));
            }
        }
    }

    pub(super) fn insert(&mut self, record: &Record) {
        for (field, index) in self.built() {
            index.insert((field.value(record), record.id));
        }
    }

    /// [`Listings::end_edit`] must have run.
    pub(super) fn remove(&mut self, record: &Record) {
        for (field, index) in self.built() {
            index.remove(&(field.value(record), record.id));
        }
    }

    /// Whether the indexes that exist have exactly these records. [`Listings::end_edit`] must have
    /// run.
    pub(super) fn match_records(&mut self, records: &[&Record]) -> bool {
        self.built().all(|(field, index)| *index == field.index(records.iter().copied()))
    }

    /// Bytes on the heap, without the inner nodes of the trees.
    pub(super) fn heap_bytes(&self) -> usize {
        let entries: usize = self.indexes.iter().filter_map(OnceLock::get).map(Index::len).sum();
        size_of::<Self>() + entries * size_of::<(u32, HoldId)>()
    }

    fn built(&mut self) -> impl Iterator<Item = (Field, &mut Index)> {
        let all = FIELDS.into_iter().zip(&mut self.indexes);
        all.filter_map(|(field, index)| Some((field, index.get_mut()?)))
    }
}
