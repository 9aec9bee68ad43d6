//! Layout errors, with source locations and hints.

use std::{fmt, io};

use strsim::levenshtein;

use super::attribute::Attribute;
use super::limits::MAX_FILE_BYTES;
use super::seat_list::OpenMapping;

/// Maximum items of a list in a message.
const MAX_LISTED: usize = 5;

/// Bytes kept at each end of a message that quotes a long value.
const ABRIDGED_END_BYTES: usize = 600;

/// A layout file could not be read or is invalid.
#[derive(Debug, thiserror::Error)]
#[error("{file}{}: {}", abridged(at), abridged(problem))]
pub struct LayoutError {
    /// The file name given by the caller.
    pub file: String,
    /// The location in the file.
    pub at: Location,
    /// The cause.
    #[source]
    pub problem: Box<Problem>,
}

impl LayoutError {
    /// A suggested fix, if there is one.
    #[must_use]
    pub fn hint(&self) -> Option<String> {
        self.problem.hint()
    }
}

/// A location in a layout file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Location {
    /// Line, from 1.
    pub line: Option<u32>,
    /// Column in characters, from 1.
    pub column: Option<u32>,
    /// The JSON path, such as `coaches[1].rows[0].pattern`.
    pub path: Option<String>,
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, ":{line}")?;
        }
        if let Some(column) = self.column {
            write!(f, ":{column}")?;
        }
        match self.path.as_deref() {
            Some(path) if !path.is_empty() => write!(f, ": {path}"),
            _ => Ok(()),
        }
    }
}

