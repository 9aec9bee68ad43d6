//! A ledger of acknowledged commands, stored as JSON Lines.

use std::fmt::Write as _;
use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::failure::Failure;
use super::line_file::{LineBuffer, push_name};

/// An acknowledged command, or one with an unknown outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Op {
    Held,
    Confirmed,
    Released,
    /// A hold whose reply was lost.
    HoldUnknown,
    /// A confirm whose reply was lost.
    ConfirmUnknown,
    /// A release whose reply was lost.
    ReleaseUnknown,
}

impl Op {
    fn name(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::Confirmed => "confirmed",
            Self::Released => "released",
            Self::HoldUnknown => "hold_unknown",
            Self::ConfirmUnknown => "confirm_unknown",
            Self::ReleaseUnknown => "release_unknown",
        }
    }
}

/// One line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Line {
    pub(crate) op: Op,
    pub(crate) trip: String,
    /// The hold's id, 32 hexadecimal digits.
    pub(crate) hold: String,
    /// Seat numbers.
    pub(crate) seats: Vec<u32>,
    /// The whole trip when absent.
    pub(crate) legs: Option<(u16, u16)>,
    pub(crate) fence: u64,
    /// Shard and log position of the decision.
    pub(crate) shard: u32,
    pub(crate) position: u64,
    pub(crate) ttl_ms: u64,
    /// The confirm reacquired the seats of an expired hold.
    #[serde(default)]
    pub(crate) reacquired: bool,
}

/// Borrowed form of a [`Line`], for writing.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry<'a> {
    pub(crate) op: Op,
    pub(crate) trip: &'a str,
    pub(crate) hold: &'a [u8],
    pub(crate) seat: u32,
    pub(crate) legs: Option<(u16, u16)>,
    pub(crate) fence: u64,
    pub(crate) shard: u32,
    pub(crate) position: u64,
    pub(crate) ttl_ms: u64,
    pub(crate) reacquired: bool,
}

/// One worker's writer. Each hold belongs to one worker, so its lines stay in order.
#[derive(Debug)]
pub(crate) struct LedgerWriter(pub(crate) LineBuffer);

impl LedgerWriter {
    /// Writes a line.
    pub(crate) fn write(&mut self, entry: Entry<'_>) {
        let Entry { op, trip, hold, seat, legs, fence, shard, position, ttl_ms, reacquired } =
            entry;
        // Format JSON directly, because this runs for every command.
        let text = self.0.text();
        let _ = write!(text, "{{\"op\":\"{}\",\"trip\":\"", op.name());
        push_name(text, trip);
        text.push_str("\",\"hold\":\"");
        for byte in hold {
            let _ = write!(text, "{byte:02x}");
        }
        let _ = write!(text, "\",\"seats\":[{seat}],\"legs\":");
        let _ = match legs {
            Some((from, to)) => write!(text, "[{from},{to}]"),
            None => write!(text, "null"),
        };
        let _ = writeln!(
            text,
            ",\"fence\":{fence},\"shard\":{shard},\"position\":{position},\"ttl_ms\":{ttl_ms},\
             \"reacquired\":{reacquired}}}"
        );
        self.0.end_line();
    }
}

/// Reads a ledger, ignoring a truncated last line left by a killed writer.
pub(crate) fn read(path: &Path, mut each: impl FnMut(Line)) -> Result<(), Failure> {
    let shown = path.display();
    let file = File::open(path).map_err(|error| Failure::new(format!("{shown}: {error}")))?;
    let mut lines = BufReader::new(file).lines().enumerate().peekable();
    while let Some((number, text)) = lines.next() {
        let unreadable = |error| Failure::new(format!("{shown}, line {}: {error}", number + 1));
        match serde_json::from_str(&text.map_err(unreadable)?) {
            Ok(line) => each(line),
            Err(_) if lines.peek().is_none() => break,
            Err(error) => {
                return Err(Failure::new(format!("{shown}, line {}: {error}", number + 1)));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::line_file::LineFile;

    #[test]
    fn lines_round_trip_and_a_truncated_tail_is_ignored() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("run.jsonl");
        let ledger = LineFile::create(&path).unwrap();
        let mut ledger_writer = LedgerWriter(ledger.buffer());
        ledger_writer.write(Entry {
            op: Op::Confirmed,
            trip: "a\"b\\c",
            hold: &[0xab; 16],
            seat: 4,
            legs: Some((1, 3)),
            fence: 7,
            shard: 2,
            position: 9,
            ttl_ms: 60_000,
            reacquired: true,
        });
        ledger_writer.0.text().push_str("{\"op\":\"hel");
        drop(ledger_writer);
        ledger.finish().unwrap();
        let mut lines = Vec::new();
        read(&path, |line| lines.push(line)).unwrap();
        assert_eq!(lines.len(), 1);
        assert_eq!((lines[0].trip.as_str(), lines[0].legs), ("a\"b\\c", Some((1, 3))));
        assert_eq!((lines[0].op, lines[0].reacquired), (Op::Confirmed, true));
        assert_eq!(lines[0].hold, "ab".repeat(16));
    }
}
