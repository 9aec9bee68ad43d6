//! Builds and validates a [`Layout`]. Shared by all input formats.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};

use unicode_normalization::UnicodeNormalization as _;

use super::attribute::{Attribute, Attributes};
use super::cursor::{ParseError, Place};
use super::document::LayoutDocument;
use super::error::{DuplicateSeat, Problem};
use super::focal_point::{Position, rank_seats};
use super::geometry::GeometryBuilder;
use super::limits::{
    MAX_LAYOUT_NAME_BYTES, MAX_PLACES, MAX_PLACES_PER_ROW, MAX_ROW_NAME_BYTES, MAX_ROWS,
    MAX_SEAT_NAME_BYTES, MAX_SEATS, MAX_VALUES, MAX_ZONE_NAME_BYTES, MAX_ZONES,
};
use super::model::{Layout, Row, Seat, Zone, ZoneKind};

/// A layout under construction.
#[derive(Default)]
pub(super) struct Builder {
    zones: Vec<Zone>,
    zone_index: HashMap<String, u16>,
    rows: Vec<Row>,
    seats: usize,
    max_seats: Option<usize>,
    places: usize,
    marks: Vec<Mark>,
    /// The number of names in marks and `except` lists.
    references: usize,
    /// Readers add to it after each [`Builder::push_row`].
    pub(super) geometry: GeometryBuilder,
}

/// A setting applied to seats by name, outside their row definitions.
struct Mark {
    seats: Vec<String>,
    effect: Effect,
    at: Place,
}

/// The change that a mark applies to its seats.
#[derive(Clone, Copy)]
pub(super) enum Effect {
    /// Adds attributes.
    Attributes(Attributes),
    /// Moves them to a zone.
    Zone(u16),
    /// Sets their rank.
    Rank(u16),
    /// Makes their midpoint the focal point.
    FocalPoint,
    /// Puts them in a unit. Must follow all marks that set zones.
    Unit(u32),
}

impl Builder {
    pub(super) fn new(max_seats: usize) -> Self {
        Self { max_seats: Some(max_seats.min(MAX_SEATS)), ..Self::default() }
    }

    pub(super) fn max_seats(&self) -> usize {
        self.max_seats.unwrap_or(MAX_SEATS)
    }

    /// Declares a zone.
    pub(super) fn declare(
        &mut self,
        name: &str,
        kind: ZoneKind,
        at: &Place,
    ) -> Result<u16, ParseError> {
        check_name("zone name", name, MAX_ZONE_NAME_BYTES, at)?;
        check_count("zones", self.zones.len() + 1, MAX_ZONES, at)?;
        let index = self.zones.len() as u16;
        if self.zone_index.insert(name.to_owned(), index).is_some() {
            return Err(ParseError::new(at.clone(), Problem::DuplicateZone(name.to_owned())));
        }
        self.zones.push(Zone { name: name.to_owned(), kind });
        Ok(index)
    }

    /// Looks up a numbered zone by name.
    pub(super) fn numbered(&self, name: &str, at: &Place) -> Result<u16, ParseError> {
        let problem = match self.zone_index.get(name) {
            None => Problem::UnknownZone { found: name.to_owned(), allowed: self.zone_names() },
            Some(index) if self.zones[usize::from(*index)].kind == ZoneKind::Numbered => {
                return Ok(*index);
            }
            Some(_) => Problem::NotNumbered(name.to_owned()),
        };
        Err(ParseError::new(at.clone(), problem))
    }

    /// Looks up a general-admission zone by name.
    pub(super) fn general_admission(&self, name: &str, at: &Place) -> Result<u16, ParseError> {
        let problem = match self.zone_index.get(name) {
            None => Problem::UnknownZone { found: name.to_owned(), allowed: self.zone_names() },
            Some(index) if self.zones[usize::from(*index)].kind != ZoneKind::Numbered => {
                return Ok(*index);
            }
            Some(_) => {
                let found = format!("the numbered zone `{name}`");
                Problem::WrongType { found, allowed: "a zone with a `capacity`" }
            }
        };
        Err(ParseError::new(at.clone(), problem))
    }

    /// The only numbered zone, if there is exactly one.
    pub(super) fn only_numbered(&self) -> Option<u16> {
        let mut numbered =
            (0_u16..).zip(&self.zones).filter(|(_, zone)| zone.kind == ZoneKind::Numbered);
        match (numbered.next(), numbered.next()) {
            (Some((index, _)), None) => Some(index),
            _ => None,
        }
    }

    /// Looks up a numbered zone, declaring it on first use.
    pub(super) fn numbered_or_new(&mut self, name: &str, at: &Place) -> Result<u16, ParseError> {
        if self.zone_index.contains_key(name) {
            self.numbered(name, at)
        } else {
            self.declare(name, ZoneKind::Numbered, at)
        }
    }

