//! An in-memory history with interned names.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::num::NonZeroU64;

use hashbrown::HashTable;
use serde::Serialize;
use xxhash_rust::xxh3::xxh3_64;

use super::call::{Call, Kind, Legs, Outcome, Reason};

/// Flag bit for named seats; the other bits index the name table.
const IS_NAMED: u32 = 1 << 31;

/// The optional first line of a history file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Header {
    /// The version of the format.
    pub history: u32,
    /// Whether the history has every call on its trips, and so must explain every `SEAT_TAKEN`.
    pub complete: bool,
}

/// The version of the format that is read and written.
pub const FORMAT: u32 = 1;

/// A seat as a line names it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Seat<'a> {
    /// By its number in the layout.
    Number(u32),
    /// By its name.
    Name(Cow<'a, str>),
}

/// One call in the file format.
#[derive(Clone, Debug, Serialize)]
pub struct Line<'a> {
    /// The operation.
    pub kind: Kind,
    /// The outcome.
    pub outcome: Outcome,
    /// The trip.
    pub trip: &'a str,
    /// The hold.
    pub hold: &'a str,
    /// The seats; empty means the hold's seats.
    pub seats: Vec<Seat<'a>>,
    /// The legs, from and to; the whole trip when absent.
    pub legs: Option<(u16, u16)>,
    /// Send time in microseconds.
    pub invoked_us: u64,
    /// Reply time in microseconds.
    pub completed_us: u64,
    /// Whether this is a retry.
    pub again: bool,
    /// Whether a late confirm reacquired the seats.
    pub reacquired: bool,
    /// Error code of an unsuccessful call.
    pub code: &'a str,
    /// The shard that decided.
    pub shard: u32,
    /// Requested TTL in milliseconds. Here and in the following fields, 0 means unknown.
    pub ttl_ms: u64,
    /// Log position of the decision.
    pub position: u64,
    /// The fencing token.
    pub fence: u64,
    /// The hold's deadline in log time (Unix ms).
    pub expires_at_ms: u64,
    /// Log time at which it was decided, in Unix milliseconds.
    pub at_ms: u64,
}

impl Line<'_> {
    /// A call with only what the report's charts need.
    pub(crate) fn timed(kind: Kind, outcome: Outcome, invoked_ms: u64, completed_ms: u64) -> Self {
        Self {
            kind,
            outcome,
            invoked_us: invoked_ms * 1_000,
            completed_us: completed_ms * 1_000,
            trip: "",
            hold: "",
            seats: Vec::new(),
            legs: None,
            again: false,
            reacquired: false,
            code: "",
            shard: 0,
            ttl_ms: 0,
            position: 0,
            fence: 0,
            expires_at_ms: 0,
            at_ms: 0,
        }
    }
}

/// The header as it is written.
#[derive(Serialize)]
pub(crate) struct FullHeader {
    #[serde(flatten)]
    pub(crate) header: Header,
    pub(crate) deadlines_move: bool,
}

/// A call as it is written.
#[derive(Serialize)]
pub(crate) struct FullLine<T> {
    #[serde(flatten)]
    pub(crate) call: T,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) postponed_to_ms: Option<u64>,
}

/// A history.
#[derive(Debug, Default)]
pub struct History {
    /// Whether the history has every call on its trips.
    pub complete: bool,
    /// Whether outages may also have postponed the holds that are not in `postponed_to_ms`.
    pub(crate) deadlines_move: bool,
    /// By hold, the latest deadline that an outage may have given it.
    postponed_to_ms: BTreeMap<u32, u64>,
    calls: Vec<Call>,
    seats: Vec<u32>,
    trips: Names,
    holds: Names,
    seat_names: Names,
}

impl History {
    /// Creates an empty history.
    #[must_use]
    pub fn new(complete: bool) -> Self {
        Self { complete, ..Self::default() }
    }

    /// Adds the call from line `number`.
    pub fn add(&mut self, number: u32, line: &Line<'_>) {
        let seats_from = self.seats.len() as u32;
        for seat in &line.seats {
            let number = match seat {
                Seat::Number(number) => *number & !IS_NAMED,
                Seat::Name(name) => self.seat_names.number(name) | IS_NAMED,
            };
            self.seats.push(number);
        }
        self.calls.push(Call {
            line: number,
            kind: line.kind,
            outcome: line.outcome,
            reason: Reason::of(line.code),
            again: line.again,
            reacquired: line.reacquired,
            trip: self.trips.number(line.trip),
            hold: self.holds.number(line.hold),
            seats_from,
            seat_count: line.seats.len() as u16,
            legs: line.legs.map_or(Legs::ALL, |(from, to)| Legs { from, to }),
            shard: line.shard,
            invoked_us: line.invoked_us,
            completed_us: line.completed_us,
            ttl_ms: NonZeroU64::new(line.ttl_ms),
            position: NonZeroU64::new(line.position),
            fence: NonZeroU64::new(line.fence),
            expires_at_ms: NonZeroU64::new(line.expires_at_ms),
            at_ms: NonZeroU64::new(line.at_ms),
        });
    }

