//! Makes a reservation of a hold that the cluster granted by itself, from its waitlist.

use std::sync::Arc;

use base::error::Result;
use client_sdk::ids::HoldId;
use client_sdk::pb;

use super::gate::{self, Access};
use super::items::{Item, ReserveRequest};
use super::reserve::{Grant, label_seats};
use super::writer::Written;
use crate::app::App;
use crate::catalog::names;
use crate::catalog::shows::Show;
use crate::orders::Order;
use crate::orders::bookings::{self, Booking};
use crate::pricing::Passenger;

/// Prices the hold now. A repeated call returns the stored booking. Passengers that are not listed
/// are adults. After a refusal, the caller releases the hold, unless it is `NAMES_CHANGED`. The
/// show must have been loaded before the hold was read.
#[base::boxed]
pub async fn reservation(
    app: &App,
    show: &Arc<Show>,
    user_id: &str,
    hold: &pb::GetHoldResponse,
    passengers: &[Passenger],
) -> Result<Booking> {
    let id = HoldId::from_slice(&hold.hold_id)?;
    if !bookings::exists(&app.store.reader, id).await? {
        names::ensure_current(app, show).await?;
        let is_standing = hold.seats.is_empty();
        let mut passengers = passengers.to_vec();
        let tickets = if is_standing { hold.quantity as usize } else { hold.seats.len() };
        passengers.resize(tickets, Passenger::Adult);
        let request = ReserveRequest {
            seats: hold.seats.clone(),
            zone: is_standing.then(|| hold.zone.clone()),
            quantity: is_standing.then_some(hold.quantity),
            passengers,
            from_stop: hold.legs.map(|legs| legs.from as u16),
            to_stop: hold.legs.map(|legs| legs.to as u16),
            ..ReserveRequest::default()
        };
        let items = [Item::new(show.clone(), request)?];
        let admitted = gate::admit(app, user_id, &items, Access::Waitlist).await?;
        let quote = items[0].quote(app, true).await?;
        let quote = items[0].granted(app, quote, &hold.fare_class).await?;
        let seats = hold.seats.clone();
        let expires_at_ms = hold.expires_at_ms;
        let grant = Grant { id, fence: hold.fence, seats, segments: Vec::new(), expires_at_ms };
        let mut booking = grant.into_booking(&app.config, user_id, &items[0], quote);
        label_seats(app, &items[0], &mut booking).await;
        let order = Order::new(vec![booking]);
        let slot = admitted.slot(app)?;
        let written = admitted.record(app, slot, order.into()).await?;
        if let Written::OverLimit(refusal) = written {
            return Err(refusal);
        }
    }
    bookings::get(&app.store, id).await
}
