//! Groups the lines of a seat list into sections and rows, and names the seats.

use std::collections::HashMap;

use unicode_normalization::UnicodeNormalization as _;

use super::cells::bad_cell;
use super::line::{Content, Line};
use super::order::{self, Listed};
use super::warnings::{Warnings, quoted};
use crate::layout::attribute::Attributes;
use crate::layout::builder::{Builder, canonical, check_count, check_name};
use crate::layout::cursor::{ParseError, Place};
use crate::layout::document::LayoutDocument;
use crate::layout::error::Problem;
use crate::layout::geometry::{DeckGeometry, SeatGeometry, Source, default_label};
use crate::layout::limits::{
    MAX_CAPACITY, MAX_DISPLAY_LABEL_BYTES, MAX_SEAT_NAME_BYTES, MAX_ZONES,
};
use crate::layout::model::{Row, Seat, ZoneKind};

#[derive(Default)]
pub(super) struct Sections {
    builder: Builder,
    /// By folded name, with their rows by canonical name.
    sections: Groups<Groups<Vec<Listed>>>,
    /// The first spelling of each numbered zone, by folded name.
    zones: HashMap<String, String>,
    /// The capacity and last line of each standing area, by folded name.
    standing: Groups<(u32, u32)>,
    /// The line of each seat name, by canonical form.
    lines: HashMap<String, u32>,
}

/// Groups in order of first appearance, each with the first spelling of its name.
#[derive(Default)]
struct Groups<T> {
    groups: Vec<(String, T)>,
    index: HashMap<String, usize>,
}

impl<T: Default> Groups<T> {
    fn entry(&mut self, key: String, name: &str) -> (usize, &mut (String, T)) {
        let index = *self.index.entry(key).or_insert(self.groups.len());
        if index == self.groups.len() {
            self.groups.push((name.to_owned(), T::default()));
        }
        (index, &mut self.groups[index])
    }

    fn get_mut(&mut self, key: &str) -> Option<&mut T> {
        Some(&mut self.groups[*self.index.get(key)?].1)
    }
}

impl Sections {
    pub(super) fn new(builder: Builder) -> Self {
        Self { builder, ..Self::default() }
    }

    pub(super) fn add(
        &mut self,
        line: &Line<'_>,
        warnings: &mut Warnings,
    ) -> Result<(), ParseError> {
        match &line.content {
            Content::Seats { labels, attributes } => {
                labels.iter().try_for_each(|label| self.add_seat(line, label, *attributes))
            }
            Content::Standing { capacity } => self.add_standing(line, *capacity, warnings),
            Content::Gap => {
                let rows = self.sections.get_mut(&folded(line.section));
                if let Some(seat) = rows.and_then(|it| it.get_mut(&canonical(line.row))?.last_mut())
                {
                    seat.gap_follows = true;
                }
                Ok(())
            }
        }
    }

    fn add_standing(
        &mut self,
        &Line { number, section, zone, .. }: &Line<'_>,
        capacity: u32,
        warnings: &mut Warnings,
    ) -> Result<(), ParseError> {
        let name = [zone, section].into_iter().find(|it| !it.is_empty()).unwrap_or("Standing");
        if !section.is_empty() && folded(section) != folded(name) {
            let section = quoted(section);
            let name = quoted(name);
            warnings.add(number, &format!("the standing area {section} is sold as {name}"));
        }
        let (index, (_, area)) = self.standing.entry(folded(name), name);
        *area = (area.0 + capacity, number);
        check_count("zones", index + 1, MAX_ZONES, &Place::Line(number))?;
        check_count("capacity", area.0 as usize, MAX_CAPACITY as usize, &Place::Line(number))
    }

