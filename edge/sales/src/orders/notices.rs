//! What a buyer is told about a booking, and the template variables for it.

use base::time::Time;
use identity::message::Message;
use serde_json::json;

use super::Order;
use super::bookings::Booking;
use super::returns::Returned;
use super::ride::{Call, Ride};
use super::tickets::{self, Ticket, TicketState};

pub(super) enum Notice {
    Confirmed,
    Changed { former: Box<Ride>, former_seats: Vec<String>, swapped: bool },
    Cancelled { whole_trip: bool, explanation: Option<String> },
    Voided { seats: Vec<String>, quantity: u32, amount: i64, reason: &'static str },
    Returned { tickets: Vec<Ticket>, returned: Returned, exchanged: bool },
    RefundDelayed { reason: String, disputed: bool },
    Refunded { amount: i64, earlier: i64, reason: String },
}

impl Notice {
    pub(super) fn voided(places: &Booking, reason: &'static str) -> Self {
        let (seats, quantity, amount) = (places.seats.clone(), places.quantity, places.amount);
        Self::Voided { seats, quantity, amount, reason }
    }

    pub(super) fn message(self, order: &Order, booking: &Booking) -> Message {
        let ride = &booking.ride;
        let message = |template| {
            Message::to_user(template, &booking.user_id)
                .tenant(&booking.tenant_id)
                .booking(booking.id)
                .value("missed_connection", order.missed_connection(booking.id).map(|it| &it.ride))
        };
        let call = |new: &Call, old: &Call| {
            let Call { name, time, time_zone } = new;
            json!({"name": name, "time": time, "time_zone": time_zone, "former_time": old.time})
        };
        match self {
            Self::Confirmed => message("booking_confirmed"),
            Self::Changed { former, former_seats, swapped } => message("trip_changed")
                .value("departure", call(&ride.origin, &former.origin))
                .value("arrival", call(&ride.destination, &former.destination))
                .value("seats", &booking.seats)
                .value("former_seats", former_seats)
                .value("retimed", !former.has_times_of(ride))
                .value("relocated", former.venue != ride.venue)
                .value("former_venue", former.venue)
                .value("returnable", is_fully_refundable(order, booking))
                .value("swapped", swapped),
            Self::Cancelled { whole_trip, explanation } => message("trip_cancelled")
                .value("whole_trip", whole_trip)
                .value("explanation", explanation)
                .value("departure", ride.origin.time)
                .value("time_zone", &ride.origin.time_zone),
            Self::Voided { seats, quantity, amount, reason } => message("tickets_voided")
                .value("seats", seats)
                .value("quantity", quantity)
                .value("refund", amount)
                .value("reason", reason),
            Self::Returned { tickets, returned, exchanged } => message("tickets_returned")
                .value("seats", tickets::seats(&tickets))
                .value("quantity", tickets.len())
                .value("refund", returned.refund)
                .value("fee", returned.fee)
                .value("exchanged", exchanged),
            Self::RefundDelayed { reason, disputed } => {
                message("refund_delayed").value("reason", reason).value("disputed", disputed)
            }
            Self::Refunded { amount, earlier, reason } => message("payment_refunded")
                .value("refund", amount)
                .value("earlier", earlier)
                .value("reason", reason),
        }
    }
}

fn is_fully_refundable(order: &Order, booking: &Booking) -> bool {
    booking.refund_policy.unwrap_or_default().refunds_in_full()
        && !booking.ride.has_started(Time::now())
        && order.tickets_of(booking.id).all(|ticket| ticket.state != TicketState::Used)
}
