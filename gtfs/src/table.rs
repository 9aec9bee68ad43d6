//! Reads one CSV file of a feed, selecting columns by name.

use std::borrow::Cow;
use std::io::{self, BufRead};

use super::doubts::{Doubt, Guess};
use super::error::GtfsError;
use super::limits::{MAX_HEADER_SEARCH_LINES, max_lines};
use super::names::display_name;
use super::records::{Quoting, Reader, Record};
use super::report::{FileCount, Reason, Report};
use super::source::{FILES, REQUIRED_FILES, Source};
use super::spelling::resembles;
use super::time::without_zero_fraction;

const DELIMITERS: &[u8] = b",;\t|";

/// A row that is lost from one of these files leaves no trace in another.
const FILES_OF_DEPARTURES: [&str; 3] = ["calendar.txt", "calendar_dates.txt", "frequencies.txt"];
/// The fewest values in a row of those files.
const MIN_ROW_VALUES: usize = 3;

/// Bounds on the unused columns that are named for one file. The others are counted.
const MAX_UNUSED_COLUMNS: usize = 100;
const MAX_HEADING_BYTES: usize = 64;

/// A column that an import reads.
#[derive(Clone, Copy)]
pub(super) enum Column {
    /// A missing column is an error.
    Required(&'static str),
    /// A missing column yields empty fields. A heading that resembles it causes a doubt.
    Optional(&'static str),
    /// Like `Optional`, but no ticket is wrong if the column is overlooked.
    Descriptive(&'static str),
}

/// One row.
pub(super) struct Fields<'a> {
    record: &'a Record,
    /// Position of each requested column in the record.
    columns: &'a [Option<usize>],
    /// The position of each column that seems to be misspelt, and the doubt that it causes.
    misspelt: &'a [(usize, Doubt)],
    /// First line of the row, starting at 1.
    pub(super) line: u64,
    /// The row has values beyond the header, so its fields may be in the wrong columns.
    pub(super) shifted: bool,
}

impl<'a> Fields<'a> {
    /// Returns the trimmed field of the `n`th requested column, or an empty string.
    pub(super) fn get(&self, n: usize) -> Cow<'a, str> {
        let bytes = self.columns[n].map(|at| self.record.get(at)).unwrap_or_default();
        match String::from_utf8_lossy(bytes) {
            Cow::Borrowed(text) => Cow::Borrowed(text.trim()),
            Cow::Owned(text) => Cow::Owned(text.trim().to_owned()),
        }
    }

    /// Parses the field of the `n`th requested column as an unsigned number.
    pub(super) fn number(&self, n: usize) -> Option<u32> {
        without_zero_fraction(&self.get(n)).parse().ok()
    }

    /// A doubt if the row has a value under a misspelt heading. In GTFS, 0 means the same as blank.
    pub(super) fn misspelt(&self) -> Option<Doubt> {
        let has_value = |at: usize| !matches!(self.record.get(at), b"" | b"0");
        self.misspelt.iter().find(|(at, _)| has_value(*at)).map(|(_, doubt)| doubt.clone())
    }
}

/// Rejects a feed with an oversized file or line before any row is kept in memory.
pub(super) fn check_sizes(source: &mut Source) -> Result<(), GtfsError> {
    for file in FILES {
        let Some(input) = source.read(file)? else { continue };
        let mut reader = Reader::new(input);
        let max_lines = max_lines(file);
        for line in 1.. {
            if reader.next_line().map_err(unreadable(file, line))?.is_none() {
                break;
            }
            if line > max_lines {
                return Err(GtfsError::TooManyLines { file, max_lines });
            }
        }
    }
    Ok(())
}

/// Calls `each` for every row of `file`, if the feed has it, and records the row count.
pub(super) fn for_each_row(
    source: &mut Source,
    file: &'static str,
    columns: &[Column],
    report: &mut Report,
    mut each: impl FnMut(&Fields<'_>, &mut Report),
) -> Result<(), GtfsError> {
    let Some(input) = source.read(file)? else { return Ok(()) };
    let mut reader = Reader::new(input);
    let Some(header) = Header::find(&mut reader, file, columns, report)? else {
        report.empty.push(file);
        return Ok(());
    };
    let mut record = Record::default();
    let mut rows = 0;
    let width = header.names.filled();
    // Some publishers leave out blank fields at the end of a row.
    let mut shortest = width;
    let mut last_is_shortest = false;
    let mut has_values = vec![false; width];
    let misspelt = header.misspelt_columns(file, columns);
    loop {
        let next = reader.next_record(&mut record, header.delimiter, header.names.len());
        let Some(line) = next.map_err(unreadable(file, reader.line + 1))? else { break };
        let filled = record.filled();
        let repeats_header = (0..width).all(|at| record.get(at) == header.names.get(at));
        if filled == 0 || repeats_header {
            continue;
        }
        rows += 1;
        for (at, seen) in has_values.iter_mut().enumerate().take(filled) {
            *seen = *seen || !record.get(at).is_empty();
        }
        last_is_shortest = record.len() < shortest;
        shortest = shortest.min(record.len());
        let fields = Fields {
            record: &record,
            columns: &header.columns,
            misspelt: &misspelt,
            line,
            shifted: filled > width,
        };
        note_irregularities(file, &fields, &header.names, report);
        each(&fields, report);
    }
    report.empty.extend((rows == 0).then_some(file));
    if reader.unterminated && last_is_shortest {
        report.cut_off.push(file);
        report.lose(file, reader.line, "the file ends within a row");
    }
    report.files.push(FileCount { file, rows });
    let unused = header.unused_columns(&has_values);
    report.unused_columns.extend((!unused.is_empty()).then_some((file, unused)));
    Ok(())
}

fn note_irregularities(
    file: &'static str,
    fields: &Fields<'_>,
    header: &Record,
    report: &mut Report,
) {
    let Fields { record, line, .. } = *fields;
    let quoting = match record.quoting {
        Quoting::Regular => None,
        Quoting::MultiLine => Some(Reason::LineBreak),
        Quoting::Unescaped => Some(Reason::UnescapedQuote),
        Quoting::Unclosed => Some(Reason::UnclosedQuote),
    };
    if let Some(reason) = quoting {
        report.note(file, line, &fields.get(0), reason);
    }
    if !fields.shifted && !(header.filled()..=header.len()).contains(&record.len()) {
        let what = format!("{} fields instead of {}", record.len(), header.len());
        report.note(file, line, &what, Reason::FieldCount);
    }
    // Invalid UTF-8 matters only in the requested columns.
    let read = fields.columns.iter().flatten().map(|at| record.get(*at));
    for field in read.filter(|field| str::from_utf8(field).is_err()) {
        report.note(file, line, &String::from_utf8_lossy(field), Reason::NotUtf8);
    }
}

struct Header {
    line: u64,
    delimiter: u8,
    names: Record,
    /// Position of each requested column.
    columns: Vec<Option<usize>>,
}

impl Header {
    /// Finds the first line that names a requested column. Returns `None` for an empty optional
    /// file.
    fn find(
        reader: &mut Reader<impl BufRead>,
        file: &'static str,
        columns: &[Column],
        report: &mut Report,
    ) -> Result<Option<Self>, GtfsError> {
        let mut titles: Vec<(Self, Vec<u8>)> = Vec::new();
        while titles.len() < MAX_HEADER_SEARCH_LINES {
            let line = reader.line + 1;
            let Some(text) = reader.next_line().map_err(unreadable(file, line))? else { break };
            if text.iter().all(|byte| *byte == b' ' || DELIMITERS.contains(byte)) {
                continue;
            }
            let parsed =
                DELIMITERS.iter().map(|delimiter| Self::parse(line, text, *delimiter, columns));
            let Some(header) = parsed.rev().max_by_key(Self::known) else { break };
            if header.known() == 0 {
                titles.push((header, text.to_vec()));
                continue;
            }
            for (mut title, text) in titles {
                let what = String::from_utf8_lossy(title.names.get(0));
                report.skip(file, title.line, &what, Reason::AboveHeader);
                // Sorting a sheet together with its header moves rows above it.
                title.names.split(&text, header.delimiter);
                if FILES_OF_DEPARTURES.contains(&file) && title.names.filled() >= MIN_ROW_VALUES {
                    report.lost_ids = true;
                    report.lose(file, title.line, "a row above the header");
                }
            }
            return header.check(file, columns).map(Some);
        }
        let column = columns[0].name();
        match titles.first() {
            Some((first, _)) => Err(first.missing(file, column)),
            None if REQUIRED_FILES.contains(&file) => {
                Err(GtfsError::MissingColumn { file, line: 1, column, found: Vec::new() })
            }
            None => Ok(None),
        }
    }

    fn parse(line: u64, text: &[u8], delimiter: u8, columns: &[Column]) -> Self {
        let mut names = Record::default();
        names.split(text, delimiter);
        let columns = columns.iter().map(|column| column.positions(&names).next()).collect();
        Self { line, delimiter, names, columns }
    }

    fn known(&self) -> usize {
        self.columns.iter().flatten().count()
    }

    /// Finds the columns that are not read, but resemble an optional one that is missing.
    fn misspelt_columns(&self, file: &'static str, columns: &[Column]) -> Vec<(usize, Doubt)> {
        let mut missing = Vec::new();
        for (column, position) in columns.iter().zip(&self.columns) {
            if let (Column::Optional(name), None) = (column, position) {
                missing.push(name);
            }
        }
        let mut misspelt = Vec::new();
        for at in (0..self.names.len()).filter(|at| !self.columns.contains(&Some(*at))) {
            let heading = String::from_utf8_lossy(self.names.get(at));
            if let Some(name) = missing.iter().find(|name| resembles(&heading, name)) {
                let what = format!("{heading} instead of {name}");
                misspelt.push((at, Doubt::new(Guess::MisspeltColumn, file, self.line, &what)));
            }
        }
        misspelt
    }

    fn unused_columns(&self, has_values: &[bool]) -> Vec<String> {
        let mut unused = (0..has_values.len())
            .filter(|at| has_values[*at] && !self.columns.contains(&Some(*at)));
        let name = |at: usize| match String::from_utf8_lossy(self.names.get(at)) {
            heading if heading.is_empty() => format!("column {}", at + 1),
            heading => display_name(&heading, MAX_HEADING_BYTES),
        };
        let mut names = Vec::from_iter(unused.by_ref().take(MAX_UNUSED_COLUMNS).map(name));
        let more = unused.count();
        names.extend((more > 0).then(|| format!("and {more} more")));
        names
    }

    fn check(self, file: &'static str, columns: &[Column]) -> Result<Self, GtfsError> {
        for column in columns {
            match (column, column.positions(&self.names).count()) {
                (Column::Required(name), 0) => return Err(self.missing(file, name)),
                (_, 0 | 1) => {}
                _ => {
                    return Err(GtfsError::DuplicateColumn {
                        file,
                        line: self.line,
                        column: column.name(),
                    });
                }
            }
        }
        Ok(self)
    }

    fn missing(&self, file: &'static str, column: &'static str) -> GtfsError {
        let name = |at| String::from_utf8_lossy(self.names.get(at)).into_owned();
        let found = (0..self.names.filled()).map(name).collect();
        GtfsError::MissingColumn { file, line: self.line, column, found }
    }
}

impl Column {
    pub(super) fn name(self) -> &'static str {
        let (Self::Required(name) | Self::Optional(name) | Self::Descriptive(name)) = self;
        name
    }

    /// Where the header names this column, ignoring letter case, spaces and punctuation.
    fn positions(self, header: &Record) -> impl Iterator<Item = usize> {
        fn letters(name: &[u8]) -> impl Iterator<Item = u8> {
            name.iter().map(u8::to_ascii_lowercase).filter(u8::is_ascii_alphanumeric)
        }
        (0..header.len())
            .filter(move |at| letters(header.get(*at)).eq(letters(self.name().as_bytes())))
    }
}

fn unreadable(file: &'static str, line: u64) -> impl FnOnce(io::Error) -> GtfsError {
    move |source| GtfsError::Unreadable { file, line, source }
}
