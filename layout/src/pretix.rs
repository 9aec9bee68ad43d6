//! Imports pretix seating plans, which place seats at pixel coordinates.
//!
//! Categories become zones, plan zones become decks, and `seat_guid` becomes the seat name.
//! Positions, labels, colours and areas become the geometry. Unknown keys are ignored.

use std::collections::{HashMap, HashSet};

use super::attribute::Attributes;
use super::builder::{Builder, canonical, check_count};
use super::cursor::{Cursor, ParseError, Place};
use super::document::LayoutDocument;
use super::frame::Point;
use super::geometry::{SeatGeometry, Source};
use super::json::Node;
use super::limits::{
    MAX_LAYOUT_NAME_BYTES, MAX_ROW_NAME_BYTES, MAX_SEAT_NAME_BYTES, MAX_SEATS, MAX_SHAPES,
};
use super::model::{Row, Seat};
use super::pretix_geometry::{area, color_of, display_label, position};
use super::row_geometry::{Placed, arrange};

/// The zone of seats that have no category.
const DEFAULT_ZONE: &str = "Uncategorized";

/// Whether the document is a pretix plan. The zones of a native layout have no rows.
pub(super) fn is_plan(root: &Node) -> bool {
    let has_rows = |zone: &Node| match zone.get("rows") {
        Some(Node::List(rows)) => rows.iter().any(|row| row.get("seats").is_some()),
        _ => false,
    };
    root.get("categories").is_some()
        || matches!(root.get("zones"), Some(Node::List(zones)) if zones.iter().any(has_rows))
}

/// Reads a whole plan.
pub(super) fn read(root: &Cursor<'_>, builder: Builder) -> Result<LayoutDocument, ParseError> {
    let mut plan = PretixPlan { builder, ..PretixPlan::default() };
    plan.builder.geometry.source = Source::Import;
    plan.builder.geometry.positioned = true;
    plan.survey(root)?;
    let mut areas = Vec::new();
    for (zone_number, zone) in (1..).zip(root.need("zones")?.items()?) {
        let deck = label(&zone, "name")?.unwrap_or_else(|| format!("Zone {zone_number}"));
        let deck = cut(&deck, MAX_ROW_NAME_BYTES);
        let origin = position(&zone, [0.0, 0.0]);
        let listed = list(&zone, "areas").into_iter().flatten();
        let usable = listed.filter_map(|it| area(&it, deck, origin));
        areas.extend(usable.take(MAX_SHAPES - areas.len()));
        for (number, row) in (1..).zip(list(&zone, "rows")?) {
            let name = label(&row, "row_number")?.unwrap_or_else(|| format!("{number}"));
            let name = cut(&name, MAX_ROW_NAME_BYTES).to_owned();
            let prefixes = [format!("{deck}-{name}"), format!("Z{zone_number}-{}", cut(&name, 16))];
            let seats = plan.read_seats(&row, &prefixes)?;
            if !seats.is_empty() {
                plan.push_row(name, deck, &seats, position(&row, origin), &row.place())?;
            }
        }
    }
    for shape in areas {
        plan.builder.geometry.push_shape(shape, &Place::File)?;
    }
    let name = label(root, "name")?.unwrap_or_else(|| "Seating plan".into());
    plan.builder.finish(cut(&name, MAX_LAYOUT_NAME_BYTES), &Place::File)
}

#[derive(Default)]
struct PretixPlan {
    builder: Builder,
    declares_categories: bool,
    /// How many seats have each usable id, by canonical form.
    ids: HashMap<String, usize>,
    /// The generated names in canonical form.
    generated: HashSet<String>,
    /// The last suffix tried for each truncated name.
    suffixes: HashMap<String, usize>,
}

impl PretixPlan {
    /// Counts the seat ids and declares the categories that have seats.
    fn survey(&mut self, root: &Cursor<'_>) -> Result<(), ParseError> {
        let mut used = HashSet::new();
        let mut seats = 0;
        for zone in root.need("zones")?.items()? {
            for row in list(&zone, "rows")? {
                for seat in row.need("seats")?.items()? {
                    seats += 1;
                    check_count("seats", seats, MAX_SEATS, &Place::File)?;
                    used.extend(label(&seat, "category")?);
                    if let Some(id) = usable_id(&seat)? {
                        *self.ids.entry(canonical(&id).into_owned()).or_default() += 1;
                    }
                }
            }
        }
        for category in list(root, "categories")? {
            self.declares_categories = true;
            if let Some(name) = label(&category, "name")?.filter(|name| used.contains(name)) {
                let zone = self.builder.numbered_or_new(&name, &category.place())?;
                self.builder.geometry.zone_colors.extend(color_of(&category).map(|it| (zone, it)));
            }
        }
        Ok(())
    }

