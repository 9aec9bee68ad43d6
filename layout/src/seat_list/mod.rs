//! Parses seat lists: CSV or TSV with one line per seat, as spreadsheets save it.
//!
//! A new file is read in four steps: [`table`] finds its headings, [`survey`] lists its columns and
//! applies the user's [`mapping`], [`recognition`] and [`resolve`] decide the other columns, and
//! [`line`] reads the seats. A stored file is read by the rules of the release that stored it.

mod adjacency;
mod attributes;
mod cells;
mod columns;
mod header;
mod line;
mod mapping;
mod marks;
mod open_mapping;
mod order;
mod recognition;
mod records;
mod resolve;
mod rows;
mod sections;
mod spellings;
mod survey;
mod table;
mod totals;
mod warnings;

use self::columns::{NUMBER, TABLE, Vocabulary};
use self::header::{Header, Release};
use self::line::LineReader;
use self::mapping::Entry;
pub use self::open_mapping::{ListColumn, OpenMapping};
use self::resolve::Surveyed;
use self::sections::Sections;
use self::table::{Start, Table};
use self::totals::Totals;
use self::warnings::{Warnings, quoted};
use super::builder::Builder;
use super::cursor::{ParseError, Place};
use super::document::LayoutDocument;
use super::error::Problem;
use super::model::Row;

/// `None` if the text has no line that looks like the headings of a seat list.
pub(super) fn read(
    text: &str,
    mapping: &str,
    max_seats: usize,
) -> Option<Result<LayoutDocument, ParseError>> {
    let start = Start::of(text);
    let entries = match start.entries(mapping) {
        Ok(entries) => entries,
        Err(error) => return Some(Err(error)),
    };
    let table = start.find_table(&entries)?;
    Some(read_mapped(&table, &entries, max_seats))
}

fn read_mapped(
    table: &Table<'_>,
    entries: &[Entry],
    max_seats: usize,
) -> Result<LayoutDocument, ParseError> {
    let mut columns = survey::survey(table, entries)?;
    recognition::recognise(&mut columns);
    let given = entries.iter().filter(|entry| matches!(entry.at, Place::File));
    let given = Vec::from_iter(given.map(|entry| entry.text.clone()));
    let surveyed = Surveyed { columns, given, line: table.line };
    let header = |vocabulary| {
        let (columns, resolved) = surveyed.resolve(vocabulary)?;
        Some(Header::of(table, columns, resolved))
    };
    let extended = header(Vocabulary::Extended).or_else(|| header(Vocabulary::Rowless));
    read_either(header(Vocabulary::Basic), extended, max_seats)
        .unwrap_or_else(|| Err(surveyed.refuse_without_seat()))
}

/// Whether the text has a mapping of its own. No release up to 0.5.0 knew such a line.
pub(super) fn has_mapping(text: &str) -> bool {
    Start::of(text).has_mapping()
}

/// The text with a first line that holds the mapping.
pub(super) fn with_mapping(text: &str, mapping: &str) -> String {
    mapping::to_line(mapping) + text
}

/// Gives what release 0.5.0 read. `None` if it found no headings.
pub(super) fn read_as_0_5(
    text: &str,
    max_seats: usize,
) -> Option<Result<LayoutDocument, ParseError>> {
    let header = |vocabulary| Header::find(text, vocabulary);
    read_either(header(Vocabulary::Basic), header(Vocabulary::Extended), max_seats)
}

/// Prefers the seat names of the basic headings, if the list is valid with them.
fn read_either(
    basic: Option<Header<'_>>,
    extended: Option<Header<'_>>,
    max_seats: usize,
) -> Option<Result<LayoutDocument, ParseError>> {
    if let Some(basic) = basic {
        let result = read_list(&basic, max_seats);
        let has_other_names = extended.as_ref().is_some_and(|it| !it.names_seats_like(&basic));
        let is_open =
            result.as_ref().is_err_and(|it| matches!(it.problem(), Problem::OpenMapping(_)));
        if result.is_ok() || is_open || !has_other_names {
            return Some(result);
        }
    }
    Some(read_list(&extended?, max_seats))
}

