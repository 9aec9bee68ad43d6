//! Interprets one line of a seat list, and reports the cells that it does not use.

use std::borrow::Cow;
use std::collections::HashSet;

use csv::StringRecord;

use super::cells::{self, is_among, keyword, number};
use super::header::{Header, Release};
use super::totals;
use super::warnings::{Warnings, quoted};
use crate::layout::attribute::{Attribute, Attributes};
use crate::layout::builder::check_name;
use crate::layout::cursor::{ParseError, Place};
use crate::layout::error::Problem;
use crate::layout::limits::{MAX_CAPACITY, MAX_DISPLAY_LABEL_BYTES, MAX_SEAT_NAME_BYTES};

const YES: &str = "yes y x 1 true ja j wahr oui sí si ✓ ✔";
const NO: &str = "no n 0 false nein falsch non - none standard regular normal seat";
const STANDING: &str = "standing ga generaladmission stehplatz stehplätze";

pub(super) struct Line<'a> {
    pub(super) number: u32,
    pub(super) section: &'a str,
    pub(super) row: &'a str,
    pub(super) zone: &'a str,
    pub(super) content: Content,
}

pub(super) enum Content {
    Seats { labels: Vec<String>, attributes: Attributes },
    Gap,
    Standing { capacity: u32 },
}

pub(super) struct LineReader<'a> {
    header: &'a Header<'a>,
    used: Vec<usize>,
    /// The columns that have been reported as unused.
    reported: HashSet<usize>,
}

impl<'a> LineReader<'a> {
    pub(super) fn new(header: &'a Header<'a>) -> Self {
        Self { header, used: header.used_columns(), reported: HashSet::new() }
    }

    /// `None` for a line that adds nothing to the layout.
    pub(super) fn read<'r>(
        &mut self,
        record: &'r StringRecord,
        line: u32,
        warnings: &mut Warnings,
    ) -> Result<Option<Line<'r>>, ParseError> {
        let header = self.header;
        let cells = Cells { header, record, line, warnings };
        // The header may be repeated on each page.
        let is_heading = |column: usize| cells.get(column) == header.headings[column];
        if line == header.line || is_heading(header.row) && is_heading(header.seat) {
            return Ok(None);
        }
        let mut has_content = false;
        for (column, cell) in record.iter().enumerate().filter(|(_, it)| !it.trim().is_empty()) {
            if self.used.contains(&column) {
                has_content = true;
            } else if self.reported.insert(column) {
                let heading = header.headings.get(column).filter(|it| !it.is_empty());
                let (line, text) =
                    heading.map_or((line, cell.trim()), |it| (header.line, it.as_str()));
                let is_second_table = heading == header.headings.get(header.seat);
                let hint =
                    if is_second_table { "; move a second table below the first" } else { "" };
                let message = format!("column {} ({}) is not used{hint}", column + 1, quoted(text));
                cells.warnings.add(line, &message);
            }
        }
        if has_content { cells.into_line() } else { Ok(None) }
    }
}

struct Cells<'a, 'r> {
    header: &'a Header<'a>,
    record: &'r StringRecord,
    line: u32,
    warnings: &'a mut Warnings,
}

