//! Booking rows and their JSON form.

use std::collections::BTreeSet;

use client_sdk::ids::HoldId;
use client_sdk::pb;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::app::App;
use crate::catalog::shows::Show;
use crate::error::{Code, Error, Result};
use crate::payments::records::{self as payments, PaymentStatus};
use crate::store::{Store, row, sql, text_enum};
use crate::time::Time;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum BookingStatus {
    Reserved,
    Paying,
    Confirming,
    Confirmed,
    Cancelled,
    Expired,
}
text_enum!(BookingStatus);

pub(crate) struct Booking {
    pub(crate) id: HoldId,
    pub(crate) user_id: String,
    pub(super) show_id: String,
    /// A hash of the request, to recognise a reused idempotency key.
    pub(super) fingerprint: i64,
    /// The fencing token of the grant that created the row.
    pub(super) fence: i64,
    pub(super) seats: Vec<String>,
    pub(super) zone: Option<String>,
    pub(super) quantity: u32,
    pub(super) from_stop: u16,
    pub(super) to_stop: u16,
    pub(super) amount: i64,
    pub(super) currency: String,
    /// `Expired` is stored only when the seats are lost for good. See [`Self::visible_status`].
    pub(crate) status: BookingStatus,
    pub(super) payment_id: Option<String>,
    pub(super) expires_at: Time,
    pub(super) created_at: Time,
}
row!(Booking: id, user_id, show_id, fingerprint, fence, seats, zone, quantity, from_stop, to_stop,
    amount, currency, status, payment_id, expires_at, created_at);

impl Booking {
    /// Whether a captured payment would be applied to this booking, even after its expiry.
    pub(super) fn is_unpaid(&self) -> bool {
        matches!(self.status, BookingStatus::Reserved | BookingStatus::Paying)
    }

    pub(super) fn has_ended(&self) -> bool {
        matches!(self.status, BookingStatus::Cancelled | BookingStatus::Expired)
    }

    /// Whether the cluster's hold has exactly the places that were priced.
    pub(super) fn matches(&self, hold: &pb::GetHoldResponse) -> bool {
        let legs = pb::Legs { from: self.from_stop.into(), to: self.to_stop.into() };
        let same_places = if self.seats.is_empty() {
            self.zone.as_ref() == Some(&hold.zone) && self.quantity == hold.quantity
        } else {
            BTreeSet::from_iter(&self.seats) == BTreeSet::from_iter(&hold.seats)
        };
        same_places && hold.legs == Some(legs)
    }

    fn visible_status(&self) -> BookingStatus {
        if self.is_unpaid() && self.expires_at.has_passed() {
            BookingStatus::Expired
        } else {
            self.status
        }
    }

    pub(super) fn ensure_live(&self) -> Result<()> {
        match self.visible_status() {
            BookingStatus::Expired => Err(expired()),
            BookingStatus::Cancelled => {
                Err(Code::BOOKING_CANCELLED.error("the booking was cancelled"))
            }
            _ => Ok(()),
        }
    }

    pub(crate) async fn view(&self, app: &App) -> Result<BookingView> {
        let mut view = self.view_without_payment(&*app.shows.get(&self.show_id).await?);
        if let Some(id) = &self.payment_id {
            view.payment_status = Some(payments::get(&app.store.reader, id).await?.status);
        }
        Ok(view)
    }

    pub(super) fn view_without_payment(&self, show: &Show) -> BookingView {
        let stop = |index: u16| &show.terms.stops[usize::from(index)];
        let expires = self.is_unpaid() || self.status == BookingStatus::Expired;
        BookingView {
            id: self.id.to_string(),
            show_id: show.id.clone(),
            event_id: show.event_id.clone(),
            trip_id: show.trip_id.to_string(),
            title: show.title.clone(),
            venue: show.venue.clone(),
            from_stop: self.from_stop,
            to_stop: self.to_stop,
            origin: stop(self.from_stop).name.clone(),
            destination: stop(self.to_stop).name.clone(),
            departs_at: stop(self.from_stop).departure,
            seats: self.seats.clone(),
            zone: self.zone.clone(),
            quantity: self.quantity,
            amount: self.amount,
            currency: self.currency.clone(),
            status: self.visible_status(),
            expires_at: expires.then_some(self.expires_at),
            created_at: self.created_at,
            payment_id: self.payment_id.clone(),
            payment_status: None,
        }
    }
}

#[derive(Serialize, ToSchema)]
#[schema(as = Booking)]
pub(crate) struct BookingView {
    /// Also the id of the hold in the cluster.
    pub(crate) id: String,
    show_id: String,
    event_id: Option<String>,
    trip_id: String,
    title: String,
    venue: String,
    from_stop: u16,
    to_stop: u16,
    origin: String,
    destination: String,
    pub(crate) departs_at: Option<Time>,
    seats: Vec<String>,
    /// Null if the seats are in several zones.
    zone: Option<String>,
    quantity: u32,
    /// The total in minor units.
    pub(crate) amount: i64,
    pub(crate) currency: String,
    status: BookingStatus,
    /// Null once the booking is paid or cancelled.
    expires_at: Option<Time>,
    created_at: Time,
    payment_id: Option<String>,
    payment_status: Option<PaymentStatus>,
}

pub(super) fn expired() -> Error {
    Code::RESERVATION_EXPIRED.error("the reservation has expired")
}

pub(super) fn departed() -> Error {
    Code::from(pb::Code::SaleClosed).error("the sale has ended")
}

pub(crate) async fn get(store: &Store, id: HoldId) -> Result<Booking> {
    let booking = sql!("SELECT * FROM bookings WHERE id = $1", id).optional(&store.reader).await?;
    booking.ok_or_else(|| Error::not_found("booking"))
}

/// A booking whose owner passes `allowed`. Other bookings look as if they did not exist.
pub(super) async fn get_if(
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
