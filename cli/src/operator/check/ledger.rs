//! An in-memory ledger, indexed by hold.

use std::collections::HashMap;
use std::path::Path;

use client_sdk::ids::HoldId;

use crate::base::failure::Failure;
use crate::base::ledger;
use crate::base::ledger::{Line, Op};

/// Maximum number of violations listed. All are counted.
pub(crate) const MAX_SHOWN: usize = 20;

/// The last acknowledged state of a hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LastState {
    /// Held; may have expired since.
    Held,
    Confirmed,
    Released,
    /// The outcome of the last command is unknown.
    Unknown,
}

/// One hold.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) trip: u32,
    pub(crate) hold: HoldId,
    pub(crate) seats: Vec<u32>,
    pub(crate) legs: Option<(u16, u16)>,
    pub(crate) last_state: LastState,
    /// Log position at which the hold was granted, or 0 if the reply was lost.
    pub(crate) held_at: u64,
    /// The hold expired and the confirm reacquired its seats.
    pub(crate) reacquired: bool,
}

/// All holds in a ledger.
#[derive(Debug, Default)]
pub(crate) struct Ledger {
    pub(crate) trips: Vec<String>,
    pub(crate) holds: Vec<Entry>,
    trip_numbers: HashMap<String, u32>,
    hold_numbers: HashMap<HoldId, usize>,
}

impl Ledger {
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let mut ledger = Self::default();
        let mut bad = 0_u64;
        ledger::read(path, |line| bad += u64::from(!ledger.add(line)))?;
        if bad > 0 {
            let message = format!("{}: {bad} lines have no valid hold id", path.display());
            return Err(Failure::new(message));
        }
        Ok(ledger)
    }

    /// Adds a line. Returns false if its hold id is invalid.
    fn add(&mut self, line: Line) -> bool {
        let Ok(hold) = line.hold.parse::<HoldId>() else { return false };
        let trips = &mut self.trips;
        let trip = *self.trip_numbers.entry(line.trip).or_insert_with_key(|name| {
            trips.push(name.clone());
            trips.len() as u32 - 1
        });
        let fresh = self.holds.len();
        let number = *self.hold_numbers.entry(hold).or_insert(fresh);
        if number == fresh {
            self.holds.push(Entry {
                trip,
                hold,
                seats: line.seats,
                legs: line.legs,
                last_state: LastState::Unknown,
                held_at: 0,
                reacquired: false,
            });
        }
        let entry = &mut self.holds[number];
        entry.last_state = match line.op {
            Op::Held => LastState::Held,
            Op::Confirmed => LastState::Confirmed,
            Op::Released => LastState::Released,
            Op::HoldUnknown | Op::ConfirmUnknown | Op::ReleaseUnknown => LastState::Unknown,
        };
        if line.op == Op::Held {
            entry.held_at = line.position;
        }
        entry.reacquired |= line.reacquired;
        true
    }

    /// Counts the holds with this last state.
    pub(crate) fn count(&self, last_state: LastState) -> usize {
        self.holds.iter().filter(|hold| hold.last_state == last_state).count()
    }

    /// Returns pairs of a booking and a later hold that was granted one of its seats.
    pub(crate) fn double_sales(&self) -> Vec<(usize, usize)> {
        let mut by_seat: HashMap<(u32, u32), Vec<usize>> = HashMap::new();
        for (number, hold) in self.holds.iter().enumerate() {
            for &seat in &hold.seats {
                by_seat.entry((hold.trip, seat)).or_default().push(number);
            }
        }
        let mut pairs = Vec::new();
        for mut holds in by_seat.into_values() {
            if !holds.iter().any(|&hold| self.holds[hold].last_state == LastState::Confirmed) {
                continue;
            }
            holds.sort_by_key(|&hold| self.holds[hold].held_at);
            for (place, &sold) in holds.iter().enumerate() {
                if self.holds[sold].last_state == LastState::Confirmed {
                    let later = holds[place + 1..].iter();
                    pairs.extend(
                        later
                            .filter(|&&other| self.conflicts(sold, other))
                            .map(|&other| (sold, other)),
                    );
                }
            }
        }
        pairs.sort_unstable();
        pairs.dedup();
        pairs
    }

    /// Whether `later`, which was granted after `sold`, should have been refused.
    fn conflicts(&self, sold: usize, later: usize) -> bool {
        let sold = &self.holds[sold];
        let later = &self.holds[later];
        if !overlap(sold.legs, later.legs) || later.held_at == 0 {
            return false;
        }
        // A reacquired booking's seats were free for a while, so only another booking conflicts.
        !sold.reacquired || later.last_state == LastState::Confirmed
    }
}

/// Whether two leg ranges overlap. `None` means all legs.
fn overlap(a: Option<(u16, u16)>, b: Option<(u16, u16)>) -> bool {
    match (a, b) {
        (Some((a_from, a_to)), Some((b_from, b_to))) => a_from < b_to && b_from < a_to,
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(op: Op, hold: u8, seat: u32, legs: Option<(u16, u16)>, position: u64) -> Line {
        Line {
            op,
            trip: "t1".into(),
            hold: format!("{hold:032x}"),
            seats: vec![seat],
            legs,
            fence: position,
            shard: 0,
            position,
            ttl_ms: 60_000,
            reacquired: false,
        }
    }

    /// Operation, hold, seat, legs and log position.
    type TestLine = (Op, u8, u32, Option<(u16, u16)>, u64);

    fn ledger(lines: &[TestLine]) -> Ledger {
        let mut ledger = Ledger::default();
        for &(op, hold, seat, legs, position) in lines {
            assert!(ledger.add(line(op, hold, seat, legs, position)));
        }
        ledger
    }

    #[test]
    fn the_last_line_determines_the_state() {
        let ledger = ledger(&[
            (Op::Held, 1, 4, None, 10),
            (Op::Held, 2, 5, None, 11),
            (Op::Confirmed, 1, 4, None, 12),
            (Op::ReleaseUnknown, 2, 5, None, 0),
        ]);
        assert_eq!((ledger.count(LastState::Confirmed), ledger.count(LastState::Unknown)), (1, 1));
        assert_eq!(ledger.double_sales(), []);
    }

    #[test]
    fn a_seat_that_is_granted_again_after_its_sale_is_found() {
        let ledger = ledger(&[
            (Op::Held, 1, 4, None, 10),
            (Op::Confirmed, 1, 4, None, 12),
            (Op::Held, 2, 4, None, 15),
        ]);
        assert_eq!(ledger.double_sales(), [(0, 1)]);
    }

    #[test]
    fn a_seat_may_be_sold_after_it_was_given_back_and_on_other_legs() {
        let ledger = ledger(&[
            (Op::Held, 1, 4, None, 10),
            (Op::Released, 1, 4, None, 11),
            (Op::Held, 2, 4, Some((0, 2)), 12),
            (Op::Confirmed, 2, 4, Some((0, 2)), 13),
            (Op::Held, 3, 4, Some((2, 3)), 14),
            (Op::Confirmed, 3, 4, Some((2, 3)), 15),
        ]);
        assert_eq!(ledger.double_sales(), []);
    }
}