    /// The declared zones.
    pub(super) fn zone_names(&self) -> Vec<String> {
        self.zones.iter().map(|zone| zone.name.clone()).collect()
    }

    /// Records a mark. Its seats may be defined later.
    pub(super) fn mark(
        &mut self,
        seats: Vec<String>,
        effect: Effect,
        at: Place,
    ) -> Result<(), ParseError> {
        check_count("seats in the list", seats.len(), MAX_SEATS, &at)?;
        check_count("lists of seats", self.marks.len() + 1, MAX_PLACES, &at)?;
        self.count_references(seats.len(), &at)?;
        if seats.is_empty() && matches!(effect, Effect::FocalPoint) {
            let problem = Problem::WrongType { found: "no seat".into(), allowed: "a seat name" };
            return Err(ParseError::new(at, problem));
        }
        self.marks.push(Mark { seats, effect, at });
        Ok(())
    }

    /// Limits the work spent on names that refer to seats or rows without adding any.
    pub(super) fn count_references(&mut self, count: usize, at: &Place) -> Result<(), ParseError> {
        self.references += count;
        check_count("references to seats and rows", self.references, MAX_VALUES, at)
    }

    /// Validates and appends a row.
    pub(super) fn push_row(&mut self, row: Row, at: &Place) -> Result<(), ParseError> {
        check_name("row name", &row.name, MAX_ROW_NAME_BYTES, at)?;
        if !row.deck.is_empty() {
            check_name("deck name", &row.deck, MAX_ROW_NAME_BYTES, at)?;
        }
        check_count("places in the row", row.places.len(), MAX_PLACES_PER_ROW, at)?;
        self.places += row.places.len();
        self.seats += row.places.iter().flatten().count();
        check_count("rows", self.rows.len() + 1, MAX_ROWS, at)?;
        check_count("seats", self.seats, self.max_seats(), at)?;
        check_count("seats and gaps", self.places, MAX_PLACES, at)?;
        for seat in row.places.iter().flatten() {
            check_name("seat name", &seat.name, MAX_SEAT_NAME_BYTES, at)?;
        }
        self.rows.push(row);
        Ok(())
    }

    /// Applies the marks, runs the layout-wide checks and returns the layout.
    pub(super) fn finish(mut self, name: &str, at: &Place) -> Result<LayoutDocument, ParseError> {
        check_name("layout name", name, MAX_LAYOUT_NAME_BYTES, at)?;
        check_duplicates(&self.rows)?;
        self.apply_marks()?;
        let counters = self.zones.iter().any(|zone| zone.kind != ZoneKind::Numbered);
        if self.seats == 0 && !counters {
            return Err(ParseError::new(Place::File, Problem::Empty));
        }
        let mut used = vec![false; self.zones.len()];
        for seat in self.rows.iter().flat_map(|row| row.places.iter().flatten()) {
            used[usize::from(seat.zone)] = true;
            check_exclusive(seat)?;
        }
        for (zone, used) in self.zones.iter().zip(used) {
            if !used && zone.kind == ZoneKind::Numbered {
                return Err(ParseError::new(Place::File, Problem::UnusedZone(zone.name.clone())));
            }
        }
        let layout = Layout { name: name.to_owned(), zones: self.zones, rows: self.rows };
        let geometry = self.geometry.finish(&layout)?.map(Box::new);
        Ok(LayoutDocument { layout, geometry, warnings: Vec::new() })
    }

    fn apply_marks(&mut self) -> Result<(), ParseError> {
        if self.marks.is_empty() {
            return Ok(());
        }
        let mut by_name: HashMap<String, (Position, &mut Seat)> =
            HashMap::with_capacity(self.seats);
        for (index, row) in self.rows.iter_mut().enumerate() {
            for (place, seat) in row.places.iter_mut().enumerate() {
                let Some(seat) = seat else { continue };
                by_name.insert(canonical(&seat.name).into_owned(), ((index, place), seat));
            }
        }
        let mut focus = Vec::new();
        for mark in &self.marks {
            let mut unknown = Vec::new();
            let mut unit_zone = None;
            for name in &mark.seats {
                let Some((position, seat)) = by_name.get_mut(&*canonical(name)) else {
                    unknown.push(name.clone());
                    continue;
                };
                match mark.effect {
                    Effect::Attributes(added) => seat.attributes = seat.attributes.union(added),
                    Effect::Zone(zone) => seat.zone = zone,
                    Effect::Rank(rank) => seat.set_rank(rank),
                    Effect::FocalPoint => focus.push(*position),
                    Effect::Unit(unit) => {
                        check_unit(seat, *unit_zone.get_or_insert(seat.zone), &mark.at)?;
                        seat.set_unit(unit);
                    }
                }
            }
            if !unknown.is_empty() {
                return Err(ParseError::new(mark.at.clone(), Problem::UnknownSeats(unknown)));
            }
        }
        if !focus.is_empty() {
            rank_seats(&mut self.rows, &focus);
        }
        Ok(())
    }
}

