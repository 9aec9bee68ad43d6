//! The requests that set fare classes.

use proto::ids::{CommandId, Legs, Timestamp, TripId};
use proto::pb;

use super::id::new_command_id;
use super::{command_bytes, wire_legs};

/// Creates, changes or removes a fare class, also during the sale.
///
/// Settings that are not given keep their value. A new class has no limit and no sale window, is
/// not nested, and is the most expensive.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SetClass {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key.
    pub id: CommandId,
    /// The name of the class.
    pub name: String,
    /// The zone of this entry. Empty counts the places of all zones together.
    pub zone: String,
    /// Places per leg.
    pub limit: Option<u32>,
    /// The legs that `limit` and `closed` apply to, or `None` for all legs.
    pub legs: Option<Legs>,
    /// Removes the limits of all legs.
    pub unlimited: bool,
    /// Lower is cheaper.
    pub rank: Option<u32>,
    /// Whether the class may also use the unsold places of cheaper nested classes.
    pub nested: Option<bool>,
    /// The start of the sale window. Time 0 removes the bound.
    pub opens_at: Option<Timestamp>,
    /// The exclusive end of the sale window. Time 0 removes the bound.
    pub closes_at: Option<Timestamp>,
    /// Removes the entry. Its holds and bookings stay.
    pub remove: bool,
    /// Closes or opens the class.
    pub closed: Option<bool>,
    /// The `names_id` that the trip must have, or 0 to skip the check.
    pub if_names: u64,
}

impl SetClass {
    /// Creates the request with a new id.
    #[must_use]
    pub fn new(trip: &TripId, name: impl Into<String>) -> Self {
        Self {
            trip: trip.clone(),
            id: new_command_id(),
            name: name.into(),
            zone: String::new(),
            limit: None,
            legs: None,
            unlimited: false,
            rank: None,
            nested: None,
            opens_at: None,
            closes_at: None,
            remove: false,
            closed: None,
            if_names: 0,
        }
    }

    /// Removes a class, or with [`SetClass::zone`] its entry for one zone.
    #[must_use]
    pub fn remove(trip: &TripId, name: impl Into<String>) -> Self {
        Self { remove: true, ..Self::new(trip, name) }
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: CommandId) -> Self {
        self.id = id;
        self
    }

    /// Selects the entry for one zone.
    #[must_use]
    pub fn zone(mut self, zone: impl Into<String>) -> Self {
        self.zone = zone.into();
        self
    }

    /// Sets the places per leg. Existing holds and bookings stay, even above it.
    #[must_use]
    pub fn limit(mut self, limit: u32) -> Self {
        self.limit = Some(limit);
        self
    }

    /// Applies the limit or closure only to these legs.
    #[must_use]
    pub fn legs(mut self, legs: Legs) -> Self {
        self.legs = Some(legs);
        self
    }

    /// Sets whether to remove the limits of all legs.
    #[must_use]
    pub fn unlimited(mut self, unlimited: bool) -> Self {
        self.unlimited = unlimited;
        self
    }

    /// Closes the class to new holds, or opens it again. Unlike a limit of 0, this also stops a
    /// nested class, and leaves its places to the dearer ones.
    #[must_use]
    pub fn closed(mut self, closed: bool) -> Self {
        self.closed = Some(closed);
        self
    }

    /// Sets the rank. Lower is cheaper.
    #[must_use]
    pub fn rank(mut self, rank: u32) -> Self {
        self.rank = Some(rank);
        self
    }

    /// Sets whether the class is nested.
    #[must_use]
    pub fn nested(mut self, nested: bool) -> Self {
        self.nested = Some(nested);
        self
    }

    /// Sets the start of the sale window.
    #[must_use]
    pub fn opens_at(mut self, opens_at: Timestamp) -> Self {
        self.opens_at = Some(opens_at);
        self
    }

