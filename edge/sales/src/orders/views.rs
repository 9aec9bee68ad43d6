//! The JSON form of a booking.

use base::error::Result;
use base::time::Time;
use serde::Serialize;
use utoipa::ToSchema;

use super::Order;
use super::bookings::{Booking, BookingStatus};
use super::disruption::{DisruptionView, Stretch};
use super::exchange::Exchange;
use super::ride::Ride;
use super::split::SeatChange;
use super::tickets::Ticket;
use crate::app::App;
use crate::catalog::refund_policy::RefundPolicy;
use crate::catalog::shows::Show;
use crate::payments::records::{PaymentMethod, PaymentStatus};
use crate::pricing::Fares;

#[derive(Serialize, ToSchema)]
#[schema(as = Booking)]
pub struct BookingView {
    pub id: String,
    /// The id of its hold on the trip. It can differ from `id`.
    hold_id: String,
    /// The order's id, if the booking is part of a journey or is an exchange.
    journey_id: Option<String>,
    /// The short name of the order. Null until a payment starts.
    order_reference: Option<String>,
    show_id: String,
    event_id: Option<String>,
    trip_id: String,
    title: String,
    /// The name of the season, if the booking is one date of a season ticket.
    #[serde(skip_serializing_if = "Option::is_none")]
    season_title: Option<String>,
    venue: String,
    from_stop: u16,
    to_stop: u16,
    origin: String,
    destination: String,
    /// The destination that was booked, if the trip ends before it.
    #[serde(skip_serializing_if = "Option::is_none")]
    booked_to_stop: Option<String>,
    /// Present if the ride is shorter, lacks places or is in another zone than was sold.
    #[serde(skip_serializing_if = "Option::is_none")]
    disruption: Option<DisruptionView>,
    /// Of the origin and the destination.
    time_zones: Vec<String>,
    pub departs_at: Option<Time>,
    arrives_at: Option<Time>,
    /// When the ride counts as begun, which ends returns and exchanges. It differs from
    /// `departs_at` if staff have corrected the trip's progress.
    begins_at: Option<Time>,
    seats: Vec<String>,
    /// What to show for `seats`, such as "Stalls, row C, seat 12". Absent if they have no labels.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    /// Where the party changes seats, in travel order. `seats` are then those at the start.
    seat_changes: Vec<SeatChange>,
    /// Null if the seats are in several zones.
    zone: Option<String>,
    quantity: u32,
    fares: Fares,
    /// The class that the places were sold in. `regular` is the ordinary fare.
    #[serde(skip_serializing_if = "Option::is_none")]
    fare_class: Option<String>,
    /// The total in minor units.
    pub amount: i64,
    /// The total of its journey or season ticket, without bookings that have ended. Absent for
    /// those, for a single booking and for an exchange.
    #[serde(skip_serializing_if = "Option::is_none")]
    order_amount: Option<i64>,
    pub currency: String,
    status: BookingStatus,
    /// Present while it is unpaid. Changes with its places and prices; pass it as `if_version`.
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    /// Null once the booking is paid or cancelled.
    expires_at: Option<Time>,
    created_at: Time,
    payment_id: Option<String>,
    /// Of this booking's share of the payment.
    payment_status: Option<PaymentStatus>,
    pub payment_method: Option<PaymentMethod>,
    /// Why the booking was cancelled or lost its seats.
    end_reason: Option<String>,
    /// Fixed at the reservation. Null is a full refund and a free exchange until the start.
    refund_policy: Option<RefundPolicy>,
    /// A connection of its journey has broken, so returns and exchanges have no fee and no
    /// deadline, whatever the policy. Absent if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    terms_lifted: bool,
    /// The previous or next ride of its journey, if that does not connect with this one. An
    /// exchange has it before it is paid.
    #[serde(skip_serializing_if = "Option::is_none")]
    missed_connection: Option<MissedConnection>,
    /// Set if the booking replaces tickets of another one.
    exchange: Option<ExchangeView>,
}

#[derive(Serialize, ToSchema)]
struct MissedConnection {
    booking_id: String,
    title: String,
    origin: String,
    destination: String,
    departs_at: Option<Time>,
    arrives_at: Option<Time>,
    /// Of the origin and the destination.
    time_zones: Vec<String>,
}

impl From<&Booking> for MissedConnection {
    fn from(booking: &Booking) -> Self {
        let Ride { title, origin, destination, .. } = booking.ride.clone();
        Self {
            booking_id: booking.id.to_string(),
            title,
            origin: origin.name,
            destination: destination.name,
            departs_at: origin.time,
            arrives_at: destination.time,
            time_zones: vec![origin.time_zone, destination.time_zone],
        }
    }
}

/// Amounts are in minor units.
#[derive(Serialize, ToSchema)]
#[schema(as = Exchange)]
struct ExchangeView {
    from_booking_id: String,
    /// The old tickets, in the order of the new ones.
    tickets: Vec<String>,
    /// The part of the old price that the seller keeps.
    fee: i64,
    /// The part of the new price that the old tickets cover.
    credit: i64,
    /// The rest of the new price.
    amount_due: i64,
    /// What goes back of the old price.
    refund: i64,
    /// The part of the old price that goes to the season ticket's other dates. Absent if zero.
    #[serde(skip_serializing_if = "Option::is_none")]
    season_surcharge: Option<i64>,
    /// Also applies to `amount_due` on a return. Absent if it is no stricter than the booking's.
    #[serde(skip_serializing_if = "Option::is_none")]
    added_refund_policy: Option<RefundPolicy>,
    /// Until then the old tickets are valid.
    completed: bool,
    /// The seller has moved the passengers. They can return the new tickets without a fee.
    rebooked: bool,
}

