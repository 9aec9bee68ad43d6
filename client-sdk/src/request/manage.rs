//! Requests that change a trip that is on sale.

use proto::ids::{BuyerId, CommandId, Fence, HoldId, TripId};
use proto::pb;

use super::id::new_command_id;
use super::{command_bytes, hold_bytes};

/// Changes a trip or moves it to another layout, and keeps its bookings.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct UpdateTrip {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key.
    pub id: CommandId,
    /// The changes. Absent or empty fields keep their value. To change some sale rules, use
    /// [`pb::TripUpdate::of_rules`].
    pub update: pb::TripUpdate,
    /// Like `displace`, but ends the bookings that get no place and are not on board.
    pub force: bool,
    /// Keeps the bookings that do not fit, instead of failing with `BOOKINGS_AFFECTED`.
    pub displace: bool,
    /// The version that the trip must have, or 0 to skip the check.
    pub if_version: u64,
    /// The `plan_id` that the update must have, or 0 to skip the check.
    pub if_plan: u64,
    /// The `names_id` that the trip must have, or 0 to skip the check.
    pub if_names: u64,
}

impl UpdateTrip {
    /// Creates the request with a new id.
    #[must_use]
    pub fn new(trip: &TripId, update: pb::TripUpdate) -> Self {
        Self {
            trip: trip.clone(),
            id: new_command_id(),
            update,
            force: false,
            displace: false,
            if_version: 0,
            if_plan: 0,
            if_names: 0,
        }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: CommandId) -> Self {
        self.id = id;
        self
    }

    /// Sets whether to keep the bookings and payments that do not fit, with the places that exist
    /// for them. Unpaid holds and blocks that do not fit end, and allocations shrink. It overrides
    /// [`UpdateTrip::force`].
    #[must_use]
    pub fn displace(mut self, displace: bool) -> Self {
        self.displace = displace;
        self
    }

    /// Like [`UpdateTrip::displace`], but ends the bookings that get no place and are not on board.
    #[must_use]
    pub fn force(mut self, force: bool) -> Self {
        self.force = force;
        self
    }

    /// Fails with `VERSION_MISMATCH` unless the trip has this version.
    #[must_use]
    pub fn if_version(mut self, if_version: u64) -> Self {
        self.if_version = if_version;
        self
    }

    /// Fails with `VERSION_MISMATCH` unless the update has the `plan_id` of this preview. Sales
    /// that the update leaves alone do not change the id.
    #[must_use]
    pub fn if_plan(mut self, if_plan: u64) -> Self {
        self.if_plan = if_plan;
        self
    }

    /// Applies exactly the previewed plan, or fails with `VERSION_MISMATCH`. Checks its id, or the
    /// trip's version on a cluster that has no plan ids.
    #[must_use]
    pub fn as_previewed(self, plan: &pb::PreviewUpdateResponse) -> Self {
        match plan.plan_id {
            0 => self.if_version(plan.version),
            id => self.if_plan(id),
        }
    }

    /// See [`HoldWith::if_names`](crate::HoldWith::if_names).
    #[must_use]
    pub fn if_names(mut self, names_id: u64) -> Self {
        self.if_names = names_id;
        self
    }

    pub(crate) fn into_request(mut self) -> pb::UpdateTripRequest {
        self.update.guard_rules();
        pb::UpdateTripRequest {
            trip_id: self.trip.as_str().to_owned(),
            command_id: command_bytes(self.id),
            update: Some(self.update),
            // A node of 0.5.0 ignores `displace`, and would end the bookings.
            force: self.force && !self.displace,
            displace: self.displace,
            if_version: self.if_version,
            if_plan: self.if_plan,
            if_names: self.if_names,
        }
    }
}

/// Closes the sale of a trip, and ends its holds and blocks. Its bookings end or are displaced.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct CancelTrip {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key.
    pub id: CommandId,
    /// The version that the trip must have, or 0 to skip the check.
    pub if_version: u64,
    /// The incarnation that the trip must have, or 0 to skip the check.
    pub if_incarnation: u64,
    /// Whether the trip never left its first stop, whatever its times say.
    pub not_departed: bool,
    /// Whether the trip has run, so that the rides which are over by its times were taken.
    pub ran: bool,
    /// Keeps the bookings and payments, without places on the remaining legs.
    pub displace: bool,
}

impl CancelTrip {
    /// Creates the request with a new id.
    #[must_use]
    pub fn new(trip: &TripId) -> Self {
        Self {
            trip: trip.clone(),
            id: new_command_id(),
            if_version: 0,
            if_incarnation: 0,
            not_departed: false,
            ran: false,
            displace: false,
        }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: CommandId) -> Self {
        self.id = id;
        self
    }

    /// Fails with `VERSION_MISMATCH` unless the trip has this version, so that only the bookings
    /// listed at that version end.
    #[must_use]
    pub fn if_version(mut self, if_version: u64) -> Self {
        self.if_version = if_version;
        self
    }

    /// Fails with `VERSION_MISMATCH` if the trip has been deleted and opened again.
    #[must_use]
    pub fn if_incarnation(mut self, if_incarnation: u64) -> Self {
        self.if_incarnation = if_incarnation;
        self
    }

    /// Says that the trip never left its first stop, so that no ride counts as over.
    #[must_use]
    pub fn not_departed(mut self, not_departed: bool) -> Self {
        self.not_departed = not_departed;
        self
    }

