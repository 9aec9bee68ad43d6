//! Computes the positions of the places in straight rows, in curved rows and around tables.

use std::f64::consts::TAU;

use super::frame::{Frame, Point, ellipse, rectangle};

/// The least distance from the centre of a table to its seats, in seat spacings.
const MIN_TABLE_RADIUS: f64 = 1.2;

/// The distance from the centre of a seat to the edge of its table, in seat sizes.
const TABLE_CLEARANCE: f64 = 0.65;

/// The inherited settings that place rows.
#[derive(Clone, Copy)]
pub(super) struct Spacing {
    /// The radius of the first row, or 0 for straight rows.
    pub(super) curve: f64,
    pub(super) seat: f64,
    pub(super) row: f64,
}

impl Default for Spacing {
    fn default() -> Self {
        Self { curve: 0.0, seat: 25.0, row: 30.0 }
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Table {
    Round,
    Rectangle,
}

/// The settings of a row object, which stands for one or more rows.
#[derive(Clone, Copy, Default)]
pub(super) struct Block {
    pub(super) at: Option<Point>,
    pub(super) rotate: Option<f64>,
    /// Whether `spacing.curve` is set on the row object itself.
    pub(super) own_curve: bool,
    pub(super) table: Option<Table>,
    pub(super) spacing: Spacing,
}

impl Block {
    /// The settings of the second and later rows, which continue the first.
    pub(super) fn continued(self) -> Self {
        Self { at: None, rotate: None, own_curve: false, ..self }
    }
}

/// One row, placed in the frame of its deck.
#[derive(Clone, Copy)]
pub(super) struct Line {
    /// Has its origin at the centre of the row or table.
    frame: Frame,
    places: usize,
    seat_spacing: f64,
    table: Option<Table>,
    /// The radius of a curved row, otherwise 0.
    pub(super) radius: f64,
    /// The distance from the centre of a table to its seats, otherwise 0.
    reach: f64,
}

impl Line {
    /// Places a row of `places` seats and gaps. `previous` is the last row of the same deck.
    pub(super) fn new(block: &Block, places: usize, previous: Option<Self>) -> Self {
        let Spacing { curve, seat, row } = block.spacing;
        let reach = match block.table {
            None => 0.0,
            Some(Table::Rectangle) => MIN_TABLE_RADIUS * seat,
            Some(Table::Round) => (places as f64 * seat / TAU).max(MIN_TABLE_RADIUS * seat),
        };
        let previous = previous.filter(|_| block.at.is_none());
        let frame = match previous {
            Some(previous) => Frame {
                at: previous.frame.apply([0.0, previous.reach + row + reach]),
                degrees: block.rotate.unwrap_or(previous.frame.degrees),
            },
            None => {
                Frame { at: block.at.unwrap_or_default(), degrees: block.rotate.unwrap_or(0.0) }
            }
        };
        let radius = match previous {
            _ if block.table.is_some() || curve == 0.0 => 0.0,
            Some(previous) if previous.radius > 0.0 && !block.own_curve => previous.radius + row,
            _ => curve,
        };
        Self { frame, places, seat_spacing: seat, table: block.table, radius, reach }
    }

    /// Whether a curved row is longer than its circle by more than half a place.
    pub(super) fn overlaps_itself(&self) -> bool {
        self.radius > 0.0 && (self.places as f64 - 0.5) * self.seat_spacing > TAU * self.radius
    }

    /// The centre of the place with this index.
    pub(super) fn position(&self, index: usize) -> Point {
        let along =
            |index: usize, of: usize| (index as f64 - (of as f64 - 1.0) / 2.0) * self.seat_spacing;
        let side = self.places.div_ceil(2);
        self.frame.apply(match self.table {
            None if self.radius == 0.0 => [along(index, self.places), 0.0],
            None => {
                let (sin, cos) = (along(index, self.places) / self.radius).sin_cos();
                [self.radius * sin, self.radius * cos - self.radius]
            }
            Some(Table::Round) => {
                let (sin, cos) = (TAU * index as f64 / self.places as f64).sin_cos();
                [self.reach * sin, -self.reach * cos]
            }
            Some(Table::Rectangle) if index < side => [along(index, side), -self.reach],
            Some(Table::Rectangle) => [-along(index - side, side), self.reach],
        })
    }

    /// The outline of the row's table, if it has one.
    pub(super) fn table_top(&self, seat_size: f64) -> Option<Vec<Point>> {
        let depth = 2.0 * (self.reach - TABLE_CLEARANCE * seat_size).max(self.reach / 4.0);
        let mut points = match self.table? {
            Table::Round => ellipse([depth, depth]),
            Table::Rectangle => {
                rectangle([self.places.div_ceil(2) as f64 * self.seat_spacing, depth])
            }
        };
        self.frame.apply_all(&mut points);
        Some(points)
    }
}
