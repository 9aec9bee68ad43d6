//! Expected state of each hold according to the history, for comparison with the final state.

use std::collections::BTreeMap;

use client_sdk::ids::HoldId;

use super::history::Record;
use crate::verify::call::{Kind, Outcome};

/// What clients observed about one hold.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The trip.
    pub trip: String,
    /// The hold.
    pub hold: HoldId,
    /// Numbers of its seats.
    pub seats: Vec<u32>,
    /// Its legs, from and to.
    pub legs: (u16, u16),
    /// It was acknowledged.
    pub held: bool,
    /// Its confirm was acknowledged.
    pub confirmed: bool,
    /// Its release was acknowledged.
    pub released: bool,
    /// Its booking was acknowledged as cancelled.
    pub cancelled: bool,
    /// Whether a swap may have changed its seats.
    pub exchanged: bool,
    /// A confirm, release or cancellation whose outcome is not known.
    pub open_end: bool,
}

/// All holds of a history that may exist.
#[must_use]
pub fn entries(records: &[Record]) -> Vec<Entry> {
    let mut entries: BTreeMap<HoldId, Entry> = BTreeMap::new();
    for record in records {
        let entry = entries.entry(record.hold).or_insert_with(|| Entry {
            trip: record.trip.clone(),
            hold: record.hold,
            seats: record.seats.clone(),
            legs: record.legs,
            held: false,
            confirmed: false,
            released: false,
            cancelled: false,
            exchanged: false,
            open_end: false,
        });
        match (record.kind, record.outcome) {
            (Kind::Hold, Outcome::Ok) => entry.held = true,
            (Kind::Confirm, Outcome::Ok) => entry.confirmed = true,
            (Kind::Release, Outcome::Ok) => entry.released = true,
            (Kind::Cancel, Outcome::Ok) => entry.cancelled = true,
            (Kind::Other, Outcome::Ok | Outcome::Unknown) => entry.exchanged = true,
            (Kind::Confirm | Kind::Release | Kind::Cancel, Outcome::Unknown) => {
                entry.open_end = true;
            }
            _ => {}
        }
    }
    entries.into_values().collect()
}
