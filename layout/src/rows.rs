//! Expands the row definitions of a deck into seats.

use std::collections::HashSet;

use proto::pb::ShapeKind;

use super::attribute::{Attribute, Attributes};
use super::builder::Builder;
use super::cursor::{Cursor, ParseError};
use super::error::Problem;
use super::frame::Point;
use super::geometry::{DEFAULT_SEAT_SIZE, SeatGeometry, Shape, default_label};
use super::geometry_keys::{self, exclusive, optional};
use super::json::Node;
use super::limits::MAX_ROWS;
use super::model::{Row, Seat};
use super::pattern::{SeatNameInput, labels};
use super::placement::{Block, Line};
use super::scope::Scope;

const ROW_KEYS: &[&str] = &[
    "row",
    "from",
    "to",
    "step",
    "except",
    "comment",
    "pattern",
    "places",
    "zone",
    "attributes",
    "columns",
    "derive",
    "seat_name",
    "rank",
    "label",
    "at",
    "rotate",
    "table",
    "curve",
    "seat_spacing",
    "row_spacing",
];
const SEAT_KEYS: &[&str] = &["name", "zone", "attributes", "rank", "label", "at"];

/// The places of a row.
#[derive(Default)]
struct Places {
    places: Vec<Option<Seat>>,
    /// For each seat, its label and its position if it has its own.
    seats: Vec<(String, Option<Point>)>,
}

/// A deck under construction.
pub(super) struct Deck<'a> {
    name: &'a str,
    scope: &'a Scope,
    builder: &'a mut Builder,
    /// The sequence number of the next seat.
    number: u32,
    /// The number of rows added so far.
    rows: usize,
    /// Where the next row of the current row object goes.
    block: Block,
    previous: Option<Line>,
}

impl<'a> Deck<'a> {
    /// An empty deck.
    pub(super) fn new(name: &'a str, scope: &'a Scope, builder: &'a mut Builder) -> Self {
        let number = scope.first_number.unwrap_or(1);
        Self { name, scope, builder, number, rows: 0, block: Block::default(), previous: None }
    }

    /// Accepts a list of rows or a single row object.
    pub(super) fn read_rows(&mut self, rows: &Cursor<'_>) -> Result<(), ParseError> {
        match rows.node() {
            Node::Object(_) => self.read_row(rows),
            _ => rows.items()?.try_for_each(|row| self.read_row(&row)),
        }
    }

    /// Accepts a row object or a plain list of seats.
    fn read_row(&mut self, row: &Cursor<'_>) -> Result<(), ParseError> {
        if matches!(row.node(), Node::List(_)) {
            let name = (self.rows + 1).to_string();
            self.block = Block { spacing: self.scope.spacing, ..Block::default() };
            return self.push_places(name, row, row, &self.scope.clone());
        }
        row.only(ROW_KEYS)?;
        let scope = self.scope.narrowed(row, self.builder)?;
        self.builder.geometry.note_keys(row);
        exclusive(row, "label", "from")?;
        self.block = geometry_keys::block(row, scope.spacing)?;
        match (row.get("pattern"), row.get("places")) {
            (Some(_), Some(_)) => Err(row.error(Problem::Conflict("pattern", "places"))),
            (None, None) => Err(row.error(Problem::MissingKey(vec!["pattern", "places"]))),
            (Some(pattern), None) => {
                let text = pattern.text()?;
                let labels = labels(text).map_err(|why| {
                    pattern.error(Problem::BadPattern { pattern: text.to_owned(), why })
                })?;
                for name in self.row_names(row)? {
                    self.push_pattern(name, row, &labels, &scope)?;
                }
                Ok(())
            }
            (None, Some(places)) => {
                if let Some(from) = row.get("from") {
                    return Err(from.error(Problem::Conflict("from", "places")));
                }
                let name = self.row_names(row)?.remove(0);
                self.push_places(name, row, &places, &scope)
            }
        }
    }

    /// Expands a row object into one or more row names.
    fn row_names(&mut self, row: &Cursor<'_>) -> Result<Vec<String>, ParseError> {
        let (from, to) = match (row.get("row"), row.get("from"), row.get("to")) {
            (Some(_), Some(from), _) => return Err(from.error(Problem::Conflict("row", "from"))),
            (_, Some(_), None) => return Err(row.error(Problem::MissingKey(vec!["to"]))),
            (_, None, Some(_)) => return Err(row.error(Problem::MissingKey(vec!["from"]))),
            (Some(name), None, None) => return Ok(vec![name.label()?]),
            (None, None, None) => return Ok(vec![(self.rows + 1).to_string()]),
            (None, Some(from), Some(to)) => (from, to),
        };
        let step = row.get("step").map_or(Ok(1), |step| step.integer("step", 1, 1_000))?;
        let except = row.get("except").map(|list| list.labels()).transpose()?.unwrap_or_default();
        self.builder.count_references(except.len(), &row.place())?;
        let except: HashSet<String> = except.into_iter().collect();
        let names = match (from.node(), to.node()) {
            (Node::Text(first), Node::Text(last)) if from.number().is_err() => {
                match (letter(first), letter(last)) {
                    (Some(first), Some(last)) if first <= last => {
                        let letters = (first..=last).step_by(step as usize);
                        letters.map(|row| char::from(row).to_string()).collect()
                    }
                    _ => {
                        let found = format!("{first:?} to {last:?}");
                        let allowed = "two letters from A to Z in order, or two numbers";
                        return Err(from.error(Problem::WrongType { found, allowed }));
                    }
                }
            }
            _ => {
                let first = from.integer("from", 0, 1_000_000)?;
                let last = to.integer("to", first, first + MAX_ROWS as i64 - 1)?;
                (first..=last).step_by(step as usize).map(|row| row.to_string()).collect::<Vec<_>>()
            }
        };
        let named: Vec<String> = names.into_iter().filter(|name| !except.contains(name)).collect();
        if named.is_empty() {
            let allowed = "at least one row not listed in `except`";
            return Err(row.error(Problem::WrongType { found: "no row".into(), allowed }));
        }
        Ok(named)
    }

