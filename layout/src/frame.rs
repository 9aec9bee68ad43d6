//! Points, coordinate frames and bounding boxes. The y axis points down.

use std::f64::consts::TAU;

/// The number of points in the polygon that stands for an ellipse.
const ELLIPSE_POINTS: u32 = 32;

pub(crate) type Point = [f64; 2];

/// A rotation about the origin, followed by a translation.
#[derive(Clone, Copy, Default)]
pub(super) struct Frame {
    pub(super) at: Point,
    /// Clockwise.
    pub(super) degrees: f64,
}

impl Frame {
    pub(super) fn apply(self, [x, y]: Point) -> Point {
        let (sin, cos) = self.degrees.to_radians().sin_cos();
        [self.at[0] + x * cos - y * sin, self.at[1] + x * sin + y * cos]
    }

    pub(super) fn apply_all(self, points: &mut [Point]) {
        points.iter_mut().for_each(|point| *point = self.apply(*point));
    }
}

/// A rectangle with sides parallel to the axes.
#[derive(Clone, Copy)]
pub(crate) struct Bounds {
    pub(crate) min: Point,
    pub(crate) max: Point,
}

impl Bounds {
    /// `None` if there are no points.
    pub(crate) fn of(points: impl IntoIterator<Item = Point>) -> Option<Self> {
        points.into_iter().map(|point| Self { min: point, max: point }).reduce(|a, b| Self {
            min: [a.min[0].min(b.min[0]), a.min[1].min(b.min[1])],
            max: [a.max[0].max(b.max[0]), a.max[1].max(b.max[1])],
        })
    }

    pub(crate) fn size(self) -> Point {
        [self.max[0] - self.min[0], self.max[1] - self.min[1]]
    }

    /// The point that lies `gap` below the middle of the bottom side.
    pub(crate) fn below(self, gap: f64) -> Point {
        [(self.min[0] + self.max[0]) / 2.0, self.max[1] + gap]
    }

    /// Clockwise from the top left.
    pub(crate) fn corners(self) -> Vec<Point> {
        vec![self.min, [self.max[0], self.min[1]], self.max, [self.min[0], self.max[1]]]
    }
}

/// A rectangle around the origin.
pub(super) fn rectangle([width, height]: Point) -> Vec<Point> {
    Bounds { min: [-width / 2.0, -height / 2.0], max: [width / 2.0, height / 2.0] }.corners()
}

/// An ellipse around the origin.
pub(crate) fn ellipse([width, height]: Point) -> Vec<Point> {
    let point = |index| {
        let (sin, cos) = (TAU * f64::from(index) / f64::from(ELLIPSE_POINTS)).sin_cos();
        [width / 2.0 * cos, height / 2.0 * sin]
    };
    (0..ELLIPSE_POINTS).map(point).collect()
}
