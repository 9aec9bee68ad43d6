//! Optional fields that every kind of hold accepts.

use std::time::Duration;

use bytes::Bytes;
use proto::ids::{BuyerId, HoldId, Legs, TripId};
use proto::pb;
use proto::pb::bundle_part::Hold as Part;
use proto::pb::pipeline_command::Command;

use super::{Hold, HoldBest, HoldQuantity, Request, hold_bytes, wire_legs, wire_ms};

/// A hold of any kind with optional fields. Send it with [`hold`](crate::Client::hold).
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct HoldWith {
    pub(crate) trip: TripId,
    pub(crate) id: HoldId,
    pub(crate) final_refusal: bool,
    command: Command,
}

/// Sets a field that all kinds of hold have.
macro_rules! set {
    ($hold:ident . $field:ident = $value:expr) => {
        match &mut $hold.command {
            Command::Hold(hold) => hold.$field = $value,
            Command::HoldBest(hold) => hold.$field = $value,
            Command::HoldQuantity(hold) => hold.$field = $value,
            _ => unreachable!("built only from holds"),
        }
    };
}

impl HoldWith {
    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: HoldId) -> Self {
        self.id = id;
        set!(self.hold_id = hold_bytes(id));
        self
    }

    /// Makes the cluster store a refusal under the hold's id, so that no copy of the request can be
    /// granted later. Use it with an id that another process may have sent before it crashed.
    ///
    /// Such a refusal costs a log write, and the id cannot be used again. The cluster cannot store
    /// every refusal, such as that of a missing trip: see [`Error::is_final`](crate::Error::is_final).
    #[must_use]
    pub fn final_refusal(mut self, is_wanted: bool) -> Self {
        self.final_refusal = is_wanted;
        self
    }

    /// Sets the buyer.
    #[must_use]
    pub fn buyer(mut self, buyer: BuyerId) -> Self {
        set!(self.buyer_id = buyer.as_str().to_owned());
        self
    }

    /// Sets the legs.
    #[must_use]
    pub fn legs(mut self, legs: Legs) -> Self {
        set!(self.legs = wire_legs(Some(legs)));
        self
    }

    /// Sets the time to live.
    #[must_use]
    pub fn ttl(mut self, ttl: Duration) -> Self {
        set!(self.ttl_ms = wire_ms(Some(ttl)));
        self
    }

    /// Names the boarding and alighting stop, each by id, else station, else name. An empty text is
    /// that end of the trip.
    ///
    /// If the hold also has legs, it fails with `VERSION_MISMATCH` unless they connect these stops.
    #[must_use]
    pub fn between(mut self, from: impl Into<String>, to: impl Into<String>) -> Self {
        set!(self.from_stop = from.into());
        set!(self.to_stop = to.into());
        self
    }

    /// Fails with `NAMES_CHANGED` unless the trip has this `names_id`, so that the seats, zone and
    /// legs mean what they did when the trip was read. 0 skips the check.
    ///
    /// A granted hold is replayed whatever this value, and a refused id can be used again.
    #[must_use]
    pub fn if_names(mut self, names_id: u64) -> Self {
        set!(self.if_names = names_id);
        self
    }

    /// Sets the caller's order number, which `get_hold` returns. At most 128 bytes.
    #[must_use]
    pub fn reference(mut self, reference: impl Into<String>) -> Self {
        set!(self.reference = reference.into());
        self
    }

    /// Takes the places from a sales channel's allocation.
    #[must_use]
    pub fn channel(mut self, channel: impl Into<String>) -> Self {
        set!(self.channel = channel.into());
        self
    }

    /// States the restricted seats that the buyer may take, as a mask from
    /// [`crate::attribute_bits`]. Has no effect on general admission.
    #[must_use]
    pub fn entitlements(mut self, entitlements: u32) -> Self {
        match &mut self.command {
            Command::Hold(hold) => hold.entitlements = entitlements,
            Command::HoldBest(hold) => hold.entitlements = entitlements,
            _ => {}
        }
        self
    }

    /// Exempts the hold from the rule `close_at_departure`.
    #[must_use]
    pub fn after_departure(mut self, allowed: bool) -> Self {
        set!(self.after_departure = allowed);
        self
    }

    /// Counts the places against a fare class. Fails with `CLASS_CLOSED` unless the class is open
    /// and has them on every leg.
    #[must_use]
    pub fn fare_class(mut self, name: impl Into<String>) -> Self {
        set!(self.fare_class = name.into());
        self
    }

    /// Takes the cheapest open fare class, which [`Outcome::fare_class`](crate::Outcome) names.
    #[must_use]
    pub fn cheapest_class(mut self, cheapest: bool) -> Self {
        set!(self.cheapest_class = cheapest);
        self
    }

    /// Skips the selection rules, and the limit and sale window of the fare class.
    #[must_use]
    pub fn override_rules(mut self, skip: bool) -> Self {
        set!(self.override_rules = skip);
        self
    }

    /// Grants the hold although the sale was closed, for a paid booking that a restore has lost.
    #[must_use]
    pub fn after_close(mut self, allowed: bool) -> Self {
        set!(self.after_close = allowed);
        self
    }

    /// Grants the hold although its buyer then exceeds the trip's limit per buyer, for places that
    /// replace others.
    #[must_use]
    pub fn override_buyer_limit(mut self, allowed: bool) -> Self {
        set!(self.override_buyer_limit = allowed);
        self
    }

    /// Lets the party change seats if none are free for the whole ride; see
    /// [`Outcome::segments`](crate::Outcome::segments). Affects only a [`HoldBest`].
    #[must_use]
    pub fn split_seats(mut self, allowed: bool) -> Self {
        if let Command::HoldBest(hold) = &mut self.command {
            hold.split_seats = allowed;
        }
        self
    }

    /// Converts to a part of a bundle. The hold's own id is left out, so that a bundle that is
    /// built again is the same request.
    pub(super) fn into_part(mut self) -> pb::BundlePart {
        set!(self.hold_id = Bytes::new());
        let hold = match self.command {
            Command::Hold(hold) => Part::Seats(hold),
            Command::HoldBest(hold) => Part::Best(hold),
            Command::HoldQuantity(hold) => Part::Quantity(hold),
            _ => unreachable!("built only from holds"),
        };
        pb::BundlePart { hold: Some(hold) }
    }

    /// The seats requested by name.
    pub(crate) fn seats(&self) -> Vec<String> {
        if let Command::Hold(hold) = &self.command { hold.seats.clone() } else { Vec::new() }
    }
}