    fn add_seat(
        &mut self,
        &Line { number: line, section, row, zone, .. }: &Line<'_>,
        label: &str,
        attributes: Attributes,
    ) -> Result<(), ParseError> {
        let at = &Place::Line(line);
        check_count("seats", self.lines.len() + 1, self.builder.max_seats(), at)?;
        let first = self.sections.groups.first().map_or(section, |(name, _)| name);
        if first.is_empty() != section.is_empty() {
            let found = "seats with and without a section".into();
            let problem =
                Problem::WrongType { found, allowed: "a section on every line or on none" };
            return Err(ParseError::new(at.clone(), problem));
        }
        if !section.is_empty() {
            check_name("section", section, MAX_DISPLAY_LABEL_BYTES, at)?;
        }
        let zone = if zone.is_empty() { "Standard" } else { zone };
        let zone = self.zones.entry(folded(zone)).or_insert_with(|| zone.to_owned());
        let zone = self.builder.numbered_or_new(zone, at)?;
        let (index, (section, rows)) = self.sections.entry(folded(section), section);
        let name = match format!("{section}-{row}-{label}") {
            _ if section.is_empty() => format!("{row}-{label}"),
            name if name.len() <= MAX_SEAT_NAME_BYTES => name,
            _ => format!("S{}-{row}-{label}", index + 1),
        };
        check_name("seat name", &name, MAX_SEAT_NAME_BYTES, at)?;
        if let Some(first) = self.lines.insert(canonical(&name).into_owned(), line) {
            return Err(bad_cell("seat", &name, &format!("is already listed on line {first}"), at));
        }
        let (_, (_, seats)) = rows.entry(canonical(row).into_owned(), row);
        let seat = Seat { name, zone, attributes };
        seats.push(Listed { seat, label: label.to_owned(), line, gap_follows: false });
        Ok(())
    }

    pub(super) fn finish(
        self,
        title: &str,
        warnings: &mut Warnings,
    ) -> Result<LayoutDocument, ParseError> {
        let mut builder = self.builder;
        builder.geometry.source = Source::Import;
        for (name, (capacity, line)) in self.standing.groups {
            let key = folded(&name);
            let at = &Place::Line(line);
            // The line may be the total of those seats.
            if self.zones.contains_key(&key) || self.sections.index.contains_key(&key) {
                let why = "also has numbered seats; give it a zone with another name";
                return Err(bad_cell("standing area", &name, why, at));
            }
            builder.declare(&name, ZoneKind::GeneralAdmission { capacity }, at)?;
        }
        let names = self.sections.groups.iter().map(|(name, it)| (name, it.groups[0].1[0].line));
        warn_of_spellings("section", names, warnings);
        for (deck, Groups { groups: mut rows, .. }) in self.sections.groups {
            warn_of_spellings("row", rows.iter().map(|(name, it)| (name, it[0].line)), warnings);
            let line = rows[0].1[0].line;
            if let Some(message) = order::arrange_rows(&mut rows) {
                warnings.add(line, message);
            }
            for (name, seats) in rows {
                push_row(&mut builder, &deck, name, seats, warnings)?;
            }
            let label = default_label("Section", &deck);
            let geometry = DeckGeometry { label, ..DeckGeometry::default() };
            builder.geometry.end_deck(&deck, &geometry, &Place::File)?;
        }
        builder.finish(title, &Place::File)
    }
}

fn push_row(
    builder: &mut Builder,
    deck: &str,
    name: String,
    mut seats: Vec<Listed>,
    warnings: &mut Warnings,
) -> Result<(), ParseError> {
    let line = seats[0].line;
    warn_of_spellings("seat", seats.iter().map(|it| (&it.label, it.line)), warnings);
    if let Some(message) = order::arrange(&mut seats) {
        warnings.add(line, message);
    }
    let mut places = Vec::new();
    let mut labels = Vec::new();
    for Listed { seat, label, gap_follows, .. } in seats {
        places.push(Some(seat));
        places.extend(gap_follows.then_some(None));
        labels.push(SeatGeometry { label, at: [0.0, 0.0] });
    }
    builder
        .push_row(Row { name: name.clone(), deck: deck.to_owned(), places }, &Place::Line(line))?;
    builder.geometry.push_row(name, labels.into_iter());
    Ok(())
}

/// Reports names, given with their lines, that differ only in case, leading zeros or a final dot.
fn warn_of_spellings<'a>(
    noun: &str,
    names: impl Iterator<Item = (&'a String, u32)>,
    warnings: &mut Warnings,
) {
    let mut spellings = HashMap::new();
    for (name, line) in names {
        let key = folded(name).trim_start_matches('0').trim_end_matches('.').to_owned();
        let first = *spellings.entry(key).or_insert(name);
        if first != name {
            let name = quoted(name);
            let first = quoted(first);
            warnings.add(line, &format!("{name} and {first} are sold as two different {noun}s"));
        }
    }
}

/// Ignores case and compatibility forms such as full width.
fn folded(name: &str) -> String {
    name.nfkc().collect::<String>().to_lowercase()
}
