//! Bookings: the places of an order on one trip.

use std::collections::BTreeSet;

use base::error::{Code, Error, Result};
use base::store::{Executor, Step, Store, Write, Writes, fields, row, sql, text_enum};
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::pb;
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;

use super::amendments::Amendments;
use super::disruption;
use super::exchange::Exchange;
use super::ride::Ride;
use super::split::SeatChange;
use crate::catalog::refund_policy::RefundPolicy;
use crate::ids::{HoldIds, OrderId, PaymentId};
use crate::payments::records::PaymentStatus;
use crate::pricing::Fares;

pub(super) const TRANSFERRED: &str = "the booking was transferred to another buyer";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BookingStatus {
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

/// If some of its tickets are void, the seats, fares and amount are those of the others.
#[derive(Clone, PartialEq)]
pub struct Booking {
    pub id: HoldId,
    /// See [`Self::hold`].
    pub(crate) hold_id: Option<HoldId>,
    pub tenant_id: String,
    /// The order's id, if it was reserved with several bookings or this is an exchange.
    pub journey_id: Option<OrderId>,
    pub user_id: String,
    pub show_id: String,
    /// A hash of the request, to recognise a reused idempotency key.
    pub fingerprint: i64,
    /// The fencing token of the grant that created the row.
    pub fence: i64,
    pub seats: Vec<String>,
    /// In travel order. `seats` are then those at the start.
    pub seat_changes: Vec<SeatChange>,
    pub zone: Option<String>,
    pub quantity: u32,
    pub from_stop: u16,
    pub to_stop: u16,
    pub ride: Ride,
    pub fares: Fares,
    /// The class that the cluster counts the places against.
    pub fare_class: Option<String>,
    /// Set if the booking is one date of a season ticket.
    pub season_title: Option<String>,
    /// Whether the buyer has stated the need for a wheelchair place.
    pub wheelchair: bool,
    pub amount: i64,
    pub currency: String,
    /// `Expired` is stored only when the seats are lost for good. See [`Self::visible_status`].
    pub status: BookingStatus,
    pub payment_id: Option<PaymentId>,
    /// Set if the booking ended after it was paid. `Success` if no money goes back.
    pub refund_status: Option<PaymentStatus>,
    pub end_reason: Option<String>,
    /// As it was at the reservation. `None` is the default.
    pub refund_policy: Option<RefundPolicy>,
    pub exchange: Option<Exchange>,
    /// Set once the buyer has tried to change the reservation.
    pub(crate) amendments: Option<Amendments>,
    pub expires_at: Time,
    pub created_at: Time,
    /// The trace context of the reservation, if it was sampled.
    pub traceparent: Option<String>,
}
row!(Booking: id, hold_id, tenant_id, journey_id, user_id, show_id, fingerprint, fence, seats, zone,
    quantity, from_stop, to_stop, ride, fares, fare_class, amount, currency, status, payment_id,
    refund_status, end_reason, expires_at, created_at, traceparent, refund_policy, exchange,
    seat_changes, season_title, wheelchair, amendments);

impl Booking {
    pub fn order_id(&self) -> OrderId {
        self.journey_id.unwrap_or(OrderId::of_first_booking(self.id))
    }

    /// The id of its hold in the cluster. It identifies the booking only together with the trip.
    pub fn hold(&self) -> HoldId {
        self.hold_id.unwrap_or(self.id)
    }

    /// Whether its hold is a part of the order's bundle, or of the shop's exchange in the cluster.
    pub(crate) fn is_bundled(&self) -> bool {
        let Some(hold) = self.hold_id else { return false };
        if self.exchange.is_none() {
            let bundles = [HoldIds::First(self.order_id()), HoldIds::Second(self.order_id())];
            return bundles.iter().any(|it| it.bundle() == hold);
        }
        let own = OrderId::of_first_booking(self.id);
        let mut ids = HoldIds::First(own).exchanges().chain(HoldIds::Second(own).exchanges());
        ids.any(|id| id == hold) || hold == own.renewed_exchange()
    }

    /// The ids that the holds of a reservation have, if this is its first booking.
    pub(crate) fn hold_ids(&self) -> HoldIds {
        let order = OrderId::of_first_booking(self.id);
        let second = HoldIds::Second(order);
        let is_second =
            self.hold_id.is_some_and(|id| id == second.plain(0) || id == second.bundle());
        if is_second { second } else { HoldIds::First(order) }
    }

    /// Whether a captured payment would be applied to this booking, even after its expiry.
    pub fn is_unpaid(&self) -> bool {
        matches!(self.status, BookingStatus::Reserved | BookingStatus::Paying)
    }

    /// Whether its order consists of nothing else.
    pub(super) fn is_lone_reservation(&self) -> bool {
        self.journey_id.is_none() && self.status == BookingStatus::Reserved
    }

    pub fn has_ended(&self) -> bool {
        matches!(self.status, BookingStatus::Cancelled | BookingStatus::Expired)
    }

    /// Whether the cluster's hold has exactly the places that were priced.
    pub fn matches(&self, hold: &pb::GetHoldResponse) -> bool {
        let signature = disruption::places::signature(hold);
        if signature.is_some() || !self.has_plain_places() {
            return signature == self.ride.signature() && hold.party_size() == self.quantity;
        }
        let legs = pb::Legs { from: self.from_stop.into(), to: self.to_stop.into() };
        let same_places = if self.seats.is_empty() {
            self.zone.as_ref() == Some(&hold.zone) && self.quantity == hold.quantity
        } else {
            let normalized = |seat: &String| String::from_iter(seat.nfc());
            let names = |seats: &[String]| BTreeSet::from_iter(seats.iter().map(normalized));
            self.seats == hold.seats || names(&self.seats) == names(&hold.seats)
        };
        same_places && hold.ride_legs() == Some(legs) && self.has_changes_of(hold)
    }

    /// How many places of returned or exchanged tickets the hold still has.
    pub(super) fn surplus(&self, hold: &pb::GetHoldResponse) -> u32 {
        if self.status != BookingStatus::Confirmed || !self.owns(hold) {
            return 0;
        }
        // A finished ride without a place in the present vehicle has nothing to free.
        if hold.former_places {
            return 0;
        }
        hold.party_size().saturating_sub(self.quantity)
    }

    /// False for a hold that was transferred, which the shop must leave alone.
    pub(super) fn owns(&self, hold: &pb::GetHoldResponse) -> bool {
        hold.buyer_id == self.user_id
    }

    /// Whether it has ended because its hold got another buyer.
    pub(crate) fn was_transferred(&self) -> bool {
        self.end_reason.as_deref() == Some(TRANSFERRED)
    }

    pub fn visible_status(&self) -> BookingStatus {
        if self.is_unpaid() && self.expires_at.has_passed() {
            BookingStatus::Expired
        } else {
            self.status
        }
    }

    pub fn ensure_live(&self) -> Result<()> {
        match self.visible_status() {
            BookingStatus::Expired => Err(expired()),
            BookingStatus::Cancelled if self.was_transferred() => {
                Err(Code::SUPERSEDED.error(TRANSFERRED))
            }
            BookingStatus::Cancelled => Err(cancelled()),
            _ => Ok(()),
        }
    }
}

pub fn expired() -> Error {
    Code::RESERVATION_EXPIRED.error("the reservation has expired")
}

pub fn cancelled() -> Error {
    Code::BOOKING_CANCELLED.error("the booking was cancelled")
}

pub async fn get(store: &Store, id: HoldId) -> Result<Booking> {
    let booking = sql!("SELECT * FROM bookings WHERE id = $1", id).optional(&store.reader).await?;
    booking.ok_or_else(|| Error::not_found("booking"))
}

/// A booking whose owner passes `allowed`. Other bookings look as if they did not exist.
pub async fn get_if(store: &Store, id: &str, allowed: impl Fn(&str) -> bool) -> Result<Booking> {
    let booking = get(store, id.parse().map_err(|_| Error::not_found("booking"))?).await?;
    if allowed(&booking.user_id) { Ok(booking) } else { Err(Error::not_found("booking")) }
}

/// The booking that has this hold on the show's trip.
pub(crate) async fn by_hold(store: &Store, show: &str, hold: HoldId) -> Result<Option<Booking>> {
    let select = "SELECT * FROM bookings WHERE id = $1 AND show_id = $2 AND hold_id IS NULL
        UNION ALL SELECT * FROM bookings WHERE hold_id = $1 AND show_id = $2";
    sql!(select, hold, show).optional(&store.reader).await
}

/// The bookings of a show whose places are sold, also to the new owner of a transferred one.
pub(crate) async fn sold(store: &Store, show: &str) -> Result<Vec<Booking>> {
    let select = "SELECT * FROM bookings WHERE show_id = $1
        AND (status IN ('confirming', 'review', 'confirmed') OR end_reason = $2)";
    sql!(select, show, TRANSFERRED).all(&store.reader).await
}

pub async fn count_active(store: &Store) -> Result<i64> {
    let select =
        "SELECT COUNT(*) FROM bookings WHERE expires_at > $1 AND status IN ('reserved', 'paying')";
    sql!(select, Time::now()).count(&store.reader).await
}

pub async fn exists(db: impl Executor, id: HoldId) -> Result<bool> {
    Ok(sql!("SELECT COUNT(*) FROM bookings WHERE id = $1", id).count(db).await? > 0)
}

/// `|| ''` and `+ 0` keep a planner on the index by user.
static INSERT: Write = Write::new(
    Step::Condition,
    "bookings",
    "{insert} AND given.if_most_unpaid >= (
        SELECT COALESCE(SUM(other.quantity + other.added_quantity), 0) FROM bookings other
        WHERE other.user_id = given.user_id AND other.created_at > given.created_at - 86400000
            AND other.show_id || '' = given.show_id AND other.expires_at + 0 > given.created_at
            AND other.status IN ('reserved', 'paying'))
    ON CONFLICT DO NOTHING",
);
static INSERT_EXCHANGE: Write =
    Write::new(Step::Condition, "bookings", "{insert} ON CONFLICT (id) DO NOTHING");
