//! Groups the lines of a seat list into sections and rows, and names the seats.

use std::collections::HashMap;

use super::cells::{bad_cell, folded};
use super::columns::Columns;
use super::header::Release;
use super::line::{Content, Line};
use super::marks::Mark;
use super::order::{Listed, ListedRow};
use super::rows::RowWriter;
use super::spellings::{self, ZoneUse};
use super::warnings::{Warnings, quoted};
use crate::builder::{Builder, canonical, check_count, check_name};
use crate::cursor::{ParseError, Place};
use crate::document::LayoutDocument;
use crate::error::Problem;
use crate::geometry::{DeckGeometry, Source, default_label};
use crate::limits::{MAX_CAPACITY, MAX_DISPLAY_LABEL_BYTES, MAX_SEAT_NAME_BYTES, MAX_ZONES};
use crate::model::{Seat, ZoneKind};

pub(super) struct Sections<'a> {
    columns: &'a Columns,
    release: Release,
    builder: Builder,
    /// By folded name.
    sections: Groups<Section>,
    /// Each numbered zone in its first spelling, by folded name.
    zones: HashMap<String, ZoneUse>,
    /// The capacity and last line of each standing area, by folded name.
    standing: Groups<(u32, u32)>,
    /// The line of each seat name, by canonical form.
    lines: HashMap<String, u32>,
    /// Whether the first seat of each coach has a deck, by folded name.
    has_deck: HashMap<String, bool>,
}

#[derive(Default)]
struct Section {
    label: String,
    line: u32,
    /// By canonical name, which is empty for the seats that have no row.
    rows: Groups<ListedRow>,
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

impl<'a> Sections<'a> {
    pub(super) fn new(columns: &'a Columns, release: Release, builder: Builder) -> Self {
        Self {
            columns,
            release,
            builder,
            sections: Groups::default(),
            zones: HashMap::new(),
            standing: Groups::default(),
            lines: HashMap::new(),
            has_deck: HashMap::new(),
        }
    }

    pub(super) fn add(
        &mut self,
        line: &Line<'_>,
        warnings: &mut Warnings,
    ) -> Result<(), ParseError> {
        match &line.content {
            Content::Seats { labels, mark } => {
                self.check_deck(line, warnings);
                labels.iter().try_for_each(|label| self.add_seat(line, label, *mark))?;
                if let Some(zone) = self.zones.get_mut(&folded(zone_name(line))) {
                    zone.lines += 1;
                }
                Ok(())
            }
            Content::Standing { capacity, .. } => self.add_standing(line, *capacity, warnings),
            Content::Gap => {
                let section = self.sections.get_mut(&folded(&section_name(line)));
                let row = section.and_then(|it| it.rows.get_mut(&canonical(line.row)));
                if let Some(seat) = row.and_then(|it| it.seats.last_mut()) {
                    seat.gap_follows = true;
                }
                Ok(())
            }
        }
    }

