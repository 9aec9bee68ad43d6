//! The zones, seats and rows of a layout, before it is validated and indexed.

use proto::ids::{SeatNo, ZoneNo};
use proto::pipeline::fields::put_varint;

use super::attributes::Attributes;

/// An unvalidated layout, the input to [`Layout::new`](super::Layout::new).
#[derive(Clone, Debug, PartialEq, Default)]
pub struct LayoutSpec {
    /// The zones, numbered in this order.
    pub zones: Vec<ZoneSpec>,
    /// The seats, numbered in this order.
    pub seats: Vec<SeatSpec>,
    /// The rows: seat numbers from left to right, `None` for an aisle or gap. Seats that follow
    /// each other in a row are neighbours. A seat stands in at most one row.
    pub rows: Vec<Vec<Option<SeatNo>>>,
}

impl LayoutSpec {
    /// Appends the bytes that are stored and hashed into the digest.
    /// In a row a gap is 0 and a seat is one more than its number.
    pub(crate) fn write_canonical(&self, out: &mut Vec<u8>) {
        put_varint(self.zones.len() as u64, out);
        for zone in &self.zones {
            put_varint(zone.name.len() as u64, out);
            out.extend_from_slice(zone.name.as_bytes());
            match zone.kind {
                ZoneKind::Numbered => out.push(ZoneKind::NUMBERED_TAG),
                ZoneKind::GeneralAdmission { capacity } => {
                    out.push(ZoneKind::GENERAL_ADMISSION_TAG);
                    put_varint(capacity.into(), out);
                }
            }
        }
        put_varint(self.seats.len() as u64, out);
        for seat in &self.seats {
            put_varint(seat.name.len() as u64, out);
            out.extend_from_slice(seat.name.as_bytes());
            put_varint(seat.zone.get().into(), out);
            out.push(seat.deck);
            put_varint(seat.attributes.bits().into(), out);
        }
        put_varint(self.rows.len() as u64, out);
        for row in &self.rows {
            put_varint(row.len() as u64, out);
            for place in row {
                put_varint(place.map_or(0, |seat| u64::from(seat.get()) + 1), out);
            }
        }
    }
}

/// A fare or seat class, sold by seat or by quantity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZoneSpec {
    /// Its name, unique in the layout: 1 to [`super::limits::MAX_ZONE_NAME_BYTES`] bytes.
    pub name: Box<str>,
    /// How it is sold.
    pub kind: ZoneKind,
}

/// How a zone is sold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ZoneKind {
    /// By numbered seat.
    Numbered,
    /// By quantity.
    GeneralAdmission {
        /// How many places there are on every leg: at most [`super::limits::MAX_ZONE_CAPACITY`].
        capacity: u32,
    },
}

impl ZoneKind {
    pub(crate) const NUMBERED_TAG: u8 = 0;
    pub(crate) const GENERAL_ADMISSION_TAG: u8 = 1;
}

/// A numbered seat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeatSpec {
    /// Its name, unique in the layout: 1 to [`super::limits::MAX_SEAT_NAME_BYTES`] bytes.
    pub name: Box<str>,
    /// Its zone; the zone must be numbered.
    pub zone: ZoneNo,
    /// Its deck, counted from 0 at the bottom.
    pub deck: u8,
    /// Seat attributes.
    pub attributes: Attributes,
}
