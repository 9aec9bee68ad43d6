//! Parses seat lists: CSV or TSV with one line per seat, as spreadsheets save it.

mod adjacency;
mod attributes;
mod cells;
mod columns;
mod header;
mod line;
mod order;
mod records;
mod rows;
mod sections;
mod totals;
mod warnings;

use self::columns::{NUMBER, TABLE, Vocabulary};
use self::header::{Header, Release};
use self::line::LineReader;
use self::records::Records;
use self::sections::Sections;
use self::totals::Totals;
use self::warnings::{Warnings, quoted};
use super::builder::Builder;
use super::cursor::ParseError;
use super::document::LayoutDocument;
use super::model::Row;

/// `None` if the text has no line with the headings of a seat list.
pub(super) fn read(text: &str, max_seats: usize) -> Option<Result<LayoutDocument, ParseError>> {
    let extended = Header::find(text, Vocabulary::Extended);
    if let Some(basic) = Header::find(text, Vocabulary::Basic) {
        let result = read_list(&basic, max_seats);
        let has_other_names = extended.as_ref().is_some_and(|it| !it.names_seats_like(&basic));
        if result.is_ok() || !has_other_names {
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
    let header = &attributes::without_misread_columns(header, &mut warnings)?;
    let mut records = Records::new(header);
    let mut reader = LineReader::new(header);
    let mut sections = Sections::new(&header.columns, Builder::new(max_seats));
    let mut totals = Totals::default();
    while let Some((number, record)) = records.read()? {
        if let Some(line) = reader.read(record, number, &mut warnings)?
            && (header.release < Release::Current || totals.keeps(&line, &mut warnings))
        {
            sections.add(&line, &mut warnings)?;
        }
    }
    let title = header.title.as_deref().unwrap_or("Seat list");
    let document = sections.finish(title, &mut warnings)?;
    warn_of_headings(header, &document.layout.rows, &mut warnings);
    Ok(LayoutDocument { warnings: warnings.finish(), ..document })
}

/// Reports the headings that may mean something else in this list.
fn warn_of_headings(header: &Header<'_>, rows: &[Row], warnings: &mut Warnings) {
    if let Some(row) = header.columns.row
        && header.columns.has_coaches
        && header.is_headed(row, TABLE)
    {
        let heading = quoted(&header.headings[row]);
        let fix = "delete the column if it only marks the seats at a table";
        warnings.add(header.line, &format!("{heading} is read as the row; {fix}"));
    }
    let has_single_seats = rows.len() > 1 && rows.iter().all(|row| row.places.len() == 1);
    if has_single_seats && header.is_headed(header.columns.seat, NUMBER) {
        let heading = quoted(&header.headings[header.columns.seat]);
        let message = format!("{heading} is read as the number of one seat, not as a count");
        warnings.add(header.line, &message);
    }
}