/// The cause of a [`LayoutError`].
#[derive(Debug, thiserror::Error)]
pub enum Problem {
    /// The file cannot be opened or read.
    #[error("cannot be read: {0}")]
    Io(#[from] io::Error),
    /// The file is larger than [`MAX_FILE_BYTES`].
    #[error("the file is {found_bytes} bytes; the limit is {max}", max = MAX_FILE_BYTES)]
    FileTooLarge {
        /// Its size.
        found_bytes: u64,
    },
    /// The file is empty.
    #[error("the file is empty")]
    EmptyFile,
    /// The file is binary, or invalid in the encoding that its byte order mark names.
    #[error("is not UTF-8 text: invalid byte at offset {offset}")]
    NotText {
        /// Offset of the first byte that is not UTF-8 text.
        offset: usize,
    },
    /// The file is not valid JSON.
    #[error("is not valid JSON: {0}")]
    Syntax(String),
    /// An unknown key.
    #[error("unknown key `{key}`; expected one of {}", quoted(allowed))]
    UnknownKey {
        /// The key that was found.
        key: String,
        /// The keys allowed in this position.
        allowed: Vec<&'static str>,
    },
    /// A required key is missing. Any one of the listed keys is enough.
    #[error("`{}` is missing", .0.join("` or `"))]
    MissingKey(Vec<&'static str>),
    /// Two mutually exclusive keys are both present.
    #[error("`{0}` and `{1}` are mutually exclusive")]
    Conflict(&'static str, &'static str),
    /// A value has the wrong type or form.
    #[error("found {found}, expected {allowed}")]
    WrongType {
        /// Description of the actual value.
        found: String,
        /// Description of the expected value.
        allowed: &'static str,
    },
    /// A number or a count outside its limits.
    #[error("{what}: found {found}, expected {min} to {max}")]
    OutOfRange {
        /// The name of the quantity.
        what: &'static str,
        /// The actual value.
        found: i64,
        /// The inclusive minimum.
        min: i64,
        /// The inclusive maximum.
        max: i64,
    },
    /// A name that is empty, too long or not printable.
    #[error("{what} {found:?} {why}")]
    BadName {
        /// The kind of name, such as "seat name".
        what: &'static str,
        /// The name that was found.
        found: String,
        /// The violated rule.
        why: String,
    },
    /// A zone that was not declared.
    #[error("zone `{found}` is not declared; declared zones: {}", quoted(allowed))]
    UnknownZone {
        /// The zone that was found.
        found: String,
        /// The zones of the layout.
        allowed: Vec<String>,
    },
    /// A zone that was declared twice.
    #[error("zone `{0}` is declared twice")]
    DuplicateZone(String),
    /// Numbered seats are assigned to a general-admission zone.
    #[error("zone `{0}` is general admission (it has a capacity) and cannot hold numbered seats")]
    NotNumbered(String),
    /// A row has no zone and there is no default.
    #[error("the row has no zone, and the layout has several: {}", quoted(.0))]
    NoZone(Vec<String>),
    /// A numbered zone without seats.
    #[error("zone `{0}` has no seats and no capacity")]
    UnusedZone(String),
    /// An unknown attribute.
    #[error("`{found}` is not an attribute; expected one of {}", attribute_words())]
    UnknownAttribute {
        /// The word that was found.
        found: String,
    },
    /// A seat has two mutually exclusive attributes.
    #[error("seat {seat} cannot be both {first} and {second}")]
    Contradiction {
        /// The seat.
        seat: String,
        /// One attribute.
        first: &'static str,
        /// The other.
        second: &'static str,
    },
    /// An invalid row pattern.
    #[error("pattern {pattern:?} {why}")]
    BadPattern {
        /// The pattern.
        pattern: String,
        /// The violated rule.
        why: String,
    },
    /// Seat names are used more than once.
    #[error("{}", duplicates(.0))]
    DuplicateSeats(Vec<DuplicateSeat>),
    /// Referenced seats do not exist.
    #[error("unknown seat{} {}", if .0.len() == 1 { "" } else { "s" }, first_few(.0.iter().cloned(), ", "))]
    UnknownSeats(Vec<String>),
    /// The layout has no seats and no general-admission zone.
    #[error("has neither a numbered seat nor a general-admission zone")]
    Empty,
    /// A seat list has columns or values whose meaning the caller has to state.
    #[error("{0}")]
    OpenMapping(OpenMapping),
}

/// A seat name that is used more than once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DuplicateSeat {
    /// The name.
    pub name: String,
    /// Every row that has it, as `deck row` or `row`.
    pub rows: Vec<String>,
}

impl Problem {
    fn hint(&self) -> Option<String> {
        match self {
            Self::UnknownKey { key, allowed } => nearest(key, allowed),
            Self::UnknownZone { found, allowed } => nearest(found, allowed),
            Self::UnknownAttribute { found } => nearest(found, &Attribute::NAMES),
            Self::DuplicateSeats(_) => Some(
                "a `seat_name` such as \"{deck}-{row}{place}\" makes names unique across decks".into(),
            ),
            Self::OpenMapping(open) => Some(open.hint().into()),
            Self::NotText { .. } => Some("save the file as UTF-8".into()),
            Self::NoZone(_) => {
                Some("set `zone` on the row, on its deck, or at the top level".into())
            }
            Self::UnusedZone(zone) => Some(format!(
                "set `capacity` for general admission, or assign rows with \"zone\": \"{zone}\""
            )),
            Self::BadPattern { .. } => Some(
                "use one character per place (\"AB_CD\") or words (\"1..14 _ 15..28\"); `_` is a gap"
                    .into(),
            ),
            _ => None,
        }
    }
}

fn quoted<S: AsRef<str>>(words: &[S]) -> String {
    let words: Vec<String> = words.iter().map(|word| format!("`{}`", word.as_ref())).collect();
    if words.is_empty() { "none".into() } else { words.join(", ") }
}

fn attribute_words() -> String {
    quoted(&Attribute::NAMES)
}

fn duplicates(seats: &[DuplicateSeat]) -> String {
    let listed = seats
        .iter()
        .map(|seat| format!("{} (in {})", seat.name, first_few(seat.rows.iter().cloned(), "; ")));
    format!("{} seat name(s) used more than once: {}", seats.len(), first_few(listed, ", "))
}

fn first_few(items: impl ExactSizeIterator<Item = String>, separator: &str) -> String {
    let more = items.len().saturating_sub(MAX_LISTED);
    let listed = Vec::from_iter(items.take(MAX_LISTED)).join(separator);
    if more == 0 { listed } else { format!("{listed} and {more} more") }
}

/// Omits the middle of a long message.
fn abridged(message: &impl fmt::Display) -> String {
    let text = message.to_string();
    if text.len() <= 2 * ABRIDGED_END_BYTES {
        return text;
    }
    let head = text.floor_char_boundary(ABRIDGED_END_BYTES);
    let tail = text.ceil_char_boundary(text.len() - ABRIDGED_END_BYTES);
    format!("{} … {}", &text[..head], &text[tail..])
}

/// Suggests the closest allowed word, if its edit distance is small.
fn nearest<S: AsRef<str>>(found: &str, allowed: &[S]) -> Option<String> {
    // Edit distance is quadratic, and input this long is not a typo.
    if found.len() > 64 {
        return None;
    }
    allowed
        .iter()
        .map(|word| (levenshtein(&found.to_lowercase(), &word.as_ref().to_lowercase()), word))
        .min_by_key(|(distance, _)| *distance)
        .filter(|(distance, _)| *distance <= 1 + found.len() / 4)
        .map(|(_, word)| format!("did you mean `{}`?", word.as_ref()))
}
