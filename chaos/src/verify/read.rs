//! Streaming parser for history files. Errors name the line and field.

use std::borrow::Cow;
use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read as _};
use std::path::{Path, PathBuf};

use serde::de::{Deserializer, Visitor};
use serde::{Deserialize, de};
use serde_json::{Map, Value};

use super::call::{Kind, Outcome};
use super::history::{FORMAT, History, Line, Seat};

/// Maximum line length; enough for a hold of a thousand named seats.
pub const MAX_LINE_BYTES: usize = 64 << 10;

/// Maximum calls per history. At about 500 bytes each including indexes, they need 2.5 GB.
pub const MAX_CALLS: usize = 5_000_000;

/// Maximum file size, about twice that of five million calls. It also bounds the line and seat
/// counters and the memory for names.
pub const MAX_BYTES: u64 = 4 << 30;

/// Maximum seats per call.
pub const MAX_SEATS: usize = 1_000;

/// Longest name of a trip, hold or seat, in bytes.
pub const MAX_NAME_BYTES: usize = 256;

/// Parsing stops after this many invalid lines.
pub const MAX_BAD_LINES: usize = 20;

/// An invalid line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadLine {
    /// The file.
    pub file: PathBuf,
    /// Line number from 1, or 0 for the whole file.
    pub line: usize,
    /// The invalid field, or empty for the whole line.
    pub field: &'static str,
    /// What is wrong with it, and what is allowed.
    pub reason: String,
}

impl fmt::Display for BadLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.file.display())?;
        if self.line > 0 {
            write!(f, ":{}", self.line)?;
        }
        f.write_str(": ")?;
        if !self.field.is_empty() {
            write!(f, "{}: ", self.field)?;
        }
        f.write_str(&self.reason)
    }
}

impl std::error::Error for BadLine {}

/// Field name and error message.
type Wrong = (&'static str, String);

/// Reads a file.
///
/// # Errors
/// Every line that cannot be used, up to [`MAX_BAD_LINES`].
pub fn read_file(path: &Path) -> Result<History, Vec<BadLine>> {
    let bad = |reason: String| vec![BadLine { file: path.to_owned(), line: 0, field: "", reason }];
    let file = File::open(path).map_err(|error| bad(format!("cannot be read: {error}")))?;
    read(path, BufReader::with_capacity(1 << 20, file))
}

/// Reads a history from `from`, using `path` in errors.
///
/// # Errors
/// As [`read_file`].
pub fn read(path: &Path, from: impl BufRead) -> Result<History, Vec<BadLine>> {
    read_up_to(MAX_BYTES, path, from)
}

fn read_up_to(most_bytes: u64, path: &Path, from: impl BufRead) -> Result<History, Vec<BadLine>> {
    // One byte past the limit tells a history that is too long from one that just fits.
    let mut from = from.take(most_bytes + 1);
    let mut history = History::default();
    let mut bad = Vec::new();
    let mut bytes = Vec::new();
    let mut number = 0;
    loop {
        number += 1;
        let taken = match next_line(&mut from, &mut bytes) {
            Ok(_) if from.limit() == 0 => {
                let reason =
                    format!("there are more than {most_bytes} bytes: split the history by trip");
                bad.push(BadLine { file: path.to_owned(), line: number, field: "", reason });
                break;
            }
            Ok(false) => break,
            Ok(true) => take(&mut history, number, &bytes),
            Err(error) => Err(("", format!("cannot be read: {error}"))),
        };
        if let Err((field, reason)) = taken {
            bad.push(BadLine { file: path.to_owned(), line: number, field, reason });
            if bad.len() == MAX_BAD_LINES || bytes.len() > MAX_LINE_BYTES {
                break;
            }
        }
    }
    if bad.is_empty() { Ok(history) } else { Err(bad) }
}

/// Reads a line without its newline, truncating an overlong one. Returns false at EOF.
fn next_line(from: &mut impl BufRead, bytes: &mut Vec<u8>) -> io::Result<bool> {
    bytes.clear();
    from.take(MAX_LINE_BYTES as u64 + 1).read_until(b'\n', bytes)?;
    let any = !bytes.is_empty();
    if bytes.last() == Some(&b'\n') {
        bytes.pop();
    }
    Ok(any)
}

fn take(history: &mut History, number: usize, bytes: &[u8]) -> Result<(), Wrong> {
    if bytes.len() > MAX_LINE_BYTES {
        return Err(("", format!("the line is longer than {MAX_LINE_BYTES} bytes")));
    }
    if bytes.iter().all(u8::is_ascii_whitespace) {
        return Ok(());
    }
    if number == 1
        && let Some(flags) = header(bytes)?
    {
        (history.complete, history.deadlines_move) = flags;
        return Ok(());
    }
    if history.calls().len() == MAX_CALLS {
        return Err((
            "",
            format!("there are more than {MAX_CALLS} calls: split the history by trip"),
        ));
    }
    let raw: RawLine<'_> = match serde_json::from_slice(bytes) {
        Ok(raw) => raw,
        Err(error) => return Err(why(bytes, &error)),
    };
    history.add(number as u32, &raw.check()?);
    if let Some(until_ms @ 1..) = raw.postponed_to_ms {
        history.postpone(&raw.hold, until_ms);
    }
    Ok(())
}

