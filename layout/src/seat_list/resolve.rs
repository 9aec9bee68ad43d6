//! Decides how each column of a table is read: by the mapping, or else by its heading and values.
//! A column that is left without a meaning refuses the list, unless it cannot restrict a seat.

use csv::StringRecord;

use super::cells::{self, is_among};
use super::columns::{Columns, NUMBER, Vocabulary};
use super::mapping::{self, Meaning};
use super::marks::{Kind, MarkColumn};
use super::open_mapping::{OpenMapping, UnknownValues};
use super::recognition;
use super::survey::Column;
use super::warnings::quoted;
use crate::cursor::{ParseError, Place};
use crate::error::Problem;

/// Without rows, these headings more often count seats or begin a range than name a seat.
const DOUBTFUL_SEATS: &str = "seats from von";

/// The columns of a table, and the mapping that the caller gave.
pub(super) struct Surveyed {
    pub(super) columns: Vec<Column>,
    pub(super) given: Vec<String>,
    /// The line of the headings.
    pub(super) line: u32,
}

/// What today's rules add to the [`Columns`] of a header.
#[derive(Clone)]
pub(super) struct Resolved<'a> {
    surveyed: &'a Surveyed,
    /// For each column. `None` if the user has to state it.
    meanings: Vec<Option<Meaning>>,
    pub(super) marks: Vec<MarkColumn>,
}

impl Surveyed {
    /// `None` if the vocabulary finds no seat list in these columns.
    pub(super) fn resolve(&self, vocabulary: Vocabulary) -> Option<(Columns, Resolved<'_>)> {
        // The basic vocabulary leaves some divisions out of the seat names.
        let is_division = |it: &Column| it.is_mapped && it.meaning.is_some_and(Meaning::divides);
        if vocabulary == Vocabulary::Basic && self.columns.iter().any(is_division) {
            return None;
        }
        let mut found = Columns::find(&recognition::keywords(&self.columns), vocabulary)?;
        let with = |meaning| self.columns.iter().position(|it| it.meaning == Some(meaning));
        found.last_seat = with(Meaning::LastSeat).or(found.last_seat);
        let mut meanings = Vec::new();
        let mut marks = Vec::new();
        for (index, column) in self.columns.iter().enumerate() {
            let meaning = meaning(column, index, &found);
            if let Some(Meaning::Marks(kind)) = meaning {
                let given = column.mapped_values.clone();
                marks.push(MarkColumn::new(index, kind, given, &column.values));
            }
            meanings.push(meaning);
        }
        let own = |kind| if let Kind::Flag(attribute) = kind { Some(attribute) } else { None };
        found.attributes = Vec::from_iter(marks.iter().map(|it| (it.column, own(it.kind))));
        Some((found, Resolved { surveyed: self, meanings, marks }))
    }

    /// The refusal of a table in which no column is the seat.
    pub(super) fn refuse_without_seat(&self) -> ParseError {
        let likely = |column: &Column| {
            let marks = || recognition::kind(column).map(Meaning::Marks);
            column.meaning.or_else(|| recognition::known_meaning(&column.keyword)).or_else(marks)
        };
        self.refuse(&Vec::from_iter(self.columns.iter().map(likely)), UnknownValues::default())
    }

    fn refuse(&self, meanings: &[Option<Meaning>], values: UnknownValues) -> ParseError {
        let mut open = OpenMapping::new(&self.columns, meanings, values, &self.given);
        if open.lacks_seat && open.columns.iter().all(|it| it.meaning.is_some()) {
            // One of them has been misread, so all that the user has not mapped are open.
            let mapped = |it: &Column| if it.is_mapped { it.meaning } else { None };
            let meanings = Vec::from_iter(self.columns.iter().map(mapped));
            open =
                OpenMapping::new(&self.columns, &meanings, UnknownValues::default(), &self.given);
        }
        ParseError::new(Place::Line(self.line), Problem::OpenMapping(open))
    }
}

fn meaning(column: &Column, index: usize, found: &Columns) -> Option<Meaning> {
    if let Some(meaning) = naming_meaning(column, index, found) {
        return Some(meaning);
    }
    let kind = match column.meaning {
        Some(Meaning::Ignore) => return column.meaning,
        Some(Meaning::Marks(kind)) => Some(kind),
        // Another column has taken its place.
        Some(_) => return None,
        None if !column.only.is_empty() => return Some(Meaning::Ignore),
        None if found.berth == Some(index) => Some(Kind::Berth),
        None => recognition::kind(column),
    };
    let has_berths = || recognition::lists_berths(column, !found.dividers.is_empty());
    match kind {
        Some(Kind::Attributes | Kind::Position) if has_berths() => {
            Some(Meaning::Marks(Kind::Berth))
        }
        Some(kind) => Some(Meaning::Marks(kind)),
        None if !column.mapped_values.is_empty() => Some(Meaning::Marks(Kind::Values)),
        None if recognition::is_harmless(column) => Some(Meaning::Ignore),
        None => None,
    }
}

