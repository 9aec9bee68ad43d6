//! The layout data model.

use std::collections::BTreeMap;

use super::attribute::Attributes;

/// The seating plan of a coach, train or hall.
///
/// [`Layout::read`] and [`Layout::parse`] enforce the rules in `docs/booking/layouts.md`: seat
/// names are unique, every seat is in a numbered zone, and all [`super::limits`] hold. Code that
/// builds a layout directly must uphold the same rules.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Layout {
    /// Display name, such as `Coach 50`.
    pub name: String,
    /// The zones, in declaration order.
    pub zones: Vec<Zone>,
    /// All rows, front to back, grouped by deck.
    pub rows: Vec<Row>,
}

/// A class of seats, or an area of general admission.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone {
    /// Display name, such as `First`.
    pub name: String,
    /// Numbered seating or general admission.
    pub kind: ZoneKind,
}

/// How a zone is sold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ZoneKind {
    /// Sold by seat. The seats are listed in the rows.
    Numbered,
    /// Sold by quantity, without assigned seats.
    GeneralAdmission {
        /// The number of places.
        capacity: u32,
    },
}

/// One row of places, left to right.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The row's display label. Need not be unique.
    pub name: String,
    /// The deck, coach or section that the row is in; empty in a layout that has only one.
    pub deck: String,
    /// Seats, and `None` where there is an aisle or a gap.
    pub places: Vec<Option<Seat>>,
}

/// One numbered seat.
#[derive(Clone, Debug, Eq)]
pub struct Seat {
    /// The name that is printed on the ticket, unique in the layout.
    pub name: String,
    /// Index into [`Layout::zones`].
    pub zone: u16,
    /// The seat's attributes.
    pub attributes: Attributes,
}

impl Seat {
    /// The order in which `HoldBest` offers the seat: 1 is best, and 0 means unranked.
    #[must_use]
    pub fn rank(&self) -> u16 {
        self.attributes.rank
    }

    /// Sets the rank. Assigning to [`Seat::attributes`] overwrites it, so set those first.
    pub fn set_rank(&mut self, rank: u16) {
        self.attributes.rank = rank;
    }

    /// The table or compartment that the seat belongs to, numbered from 1, or 0 for none.
    #[must_use]
    pub fn unit(&self) -> u32 {
        self.attributes.unit
    }

    /// Sets the unit. Assigning to [`Seat::attributes`] overwrites it, so set those first.
    pub fn set_unit(&mut self, unit: u32) {
        self.attributes.unit = unit;
    }
}

impl PartialEq for Seat {
    fn eq(&self, other: &Self) -> bool {
        let Self { name, zone, attributes } = self;
        (name, zone, attributes, self.rank(), self.unit())
            == (&other.name, &other.zone, &other.attributes, other.rank(), other.unit())
    }
}

impl Layout {
    /// Every seat, row by row, left to right.
    pub fn seats(&self) -> impl Iterator<Item = &Seat> {
        self.rows.iter().flat_map(|row| row.places.iter().flatten())
    }

    /// The number of numbered seats.
    #[must_use]
    pub fn seat_count(&self) -> usize {
        self.seats().count()
    }

    /// The seats of each unit, ordered by [`Seat::unit`].
    #[must_use]
    pub fn units(&self) -> Vec<Vec<&Seat>> {
        let mut units = BTreeMap::<u32, Vec<&Seat>>::new();
        for seat in self.seats().filter(|seat| seat.unit() != 0) {
            units.entry(seat.unit()).or_default().push(seat);
        }
        units.into_values().collect()
    }

    /// The total capacity of all general-admission zones.
    #[must_use]
    pub fn general_admission_capacity(&self) -> u64 {
        self.zones
            .iter()
            .map(|zone| match zone.kind {
                ZoneKind::Numbered => 0,
                ZoneKind::GeneralAdmission { capacity } => u64::from(capacity),
            })
            .sum()
    }
}
