//! Requests that join or leave a waitlist.

use proto::ids::{CommandId, HoldId, TripId};
use proto::pb;

use super::id::new_command_id;
use super::{HoldBest, command_bytes, hold_bytes, wire_legs, wire_ms};

/// Waits for a hold that cannot be granted yet.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct JoinWaitlist {
    /// The hold. Its id also identifies the entry, and its TTL counts from the offer. Its zone may
    /// be general admission.
    pub hold: HoldBest,
    /// The caller's order number.
    pub reference: String,
    /// The sales channel; empty for general sale.
    pub channel: String,
    /// The buyer's entitlements. Build the mask with [`crate::attribute_bits`].
    pub entitlements: u32,
    /// The boarding stop; see [`JoinWaitlist::between`].
    pub from_stop: String,
    /// The alighting stop.
    pub to_stop: String,
    /// The fare class; empty for none.
    pub fare_class: String,
    /// Whether to take the cheapest fare class that is open at the time of the offer.
    pub cheapest_class: bool,
    /// The `names_id` that the trip must have, or 0 to skip the check.
    pub if_names: u64,
    pub(crate) final_refusal: bool,
}

impl JoinWaitlist {
    /// Waits for `hold`.
    #[must_use]
    pub fn new(hold: HoldBest) -> Self {
        Self {
            hold,
            reference: String::new(),
            channel: String::new(),
            entitlements: 0,
            from_stop: String::new(),
            to_stop: String::new(),
            fare_class: String::new(),
            cheapest_class: false,
            if_names: 0,
            final_refusal: false,
        }
    }

    /// Names the stops, like [`HoldWith::between`](crate::HoldWith::between).
    #[must_use]
    pub fn between(mut self, from: impl Into<String>, to: impl Into<String>) -> Self {
        self.from_stop = from.into();
        self.to_stop = to.into();
        self
    }

    /// Sets the caller's order number, which the offer and its changes carry.
    #[must_use]
    pub fn reference(mut self, reference: impl Into<String>) -> Self {
        self.reference = reference.into();
        self
    }

    /// Waits for places of a sales channel's allocation.
    #[must_use]
    pub fn channel(mut self, channel: impl Into<String>) -> Self {
        self.channel = channel.into();
        self
    }

    /// States the restricted seats that the buyer may take.
    #[must_use]
    pub fn entitlements(mut self, entitlements: u32) -> Self {
        self.entitlements = entitlements;
        self
    }

    /// Waits for places in a fare class, also while it is closed.
    #[must_use]
    pub fn fare_class(mut self, name: impl Into<String>) -> Self {
        self.fare_class = name.into();
        self
    }

    /// Takes the cheapest fare class that is open at the time of the offer.
    #[must_use]
    pub fn cheapest_class(mut self, cheapest: bool) -> Self {
        self.cheapest_class = cheapest;
        self
    }

    /// See [`HoldWith::if_names`](crate::HoldWith::if_names).
    #[must_use]
    pub fn if_names(mut self, names_id: u64) -> Self {
        self.if_names = names_id;
        self
    }

    /// See [`HoldWith::final_refusal`](crate::HoldWith::final_refusal).
    #[must_use]
    pub fn final_refusal(mut self, is_wanted: bool) -> Self {
        self.final_refusal = is_wanted;
        self
    }

    pub(crate) fn into_request(self) -> pb::JoinWaitlistRequest {
        let Self { hold, reference, channel, entitlements, from_stop, to_stop, .. } = self;
        pb::JoinWaitlistRequest {
            trip_id: hold.trip.as_str().to_owned(),
            hold_id: hold_bytes(hold.id),
            buyer_id: hold.buyer.as_str().to_owned(),
            quantity: hold.quantity,
            zone: hold.zone,
            require: hold.require,
            avoid: hold.avoid,
            prefer: hold.prefer,
            adjacent: hold.adjacent,
            legs: wire_legs(hold.legs),
            ttl_ms: wire_ms(hold.ttl),
            reference,
            channel,
            entitlements,
            from_stop,
            to_stop,
            fare_class: self.fare_class,
            cheapest_class: self.cheapest_class,
            if_names: self.if_names,
        }
    }
}

/// Removes an entry from a waitlist, or releases its offer.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeaveWaitlist {
    /// The trip.
    pub trip: TripId,
    /// The entry.
    pub hold: HoldId,
    /// The idempotency key.
    pub id: CommandId,
}

impl LeaveWaitlist {
    /// Creates the request with a new id.
    #[must_use]
    pub fn new(trip: &TripId, hold: HoldId) -> Self {
        Self { trip: trip.clone(), hold, id: new_command_id() }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: CommandId) -> Self {
        self.id = id;
        self
    }

    pub(crate) fn into_request(self) -> pb::LeaveWaitlistRequest {
        pb::LeaveWaitlistRequest {
            trip_id: self.trip.as_str().to_owned(),
            hold_id: hold_bytes(self.hold),
            command_id: command_bytes(self.id),
        }
    }
}