    /// Records that outages postponed a hold of this history to `until_ms` at most.
    pub(crate) fn postpone(&mut self, hold: &str, until_ms: u64) {
        if let Some(hold) = self.holds.find(hold) {
            let known_ms = self.postponed_to_ms.entry(hold).or_default();
            *known_ms = until_ms.max(*known_ms);
        }
    }

    /// The latest deadline that an outage may have given a hold: 0 for none, `u64::MAX` for any.
    pub(super) fn postponed_to_ms(&self, hold: u32) -> u64 {
        let unstated_ms = if self.deadlines_move { u64::MAX } else { 0 };
        self.postponed_to_ms.get(&hold).copied().unwrap_or(unstated_ms)
    }

    /// Writes a header and one JSON line per call.
    ///
    /// # Errors
    /// If writing fails.
    pub fn write(&self, to: &mut impl Write) -> io::Result<()> {
        let header = Header { history: FORMAT, complete: self.complete };
        serde_json::to_writer(
            &mut *to,
            &FullHeader { header, deadlines_move: self.deadlines_move },
        )?;
        for call in &self.calls {
            to.write_all(b"\n")?;
            let postponed_to_ms = self.postponed_to_ms.get(&call.hold).copied();
            serde_json::to_writer(&mut *to, &FullLine { call: self.line(call), postponed_to_ms })?;
        }
        to.write_all(b"\n")
    }

    /// Converts a call to the file format.
    fn line(&self, call: &Call) -> Line<'_> {
        let number = |value: Option<NonZeroU64>| value.map_or(0, NonZeroU64::get);
        let seat = |&seat: &u32| match seat & IS_NAMED {
            0 => Seat::Number(seat),
            _ => Seat::Name(Cow::Borrowed(self.seat_names.name(seat & !IS_NAMED))),
        };
        Line {
            kind: call.kind,
            outcome: call.outcome,
            trip: self.trip(call.trip),
            hold: self.hold(call.hold),
            seats: self.seats(call).iter().map(seat).collect(),
            legs: (call.legs != Legs::ALL).then_some((call.legs.from, call.legs.to)),
            invoked_us: call.invoked_us,
            completed_us: call.completed_us,
            again: call.again,
            reacquired: call.reacquired,
            code: if call.reason == Reason::Other { "" } else { call.reason.code() },
            shard: call.shard,
            ttl_ms: number(call.ttl_ms),
            position: number(call.position),
            fence: number(call.fence),
            expires_at_ms: number(call.expires_at_ms),
            at_ms: number(call.at_ms),
        }
    }

    /// All calls, in the order of their lines.
    #[must_use]
    pub fn calls(&self) -> &[Call] {
        &self.calls
    }

    /// The seats that a call names.
    #[must_use]
    pub fn seats(&self, call: &Call) -> &[u32] {
        let from = call.seats_from as usize;
        &self.seats[from..from + usize::from(call.seat_count)]
    }

    /// How many holds there are.
    #[must_use]
    pub fn hold_count(&self) -> usize {
        self.holds.ends.len()
    }

    /// How many trips there are.
    #[must_use]
    pub fn trip_count(&self) -> usize {
        self.trips.ends.len()
    }

    /// A trip's name.
    #[must_use]
    pub fn trip(&self, number: u32) -> &str {
        self.trips.name(number)
    }

    /// A hold's id.
    #[must_use]
    pub fn hold(&self, number: u32) -> &str {
        self.holds.name(number)
    }

    /// A seat's name, or its number as text.
    #[must_use]
    pub fn seat(&self, number: u32) -> String {
        match number & IS_NAMED {
            0 => number.to_string(),
            _ => self.seat_names.name(number & !IS_NAMED).to_owned(),
        }
    }
}

/// A string interner.
#[derive(Debug, Default)]
struct Names {
    text: String,
    /// Where each name ends in the text.
    ends: Vec<usize>,
    numbers: HashTable<u32>,
}

impl Names {
    fn name(&self, number: u32) -> &str {
        let place = number as usize;
        let from = place.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.text[from..self.ends[place]]
    }

    fn find(&self, name: &str) -> Option<u32> {
        self.numbers.find(xxh3_64(name.as_bytes()), |&number| self.name(number) == name).copied()
    }

    fn number(&mut self, name: &str) -> u32 {
        if let Some(number) = self.find(name) {
            return number;
        }
        let number = self.ends.len() as u32;
        self.text.push_str(name);
        self.ends.push(self.text.len());
        let text = &self.text;
        let ends = &self.ends;
        let hash_of = |number: &u32| {
            let place = *number as usize;
            let from = place.checked_sub(1).map_or(0, |before| ends[before]);
            xxh3_64(&text.as_bytes()[from..ends[place]])
        };
        self.numbers.insert_unique(xxh3_64(name.as_bytes()), number, hash_of);
        number
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_keeps_its_number() {
        let mut names = Names::default();
        let numbers: Vec<u32> = (0..1_000).map(|n| names.number(&format!("n{n}"))).collect();
        assert_eq!(numbers, (0..1_000).collect::<Vec<u32>>());
        assert_eq!((names.number("n7"), names.name(999)), (7, "n999"));
    }
}