    /// Sets the end of the sale window.
    #[must_use]
    pub fn closes_at(mut self, closes_at: Timestamp) -> Self {
        self.closes_at = Some(closes_at);
        self
    }

    /// See [`HoldWith::if_names`](crate::HoldWith::if_names).
    #[must_use]
    pub fn if_names(mut self, names_id: u64) -> Self {
        self.if_names = names_id;
        self
    }

    pub(crate) fn into_request(self) -> pb::SetClassRequest {
        pb::SetClassRequest {
            trip_id: self.trip.as_str().to_owned(),
            command_id: command_bytes(self.id),
            name: self.name,
            zone: self.zone,
            limit: self.limit,
            legs: wire_legs(self.legs),
            unlimited: self.unlimited,
            rank: self.rank,
            nested: self.nested,
            opens_at_ms: self.opens_at.map(Timestamp::as_unix_ms),
            closes_at_ms: self.closes_at.map(Timestamp::as_unix_ms),
            remove: self.remove,
            closed: self.closed,
            if_names: self.if_names,
        }
    }
}

/// Changes several fare classes, all or none.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SetClasses {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key.
    pub id: CommandId,
    /// Changes of the same trip, applied in order. Their ids are ignored.
    pub changes: Vec<SetClass>,
    /// Removes all entries first.
    pub replace: bool,
    /// The `names_id` that the trip must have, or 0 to skip the check.
    pub if_names: u64,
}

impl SetClasses {
    /// Creates the request with a new id.
    #[must_use]
    pub fn new(trip: &TripId, changes: impl IntoIterator<Item = SetClass>) -> Self {
        let changes = changes.into_iter().collect();
        Self { trip: trip.clone(), id: new_command_id(), changes, replace: false, if_names: 0 }
    }

    /// Replaces the trip's classes with these, for example those that another trip lists.
    #[must_use]
    pub fn copy(trip: &TripId, classes: &[pb::FareClass]) -> Self {
        let mut changes = Vec::new();
        for class in classes {
            let entry = || SetClass::new(trip, &class.name).zone(&class.zone);
            // The cluster refuses a leg that the trip does not have.
            let on_leg = |leg: u32| {
                let leg = leg.min(u32::from(u16::MAX - 1)) as u16;
                Legs::new(leg, leg + 1).map(|legs| entry().legs(legs)).ok()
            };
            changes.push(SetClass {
                limit: class.limit,
                unlimited: class.limit.is_none(),
                opens_at: Some(Timestamp::from_unix_ms(class.opens_at_ms)),
                closes_at: Some(Timestamp::from_unix_ms(class.closes_at_ms)),
                closed: class.closed.then_some(true),
                ..entry().rank(class.rank).nested(class.nested)
            });
            changes.extend(
                class.leg_limits.iter().filter_map(|it| Some(on_leg(it.leg)?.limit(it.limit))),
            );
            changes.extend(
                class.closed_legs.iter().filter_map(|&leg| Some(on_leg(leg)?.closed(true))),
            );
        }
        Self::new(trip, changes).replace(true)
    }

    /// Sets the id, for example to retry an earlier request.
    #[must_use]
    pub fn id(mut self, id: CommandId) -> Self {
        self.id = id;
        self
    }

    /// Sets whether to remove all entries first. Holds and bookings count again in those that return.
    #[must_use]
    pub fn replace(mut self, replace: bool) -> Self {
        self.replace = replace;
        self
    }

    /// See [`HoldWith::if_names`](crate::HoldWith::if_names).
    #[must_use]
    pub fn if_names(mut self, names_id: u64) -> Self {
        self.if_names = names_id;
        self
    }

    pub(crate) fn into_request(self) -> pb::SetClassesRequest {
        pb::SetClassesRequest {
            trip_id: self.trip.as_str().to_owned(),
            command_id: command_bytes(self.id),
            changes: self.changes.into_iter().map(SetClass::into_request).collect(),
            replace: self.replace,
            if_names: self.if_names,
        }
    }
}
