//! Parses seat lists: CSV or TSV with one line per seat, as spreadsheets save it.

use std::collections::HashMap;

use csv::StringRecord;
use unicode_normalization::UnicodeNormalization as _;

use super::attribute::Attributes;
use super::builder::{Builder, canonical, check_count, check_name};
use super::cursor::{ParseError, Place};
use super::document::LayoutDocument;
use super::error::Problem;
use super::geometry::{DeckGeometry, SeatGeometry, Source, default_label};
use super::limits::{
    MAX_DISPLAY_LABEL_BYTES, MAX_LAYOUT_NAME_BYTES, MAX_SEAT_NAME_BYTES, MAX_STRING_BYTES,
};
use super::model::{Row, Seat};
use super::seat_cells;

/// The header must be within this many lines that are not blank.
const HEADER_LINES: usize = 20;

const DELIMITERS: [u8; 3] = [b',', b';', b'\t'];

/// The headings of each column, in lower case and without punctuation, the preferred one first.
const SECTION: &[&str] = &["section", "sectionname", "block", "deck", "coach"];
const ROW: &[&str] = &["row", "rownumber", "rowno", "rowname", "rowlabel"];
const SEAT: &[&str] = &["seat", "seatnumber", "seatno", "seatlabel"];
const ZONE: &[&str] = &["zone", "zonename", "category", "pricezone", "pricecategory"];

/// The zone of seats that have none.
const DEFAULT_ZONE: &str = "Standard";

/// The header line of a seat list, and what follows it.
pub(super) struct Header<'a> {
    /// The text from the header line on.
    table: &'a str,
    lines_before: usize,
    title: Option<String>,
    delimiter: u8,
    section: Option<usize>,
    row: usize,
    seat: usize,
    zone: Option<usize>,
}

impl<'a> Header<'a> {
    /// Looks for a line with the headings `row` and `seat`.
    pub(super) fn find(text: &'a str) -> Option<Self> {
        let (mut offset, mut above) = (0, Vec::<&str>::new());
        for (lines_before, line) in text.split_inclusive('\n').enumerate() {
            let table = &text[offset..];
            offset += line.len();
            if line.chars().all(|it| it.is_whitespace() || matches!(it, ',' | ';' | '"')) {
                continue;
            }
            if above.len() == HEADER_LINES || line.len() > MAX_STRING_BYTES {
                break;
            }
            for delimiter in DELIMITERS {
                let headings = Vec::from_iter(cells(line, delimiter).iter().map(heading));
                let column = |names: &[&str]| {
                    names.iter().find_map(|name| headings.iter().position(|it| it == name))
                };
                let (Some(row), Some(seat)) = (column(ROW), column(SEAT)) else { continue };
                let title = above.iter().find_map(|line| title(line, delimiter));
                let (section, zone) = (column(SECTION), column(ZONE));
                let header =
                    Self { table, lines_before, title, delimiter, section, row, seat, zone };
                return Some(header);
            }
            above.push(line);
        }
        None
    }

    /// Reads the seats below the header.
    pub(super) fn read(self, builder: Builder) -> Result<LayoutDocument, ParseError> {
        let mut list = SeatList { builder, ..SeatList::default() };
        let (mut reader, mut record) = (reader(self.table, self.delimiter), StringRecord::new());
        let (mut header, mut lines) = (None, LineCounter::new(&self));
        // Reading from a string cannot fail, since records may differ in length.
        while reader.read_record(&mut record).unwrap_or(false) {
            let line = lines.advance(record.position().map_or(0, |at| at.byte() as usize));
            let source = &self.table.as_bytes()[lines.offset..reader.position().byte() as usize];
            check_quotes(&record, source, line)?;
            let cell = |column: Option<usize>| {
                value(column.and_then(|column| record.get(column)).unwrap_or_default())
            };
            let cells = [self.section, Some(self.row), Some(self.seat), self.zone].map(cell);
            let header = header.get_or_insert_with(|| cells.map(str::to_owned));
            // The header may be repeated on each page.
            if *header == cells || cells == [""; 4] {
                continue;
            }
            match cells.into_iter().chain([cell(Some(0))]).find(|it| seat_cells::is_total(it)) {
                Some(total) => check_total(total, cells, line)?,
                None => list.add_line(cells, line)?,
            }
        }
        list.finish(self.title.as_deref().unwrap_or("Seat list"))
    }
}

