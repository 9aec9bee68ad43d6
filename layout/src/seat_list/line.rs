//! Interprets one line of a seat list, and reports the cells that it does not use.

use std::borrow::Cow;
use std::collections::HashSet;

use csv::StringRecord;

use super::attributes::{self, NO};
use super::cells::{self, is_among, keyword, number};
use super::columns::Vocabulary;
use super::header::{Header, Release};
use super::marks::{EMPTY, Mark, WomenOnlyCompartments};
use super::open_mapping::UnknownValues;
use super::resolve::Resolved;
use super::totals;
use super::warnings::{Warnings, quoted};
use crate::attribute::{Attribute, Attributes};
use crate::builder::check_name;
use crate::cursor::{ParseError, Place};
use crate::error::Problem;
use crate::limits::{
    MAX_CAPACITY, MAX_COLUMNS, MAX_DISPLAY_LABEL_BYTES, MAX_PLACES_PER_ROW, MAX_SEAT_NAME_BYTES,
};

const STANDING: &str = "standing ga generaladmission stehplatz stehplätze";
const NOT_FOR_SALE: &str = "places that are not for sale are left out";

pub(super) struct Line<'a> {
    pub(super) number: u32,
    pub(super) section: &'a str,
    pub(super) deck: &'a str,
    pub(super) row: &'a str,
    /// The cell such as `14A` from which `row` was taken, in a list without rows.
    pub(super) seat_name: Option<&'a str>,
    /// Whether `row` is a compartment.
    pub(super) is_compartment: bool,
    /// The cells that name its coach, deck and compartment.
    pub(super) parts: Vec<&'a str>,
    pub(super) zone: &'a str,
    pub(super) content: Content,
}

pub(super) enum Content {
    Seats {
        labels: Vec<String>,
        mark: Mark,
    },
    Gap,
    Standing {
        capacity: u32,
        /// Whether its row or seat says so, as `GA` does.
        is_marked: bool,
    },
}

pub(super) struct LineReader<'a> {
    header: &'a Header<'a>,
    used: Vec<usize>,
    /// The columns that have been reported as unused, or that the mapping ignores.
    reported: HashSet<usize>,
    pub(super) unknown: UnknownValues,
    compartments: WomenOnlyCompartments,
}

impl<'a> LineReader<'a> {
    pub(super) fn new(header: &'a Header<'a>) -> Self {
        let is_ignored =
            |it: &usize| header.resolved.as_ref().is_some_and(|all| all.is_ignored(*it));
        Self {
            header,
            used: header.columns.used(),
            reported: (0..MAX_COLUMNS).filter(is_ignored).collect(),
            unknown: UnknownValues::default(),
            compartments: WomenOnlyCompartments::default(),
        }
    }

    /// `None` for a line that adds nothing to the layout.
    pub(super) fn read<'r>(
        &mut self,
        record: &'r StringRecord,
        line: u32,
        warnings: &mut Warnings,
    ) -> Result<Option<Line<'r>>, ParseError> {
        let header = self.header;
        let Self { unknown, compartments, .. } = self;
        let cells = Cells { header, record, line, warnings, unknown, compartments };
        // The header may be repeated on each page.
        let is_heading = |column: usize| cells.get(column) == header.headings[column];
        let columns = &header.columns;
        let is_repeated = columns.row.is_none_or(is_heading)
            && is_heading(columns.seat)
            && !header.headings[columns.seat].is_empty();
        if line == header.line && header.has_headings || is_repeated {
            return Ok(None);
        }
        let is_selected = header.resolved.as_ref().map_or(Some(true), |it| it.selects(record));
        if is_selected == Some(false) {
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
        let read = if has_content { cells.into_line()? } else { None };
        if read.is_some() && is_selected.is_none() {
            let found = "an empty cell in a column that selects lines".into();
            let allowed = "a value on every line; fill in merged cells";
            return Err(ParseError::new(Place::Line(line), Problem::WrongType { found, allowed }));
        }
        Ok(read)
    }
}

