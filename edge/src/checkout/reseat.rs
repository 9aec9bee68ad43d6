//! Rewrites a show's bookings after its trip got other seats or stops.

use std::collections::HashMap;

use client_sdk::pb;

use super::bookings::Booking;
use crate::catalog::shows::{Show, Terms};
use crate::error::Result;
use crate::store::{Transaction, sql};

/// `show` has the old terms, and `holds` are the trip's live holds and bookings.
pub(crate) async fn apply(
    tx: &mut Transaction,
    show: &Show,
    terms: &Terms,
    seats: &[pb::SeatInfo],
    holds: &[pb::GetHoldResponse],
) -> Result<()> {
    let holds: HashMap<&[u8], _> = holds.iter().map(|hold| (&*hold.hold_id, hold)).collect();
    let zones: HashMap<_, _> = seats.iter().map(|seat| (&seat.name, &seat.zone)).collect();
    let rerouted = !show.terms.has_route_of(terms);
    let select =
        sql!("SELECT * FROM bookings WHERE show_id = $1 AND former_stops IS NULL", show.id);
    for booking in select.all::<Booking>(&mut **tx).await? {
        let hold = holds.get(&booking.id.as_bytes()[..]);
        // A vehicle swap can rename the zone of seats that stay.
        let zone = hold.and_then(|hold| zones.get(hold.seats.first()?).copied());
        if let Some(zone) = zone.filter(|new| booking.zone.as_ref().is_some_and(|old| old != *new))
        {
            let update = sql!("UPDATE bookings SET zone = $2 WHERE id = $1", booking.id, zone);
            update.execute(&mut **tx).await?;
        }
        let update = match hold {
            Some(hold) if booking.matches(hold) => continue,
            Some(hold) if booking.was_moved_to(hold) => {
                let update = "UPDATE bookings SET seats = $2, from_stop = $3, to_stop = $4,
                    zone = COALESCE(NULLIF($5, ''), zone) WHERE id = $1";
                let legs = hold.legs.unwrap_or_default();
                sql!(update, booking.id, hold.seats, legs.from, legs.to, hold.zone)
            }
            _ if rerouted => {
                let update = "UPDATE bookings SET former_stops = $2 WHERE id = $1";
                sql!(update, booking.id, booking.stops(show).map(Clone::clone))
            }
            _ => continue,
        };
        update.execute(&mut **tx).await?;
    }
    Ok(())
}