/// Parses a header's `complete` and `deadlines_move`; `None` if the line is not a header.
fn header(bytes: &[u8]) -> Result<Option<(bool, bool)>, Wrong> {
    let Ok(line) = serde_json::from_slice::<Map<String, Value>>(bytes) else { return Ok(None) };
    let Some(format) = line.get("history").filter(|_| !line.contains_key("kind")) else {
        return Ok(None);
    };
    if format.as_u64() != Some(FORMAT.into()) {
        return Err(("history", format!("is {}; expected {FORMAT}", shown(format))));
    }
    let flag = |name: &'static str| {
        let value = line.get(name).unwrap_or(&Value::Bool(false));
        value
            .as_bool()
            .ok_or_else(|| (name, format!("is {}; expected true or false", shown(value))))
    };
    Ok(Some((flag("complete")?, flag("deadlines_move")?)))
}

/// An unvalidated line. Unknown fields are ignored.
#[derive(Deserialize)]
struct RawLine<'a> {
    kind: Kind,
    outcome: Outcome,
    #[serde(borrow)]
    trip: Cow<'a, str>,
    #[serde(borrow)]
    hold: Cow<'a, str>,
    #[serde(borrow, default)]
    seats: Vec<Seat<'a>>,
    #[serde(default)]
    legs: Option<(u16, u16)>,
    invoked_us: u64,
    #[serde(default)]
    completed_us: Option<u64>,
    #[serde(default)]
    again: bool,
    #[serde(default)]
    reacquired: bool,
    #[serde(borrow, default)]
    code: Option<Cow<'a, str>>,
    #[serde(default)]
    shard: Option<u32>,
    #[serde(default)]
    ttl_ms: Option<u64>,
    #[serde(default)]
    position: Option<u64>,
    #[serde(default)]
    fence: Option<u64>,
    #[serde(default)]
    expires_at_ms: Option<u64>,
    #[serde(default)]
    at_ms: Option<u64>,
    #[serde(default)]
    postponed_to_ms: Option<u64>,
}

impl RawLine<'_> {
    fn check(&self) -> Result<Line<'_>, Wrong> {
        for (field, name) in [("trip", &self.trip), ("hold", &self.hold)] {
            if name.is_empty() || name.len() > MAX_NAME_BYTES {
                let bytes = name.len();
                return Err((field, format!("has {bytes} bytes; expected 1 to {MAX_NAME_BYTES}")));
            }
        }
        if self.kind == Kind::Hold && self.seats.is_empty() {
            return Err(("seats", "is empty; a hold needs at least one seat".to_owned()));
        }
        if self.seats.len() > MAX_SEATS {
            let seats = self.seats.len();
            return Err(("seats", format!("has {seats} seats; the limit is {MAX_SEATS}")));
        }
        if let Some((from, to)) = self.legs
            && from >= to
        {
            return Err(("legs", format!("is [{from}, {to}], the first must be smaller")));
        }
        let completed_us = match (self.completed_us, self.outcome) {
            (Some(completed_us), _) => completed_us,
            (None, Outcome::Unknown) => self.invoked_us,
            (None, _) => {
                return Err((
                    "completed_us",
                    "is missing; required unless the outcome is unknown".to_owned(),
                ));
            }
        };
        if completed_us < self.invoked_us {
            let reason = format!("is {completed_us}, before invoked_us {}", self.invoked_us);
            return Err(("completed_us", reason));
        }
        Ok(Line {
            kind: self.kind,
            outcome: self.outcome,
            trip: &self.trip,
            hold: &self.hold,
            seats: self.seats.clone(),
            legs: self.legs,
            invoked_us: self.invoked_us,
            completed_us,
            again: self.again,
            reacquired: self.reacquired,
            code: self.code.as_deref().unwrap_or_default(),
            shard: self.shard.unwrap_or(0),
            ttl_ms: self.ttl_ms.unwrap_or(0),
            position: self.position.unwrap_or(0),
            fence: self.fence.unwrap_or(0),
            expires_at_ms: self.expires_at_ms.unwrap_or(0),
            at_ms: self.at_ms.unwrap_or(0),
        })
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for Seat<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(SeatVisitor)
    }
}

