//! Requests that change an existing hold or booking.

use std::time::Duration;

use bytes::Bytes;
use proto::ids::{CommandId, Fence, HoldId, TripId};
use proto::pb;
use proto::pb::LatePolicy;
use proto::pb::pipeline_command::Command;

use super::{Request, command_bytes, hold_bytes, strings, wire_ms};
use crate::error::Error;
use crate::reply::Held;
use crate::request::id::new_command_id;

/// Stands for an empty selection, which on the wire would cancel the whole booking. No seat has
/// this name, so a node refuses it also in a batch.
const NO_SEAT: &str = "";

/// Extends a hold's TTL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Extend {
    /// The trip.
    pub trip: TripId,
    /// The hold.
    pub hold: HoldId,
    /// The idempotency key, which distinguishes a second extension from a retry.
    pub id: CommandId,
    /// The new TTL from now, or `None` for the trip's default.
    pub ttl: Option<Duration>,
}

/// Keeps a hold from expiring during payment.
///
/// After [`Error::Unknown`](crate::Error::Unknown), resend the same value. A newly built request
/// starts a second payment window, and fails with `HOLD_CAP_REACHED` if the hold has reached its
/// maximum lifetime.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BeginPayment {
    /// The trip.
    pub trip: TripId,
    /// The hold.
    pub hold: HoldId,
    /// The idempotency key, which distinguishes a second payment from a retry.
    pub id: CommandId,
    /// The payment window, or `None` for the trip's maximum.
    pub window: Option<Duration>,
}

/// Turns a hold into a booking.
///
/// Identical confirms of a hold count as one command and return the same result, even if they come
/// from different processes. A different fence or late policy makes a different command.
///
/// If the hold is already booked, a different command fails with `HOLD_CONFIRMED`. So does a retry
/// after the original result has been discarded (within 24 hours). Do not refund on that code
/// unless another payment may have confirmed the hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Confirm {
    /// The trip.
    pub trip: TripId,
    /// The hold.
    pub hold: HoldId,
    /// The idempotency key, derived from the other fields if `None`. Set a new one to try again
    /// after a confirm was refused because its seats were lost.
    pub id: Option<CommandId>,
    /// The expected fencing token, or `None` to skip the check.
    pub fence: Option<Fence>,
    /// Applies if the hold has expired. Defaults to the trip's policy.
    pub late: LatePolicy,
}

/// Releases a hold. Repeating the request is idempotent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Release {
    /// The trip.
    pub trip: TripId,
    /// The hold.
    pub hold: HoldId,
}

/// Cancels all or part of a booking.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cancel {
    /// The trip.
    pub trip: TripId,
    /// The booking.
    pub hold: HoldId,
    /// The idempotency key. `None` when cancelling the whole booking, which happens only once.
    pub id: Option<CommandId>,
    /// Seats to cancel. If empty and `quantity` is 0, cancels the whole booking.
    pub seats: Vec<String>,
    /// General-admission places to cancel, or members of a party that has a ride.
    pub quantity: u32,
}

/// A [`Cancel`] with optional fields.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CancelWith {
    /// The booking and its places to cancel.
    pub cancel: Cancel,
    /// The expected fencing token, or `None` to skip the check.
    pub fence: Option<Fence>,
    /// The `names_id` that the trip must have, or 0 to skip the check.
    pub if_names: u64,
    /// The `revision` that the booking must have, or 0 to skip the check.
    pub if_revision: u64,
}

/// Atomically exchanges seats of a hold or booking.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Swap {
    /// The trip.
    pub trip: TripId,
    /// The hold or booking.
    pub hold: HoldId,
    /// The idempotency key.
    pub id: CommandId,
    /// The expected fencing token, or `None` to skip the check.
    pub fence: Option<Fence>,
    /// Seats to give up.
    pub give: Vec<String>,
    /// Replacement seats.
    pub take: Vec<String>,
}

/// A [`Swap`] with optional fields.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SwapWith {
    /// The hold and its seats.
    pub swap: Swap,
    /// See [`Swap::override_rules`].
    pub override_rules: bool,
    /// The `names_id` that the trip must have, or 0 to skip the check.
    pub if_names: u64,
    /// The `revision` that the booking must have, or 0 to skip the check.
    pub if_revision: u64,
}

impl Extend {
    /// Extends a hold to `ttl` from now.
    #[must_use]
    pub fn new(trip: &TripId, hold: HoldId, ttl: Duration) -> Self {
        Self { trip: trip.clone(), hold, id: new_command_id(), ttl: Some(ttl) }
    }
}

impl BeginPayment {
    /// Starts a payment with the trip's maximum window.
    #[must_use]
    pub fn new(trip: &TripId, hold: HoldId) -> Self {
        Self { trip: trip.clone(), hold, id: new_command_id(), window: None }
    }

