//! The user's statement of what the columns of a seat list mean.
//!
//! # Example
//! `Coach Code=coach, #4=ignore, Status:held=blocked` names a column by its heading, another by its
//! position, and one value of a third.

use super::cells::{keyword, number};
use super::marks::{Kind, Mark};
use super::warnings::quoted;
use crate::attribute::Attribute;
use crate::builder::{canonical, check_count};
use crate::cursor::{ParseError, Place};
use crate::error::Problem;
use crate::limits::{MAX_COLUMNS, MAX_MAPPING_BYTES};

/// Begins a line above the headings that holds a mapping.
const PREFIX: &str = "columns:";
/// A spreadsheet may save that line with any of its delimiters.
const SEPARATORS: [char; 5] = [',', ';', '\t', '\n', '\r'];
/// The meaning of a value that selects lines.
const ONLY: &str = "only";
/// Fits every column and as many values.
pub(super) const MAX_ENTRIES: usize = 2 * MAX_COLUMNS;
/// Only this much of a heading or value identifies it.
const MAX_NAME_CHARS: usize = 48;

/// What a column is used for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Meaning {
    Ignore,
    Section,
    Coach,
    Deck,
    Compartment,
    Row,
    Seat,
    LastSeat,
    /// The line has the seats from 1 to this number.
    SeatCount,
    Zone,
    Capacity,
    Rank,
    /// Its values set attributes, or keep seats off sale. Several columns may do so.
    Marks(Kind),
}

const MEANINGS: [(&str, Meaning); 19] = [
    ("ignore", Meaning::Ignore),
    ("section", Meaning::Section),
    ("coach", Meaning::Coach),
    ("deck", Meaning::Deck),
    ("compartment", Meaning::Compartment),
    ("row", Meaning::Row),
    ("seat", Meaning::Seat),
    ("last_seat", Meaning::LastSeat),
    ("seat_count", Meaning::SeatCount),
    ("zone", Meaning::Zone),
    ("capacity", Meaning::Capacity),
    ("rank", Meaning::Rank),
    ("status", Meaning::Marks(Kind::Status)),
    ("blocked", Meaning::Marks(Kind::Blocked)),
    ("available", Meaning::Marks(Kind::Available)),
    ("attributes", Meaning::Marks(Kind::Attributes)),
    ("position", Meaning::Marks(Kind::Position)),
    ("berth", Meaning::Marks(Kind::Berth)),
    ("values", Meaning::Marks(Kind::Values)),
];

impl Meaning {
    pub(super) fn all() -> impl Iterator<Item = (&'static str, Self)> {
        let flags = Attribute::ALL.map(|it| (it.name(), Self::Marks(Kind::Flag(it))));
        MEANINGS.into_iter().chain(flags)
    }

    pub(super) fn name(self) -> &'static str {
        let (name, _) = Self::all().find(|(_, it)| *it == self).expect("each meaning has a name");
        name
    }

    /// Whether it divides the vehicle or hall, and so is part of the seat names.
    pub(super) fn divides(self) -> bool {
        matches!(self, Self::Section | Self::Coach | Self::Deck | Self::Compartment)
    }
}

/// One `COLUMN=MEANING` or `COLUMN:VALUE=MEANING`.
pub(super) struct Entry {
    /// A heading, or `#` and a position.
    pub(super) column: String,
    pub(super) target: Target,
    pub(super) at: Place,
    /// As the user wrote it.
    pub(super) text: String,
}

pub(super) enum Target {
    Column(Meaning),
    Value {
        key: String,
        mark: Mark,
    },
    /// Only the lines with this value are read, as in a list of several vehicles.
    Only {
        key: String,
    },
}

impl Entry {
    /// The index of a column that is named by its position.
    pub(super) fn position(&self) -> Option<usize> {
        let position = number(self.column.strip_prefix('#')?)?;
        (position as usize).checked_sub(1)
    }