    /// Adds a row defined by a pattern.
    fn push_pattern(
        &mut self,
        name: String,
        at: &Cursor<'_>,
        labels: &[Option<String>],
        scope: &Scope,
    ) -> Result<(), ParseError> {
        let zone = self.zone(at, scope)?;
        let mut row = Places::default();
        for label in labels {
            let Some(label) = label else {
                row.places.push(None);
                continue;
            };
            let number = self.number;
            self.number += 1;
            let input = SeatNameInput { deck: self.name, row: &name, place: label, number };
            let attributes = scope.attributes_of(label);
            row.places.push(Some(Seat { name: scope.seat_name.of(&input), zone, attributes }));
            row.seats.push((scope.seat_name.label(&input), None));
        }
        self.push(name, at, row, scope)
    }

    /// Adds a row whose seats are listed individually.
    fn push_places(
        &mut self,
        name: String,
        at: &Cursor<'_>,
        list: &Cursor<'_>,
        scope: &Scope,
    ) -> Result<(), ParseError> {
        let mut row = Places::default();
        for item in list.items()? {
            if matches!(item.node(), Node::Null) {
                row.places.push(None);
                continue;
            }
            let mut zone = scope.zone;
            let mut attributes = scope.attributes;
            let name = if matches!(item.node(), Node::Object(_)) {
                item.only(SEAT_KEYS)?;
                self.builder.geometry.note_keys(&item);
                if let Some(own) = item.get("zone") {
                    zone = Some(self.builder.numbered(own.text()?, &own.place())?);
                }
                if let Some(own) = item.get("attributes") {
                    attributes = attributes.union(own.attributes()?);
                }
                if let Some(own) = item.get("rank") {
                    attributes.rank = own.rank()?;
                }
                item.need("name")?.label()?
            } else {
                item.label()?
            };
            let zone = match zone {
                Some(zone) => zone,
                None => self.zone(&item, scope)?,
            };
            row.places.push(Some(Seat { name, zone, attributes }));
            let label = optional(&item, "label", geometry_keys::label)?.unwrap_or_default();
            row.seats.push((label, optional(&item, "at", geometry_keys::point)?));
        }
        self.number += row.seats.len() as u32;
        self.push(name, at, row, scope)
    }

    fn push(
        &mut self,
        name: String,
        at: &Cursor<'_>,
        Places { mut places, seats }: Places,
        scope: &Scope,
    ) -> Result<(), ParseError> {
        derive_attributes(&mut places, scope.derive);
        self.rows += 1;
        let line = self.next_line(places.len(), at)?;
        let indexes = Vec::from_iter((0..places.len()).filter(|index| places[*index].is_some()));
        let row = Row { name: name.clone(), deck: self.name.to_owned(), places };
        self.builder.push_row(row, &at.place())?;

        let geometry = &mut self.builder.geometry;
        let mut label = optional(at, "label", geometry_keys::label)?;
        if let Some(points) = line.table_top(geometry.seat_size.unwrap_or(DEFAULT_SEAT_SIZE)) {
            let kind = ShapeKind::Table;
            let text = label.as_ref().unwrap_or(&name).clone();
            let color = String::new();
            let deck = Some(self.name.to_owned());
            let table = Shape { kind, points, label: text, color, zone: None, deck };
            geometry.push_shape(table, &at.place())?;
            label.get_or_insert_with(|| default_label("Table", &name));
        }
        let seats = seats.into_iter().zip(indexes).map(|((label, own), index)| SeatGeometry {
            label,
            at: own.unwrap_or_else(|| line.position(index)),
        });
        geometry.push_row(label.unwrap_or(name), seats);
        Ok(())
    }

    /// Places the next row.
    fn next_line(&mut self, places: usize, at: &Cursor<'_>) -> Result<Line, ParseError> {
        let line = Line::new(&self.block, places, self.previous);
        if line.overlaps_itself() {
            let found = format!("{places} places on a circle of radius {}", line.radius);
            let allowed = "a `curve` whose circle is at least as long as the row";
            return Err(at.error(Problem::WrongType { found, allowed }));
        }
        self.block = self.block.continued();
        self.previous = Some(line);
        Ok(line)
    }

    fn zone(&self, at: &Cursor<'_>, scope: &Scope) -> Result<u16, ParseError> {
        scope.zone.ok_or_else(|| at.error(Problem::NoZone(self.builder.zone_names())))
    }
}

/// Parses a single uppercase ASCII letter.
fn letter(text: &str) -> Option<u8> {
    match text.as_bytes() {
        [letter @ b'A'..=b'Z'] => Some(*letter),
        _ => None,
    }
}

/// Marks the ends of a row as window seats and seats next to a gap as aisle seats.
pub(super) fn derive_attributes(places: &mut [Option<Seat>], derive: Attributes) {
    let taken: Vec<bool> = places.iter().map(Option::is_some).collect();
    let last = taken.len().saturating_sub(1);
    for (index, seat) in places.iter_mut().enumerate() {
        let Some(seat) = seat else { continue };
        let at_end = index == 0 || index == last;
        let gap_left = index > 0 && !taken[index - 1];
        let gap_right = index < last && !taken[index + 1];
        if derive.contains(Attribute::Window) && at_end {
            seat.attributes.insert(Attribute::Window);
        }
        if derive.contains(Attribute::Aisle) && (gap_left || gap_right) {
            seat.attributes.insert(Attribute::Aisle);
        }
    }
}
