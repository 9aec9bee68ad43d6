//! Records client calls and writes them as JSON Lines.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::path::Path;

use client_sdk::ids::HoldId;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::time::Instant;

use crate::verify;
use crate::verify::call::{Kind, Outcome};
use crate::verify::history::{FORMAT, FullHeader, FullLine, Header, Line, Seat};

/// One call.
#[derive(Clone, Debug, Serialize)]
pub struct Record {
    /// Sequence number in completion order.
    pub number: u64,
    /// The operation.
    pub kind: Kind,
    /// The trip.
    pub trip: String,
    /// The hold.
    #[serde(serialize_with = "as_text")]
    pub hold: HoldId,
    /// Numbers of the seats.
    pub seats: Vec<u32>,
    /// The legs, from and to.
    pub legs: (u16, u16),
    /// Requested TTL in milliseconds.
    pub ttl_ms: u64,
    /// Whether this is a retry.
    pub again: bool,
    /// Send time, in microseconds since the run started.
    pub invoked_us: u64,
    /// Completion time, on the same clock.
    pub completed_us: u64,
    /// The outcome.
    pub outcome: Outcome,
    /// Error code of an unsuccessful call.
    pub code: String,
    /// The shard that decided.
    pub shard: u32,
    /// Log position.
    pub position: u64,
    /// The fencing token.
    pub fence: u64,
    /// The hold's deadline in log time (Unix ms).
    pub expires_at_ms: u64,
    /// Whether a late confirm reacquired the seats.
    pub reacquired: bool,
}

fn as_text<S: serde::Serializer>(hold: &HoldId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(hold)
}

/// Collects records.
#[derive(Debug)]
pub struct History {
    began: Instant,
    records: Mutex<Vec<Record>>,
}

impl History {
    /// An empty history that begins now.
    #[must_use]
    pub fn begin() -> Self {
        Self { began: Instant::now(), records: Mutex::default() }
    }

    /// Microseconds since it began.
    #[must_use]
    pub fn now_us(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// The instant `ms` milliseconds after the start.
    #[must_use]
    pub fn at_ms(&self, ms: u64) -> Instant {
        self.began + std::time::Duration::from_millis(ms)
    }

    /// Adds a call that has just completed.
    pub fn add(&self, mut record: Record) {
        let mut records = self.records.lock();
        record.number = records.len() as u64;
        record.completed_us = self.now_us();
        records.push(record);
    }

    /// Acknowledged holds of each shard in the last `ms`.
    #[must_use]
    pub fn holds_lately(&self, ms: u64) -> BTreeMap<u32, u64> {
        let since = self.now_us().saturating_sub(ms * 1_000);
        let mut counts = BTreeMap::new();
        let records = self.records.lock();
        for record in records.iter().rev().take_while(|record| record.completed_us >= since) {
            if record.kind == Kind::Hold && record.outcome == Outcome::Ok {
                *counts.entry(record.shard).or_default() += 1;
            }
        }
        counts
    }

    /// All records in completion order.
    #[must_use]
    pub fn records(&self) -> Vec<Record> {
        self.records.lock().clone()
    }
}

/// The history is complete, because only this run's buyers use its trips.
const HEADER: Header = Header { history: FORMAT, complete: true };

/// The deadline that each hold had at the end of the run, in log time (Unix ms).
pub(super) type Deadlines = BTreeMap<HoldId, u64>;

/// Writes a header and one line per record.
///
/// # Errors
/// If the file cannot be written.
pub fn write(records: &[Record], path: &Path) -> io::Result<()> {
    write_with(records, &Deadlines::new(), path)
}

/// Like [`write()`], and states how far outages may have postponed each hold.
pub(super) fn write_with(records: &[Record], deadlines: &Deadlines, path: &Path) -> io::Result<()> {
    let mut file = io::BufWriter::new(std::fs::File::create(path)?);
    serde_json::to_writer(&mut file, &FullHeader { header: HEADER, deadlines_move: true })?;
    file.write_all(b"\n")?;
    for record in records {
        let postponed_to_ms = deadlines.get(&record.hold).copied();
        serde_json::to_writer(&mut file, &FullLine { call: record, postponed_to_ms })?;
        file.write_all(b"\n")?;
    }
    file.flush()
}

/// Converts records for the checker, with line numbers that match the file.
#[must_use]
pub fn recorded(records: &[Record]) -> verify::History {
    let mut history = verify::History::new(HEADER.complete);
    history.deadlines_move = true;
    for (line, record) in (2..).zip(records) {
        let hold = record.hold.to_string();
        history.add(
            line,
            &Line {
                kind: record.kind,
                outcome: record.outcome,
                trip: &record.trip,
                hold: &hold,
                seats: record.seats.iter().map(|&seat| Seat::Number(seat)).collect(),
                legs: Some(record.legs),
                invoked_us: record.invoked_us,
                completed_us: record.completed_us,
                again: record.again,
                reacquired: record.reacquired,
                code: &record.code,
                shard: record.shard,
                ttl_ms: record.ttl_ms,
                position: record.position,
                fence: record.fence,
                expires_at_ms: record.expires_at_ms,
                at_ms: 0,
            },
        );
    }
    history
}
