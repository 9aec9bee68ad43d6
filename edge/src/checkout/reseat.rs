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
    holds: &[pb::GetHoldResponse],
) -> Result<()> {
    let holds: HashMap<&[u8], _> = holds.iter().map(|hold| (&*hold.hold_id, hold)).collect();
    let rerouted = !show.terms.has_route_of(terms);
    let select =
        sql!("SELECT * FROM bookings WHERE show_id = $1 AND former_stops IS NULL", show.id);
    for booking in select.all::<Booking>(&mut **tx).await? {
        let update = match holds.get(&booking.id.as_bytes()[..]) {
            Some(hold) if booking.matches(hold) => continue,
            Some(hold) if booking.was_moved_to(hold) => {
                let update =
                    "UPDATE bookings SET seats = $2, from_stop = $3, to_stop = $4 WHERE id = $1";
                let legs = hold.legs.unwrap_or_default();
                sql!(update, booking.id, hold.seats, legs.from, legs.to)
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
