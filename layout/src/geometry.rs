//! Collects the positions, labels and shapes of a layout and encodes them.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use prost::Message as _;
use proto::pb;

use super::builder::check_count;
use super::cursor::{Cursor, ParseError, Place};
use super::error::Problem;
use super::frame::{Bounds, Frame, Point};
use super::grid;
use super::limits::{
    MAX_COORDINATE, MAX_DISPLAY_LABEL_BYTES, MAX_GEOMETRY_BYTES, MAX_SECTIONS, MAX_SHAPES,
};
use super::model::Layout;

pub(crate) const DEFAULT_SEAT_SIZE: f64 = 20.0;

/// The distance between the seats of automatically arranged decks, in seat sizes.
pub(crate) const DECK_GAP: f64 = 5.0;

/// A file with one of these keys has positions.
const POSITION_KEYS: [&str; 8] =
    ["at", "rotate", "curve", "seat_spacing", "row_spacing", "table", "outline", "shapes"];
const OTHER_KEYS: [&str; 3] = ["label", "color", "seat_size"];

/// The geometry of a layout under construction, in plan units.
#[derive(Default)]
pub(super) struct GeometryBuilder {
    pub(super) source: Source,
    /// Whether positions are part of the result.
    pub(super) positioned: bool,
    pub(super) seat_size: Option<f64>,
    pub(super) zone_colors: HashMap<u16, String>,
    points: Vec<Point>,
    seat_labels: Vec<String>,
    row_labels: Vec<String>,
    shapes: Vec<Shape>,
    decks: Vec<PlacedDeck>,
}

/// Why a layout has a geometry.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Source {
    /// It has one only if its decks have names.
    #[default]
    Decks,
    /// It is a pretix plan or a seat list.
    Import,
    /// The file has geometry keys. Only then is a geometry beyond the limits an error.
    Keys,
}

/// How a seat is shown.
#[derive(Default)]
pub(super) struct SeatGeometry {
    pub(super) label: String,
    pub(super) at: Point,
}

pub(super) struct Shape {
    pub(super) kind: pb::ShapeKind,
    pub(super) points: Vec<Point>,
    pub(super) label: String,
    pub(super) color: String,
    pub(super) zone: Option<u16>,
    /// The name of the deck that the shape belongs to.
    pub(super) deck: Option<String>,
}

/// The geometry keys of a deck.
#[derive(Clone, Default)]
pub(super) struct DeckGeometry {
    pub(super) label: String,
    pub(super) at: Option<Point>,
    pub(super) rotate: f64,
    pub(super) outline: Vec<Point>,
}

/// A deck with the indexes of its seats and tables.
struct PlacedDeck {
    name: String,
    geometry: DeckGeometry,
    seats: Range<usize>,
    shapes: Range<usize>,
}

impl GeometryBuilder {
    /// Records whether an object of a JSON layout has geometry keys.
    pub(super) fn note_keys(&mut self, object: &Cursor<'_>) {
        let has = |key: &&str| object.node().get(key).is_some();
        self.positioned |= POSITION_KEYS.iter().any(has);
        if self.positioned || OTHER_KEYS.iter().any(has) {
            self.source = Source::Keys;
        }
    }

    /// Adds the geometry of the row that was pushed last, with one item per seat.
    pub(super) fn push_row(&mut self, label: String, seats: impl Iterator<Item = SeatGeometry>) {
        self.row_labels.push(label);
        for seat in seats {
            self.points.push(seat.at);
            self.seat_labels.push(seat.label);
        }
    }

    pub(super) fn push_shape(&mut self, shape: Shape, at: &Place) -> Result<(), ParseError> {
        check_count("shapes and tables", self.shapes.len() + 1, MAX_SHAPES, at)?;
        self.shapes.push(shape);
        Ok(())
    }