/// The meaning of a column that names, counts or ranks places.
fn naming_meaning(column: &Column, index: usize, found: &Columns) -> Option<Meaning> {
    let seat = match column.meaning {
        Some(Meaning::SeatCount) => Meaning::SeatCount,
        _ => Meaning::Seat,
    };
    let roles = [
        (Some(found.seat), seat),
        (found.row, Meaning::Row),
        (found.last_seat, Meaning::LastSeat),
        (found.zone, Meaning::Zone),
        (found.capacity, Meaning::Capacity),
        (found.rank, Meaning::Rank),
    ];
    if let Some((_, meaning)) = roles.into_iter().find(|(it, _)| *it == Some(index)) {
        return Some(meaning);
    }
    if !found.dividers.contains(&index) {
        return (found.section == Some(index)).then_some(Meaning::Section);
    }
    match column.meaning.or_else(|| recognition::known_meaning(&column.keyword)) {
        Some(meaning @ (Meaning::Coach | Meaning::Compartment)) => Some(meaning),
        _ => Some(Meaning::Deck),
    }
}

impl Resolved<'_> {
    pub(super) fn column(&self, index: usize) -> Option<&Column> {
        self.surveyed.columns.get(index)
    }

    /// Whether the user has said that the column does not describe the seats.
    pub(super) fn is_ignored(&self, index: usize) -> bool {
        self.column(index)
            .is_some_and(|it| it.meaning == Some(Meaning::Ignore) || !it.only.is_empty())
    }

    /// Whether the mapping selects a line. `None` if a cell that would decide it is empty.
    pub(super) fn selects(&self, record: &StringRecord) -> Option<bool> {
        let columns = self.surveyed.columns.iter().enumerate();
        for (index, column) in columns.filter(|(_, it)| !it.only.is_empty()) {
            let cell = cells::value(record.get(index).unwrap_or_default());
            if cell.is_empty() {
                return None;
            }
            if !column.only.contains(&mapping::key(cell)) {
                return Some(false);
            }
        }
        Some(true)
    }

    pub(super) fn is_compartment(&self, index: usize) -> bool {
        self.meanings.get(index) == Some(&Some(Meaning::Compartment))
    }

    pub(super) fn counts_seats(&self) -> bool {
        self.meanings.contains(&Some(Meaning::SeatCount))
    }

    /// Refuses the list if a column or one of these values has no meaning.
    pub(super) fn check(&self, values: UnknownValues) -> Result<(), ParseError> {
        let mut is_complete = values.is_empty();
        for (column, meaning) in self.surveyed.columns.iter().zip(&self.meanings) {
            let refuse = |why: String| {
                let problem = Problem::BadName { what: "column", found: column.name.clone(), why };
                Err(ParseError::new(Place::Line(self.surveyed.line), problem))
            };
            match (column.meaning, meaning) {
                (Some(given), None) if column.is_mapped => {
                    let given = quoted(given.name());
                    return refuse(format!(
                        "cannot be {given}, because the coach divides this list; map it to deck \
                        or compartment, or ignore one of the two"
                    ));
                }
                (_, None) => is_complete &= column.values.is_empty(),
                (_, Some(Meaning::Ignore | Meaning::Marks(_))) => {}
                (_, Some(used)) if !column.mapped_values.is_empty() => {
                    let used = quoted(used.name());
                    return refuse(format!("is read as {used}, so its values cannot be mapped"));
                }
                (_, Some(_)) => {}
            }
        }
        if is_complete { Ok(()) } else { Err(self.surveyed.refuse(&self.meanings, values)) }
    }

    /// Refuses a seat column that may hold the number of seats, as in `Row,Seats` with `A,12`.
    pub(super) fn check_seat(
        &self,
        found: &Columns,
        has_single_seats: bool,
    ) -> Result<(), ParseError> {
        let column = &self.surveyed.columns[found.seat];
        let is_plural = column.keyword == "seats";
        let is_doubtful = if found.vocabulary == Vocabulary::Rowless {
            is_among(NUMBER, &column.keyword) || is_among(DOUBTFUL_SEATS, &column.keyword)
        } else {
            has_single_seats && (is_plural || is_among(NUMBER, &column.keyword))
        };
        if !is_doubtful || column.is_mapped {
            return Ok(());
        }
        let mut meanings = self.meanings.clone();
        meanings[found.seat] = None;
        Err(self.surveyed.refuse(&meanings, UnknownValues::default()))
    }
}