    pub(super) fn refuse(&self, why: impl Into<String>) -> ParseError {
        refuse(&self.text, why.into(), &self.at)
    }
}

/// Reads a mapping. It skips the entries that still have the `?` of a refusal.
pub(super) fn parse(mapping: &str, at: &Place) -> Result<Vec<Entry>, ParseError> {
    check_count("bytes in the mapping", mapping.len(), MAX_MAPPING_BYTES, at)?;
    let mut entries = Vec::new();
    for text in entry_texts(mapping) {
        let Some((subject, meaning)) = text.rsplit_once('=') else {
            return Err(refuse(text, "is not COLUMN=MEANING or COLUMN:VALUE=MEANING".into(), at));
        };
        let meaning = meaning.trim();
        if meaning == "?" {
            continue;
        }
        let unknown = |allowed: String| {
            let why = format!("has the unknown meaning {}; expected {allowed}", quoted(meaning));
            refuse(text, why, at)
        };
        let (column, value) = subject.split_once(':').unwrap_or((subject, ""));
        let target = if value.trim().is_empty() {
            let wanted = keyword(meaning);
            let found = Meaning::all().find(|(name, _)| keyword(name) == wanted);
            let names = || Vec::from_iter(Meaning::all().map(|(name, _)| name)).join(", ");
            let (_, meaning) = found.ok_or_else(|| unknown(names()))?;
            Target::Column(meaning)
        } else if meaning.eq_ignore_ascii_case(ONLY) {
            Target::Only { key: key(value) }
        } else {
            let names = || Vec::from_iter(Mark::names().chain([ONLY])).join(", ");
            let mark = Mark::parse(meaning).ok_or_else(|| unknown(names()))?;
            Target::Value { key: key(value), mark }
        };
        let column = column.trim().to_owned();
        entries.push(Entry { column, target, at: at.clone(), text: text.to_owned() });
    }
    check_count("entries in the mapping", entries.len(), MAX_ENTRIES, at)?;
    Ok(entries)
}

fn entry_texts(mapping: &str) -> impl Iterator<Item = &str> {
    let is_padding = |it: char| it == '"' || it.is_whitespace();
    mapping.split(SEPARATORS).map(move |it| it.trim_matches(is_padding)).filter(|it| !it.is_empty())
}

fn refuse(entry: &str, why: String, at: &Place) -> ParseError {
    let found = entry.chars().take(80).collect();
    ParseError::new(at.clone(), Problem::BadName { what: "the mapping entry", found, why })
}

/// The mapping in a line of a file, if it has one.
pub(super) fn in_line(line: &str) -> Option<&str> {
    let line = line.trim_start_matches(|it: char| it == '"' || it.is_whitespace());
    let (start, rest) = line.split_at_checked(PREFIX.len())?;
    start.eq_ignore_ascii_case(PREFIX).then_some(rest)
}

/// The line that gives a file this mapping.
pub(super) fn to_line(mapping: &str) -> String {
    let entries = Vec::from_iter(entry_texts(mapping)).join(",");
    format!("{PREFIX}{entries}\n")
}

/// A heading or value as a mapping can name it, without characters that a mapping, a terminal or a
/// shell would interpret. A symbol such as `*` stays as it is.
pub(super) fn name(text: &str) -> String {
    let text = canonical(text);
    let is_symbol = !text.contains(char::is_alphanumeric);
    let is_kept = |it: char| {
        if is_symbol { !it.is_control() } else { it.is_alphanumeric() || "_-./".contains(it) }
    };
    let words = Vec::from_iter(text.split(|it| !is_kept(it)).filter(|it| !it.is_empty()));
    String::from_iter(words.join(" ").chars().take(MAX_NAME_CHARS)).trim().to_owned()
}

/// Equal for the spellings of one heading or value.
pub(super) fn key(text: &str) -> String {
    let name = name(text);
    let word = keyword(&name);
    if word.is_empty() { name } else { word }
}
