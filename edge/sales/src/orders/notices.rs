//! What a buyer is told about a booking, and the template variables for it.

use base::time::Time;
use identity::message::Message;
use serde_json::json;

use super::Order;
use super::bookings::{Booking, BookingStatus};
use super::refunds::Refund;
use super::ride::Call;
use super::tickets::{self, Ticket, TicketState};
use super::trip_change::TripChange;
use crate::ids::PaymentId;
use crate::payments::records::PaymentMethod;
use crate::pricing::Passenger;

pub(super) enum Notice {
    Confirmed,
    Changed(Box<TripChange>),
    Cancelled {
        whole_trip: bool,
        explanation: Option<String>,
    },
    /// `guessed` has the passengers of standing tickets that the shop had to choose.
    Voided {
        seats: Vec<String>,
        quantity: u32,
        reason: String,
        guessed: Vec<Passenger>,
    },
    Returned {
        tickets: Vec<Ticket>,
        fee: i64,
        surcharge: i64,
    },
    Exchanged {
        tickets: Vec<Ticket>,
        fee: i64,
        surcharge: i64,
        paid: i64,
    },
    RefundDelayed {
        reason: String,
        disputed: bool,
    },
    RefundWithheld {
        amount: i64,
    },
    Refunded {
        amount: i64,
        earlier: i64,
        reason: String,
        payment: PaymentId,
        goodwill: bool,
    },
}

impl Notice {
    pub(super) fn voided(places: &Booking, reason: &str) -> Self {
        let seats = places.ride.seat_labels.texts(&places.seats);
        Self::Voided {
            seats,
            quantity: places.quantity,
            reason: reason.into(),
            guessed: Vec::new(),
        }
    }

    /// `refunds` are those that the same change has made.
    pub(super) fn message(self, order: &Order, booking: &Booking, refunds: &[Refund]) -> Message {
        let ride = &booking.ride;
        let message = |template| {
            Message::to_user(template, &booking.user_id)
                .tenant(&booking.tenant_id)
                .booking(booking.id)
                .value("missed_connection", order.missed_connection(booking.id).map(|it| &it.ride))
        };
        let with_refund = |template| add_refund(message(template), order, booking, refunds);
        let returned = |tickets: &[Ticket], fee: i64, surcharge: i64| {
            with_refund("tickets_returned")
                .value("seats", ride.seat_labels.texts(&tickets::seats(tickets)))
                .value("quantity", tickets.len())
                .value("fee", fee)
                .value("surcharge", surcharge)
        };
        let call = |new: &Call, old: &Call| {
            let Call { name, time, time_zone } = new;
            json!({"name": name, "time": time, "time_zone": time_zone, "former_time": old.time})
        };
        match self {
            Self::Confirmed => message("booking_confirmed"),
            Self::Changed(change) => {
                let TripChange { former, rerouted, has_other_start, .. } = *change;
                let [former_zones, zones] = change.zones;
                // The time at another stop is no former time of this one.
                let former_arrival = if rerouted { &ride.destination } else { &former.destination };
                let former_departure = if has_other_start { &ride.origin } else { &former.origin };
                message("trip_changed")
                    .value("departure", call(&ride.origin, former_departure))
                    .value("former_origin", has_other_start.then_some(&former.origin.name))
                    .value("arrival", call(&ride.destination, former_arrival))
                    .value("former_destination", rerouted.then_some(&former.destination.name))
                    .value("shortened", rerouted && ride.booked_to.is_some())
                    .value("seats", ride.seat_labels.texts(&booking.seats))
                    .value("former_seats", change.former_texts)
                    .value("zones", zones)
                    .value("former_zones", former_zones)
                    .value("renamed_stops", change.renamed_stops)
                    .value("seated", change.seated)
                    .value("retimed", !former.has_times_of(ride))
                    .value("relocated", former.venue != ride.venue)
                    .value("former_venue", former.venue)
                    .value("returnable", is_fully_refundable(order, booking))
                    .value("later_seats_moved", change.changes_moved)
                    .value("swapped", change.swapped)
            }
            Self::Cancelled { whole_trip, explanation } => with_refund("trip_cancelled")
                .value("whole_trip", whole_trip)
                .value("has_other_bookings", has_other_bookings(order, booking))
                .value("explanation", explanation)
                .value("departure", ride.origin.time)
                .value("time_zone", &ride.origin.time_zone),
            Self::Voided { seats, quantity, reason, guessed } => with_refund("tickets_voided")
                .value("guessed", guessed)
                .value("seats", seats)
                .value("quantity", quantity)
                .value("reason", reason),
            Self::Returned { tickets, fee, surcharge } => {
                returned(&tickets, fee, surcharge).value("exchanged", false)
            }
            Self::Exchanged { tickets, fee, surcharge, paid } => {
                returned(&tickets, fee, surcharge).value("exchanged", true).value("paid", paid)
            }
            Self::RefundDelayed { reason, disputed } => {
                message("refund_delayed").value("reason", reason).value("disputed", disputed)
            }
            Self::RefundWithheld { amount } => message("refund_withheld").value("refund", amount),
            Self::Refunded { amount, earlier, reason, payment, goodwill } => {
                let payment = order.payment(payment);
                let through =
                    |method| payment.filter(|it| it.method == method).map_or(0, |_| amount);
                message("payment_refunded")
                    .value("refund", amount)
                    .value("cash", through(PaymentMethod::Cash))
                    .value("terminal", through(PaymentMethod::Terminal))
                    .value("currency", payment.map_or(&booking.currency, |it| &it.currency))
                    .value("goodwill", goodwill)
                    .value("earlier", earlier)
                    .value("reason", reason)
            }
        }
    }
}

/// Adds what the change that has made `refunds` does with the booking's money.
fn add_refund(message: Message, order: &Order, booking: &Booking, refunds: &[Refund]) -> Message {
    let own = Vec::from_iter(refunds.iter().filter(|refund| refund.booking_id == booking.id));
    let through = |method| {
        let has = |it: &Refund| order.payment(it.payment_id).is_some_and(|it| it.method == method);
        own.iter().filter(|it| has(it)).map(|it| it.amount).sum::<i64>()
    };
    // The shop promises no refund after a restore, and keeps the price of a transfer as a fee.
    let is_kept = own.is_empty() || own.iter().any(|it| it.fee > 0);
    message
        .value("refund", own.iter().map(|it| it.amount).sum::<i64>())
        .value("cash", through(PaymentMethod::Cash))
        .value("terminal", through(PaymentMethod::Terminal))
        .value("refunded_earlier", own.iter().map(|it| it.goodwill_offset).sum::<i64>())
        .value("undecided", is_kept && booking.amount > 0)
}

fn has_other_bookings(order: &Order, booking: &Booking) -> bool {
    let mut others = order.bookings.iter().filter(|it| it.show_id != booking.show_id);
    others.any(|it| it.status == BookingStatus::Confirmed && !it.ride.has_started(Time::now()))
}

fn is_fully_refundable(order: &Order, booking: &Booking) -> bool {
    let tickets = order.live_tickets(booking);
    booking.refund_policy.unwrap_or_default().refunds_in_full()
        && !booking.ride.has_started(Time::now())
        && tickets.iter().all(|ticket| ticket.state != TicketState::Used && ticket.extra_fee == 0)
        && order.season_surcharges(&tickets, i64::MAX).is_empty()
}
