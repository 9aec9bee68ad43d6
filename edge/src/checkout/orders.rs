//! Orders: the bookings that one payment pays for.
//!
//! An order has no row of its own. Its id is that of its first booking, whose row lock guards all
//! of them. Until it is confirmed, all of its bookings have the same status and deadline.

use client_sdk::ids::HoldId;

use super::bookings::{self, Booking, BookingStatus, BookingView};
use crate::app::App;
use crate::error::{Error, Result};
use crate::ids;
use crate::store::{Statement, Store, sql};

/// A return trip with two changes each way.
pub(crate) const MAX_BOOKINGS: usize = 6;

#[derive(Clone)]
pub(crate) struct Order {
    /// At least one, in travel order.
    pub(crate) bookings: Vec<Booking>,
}

impl Order {
    /// From the result of [`select_journey`].
    pub(super) fn from_rows(id: HoldId, mut bookings: Vec<Booking>) -> Self {
        bookings.sort_by_cached_key(|booking| booking_ids(id).position(|id| id == booking.id));
        Self { bookings }
    }

    pub(crate) fn first(&self) -> &Booking {
        &self.bookings[0]
    }

    pub(crate) fn id(&self) -> HoldId {
        self.first().id
    }

    pub(crate) fn user_id(&self) -> &str {
        &self.first().user_id
    }

    pub(crate) fn amount(&self) -> i64 {
        self.bookings.iter().map(|booking| booking.amount).sum()
    }

    /// The status of the bookings that have not ended, if there are any.
    pub(crate) fn status(&self) -> BookingStatus {
        self.representative().status
    }

    pub(crate) fn representative(&self) -> &Booking {
        self.bookings.iter().find(|booking| !booking.has_ended()).unwrap_or(self.first())
    }

    pub(super) fn booking(&self, id: HoldId) -> Result<&Booking> {
        let booking = self.bookings.iter().find(|booking| booking.id == id);
        booking.ok_or_else(|| Error::not_found("booking"))
    }

    /// The bookings that end if the order, or `only` one of its bookings, is cancelled. An order
    /// that is not confirmed yet always ends whole.
    pub(super) fn affected(&self, only: Option<HoldId>) -> Vec<&Booking> {
        let only = only.filter(|_| self.status() == BookingStatus::Confirmed);
        let live = self.bookings.iter().filter(|booking| !booking.has_ended());
        live.filter(|booking| only.is_none_or(|id| id == booking.id)).collect()
    }

    /// Fails if the order has ended, or if a hold was ended or changed outside the shop.
    pub(super) async fn ensure_places(&self, app: &App) -> Result<()> {
        self.representative().ensure_live()?;
        for booking in &self.bookings {
            if !booking.has_ended() {
                booking.ensure_places(app).await?;
            }
        }
        Ok(())
    }

    pub(crate) async fn views(&self, app: &App) -> Result<Vec<BookingView>> {
        let mut views = Vec::new();
        for booking in &self.bookings {
            views.push(booking.view(app).await?);
        }
        Ok(views)
    }
}

/// The ids that an order's bookings have, in order. They are also the ids of its holds.
pub(super) fn booking_ids(order: HoldId) -> impl Iterator<Item = HoldId> {
    (0..MAX_BOOKINGS).map(move |position| booking_id(order, position))
}

pub(super) fn booking_id(order: HoldId, position: usize) -> HoldId {
    if position == 0 {
        return order;
    }
    ids::derive(&["journey", &order.to_string(), &position.to_string()]).into()
}

pub(super) fn select_journey(id: HoldId) -> Statement {
    sql!("SELECT * FROM bookings WHERE journey_id = $1", id)
}

/// The order that contains this booking.
pub(crate) async fn get(store: &Store, booking: HoldId) -> Result<Order> {
    of(store, bookings::get(store, booking).await?).await
}

pub(crate) async fn exists(store: &Store, id: HoldId) -> Result<bool> {
    Ok(sql!("SELECT COUNT(*) FROM bookings WHERE id = $1", id).count(&store.reader).await? > 0)
}

pub(crate) async fn of(store: &Store, booking: Booking) -> Result<Order> {
    match booking.journey_id {
        None => Ok(Order { bookings: vec![booking] }),
        Some(id) => Ok(Order::from_rows(id, select_journey(id).all(&store.reader).await?)),
    }
}
