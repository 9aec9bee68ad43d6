//! The request for an exchange: a bundle whose confirm also cancels bookings.

use proto::ids::{Fence, HoldId, TripId};
use proto::pb;

use super::{HoldBundle, HoldWith, hold_bytes, strings};
use crate::error::Error;
use crate::reply::Held;

/// Holds places that replace bookings. Its confirm books the new places and cancels the old ones,
/// or does neither.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Exchange {
    /// The id of the bundle and of each new booking, which is also the idempotency key.
    pub id: HoldId,
    pub(crate) final_refusal: bool,
    pub(crate) confirm: bool,
    take_blocked: bool,
    pub(crate) parts: Vec<pb::BundlePart>,
    replaces: Vec<ReplacedBooking>,
}

/// A confirmed booking that an [`Exchange`] replaces, or some of its places.
///
/// Convert it from the booking's lookup or its [`Held`], which adds the guards that these have.
#[derive(Clone, Debug, PartialEq)]
pub struct ReplacedBooking {
    booking: pb::ReplacedBooking,
    /// On the wire, a selection of no places would stand for all of them.
    is_selection: bool,
}

impl Exchange {
    /// Creates the request with a new id, from 1 to 16 bookings and one hold per new trip. See
    /// [`HoldBundle::new`] for the holds.
    #[must_use]
    pub fn new(
        replaces: impl IntoIterator<Item = impl Into<ReplacedBooking>>,
        parts: impl IntoIterator<Item = impl Into<HoldWith>>,
    ) -> Self {
        Self::of_bundle(replaces.into_iter().map(Into::into).collect(), HoldBundle::new(parts))
    }

    /// Like [`Exchange::new`], for bookings and parts in their wire form.
    #[must_use]
    pub fn with_wire_parts(replaces: Vec<pb::ReplacedBooking>, parts: Vec<pb::BundlePart>) -> Self {
        let replaces = replaces.into_iter().map(Into::into).collect();
        Self::of_bundle(replaces, HoldBundle::with_wire_parts(parts))
    }

    fn of_bundle(replaces: Vec<ReplacedBooking>, bundle: HoldBundle) -> Self {
        let HoldBundle { id, final_refusal, parts } = bundle;
        Self { id, final_refusal, confirm: false, take_blocked: false, parts, replaces }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: HoldId) -> Self {
        self.id = id;
        self
    }

    /// See [`HoldWith::final_refusal`].
    #[must_use]
    pub fn final_refusal(mut self, is_wanted: bool) -> Self {
        self.final_refusal = is_wanted;
        self
    }

    /// Lets the parts that name their seats have blocked ones, which the confirm unblocks. Needs
    /// the role `inventory-admin`.
    #[must_use]
    pub fn take_blocked(mut self, allowed: bool) -> Self {
        self.take_blocked = allowed;
        self
    }

    /// Makes [`Client::send`](crate::Client::send) confirm the exchange in the same call.
    #[must_use]
    pub fn confirm(mut self, is_wanted: bool) -> Self {
        self.confirm = is_wanted;
        self
    }

    pub(crate) fn into_request(self) -> Result<pb::HoldExchangeRequest, Error> {
        let replaces = self.replaces.into_iter().map(ReplacedBooking::into_wire);
        Ok(pb::HoldExchangeRequest {
            bundle_id: hold_bytes(self.id),
            parts: self.parts,
            replaces: replaces.collect::<Result<_, _>>()?,
            confirm: self.confirm,
            take_blocked: self.take_blocked,
        })
    }
}

impl ReplacedBooking {
    /// The whole booking, as it is when the exchange is held.
    #[must_use]
    pub fn new(trip: &TripId, hold: HoldId) -> Self {
        let trip_id = trip.to_string();
        pb::ReplacedBooking { trip_id, hold_id: hold_bytes(hold), ..Default::default() }.into()
    }

    /// Replaces only these seats. The call fails if there are none.
    #[must_use]
    pub fn seats(mut self, seats: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.booking.seats = strings(seats);
        self.is_selection = true;
        self
    }

    /// Replaces only `quantity` places, chosen as by [`Cancel::quantity`](crate::Cancel::quantity).
    /// The call fails for 0.
    #[must_use]
    pub fn quantity(mut self, quantity: u32) -> Self {
        self.booking.quantity = quantity;
        self.is_selection = true;
        self
    }

    /// See [`Cancel::fence`](crate::Cancel::fence).
    #[must_use]
    pub fn fence(mut self, fence: Fence) -> Self {
        self.booking.fence = fence.get();
        self
    }

    /// See [`CancelWith::if_revision`](crate::CancelWith::if_revision).
    #[must_use]
    pub fn if_revision(mut self, revision: u64) -> Self {
        self.booking.if_revision = revision;
        self
    }

    fn into_wire(self) -> Result<pb::ReplacedBooking, Error> {
        if self.is_selection && self.booking.seats.is_empty() && self.booking.quantity == 0 {
            let message = "no place is selected; to replace the whole booking, set neither \
                           `seats` nor `quantity`";
            return Err(Error::invalid("replaces", message));
        }
        Ok(self.booking)
    }
}

impl From<pb::ReplacedBooking> for ReplacedBooking {
    fn from(booking: pb::ReplacedBooking) -> Self {
        Self { booking, is_selection: false }
    }
}

/// The whole booking, whichever places it has by now. Checks its fencing token.
impl From<&Held> for ReplacedBooking {
    fn from(held: &Held) -> Self {
        Self::new(&held.trip, held.hold).fence(held.fence)
    }
}

/// The whole booking, unless it has changed since this lookup.
impl From<&pb::GetHoldResponse> for ReplacedBooking {
    fn from(booking: &pb::GetHoldResponse) -> Self {
        let id = if booking.split_of.is_empty() { &booking.hold_id } else { &booking.split_of };
        // A hold's revision rises with its confirm, so it could never match that of the booking.
        let is_booked = booking.state() == pb::HoldState::Confirmed;
        Self::from(pb::ReplacedBooking {
            trip_id: booking.trip_id.clone(),
            hold_id: id.clone(),
            fence: booking.fence,
            if_revision: if is_booked { booking.revision } else { 0 },
            ..Default::default()
        })
    }
}