/// Gives the seats and zones that release 0.3.0 read.
pub(super) fn read_as_0_3(text: &str, max_seats: usize) -> Option<LayoutDocument> {
    let header = Header::find(text, Vocabulary::Basic)?;
    read_list(&Header { release: Release::V0_3, ..header }, max_seats).ok()
}

/// Gives the seats and zones that release 0.2.0 read.
pub(super) fn read_as_0_2(text: &str, max_seats: usize) -> Option<LayoutDocument> {
    read_table(&Header::find(text, Vocabulary::Basic)?.legacy(), max_seats).ok()
}

/// Decides which column is the section, if the headings leave that open.
fn read_list(header: &Header<'_>, max_seats: usize) -> Result<LayoutDocument, ParseError> {
    let read_with = |section, hint: String| {
        let mut document = read_table(&header.with_section(section), max_seats)?;
        document.warnings.push(format!("line {}: {hint}", header.line));
        Ok(document)
    };
    let heading = |column: usize| quoted(&header.headings[column]);
    let read = || read_table(header, max_seats);
    if let Some(column) = header.optional_section() {
        let hint = format!("if {} is the section, name it \"Section\"", heading(column));
        read_with(None, hint).or_else(|_| read())
    } else if let Some(column) = header.zone_as_section() {
        let hint = format!("seats repeat, so {} is also read as the section", heading(column));
        read().or_else(|_| read_with(Some(column), hint))
    } else {
        read()
    }
}

fn read_table(header: &Header<'_>, max_seats: usize) -> Result<LayoutDocument, ParseError> {
    let mut warnings = Warnings::default();
    for &line in &header.unused_lines {
        warnings.add(line, "text above the headings is not used");
    }
    let header = &match header.resolved {
        Some(_) => header.clone(),
        None => attributes::without_misread_columns(header, &mut warnings)?,
    };
    let mut reader = LineReader::new(header);
    let result = read_lines(header, &mut reader, max_seats, &mut warnings);
    // An unknown column may be the cause of any other error, such as a repeated seat.
    if let Some(resolved) = &header.resolved {
        resolved.check(reader.unknown)?;
        let has_single_seats = result.as_ref().is_ok_and(|it| has_single_seats(&it.layout.rows));
        resolved.check_seat(&header.columns, has_single_seats)?;
    }
    let document = result?;
    warn_of_headings(header, &document.layout.rows, &mut warnings);
    Ok(LayoutDocument { warnings: warnings.finish(), ..document })
}

fn read_lines(
    header: &Header<'_>,
    reader: &mut LineReader<'_>,
    max_seats: usize,
    warnings: &mut Warnings,
) -> Result<LayoutDocument, ParseError> {
    let mut records = header.records();
    let mut sections = Sections::new(&header.columns, header.release, Builder::new(max_seats));
    let mut totals = Totals::default();
    while let Some((number, record)) = records.read()? {
        if let Some(line) = reader.read(record, number, warnings)?
            && (header.release < Release::V0_5 || totals.keeps(&line, warnings))
        {
            sections.add(&line, warnings)?;
        }
    }
    let document = sections.finish(header.title.as_deref().unwrap_or("Seat list"), warnings)?;
    if header.release == Release::Current {
        totals.check()?;
    }
    Ok(document)
}

fn has_single_seats(rows: &[Row]) -> bool {
    rows.len() > 1 && rows.iter().all(|row| row.places.len() == 1)
}

/// Reports the headings that may mean something else in this list.
fn warn_of_headings(header: &Header<'_>, rows: &[Row], warnings: &mut Warnings) {
    if let Some(row) = header.columns.row
        && header.columns.has_coaches
        && header.is_headed(row, TABLE)
        && !header.is_mapped(row)
    {
        let heading = quoted(&header.headings[row]);
        let fix = "delete the column if it only marks the seats at a table";
        warnings.add(header.line, &format!("{heading} is read as the row; {fix}"));
    }
    let seat = header.columns.seat;
    if has_single_seats(rows) && header.is_headed(seat, NUMBER) && !header.is_mapped(seat) {
        let heading = quoted(&header.headings[header.columns.seat]);
        let message = format!("{heading} is read as the number of one seat, not as a count");
        warnings.add(header.line, &message);
    }
}
