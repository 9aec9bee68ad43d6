//! Finds the headings of a seat list, and the title above them.

use super::cells::{is_among, keyword};
use super::columns::{Columns, OTHER_SECTION, ROW, SEAT, SECTION, Vocabulary};
use super::records::cells;
use crate::limits::{MAX_LAYOUT_NAME_BYTES, MAX_STRING_BYTES};

/// The header must be within this many lines that are not blank.
const HEADER_LINES: usize = 20;

const DELIMITERS: [u8; 3] = *b",;\t";

/// The headings of a zone that release 0.2.0 read.
const LEGACY_ZONE: &str = "zone zonename category pricezone pricecategory";

/// The release whose rules apply. A stored file keeps the seats that its release read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Release {
    /// Reads a cell such as `-` or `aisle` as a seat.
    V0_2,
    /// Reads `1 à 12` as one seat, and `Total capacity` as a standing area.
    V0_3,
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
    pub(super) columns: Columns,
    pub(super) release: Release,
}

impl<'a> Header<'a> {
    /// Looks for a line with the headings of a seat list.
    pub(super) fn find(text: &'a str, vocabulary: Vocabulary) -> Option<Self> {
        let mut offset = 0;
        let mut above = Vec::new();
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            let table = &text[offset..];
            offset += line.len();
            if line.chars().all(|it| it.is_whitespace() || matches!(it, ',' | ';' | '"')) {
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
        Some(Self {
            table,
            line,
            title: None,
            unused_lines: Vec::new(),
            delimiter,
            columns: Columns::find(&headings, vocabulary)?,
            headings,
            release: Release::Current,
        })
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
}
