//! Parses text drawings: one line per row, one word per seat, and `_` for a gap.

use super::attribute::{Attribute, Attributes};
use super::builder::{Builder, Effect, check_count};
use super::cursor::{ParseError, Place};
use super::document::LayoutDocument;
use super::error::Problem;
use super::geometry::{DeckGeometry, SeatGeometry, default_label};
use super::limits::{MAX_CAPACITY, MAX_LINE_BYTES, MAX_PLACES_PER_ROW, MAX_SEATS};
use super::model::{Row, Seat, ZoneKind};
use super::pattern::GAP;
use super::rows::derive_attributes;

/// Keys allowed before a colon, in addition to attribute names.
const WORDS: [&str; 9] =
    ["name", "zone", "standing", "deck", "coach", "section", "derive", "focal_point", "rank N"];

/// Reads a whole drawing.
pub(super) fn read(text: &str, builder: Builder) -> Result<LayoutDocument, ParseError> {
    let mut drawing = Drawing { builder, ..Drawing::default() };
    for (number, line) in (1..).zip(text.lines()) {
        let line = line.split('#').next().unwrap_or_default().trim();
        if !line.is_empty() {
            drawing.read_line(line, &Place::Line(number))?;
        }
    }
    drawing.end_deck()?;
    let missing = || ParseError::new(Place::File, Problem::MissingKey(vec!["name: …"]));
    let (name, at) = drawing.name.ok_or_else(missing)?;
    drawing.builder.finish(&name, &at)
}

/// Parser state, including the settings that apply to subsequent rows.
#[derive(Default)]
struct Drawing {
    name: Option<(String, Place)>,
    builder: Builder,
    zone: Option<u16>,
    deck: String,
    deck_label: String,
    derive: Attributes,
    rows_of_deck: usize,
}

impl Drawing {
    fn read_line(&mut self, line: &str, at: &Place) -> Result<(), ParseError> {
        check_count("bytes in the line", line.len(), MAX_LINE_BYTES, at)?;
        let Some((word, rest)) = line.split_once(':') else {
            return self.read_row(line, at);
        };
        let word = word.trim().to_ascii_lowercase();
        let rest = rest.trim();
        if let Some(rank) = word.strip_prefix("rank ") {
            return self.mark(rest, Effect::rank(rank, at)?, at);
        }
        match word.as_str() {
            "focal_point" => self.mark(rest, Effect::FocalPoint, at)?,
            "name" => self.name = Some((rest.to_owned(), at.clone())),
            "zone" => self.zone = Some(self.builder.numbered_or_new(rest, at)?),
            "standing" => self.read_standing(rest, at)?,
            "deck" | "coach" | "section" => {
                self.end_deck()?;
                let noun = word[..1].to_ascii_uppercase() + &word[1..];
                self.deck_label = default_label(&noun, rest);
                rest.clone_into(&mut self.deck);
                self.rows_of_deck = 0;
            }
            "derive" => self.derive = read_derive(rest, at)?,
            word => match Attribute::from_name(word) {
                Some(attribute) => {
                    let effect = Effect::Attributes([attribute].into_iter().collect());
                    self.mark(rest, effect, at)?;
                }
                None => {
                    let allowed = WORDS.into_iter().chain(Attribute::NAMES).collect();
                    let problem = Problem::UnknownKey { key: word.to_owned(), allowed };
                    return Err(ParseError::new(at.clone(), problem));
                }
            },
        }
        Ok(())
    }

    fn end_deck(&mut self) -> Result<(), ParseError> {
        let geometry = DeckGeometry { label: self.deck_label.clone(), ..DeckGeometry::default() };
        self.builder.geometry.end_deck(&self.deck, &geometry, &Place::File)
    }

    fn mark(&mut self, seats: &str, effect: Effect, at: &Place) -> Result<(), ParseError> {
        let seats = seats.split_whitespace().take(MAX_SEATS + 1).map(str::to_owned);
        self.builder.mark(seats.collect(), effect, at.clone())
    }

    /// `standing: Floor 400`
    fn read_standing(&mut self, rest: &str, at: &Place) -> Result<(), ParseError> {
        let parsed = rest
            .rsplit_once(char::is_whitespace)
            .and_then(|(name, capacity)| Some((name.trim(), capacity.parse::<u32>().ok()?)));
        let Some((name, capacity)) = parsed else {
            let allowed = "a zone and its capacity: `standing: Floor 400`";
            let problem = Problem::WrongType { found: format!("{rest:?}"), allowed };
            return Err(ParseError::new(at.clone(), problem));
        };
        if !(1..=MAX_CAPACITY).contains(&capacity) {
            let found = i64::from(capacity);
            let max = i64::from(MAX_CAPACITY);
            let problem = Problem::OutOfRange { what: "capacity", found, min: 1, max };
            return Err(ParseError::new(at.clone(), problem));
        }
        self.builder.declare(name, ZoneKind::GeneralAdmission { capacity }, at).map(drop)
    }

    /// `1A 1B _ 1C 1D`, or with a name for the row in front: `12 | 1 2 3 _ 4 5 6`
    fn read_row(&mut self, line: &str, at: &Place) -> Result<(), ParseError> {
        let Some(zone) = self.zone else {
            let problem = if self.name.is_some() {
                Problem::MissingKey(vec!["zone: …"])
            } else {
                let allowed = "`{` to begin JSON, or `name: …` and `zone: …` to begin a \
                               drawing, or the headings `row` and `seat` of a seat list, or \
                               `coach` and `seat`";
                Problem::WrongType { found: format!("{line:?}"), allowed }
            };
            return Err(ParseError::new(at.clone(), problem));
        };
        self.rows_of_deck += 1;
        let (name, drawn) = match line.split_once('|') {
            Some((name, drawn)) => (name.trim().to_owned(), drawn),
            None => (self.rows_of_deck.to_string(), line),
        };
        let mut places = Vec::new();
        for word in drawn.split_whitespace() {
            let is_gap = word.chars().all(|letter| letter == GAP);
            let count = places.len() + if is_gap { word.len() } else { 1 };
            check_count("places in the row", count, MAX_PLACES_PER_ROW, at)?;
            if is_gap {
                places.extend(word.chars().map(|_| None));
            } else if looks_like_a_list(word) {
                let found = format!("{word:?}");
                let allowed = "seat names separated by spaces";
                return Err(ParseError::new(at.clone(), Problem::WrongType { found, allowed }));
            } else {
                let attributes = Attributes::NONE;
                places.push(Some(Seat { name: word.to_owned(), zone, attributes }));
            }
        }
        derive_attributes(&mut places, self.derive);
        let seats = (0..places.iter().flatten().count()).map(|_| SeatGeometry::default());
        self.builder.push_row(Row { name: name.clone(), deck: self.deck.clone(), places }, at)?;
        self.builder.geometry.push_row(name, seats);
        Ok(())
    }
}

/// Detects `1A, 1B` and `1A;1B;1C`, but allows a name such as `3,12`.
fn looks_like_a_list(word: &str) -> bool {
    word.ends_with([',', ';']) || word.matches([',', ';']).count() > 1
}

fn read_derive(words: &str, at: &Place) -> Result<Attributes, ParseError> {
    words
        .split_whitespace()
        .map(|word| match Attribute::from_name(&word.to_ascii_lowercase()) {
            Some(attribute @ (Attribute::Window | Attribute::Aisle)) => Ok(attribute),
            _ => {
                let found = format!("{word:?}");
                let allowed = "`window`, `aisle` or both";
                Err(ParseError::new(at.clone(), Problem::WrongType { found, allowed }))
            }
        })
        .collect()
}
