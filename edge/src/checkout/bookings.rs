//! Booking rows and their JSON form.

use std::collections::BTreeSet;

use client_sdk::ids::HoldId;
use client_sdk::pb;
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;

use crate::app::App;
use crate::catalog::shows::{Show, TripState};
use crate::catalog::time_zones;
use crate::error::{Code, Error, Result};
use crate::inventory::views::Stop;
use crate::payments::records::{self as payments, PaymentStatus};
use crate::pricing::{Fares, Passenger};
use crate::store::columns::{from_json, stored_as, to_json};
use crate::store::{Store, row, sql, text_enum};
use crate::time::Time;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum BookingStatus {
    Reserved,
    Paying,
    Confirming,
    /// Paid, and sold in the cluster, but waiting for a fraud review.
    Review,
    Confirmed,
    Cancelled,
    Expired,
}
text_enum!(BookingStatus);

#[derive(Clone)]
pub(crate) struct Booking {
    pub(crate) id: HoldId,
    pub(crate) tenant_id: String,
    /// The id of the journey's first booking. `None` for a single booking.
    pub(crate) journey_id: Option<HoldId>,
    pub(crate) user_id: String,
    pub(crate) show_id: String,
    /// A hash of the request, to recognise a reused idempotency key.
    pub(crate) fingerprint: i64,
    /// The fencing token of the grant that created the row.
    pub(crate) fence: i64,
    pub(crate) seats: Vec<String>,
    pub(crate) zone: Option<String>,
    pub(crate) quantity: u32,
    pub(crate) from_stop: u16,
    pub(crate) to_stop: u16,
    /// Replaces the stop indexes if the route changed after the hold had ended.
    pub(crate) former_stops: Option<[Stop; 2]>,
    pub(crate) fares: Fares,
    pub(crate) amount: i64,
    pub(crate) currency: String,
    /// `Expired` is stored only when the seats are lost for good. See [`Self::visible_status`].
    pub(crate) status: BookingStatus,
    pub(crate) payment_id: Option<String>,
    /// `Refunding` or `Refunded`, if the booking ended after it was paid.
    pub(crate) refund_status: Option<PaymentStatus>,
    pub(crate) end_reason: Option<String>,
    pub(crate) expires_at: Time,
    pub(crate) created_at: Time,
    /// The trace context of the reservation, if it was sampled.
    pub(crate) traceparent: Option<String>,
}
row!(Booking: id, tenant_id, journey_id, user_id, show_id, fingerprint, fence, seats, zone,
    quantity, from_stop, to_stop, former_stops, fares, amount, currency, status, payment_id,
    refund_status, end_reason, expires_at, created_at, traceparent);
stored_as!([Stop; 2], String, to_json, from_json);

impl Booking {
    pub(crate) fn order_id(&self) -> HoldId {
        self.journey_id.unwrap_or(self.id)
    }

    /// One per ticket, in the order of the seats.
    pub(crate) fn passengers(&self) -> Vec<Passenger> {
        let listed = self.fares.passengers().chain(std::iter::repeat(Passenger::Adult));
        listed.take(self.quantity as usize).collect()
    }

    /// Whether a captured payment would be applied to this booking, even after its expiry.
    pub(crate) fn is_unpaid(&self) -> bool {
        matches!(self.status, BookingStatus::Reserved | BookingStatus::Paying)
    }

    pub(crate) fn has_ended(&self) -> bool {
        matches!(self.status, BookingStatus::Cancelled | BookingStatus::Expired)
    }

    /// Whether the cluster's hold has exactly the places that were priced.
    pub(super) fn matches(&self, hold: &pb::GetHoldResponse) -> bool {
        let legs = pb::Legs { from: self.from_stop.into(), to: self.to_stop.into() };
        let same_places = if self.seats.is_empty() {
            self.zone.as_ref() == Some(&hold.zone) && self.quantity == hold.quantity
        } else {
            let normalized = |seat: &String| String::from_iter(seat.nfc());
            let names = |seats: &[String]| BTreeSet::from_iter(seats.iter().map(normalized));
            self.seats == hold.seats || names(&self.seats) == names(&hold.seats)
        };
        same_places && hold.legs == Some(legs)
    }

    /// Whether the hold is the one that was priced, on other seats or legs. A hold that reuses the
    /// id after the cluster has forgotten it is granted after the booking's deadline.
    pub(super) fn was_moved_to(&self, hold: &pb::GetHoldResponse) -> bool {
        !self.matches(hold)
            && self.quantity == hold.quantity.max(hold.seats.len() as u32)
            && Time::from_wire(hold.granted_at_ms).is_some_and(|at| at < self.expires_at)
    }

