//! Places the seats and standing areas that a layout gives no position.

use std::collections::HashSet;

use proto::pb::ShapeKind;

use super::{Plan, Row, Seat, Shape, outline, to_float, to_integer};
use crate::frame::{Bounds, Point};
use crate::geometry::DECK_GAP;
use crate::grid;

/// The distances between seats and between rows, in seat sizes.
const SEAT_PITCH: f64 = 1.25;
const ROW_PITCH: f64 = 1.5;

/// A deck up to this many places wide is a vehicle, whose seats stand in columns.
const MAX_VEHICLE_PLACES: u32 = 8;

/// A deck with more rows is split into blocks that stand side by side.
const MAX_BLOCK_ROWS: usize = 100;

/// A section is moved aside if more than one in this many seats cover those of earlier sections.
const COVERED_SHARE: usize = 10;

/// Gives every seat a position, and every section a rectangular outline.
pub(super) fn place_seats(plan: &mut Plan) {
    let size = f64::from(plan.seat_size);
    let sections = rows_by_section(&plan.rows, plan.sections.len());
    let drawn = Vec::from_iter(sections.iter().map(|rows| section(rows, &plan.seats, size)));
    let sizes = Vec::from_iter(drawn.iter().map(|points| size_of(points)));
    let shapes = plan.shapes.iter().flat_map(|shape| &shape.points).copied().map(to_float);
    let top = Bounds::of(shapes).map_or([0.0, 0.0], |shapes| shapes.below(DECK_GAP * size));
    for (index, min) in grid::arrange(&sizes, DECK_GAP * size, top).into_iter().enumerate() {
        let seats = sections[index].iter().flat_map(|row| row.seats.clone());
        for (seat, point) in seats.zip(&drawn[index]) {
            [plan.seats[seat].x, plan.seats[seat].y] = to_integer(add(min, *point));
        }
        let corners = Bounds { min, max: add(min, sizes[index]) }.corners();
        plan.sections[index].outline = outline::around(&corners, size);
    }
}

fn rows_by_section(rows: &[Row], sections: usize) -> Vec<Vec<&Row>> {
    let mut grouped = vec![Vec::new(); sections];
    rows.iter().for_each(|row| grouped[row.section].push(row));
    grouped
}

/// The centres of a section's seats, relative to the top left of their bounding box.
fn section(rows: &[&Row], seats: &[Seat], size: f64) -> Vec<Point> {
    let rows_per_block = rows.len().div_ceil(rows.len().div_ceil(MAX_BLOCK_ROWS));
    let blocks = Vec::from_iter(rows.chunks(rows_per_block).map(|rows| block(rows, seats, size)));
    let sizes = Vec::from_iter(blocks.iter().map(|points| size_of(points)));
    let corners = grid::arrange(&sizes, DECK_GAP * size, [0.0, 0.0]);
    let placed = blocks.iter().zip(corners);
    from_origin(placed.flat_map(|(points, at)| points.iter().map(move |it| add(at, *it))).collect())
}

/// Seats stand in columns, except in a hall whose rows mostly differ in length: those are centred.
fn block(rows: &[&Row], seats: &[Seat], size: f64) -> Vec<Point> {
    let ends = |row: &Row| (seats[row.seats.start].place, seats[row.seats.end - 1].place);
    let last = rows.iter().map(|row| ends(row).1).max().unwrap_or(0);
    let full = rows.iter().filter(|row| ends(row).1 == last).count();
    let centred = last >= MAX_VEHICLE_PLACES && 2 * full <= rows.len();
    let mut points = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        let (first, last) = ends(row);
        let middle = if centred { (f64::from(first) + f64::from(last)) / 2.0 } else { 0.0 };
        let y = index as f64 * ROW_PITCH * size;
        let point = |seat: &Seat| [(f64::from(seat.place) - middle) * SEAT_PITCH * size, y];
        points.extend(seats[row.seats.clone()].iter().map(point));
    }
    from_origin(points)
}

fn from_origin(points: Vec<Point>) -> Vec<Point> {
    let [x, y] = Bounds::of(points.iter().copied()).map_or([0.0, 0.0], |bounds| bounds.min);
    points.into_iter().map(|point| add(point, [-x, -y])).collect()
}

