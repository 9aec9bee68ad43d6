//! Encodings that are read but no longer written.

use proto::ids::{BuyerRef, Legs, SeatNo, text_of};

use super::error::DecodeError;
use super::wire::{Reader, invalid};
use crate::seat_map::model::{HoldRef, SeatList, SeatsRef, Span};

/// Maximum number of seats in a fixed-width hold.
const MAX_SEATS: u8 = 5;

/// Reads the body of a fixed-width hold. Integers are little-endian.
pub(crate) fn get_fixed_width_hold<'a>(
    reader: &mut Reader<'a>,
) -> Result<HoldRef<'a>, DecodeError> {
    let [seat_count, buyer_bytes] = reader.array()?;
    let from = u16::from_le_bytes(reader.array()?);
    let to = u16::from_le_bytes(reader.array()?);
    let Ok(legs) = Legs::new(from, to) else { return invalid("legs") };
    let ttl_ms = u32::from_le_bytes(reader.array()?).into();
    // Apply computes the same value from the command.
    let _fingerprint: [u8; 8] = reader.array()?;
    let seats = (0..seat_count).map(|_| reader.array().map(u32::from_le_bytes).map(SeatNo::new));
    let seats: SeatList = seats.collect::<Result<_, _>>()?;
    if seat_count > MAX_SEATS || !seats.is_sorted_by(|a, b| a < b) {
        return invalid("seats");
    }
    let Some(Ok(buyer)) = text_of(reader.take(buyer_bytes.into())?).map(BuyerRef::new) else {
        return invalid("buyer");
    };
    Ok(HoldRef { buyer, seats: SeatsRef::Numbers(seats), legs: Span::Legs(legs), ttl_ms })
}
