//! Arranges the seats of one section, and adds its rows to the layout.

use super::adjacency;
use super::header::Release;
use super::order::{self, Listed, ListedRow};
use super::spellings;
use super::warnings::Warnings;
use crate::builder::Builder;
use crate::cursor::{ParseError, Place};
use crate::geometry::{SeatGeometry, default_label};
use crate::model::Row;

pub(super) struct RowWriter<'a> {
    pub(super) builder: &'a mut Builder,
    pub(super) warnings: &'a mut Warnings,
    pub(super) deck: &'a str,
    pub(super) has_coaches: bool,
    pub(super) release: Release,
}

impl RowWriter<'_> {
    /// Takes the rows with their names. `line` is the first of the section.
    pub(super) fn push_rows(
        mut self,
        mut rows: Vec<(String, ListedRow)>,
        line: u32,
    ) -> Result<(), ParseError> {
        let without_row = rows.iter().position(|(name, _)| name.is_empty());
        let without_row = without_row.map(|index| rows.remove(index));
        let names = rows.iter().map(|(name, row)| (name, row.seats[0].line));
        spellings::check("row", names, self.release, self.warnings)?;
        self.warn(line, order::arrange_rows(&mut rows));
        // The back row of a coach has no aisle, so any row of the section may show it.
        let shows_aisle = rows.iter().flat_map(|(_, row)| &row.seats).any(adjacency::shows_aisle);
        for (name, row) in rows.into_iter().chain(without_row) {
            self.arrange_row(&name, row, shows_aisle)?;
        }
        Ok(())
    }

    fn arrange_row(
        &mut self,
        name: &str,
        ListedRow { is_compartment, is_in_seat_names, mut seats }: ListedRow,
        shows_aisle: bool,
    ) -> Result<(), ParseError> {
        let line = seats[0].line;
        let names = seats.iter().map(|it| (&it.seat.name, it.line));
        spellings::check("seat", names, self.release, self.warnings)?;
        // Names such as `14A` are those of a vehicle, whose letters run across it.
        let is_lettered = is_in_seat_names && name.starts_with(|it: char| it.is_ascii_digit());
        if is_lettered {
            seats.sort_by(|a, b| a.label.cmp(&b.label));
        }
        if !name.is_empty() && !is_compartment {
            self.warn(line, order::arrange(&mut seats));
            self.warn(line, adjacency::separate_row(&mut seats));
            if !shows_aisle && adjacency::may_hide_aisle(&seats, self.has_coaches || is_lettered) {
                self.warnings.add(line, adjacency::NO_AISLE);
            }
            return self.push_row(name, name, seats, line);
        }
        let label = default_label("Compartment", name);
        order::undo_text_order(&mut seats);
        if is_compartment && adjacency::is_closed(&seats) {
            adjacency::separate_compartment(&mut seats);
            return self.push_row(name, &label, seats, line);
        }
        let (drawn_lines, warning) = adjacency::separate_benches(seats);
        self.warn(line, warning);
        for drawn in drawn_lines {
            let name = drawn[0].label.clone();
            self.push_row(&name, &label, drawn, line)?;
        }
        Ok(())
    }

    fn push_row(
        &mut self,
        name: &str,
        label: &str,
        seats: Vec<Listed>,
        line: u32,
    ) -> Result<(), ParseError> {
        if seats.iter().all(|seat| seat.is_blocked) {
            return Ok(());
        }
        let mut places = Vec::new();
        let mut labels = Vec::new();
        for Listed { seat, label, gap_follows, is_blocked, .. } in seats {
            if is_blocked {
                places.push(None);
            } else {
                places.push(Some(seat));
                labels.push(SeatGeometry { label, at: [0.0, 0.0] });
            }
            places.extend(gap_follows.then_some(None));
        }
        let row = Row { name: name.to_owned(), deck: self.deck.to_owned(), places };
        self.builder.push_row(row, &Place::Line(line))?;
        self.builder.geometry.push_row(label.to_owned(), labels.into_iter());
        Ok(())
    }

    fn warn(&mut self, line: u32, message: Option<&str>) {
        if let Some(message) = message {
            self.warnings.add(line, message);
        }
    }
}
