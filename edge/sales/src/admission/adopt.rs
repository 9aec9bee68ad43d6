//! Makes a reservation of a hold that the cluster granted by itself, from its waitlist.

use std::sync::Arc;

use base::error::{Error, Result};
use client_sdk::ids::{HoldId, Legs};
use client_sdk::pb;

use super::items::{Item, ReserveRequest};
use super::reserve::Grant;
use super::writer::NewOrder;
use crate::app::App;
use crate::catalog::shows::Show;
use crate::orders::Order;
use crate::orders::bookings::{self, Booking};
use crate::pricing::Passenger;

/// Prices the hold now. A repeated call returns the stored booking. Passengers that are not listed
/// are adults. The buyer did not choose the moment, so the fraud limits do not apply.
pub async fn reservation(
    app: &App,
    show: &Show,
    user_id: &str,
    hold: &pb::GetHoldResponse,
    passengers: &[Passenger],
) -> Result<Booking> {
    let id = HoldId::from_slice(&hold.hold_id)?;
    if !bookings::exists(&app.store, id).await? {
        let is_standing = hold.seats.is_empty();
        let mut passengers = passengers.to_vec();
        let tickets = if is_standing { hold.quantity as usize } else { hold.seats.len() };
        passengers.resize(tickets, Passenger::Adult);
        let request = ReserveRequest {
            seats: hold.seats.clone(),
            zone: is_standing.then(|| hold.zone.clone()),
            quantity: is_standing.then_some(hold.quantity),
            passengers,
            ..ReserveRequest::default()
        };
        let item = Item { show: app.shows.get(&show.id).await?, legs: legs(hold)?, request };
        let (seats, expires_at_ms) = (hold.seats.clone(), hold.expires_at_ms);
        let grant = Grant { id, fence: hold.fence, seats, expires_at_ms };
        let booking = grant.into_booking(&app.config, user_id, &item, item.quote(app).await?);
        let order = Arc::new(Order::new(vec![booking]));
        app.booking_writer.slot()?.write(NewOrder { order, demands: Vec::new() }).await?;
    }
    bookings::get(&app.store, id).await
}

fn legs(hold: &pb::GetHoldResponse) -> Result<Legs> {
    let pb::Legs { from, to } = hold.legs.unwrap_or_default();
    let stop = |index: u32| u16::try_from(index).map_err(Error::internal);
    Ok(Legs::new(stop(from)?, stop(to)?)?)
}