    /// Sets the payment window.
    #[must_use]
    pub fn window(mut self, window: Duration) -> Self {
        self.window = Some(window);
        self
    }
}

impl Confirm {
    /// Turns a hold into a booking, without checking its fence.
    #[must_use]
    pub fn new(trip: &TripId, hold: HoldId) -> Self {
        Self { trip: trip.clone(), hold, id: None, fence: None, late: LatePolicy::Unspecified }
    }

    /// Sets the expected fencing token.
    #[must_use]
    pub fn fence(mut self, fence: Fence) -> Self {
        self.fence = Some(fence);
        self
    }

    /// Sets the policy for an expired hold.
    #[must_use]
    pub fn late(mut self, late: LatePolicy) -> Self {
        self.late = late;
        self
    }
}

impl Release {
    /// Releases a hold and frees its seats.
    #[must_use]
    pub fn new(trip: &TripId, hold: HoldId) -> Self {
        Self { trip: trip.clone(), hold }
    }
}

impl Cancel {
    /// Cancels the whole booking.
    #[must_use]
    pub fn all(trip: &TripId, hold: HoldId) -> Self {
        Self { trip: trip.clone(), hold, id: None, seats: Vec::new(), quantity: 0 }
    }

    /// Cancels the given seats. The call fails if there are none.
    #[must_use]
    pub fn seats(
        trip: &TripId,
        hold: HoldId,
        seats: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        Self::part(trip, hold, strings(seats), 0)
    }

    /// Cancels `quantity` places of a general-admission booking, or of a booking with a
    /// [`ride`](pb::GetHoldResponse::ride), where those without a place go first. The call fails
    /// for 0.
    #[must_use]
    pub fn quantity(trip: &TripId, hold: HoldId, quantity: u32) -> Self {
        Self::part(trip, hold, Vec::new(), quantity)
    }

    fn part(trip: &TripId, hold: HoldId, mut seats: Vec<String>, quantity: u32) -> Self {
        if seats.is_empty() && quantity == 0 {
            seats.push(NO_SEAT.to_owned());
        }
        Self { seats, quantity, id: Some(new_command_id()), ..Self::all(trip, hold) }
    }

    /// Refuses an empty selection with a clearer message than a node has for it.
    pub(crate) fn check_selection(&self) -> Result<(), Error> {
        if self.seats == [NO_SEAT] {
            let message = "no place is selected; use `Cancel::all` to cancel the whole booking";
            return Err(Error::invalid("seats", message));
        }
        Ok(())
    }

    /// Fails with `HOLD_FENCED` if the booking has another fencing token, as it does after a
    /// transfer.
    #[must_use]
    pub fn fence(self, fence: Fence) -> CancelWith {
        CancelWith { fence: Some(fence), ..self.into() }
    }

    /// See [`HoldWith::if_names`](crate::HoldWith::if_names).
    #[must_use]
    pub fn if_names(self, names_id: u64) -> CancelWith {
        CancelWith::from(self).if_names(names_id)
    }
}

impl CancelWith {
    /// See [`HoldWith::if_names`](crate::HoldWith::if_names).
    #[must_use]
    pub fn if_names(mut self, names_id: u64) -> Self {
        self.if_names = names_id;
        self
    }
}

impl From<Cancel> for CancelWith {
    fn from(cancel: Cancel) -> Self {
        Self { cancel, fence: None, if_names: 0, if_revision: 0 }
    }
}

/// Cancels the whole booking, whichever places it has by now, and checks its fencing token.
impl From<&Held> for CancelWith {
    fn from(held: &Held) -> Self {
        Cancel::all(&held.trip, held.hold).fence(held.fence)
    }
}

impl Swap {
    /// Exchanges the seats in `give` for the same number of seats in `take`.
    #[must_use]
    pub fn new(
        trip: &TripId,
        hold: HoldId,
        give: impl IntoIterator<Item = impl Into<String>>,
        take: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        let give = strings(give);
        let take = strings(take);
        Self { trip: trip.clone(), hold, id: new_command_id(), fence: None, give, take }
    }

    /// Sets the expected fencing token.
    #[must_use]
    pub fn fence(mut self, fence: Fence) -> Self {
        self.fence = Some(fence);
        self
    }

    /// Skips the selection rules and the limit of the fare class.
    #[must_use]
    pub fn override_rules(self, override_rules: bool) -> SwapWith {
        SwapWith { swap: self, override_rules, if_names: 0, if_revision: 0 }
    }

    /// See [`HoldWith::if_names`](crate::HoldWith::if_names).
    #[must_use]
    pub fn if_names(self, names_id: u64) -> SwapWith {
        SwapWith::from(self).if_names(names_id)
    }
}