    /// Says that the trip has run. Once all its times have passed, a trip with bookings is
    /// cancelled only with this or [`CancelTrip::not_departed`].
    #[must_use]
    pub fn ran(mut self, ran: bool) -> Self {
        self.ran = ran;
        self
    }

    /// Sets whether to keep the bookings and payments. They are displaced until they are cancelled.
    #[must_use]
    pub fn displace(mut self, displace: bool) -> Self {
        self.displace = displace;
        self
    }

    pub(crate) fn into_request(self) -> pb::CancelTripRequest {
        pb::CancelTripRequest {
            trip_id: self.trip.as_str().to_owned(),
            command_id: command_bytes(self.id),
            if_version: self.if_version,
            if_incarnation: self.if_incarnation,
            not_departed: self.not_departed,
            ran: self.ran,
        }
    }
}

/// Removes a trip. Its id can then be opened again.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct DeleteTrip {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key.
    pub id: CommandId,
    /// Reports bookings to the change feed as archived instead of cancelled.
    pub archive: bool,
    /// Without it, a trip with holds or bookings fails with `BOOKINGS_AFFECTED`.
    pub force: bool,
}

impl DeleteTrip {
    /// Creates the request with a new id.
    #[must_use]
    pub fn new(trip: &TripId) -> Self {
        Self { trip: trip.clone(), id: new_command_id(), archive: false, force: false }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: CommandId) -> Self {
        self.id = id;
        self
    }

    /// Sets whether to archive the trip.
    #[must_use]
    pub fn archive(mut self, archive: bool) -> Self {
        self.archive = archive;
        self
    }

    /// Sets whether to remove a trip that has holds or bookings.
    #[must_use]
    pub fn force(mut self, force: bool) -> Self {
        self.force = force;
        self
    }

    pub(crate) fn into_request(self) -> pb::DeleteTripRequest {
        pb::DeleteTripRequest {
            trip_id: self.trip.as_str().to_owned(),
            command_id: command_bytes(self.id),
            archive: self.archive,
            force: self.force,
        }
    }
}

/// Creates, replaces or removes a sales channel.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct SetChannel {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key.
    pub id: CommandId,
    /// The channel and its allocation.
    pub channel: pb::Channel,
    /// The `names_id` that the trip must have, or 0 to skip the check.
    pub if_names: u64,
}

impl SetChannel {
    /// Creates the request with a new id.
    #[must_use]
    pub fn new(trip: &TripId, channel: pb::Channel) -> Self {
        Self { trip: trip.clone(), id: new_command_id(), channel, if_names: 0 }
    }

    /// Removes a channel, which puts its unsold places on general sale.
    #[must_use]
    pub fn remove(trip: &TripId, name: impl Into<String>) -> Self {
        Self::new(trip, pb::Channel { name: name.into(), ..Default::default() })
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: CommandId) -> Self {
        self.id = id;
        self
    }

    /// See [`HoldWith::if_names`](crate::HoldWith::if_names).
    #[must_use]
    pub fn if_names(mut self, names_id: u64) -> Self {
        self.if_names = names_id;
        self
    }

    pub(crate) fn into_request(self) -> pb::SetChannelRequest {
        pb::SetChannelRequest {
            trip_id: self.trip.as_str().to_owned(),
            command_id: command_bytes(self.id),
            channel: Some(self.channel),
            if_names: self.if_names,
        }
    }
}

/// Gives a booking to another buyer.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Transfer {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key.
    pub id: CommandId,
    /// The booking.
    pub hold: HoldId,
    /// The new buyer.
    pub buyer: BuyerId,
    /// The expected fencing token, or `None` to skip the check.
    pub fence: Option<Fence>,
    /// The new buyer's entitlements. Build the mask with [`crate::attribute_bits`].
    pub entitlements: u32,
    /// The `revision` that the booking must have, or 0 to skip the check.
    pub if_revision: u64,
}

impl Transfer {
    /// Creates the request with a new id.
    #[must_use]
    pub fn new(trip: &TripId, hold: HoldId, buyer: BuyerId) -> Self {
        Self {
            trip: trip.clone(),
            id: new_command_id(),
            hold,
            buyer,
            fence: None,
            entitlements: 0,
            if_revision: 0,
        }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: CommandId) -> Self {
        self.id = id;
        self
    }

    /// Sets the expected fencing token.
    #[must_use]
    pub fn fence(mut self, fence: Fence) -> Self {
        self.fence = Some(fence);
        self
    }

    /// Sets the new buyer's entitlements.
    #[must_use]
    pub fn entitlements(mut self, entitlements: u32) -> Self {
        self.entitlements = entitlements;
        self
    }

    /// See [`CancelWith::if_revision`](crate::CancelWith::if_revision).
    #[must_use]
    pub fn if_revision(mut self, revision: u64) -> Self {
        self.if_revision = revision;
        self
    }

    pub(crate) fn into_request(self) -> pb::TransferRequest {
        pb::TransferRequest {
            trip_id: self.trip.as_str().to_owned(),
            command_id: command_bytes(self.id),
            hold_id: hold_bytes(self.hold),
            buyer_id: self.buyer.as_str().to_owned(),
            fence: self.fence.map_or(0, Fence::get),
            entitlements: self.entitlements,
            if_revision: self.if_revision,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_that_keeps_bookings_never_lets_an_older_node_end_them() {
        let update = UpdateTrip::new(&TripId::new("trip").unwrap(), pb::TripUpdate::default());
        let request = update.force(true).displace(true).into_request();
        assert_eq!((request.displace, request.force), (true, false));
    }
}
