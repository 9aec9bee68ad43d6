//! Seating plans that are ready to draw.
//!
//! A [`Plan`] is always complete. Positions, outlines and standing areas that the layout lacks are
//! computed. Coordinates are hundredths of a plan unit, and y grows downwards.
//!
//! ```
//! use seatgrid_layout::LayoutDocument;
//!
//! let plan = LayoutDocument::parse("hall.csv", "row,seat\nC,11\nC,12\n")?.plan();
//! assert_eq!(plan.seat_text(1), "Row C, seat 12");
//! assert!(plan.to_svg().starts_with("<svg"));
//! # Ok::<(), seatgrid_layout::LayoutError>(())
//! ```

mod arrange;
mod build;
mod outline;
mod svg;

use std::ops::Range;

use proto::pb;

use crate::LayoutDocument;
use crate::wire::layout_seats;

/// An x and a y coordinate.
pub type Point = [i32; 2];

/// Everything needed to draw a layout.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Plan {
    /// The diameter of a seat.
    pub seat_size: u32,
    /// The left, top, right and bottom edge of the drawing, including a margin.
    pub bounds: [i32; 4],
    /// All zones of the layout, in its order.
    pub zones: Vec<Zone>,
    /// The decks, coaches or sections that have seats.
    pub sections: Vec<Section>,
    /// The rows that have seats.
    pub rows: Vec<Row>,
    /// The seats, in the order of their numbers.
    pub seats: Vec<Seat>,
    /// Drawn in this order, below the seats.
    pub shapes: Vec<Shape>,
}

/// A class of seats, or an area of general admission.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Zone {
    /// Unique in the layout.
    pub name: String,
    /// `#rrggbb`, if the layout chooses one.
    pub color: Option<String>,
    /// Set for general admission.
    pub capacity: Option<u32>,
}

/// A deck, coach or section of a hall.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Section {
    /// May be empty.
    pub label: String,
    /// A polygon around its seats.
    pub outline: Vec<Point>,
}

/// A row of seats, or the seats of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Row {
    /// Index into [`Plan::sections`].
    pub section: usize,
    /// May be empty. It ends in a number, as in `A (2)`, if its seats would otherwise have the
    /// labels of an earlier row's.
    pub label: String,
    /// Indexes into [`Plan::seats`].
    pub seats: Range<usize>,
}

/// A numbered seat.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Seat {
    /// Identifies the seat in holds.
    pub name: String,
    /// The label within the row, such as `12`. If it is empty, the seat is shown by its name.
    pub label: String,
    /// The x coordinate of the centre.
    pub x: i32,
    /// The y coordinate of the centre.
    pub y: i32,
    /// Index into [`Plan::rows`].
    pub row: usize,
    /// The position in the row, from 0, counting gaps.
    pub place: u32,
    /// Index into [`Plan::zones`].
    pub zone: usize,
    /// A bitmask; see [`crate::attribute_names`].
    pub attributes: u32,
    /// The table or compartment, numbered from 1, or 0 for none.
    pub unit: u32,
}

/// A part of a plan that is not a seat.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Shape {
    /// `Unspecified` is any other area.
    pub kind: pb::ShapeKind,
    /// A polygon, or the centre of a text.
    pub points: Vec<Point>,
    /// May be empty.
    pub label: String,
    /// `#rrggbb`, if the layout chooses one.
    pub color: Option<String>,
    /// For a standing area, the index into [`Plan::zones`].
    pub zone: Option<usize>,
    /// The index into [`Plan::sections`], if the shape belongs to one.
    pub section: Option<usize>,
}

impl LayoutDocument {
    /// The plan that a trip with this layout shows.
    #[must_use]
    pub fn plan(&self) -> Plan {
        Plan::from_layout(&self.to_wire())
    }
}

impl Plan {
    /// The plan of a layout.
    #[must_use]
    pub fn from_layout(layout: &pb::Layout) -> Self {
        let zones = layout.zones.iter().map(|zone| (&zone.name, zone.general_admission_capacity));
        build::plan(zones, &layout_seats(layout), layout.geometry.as_deref())
    }

    /// The plan of a trip that `Client::trip_with_geometry` has read with its seats.
    #[must_use]
    pub fn from_trip(trip: &pb::GetTripResponse) -> Self {
        let zones = trip.zones.iter().map(|zone| {
            (&zone.zone, zone.general_admission.then(|| zone.totals.unwrap_or_default().capacity))
        });
        build::plan(zones, &trip.seats, trip.geometry.as_deref())
    }

    /// [`Plan::seat_text`] for each seat of such a trip, in their order. It draws nothing, and so
    /// costs less than [`Plan::from_trip`].
    pub fn seat_texts(trip: &pb::GetTripResponse) -> impl Iterator<Item = String> + use<> {
        let plan = build::labelled(std::iter::empty(), &trip.seats, trip.geometry.as_deref());
        (0..plan.seats.len()).map(move |seat| plan.seat_text(seat))
    }

    /// A seat as it is shown to a buyer: `Stalls, row C, seat 12`, or its name if it has no label.
    ///
    /// # Panics
    /// If `seat` is not an index into [`Plan::seats`].
    #[must_use]
    pub fn seat_text(&self, seat: usize) -> String {
        let seat = &self.seats[seat];
        if seat.label.is_empty() {
            return seat.name.clone();
        }
        let row = &self.rows[seat.row];
        let mut parts = Vec::new();
        let section = &self.sections[row.section].label;
        if self.sections.len() > 1 && !section.is_empty() {
            parts.push(section.clone());
        }
        if has_noun(&row.label) {
            parts.push(row.label.clone());
        } else if !row.label.is_empty() {
            parts.push(format!("{} {}", if parts.is_empty() { "Row" } else { "row" }, row.label));
        }
        parts.push(format!("{} {}", if parts.is_empty() { "Seat" } else { "seat" }, seat.label));
        parts.join(", ")
    }
}

impl Shape {
    /// The kind as layout files spell it.
    #[must_use]
    pub fn kind_name(&self) -> &'static str {
        match self.kind {
            pb::ShapeKind::Unspecified => "area",
            pb::ShapeKind::Stage => "stage",
            pb::ShapeKind::Table => "table",
            pb::ShapeKind::Standing => "standing",
            pb::ShapeKind::Text => "text",
        }
    }
}

/// Whether a row's label begins with a word, as in `Table 3`.
fn has_noun(label: &str) -> bool {
    let word = label.split_once(' ').map_or("", |(word, _)| word);
    word.chars().count() >= 3 && word.chars().all(char::is_alphabetic)
}

fn to_float(point: Point) -> [f64; 2] {
    point.map(f64::from)
}

/// Saturates at the limits of the type.
fn to_integer(point: [f64; 2]) -> Point {
    point.map(|coordinate| coordinate.round() as i32)
}