    /// Origin and destination.
    pub(crate) fn stops<'a>(&'a self, show: &'a Show) -> [&'a Stop; 2] {
        // A cached show can briefly have fewer stops than the row refers to.
        let stop = |index: u16| &show.terms.stops[usize::from(index.min(show.terms.leg_count()))];
        match &self.former_stops {
            Some(stops) => stops.each_ref(),
            None => [self.from_stop, self.to_stop].map(stop),
        }
    }

    pub(crate) fn visible_status(&self) -> BookingStatus {
        if self.is_unpaid() && self.expires_at.has_passed() {
            BookingStatus::Expired
        } else {
            self.status
        }
    }

    pub(super) fn ensure_live(&self) -> Result<()> {
        match self.visible_status() {
            BookingStatus::Expired => Err(expired()),
            BookingStatus::Cancelled => Err(cancelled()),
            _ => Ok(()),
        }
    }

    /// Like [`Self::ensure_live`], but also finds a hold ended or changed outside the shop.
    pub(super) async fn ensure_places(&self, app: &App) -> Result<()> {
        use pb::HoldState::{Cancelled, Expired, Released};
        self.ensure_live()?;
        let show = app.shows.get(&self.show_id).await?;
        let Some(hold) = app.cluster.find_hold(&show.trip_id, self.id).await? else {
            return if self.is_archived(&show) { Ok(()) } else { Err(cancelled()) };
        };
        match hold.state() {
            Cancelled | Released => Err(cancelled()),
            // A payment that is being confirmed can still take the seats back.
            Expired if self.is_unpaid() => Err(expired()),
            _ if !self.matches(&hold) || hold.buyer_id != self.user_id => {
                Err(Code::SUPERSEDED.error("the booking was changed outside the shop"))
            }
            _ => Ok(()),
        }
    }

    /// Whether the cluster has dropped the booking because its trip is over.
    pub(super) fn is_archived(&self, show: &Show) -> bool {
        show.trip_state == TripState::Removed && show.has_departed(self.from_stop)
    }

    pub(crate) async fn view(&self, app: &App) -> Result<BookingView> {
        let mut view = self.view_without_payment(app, &*app.shows.get(&self.show_id).await?);
        if let (None, Some(id)) = (self.refund_status, &self.payment_id) {
            view.payment_status = Some(payments::get(&app.store.reader, id).await?.status);
        }
        Ok(view)
    }

    pub(super) fn view_without_payment(&self, app: &App, show: &Show) -> BookingView {
        let [origin, destination] = self.stops(show);
        let time_zone = |stop: &Stop| time_zones::name(&show.time_zone(&stop.name, &app.config));
        let expires = self.is_unpaid() || self.status == BookingStatus::Expired;
        BookingView {
            id: self.id.to_string(),
            journey_id: self.journey_id.map(|id| id.to_string()),
            show_id: show.id.clone(),
            event_id: show.event_id.clone(),
            trip_id: show.trip_id.to_string(),
            title: show.title.clone(),
            venue: show.venue.clone(),
            from_stop: self.from_stop,
            to_stop: self.to_stop,
            origin: origin.name.clone(),
            destination: destination.name.clone(),
            time_zones: [origin, destination].map(time_zone).into(),
            departs_at: origin.departure,
            arrives_at: destination.arrival,
            seats: self.seats.clone(),
            zone: self.zone.clone(),
            quantity: self.quantity,
            fares: self.fares.clone(),
            amount: self.amount,
            currency: self.currency.clone(),
            status: self.visible_status(),
            expires_at: expires.then_some(self.expires_at),
            created_at: self.created_at,
            payment_id: self.payment_id.clone(),
            payment_status: self.refund_status,
            end_reason: self.end_reason.clone(),
        }
    }
}

#[derive(Serialize, ToSchema)]
#[schema(as = Booking)]
pub(crate) struct BookingView {
    /// Also the id of the hold in the cluster.
    pub(crate) id: String,
    /// The journey that the booking is part of.
    journey_id: Option<String>,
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
    pub(crate) departs_at: Option<Time>,
    arrives_at: Option<Time>,
    seats: Vec<String>,
    /// Null if the seats are in several zones.
    zone: Option<String>,
    quantity: u32,
    fares: Fares,
    /// The total in minor units.
    pub(crate) amount: i64,
    pub(crate) currency: String,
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

pub(super) fn expired() -> Error {
    Code::RESERVATION_EXPIRED.error("the reservation has expired")
}

pub(super) fn cancelled() -> Error {
    Code::BOOKING_CANCELLED.error("the booking was cancelled")
}

pub(crate) fn departed() -> Error {
    Code::from(pb::Code::SaleClosed).error("the sale has ended")
}

pub(crate) async fn get(store: &Store, id: HoldId) -> Result<Booking> {
    let booking = sql!("SELECT * FROM bookings WHERE id = $1", id).optional(&store.reader).await?;
    booking.ok_or_else(|| Error::not_found("booking"))
}

/// A booking whose owner passes `allowed`. Other bookings look as if they did not exist.
pub(crate) async fn get_if(
    store: &Store,
    id: &str,
    allowed: impl Fn(&str) -> bool,
) -> Result<Booking> {
    let booking = get(store, id.parse().map_err(|_| Error::not_found("booking"))?).await?;
    if allowed(&booking.user_id) { Ok(booking) } else { Err(Error::not_found("booking")) }
}

pub(crate) async fn count_active(store: &Store) -> Result<i64> {
    let select =
        "SELECT COUNT(*) FROM bookings WHERE expires_at > $1 AND status IN ('reserved', 'paying')";
    sql!(select, Time::now()).count(&store.reader).await
}
