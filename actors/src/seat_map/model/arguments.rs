//! The arguments that several commands share: seats, zones, legs and notes.

use std::collections::BTreeMap;

use proto::ids::{Legs, SeatNo, ZoneNo};

use super::limits::MAX_NOTE_BYTES;
use crate::collections::InlineVec;

/// A list of seats. Lists produced by the seat map are sorted and have no duplicates.
pub type SeatList = InlineVec<SeatNo, 5>;

/// Seats as a caller names them.
#[derive(Clone, Debug, PartialEq)]
pub enum Seats {
    /// By number: the canonical form, once sorted.
    Numbers(SeatList),
    /// By the names of the layout.
    Names(Box<[Box<str>]>),
}

impl Seats {
    /// The seats by number.
    ///
    /// # Panics
    /// If the seats are given by name: the command is not in canonical form.
    pub(crate) fn numbers(&self) -> &SeatList {
        match self {
            Self::Numbers(numbers) => numbers,
            Self::Names(_) => panic!("seats have numbers in the canonical form"),
        }
    }
}

/// A zone as a caller names it.
#[derive(Clone, Debug, PartialEq)]
pub enum ZoneRef {
    /// By number: the canonical form.
    Number(ZoneNo),
    /// By the name of the layout.
    Name(Box<str>),
}

impl ZoneRef {
    /// The zone by number.
    ///
    /// # Panics
    /// If the zone is given by name: the command is not in canonical form.
    pub(crate) fn number(&self) -> ZoneNo {
        match self {
            Self::Number(number) => *number,
            Self::Name(_) => panic!("a zone has a number in the canonical form"),
        }
    }
}

/// The new name of each zone that has one, by its old name.
pub type ZoneMapping = BTreeMap<String, String>;

/// Legs as a caller names them.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Span {
    /// From the first stop to the last.
    Whole,
    /// These legs: the canonical form.
    Legs(Legs),
}

impl Span {
    /// The legs.
    ///
    /// # Panics
    /// If the span is not resolved: the command is not in canonical form.
    pub(crate) fn legs(self) -> Legs {
        match self {
            Self::Legs(legs) => legs,
            Self::Whole => panic!("a span has legs in the canonical form"),
        }
    }
}

/// Whether chosen seats must be side by side: in one row without a gap or aisle between them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Adjacent {
    /// Side by side or refused.
    Required,
    /// Side by side if possible, else as close together as possible.
    Preferred,
}

/// Which part of a booking or block.
#[derive(Clone, Debug, PartialEq)]
pub enum Part {
    /// All that is left of it.
    All,
    /// These seats.
    Seats(Seats),
    /// A quantity of general-admission places.
    Quantity(u32),
}

/// What to block.
#[derive(Clone, Debug, PartialEq)]
pub enum Stock {
    /// These seats.
    Seats(Seats),
    /// A quantity of general-admission places.
    Quantity {
        /// The zone.
        zone: ZoneRef,
        /// How many: at least 1.
        count: u32,
    },
}

/// A remark of at most [`MAX_NOTE_BYTES`] bytes.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Note(Box<str>);

impl Note {
    /// Creates a note, truncating long text at a character boundary.
    pub fn new(text: &str) -> Self {
        Self(text[..text.floor_char_boundary(MAX_NOTE_BYTES)].into())
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}