impl Effect {
    /// Parses the number that precedes a list of ranked seats.
    pub(super) fn rank(text: &str, at: &Place) -> Result<Self, ParseError> {
        text.trim().parse().ok().filter(|rank| *rank > 0).map(Self::Rank).ok_or_else(|| {
            let found = format!("{text:?}");
            let allowed = "a rank from 1 to 65535";
            ParseError::new(at.clone(), Problem::WrongType { found, allowed })
        })
    }
}

pub(super) fn check_count(
    what: &'static str,
    count: usize,
    max: usize,
    at: &Place,
) -> Result<(), ParseError> {
    if count <= max {
        return Ok(());
    }
    let problem = Problem::OutOfRange { what, found: count as i64, min: 0, max: max as i64 };
    Err(ParseError::new(at.clone(), problem))
}

/// Checks that a name has 1 to `max` bytes, no control characters and no surrounding whitespace.
pub(super) fn check_name(
    what: &'static str,
    name: &str,
    max: usize,
    at: &Place,
) -> Result<(), ParseError> {
    let why = if name.is_empty() {
        format!("is empty; expected 1 to {max} bytes")
    } else if name.len() > max {
        format!("has {} bytes; expected 1 to {max}", name.len())
    } else if name.chars().any(char::is_control) {
        "has a control character".to_owned()
    } else if name.trim() != name {
        "begins or ends with a space".to_owned()
    } else {
        return Ok(());
    };
    let found = name.chars().take(80).collect();
    Err(ParseError::new(at.clone(), Problem::BadName { what, found, why }))
}

/// The NFC form of a seat name. Names with the same form denote the same seat.
pub(super) fn canonical(name: &str) -> Cow<'_, str> {
    if name.is_ascii() { Cow::Borrowed(name) } else { Cow::Owned(name.nfc().collect()) }
}

/// Reports every duplicate seat name with the rows that contain it.
fn check_duplicates(rows: &[Row]) -> Result<(), ParseError> {
    let mut by_name: HashMap<Cow<'_, str>, usize> = HashMap::new();
    for seat in rows.iter().flat_map(|row| row.places.iter().flatten()) {
        *by_name.entry(canonical(&seat.name)).or_default() += 1;
    }
    let mut duplicates: BTreeMap<Cow<'_, str>, Vec<String>> = BTreeMap::new();
    for row in rows {
        for seat in row.places.iter().flatten() {
            if by_name[&canonical(&seat.name)] > 1 {
                let row_name = format!("{} row {}", row.deck, row.name);
                duplicates
                    .entry(canonical(&seat.name))
                    .or_default()
                    .push(row_name.trim_start().to_owned());
            }
        }
    }
    if duplicates.is_empty() {
        return Ok(());
    }
    let seats = duplicates
        .into_iter()
        .map(|(name, rows)| DuplicateSeat { name: name.into_owned(), rows })
        .collect();
    Err(ParseError::new(Place::File, Problem::DuplicateSeats(seats)))
}

/// Checks that a seat may join a unit whose first seat is in `zone`.
fn check_unit(seat: &Seat, zone: u16, at: &Place) -> Result<(), ParseError> {
    let why = if seat.unit() != 0 {
        "is already in a unit"
    } else if seat.zone != zone {
        "is not in the zone of the unit's first seat"
    } else {
        return Ok(());
    };
    let problem = Problem::BadName { what: "seat", found: seat.name.clone(), why: why.to_owned() };
    Err(ParseError::new(at.clone(), problem))
}

/// Groups of mutually exclusive attributes.
const EXCLUSIVE: [&[Attribute]; 2] = [
    &[Attribute::BerthLower, Attribute::BerthMiddle, Attribute::BerthUpper],
    &[Attribute::Forward, Attribute::Backward],
];

fn check_exclusive(seat: &Seat) -> Result<(), ParseError> {
    for group in EXCLUSIVE {
        let mut has = group.iter().filter(|attribute| seat.attributes.contains(**attribute));
        if let (Some(first), Some(second)) = (has.next(), has.next()) {
            let problem = Problem::Contradiction {
                seat: seat.name.clone(),
                first: first.name(),
                second: second.name(),
            };
            return Err(ParseError::new(Place::File, problem));
        }
    }
    Ok(())
}
