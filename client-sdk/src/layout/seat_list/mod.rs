//! Parses seat lists: CSV or TSV with one line per seat, as spreadsheets save it.

mod cells;
mod header;
mod line;
mod order;
mod records;
mod sections;
mod warnings;

use self::header::Header;
use self::line::LineReader;
use self::records::Records;
use self::sections::Sections;
use self::warnings::{Warnings, quoted};
use super::builder::Builder;
use super::cursor::ParseError;
use super::document::LayoutDocument;

/// `None` if the text has no line with the headings of a row and a seat.
pub(super) fn read(text: &str, max_seats: usize) -> Option<Result<LayoutDocument, ParseError>> {
    let header = Header::find(text)?;
    let without_section = header.optional_section().and_then(|column| {
        let (mut header, heading) = (header.clone(), quoted(&header.headings[column]));
        header.section = None;
        let mut document = read_table(&header, max_seats).ok()?;
        let hint =
            format!("line {}: if {heading} is the section, name it \"Section\"", header.line);
        document.warnings.push(hint);
        Some(Ok(document))
    });
    without_section.or_else(|| Some(read_table(&header, max_seats)))
}

/// Gives the seats and zones that release 0.2.0 read.
pub(super) fn read_legacy(text: &str, max_seats: usize) -> Option<LayoutDocument> {
    read_table(&Header::find(text)?.legacy(), max_seats).ok()
}

fn read_table(header: &Header<'_>, max_seats: usize) -> Result<LayoutDocument, ParseError> {
    let mut warnings = Warnings::default();
    for &line in &header.unused_lines {
        warnings.add(line, "text above the headings is not used");
    }
    let (mut records, mut reader) = (Records::new(header), LineReader::new(header));
    let mut sections = Sections::new(Builder::new(max_seats));
    while let Some((number, record)) = records.read()? {
        if let Some(line) = reader.read(record, number, &mut warnings)? {
            sections.add(&line, &mut warnings)?;
        }
    }
    let title = header.title.as_deref().unwrap_or("Seat list");
    let document = sections.finish(title, &mut warnings)?;
    Ok(LayoutDocument { warnings: warnings.finish(), ..document })
}