    /// `prefixes` are the long and the short way to begin a generated seat name.
    fn read_seats(
        &mut self,
        row: &Cursor<'_>,
        prefixes: &[String; 2],
    ) -> Result<Vec<Placed>, ParseError> {
        let mut placed = Vec::new();
        for (index, seat) in (1..).zip(row.need("seats")?.items()?) {
            let zone = self.zone(&seat)?;
            let position = seat.need("position")?;
            let x = position.need("x")?.number()?;
            let y = position.need("y")?.number()?;
            let name = match usable_id(&seat)?.filter(|id| self.is_unique_id(id)) {
                Some(id) => id,
                None => {
                    let number = label(&seat, "seat_number")?.unwrap_or_else(|| format!("{index}"));
                    let [long, short] = prefixes.each_ref().map(|row| format!("{row}-{number}"));
                    self.unused_name(if long.len() <= MAX_SEAT_NAME_BYTES { &long } else { &short })
                }
            };
            let label = display_label(&seat, "seat_number");
            let seat = Seat { name, zone, attributes: Attributes::NONE };
            placed.push(Placed { seat, label, x, y });
        }
        Ok(placed)
    }

    /// The positions of `seats` are relative to `origin`.
    fn push_row(
        &mut self,
        name: String,
        deck: &str,
        seats: &[Placed],
        origin: Point,
        at: &Place,
    ) -> Result<(), ParseError> {
        let order = arrange(seats);
        let places = order.iter().map(|place| place.map(|placed| placed.seat.clone())).collect();
        self.builder.push_row(Row { name: name.clone(), deck: deck.to_owned(), places }, at)?;
        let seats = order.into_iter().flatten().map(|placed| SeatGeometry {
            label: placed.label.clone(),
            at: [origin[0] + placed.x, origin[1] + placed.y],
        });
        self.builder.geometry.push_row(name, seats);
        Ok(())
    }

    fn zone(&mut self, seat: &Cursor<'_>) -> Result<u16, ParseError> {
        let at = seat.get("category").as_ref().unwrap_or(seat).place();
        match label(seat, "category")? {
            Some(name) if self.declares_categories => self.builder.numbered(&name, &at),
            name => self.builder.numbered_or_new(name.as_deref().unwrap_or(DEFAULT_ZONE), &at),
        }
    }

    fn is_unique_id(&self, name: &str) -> bool {
        self.ids.get(&*canonical(name)) == Some(&1)
    }

    /// Returns `wanted`, followed by `~2`, `~3` and so on if another seat has that name.
    fn unused_name(&mut self, wanted: &str) -> String {
        let mut name = cut(wanted, MAX_SEAT_NAME_BYTES).to_owned();
        let stem = cut(wanted, MAX_SEAT_NAME_BYTES - "~200000".len());
        while self.is_unique_id(&name) || !self.generated.insert(canonical(&name).into_owned()) {
            let suffix = self.suffixes.entry(canonical(stem).into_owned()).or_insert(1);
            *suffix += 1;
            name = format!("{stem}~{suffix}");
        }
        name
    }
}

/// The seat's `seat_guid` if it fits in a seat name. A UUID does so without its hyphens.
fn usable_id(seat: &Cursor<'_>) -> Result<Option<String>, ParseError> {
    let Some(mut id) = label(seat, "seat_guid")? else { return Ok(None) };
    let hyphens = |(index, byte)| matches!(index, 8 | 13 | 18 | 23) == (byte == b'-');
    if id.len() == 36 && id.bytes().enumerate().all(hyphens) {
        id = id.replace('-', "");
    }
    Ok((id.len() <= MAX_SEAT_NAME_BYTES).then_some(id))
}

fn non_null<'a>(object: &Cursor<'a>, key: &'static str) -> Option<Cursor<'a>> {
    object.get(key).filter(|value| !matches!(value.node(), Node::Null))
}

/// The trimmed text of a member, or `None` if it is missing or blank.
fn label(object: &Cursor<'_>, key: &'static str) -> Result<Option<String>, ParseError> {
    let text = non_null(object, key).map(|value| value.label()).transpose()?;
    Ok(text.map(|text| text.trim().to_owned()).filter(|text| !text.is_empty()))
}

/// The items of a list that may be missing.
fn list<'a>(
    object: &Cursor<'a>,
    key: &'static str,
) -> Result<impl Iterator<Item = Cursor<'a>> + use<'a>, ParseError> {
    Ok(non_null(object, key).map(|list| list.items()).transpose()?.into_iter().flatten())
}

fn cut(text: &str, max_bytes: usize) -> &str {
    text[..text.floor_char_boundary(max_bytes)].trim_end()
}
