//! Finds the headings of a seat list, and the title above them.

use super::cells::{is_among, keyword};
use super::columns::{Columns, OTHER_SECTION, ROW, SEAT, SECTION, Vocabulary};
use super::records::{Records, cells};
use super::resolve::Resolved;
use super::table::Table;
use crate::limits::{MAX_LAYOUT_NAME_BYTES, MAX_STRING_BYTES};

/// The header must be within this many lines that are not blank.
pub(super) const HEADER_LINES: usize = 20;

pub(super) const DELIMITERS: [u8; 3] = *b",;\t";

/// The headings of a zone that release 0.2.0 read.
const LEGACY_ZONE: &str = "zone zonename category pricezone pricecategory";

/// The release whose rules apply. A stored file keeps the seats that its release read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Release {
    /// Reads a cell such as `-` or `aisle` as a seat.
    V0_2,
    /// Reads `1 à 12` as one seat, and `Total capacity` as a standing area.
    V0_3,
    /// Drops unknown columns and values with a warning.
    V0_5,
    Current,
}

/// The header line of a seat list.
#[derive(Clone)]
pub(super) struct Header<'a> {
    /// The text from the header line on.
    pub(super) table: &'a str,
    pub(super) line: u32,
    pub(super) title: Option<String>,
    /// The lines above it that have other text than the title.
    pub(super) unused_lines: Vec<u32>,
    pub(super) delimiter: u8,
    pub(super) headings: Vec<String>,
    /// `false` if the table's first line is a seat. The headings are then empty texts.
    pub(super) has_headings: bool,
    pub(super) columns: Columns,
    pub(super) release: Release,
    /// `None` under the rules of an earlier release.
    pub(super) resolved: Option<Resolved<'a>>,
}

impl<'a> Header<'a> {
    /// The header of a table under today's rules.
    pub(super) fn of(table: &Table<'a>, columns: Columns, resolved: Resolved<'a>) -> Self {
        let mut header = Self {
            table: table.text,
            line: table.line,
            title: None,
            unused_lines: Vec::new(),
            delimiter: table.delimiter,
            headings: table.headings.clone(),
            has_headings: table.has_headings(),
            columns,
            release: Release::Current,
            resolved: Some(resolved),
        };
        // The mapping may name a column beyond the last heading.
        let width = header.columns.used().into_iter().max().map_or(0, |last| last + 1);
        header.headings.resize(header.headings.len().max(width), String::new());
        table.above.iter().for_each(|(number, line)| header.read_title(*number, line));
        header
    }

    /// Looks for a line with the headings that release 0.5.0 knew.
    pub(super) fn find(text: &'a str, vocabulary: Vocabulary) -> Option<Self> {
        let mut offset = 0;
        let mut above = Vec::new();
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            let table = &text[offset..];
            offset += line.len();
            if is_blank(line) {
                continue;
            }
            if above.len() == HEADER_LINES || line.len() > MAX_STRING_BYTES {
                break;
            }
            let parse =
                |delimiter| Self::new(table, number, delimiter, cells(line, delimiter), vocabulary);
            if let Some(mut header) = DELIMITERS.into_iter().find_map(parse) {
                above.into_iter().for_each(|(number, line)| header.read_title(number, line));
                return Some(header);
            }
            above.push((number, line));
        }
        None
    }

    fn new(
        table: &'a str,
        line: u32,
        delimiter: u8,
        headings: Vec<String>,
        vocabulary: Vocabulary,
    ) -> Option<Self> {
        let keywords = Vec::from_iter(headings.iter().map(|cell| keyword(cell)));
        Some(Self {
            table,
            line,
            title: None,
            unused_lines: Vec::new(),
            delimiter,
            columns: Columns::find(&keywords, vocabulary)?,
            headings,
            has_headings: true,
            release: Release::V0_5,
            resolved: None,
        })
    }

    pub(super) fn records(&self) -> Records<'a> {
        Records::new(self.table, self.delimiter, self.line)
    }

    /// With only the columns that release 0.2.0 read.
    pub(super) fn legacy(self) -> Self {
        let columns = Columns {
            section: self.columns.section.filter(|it| self.is_headed(*it, SECTION)),
            zone: self.columns.zone.filter(|it| self.is_headed(*it, LEGACY_ZONE)),
            last_seat: None,
            capacity: None,
            rank: None,
            attributes: Vec::new(),
            ..self.columns.clone()
        };
        Self { columns, release: Release::V0_2, ..self }
    }

    /// The title is the first cell above the header. Excel reads `sep=;` as the delimiter.
    fn read_title(&mut self, number: u32, line: &str) {
        for cell in cells(line, self.delimiter) {
            let cell = cell.replace(char::is_control, " ");
            let cell = cell[..cell.floor_char_boundary(MAX_LAYOUT_NAME_BYTES)].trim();
            if cell.is_empty() || cell.starts_with("sep=") {
                continue;
            }
            if self.title.is_some() {
                return self.unused_lines.push(number);
            }
            self.title = Some(cell.to_owned());
        }
    }

    /// A section column that is used only if the list is invalid without it. Earlier releases read
    /// such lists without the column, and their seats must keep their names.
    pub(super) fn optional_section(&self) -> Option<usize> {
        let columns = &self.columns;
        let is_optional = columns.vocabulary == Vocabulary::Basic
            && columns.row.is_some_and(|row| self.is_headed(row, ROW))
            && self.is_headed(columns.seat, SEAT);
        columns.section.filter(|it| is_optional && self.is_headed(*it, OTHER_SECTION))
    }

    /// A zone column that is also the section if the list is invalid otherwise. Halls that publish
    /// `zone,row,start,end` call their sections zones, and start each with the same row.
    pub(super) fn zone_as_section(&self) -> Option<usize> {
        let columns = &self.columns;
        let may_be_section = columns.has_range_ends && columns.section.is_none();
        columns.zone.filter(|it| may_be_section && self.is_headed(*it, "zone zona"))
    }

    pub(super) fn with_section(&self, section: Option<usize>) -> Self {
        let mut header = self.clone();
        header.columns.section = section;
        header
    }

    pub(super) fn names_seats_like(&self, other: &Self) -> bool {
        self.line == other.line && self.columns.naming() == other.columns.naming()
    }

    pub(super) fn is_headed(&self, column: usize, names: &str) -> bool {
        is_among(names, &keyword(&self.headings[column]))
    }

    /// Whether the user has stated the meaning of a column.
    pub(super) fn is_mapped(&self, column: usize) -> bool {
        self.resolved.as_ref().and_then(|it| it.column(column)).is_some_and(|it| it.is_mapped)
    }
}

pub(super) fn is_blank(line: &str) -> bool {
    line.chars().all(|it| it.is_whitespace() || matches!(it, ',' | ';' | '"'))
}