    /// Makes a deck of the seats and shapes that were added since the previous deck.
    pub(super) fn end_deck(
        &mut self,
        name: &str,
        geometry: &DeckGeometry,
        at: &Place,
    ) -> Result<(), ParseError> {
        let start = self.decks.last().map_or((0, 0), |deck| (deck.seats.end, deck.shapes.end));
        let seats = start.0..self.points.len();
        let shapes = start.1..self.shapes.len();
        if seats.is_empty() && shapes.is_empty() {
            return Ok(());
        }
        if self.source == Source::Keys {
            check_count("decks", self.decks.len() + 1, MAX_SECTIONS, at)?;
        }
        let frame = Frame { at: geometry.at.unwrap_or_default(), degrees: geometry.rotate };
        let name = name.to_owned();
        let geometry = geometry.clone();
        self.decks.push(PlacedDeck { name, geometry, seats, shapes });
        self.move_deck(self.decks.len() - 1, frame);
        Ok(())
    }

    fn move_deck(&mut self, index: usize, frame: Frame) {
        let deck = &mut self.decks[index];
        frame.apply_all(&mut self.points[deck.seats.clone()]);
        frame.apply_all(&mut deck.geometry.outline);
        for shape in &mut self.shapes[deck.shapes.clone()] {
            frame.apply_all(&mut shape.points);
        }
    }

    fn bounds(&self, deck: &PlacedDeck) -> Option<Bounds> {
        let tables = self.shapes[deck.shapes.clone()].iter().flat_map(|shape| &shape.points);
        let seats = &self.points[deck.seats.clone()];
        Bounds::of(seats.iter().chain(&deck.geometry.outline).chain(tables).copied())
    }

    /// The index of the first shape that belongs to no deck.
    fn first_free_shape(&self) -> usize {
        self.decks.last().map_or(0, |deck| deck.shapes.end)
    }

    /// Moves the decks that have no `at` below everything else. A single deck stays in place.
    fn arrange_decks(&mut self) {
        if self.decks.len() < 2 {
            return;
        }
        let shapes = self.shapes[self.first_free_shape()..].iter();
        let mut fixed = Vec::from_iter(shapes.flat_map(|shape| &shape.points).copied());
        let mut loose = Vec::new();
        for (index, deck) in self.decks.iter().enumerate() {
            match self.bounds(deck) {
                Some(bounds) if deck.geometry.at.is_none() => loose.push((index, bounds)),
                bounds => fixed.extend(bounds.iter().flat_map(|it| [it.min, it.max])),
            }
        }
        let gap = DECK_GAP * self.seat_size.unwrap_or(DEFAULT_SEAT_SIZE);
        let top = Bounds::of(fixed).map_or([0.0, 0.0], |fixed| fixed.below(gap));
        let sizes = Vec::from_iter(loose.iter().map(|(_, bounds)| bounds.size()));
        for ((index, bounds), [x, y]) in loose.into_iter().zip(grid::arrange(&sizes, gap, top)) {
            let at = [x - bounds.min[0], y - bounds.min[1]];
            self.move_deck(index, Frame { at, degrees: 0.0 });
        }
    }

    /// Encodes the geometry, if the layout has one. If it exceeds a limit and the file did not ask
    /// for it, the positions are left out, and then the labels too.
    pub(super) fn finish(mut self, layout: &Layout) -> Result<Option<pb::Geometry>, ParseError> {
        if self.source == Source::Decks && layout.rows.iter().all(|row| row.deck.is_empty()) {
            return Ok(None);
        }
        if self.positioned {
            self.arrange_decks();
        }
        match self.encode(layout) {
            Err(_) if self.source != Source::Keys => {
                self.positioned = false;
                Ok(self.encode(layout).ok())
            }
            encoded => encoded.map(Some),
        }
    }

