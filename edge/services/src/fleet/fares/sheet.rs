//! The text and the rows of a file that a spreadsheet or an editor has saved.

use base::error::{Error, Result};

pub(super) const SEPARATORS: [u8; 4] = *b";\t|,";

#[derive(Clone)]
pub(super) struct Row {
    /// Counted from 1.
    pub(super) line: u64,
    pub(super) cells: Vec<String>,
}

impl Row {
    pub(super) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }

    pub(super) fn invalid(&self, reason: &str) -> Error {
        Error::invalid("file", format!("line {}: {reason}", self.line)).detail("line", self.line)
    }

    /// An error that quotes the cell.
    pub(super) fn invalid_cell(&self, column: usize, reason: &str) -> Error {
        self.invalid(&format!("\"{:.60}\" {reason}", self.cell(column)))
    }
}

/// The text of a file, with line feeds and without the marks at its ends.
pub(super) fn decode(file: &[u8]) -> Result<String> {
    let Some(text) = text_encoding::decode(file) else {
        return Err(Error::invalid("file", "is not a text file; save the sheet as CSV in UTF-8"));
    };
    Ok(text.replace("\r\n", "\n").replace('\r', "\n").replace(['\u{feff}', '\u{1a}'], ""))
}

/// The rows that are not blank, with trimmed cells.
pub(super) fn rows(text: &str, separator: u8) -> impl Iterator<Item = Row> {
    let mut reader = csv::ReaderBuilder::new();
    reader.has_headers(false).flexible(true).delimiter(separator);
    // Valid UTF-8 in memory, with rows of any length, cannot cause an error.
    let rows = reader.from_reader(text.as_bytes()).into_records().flatten().map(move |record| {
        // A record's position is that of the empty lines before it.
        let (line, byte) = record.position().map_or((1, 0), |at| (at.line(), at.byte() as usize));
        let skipped = text.as_bytes()[byte..].iter().take_while(|&&byte| byte == b'\n').count();
        let cells = record.iter().map(|cell| cell.trim().trim_matches('"').to_owned());
        Row { line: line + skipped as u64, cells: cells.collect() }
    });
    rows.filter(|row| row.cells.iter().any(|cell| !cell.is_empty()))
}
