//! Splits delimited text into records, in bounded memory.
//!
//! A standard CSV parser lets an unclosed quote consume the following rows and does not report
//! misplaced quotes. This one confines the damage to one field and reports it.

use std::collections::VecDeque;
use std::io::{self, BufRead};

/// Maximum length of a line.
pub(super) const MAX_LINE_BYTES: usize = 256 * 1024;

/// How far to search the following lines for a closing quote.
const MAX_CONTINUATION_BYTES: usize = 16 * 1024;

/// How a record uses quotes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Quoting {
    #[default]
    Regular,
    /// A quoted field contains a line break.
    MultiLine,
    /// Quotes inside a quoted field are not doubled. They are kept.
    Unescaped,
    /// A quote is not closed. It is dropped, and its field ends at the next delimiter.
    Unclosed,
}

/// The fields of one row.
#[derive(Debug, Default)]
pub(super) struct Record {
    bytes: Vec<u8>,
    /// The end of each field in `bytes`.
    ends: Vec<usize>,
    pub(super) quoting: Quoting,
}

impl Record {
    pub(super) fn len(&self) -> usize {
        self.ends.len()
    }

    /// The number of fields up to the last one that is not blank.
    pub(super) fn filled(&self) -> usize {
        (0..self.len()).rfind(|at| !self.get(*at).is_empty()).map_or(0, |last| last + 1)
    }

    /// A trimmed field, empty if the record is too short.
    pub(super) fn get(&self, at: usize) -> &[u8] {
        let Some(&end) = self.ends.get(at) else { return &[] };
        self.bytes[if at == 0 { 0 } else { self.ends[at - 1] }..end].trim_ascii()
    }

    /// Replaces the record with the fields of `line`.
    pub(super) fn split(&mut self, mut line: &[u8], delimiter: u8) {
        self.bytes.clear();
        self.ends.clear();
        self.quoting = Quoting::Regular;
        loop {
            let rest = match skip_spaces(line) {
                [b'"', inside @ ..] => self.push_quoted(inside, delimiter),
                plain => self.push_plain(plain, delimiter),
            };
            self.ends.push(self.bytes.len());
            let [_delimiter, next @ ..] = rest else { return };
            line = next;
        }
    }

    /// Appends an unquoted field and returns the text from its delimiter on.
    fn push_plain<'a>(&mut self, text: &'a [u8], delimiter: u8) -> &'a [u8] {
        let end = text.iter().position(|byte| *byte == delimiter).unwrap_or(text.len());
        self.bytes.extend_from_slice(&text[..end]);
        &text[end..]
    }

    /// Like [`Self::push_plain`], for the text after an opening quote.
    fn push_quoted<'a>(&mut self, text: &'a [u8], delimiter: u8) -> &'a [u8] {
        let Some((end, escaped)) = closing_quote(text, delimiter) else {
            let field = text.split(|byte| *byte == delimiter).next().unwrap_or_default();
            if field.contains(&b'"') {
                // As in `"Old" Mill`, the quotes are part of the value.
                self.bytes.push(b'"');
                self.quoting = self.quoting.max(Quoting::Unescaped);
            } else {
                self.quoting = Quoting::Unclosed;
            }
            return self.push_plain(text, delimiter);
        };
        if !escaped {
            self.quoting = self.quoting.max(Quoting::Unescaped);
        }
        let mut bytes = text[..end].iter();
        while let Some(&byte) = bytes.next() {
            self.bytes.push(byte);
            if escaped && byte == b'"' {
                bytes.next();
            }
        }
        skip_spaces(&text[end + 1..])
    }
}

/// Finds the quote that ends a field, and whether all quotes before it are doubled.
fn closing_quote(text: &[u8], delimiter: u8) -> Option<(usize, bool)> {
    let mut escaped = true;
    let mut unpaired = false;
    for at in (0..text.len()).filter(|at| text[*at] == b'"') {
        let ends_field = skip_spaces(&text[at + 1..]).first().is_none_or(|next| *next == delimiter);
        if ends_field && !unpaired {
            return Some((at, escaped));
        }
        escaped &= unpaired || text.get(at + 1) == Some(&b'"');
        let starts_field = text[..at].iter().rfind(|byte| **byte != b' ') == Some(&delimiter);
        if starts_field && !escaped {
            return None;
        }
        unpaired = !unpaired;
    }
    None
}