struct Cells<'a, 'r> {
    header: &'a Header<'a>,
    record: &'r StringRecord,
    line: u32,
    warnings: &'a mut Warnings,
    unknown: &'a mut UnknownValues,
    compartments: &'a mut WomenOnlyCompartments,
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
        let mut content = if is_standing {
            let is_marked = [row, seat].iter().any(|it| is_among(STANDING, &keyword(it)));
            let Some(capacity) = self.standing(capacity, at)? else { return Ok(None) };
            Content::Standing { capacity, is_marked }
        } else {
            self.check_names(row, is_compartment, seat, at)?;
            self.seats(row, seat, at)?
        };
        // A deck may be named `0`.
        let deck = self.get(columns.deck);
        let deck = if cells::is_placeholder(deck) { "" } else { deck };
        let parts = Vec::from_iter(columns.dividers.iter().map(|it| self.get_part(*it)));
        let mut row = row;
        let mut seat_name = None;
        if let Content::Seats { labels, mark } = &mut content
            && let Some(resolved) = &self.header.resolved
        {
            self.check_divisions([section, row], at)?;
            self.check_compartment(resolved, *mark)?;
            if columns.vocabulary == Vocabulary::Rowless
                && *labels == [seat]
                && let Some((own_row, label)) = self.split_seat(resolved, seat, at)?
            {
                row = own_row;
                seat_name = Some(seat);
                *labels = vec![label.to_owned()];
            }
        }
        let number = self.line;
        Ok(Some(Line {
            number,
            section,
            deck,
            row,
            seat_name,
            is_compartment,
            parts,
            zone,
            content,
        }))
    }

    /// Refuses a seat whose section, row, coach, deck or compartment is not a name.
    fn check_divisions(&self, names: [&str; 2], at: &Place) -> Result<(), ParseError> {
        if let Some(name) = names.into_iter().find(|it| totals::is_label(it)) {
            let why = "marks a total, but the line has a seat; delete the line or change the cell";
            return Err(cells::bad_cell("cell", name, why, at));
        }
        let mut divisions = self.header.columns.dividers.iter().map(|it| self.get(*it));
        if let Some(cell) = divisions.find(|it| cells::is_formula_error(it)) {
            let why = "is a formula error; expected a coach, deck or compartment";
            return Err(cells::bad_cell("cell", cell, why, at));
        }
        Ok(())
    }

    /// The row and the label of a seat in a list that has neither rows nor coaches.
    fn split_seat(
        &self,
        resolved: &Resolved<'_>,
        seat: &'r str,
        at: &Place,
    ) -> Result<Option<(&'r str, &'r str)>, ParseError> {
        let parts = cells::row_and_label(seat);
        // Without a row, only its form tells a seat from a note below the table.
        let first = resolved.column(self.header.columns.seat).and_then(|it| it.values.first());
        let has_other_form = first.is_some_and(|it| cells::form(it) != cells::form(seat));
        if parts.is_none() && has_other_form {
            let why =
                "does not look like the seats above; delete the line, or add a column of rows";
            return Err(cells::bad_cell("seat", seat, why, at));
        }
        Ok(parts)
    }

    fn check_compartment(&mut self, resolved: &Resolved<'_>, mark: Mark) -> Result<(), ParseError> {
        let is_compartment = |it: &usize| resolved.is_compartment(*it);
        let dividers = &self.header.columns.dividers;
        if self.get_part(dividers.iter().copied().find(is_compartment)).is_empty() {
            return Ok(());
        }
        let mut parts = Vec::from_iter(dividers.iter().map(|it| self.get(*it)));
        parts.push(self.get(self.header.columns.section));
        let mut flags = resolved.marks.iter().filter(|it| it.may_merge_women_only());
        let is_cell_empty = flags.any(|it| self.get(it.column).is_empty());
        self.compartments.check(&parts, self.line, mark, is_cell_empty)
    }

    /// The capacity of a standing area. `None` if it is not for sale.
    fn standing(&mut self, capacity: &str, at: &Place) -> Result<Option<u32>, ParseError> {
        let columns = &self.header.columns;
        let mut unused = vec![columns.last_seat, columns.rank];
        if let Some(resolved) = &self.header.resolved {
            let mark = self.marks(resolved, at)?;
            if mark.is_blocked {
                self.warn(NOT_FOR_SALE);
                return Ok(None);
            }
            if mark.attributes.contains(Attribute::WomenOnly) {
                let found = "a standing area for women only".into();
                let problem =
                    Problem::WrongType { found, allowed: "numbered seats with that mark" };
                return Err(ParseError::new(at.clone(), problem));
            }
            if !mark.attributes.is_empty() {
                self.warn(&format!(
                    "a standing area has no attributes, such as {}",
                    mark.attributes
                ));
            }
        } else {
            unused.extend(columns.attributes.iter().map(|(column, _)| Some(*column)));
        }
        for column in unused {
            let cell = self.get(column);
            if !is_among(NO, cell) && !is_among(STANDING, &keyword(cell)) {
                self.warn_unused(column, cell);
            }
        }
        let why = format!("is not a number from 1 to {MAX_CAPACITY} without separators");
        let places = number(capacity).filter(|it| (1..=MAX_CAPACITY).contains(it));
        places.map(Some).ok_or_else(|| cells::bad_cell("capacity", capacity, &why, at))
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
        let mut mark = match &self.header.resolved {
            Some(resolved) => self.marks(resolved, at)?,
            None => Mark { attributes: self.stored_attributes(), is_blocked: false },
        };
        if mark.is_blocked {
            self.warn(NOT_FOR_SALE);
        }
        let rank = self.get(columns.rank);
        mark.attributes.rank = number(rank).and_then(|it| it.try_into().ok()).unwrap_or(0);
        if mark.attributes.rank == 0 {
            self.warn_unused(columns.rank, rank);
        }
        Ok(Content::Seats { labels, mark })
    }

    fn with_hyphen<'c>(&self, cell: &'c str) -> Cow<'c, str> {
        if self.header.release >= Release::V0_5 { cells::with_hyphen(cell) } else { cell.into() }
    }

    fn labels(&mut self, seat: &str, at: &Place) -> Result<Vec<String>, ParseError> {
        let header = self.header;
        if header.resolved.as_ref().is_some_and(Resolved::counts_seats) {
            let why = format!("is not a number from 1 to {MAX_PLACES_PER_ROW}");
            let count = number(seat).filter(|it| (1..=MAX_PLACES_PER_ROW as u32).contains(it));
            let count = count.ok_or_else(|| cells::bad_cell("seat count", seat, &why, at))?;
            return Ok(Vec::from_iter((1..=count).map(|it| it.to_string())));
        }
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
        let may_be_count = header.headings[header.columns.seat].eq_ignore_ascii_case("seats")
            && !header.is_mapped(header.columns.seat);
        if labels.len() == 1 && (is_word || may_be_count || is_among(STANDING, seat)) {
            self.warn(&format!("{} is read as the name of one seat", quoted(seat)));
        }
        Ok(labels)
    }

    /// Reads the line's attributes and status, and notes the values that are unknown.
    fn marks(&mut self, resolved: &Resolved<'_>, at: &Place) -> Result<Mark, ParseError> {
        let mut all = Mark::default();
        for column in &resolved.marks {
            let words = Vec::from_iter(attributes::words(self.get(column.column)));
            let mut marks = Vec::from_iter(words.iter().map(|word| (*word, column.read(word))));
            if words.is_empty() {
                marks.push((EMPTY, column.read_empty()));
            }
            for (word, mark) in marks {
                match mark {
                    Some(mark) => all = all.union(mark),
                    None => self.unknown.add(column.column, word),
                }
            }
        }
        if attributes::berth_levels(all.attributes) > 1 {
            let found = format!("a berth that is {}", all.attributes);
            let problem = Problem::WrongType { found, allowed: "one level" };
            return Err(ParseError::new(at.clone(), problem));
        }
        Ok(all)
    }

    /// Reads the attributes as releases up to 0.5.0 did.
    fn stored_attributes(&mut self) -> Attributes {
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