/// Finds the line on which a record begins. The CSV reader's own count lags behind blank lines.
struct LineCounter<'a> {
    table: &'a [u8],
    offset: usize,
    line: usize,
}

impl<'a> LineCounter<'a> {
    fn new(header: &Header<'a>) -> Self {
        Self { table: header.table.as_bytes(), offset: 0, line: header.lines_before + 1 }
    }

    fn advance(&mut self, offset: usize) -> u32 {
        let breaks = self.table[offset..].iter().take_while(|byte| matches!(byte, b'\r' | b'\n'));
        let start = offset + breaks.count();
        self.line += self.table[self.offset..start].iter().filter(|byte| **byte == b'\n').count();
        self.offset = start;
        self.line as u32
    }
}

/// A quote that is never closed would take the following seats into its cell.
fn check_quotes(record: &StringRecord, source: &[u8], line: u32) -> Result<(), ParseError> {
    let quotes = source.iter().filter(|byte| **byte == b'"').count();
    if quotes % 2 == 1 && record.as_slice().contains('\n') {
        let (found, allowed) = ("an opening quote".into(), "a closing quote");
        return Err(ParseError::new(Place::Line(line), Problem::WrongType { found, allowed }));
    }
    Ok(())
}

/// A total is skipped only if its line cannot be a seat.
fn check_total(total: &str, [_, row, seat, _]: [&str; 4], line: u32) -> Result<(), ParseError> {
    if row.is_empty() || seat.is_empty() {
        return Ok(());
    }
    let why =
        "marks a total, but the line has a row and a seat; delete the line or change the cell";
    Err(seat_cells::bad_cell("cell", total, why, &Place::Line(line)))
}

fn reader(text: &str, delimiter: u8) -> csv::Reader<&[u8]> {
    let mut builder = csv::ReaderBuilder::new();
    builder.delimiter(delimiter).has_headers(false).flexible(true).from_reader(text.as_bytes())
}

fn cells(line: &str, delimiter: u8) -> StringRecord {
    reader(line, delimiter).into_records().next().and_then(Result::ok).unwrap_or_default()
}

/// A cell without surrounding space. The whole number `12.0` is `12`.
fn value(cell: &str) -> &str {
    let cell = cell.trim();
    cell.strip_suffix(".0").filter(|digits| number(digits).is_some()).unwrap_or(cell)
}