    fn check_deck(&mut self, line: &Line<'_>, warnings: &mut Warnings) {
        let has_deck = !line.deck.is_empty();
        let first_has_deck = *self.has_deck.entry(folded(line.section)).or_insert(has_deck);
        if has_deck != first_has_deck {
            let coach = quoted(line.section);
            let message =
                format!("{coach} has seats with and without a deck; fill in merged cells");
            warnings.add(line.number, &message);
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
        listed: &Line<'_>,
        label: &str,
        Mark { attributes, is_blocked }: Mark,
    ) -> Result<(), ParseError> {
        let &Line { number: line, row, seat_name, .. } = listed;
        let section = &*section_name(listed);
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
        // A zone whose seats are all blocked does not exist.
        let zone = if is_blocked { 0 } else { self.zone(zone_name(listed), line)? };
        let (index, (section, group)) = self.sections.entry(folded(section), section);
        if group.rows.groups.is_empty() {
            group.label = section_label(self.columns.section_noun, listed);
            group.line = line;
        }
        let in_section = seat_name.map_or_else(|| joined(&[row, label]), str::to_owned);
        let mut name = joined(&[section, &in_section]);
        if !section.is_empty() && name.len() > MAX_SEAT_NAME_BYTES {
            name = joined(&[&format!("S{}", index + 1), &in_section]);
        }
        check_name("seat name", &name, MAX_SEAT_NAME_BYTES, at)?;
        if let Some(first) = self.lines.insert(canonical(&name).into_owned(), line) {
            return Err(bad_cell("seat", &name, &format!("is already listed on line {first}"), at));
        }
        let (_, (_, row)) = group.rows.entry(canonical(row).into_owned(), row);
        if row.seats.is_empty() {
            row.is_compartment = listed.is_compartment;
            row.is_in_seat_names = seat_name.is_some();
        }
        let seat = Seat { name, zone, attributes };
        let parts = parts_in_row(listed, row);
        let label = label.to_owned();
        row.seats.push(Listed { seat, label, line, parts, gap_follows: false, is_blocked });
        Ok(())
    }

    fn zone(&mut self, name: &str, line: u32) -> Result<u16, ParseError> {
        let first_use = || ZoneUse { name: name.to_owned(), line, lines: 0 };
        let zone = self.zones.entry(folded(name)).or_insert_with(first_use);
        self.builder.numbered_or_new(&zone.name, &Place::Line(line))
    }

    fn check_spellings(&self, warnings: &mut Warnings) -> Result<(), ParseError> {
        let mut zones = Vec::from_iter(self.zones.values());
        zones.sort_by_key(|zone| zone.line);
        let numbered = zones.iter().map(|zone| (&zone.name, zone.line));
        let standing = self.standing.groups.iter().map(|(name, (_, line))| (name, *line));
        spellings::check("zone", numbered.chain(standing), self.release, warnings)?;
        if self.release == Release::Current {
            spellings::check_typos(&zones)?;
        }
        let sections = self.sections.groups.iter().map(|(name, section)| (name, section.line));
        spellings::check("section", sections, self.release, warnings)
    }

    pub(super) fn finish(
        self,
        title: &str,
        warnings: &mut Warnings,
    ) -> Result<LayoutDocument, ParseError> {
        for (name, (_, line)) in &self.standing.groups {
            let key = folded(name);
            // The line may be the total of those seats.
            if self.zones.contains_key(&key) || self.sections.index.contains_key(&key) {
                let why = "also has numbered seats; give it a zone with another name";
                return Err(bad_cell("standing area", name, why, &Place::Line(*line)));
            }
        }
        self.check_spellings(warnings)?;
        let mut builder = self.builder;
        builder.geometry.source = Source::Import;
        for (name, (capacity, line)) in self.standing.groups {
            let at = &Place::Line(line);
            builder.declare(&name, ZoneKind::GeneralAdmission { capacity }, at)?;
        }
        let release = self.release;
        let has_coaches = self.columns.has_coaches;
        for (deck, Section { label, line, rows }) in self.sections.groups {
            let writer =
                RowWriter { builder: &mut builder, warnings, deck: &deck, has_coaches, release };
            writer.push_rows(rows.groups, line)?;
            let geometry = DeckGeometry { label, ..DeckGeometry::default() };
            builder.geometry.end_deck(&deck, &geometry, &Place::File)?;
        }
        builder.finish(title, &Place::File)
    }
}

fn zone_name<'a>(line: &Line<'a>) -> &'a str {
    if line.zone.is_empty() { "Standard" } else { line.zone }
}

/// The folded coach, deck and compartment of the next seat of a row.
fn parts_in_row(line: &Line<'_>, row: &ListedRow) -> Vec<String> {
    let mut parts = Vec::from_iter(line.parts.iter().copied().map(folded));
    // A merged cell is empty below its first line. A row that only shares its name with a
    // compartment is not in it.
    if let Some(previous) = row.seats.last()
        && !row.is_compartment
    {
        for (part, above) in parts.iter_mut().zip(&previous.parts) {
            if part.is_empty() {
                part.clone_from(above);
            }
        }
    }
    parts
}

/// Each deck of a coach is a section.
fn section_name(line: &Line<'_>) -> String {
    if line.section.is_empty() { String::new() } else { joined(&[line.section, line.deck]) }
}

/// As in `Coach 5, Upper`.
fn section_label(noun: &str, line: &Line<'_>) -> String {
    let mut label = default_label(noun, line.section);
    if !line.section.is_empty() && !line.deck.is_empty() {
        label = format!("{label}, {}", default_label("Deck", line.deck));
    }
    if label.len() <= MAX_DISPLAY_LABEL_BYTES { label } else { section_name(line) }
}

fn joined(parts: &[&str]) -> String {
    Vec::from_iter(parts.iter().copied().filter(|part| !part.is_empty())).join("-")
}
