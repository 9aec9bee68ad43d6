//! Builds a plan from seats and their geometry, which may be absent or incomplete.

use std::collections::{HashMap, HashSet};

use proto::pb;

use super::{Plan, Point, Row, Seat, Section, Shape, Zone, arrange, outline, to_float, to_integer};
use crate::frame::Bounds;
use crate::geometry::DEFAULT_SEAT_SIZE;

/// The margin around the drawing, in seat sizes. It has room for the labels of rows and sections.
const MARGIN: f64 = 2.0;

/// `zones` are the name and the general-admission capacity of each zone.
pub(super) fn plan<'a>(
    zones: impl Iterator<Item = (&'a String, Option<u32>)>,
    seats: &[pb::SeatInfo],
    geometry: Option<&pb::Geometry>,
) -> Plan {
    let mut plan = labelled(zones, seats, geometry);
    if geometry.is_none_or(|geometry| geometry.x.is_empty()) {
        arrange::place_seats(&mut plan);
    } else {
        arrange::separate_sections(&mut plan);
    }
    add_outlines(&mut plan);
    arrange::add_standing_areas(&mut plan);
    if let Some(Bounds { min, max }) = arrange::extent(&plan) {
        let margin = MARGIN * f64::from(plan.seat_size);
        let [left, top] = to_integer(min.map(|edge| edge - margin));
        let [right, bottom] = to_integer(max.map(|edge| edge + margin));
        plan.bounds = [left, top, right, bottom];
    }
    plan
}

/// A plan whose labels are final, but which is not arranged for drawing yet.
pub(super) fn labelled<'a>(
    zones: impl Iterator<Item = (&'a String, Option<u32>)>,
    seats: &[pb::SeatInfo],
    geometry: Option<&pb::Geometry>,
) -> Plan {
    let absent = pb::Geometry::default();
    let geometry = geometry.unwrap_or(&absent);
    let zones = Vec::from_iter(zones.enumerate().map(|(index, (name, capacity))| Zone {
        name: name.clone(),
        color: geometry.zone_colors.get(index).and_then(|text| color(text)),
        capacity,
    }));
    let seat_size = match geometry.seat_size {
        0 => DEFAULT_SEAT_SIZE as u32 * 100,
        size => size,
    };
    let sections = Vec::new();
    let rows = Vec::new();
    let shapes = Vec::new();
    let mut plan =
        Plan { seat_size, bounds: [0; 4], zones, sections, rows, seats: Vec::new(), shapes };
    let sections = add_seats(&mut plan, seats, geometry);
    plan.shapes.extend(geometry.shapes.iter().filter_map(|it| shape(it, &plan.zones, &sections)));
    make_labels_unique(&mut plan);
    plan
}

/// Adds the sections, rows and seats. Returns the index of each deck's section.
fn add_seats(
    plan: &mut Plan,
    seats: &[pb::SeatInfo],
    geometry: &pb::Geometry,
) -> HashMap<u32, usize> {
    let zones: HashMap<&String, usize> = plan.zones.iter().map(|it| &it.name).zip(0..).collect();
    let text = |texts: &[String], index: u32| texts.get(index as usize).cloned();
    let mut sections = HashMap::new();
    for row in seats.chunk_by(|a, b| (a.deck, a.row) == (b.deck, b.row)) {
        let section = *sections.entry(row[0].deck).or_insert_with(|| {
            let given = geometry.sections.get(row[0].deck as usize);
            plan.sections.push(Section {
                label: given.map(|section| section.label.clone()).unwrap_or_default(),
                outline: given.map(|section| points(&section.outline)).unwrap_or_default(),
            });
            plan.sections.len() - 1
        });
        let start = plan.seats.len();
        plan.seats.extend(row.iter().map(|seat| Seat {
            name: seat.name.clone(),
            label: text(&geometry.seat_labels, seat.number).unwrap_or_default(),
            x: geometry.x.get(seat.number as usize).copied().unwrap_or(0),
            y: geometry.y.get(seat.number as usize).copied().unwrap_or(0),
            row: plan.rows.len(),
            place: seat.place,
            zone: zones.get(&seat.zone).copied().unwrap_or(0),
            attributes: seat.attributes,
            unit: seat.unit,
        }));
        let label = row[0].row.and_then(|row| text(&geometry.row_labels, row)).unwrap_or_default();
        plan.rows.push(Row { section, label, seats: start..plan.seats.len() });
    }
    sections
}

/// Ensures that no two seats are shown by the same labels. A second row `A` with a seat `1` in one
/// section becomes `A (2)`, and a seat whose labels still repeat is shown by its name.
fn make_labels_unique(plan: &mut Plan) {
    let mut rows = HashMap::<(&str, String), (HashSet<String>, usize)>::new();
    for row in &mut plan.rows {
        let section = plan.sections[row.section].label.as_str();
        let seats = &mut plan.seats[row.seats.clone()];
        let (taken, repeats) = rows.entry((section, row.label.clone())).or_default();
        if !row.label.is_empty() && seats.iter().any(|seat| taken.contains(&seat.label)) {
            *repeats += 1;
            row.label = format!("{} ({})", row.label, *repeats + 1);
        }
        let (taken, _) = rows.entry((section, row.label.clone())).or_default();
        for seat in seats.iter_mut().filter(|seat| !seat.label.is_empty()) {
            if !taken.insert(seat.label.clone()) {
                seat.label.clear();
            }
        }
    }
}

fn add_outlines(plan: &mut Plan) {
    let mut centres = vec![Vec::new(); plan.sections.len()];
    for seat in &plan.seats {
        centres[plan.rows[seat.row].section].push(to_float([seat.x, seat.y]));
    }
    for (section, centres) in plan.sections.iter_mut().zip(centres) {
        if section.outline.len() < 3 {
            section.outline = outline::around(&centres, plan.seat_size.into());
        }
    }
}

fn shape(shape: &pb::Shape, zones: &[Zone], sections: &HashMap<u32, usize>) -> Option<Shape> {
    let section = shape.section.and_then(|deck| sections.get(&deck).copied());
    let zone = shape.zone.map(|zone| zone as usize).filter(|zone| *zone < zones.len());
    let label = match zone {
        Some(zone) if shape.label.is_empty() => zones[zone].name.clone(),
        _ => shape.label.clone(),
    };
    let kind = shape.kind();
    let points = points(&shape.points);
    let color = color(&shape.color);
    (!points.is_empty()).then_some(Shape { kind, points, label, color, zone, section })
}

fn points(coordinates: &[i32]) -> Vec<Point> {
    coordinates.as_chunks().0.to_vec()
}

fn color(text: &str) -> Option<String> {
    let digits = text.strip_prefix('#')?;
    (digits.len() == 6 && digits.bytes().all(|it| it.is_ascii_hexdigit())).then(|| text.to_owned())
}