impl From<&Exchange> for ExchangeView {
    fn from(exchange: &Exchange) -> Self {
        let Exchange { from, fee, credit, amount_due, refund, completed, .. } = *exchange;
        let tickets = exchange.old_tickets().map(|id| id.to_string()).collect();
        let from_booking_id = from.to_string();
        let season_surcharge = Some(exchange.season_surcharge).filter(|&amount| amount > 0);
        let added_refund_policy = exchange.added_policy.filter(|_| amount_due > 0);
        Self {
            from_booking_id,
            tickets,
            fee,
            credit,
            amount_due,
            refund,
            season_surcharge,
            added_refund_policy,
            completed,
            rebooked: exchange.is_rebooking,
        }
    }
}

#[derive(Serialize, ToSchema)]
#[schema(as = OrderTicket)]
pub struct TicketView {
    #[serde(flatten)]
    pub ticket: Ticket,
    /// What to show for `seat`, such as "Stalls, row C, seat 12". Absent if it has no label.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_label: Option<String>,
    /// Its places in travel order, if they have gaps or differ. Absent otherwise.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    places: Vec<Stretch>,
    /// It is valid, and still waits for a place. Absent if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    displaced: bool,
}

impl Booking {
    pub async fn view(&self, app: &App) -> Result<BookingView> {
        let order = super::of(&app.store, self.clone()).await?;
        Ok(order.view(order.booking(self.id)?, &*app.shows.get(&self.show_id).await?))
    }
}

impl Order {
    pub fn ticket_view(&self, ticket: &Ticket) -> TicketView {
        let booking = self.booking(ticket.id.booking).ok();
        let seat_label = booking.and_then(|it| it.ride.seat_labels.get(ticket.seat.as_ref()));
        let ride = if ticket.is_void() { None } else { booking.map(|it| &it.ride) };
        let places = ride.map_or(&[][..], |ride| ride.places_of(ticket.id.number)).to_vec();
        let displaced = ride.is_some_and(|ride| ride.lacks_place(ticket.id.number));
        TicketView { ticket: ticket.clone(), seat_label, places, displaced }
    }

    pub async fn views(&self, app: &App) -> Result<Vec<BookingView>> {
        let mut views = Vec::new();
        for booking in &self.bookings {
            views.push(self.view(booking, &*app.shows.get(&booking.show_id).await?));
        }
        Ok(views)
    }

    fn total_with(&self, booking: &Booking) -> Option<i64> {
        if booking.journey_id.is_none() || booking.exchange.is_some() || booking.has_ended() {
            return None;
        }
        let live = self.affected(None).into_iter().filter(|it| !it.is_open_exchange());
        Some(live.map(|it| it.amount).sum())
    }

    pub fn view(&self, booking: &Booking, show: &Show) -> BookingView {
        let ride = booking.ride.clone();
        let expires = booking.is_unpaid() || booking.status == BookingStatus::Expired;
        let payment = self.payments.iter().find(|it| Some(it.id) == booking.payment_id);
        BookingView {
            id: booking.id.to_string(),
            hold_id: booking.hold().to_string(),
            journey_id: booking.journey_id.map(|id| id.to_string()),
            order_reference: self.reference.clone(),
            show_id: show.id.clone(),
            event_id: show.event_id.clone(),
            trip_id: show.trip_id.to_string(),
            begins_at: ride.begins_at(),
            title: ride.title,
            season_title: booking.season_title.clone(),
            venue: ride.venue,
            from_stop: booking.from_stop,
            to_stop: booking.to_stop,
            origin: ride.origin.name,
            destination: ride.destination.name,
            booked_to_stop: ride.booked_to,
            disruption: DisruptionView::new(self, booking),
            time_zones: vec![ride.origin.time_zone, ride.destination.time_zone],
            departs_at: ride.origin.time,
            arrives_at: ride.destination.time,
            seats: booking.seats.clone(),
            seat_labels: ride.seat_labels.list(&booking.seats),
            seat_changes: booking.seat_changes.clone(),
            zone: booking.zone.clone(),
            quantity: booking.quantity,
            fares: booking.fares.clone(),
            fare_class: booking.fare_class.clone(),
            amount: booking.amount,
            order_amount: self.total_with(booking),
            currency: booking.currency.clone(),
            status: booking.visible_status(),
            version: booking.is_unpaid().then(|| booking.version()),
            expires_at: expires.then_some(booking.expires_at),
            created_at: booking.created_at,
            payment_id: booking.payment_id.map(|id| id.to_string()),
            payment_status: booking.refund_status.or(payment.map(|payment| payment.status)),
            payment_method: payment.map(|payment| payment.method),
            end_reason: booking.end_reason.clone(),
            refund_policy: booking.refund_policy,
            terms_lifted: booking.status == BookingStatus::Confirmed
                && self.broken_connection(booking).is_some(),
            missed_connection: self.missed_connection(booking.id).map(MissedConnection::from),
            exchange: booking.exchange.as_ref().map(ExchangeView::from),
        }
    }
}
