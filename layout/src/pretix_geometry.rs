//! Reads the positions, labels and areas of a pretix plan. They are optional, so values that
//! cannot be used are skipped.

use proto::pb::ShapeKind;

use super::cursor::Cursor;
use super::frame::{Bounds, Frame, Point, ellipse};
use super::geometry::Shape;
use super::geometry_keys::color;
use super::limits::{MAX_DISPLAY_LABEL_BYTES, MAX_POLYGON_POINTS};

fn number(object: &Cursor<'_>, key: &'static str) -> Option<f64> {
    object.get(key)?.number().ok()
}

fn point(object: &Cursor<'_>) -> Option<Point> {
    Some([number(object, "x")?, number(object, "y")?])
}

/// The `position` of a zone, row, area or text, added to that of its parent.
pub(super) fn position(object: &Cursor<'_>, parent: Point) -> Point {
    let [x, y] = object.get("position").as_ref().and_then(point).unwrap_or_default();
    [parent[0] + x, parent[1] + y]
}

/// A member as a display label: one line, cut to the limit. Empty if it is missing.
pub(super) fn display_label(object: &Cursor<'_>, key: &'static str) -> String {
    let read = |value: Cursor<'_>| value.text().map(str::to_owned).or_else(|_| value.label()).ok();
    let text = object.get(key).and_then(read).unwrap_or_default().replace(char::is_control, " ");
    let text = text.trim();
    text[..text.floor_char_boundary(MAX_DISPLAY_LABEL_BYTES)].trim_end().to_owned()
}

pub(super) fn color_of(object: &Cursor<'_>) -> Option<String> {
    color(&object.get("color")?).ok()
}

/// Converts an area of the zone `deck`, which is at `origin`.
pub(super) fn area(area: &Cursor<'_>, deck: &str, origin: Point) -> Option<Shape> {
    let text = area.get("text");
    let label = text.as_ref().map(|text| display_label(text, "text")).unwrap_or_default();
    let (kind, mut points, color) = match (area.get("shape")?.text().ok()?, text) {
        ("text", Some(text)) if !label.is_empty() => {
            (ShapeKind::Text, vec![position(&text, [0.0, 0.0])], color_of(&text))
        }
        (shape, _) => (ShapeKind::Unspecified, outline(area, shape)?, color_of(area)),
    };
    let degrees = number(area, "rotation").unwrap_or(0.0);
    Frame { at: position(area, origin), degrees }.apply_all(&mut points);
    Some(Shape {
        kind,
        points,
        label,
        color: color.unwrap_or_default(),
        zone: None,
        deck: Some(deck.into()),
    })
}

/// The position of an area is the top left corner of a rectangle, and the centre of an ellipse.
fn outline(area: &Cursor<'_>, shape: &str) -> Option<Vec<Point>> {
    match shape {
        "rectangle" => {
            let size = area.get("rectangle")?;
            let max = [number(&size, "width")?, number(&size, "height")?];
            Some(Bounds { min: [0.0, 0.0], max }.corners())
        }
        "circle" => Some(ellipse([2.0 * number(&area.get("circle")?, "radius")?; 2])),
        "ellipse" => Some(ellipse(point(&area.get("ellipse")?.get("radius")?)?.map(|it| 2.0 * it))),
        "polygon" => {
            let items = area.get("polygon")?.get("points")?.items().ok()?;
            let points = items.map(|item| point(&item)).collect::<Option<Vec<_>>>()?;
            (3..=MAX_POLYGON_POINTS).contains(&points.len()).then_some(points)
        }
        _ => None,
    }
}
