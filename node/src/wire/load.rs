//! Converts the bookings of `LoadBookings`.

use actors::seat_map::{Command, Load, LoadSegment, Manage};
use proto::pb::{self, Problem};

use super::request::{invalid_option, stops};
use super::{buyer_id, hold_id, legs};

/// The command that loads one booking. It has the booking's id.
pub(crate) fn command(booking: pb::BookingToLoad, if_names: u64) -> Result<Command, Problem> {
    let id = hold_id(&booking.hold_id)?.into();
    buyer_id(&booking.buyer_id)?;
    let mut load = Load::default();
    if booking.segments.is_empty() {
        load.segments.push(LoadSegment::new(booking.seats, legs(booking.legs)?));
    } else if booking.legs.is_some() || !booking.seats.is_empty() {
        return Err(Problem::invalid("segments", "cannot be combined with seats or legs"));
    }
    for segment in booking.segments {
        if !segment.zone.is_empty() || segment.quantity > 0 {
            return Err(Problem::invalid("segments", "must have seats, not general admission"));
        }
        load.segments.push(LoadSegment::new(segment.seats, legs(segment.legs)?));
    }
    load.buyer = booking.buyer_id;
    load.zone = booking.zone;
    load.quantity = booking.quantity;
    load.options.reference = booking.reference;
    load.options.channel = booking.channel;
    load.options.fare_class = booking.fare_class;
    load.options.entitlements = booking.entitlements;
    load.conditions = stops(booking.from_stop, booking.to_stop);
    load.conditions.if_names = if_names;
    load.validate().map_err(invalid_option)?;
    Ok(Command { id, body: Manage::Load(Box::new(load)).into() })
}