macro_rules! from_holds {
    ($($name:ident),+) => {$(
        impl $name {
            /// See [`HoldWith::between`].
            #[must_use]
            pub fn between(self, from: impl Into<String>, to: impl Into<String>) -> HoldWith {
                HoldWith::from(self).between(from, to)
            }

            /// See [`HoldWith::if_names`].
            #[must_use]
            pub fn if_names(self, names_id: u64) -> HoldWith {
                HoldWith::from(self).if_names(names_id)
            }

            /// See [`HoldWith::final_refusal`].
            #[must_use]
            pub fn final_refusal(self, is_wanted: bool) -> HoldWith {
                HoldWith::from(self).final_refusal(is_wanted)
            }

            /// See [`HoldWith::reference`].
            #[must_use]
            pub fn reference(self, reference: impl Into<String>) -> HoldWith {
                HoldWith::from(self).reference(reference)
            }

            /// See [`HoldWith::channel`].
            #[must_use]
            pub fn channel(self, channel: impl Into<String>) -> HoldWith {
                HoldWith::from(self).channel(channel)
            }

            /// See [`HoldWith::entitlements`].
            #[must_use]
            pub fn entitlements(self, entitlements: u32) -> HoldWith {
                HoldWith::from(self).entitlements(entitlements)
            }

            /// See [`HoldWith::fare_class`].
            #[must_use]
            pub fn fare_class(self, name: impl Into<String>) -> HoldWith {
                HoldWith::from(self).fare_class(name)
            }

            /// See [`HoldWith::cheapest_class`].
            #[must_use]
            pub fn cheapest_class(self, cheapest: bool) -> HoldWith {
                HoldWith::from(self).cheapest_class(cheapest)
            }
        }

        impl From<$name> for HoldWith {
            fn from(hold: $name) -> Self {
                Self {
                    trip: hold.trip.clone(),
                    id: hold.id,
                    final_refusal: false,
                    command: hold.into_command(),
                }
            }
        }
    )+};
}

from_holds!(Hold, HoldBest, HoldQuantity);

impl HoldBest {
    /// See [`HoldWith::split_seats`].
    #[must_use]
    pub fn split_seats(self, allowed: bool) -> HoldWith {
        HoldWith::from(self).split_seats(allowed)
    }
}

impl Request for HoldWith {
    fn trip(&self) -> &TripId {
        &self.trip
    }

    fn into_command(self) -> Command {
        self.command
    }
}
