//! Finds the line with the headings of a seat list, even if none of them is known.

use super::cells::keyword;
use super::columns::{Columns, Vocabulary};
use super::header::{DELIMITERS, HEADER_LINES, is_blank};
use super::mapping::{self, Entry, MAX_ENTRIES};
use super::recognition::is_seat_heading;
use super::records::{Records, cells};
use crate::builder::check_count;
use crate::cursor::{ParseError, Place};
use crate::json;
use crate::limits::{MAX_COLUMNS, MAX_STRING_BYTES};

/// The first lines of a file that are not blank.
pub(super) struct Start<'a> {
    lines: Vec<Line<'a>>,
    /// The mappings that the file has, with their lines.
    mappings: Vec<(u32, &'a str)>,
    /// An invalid file of another format has errors that say more than those of a seat list.
    resembles_other_format: bool,
}

struct Line<'a> {
    number: u32,
    text: &'a str,
    /// The file from this line on.
    rest: &'a str,
}

/// A header line, if there is one, and the lines below it.
pub(super) struct Table<'a> {
    pub(super) text: &'a str,
    pub(super) line: u32,
    pub(super) delimiter: u8,
    /// Empty if the first line is a seat.
    pub(super) headings: Vec<String>,
    pub(super) above: Vec<(u32, &'a str)>,
}

/// Why a line is taken for the header, from the weakest reason to the strongest. Of two lines
/// with the same weak reason, the one with more headings wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    /// It is a seat, in a list without headings. The mapping then names positions.
    NoHeadings,
    /// It has only words, and the next line has something like a seat number.
    Shape {
        headings: usize,
    },
    Seat {
        headings: usize,
    },
    /// It has this many of the headings that the mapping names.
    Mapped {
        names: usize,
    },
    CoachAndSeat,
    RowAndSeat,
}

impl<'a> Start<'a> {
    pub(super) fn of(text: &'a str) -> Self {
        let mut lines = Vec::new();
        let mut mappings = Vec::new();
        let mut offset = 0;
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            let rest = &text[offset..];
            offset += line.len();
            if is_blank(line) {
                continue;
            }
            let is_full = lines.len() > HEADER_LINES || mappings.len() > MAX_ENTRIES;
            if is_full || line.len() > MAX_STRING_BYTES {
                break;
            }
            match mapping::in_line(line) {
                Some(mapping) => mappings.push((number, mapping)),
                None => lines.push(Line { number, text: line, rest }),
            }
        }
        let is_drawn = |line: &Line<'_>| {
            let key = line.text.split_once(':').map(|(key, _)| keyword(key));
            matches!(key.as_deref(), Some("name" | "zone"))
        };
        let resembles_other_format = json::is_json(text) || lines.iter().any(is_drawn);
        Self { lines, mappings, resembles_other_format }
    }

    pub(super) fn has_mapping(&self) -> bool {
        !self.mappings.is_empty()
    }

    /// The entries of the caller's mapping, and then those of the file.
    pub(super) fn entries(&self, given: &str) -> Result<Vec<Entry>, ParseError> {
        let mut entries = mapping::parse(given, &Place::File)?;
        for &(line, text) in &self.mappings {
            entries.extend(mapping::parse(text, &Place::Line(line))?);
            check_count("entries in the mapping", entries.len(), MAX_ENTRIES, &Place::Line(line))?;
        }
        Ok(entries)
    }

    /// `None` if no line looks like the start of a table.
    pub(super) fn find_table(&self, entries: &[Entry]) -> Option<Table<'a>> {
        let named = Vec::from_iter(entries.iter().map(|entry| mapping::key(&entry.column)));
        let mut best: Option<(Evidence, usize, u8)> = None;
        for index in 0..self.lines.len() {
            for delimiter in DELIMITERS {
                let Some(evidence) = self.evidence(index, delimiter, &named) else { continue };
                if best.as_ref().is_none_or(|(strongest, ..)| evidence > *strongest) {
                    best = Some((evidence, index, delimiter));
                }
            }
        }
        let (evidence, index, delimiter) = best?;
        let is_weak = evidence < Evidence::Mapped { names: 0 };
        if is_weak && self.resembles_other_format && entries.is_empty() {
            return None;
        }
        let header = &self.lines[index];
        let has_headings = evidence != Evidence::NoHeadings;
        Some(Table {
            text: header.rest,
            line: header.number,
            delimiter,
            headings: if has_headings { cells(header.text, delimiter) } else { Vec::new() },
            above: Vec::from_iter(self.lines[..index].iter().map(|it| (it.number, it.text))),
        })
    }

    fn evidence(&self, index: usize, delimiter: u8, named: &[String]) -> Option<Evidence> {
        let mut line = cells(self.lines[index].text, delimiter);
        line.retain(|cell| !cell.is_empty());
        let keywords = Vec::from_iter(line.iter().map(|cell| keyword(cell)));
        if Columns::find(&keywords, Vocabulary::Basic).is_some() {
            return Some(Evidence::RowAndSeat);
        }
        let headings = line.len();
        // `1A,Coach,no` is a seat, although `Coach` and `No` are also headings.
        let has_only_words = !line.iter().any(|cell| resembles_seat(cell));
        let has_coach_and_seat = Columns::find(&keywords, Vocabulary::Extended).is_some();
        if has_coach_and_seat && has_only_words {
            return Some(Evidence::CoachAndSeat);
        }
        let is_named = |cell: &&String| !named.is_empty() && named.contains(&mapping::key(cell));
        let names = line.iter().take(MAX_COLUMNS).filter(is_named).count();
        if names > 0 && has_only_words && headings > 1 {
            return Some(Evidence::Mapped { names });
        }
        let has_seat = keywords.iter().any(|word| is_seat_heading(word));
        if has_seat && has_only_words && headings > 1 {
            return Some(Evidence::Seat { headings });
        }
        let next = self.lines.get(index + 1).map(|next| cells(next.text, delimiter));
        let precedes_seat = next.iter().flatten().any(|cell| resembles_seat(cell));
        // A single word may be a title, so it has to be known.
        let is_plausible = headings > 1 || has_seat || names > 0;
        let has_shape = has_only_words && precedes_seat && is_plausible;
        if has_shape || has_coach_and_seat {
            return Some(Evidence::Shape { headings });
        }
        // A list of which only the first line has several cells is more likely a drawing.
        let is_next_alike = next.is_some_and(|next| next.len() > 1);
        (headings > 1 && !has_only_words && is_next_alike).then_some(Evidence::NoHeadings)
    }
}

impl<'a> Table<'a> {
    pub(super) fn has_headings(&self) -> bool {
        !self.headings.is_empty()
    }

    pub(super) fn records(&self) -> Records<'a> {
        Records::new(self.text, self.delimiter, self.line)
    }
}

/// Such as `12`, `1-12`, `14A` or `B7`.
fn resembles_seat(cell: &str) -> bool {
    let letters = cell.chars().filter(|it| it.is_alphabetic()).count();
    letters <= 2 && cell.contains(|it: char| it.is_ascii_digit())
}