fn heading(cell: &str) -> String {
    cell.chars().filter(|it| it.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The first cell of a line above the header. Excel reads `sep=;` as the delimiter.
fn title(line: &str, delimiter: u8) -> Option<String> {
    let cells = cells(line, delimiter);
    let cell = cells.iter().map(str::trim).find(|cell| !cell.is_empty())?;
    let cell = cell.replace(char::is_control, " ");
    let cell = cell[..cell.floor_char_boundary(MAX_LAYOUT_NAME_BYTES)].trim();
    (!cell.is_empty() && !cell.starts_with("sep=")).then(|| cell.to_owned())
}

#[derive(Default)]
struct SeatList {
    builder: Builder,
    sections: Groups<Groups<Vec<Listed>>>,
    /// The line of each seat name, by canonical form.
    lines: HashMap<String, u32>,
    section_spellings: Spellings,
    zone_spellings: Spellings,
}

/// The first spelling of each name, ignoring case and compatibility forms such as full width.
#[derive(Default)]
struct Spellings(HashMap<String, String>);

impl Spellings {
    fn first(&mut self, name: &str) -> &str {
        let folded = name.nfkc().collect::<String>().to_lowercase();
        self.0.entry(folded).or_insert_with(|| name.to_owned())
    }
}

struct Listed {
    seat: Seat,
    label: String,
    line: u32,
}

/// Named groups in order of first appearance.
#[derive(Default)]
struct Groups<T> {
    groups: Vec<(String, T)>,
    index: HashMap<String, usize>,
}

impl<T: Default> Groups<T> {
    fn entry(&mut self, name: &str) -> (usize, &mut T) {
        let index = *self.index.entry(canonical(name).into_owned()).or_insert(self.groups.len());
        if index == self.groups.len() {
            self.groups.push((name.to_owned(), T::default()));
        }
        (index, &mut self.groups[index].1)
    }
}

impl SeatList {
    fn add_line(
        &mut self,
        [section, row, seats, zone]: [&str; 4],
        line: u32,
    ) -> Result<(), ParseError> {
        let at = &Place::Line(line);
        check_name("row", row, MAX_DISPLAY_LABEL_BYTES, at)?;
        check_name("seat", seats, MAX_SEAT_NAME_BYTES, at)?;
        seat_cells::check_row(row, at)?;
        let labels = seat_cells::seats(seats, at)?;
        labels.iter().try_for_each(|label| self.add([section, row, label.as_str(), zone], line))
    }

    fn add(&mut self, [section, row, label, zone]: [&str; 4], line: u32) -> Result<(), ParseError> {
        let at = &Place::Line(line);
        check_count("seats", self.lines.len() + 1, self.builder.max_seats(), at)?;
        let first = self.sections.groups.first().map_or(section, |(name, _)| name);
        if first.is_empty() != section.is_empty() {
            let found = "seats with and without a section".into();
            let problem =
                Problem::WrongType { found, allowed: "a section on every line or on none" };
            return Err(ParseError::new(at.clone(), problem));
        }
        if !section.is_empty() {
            check_name("section", section, MAX_DISPLAY_LABEL_BYTES, at)?;
        }
        let zone = if zone.is_empty() { DEFAULT_ZONE } else { zone };
        let zone = self.builder.numbered_or_new(self.zone_spellings.first(zone), at)?;
        let section = self.section_spellings.first(section);
        let (index, rows) = self.sections.entry(section);
        let name = match format!("{section}-{row}-{label}") {
            _ if section.is_empty() => format!("{row}-{label}"),
            name if name.len() <= MAX_SEAT_NAME_BYTES => name,
            _ => format!("S{}-{row}-{label}", index + 1),
        };
        check_name("seat name", &name, MAX_SEAT_NAME_BYTES, at)?;
        if let Some(first) = self.lines.insert(canonical(&name).into_owned(), line) {
            let why = format!("is already listed on line {first}");
            let problem = Problem::BadName { what: "seat", found: name, why };
            return Err(ParseError::new(at.clone(), problem));
        }
        let seat = Seat { name, zone, attributes: Attributes::NONE };
        rows.entry(row).1.push(Listed { seat, label: label.to_owned(), line });
        Ok(())
    }

    fn finish(self, title: &str) -> Result<LayoutDocument, ParseError> {
        let mut builder = self.builder;
        builder.geometry.source = Source::Import;
        for (deck, Groups { groups: mut rows, .. }) in self.sections.groups {
            if rows.iter().all(|(name, _)| number(name).is_some()) {
                rows.sort_by_key(|(name, _)| number(name));
            }
            for (name, seats) in rows {
                let at = Place::Line(seats[0].line);
                let (places, labels) = order(seats);
                builder.push_row(Row { name: name.clone(), deck: deck.clone(), places }, &at)?;
                let seats = labels.into_iter().map(|label| SeatGeometry { label, at: [0.0, 0.0] });
                builder.geometry.push_row(name, seats);
            }
            let label = default_label("Section", &deck);
            let geometry = DeckGeometry { label, ..DeckGeometry::default() };
            builder.geometry.end_deck(&deck, &geometry, &Place::File)?;
        }
        builder.finish(title, &Place::File)
    }
}

fn number(text: &str) -> Option<u32> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}

/// Returns the places of a row and the labels of its seats. Numbered seats are sorted, unless they
/// are listed in a walking order such as 5, 3, 1, 2, 4. Missing numbers leave a gap.
fn order(mut seats: Vec<Listed>) -> (Vec<Option<Seat>>, Vec<String>) {
    let steps = |seats: &[Listed]| -> Option<Vec<u32>> {
        let step =
            |pair: &[Listed]| Some(number(&pair[0].label)?.abs_diff(number(&pair[1].label)?));
        seats.windows(2).map(step).collect()
    };
    if steps(&seats).is_some_and(|steps| steps.iter().any(|step| *step > 2)) {
        seats.sort_by_key(|seat| number(&seat.label));
    }
    let steps = steps(&seats).unwrap_or_default();
    let twos = steps.iter().filter(|step| **step == 2).count();
    let usual = if 2 * twos > steps.len() { 2 } else { 1 };
    let (mut places, mut labels) = (Vec::new(), Vec::new());
    for (index, listed) in seats.into_iter().enumerate() {
        places.push(Some(listed.seat));
        labels.push(listed.label);
        if steps.get(index).is_some_and(|step| *step > usual) {
            places.push(None);
        }
    }
    (places, labels)
}
