//! Computes the outline of a section: the convex hull of its seats, hollowed along a curved front
//! row and then widened.

use std::f64::consts::{FRAC_PI_2, FRAC_PI_6, PI, TAU};

use super::to_integer;
use crate::frame::{Point, ellipse};

/// The distance from the outline to the centres of the outer seats, in seat sizes.
const PADDING: f64 = 0.9;

/// How many of the hull's longest edges are tried as the chord of a curved row.
const CHORDS: usize = 4;

/// An arc is a row if it has this many seats, and on average one per [`MAX_ARC_PITCH`] seat sizes.
const MIN_ARC_SEATS: usize = 5;
const MAX_ARC_PITCH: f64 = 3.0;

/// Details of an outline below this fraction of a seat size are dropped.
const TOLERANCE: f64 = 0.05;

/// A polygon around seats of diameter `size`. There must be at least one centre.
pub(super) fn around(centres: &[Point], size: f64) -> Vec<super::Point> {
    let mut polygon = convex_hull(centres);
    if let [[x, y]] = polygon[..] {
        let circle = ellipse([2.0 * PADDING * size; 2]);
        return circle.into_iter().map(|[dx, dy]| to_integer([x + dx, y + dy])).collect();
    }
    let edge = |index: usize| (polygon[index], polygon[(index + 1) % polygon.len()]);
    let length = |index: usize| distance(edge(index).0, edge(index).1);
    let mut edges = Vec::from_iter(0..polygon.len());
    edges.sort_by(|a, b| length(*b).total_cmp(&length(*a)));
    let hollow = edges.into_iter().take(CHORDS).find_map(|index| {
        let (from, to) = edge(index);
        Some((index + 1, arc(from, to, centres, size)?))
    });
    if let Some((index, arc)) = hollow {
        polygon.splice(index..index, arc);
    }
    widened(&simplified(&polygon, TOLERANCE * size), PADDING * size)
}

/// Andrew's monotone chain. The inside is where [`cross`] is positive.
fn convex_hull(points: &[Point]) -> Vec<Point> {
    let mut sorted = points.to_vec();
    sorted.sort_by(|a, b| a[0].total_cmp(&b[0]).then(a[1].total_cmp(&b[1])));
    sorted.dedup();
    if sorted.len() < 3 {
        return sorted;
    }
    let mut hull = Vec::new();
    for _ in 0..2 {
        let mut chain: Vec<Point> = Vec::new();
        for point in &sorted {
            while matches!(chain[..], [.., a, b] if cross(a, b, *point) <= 0.0) {
                chain.pop();
            }
            chain.push(*point);
        }
        chain.pop();
        hull.append(&mut chain);
        sorted.reverse();
    }
    hull
}

/// The inner points of the deepest arc from `from` to `to` that cuts off no seat, if a row of seats
/// lies on it.
fn arc(from: Point, to: Point, centres: &[Point], size: f64) -> Option<Vec<Point>> {
    let chord = distance(from, to);
    if chord < MAX_ARC_PITCH * size {
        return None;
    }
    // The arc passes through the seat from which the chord subtends the largest angle.
    let subtended = |seat: &Point| {
        let dot = (from[0] - seat[0]) * (to[0] - seat[0]) + (from[1] - seat[1]) * (to[1] - seat[1]);
        cross(from, to, *seat).abs().atan2(dot)
    };
    let others = centres.iter().filter(|seat| **seat != from && **seat != to);
    let half_angle = PI - others.map(subtended).fold(0.0, f64::max);
    if chord / 2.0 * (half_angle / 2.0).tan() < size / 4.0 || half_angle > 0.95 * PI {
        return None;
    }
    let radius = chord / 2.0 / half_angle.sin();
    let offset = 0.5 / half_angle.tan();
    let centre = [
        (from[0] + to[0]) / 2.0 + (to[1] - from[1]) * offset,
        (from[1] + to[1]) / 2.0 - (to[0] - from[0]) * offset,
    ];
    let reach = radius + TOLERANCE * size;
    let seats = centres.iter().filter(|seat| distance(**seat, centre) < reach).count();
    let dense = 2.0 * half_angle * radius <= seats as f64 * MAX_ARC_PITCH * size;
    if seats < MIN_ARC_SEATS || !dense || radius < 2.0 * size {
        return None;
    }
    let start = (from[1] - centre[1]).atan2(from[0] - centre[0]);
    let point = |step: usize| {
        let (sin, cos) = (start - 2.0 * half_angle * step as f64 / seats as f64).sin_cos();
        [centre[0] + radius * cos, centre[1] + radius * sin]
    };
    Some((1..seats).map(point).collect())
}

/// Drops the vertices at which the polygon is nearly straight.
fn simplified(polygon: &[Point], tolerance: f64) -> Vec<Point> {
    let mut kept = vec![polygon[0]];
    for (index, point) in polygon.iter().enumerate().skip(1) {
        let last = kept[kept.len() - 1];
        let next = polygon[(index + 1) % polygon.len()];
        let chord = distance(last, next);
        let between = distance(last, *point) < chord && distance(*point, next) < chord;
        if !between || cross(last, next, *point).abs() > tolerance * chord {
            kept.push(*point);
        }
    }
    kept
}

/// Moves every edge outwards by `padding` and rounds the corners.
fn widened(polygon: &[Point], padding: f64) -> Vec<super::Point> {
    let count = polygon.len();
    let outward = |a: Point, b: Point| (b[1] - a[1]).atan2(b[0] - a[0]) - FRAC_PI_2;
    let mut outline = Vec::new();
    for (index, point) in polygon.iter().enumerate() {
        let before = outward(polygon[(index + count - 1) % count], *point);
        let after = outward(*point, polygon[(index + 1) % count]);
        // Concave vertices turn only slightly, so a half turn is convex.
        let turn = (after - before + FRAC_PI_2).rem_euclid(TAU) - FRAC_PI_2;
        let steps = (turn / FRAC_PI_6).round().max(0.0) as u32;
        for step in 0..=steps {
            let share = if steps == 0 { 0.5 } else { f64::from(step) / f64::from(steps) };
            let (sin, cos) = (before + turn * share).sin_cos();
            outline.push(to_integer([point[0] + padding * cos, point[1] + padding * sin]));
        }
    }
    outline
}

/// Twice the signed area of a triangle.
fn cross(a: Point, b: Point, c: Point) -> f64 {
    (b[0] - a[0]) * (c[1] - a[1]) - (b[1] - a[1]) * (c[0] - a[0])
}

fn distance(a: Point, b: Point) -> f64 {
    (a[0] - b[0]).hypot(a[1] - b[1])
}