impl SwapWith {
    /// See [`HoldWith::if_names`](crate::HoldWith::if_names).
    #[must_use]
    pub fn if_names(mut self, names_id: u64) -> Self {
        self.if_names = names_id;
        self
    }
}

impl From<Swap> for SwapWith {
    fn from(swap: Swap) -> Self {
        swap.override_rules(false)
    }
}

/// Confirms the hold and checks its fencing token.
impl From<&Held> for Confirm {
    fn from(held: &Held) -> Self {
        Self::new(&held.trip, held.hold).fence(held.fence)
    }
}

impl From<&Held> for Release {
    fn from(held: &Held) -> Self {
        Self::new(&held.trip, held.hold)
    }
}

/// Each conversion generates a new id and so starts a new payment.
impl From<&Held> for BeginPayment {
    fn from(held: &Held) -> Self {
        Self::new(&held.trip, held.hold)
    }
}

impl Request for Extend {
    fn trip(&self) -> &TripId {
        &self.trip
    }

    fn into_command(self) -> Command {
        Command::Extend(pb::ExtendRequest {
            trip_id: self.trip.as_str().to_owned(),
            hold_id: hold_bytes(self.hold),
            command_id: command_bytes(self.id),
            ttl_ms: wire_ms(self.ttl),
            if_revision: 0,
        })
    }
}

impl Request for BeginPayment {
    fn trip(&self) -> &TripId {
        &self.trip
    }

    fn into_command(self) -> Command {
        Command::BeginPayment(pb::BeginPaymentRequest {
            trip_id: self.trip.as_str().to_owned(),
            hold_id: hold_bytes(self.hold),
            command_id: command_bytes(self.id),
            window_ms: wire_ms(self.window),
            if_revision: 0,
        })
    }
}

impl Request for Confirm {
    fn trip(&self) -> &TripId {
        &self.trip
    }

    fn into_command(self) -> Command {
        Command::Confirm(pb::ConfirmRequest {
            trip_id: self.trip.as_str().to_owned(),
            hold_id: hold_bytes(self.hold),
            command_id: self.id.map(command_bytes).unwrap_or_default(),
            fence: self.fence.map_or(0, Fence::get),
            late: self.late.into(),
            if_revision: 0,
        })
    }
}

impl Request for Release {
    fn trip(&self) -> &TripId {
        &self.trip
    }

    fn into_command(self) -> Command {
        Command::Release(pb::ReleaseRequest {
            trip_id: self.trip.as_str().to_owned(),
            hold_id: hold_bytes(self.hold),
            command_id: Bytes::new(),
            if_revision: 0,
        })
    }
}

impl Request for CancelWith {
    fn trip(&self) -> &TripId {
        &self.cancel.trip
    }

    fn into_command(self) -> Command {
        let Cancel { trip, hold, id, seats, quantity } = self.cancel;
        Command::Cancel(pb::CancelRequest {
            trip_id: trip.as_str().to_owned(),
            hold_id: hold_bytes(hold),
            command_id: id.map(command_bytes).unwrap_or_default(),
            seats,
            quantity,
            fence: self.fence.map_or(0, Fence::get),
            if_names: self.if_names,
            if_revision: self.if_revision,
        })
    }
}

impl Request for SwapWith {
    fn trip(&self) -> &TripId {
        &self.swap.trip
    }

    fn into_command(self) -> Command {
        Command::Swap(pb::SwapRequest {
            trip_id: self.swap.trip.as_str().to_owned(),
            hold_id: hold_bytes(self.swap.hold),
            command_id: command_bytes(self.swap.id),
            fence: self.swap.fence.map_or(0, Fence::get),
            give: self.swap.give,
            take: self.swap.take,
            override_rules: self.override_rules,
            if_names: self.if_names,
            if_revision: self.if_revision,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::id::new_hold_id;

    fn trip() -> TripId {
        TripId::new("trip").unwrap()
    }

    #[test]
    fn an_empty_selection_does_not_cancel_the_whole_booking() {
        let hold = new_hold_id();
        for cancel in [Cancel::seats(&trip(), hold, [""; 0]), Cancel::quantity(&trip(), hold, 0)] {
            assert!(cancel.check_selection().is_err());
            assert_eq!(cancel.seats.len(), 1, "a batch does not send an empty list either");
        }
        assert!(Cancel::all(&trip(), hold).check_selection().is_ok());
    }

    /// A repeated value is a retry, a new one a second payment.
    #[test]
    fn every_payment_has_an_id_of_its_own() {
        let hold = new_hold_id();
        let first = BeginPayment::new(&trip(), hold);
        let second = BeginPayment::new(&trip(), hold);
        assert_eq!(first.clone().into_command(), first.clone().into_command());
        assert_ne!(first.into_command(), second.into_command());
    }
}