fn skip_spaces(mut text: &[u8]) -> &[u8] {
    while let [b' ', rest @ ..] = text {
        text = rest;
    }
    text
}

/// Reads lines that end in LF, CRLF or CR.
pub(super) struct Reader<R> {
    input: R,
    /// The last line ended in CR, so an LF that follows belongs to it.
    after_cr: bool,
    /// Lines that were read in search of a closing quote.
    ahead: VecDeque<Vec<u8>>,
    text: Vec<u8>,
    /// The number of lines consumed.
    pub(super) line: u64,
    /// The input has ended within a line.
    pub(super) unterminated: bool,
}

impl<R: BufRead> Reader<R> {
    pub(super) fn new(input: R) -> Self {
        let ahead = VecDeque::new();
        let text = Vec::new();
        Self { input, after_cr: false, ahead, text, line: 0, unterminated: false }
    }

    /// Returns the next line without its terminator.
    pub(super) fn next_line(&mut self) -> io::Result<Option<&[u8]>> {
        if let Some(text) = self.ahead.pop_front() {
            self.text = text;
        } else if !self.read_line()? {
            return Ok(None);
        }
        self.line += 1;
        Ok(Some(&self.text))
    }

    /// Reads a record of a table with `width` columns and returns the number of its first line.
    pub(super) fn next_record(
        &mut self,
        record: &mut Record,
        delimiter: u8,
        width: usize,
    ) -> io::Result<Option<u64>> {
        let Some(text) = self.next_line()? else { return Ok(None) };
        record.split(text, delimiter);
        let line = self.line;
        if record.quoting != Quoting::Regular && has_odd_quotes(&self.text) {
            self.join_lines(record, delimiter, width)?;
        }
        Ok(Some(line))
    }

    /// Extends `record` over the following lines if they close its quote and are not rows.
    fn join_lines(&mut self, record: &mut Record, delimiter: u8, width: usize) -> io::Result<()> {
        let mut text = self.text.clone();
        let mut lines = 0;
        let mut joined = Record::default();
        loop {
            if lines == self.ahead.len() && self.read_line()? {
                self.ahead.push_back(self.text.clone());
            }
            let Some(next) = self.ahead.get(lines) else { return Ok(()) };
            joined.split(next, delimiter);
            let both_are_rows = record.len() == width && joined.len() == width;
            if both_are_rows || text.len() > MAX_CONTINUATION_BYTES {
                return Ok(());
            }
            text.push(b'\n');
            text.extend_from_slice(next);
            lines += 1;
            if has_odd_quotes(next) {
                break;
            }
        }
        joined.split(&text, delimiter);
        if joined.quoting == Quoting::Regular {
            *record = Record { quoting: Quoting::MultiLine, ..joined };
            self.ahead.drain(..lines);
            self.line += lines as u64;
        }
        Ok(())
    }

    /// Reads a line of the input into `self.text`. Returns `false` at the end.
    fn read_line(&mut self) -> io::Result<bool> {
        self.text.clear();
        if std::mem::take(&mut self.after_cr) && self.input.fill_buf()?.starts_with(b"\n") {
            self.input.consume(1);
        }
        loop {
            let buffer = self.input.fill_buf()?;
            if buffer.is_empty() {
                self.unterminated |= !self.text.is_empty();
                return Ok(!self.text.is_empty());
            }
            let end = buffer.iter().position(|byte| matches!(byte, b'\n' | b'\r'));
            let length = end.unwrap_or(buffer.len());
            if self.text.len() + length > MAX_LINE_BYTES {
                let cause = format!("the line is longer than {MAX_LINE_BYTES} bytes");
                return Err(io::Error::other(cause));
            }
            self.text.extend_from_slice(&buffer[..length]);
            if let Some(end) = end {
                self.after_cr = buffer[end] == b'\r';
                self.input.consume(end + 1);
                return Ok(true);
            }
            self.input.consume(length);
        }
    }
}

fn has_odd_quotes(text: &[u8]) -> bool {
    text.iter().filter(|byte| **byte == b'"').count() % 2 == 1
}