fn size_of(points: &[Point]) -> Point {
    Bounds::of(points.iter().copied()).map_or([0.0, 0.0], Bounds::size)
}

fn add(a: Point, b: Point) -> Point {
    [a[0] + b[0], a[1] + b[1]]
}

/// Moves a section and its shapes below a wide plan, or to the right of a tall one, if its seats
/// cover earlier ones. pretix shows one floor at a time, so floors often share their coordinates.
pub(super) fn separate_sections(plan: &mut Plan) {
    let Some(extent) = extent(plan) else { return };
    let axis = usize::from(extent.size()[0] > extent.size()[1]);
    let mut edge = extent.max[axis];
    let size = f64::from(plan.seat_size);
    let cell = |point: &Point| point.map(|coordinate| (coordinate / size).floor() as i64);
    let mut taken = HashSet::new();
    for (index, rows) in rows_by_section(&plan.rows, plan.sections.len()).iter().enumerate() {
        let seats = Vec::from_iter(rows.iter().flat_map(|row| row.seats.clone()));
        let centre = |seat: &usize| to_float([plan.seats[*seat].x, plan.seats[*seat].y]);
        let centres = Vec::from_iter(seats.iter().map(centre));
        let covered = centres.iter().filter(|point| taken.contains(&cell(point))).count();
        if covered * COVERED_SHARE <= seats.len() {
            taken.extend(centres.iter().map(cell));
            continue;
        }
        let shapes = plan.shapes.iter_mut().filter(|shape| shape.section == Some(index));
        let shapes = shapes.flat_map(|shape| &mut shape.points);
        let vertices = Vec::from_iter(shapes.chain(&mut plan.sections[index].outline));
        let points = centres.iter().copied().chain(vertices.iter().map(|it| to_float(**it)));
        let Some(bounds) = Bounds::of(points) else { continue };
        let mut shift = [0.0, 0.0];
        shift[axis] = edge + DECK_GAP * size - bounds.min[axis];
        edge = bounds.max[axis] + shift[axis];
        vertices.into_iter().for_each(|point| *point = to_integer(add(to_float(*point), shift)));
        for (seat, centre) in seats.into_iter().zip(centres) {
            [plan.seats[seat].x, plan.seats[seat].y] = to_integer(add(centre, shift));
        }
    }
}

/// Adds a rectangle below the plan for each general-admission zone that has no shape.
pub(super) fn add_standing_areas(plan: &mut Plan) {
    let size = f64::from(plan.seat_size);
    let drawn: HashSet<usize> = plan.shapes.iter().filter_map(|shape| shape.zone).collect();
    let zones = plan.zones.iter().enumerate().filter(|(index, _)| !drawn.contains(index));
    let zones = Vec::from_iter(zones.filter_map(|(index, zone)| Some((index, zone.capacity?))));
    let extent = extent(plan);
    let widest = extent.map_or(24.0, |extent| (extent.size()[0] / size).max(6.0));
    let sizes = Vec::from_iter(zones.iter().map(|(_, capacity)| {
        let width = (1.5 * f64::from(*capacity).sqrt()).clamp(6.0, widest);
        [width * size, (width / 3.0).max(3.0) * size]
    }));
    let top = extent.map_or([0.0, 0.0], |extent| extent.below(size));
    let corners = grid::arrange(&sizes, size, top);
    for (((zone, _), min), extent) in zones.into_iter().zip(corners).zip(sizes) {
        let corners = Bounds { min, max: add(min, extent) }.corners();
        plan.shapes.push(Shape {
            kind: ShapeKind::Standing,
            points: corners.into_iter().map(to_integer).collect(),
            label: plan.zones[zone].name.clone(),
            color: None,
            zone: Some(zone),
            section: None,
        });
    }
}

/// The bounding box of the seats' centres, the outlines and the shapes.
pub(super) fn extent(plan: &Plan) -> Option<Bounds> {
    let outlines = plan.sections.iter().flat_map(|section| &section.outline);
    let polygons = outlines.chain(plan.shapes.iter().flat_map(|shape| &shape.points)).copied();
    Bounds::of(plan.seats.iter().map(|seat| [seat.x, seat.y]).chain(polygons).map(to_float))
}
