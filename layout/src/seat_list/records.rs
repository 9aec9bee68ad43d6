//! Reads CSV records of bounded size, with their line numbers.

use std::io::{Read, Take};

use csv::StringRecord;

use crate::cursor::{ParseError, Place};
use crate::error::Problem;
use crate::limits::MAX_STRING_BYTES;

pub(super) struct Records<'a> {
    table: &'a [u8],
    reader: csv::Reader<Take<&'a [u8]>>,
    record: StringRecord,
    /// Where the last record begins. The CSV reader's own line count lags behind blank lines.
    offset: usize,
    line: u32,
}

impl<'a> Records<'a> {
    /// `line` is the number of the table's first line.
    pub(super) fn new(table: &'a str, delimiter: u8, line: u32) -> Self {
        let table = table.as_bytes();
        let reader = reader(table.take(0), delimiter);
        Self { table, reader, record: StringRecord::new(), offset: 0, line }
    }

    /// The next record and the line on which it begins.
    pub(super) fn read(&mut self) -> Result<Option<(u32, &StringRecord)>, ParseError> {
        let is_break = |byte: &&u8| matches!(byte, b'\r' | b'\n');
        let end = self.reader.position().byte() as usize;
        let start = end + self.table[end..].iter().take_while(is_break).count();
        self.line += count(&self.table[self.offset..start], b'\n') as u32;
        self.offset = start;
        // Each cell takes memory, so the input ends just after the longest valid record.
        let input = self.reader.get_mut();
        let buffered = self.table.len() - input.get_ref().len();
        input.set_limit((start + MAX_STRING_BYTES + 2 - buffered) as u64);
        // Reading fails only if that limit splits a character, which the check below reports.
        if !self.reader.read_record(&mut self.record).unwrap_or(true) {
            return Ok(None);
        }
        let source = &self.table[start..self.reader.position().byte() as usize];
        let source = &source[..source.len() - source.last().filter(is_break).map_or(0, |_| 1)];
        // A quote that is never closed would take the following seats into its cell.
        let (found, allowed) =
            if count(source, b'"') % 2 == 1 && self.record.as_slice().contains('\n') {
                ("an opening quote".into(), "a closing quote")
            } else if source.len() > MAX_STRING_BYTES {
                (format!("a line of more than {MAX_STRING_BYTES} bytes"), "a shorter one")
            } else {
                return Ok(Some((self.line, &self.record)));
            };
        Err(ParseError::new(Place::Line(self.line), Problem::WrongType { found, allowed }))
    }
}

/// The trimmed cells of one line.
pub(super) fn cells(line: &str, delimiter: u8) -> Vec<String> {
    let record = reader(line.as_bytes(), delimiter).into_records().next().and_then(Result::ok);
    record.iter().flatten().map(|cell| cell.trim().to_owned()).collect()
}

fn reader<R: Read>(input: R, delimiter: u8) -> csv::Reader<R> {
    let mut builder = csv::ReaderBuilder::new();
    builder.delimiter(delimiter).has_headers(false).flexible(true).from_reader(input)
}

fn count(bytes: &[u8], wanted: u8) -> usize {
    bytes.iter().filter(|byte| **byte == wanted).count()
}
