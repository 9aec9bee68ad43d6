//! The refusal of a seat list whose columns or values are unknown.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::mapping::{self, Meaning};
use super::marks::Mark;
use super::survey::Column;
use super::warnings::quoted;

const MAX_EXAMPLE_CHARS: usize = 64;
/// The message describes this many columns. Its mapping has all of them.
const MAX_DESCRIBED: usize = 4;
/// Further values of a column are reported once these are mapped.
const MAX_UNKNOWN_VALUES: usize = 12;

/// The columns of a seat list, of which some need a meaning.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct OpenMapping {
    /// The mapping to complete: the entries with a `?` for their meaning, and the given ones.
    pub mapping: String,
    /// Whether no column is the seat.
    pub lacks_seat: bool,
    /// Every column that has values.
    pub columns: Vec<ListColumn>,
    /// What a mapping can say of a column.
    pub column_meanings: Vec<&'static str>,
    /// What a mapping can say of a value.
    pub value_meanings: Vec<&'static str>,
}

/// A column of a seat list.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct ListColumn {
    /// What a mapping calls it: its heading, or `#` and its position.
    pub name: String,
    /// Its first different values, at most 32.
    pub examples: Vec<String>,
    /// How it is read. `None` if the mapping has to say that.
    pub meaning: Option<&'static str>,
    /// The values whose meaning the mapping has to state, as a mapping calls them.
    pub unknown_values: Vec<String>,
}

/// The unknown values of each column, by its index.
#[derive(Default)]
pub(super) struct UnknownValues(BTreeMap<usize, Vec<String>>);

impl UnknownValues {
    pub(super) fn add(&mut self, column: usize, value: &str) {
        let values = self.0.entry(column).or_default();
        if values.len() < MAX_UNKNOWN_VALUES {
            let key = mapping::key(value);
            if !values.iter().any(|it| mapping::key(it) == key) {
                values.push(mapping::name(value));
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl OpenMapping {
    /// `meanings` has an element for each column. `given` has the entries of the caller's mapping.
    pub(super) fn new(
        columns: &[Column],
        meanings: &[Option<Meaning>],
        mut unknown: UnknownValues,
        given: &[String],
    ) -> Self {
        let mut listed = Vec::new();
        let mut entries = Vec::new();
        for (index, (column, meaning)) in columns.iter().zip(meanings).enumerate() {
            let unknown_values = unknown.0.remove(&index).unwrap_or_default();
            if column.values.is_empty() && unknown_values.is_empty() {
                continue;
            }
            let name = column.name.clone();
            if meaning.is_none() {
                entries.push(format!("{name}=?"));
            }
            entries.extend(unknown_values.iter().map(|value| format!("{name}:{value}=?")));
            let examples = column.values.iter();
            let examples =
                examples.map(|it| it.chars().take(MAX_EXAMPLE_CHARS).collect()).collect();
            let meaning = meaning.map(Meaning::name);
            listed.push(ListColumn { name, examples, meaning, unknown_values });
        }
        // A long message is cut, so what is new comes first.
        entries.extend_from_slice(given);
        let is_seat = |it: &Option<Meaning>| matches!(it, Some(Meaning::Seat | Meaning::SeatCount));
        Self {
            mapping: entries.join(", ").replace(char::is_control, " "),
            lacks_seat: !meanings.iter().any(is_seat),
            columns: listed,
            column_meanings: Meaning::all().map(|(name, _)| name).collect(),
            value_meanings: Mark::names().collect(),
        }
    }

    /// Short enough for `LayoutFileError.hint`.
    pub(crate) fn hint(&self) -> &'static str {
        if self.columns.iter().all(|it| it.meaning.is_some()) && !self.lacks_seat {
            return "a value can be ignore, blocked or an attribute such as women_only; \
                COLUMN=ignore skips its whole column, and COLUMN=zone makes that the zone";
        }
        "a column can be ignore, section, coach, deck, compartment, row, seat, last_seat, \
        seat_count, zone, capacity, rank, status, blocked, available, attributes, position, berth \
        or an attribute; COLUMN:VALUE=only reads one of several vehicles or halls"
    }
}

impl fmt::Display for OpenMapping {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.lacks_seat {
            f.write_str("no column is known to be the seat; ")?;
        }
        let describe = |column: &ListColumn| {
            let name = quoted(&column.name);
            match (column.meaning, column.examples.first(), column.unknown_values.first()) {
                (None, Some(example), _) => {
                    Some(format!("unknown column {name} (with {})", quoted(example)))
                }
                (_, _, Some(value)) => Some(format!("unknown value {} in {name}", quoted(value))),
                _ => None,
            }
        };
        for cause in self.columns.iter().filter_map(describe).take(MAX_DESCRIBED) {
            write!(f, "{cause}; ")?;
        }
        write!(f, "complete the column mapping \"{}\"", self.mapping)
    }
}
