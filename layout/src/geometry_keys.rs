//! Reads the keys of a JSON layout that hold positions, shapes, labels and colours.

use proto::pb::ShapeKind;

use super::builder::{Builder, check_name};
use super::cursor::{Cursor, ParseError};
use super::error::Problem;
use super::frame::{Frame, Point, ellipse, rectangle};
use super::geometry::Shape;
use super::json::Node;
use super::limits::{MAX_COORDINATE, MAX_DISPLAY_LABEL_BYTES, MAX_POLYGON_POINTS};
use super::placement::{Block, Spacing, Table};

const SHAPE_KEYS: &[&str] =
    &["kind", "label", "color", "zone", "at", "size", "round", "rotate", "points", "comment"];

/// Reads the member `key`, if the object has it.
pub(super) fn optional<T>(
    object: &Cursor<'_>,
    key: &'static str,
    read: fn(&Cursor<'_>) -> Result<T, ParseError>,
) -> Result<Option<T>, ParseError> {
    object.get(key).as_ref().map(read).transpose()
}

/// Fails if the object has both keys.
pub(super) fn exclusive(
    object: &Cursor<'_>,
    key: &'static str,
    other: &'static str,
) -> Result<(), ParseError> {
    match (object.get(key), object.get(other)) {
        (Some(value), Some(_)) => Err(value.error(Problem::Conflict(key, other))),
        _ => Ok(()),
    }
}

fn number_in(
    value: &Cursor<'_>,
    min: f64,
    max: f64,
    allowed: &'static str,
) -> Result<f64, ParseError> {
    let number = value.number().ok().filter(|number| (min..=max).contains(number));
    number.ok_or_else(|| value.wrong_type(allowed))
}

fn coordinate(value: &Cursor<'_>) -> Result<f64, ParseError> {
    number_in(value, -MAX_COORDINATE, MAX_COORDINATE, "a number from -1000000 to 1000000")
}

pub(super) fn length(value: &Cursor<'_>) -> Result<f64, ParseError> {
    number_in(value, 0.01, MAX_COORDINATE, "a length from 0.01 to 1000000")
}

fn radius(value: &Cursor<'_>) -> Result<f64, ParseError> {
    number_in(value, 0.0, MAX_COORDINATE, "a radius up to 1000000, or 0 for straight rows")
}

pub(super) fn angle(value: &Cursor<'_>) -> Result<f64, ParseError> {
    number_in(value, -360.0, 360.0, "degrees from -360 to 360")
}

fn pair(
    value: &Cursor<'_>,
    read: fn(&Cursor<'_>) -> Result<f64, ParseError>,
    allowed: &'static str,
) -> Result<Point, ParseError> {
    let mut items = value.items().map_err(|_| value.wrong_type(allowed))?;
    match (items.next(), items.next(), items.next()) {
        (Some(first), Some(second), None) => Ok([read(&first)?, read(&second)?]),
        _ => Err(value.wrong_type(allowed)),
    }
}

pub(super) fn point(value: &Cursor<'_>) -> Result<Point, ParseError> {
    pair(value, coordinate, "a list of two numbers, [x, y]")
}

pub(super) fn polygon(value: &Cursor<'_>) -> Result<Vec<Point>, ParseError> {
    let count = value.items()?.count();
    if !(3..=MAX_POLYGON_POINTS).contains(&count) {
        let found = count as i64;
        let max = MAX_POLYGON_POINTS as i64;
        return Err(value.error(Problem::OutOfRange { what: "points", found, min: 3, max }));
    }
    value.items()?.map(|item| point(&item)).collect()
}

pub(super) fn label(value: &Cursor<'_>) -> Result<String, ParseError> {
    let label = value.label()?;
    check_name("label", &label, MAX_DISPLAY_LABEL_BYTES, &value.place())?;
    Ok(label)
}

/// Reads `#rrggbb` or `#rgb`, and returns the long form in lower case.
pub(super) fn color(value: &Cursor<'_>) -> Result<String, ParseError> {
    let digits = value.text().ok().and_then(|text| text.strip_prefix('#'));
    let digits = digits.filter(|digits| digits.bytes().all(|digit| digit.is_ascii_hexdigit()));
    let digits = match digits {
        Some(digits) if digits.len() == 6 => digits.to_owned(),
        Some(digits) if digits.len() == 3 => digits.chars().flat_map(|it| [it, it]).collect(),
        _ => return Err(value.wrong_type("a colour such as \"#2563eb\"")),
    };
    Ok(format!("#{}", digits.to_ascii_lowercase()))
}

fn flag(value: &Cursor<'_>) -> Result<bool, ParseError> {
    match value.node() {
        Node::Bool(flag) => Ok(*flag),
        _ => Err(value.wrong_type("true or false")),
    }
}

/// Applies the spacing keys of a layout, deck or row object to the inherited values.
pub(super) fn spacing(object: &Cursor<'_>, inherited: Spacing) -> Result<Spacing, ParseError> {
    Ok(Spacing {
        curve: optional(object, "curve", radius)?.unwrap_or(inherited.curve),
        seat: optional(object, "seat_spacing", length)?.unwrap_or(inherited.seat),
        row: optional(object, "row_spacing", length)?.unwrap_or(inherited.row),
    })
}

/// Reads the keys that place a row object. A plain list of seats has none.
pub(super) fn block(row: &Cursor<'_>, spacing: Spacing) -> Result<Block, ParseError> {
    exclusive(row, "curve", "table")?;
    Ok(Block {
        at: optional(row, "at", point)?,
        rotate: optional(row, "rotate", angle)?,
        own_curve: row.get("curve").is_some(),
        table: optional(row, "table", table)?,
        spacing,
    })
}

fn table(value: &Cursor<'_>) -> Result<Table, ParseError> {
    match value.text() {
        Ok("round") => Ok(Table::Round),
        Ok("rectangle") => Ok(Table::Rectangle),
        _ => Err(value.wrong_type("\"round\" or \"rectangle\"")),
    }
}

fn shape_kind(value: &Cursor<'_>) -> Result<ShapeKind, ParseError> {
    match value.text() {
        Ok("area") => Ok(ShapeKind::Unspecified),
        Ok("stage") => Ok(ShapeKind::Stage),
        Ok("table") => Ok(ShapeKind::Table),
        Ok("standing") => Ok(ShapeKind::Standing),
        Ok("text") => Ok(ShapeKind::Text),
        _ => Err(value.wrong_type("\"area\", \"stage\", \"table\", \"standing\" or \"text\"")),
    }
}

/// Reads an item of `shapes`.
pub(super) fn shape(object: &Cursor<'_>, builder: &Builder) -> Result<Shape, ParseError> {
    object.only(SHAPE_KEYS)?;
    let kind = optional(object, "kind", shape_kind)?.unwrap_or(ShapeKind::Unspecified);
    let mut points = shape_points(object, kind)?;
    let at = optional(object, "at", point)?.unwrap_or_default();
    Frame { at, degrees: optional(object, "rotate", angle)?.unwrap_or(0.0) }.apply_all(&mut points);
    let zone = match object.get("zone") {
        Some(zone) if kind != ShapeKind::Standing => {
            return Err(zone.wrong_type("no `zone` unless `kind` is \"standing\""));
        }
        Some(zone) => Some(builder.general_admission(zone.text()?, &zone.place())?),
        None => None,
    };
    let label = optional(object, "label", label)?.unwrap_or_default();
    let color = optional(object, "color", color)?.unwrap_or_default();
    Ok(Shape { kind, points, label, color, zone, deck: None })
}

/// The points of a shape in its own frame.
fn shape_points(object: &Cursor<'_>, kind: ShapeKind) -> Result<Vec<Point>, ParseError> {
    exclusive(object, "points", "size")?;
    exclusive(object, "points", "round")?;
    match (kind, object.get("points"), object.get("size")) {
        (ShapeKind::Text, None, None) => {
            object.need("at")?;
            object.need("label")?;
            Ok(vec![[0.0, 0.0]])
        }
        (ShapeKind::Text, Some(extent), _) | (ShapeKind::Text, _, Some(extent)) => {
            Err(extent.wrong_type("no `size` or `points` for a text"))
        }
        (_, Some(points), _) => polygon(&points),
        (_, _, Some(size)) => {
            let size = pair(&size, length, "a list of two lengths, [width, height]")?;
            let round = optional(object, "round", flag)?.unwrap_or(false);
            Ok(if round { ellipse(size) } else { rectangle(size) })
        }
        (_, None, None) => Err(object.error(Problem::MissingKey(vec!["size", "points"]))),
    }
}