impl<'r> Cells<'_, 'r> {
    /// A cell without surrounding space. The whole number `12.0` is `12`.
    fn get(&self, column: impl Into<Option<usize>>) -> &'r str {
        let cell = column.into().and_then(|it| self.record.get(it)).unwrap_or_default().trim();
        cell.strip_suffix(".0").filter(|digits| number(digits).is_some()).unwrap_or(cell)
    }

    fn warn(&mut self, message: &str) {
        self.warnings.add(self.line, message);
    }

    fn warn_unused(&mut self, column: Option<usize>, text: &str) {
        if let Some(column) = column.filter(|_| !text.is_empty()) {
            let heading = quoted(&self.header.headings[column]);
            self.warn(&format!("{} in column {heading} is not used", quoted(text)));
        }
    }

    fn into_line(mut self) -> Result<Option<Line<'r>>, ParseError> {
        let header = self.header;
        let at = &Place::Line(self.line);
        let [row, seat] = [header.row, header.seat].map(|it| self.get(it));
        let [section, zone, capacity] =
            [header.section, header.zone, header.capacity].map(|it| self.get(it));
        let is_unnumbered = |it| cells::is_placeholder(it) || is_among(STANDING, &keyword(it));
        let is_standing = !capacity.is_empty() && is_unnumbered(row) && is_unnumbered(seat);
        let has_seat = !row.is_empty() && !seat.is_empty();
        let is_total =
            |it| totals::ends_in_total(it) || !is_standing && !has_seat && totals::is_label(it);
        let mut named = [section, row, seat, zone, self.get(Some(0))].into_iter();
        if let Some(total) = named.find(|&it| is_total(it)) {
            if has_seat {
                let why = "marks a total, but the line has a row and a seat; delete the line or \
                    change the cell";
                return Err(cells::bad_cell("cell", total, why, at));
            }
            self.warn(totals::NOT_USED);
            return Ok(None);
        }
        if [section, row, seat] == [""; 3] && (zone.is_empty() || capacity.is_empty()) {
            self.warn("a line without a row and a seat is not used");
            return Ok(None);
        }
        for cell in [section, row, zone].into_iter().filter(|it| cells::is_formula_error(it)) {
            self.warn(&format!("the formula error {} is read as a name", quoted(cell)));
        }
        let content =
            if is_standing { self.standing(capacity, at)? } else { self.seats(row, seat, at)? };
        Ok(Some(Line { number: self.line, section, row, zone, content }))
    }

    fn standing(&mut self, capacity: &str, at: &Place) -> Result<Content, ParseError> {
        let header = self.header;
        let attributes = header.attributes.iter().map(|(column, _)| Some(*column));
        for column in [header.last_seat, header.rank].into_iter().chain(attributes) {
            let cell = self.get(column);
            if !is_among(NO, cell) && !is_among(STANDING, &keyword(cell)) {
                self.warn_unused(column, cell);
            }
        }
        let why = format!("is not a number from 1 to {MAX_CAPACITY} without separators");
        let places = number(capacity).filter(|it| (1..=MAX_CAPACITY).contains(it));
        let capacity = places.ok_or_else(|| cells::bad_cell("capacity", capacity, &why, at))?;
        Ok(Content::Standing { capacity })
    }

    fn seats(&mut self, row: &str, seat: &str, at: &Place) -> Result<Content, ParseError> {
        if row.is_empty() && seat.is_empty() {
            let found = "no row and no seat".into();
            let allowed = "both, or the `capacity` of a standing area";
            return Err(ParseError::new(at.clone(), Problem::WrongType { found, allowed }));
        }
        check_name("row", row, MAX_DISPLAY_LABEL_BYTES, at)?;
        check_name("seat", seat, MAX_SEAT_NAME_BYTES, at)?;
        cells::check_row(row, cells::is_range(&self.with_hyphen(row)), at)?;
        if cells::may_be_range(row) {
            self.warn("a row with two numbers is read as one row; list one row per line");
        }
        if self.header.release > Release::V0_2 && cells::is_placeholder(seat) {
            self.warn(&format!("{} is read as a gap, not as a seat", quoted(seat)));
            return Ok(Content::Gap);
        }
        let header = self.header;
        let labels = self.labels(seat, at)?;
        if header.zone.is_some() && self.get(header.zone).is_empty() {
            self.warn("the zone is empty and is read as \"Standard\"; fill in merged cells");
        }
        if number(self.get(header.capacity)) != Some(labels.len() as u32) {
            self.warn_unused(header.capacity, self.get(header.capacity));
        }
        let is_one =
            |&(column, own): &(usize, Option<Attribute>)| own.is_some() && self.get(column) == "1";
        if labels.len() > 1 && header.attributes.iter().any(is_one) {
            self.warn("a 1 marks every seat of the range; it is not read as a count");
        }
        let mut attributes = self.attributes();
        let rank = self.get(header.rank);
        attributes.rank = number(rank).and_then(|it| it.try_into().ok()).unwrap_or(0);
        if attributes.rank == 0 {
            self.warn_unused(header.rank, rank);
        }
        Ok(Content::Seats { labels, attributes })
    }

    fn with_hyphen<'c>(&self, cell: &'c str) -> Cow<'c, str> {
        if self.header.release == Release::Current { cells::with_hyphen(cell) } else { cell.into() }
    }

    fn labels(&mut self, seat: &str, at: &Place) -> Result<Vec<String>, ParseError> {
        let header = self.header;
        let last = self.get(self.header.last_seat);
        if !last.is_empty() && last != seat {
            let range = format!("{seat}-{last}");
            if cells::is_range(&range) {
                return cells::seats(&range, at);
            }
            self.warn_unused(header.last_seat, last);
        }
        let labels = cells::seats(&self.with_hyphen(seat), at)?;
        if labels == [seat] && cells::may_be_range(seat) {
            self.warn("a seat with two numbers is read as one seat; write a range as 1-12");
        }
        let is_word = (seat.chars().count() > 3 || seat.starts_with('.'))
            && !seat.contains(|it: char| it.is_ascii_digit());
        let may_be_count = header.headings[header.seat].eq_ignore_ascii_case("seats");
        if labels.len() == 1 && (is_word || may_be_count || is_among(STANDING, seat)) {
            self.warn(&format!("{} is read as the name of one seat", quoted(seat)));
        }
        Ok(labels)
    }

    fn attributes(&mut self) -> Attributes {
        let mut attributes = Attributes::NONE;
        for &(column, own) in &self.header.attributes {
            for word in self.get(column).split([',', ';', '|']).map(str::trim) {
                match own.filter(|_| is_among(YES, word)).or(cells::attribute(&keyword(word))) {
                    Some(attribute) => attributes.insert(attribute),
                    None if is_among(NO, word) => {}
                    None => self.warn_unused(Some(column), word),
                }
            }
        }
        attributes
    }
}