struct SeatVisitor;

impl<'de> Visitor<'de> for SeatVisitor {
    type Value = Seat<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a seat's number below 2147483648 or its name of 1 to 256 bytes")
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Self::Value, E> {
        let fits = u32::try_from(number).ok().filter(|number| *number < 1 << 31);
        let wrong = || E::invalid_value(de::Unexpected::Unsigned(number), &self);
        fits.map(Seat::Number).ok_or_else(wrong)
    }

    fn visit_borrowed_str<E: de::Error>(self, name: &'de str) -> Result<Self::Value, E> {
        if name.is_empty() || name.len() > MAX_NAME_BYTES {
            return Err(E::invalid_value(de::Unexpected::Str(name), &self));
        }
        Ok(Seat::Name(Cow::Borrowed(name)))
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<Self::Value, E> {
        if name.is_empty() || name.len() > MAX_NAME_BYTES {
            return Err(E::invalid_value(de::Unexpected::Str(name), &self));
        }
        Ok(Seat::Name(Cow::Owned(name.to_owned())))
    }
}

/// Each field's name, expected values and whether it is required.
const FIELDS: [(&str, &str, bool); 18] = [
    ("kind", "one of hold, confirm, release, extend, cancel, other", true),
    ("outcome", "one of ok, refused, failed, unknown, defect", true),
    ("trip", "a string", true),
    ("hold", "a string", true),
    ("seats", "a list of seat numbers or names", false),
    ("legs", "[from, to], each 0 to 65535, or null for the whole trip", false),
    ("invoked_us", "a non-negative integer", true),
    ("completed_us", "a non-negative integer", false),
    ("again", "true or false", false),
    ("reacquired", "true or false", false),
    ("code", "a string", false),
    ("shard", "an integer from 0 to 4294967295", false),
    ("ttl_ms", "a non-negative integer", false),
    ("position", "a non-negative integer", false),
    ("fence", "a non-negative integer", false),
    ("expires_at_ms", "a non-negative integer", false),
    ("at_ms", "a non-negative integer", false),
    ("postponed_to_ms", "a non-negative integer", false),
];

/// Finds the field that made a line fail to parse.
fn why(bytes: &[u8], error: &serde_json::Error) -> Wrong {
    let Ok(object) = serde_json::from_slice::<Map<String, Value>>(bytes) else {
        return ("", format!("is not a JSON object: {error}"));
    };
    for (field, allowed, required) in FIELDS {
        let Some(value) = object.get(field) else {
            if required {
                return (field, format!("is missing; expected {allowed}"));
            }
            continue;
        };
        if !fits(field, value) {
            return (field, format!("is {}; expected {allowed}", shown(value)));
        }
    }
    ("", error.to_string())
}

/// Truncates a value for an error message.
fn shown(value: &Value) -> String {
    let mut shown = value.to_string();
    shown.truncate(shown.floor_char_boundary(60));
    shown
}

/// Whether a value has the right type for a field.
fn fits(field: &str, value: &Value) -> bool {
    fn is<T: de::DeserializeOwned>(value: &Value) -> bool {
        serde_json::from_value::<T>(value.clone()).is_ok()
    }
    match field {
        "kind" => is::<Kind>(value),
        "outcome" => is::<Outcome>(value),
        "trip" | "hold" => value.is_string(),
        "code" => value.is_string() || value.is_null(),
        "seats" => value
            .as_array()
            .is_some_and(|seats| seats.iter().all(|seat| Seat::deserialize(seat).is_ok())),
        "legs" => is::<Option<(u16, u16)>>(value),
        "again" | "reacquired" => value.is_boolean(),
        "shard" => is::<Option<u32>>(value),
        "invoked_us" => value.is_u64(),
        _ => is::<Option<u64>>(value),
    }
}

#[cfg(test)]
mod tests {
    use super::super::call::Legs;
    use super::*;

    const HOLD: &str = r#"{"kind":"hold","outcome":"ok","trip":"t","hold":"a","seats":[4],"invoked_us":5,"completed_us":9}"#;

    fn read_text(text: &str) -> Result<History, Vec<String>> {
        let read = read(Path::new("h.jsonl"), text.as_bytes());
        read.map_err(|bad| bad.iter().map(BadLine::to_string).collect())
    }

