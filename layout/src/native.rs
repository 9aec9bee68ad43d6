//! Parses the JSON format described in `docs/booking/layouts.md`.

use super::attribute::Attribute;
use super::builder::{Builder, Effect};
use super::cursor::{Cursor, ParseError};
use super::document::LayoutDocument;
use super::error::Problem;
use super::geometry::{DeckGeometry, default_label};
use super::geometry_keys::{self, exclusive, optional};
use super::json::Node;
use super::limits::{MAX_CAPACITY, MAX_UNIT_SEATS};
use super::model::ZoneKind;
use super::rows::Deck;
use super::scope::Scope;

const LAYOUT_KEYS: &[&str] = &[
    "format",
    "name",
    "comment",
    "zones",
    "zone",
    "attributes",
    "columns",
    "derive",
    "seat_name",
    "first_number",
    "decks",
    "coaches",
    "sections",
    "rows",
    "marks",
    "rank",
    "ranks",
    "focal_point",
    "units",
    "seat_size",
    "shapes",
    "curve",
    "seat_spacing",
    "row_spacing",
];
const ZONE_KEYS: &[&str] = &["name", "comment", "capacity", "seats", "color"];
const DECK_KEYS: &[&str] = &[
    "name",
    "names",
    "comment",
    "zone",
    "attributes",
    "columns",
    "derive",
    "seat_name",
    "first_number",
    "rank",
    "rows",
    "label",
    "at",
    "rotate",
    "outline",
    "curve",
    "seat_spacing",
    "row_spacing",
];
/// Synonymous keys for the list of decks, each with its noun for default labels.
const DECKS: [(&str, &str); 3] = [("decks", "Deck"), ("coaches", "Coach"), ("sections", "Section")];

/// Reads a whole layout.
pub(super) fn read(root: &Cursor<'_>, mut builder: Builder) -> Result<LayoutDocument, ParseError> {
    root.only(LAYOUT_KEYS)?;
    if let Some(format) = root.get("format") {
        format.integer("format version", 1, 1)?;
    }
    let name = root.need("name")?;
    let title = name.text()?;
    builder.geometry.note_keys(root);
    builder.geometry.seat_size = optional(root, "seat_size", geometry_keys::length)?;
    let mut seats_of_zones = Vec::new();
    for zone in root.need("zones")?.items()? {
        read_zone(&zone, &mut builder, &mut seats_of_zones)?;
    }
    let scope = Scope { zone: builder.only_numbered(), ..Scope::default() };
    let scope = scope.narrowed(root, &builder)?;
    read_decks(root, &scope, &mut builder)?;
    if let Some(shapes) = root.get("shapes") {
        for object in shapes.items()? {
            let shape = geometry_keys::shape(&object, &builder)?;
            builder.geometry.push_shape(shape, &object.place())?;
        }
    }
    for (seats, effect) in seats_of_zones {
        builder.mark(seats.labels()?, effect, seats.place())?;
    }
    read_marks(root, &mut builder)?;
    builder.finish(title, &name.place())
}

/// Reads the top-level settings that refer to seats by name.
fn read_marks(root: &Cursor<'_>, builder: &mut Builder) -> Result<(), ParseError> {
    if let Some(marks) = root.get("marks") {
        marks.only(&Attribute::NAMES)?;
        for (word, seats) in marks.members()? {
            let added = Attribute::from_name(word).into_iter().collect();
            builder.mark(seats.labels()?, Effect::Attributes(added), seats.place())?;
        }
    }
    if let Some(ranks) = root.get("ranks") {
        for (rank, seats) in ranks.members()? {
            builder.mark(seats.labels()?, Effect::rank(rank, &seats.place())?, seats.place())?;
        }
    }
    if let Some(focus) = root.get("focal_point") {
        let seats = match focus.node() {
            Node::List(_) => focus.labels()?,
            _ => vec![focus.label()?],
        };
        builder.mark(seats, Effect::FocalPoint, focus.place())?;
    }
    if let Some(units) = root.get("units") {
        for (number, unit) in (1..).zip(units.items()?) {
            let seats = unit.labels()?;
            if !(1..=MAX_UNIT_SEATS).contains(&seats.len()) {
                let found = seats.len() as i64;
                let max = MAX_UNIT_SEATS as i64;
                let what = "seats in the unit";
                return Err(unit.error(Problem::OutOfRange { what, found, min: 1, max }));
            }
            builder.mark(seats, Effect::Unit(number), unit.place())?;
        }
    }
    Ok(())
}

