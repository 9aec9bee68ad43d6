//! Validates and encodes the geometry of a layout.

use actors::seat_map::{Geometry, Layout, ZoneKind};
use prost::Message as _;
use proto::pb::{self, Code, Problem, ShapeKind};

const MAX_COORDINATE: u32 = 100_000_000;
const MAX_LABEL_BYTES: usize = 64;
const MAX_SECTIONS: usize = 256;
const MAX_SHAPES: usize = 10_000;
const MAX_POINTS: usize = 1_000;

/// A path within the geometry, and what is wrong there.
type Fault = (String, String);

/// `None` if the geometry is empty.
pub(super) fn parse(wire: &pb::Geometry, layout: &Layout) -> Result<Option<Geometry>, Problem> {
    let problem = |field: String, message: String| Problem {
        field,
        ..Problem::new(Code::InvalidLayout, message)
    };
    check(wire, layout).map_err(|(path, why)| problem(format!("layout.geometry.{path}"), why))?;
    let bytes = wire.encode_to_vec();
    let geometry = (!bytes.is_empty()).then(|| Geometry::new(bytes.into())).transpose();
    geometry.map_err(|error| problem("layout.geometry".into(), error.reason))
}

pub(super) fn of(layout: &Layout) -> Option<Box<pb::Geometry>> {
    pb::Geometry::decode(layout.geometry()?.bytes().clone()).ok().map(Box::new)
}

fn check(wire: &pb::Geometry, layout: &Layout) -> Result<(), Fault> {
    let seats = layout.seats().len();
    let lengths = [
        ("x", wire.x.len(), seats, "seat"),
        ("seat_labels", wire.seat_labels.len(), seats, "seat"),
        ("row_labels", wire.row_labels.len(), layout.rows().len(), "row"),
        ("zone_colors", wire.zone_colors.len(), layout.zones().len(), "zone"),
    ];
    for (path, found, wanted, unit) in lengths {
        if found != 0 && found != wanted {
            let why = format!("must be empty or have one element per {unit} ({wanted})");
            return Err((path.into(), format!("{why}, but has {found}")));
        }
    }
    if wire.y.len() != wire.x.len() {
        return Err(("y".into(), "must have as many elements as x".into()));
    }
    if wire.seat_size > MAX_COORDINATE {
        return Err(("seat_size".into(), format!("must be at most {MAX_COORDINATE}")));
    }
    for (path, found, max) in
        [("sections", wire.sections.len(), MAX_SECTIONS), ("shapes", wire.shapes.len(), MAX_SHAPES)]
    {
        if found > max {
            return Err((
                path.into(),
                format!("must have at most {max} elements, but has {found}"),
            ));
        }
    }
    each("x", &wire.x, |&x| coordinate(x))?;
    each("y", &wire.y, |&y| coordinate(y))?;
    each("seat_labels", &wire.seat_labels, |text| label(text))?;
    each("row_labels", &wire.row_labels, |text| label(text))?;
    each("zone_colors", &wire.zone_colors, |text| color(text))?;
    each("sections", &wire.sections, |section| {
        label(&section.label)?;
        if section.outline.is_empty() { Ok(()) } else { points(&section.outline, 3) }
    })?;
    each("shapes", &wire.shapes, |one| shape(one, layout))
}

fn each<T>(path: &str, all: &[T], check: impl Fn(&T) -> Result<(), String>) -> Result<(), Fault> {
    let mut numbered = all.iter().enumerate();
    numbered
        .try_for_each(|(index, one)| check(one).map_err(|why| (format!("{path}[{index}]"), why)))
}

fn shape(shape: &pb::Shape, layout: &Layout) -> Result<(), String> {
    label(&shape.label)?;
    color(&shape.color)?;
    points(&shape.points, if shape.kind() == ShapeKind::Text { 1 } else { 3 })?;
    if shape.section.is_some_and(|section| section as usize >= MAX_SECTIONS) {
        return Err(format!("the section must be below {MAX_SECTIONS}"));
    }
    match shape.zone.map(|zone| layout.zones().get(zone as usize).map(|zone| zone.kind)) {
        None | Some(Some(ZoneKind::GeneralAdmission { .. })) => Ok(()),
        _ => Err("the zone must be the index of a general-admission zone".into()),
    }
}

fn points(coordinates: &[i32], min: usize) -> Result<(), String> {
    let found = coordinates.len();
    if !found.is_multiple_of(2) || !(min..=MAX_POINTS).contains(&(found / 2)) {
        return Err(format!("must have {min} to {MAX_POINTS} x, y pairs, but has {found} numbers"));
    }
    coordinates.iter().try_for_each(|&value| coordinate(value))
}

fn coordinate(value: i32) -> Result<(), String> {
    if value.unsigned_abs() > MAX_COORDINATE {
        return Err(format!("a coordinate must be within ±{MAX_COORDINATE}, got {value}"));
    }
    Ok(())
}

fn label(text: &str) -> Result<(), String> {
    if text.len() > MAX_LABEL_BYTES || text.contains(char::is_control) {
        let limit = format!("at most {MAX_LABEL_BYTES} bytes");
        return Err(format!("a label must have {limit} and no control characters"));
    }
    Ok(())
}

fn color(text: &str) -> Result<(), String> {
    let is_hex = |digits: &str| digits.len() == 6 && digits.bytes().all(|b| b.is_ascii_hexdigit());
    if text.is_empty() || text.strip_prefix('#').is_some_and(is_hex) {
        return Ok(());
    }
    Err("a colour must have the form #rrggbb".into())
}