    fn encode(&self, layout: &Layout) -> Result<pb::Geometry, ParseError> {
        let decks = deck_names(layout)?;
        let mut geometry = pb::Geometry {
            seat_size: self.seat_size.map_or(0, |size| hundredths(size) as u32),
            row_labels: self.row_labels.clone(),
            sections: decks.iter().map(|name| self.section(name)).collect::<Result<_, _>>()?,
            ..Default::default()
        };
        if self.seat_labels.iter().any(|label| !label.is_empty()) {
            geometry.seat_labels.clone_from(&self.seat_labels);
        }
        if !self.zone_colors.is_empty() {
            let color = |zone| self.zone_colors.get(&zone).cloned().unwrap_or_default();
            geometry.zone_colors = (0..layout.zones.len() as u16).map(color).collect();
        }
        if self.positioned {
            for (seat, point) in layout.seats().zip(&self.points) {
                let [x, y] = encode_point(*point, "seat", &seat.name)?;
                geometry.x.push(x);
                geometry.y.push(y);
            }
            // Tables are drawn over the areas that they stand in.
            let (tables, free) = self.shapes.split_at(self.first_free_shape());
            let shapes = free.iter().chain(tables).map(|shape| encode_shape(shape, &decks));
            geometry.shapes = shapes.collect::<Result<_, _>>()?;
        }
        let bytes = geometry.encoded_len();
        check_count("bytes of encoded geometry", bytes, MAX_GEOMETRY_BYTES, &Place::File)?;
        Ok(geometry)
    }

    fn section(&self, name: &String) -> Result<pb::Section, ParseError> {
        let deck = self.decks.iter().find(|deck| deck.name == *name).map(|deck| &deck.geometry);
        Ok(pb::Section {
            label: deck.map_or(name, |deck| &deck.label).clone(),
            outline: encode_points(deck.map_or(&[], |deck| &deck.outline), "deck", name)?,
        })
    }
}

/// The names of the decks, in order of first appearance.
fn deck_names(layout: &Layout) -> Result<Vec<&String>, ParseError> {
    let mut seen = HashSet::new();
    let names = layout.rows.iter().map(|row| &row.deck).filter(|name| seen.insert(*name));
    let names = Vec::from_iter(names);
    check_count("decks", names.len(), MAX_SECTIONS, &Place::File)?;
    Ok(names)
}

/// The label of a deck or table that has none: `Coach 5` for the name `5`, and `Deck U` for `U`.
pub(super) fn default_label(noun: &str, name: &str) -> String {
    let bare = name.len() == 1 || name.bytes().all(|byte| byte.is_ascii_digit());
    let fits = (1..MAX_DISPLAY_LABEL_BYTES - noun.len()).contains(&name.len());
    if bare && fits { format!("{noun} {name}") } else { name.to_owned() }
}

fn hundredths(length: f64) -> i32 {
    (length * 100.0 + 0.5).floor() as i32
}

/// `what` and `name` identify the owner of the point in an error.
fn encode_point([x, y]: Point, what: &str, name: &str) -> Result<[i32; 2], ParseError> {
    if x.abs() <= MAX_COORDINATE && y.abs() <= MAX_COORDINATE {
        return Ok([hundredths(x), hundredths(y)]);
    }
    let found = format!("{what} {name:?} at [{x:.0}, {y:.0}]");
    let allowed = "coordinates from -1000000 to 1000000";
    Err(ParseError::new(Place::File, Problem::WrongType { found, allowed }))
}

fn encode_points(points: &[Point], what: &str, name: &str) -> Result<Vec<i32>, ParseError> {
    let pairs = points.iter().map(|point| encode_point(*point, what, name));
    Ok(pairs.collect::<Result<Vec<_>, _>>()?.into_flattened())
}

fn encode_shape(shape: &Shape, decks: &[&String]) -> Result<pb::Shape, ParseError> {
    let section = decks.iter().position(|name| Some(*name) == shape.deck.as_ref());
    Ok(pb::Shape {
        kind: shape.kind.into(),
        points: encode_points(&shape.points, "shape", &shape.label)?,
        label: shape.label.clone(),
        color: shape.color.clone(),
        zone: shape.zone.map(u32::from),
        section: section.map(|index| index as u32),
    })
}
