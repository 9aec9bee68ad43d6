//! The bookings of a cancelled trip that get no refund, because their ride was over.

use std::collections::HashMap;

use base::error::Result;
use base::store::sql;
use base::time::Time;
use serde::Serialize;
use utoipa::ToSchema;

use super::bookings::Booking;
use crate::app::App;
use crate::catalog::shows::{Show, TripState};

const MAX_LISTED: usize = 100;
const MAX_NAMED_IN_WARNING: usize = 10;

/// The bookings of a cancelled trip that get no refund, because their ride was over.
#[derive(Serialize, ToSchema)]
#[schema(as = UnrefundedBookings)]
pub struct Unrefunded {
    count: usize,
    /// The first 100, by the time of their reservation. `GET /catalog/trips/{id}/unrefunded` has
    /// all of them.
    bookings: Vec<UnrefundedBooking>,
}

#[derive(Serialize, ToSchema)]
pub struct UnrefundedBooking {
    id: String,
    order_id: String,
    order_reference: Option<String>,
    origin: String,
    destination: String,
    /// In minor units.
    amount: i64,
    currency: String,
}

impl UnrefundedBooking {
    /// By the time of their reservation. Empty unless the trip is cancelled.
    #[base::boxed]
    pub async fn list(app: &App, show: &Show) -> Result<Vec<Self>> {
        if show.trip_state != TripState::Cancelled {
            return Ok(Vec::new());
        }
        let bookings = finished_rides(app, show, Time::now()).await?;
        if bookings.is_empty() {
            return Ok(Vec::new());
        }
        let select = "SELECT b.id, o.reference FROM bookings b
            JOIN orders o ON o.id = COALESCE(b.journey_id, b.id)
            WHERE b.show_id = $1 AND b.status = 'confirmed' AND o.reference IS NOT NULL";
        let rows: Vec<(String, String)> = sql!(select, show.id).all(&app.store.reader).await?;
        let references: HashMap<String, String> = rows.into_iter().collect();
        let listed = bookings.into_iter().map(|booking| Self {
            id: booking.id.to_string(),
            order_id: booking.order_id().to_string(),
            order_reference: references.get(&booking.id.to_string()).cloned(),
            origin: booking.ride.origin.name,
            destination: booking.ride.destination.name,
            amount: booking.amount,
            currency: booking.currency,
        });
        Ok(listed.collect())
    }
}

impl Unrefunded {
    /// `None` unless the trip is cancelled and has such bookings.
    pub async fn of(app: &App, show: &Show) -> Result<Option<Self>> {
        let mut bookings = UnrefundedBooking::list(app, show).await?;
        let count = bookings.len();
        bookings.truncate(MAX_LISTED);
        Ok((count > 0).then_some(Self { count, bookings }))
    }

    pub fn warning(&self) -> String {
        let named = self.bookings.iter().take(MAX_NAMED_IN_WARNING);
        let named = named.map(|it| it.order_reference.as_deref().unwrap_or(&it.order_id));
        let mut orders = Vec::from_iter(named).join(", ");
        if self.count > MAX_NAMED_IN_WARNING {
            orders += &format!(" and {} more", self.count - MAX_NAMED_IN_WARNING);
        }
        format!(
            "these orders get no refund, because their ride or show was over: {orders}; \
            if it never took place, cancel it again with not_departed"
        )
    }
}

/// The show's confirmed bookings whose ride is over at this time, oldest first.
pub(super) async fn finished_rides(app: &App, show: &Show, at: Time) -> Result<Vec<Booking>> {
    if !show.has_departed(0) {
        return Ok(Vec::new());
    }
    let select = "SELECT * FROM bookings WHERE show_id = $1 AND status = 'confirmed'
        ORDER BY created_at, id";
    let mut bookings: Vec<Booking> = sql!(select, show.id).all(&app.store.reader).await?;
    // After a cancellation, the others are confirmed only until their job has run, or have
    // outlived the trip.
    bookings.retain(|booking| {
        booking.ride.is_on(show.terms.incarnation)
            && !booking.ride.is_on_cancelled_trip()
            && booking.present_ride(show, &app.config).is_over(at)
    });
    Ok(bookings)
}