/// A reservation has no version, and can be purged.
static UPDATE: Write = Write::new(
    Step::Condition,
    "bookings",
    "UPDATE bookings SET {set}, followed_fence = COALESCE(if_followed, followed_fence) FROM {rows}
    WHERE bookings.id = given.id AND COALESCE(bookings.journey_id, bookings.id) = if_order",
);

/// Its condition is that the id is new, and that the buyer has at most `most_unpaid` other unpaid
/// places of the show.
pub(crate) fn insert(writes: &mut Writes, booking: &Booking, most_unpaid: Option<i64>) {
    if most_unpaid.is_some() {
        writes.count_rows_of("users", &booking.user_id);
    }
    writes.add(
        &INSERT,
        fields!(booking: id, tenant_id, journey_id, user_id, show_id, fingerprint, fence, seats,
            zone, quantity, from_stop, to_stop, fares, amount, currency, expires_at, created_at,
            hold_id, traceparent, ride, fare_class, seat_changes, refund_policy, season_title,
            wheelchair; if_most_unpaid = most_unpaid.unwrap_or(i64::MAX)),
    );
}

/// Like [`insert`], for a booking that joins an order in any state.
pub(super) fn insert_exchange(writes: &mut Writes, booking: &Booking) {
    writes.add(
        &INSERT_EXCHANGE,
        fields!(booking: id, tenant_id, journey_id, user_id, show_id, fingerprint, fence, seats,
            zone, quantity, from_stop, to_stop, fares, amount, currency, expires_at, created_at,
            hold_id, traceparent, ride, fare_class, seat_changes, refund_policy, wheelchair,
            status, payment_id, exchange; starts_at = booking.ride.starts_at),
    );
}

/// Its condition is that the stored row belongs to `order`.
pub(super) fn update(
    writes: &mut Writes,
    booking: &Booking,
    order: OrderId,
    followed_fence: Option<i64>,
) {
    writes.add(
        &UPDATE,
        fields!(booking: id, status, payment_id, expires_at, refund_status, end_reason, seats, zone,
            quantity, from_stop, to_stop, ride, fares, amount, journey_id, refund_policy, exchange,
            seat_changes; starts_at = booking.ride.starts_at, if_order = order,
            if_followed = followed_fence),
    );
}