    #[test]
    fn optional_fields_may_be_omitted() {
        let text = format!(
            "{{\"history\":1,\"complete\":true}}\n\n{HOLD}\n{}\n",
            HOLD.replace("[4]", r#"["12\"A",7]"#).replace("\"seats\"", "\"more\":[{}],\"seats\"")
        );
        let history = read_text(&text).unwrap();
        assert!(history.complete);
        let [first, second] = history.calls() else { panic!("two calls") };
        assert_eq!((first.line, second.line, first.legs), (3, 4, Legs::ALL));
        let seats: Vec<String> =
            history.seats(second).iter().map(|seat| history.seat(*seat)).collect();
        assert_eq!(seats, ["12\"A", "7"]);
    }

    #[test]
    fn errors_name_the_line_and_field() {
        let cases = [
            ("nonsense", "h.jsonl:1: is not a JSON object"),
            (
                &HOLD.replace("\"hold\",\"outcome\"", "\"buy\",\"outcome\""),
                "kind: is \"buy\"; expected one of",
            ),
            (&HOLD.replace("\"trip\":\"t\",", ""), "trip: is missing; expected a string"),
            (&HOLD.replace("[4]", "[-4]"), "seats: is [-4]; expected a list"),
            (&HOLD.replace("[4]", "[]"), "seats: is empty"),
            (&HOLD.replace("[4]", "[4],\"legs\":[3,3]"), "legs: is [3, 3], the first"),
            (&HOLD.replace(":9", ":3"), "completed_us: is 3, before invoked_us 5"),
            (&HOLD.replace(",\"completed_us\":9", ""), "completed_us: is missing"),
            (&HOLD.replace(":5", ":\"5\""), "invoked_us: is \"5\"; expected a non-negative"),
            (&HOLD.replace("\"t\"", "\"\""), "trip: has 0 bytes; expected 1 to 256"),
            ("{\"history\":7}", "history: is 7; expected 1"),
            ("{\"history\":\"1\"}", "history: is \"1\"; expected 1"),
            ("{\"history\":1,\"complete\":1}", "complete: is 1; expected true or false"),
        ];
        for (text, expected) in cases {
            let bad = read_text(text).unwrap_err();
            assert!(bad[0].contains(expected), "{text}\n{bad:?}");
        }
    }

    #[test]
    fn a_call_on_the_first_line_is_never_taken_for_a_header() {
        let text = HOLD.replace("{", "{\"history\":1,");
        assert_eq!(read_text(&text).unwrap().calls().len(), 1);
    }

    #[test]
    fn a_history_that_just_fits_is_read_and_a_longer_one_is_refused() {
        let text = format!("{HOLD}\n{HOLD}\n");
        let read = |most| read_up_to(most, Path::new("h.jsonl"), text.as_bytes());
        assert_eq!(read(text.len() as u64).unwrap().calls().len(), 2);
        let bad = read(text.len() as u64 - 1).unwrap_err();
        assert!(bad[0].to_string().contains("more than"), "{bad:?}");
    }

    #[test]
    fn every_bad_line_is_reported_up_to_a_limit() {
        let text = format!("{HOLD}\nnonsense\n{HOLD}\nnonsense\n");
        assert_eq!(read_text(&text).unwrap_err().len(), 2);
        assert_eq!(read_text(&"nonsense\n".repeat(50)).unwrap_err().len(), MAX_BAD_LINES);
    }

    #[test]
    fn written_data_is_read_back_unchanged() {
        let refused = HOLD.replace("\"ok\"", "\"refused\",\"code\":\"SEAT_TAKEN\"");
        let named = HOLD.replace("[4]", r#"["12\"A",7],"legs":[0,3],"position":65536,"ttl_ms":9"#);
        let text = format!("{{\"history\":1,\"complete\":true}}\n{refused}\n{named}\n");
        let write = |history: &History| {
            let mut bytes = Vec::new();
            history.write(&mut bytes).unwrap();
            String::from_utf8(bytes).unwrap()
        };
        let once = write(&read_text(&text).unwrap());
        for kept in ["complete\":true", "SEAT_TAKEN", r#"["12\"A",7]"#, "[0,3]", "65536"] {
            assert!(once.contains(kept), "{kept}\n{once}");
        }
        assert_eq!(write(&read_text(&once).unwrap()), once);
    }

    #[test]
    fn a_line_without_an_end_takes_no_more_memory_than_its_limit() {
        let endless = "x".repeat(10 * MAX_LINE_BYTES);
        assert!(read_text(&endless).unwrap_err()[0].contains("longer than 65536 bytes"));
    }
}
