//! Interprets one line of a seat list, and reports the cells that it does not use.

use std::borrow::Cow;
use std::collections::HashSet;

use csv::StringRecord;

use super::attributes::{self, NO};
use super::cells::{self, is_among, keyword, number};
use super::columns::Vocabulary;
use super::header::{Header, Release};
use super::totals;
use super::warnings::{Warnings, quoted};
use crate::attribute::{Attribute, Attributes};
use crate::builder::check_name;
use crate::cursor::{ParseError, Place};
use crate::error::Problem;
use crate::limits::{MAX_CAPACITY, MAX_DISPLAY_LABEL_BYTES, MAX_SEAT_NAME_BYTES};

const STANDING: &str = "standing ga generaladmission stehplatz stehplätze";

pub(super) struct Line<'a> {
    pub(super) number: u32,
    pub(super) section: &'a str,
    pub(super) deck: &'a str,
    pub(super) row: &'a str,
    /// Whether `row` is a compartment.
    pub(super) is_compartment: bool,
    /// The cells that name its coach, deck and compartment.
    pub(super) parts: Vec<&'a str>,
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
        Self { header, used: header.columns.used(), reported: HashSet::new() }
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
        let columns = &header.columns;
        if line == header.line || columns.row.is_none_or(is_heading) && is_heading(columns.seat) {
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
                let hint = if heading == header.headings.get(columns.seat) {
                    "; move a second table below the first"
                } else if columns.dividers.contains(&column) {
                    " in seat names"
                } else {
                    ""
                };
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
    fn get(&self, column: impl Into<Option<usize>>) -> &'r str {
        cells::value(column.into().and_then(|it| self.record.get(it)).unwrap_or_default())
    }

    /// Empty if the cell says that there is none, as `-` and `no` do.
    fn get_part(&self, column: impl Into<Option<usize>>) -> &'r str {
        let cell = self.get(column);
        if cells::is_placeholder(cell) || is_among(NO, cell) { "" } else { cell }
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
        let columns = &self.header.columns;
        let at = &Place::Line(self.line);
        let section = self.get(columns.section);
        let seat = self.get(columns.seat);
        let zone = self.get(columns.zone);
        let capacity = self.get(columns.capacity);
        let compartment = self.get_part(columns.compartment);
        let is_compartment = self.get(columns.row).is_empty() && !compartment.is_empty();
        let row = if is_compartment { compartment } else { self.get(columns.row) };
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
        let content = if is_standing {
            self.standing(capacity, at)?
        } else {
            self.check_names(row, is_compartment, seat, at)?;
            self.seats(row, seat, at)?
        };
        // A deck may be named `0`.
        let deck = self.get(columns.deck);
        let deck = if cells::is_placeholder(deck) { "" } else { deck };
        let parts = Vec::from_iter(columns.dividers.iter().map(|it| self.get_part(*it)));
        let number = self.line;
        Ok(Some(Line { number, section, deck, row, is_compartment, parts, zone, content }))
    }

    fn standing(&mut self, capacity: &str, at: &Place) -> Result<Content, ParseError> {
        let columns = &self.header.columns;
        let attributes = columns.attributes.iter().map(|(column, _)| Some(*column));
        for column in [columns.last_seat, columns.rank].into_iter().chain(attributes) {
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

    fn check_names(
        &self,
        row: &str,
        is_compartment: bool,
        seat: &str,
        at: &Place,
    ) -> Result<(), ParseError> {
        let columns = &self.header.columns;
        let missing = |found: &str, allowed| {
            Err(ParseError::new(at.clone(), Problem::WrongType { found: found.into(), allowed }))
        };
        let check_single = |nouns, cell| {
            cells::check_single(nouns, cell, cells::is_range(&self.with_hyphen(cell)), at)
        };
        if columns.row.is_some() && row.is_empty() && seat.is_empty() {
            return missing("no row and no seat", "both, or the `capacity` of a standing area");
        }
        let nouns = if is_compartment { ["compartment", "compartments"] } else { ["row", "rows"] };
        if columns.row.is_some() || !row.is_empty() {
            check_name(nouns[0], row, MAX_DISPLAY_LABEL_BYTES, at)?;
        }
        check_name("seat", seat, MAX_SEAT_NAME_BYTES, at)?;
        check_single(nouns, row)?;
        if columns.vocabulary == Vocabulary::Extended && columns.has_coaches {
            let coach = self.get(columns.section);
            if coach.is_empty() {
                return missing(
                    "a seat without a coach",
                    "one on every line; fill in merged cells",
                );
            }
            check_single(["coach", "coaches"], coach)?;
        }
        Ok(())
    }

    fn seats(&mut self, row: &str, seat: &str, at: &Place) -> Result<Content, ParseError> {
        if cells::may_be_range(row) {
            self.warn("a row with two numbers is read as one row; list one row per line");
        }
        if self.header.release > Release::V0_2 && cells::is_placeholder(seat) {
            self.warn(&format!("{} is read as a gap, not as a seat", quoted(seat)));
            return Ok(Content::Gap);
        }
        let columns = &self.header.columns;
        let labels = self.labels(seat, at)?;
        if columns.zone.is_some() && self.get(columns.zone).is_empty() {
            self.warn("the zone is empty and is read as \"Standard\"; fill in merged cells");
        }
        if number(self.get(columns.capacity)) != Some(labels.len() as u32) {
            self.warn_unused(columns.capacity, self.get(columns.capacity));
        }
        let is_one =
            |&(column, own): &(usize, Option<Attribute>)| own.is_some() && self.get(column) == "1";
        if labels.len() > 1 && columns.attributes.iter().any(is_one) {
            self.warn("a 1 marks every seat of the range; it is not read as a count");
        }
        let mut attributes = self.attributes();
        let rank = self.get(columns.rank);
        attributes.rank = number(rank).and_then(|it| it.try_into().ok()).unwrap_or(0);
        if attributes.rank == 0 {
            self.warn_unused(columns.rank, rank);
        }
        Ok(Content::Seats { labels, attributes })
    }

    fn with_hyphen<'c>(&self, cell: &'c str) -> Cow<'c, str> {
        if self.header.release == Release::Current { cells::with_hyphen(cell) } else { cell.into() }
    }

    fn labels(&mut self, seat: &str, at: &Place) -> Result<Vec<String>, ParseError> {
        let header = self.header;
        let last = self.get(header.columns.last_seat);
        if !last.is_empty() && last != seat {
            let range = format!("{seat}-{last}");
            if cells::is_range(&range) {
                return cells::seats(&range, at);
            }
            self.warn_unused(header.columns.last_seat, last);
        }
        let labels = cells::seats(&self.with_hyphen(seat), at)?;
        if labels == [seat] && cells::may_be_range(seat) {
            self.warn("a seat with two numbers is read as one seat; write a range as 1-12");
        }
        let is_word = (seat.chars().count() > 3 || seat.starts_with('.'))
            && !seat.contains(|it: char| it.is_ascii_digit());
        let may_be_count = header.headings[header.columns.seat].eq_ignore_ascii_case("seats");
        if labels.len() == 1 && (is_word || may_be_count || is_among(STANDING, seat)) {
            self.warn(&format!("{} is read as the name of one seat", quoted(seat)));
        }
        Ok(labels)
    }

    fn attributes(&mut self) -> Attributes {
        let columns = &self.header.columns;
        let mut result = Attributes::NONE;
        for &(column, own) in &columns.attributes {
            for word in attributes::words(self.get(column)) {
                let found = attributes::meaning(columns, column, own, word);
                match found.map(|found| result.union(found)) {
                    // A berth has one level.
                    Some(all) if attributes::berth_levels(all) <= 1 => result = all,
                    _ => self.warn_unused(Some(column), word),
                }
            }
        }
        result
    }
}
