//! The JSON form of a booking.

use base::error::Result;
use base::time::Time;
use serde::Serialize;
use utoipa::ToSchema;

use super::Order;
use super::bookings::{Booking, BookingStatus};
use crate::app::App;
use crate::catalog::shows::Show;
use crate::payments::records::PaymentStatus;
use crate::pricing::Fares;

#[derive(Serialize, ToSchema)]
#[schema(as = Booking)]
pub struct BookingView {
    /// Also the id of the hold in the cluster.
    pub id: String,
    /// The journey that the booking is part of.
    journey_id: Option<String>,
    /// The short name of the order. Null until a payment starts.
    order_reference: Option<String>,
    show_id: String,
    event_id: Option<String>,
    trip_id: String,
    title: String,
    venue: String,
    from_stop: u16,
    to_stop: u16,
    origin: String,
    destination: String,
    /// Of the origin and the destination.
    time_zones: Vec<String>,
    pub departs_at: Option<Time>,
    arrives_at: Option<Time>,
    seats: Vec<String>,
    /// Null if the seats are in several zones.
    zone: Option<String>,
    quantity: u32,
    fares: Fares,
    /// The total in minor units.
    pub amount: i64,
    pub currency: String,
    status: BookingStatus,
    /// Null once the booking is paid or cancelled.
    expires_at: Option<Time>,
    created_at: Time,
    payment_id: Option<String>,
    /// Of this booking's share of the payment.
    payment_status: Option<PaymentStatus>,
    /// Why the booking was cancelled or lost its seats.
    end_reason: Option<String>,
}

impl Booking {
    pub async fn view(&self, app: &App) -> Result<BookingView> {
        let order = super::of(&app.store, self.clone()).await?;
        Ok(order.view(order.booking(self.id)?, &*app.shows.get(&self.show_id).await?))
    }
}

impl Order {
    pub async fn views(&self, app: &App) -> Result<Vec<BookingView>> {
        let mut views = Vec::new();
        for booking in &self.bookings {
            views.push(self.view(booking, &*app.shows.get(&booking.show_id).await?));
        }
        Ok(views)
    }

    pub fn view(&self, booking: &Booking, show: &Show) -> BookingView {
        let ride = booking.ride.clone();
        let expires = booking.is_unpaid() || booking.status == BookingStatus::Expired;
        let payment = self.payments.iter().find(|it| Some(it.id) == booking.payment_id);
        BookingView {
            id: booking.id.to_string(),
            journey_id: booking.journey_id.map(|id| id.to_string()),
            order_reference: self.reference.clone(),
            show_id: show.id.clone(),
            event_id: show.event_id.clone(),
            trip_id: show.trip_id.to_string(),
            title: ride.title,
            venue: ride.venue,
            from_stop: booking.from_stop,
            to_stop: booking.to_stop,
            origin: ride.origin.name,
            destination: ride.destination.name,
            time_zones: vec![ride.origin.time_zone, ride.destination.time_zone],
            departs_at: ride.origin.time,
            arrives_at: ride.destination.time,
            seats: booking.seats.clone(),
            zone: booking.zone.clone(),
            quantity: booking.quantity,
            fares: booking.fares.clone(),
            amount: booking.amount,
            currency: booking.currency.clone(),
            status: booking.visible_status(),
            expires_at: expires.then_some(booking.expires_at),
            created_at: booking.created_at,
            payment_id: booking.payment_id.map(|id| id.to_string()),
            payment_status: booking.refund_status.or(payment.map(|payment| payment.status)),
            end_reason: booking.end_reason.clone(),
        }
    }
}