fn read_zone<'a>(
    zone: &Cursor<'a>,
    builder: &mut Builder,
    seats_of_zones: &mut Vec<(Cursor<'a>, Effect)>,
) -> Result<(), ParseError> {
    zone.only(ZONE_KEYS)?;
    let name = zone.need("name")?;
    let kind = match zone.get("capacity") {
        None => ZoneKind::Numbered,
        Some(_) if zone.get("seats").is_some() => {
            return Err(zone.error(Problem::Conflict("capacity", "seats")));
        }
        Some(capacity) => {
            let capacity = capacity.integer("capacity", 1, i64::from(MAX_CAPACITY))?;
            ZoneKind::GeneralAdmission { capacity: capacity as u32 }
        }
    };
    let index = builder.declare(name.text()?, kind, &name.place())?;
    builder.geometry.note_keys(zone);
    if let Some(color) = optional(zone, "color", geometry_keys::color)? {
        builder.geometry.zone_colors.insert(index, color);
    }
    if let Some(seats) = zone.get("seats") {
        seats_of_zones.push((seats, Effect::Zone(index)));
    }
    Ok(())
}

fn read_decks(root: &Cursor<'_>, scope: &Scope, builder: &mut Builder) -> Result<(), ParseError> {
    let mut lists = DECKS.into_iter().filter_map(|(key, noun)| Some((key, noun, root.get(key)?)));
    let decks = lists.next();
    let second = lists.next();
    match (decks, second, root.get("rows")) {
        (Some((first, ..)), Some((second, ..)), _) => {
            Err(root.error(Problem::Conflict(first, second)))
        }
        (Some((deck, ..)), None, Some(_)) => Err(root.error(Problem::Conflict("rows", deck))),
        (None, _, Some(rows)) => {
            Deck::new("", scope, builder).read_rows(&rows)?;
            builder.geometry.end_deck("", &DeckGeometry::default(), &rows.place())
        }
        (Some((_, noun, decks)), None, None) => {
            for deck in decks.items()? {
                read_deck(&deck, noun, scope, builder)?;
            }
            Ok(())
        }
        // A layout with only general admission has no rows.
        (None, _, None) => Ok(()),
    }
}

fn read_deck(
    deck: &Cursor<'_>,
    noun: &str,
    scope: &Scope,
    builder: &mut Builder,
) -> Result<(), ParseError> {
    deck.only(DECK_KEYS)?;
    let names = match (deck.get("name"), deck.get("names")) {
        (Some(_), Some(_)) => return Err(deck.error(Problem::Conflict("name", "names"))),
        (Some(name), None) => vec![name.label()?],
        (None, Some(names)) => names.labels()?,
        (None, None) => return Err(deck.error(Problem::MissingKey(vec!["name", "names"]))),
    };
    let scope = scope.narrowed(deck, builder)?;
    let rows = deck.need("rows")?;
    builder.geometry.note_keys(deck);
    exclusive(deck, "at", "names")?;
    exclusive(deck, "label", "names")?;
    let label = optional(deck, "label", geometry_keys::label)?;
    let mut geometry = DeckGeometry {
        label: String::new(),
        at: optional(deck, "at", geometry_keys::point)?,
        rotate: optional(deck, "rotate", geometry_keys::angle)?.unwrap_or(0.0),
        outline: optional(deck, "outline", geometry_keys::polygon)?.unwrap_or_default(),
    };
    for name in names {
        Deck::new(&name, &scope, builder).read_rows(&rows)?;
        geometry.label = label.clone().unwrap_or_else(|| default_label(noun, &name));
        builder.geometry.end_deck(&name, &geometry, &deck.place())?;
    }
    Ok(())
}
