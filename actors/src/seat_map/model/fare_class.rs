//! Fare classes: limits on the places that are sold at one fare.

use std::collections::BTreeMap;

use proto::ids::{Legs, Timestamp, ZoneNo};

use super::invalid_option::InvalidOption;
use super::limits::{MAX_CLASS_CHANGES, MAX_CLASS_NAME_BYTES, MAX_ZONE_NAME_BYTES};

/// The entry of a fare class for one zone, or for all zones together.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct FareClass {
    /// Unique together with `zone`.
    #[prost(string, tag = "1")]
    pub name: String,
    /// Empty for all zones.
    #[prost(string, tag = "2")]
    pub zone: String,
    /// Places per leg; `None` for no limit.
    #[prost(uint32, optional, tag = "3")]
    pub limit: Option<u32>,
    /// The legs that have another limit.
    #[prost(btree_map = "uint32, uint32", tag = "4")]
    pub leg_limits: BTreeMap<u32, u32>,
    /// Lower is cheaper.
    #[prost(uint32, tag = "5")]
    pub rank: u32,
    /// Whether it shares its limit with the dearer nested classes of its zone, and may use the
    /// unsold places of the cheaper ones.
    #[prost(bool, tag = "6")]
    pub nested: bool,
    /// The start of its sale, in Unix milliseconds.
    #[prost(uint64, tag = "7")]
    pub opens_at_ms: u64,
    /// The exclusive end of its sale, in Unix milliseconds; 0 for none.
    #[prost(uint64, tag = "8")]
    pub closes_at_ms: u64,
    /// Whether it takes no new holds. Its limits still count for the other nested classes.
    #[prost(bool, tag = "9")]
    pub closed: bool,
    /// The single legs on which it is closed, ascending. Empty if `closed` is set.
    #[prost(uint32, repeated, tag = "10")]
    pub closed_legs: Vec<u32>,
}

impl FareClass {
    /// The limit on one leg.
    pub fn limit_on(&self, leg: u16) -> Option<u32> {
        self.leg_limits.get(&leg.into()).copied().or(self.limit)
    }

    /// Whether it is closed on one leg.
    pub fn is_closed_on(&self, leg: u16) -> bool {
        self.closed || self.closed_legs.binary_search(&leg.into()).is_ok()
    }

    /// Whether it is closed on any of the legs.
    #[inline]
    pub(crate) fn is_closed_within(&self, legs: Legs) -> bool {
        let first = self.closed_legs.partition_point(|&leg| leg < legs.from().into());
        self.closed || self.closed_legs.get(first).is_some_and(|&leg| leg < legs.to().into())
    }

    /// The number of its limits and closures for single legs.
    pub(crate) fn leg_settings(&self) -> usize {
        self.leg_limits.len() + self.closed_legs.len()
    }

    /// Whether its sale window has ended.
    pub(crate) fn has_closed(&self, at: Timestamp) -> bool {
        self.closes_at_ms != 0 && self.closes_at_ms <= at.as_unix_ms()
    }

    /// Whether `at` is in its sale window.
    pub(crate) fn is_on_sale(&self, at: Timestamp) -> bool {
        self.opens_at_ms <= at.as_unix_ms() && !self.has_closed(at)
    }
}

/// Creates, changes or removes a [`FareClass`]. `None` keeps the current value.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct ClassUpdate {
    /// See [`FareClass::name`].
    #[prost(string, tag = "1")]
    pub name: String,
    /// See [`FareClass::zone`].
    #[prost(string, tag = "2")]
    pub zone: String,
    /// The limit between the two stops, or on all legs if both are 0.
    #[prost(uint32, optional, tag = "3")]
    pub limit: Option<u32>,
    /// The index of the stop from which `limit` and `closed` apply.
    #[prost(uint32, tag = "4")]
    pub from_stop: u32,
    /// The index of the stop up to which they apply.
    #[prost(uint32, tag = "5")]
    pub to_stop: u32,
    /// Removes all limits.
    #[prost(bool, tag = "6")]
    pub unlimited: bool,
    /// See [`FareClass::rank`].
    #[prost(uint32, optional, tag = "7")]
    pub rank: Option<u32>,
    /// See [`FareClass::nested`].
    #[prost(bool, optional, tag = "8")]
    pub nested: Option<bool>,
    /// See [`FareClass::opens_at_ms`].
    #[prost(uint64, optional, tag = "9")]
    pub opens_at_ms: Option<u64>,
    /// See [`FareClass::closes_at_ms`].
    #[prost(uint64, optional, tag = "10")]
    pub closes_at_ms: Option<u64>,
    /// Removes the entry. The other fields are then ignored.
    #[prost(bool, tag = "11")]
    pub remove: bool,
    /// Closes or opens the class between the two stops, or on all legs if both are 0.
    #[prost(bool, optional, tag = "12")]
    pub closed: Option<bool>,
}

impl ClassUpdate {
    /// Checks what does not depend on the trip.
    pub fn validate(&self) -> Result<(), InvalidOption> {
        let invalid = |field, reason: &str| Err(InvalidOption { field, reason: reason.into() });
        InvalidOption::check_text("name", &self.name, MAX_CLASS_NAME_BYTES)?;
        InvalidOption::check_text("zone", &self.zone, MAX_ZONE_NAME_BYTES)?;
        if self.name.is_empty() || self.name.trim() != self.name {
            return invalid("name", "must not be empty, or begin or end with a space");
        }
        if self.unlimited && self.limit.is_some() {
            return invalid("unlimited", "cannot be combined with a limit");
        }
        let changes_legs = self.limit.is_some() || self.closed.is_some() && !self.unlimited;
        if self.names_legs() && (self.from_stop >= self.to_stop || !changes_legs) {
            return invalid("legs", "need a limit, and must end after they begin");
        }
        Ok(())
    }

    /// Such an update creates no entry, because a mistyped name would leave the class on sale.
    pub(crate) fn only_closes_or_opens(&self) -> bool {
        self.closed.is_some()
            && !self.unlimited
            && (self.limit, self.rank, self.nested) == (None, None, None)
            && (self.opens_at_ms, self.closes_at_ms) == (None, None)
    }

    pub(crate) fn names_legs(&self) -> bool {
        (self.from_stop, self.to_stop) != (0, 0)
    }
}

/// Changes of several fare classes, all or none.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct ClassChanges {
    /// Applied in this order.
    #[prost(message, repeated, tag = "1")]
    pub changes: Vec<ClassUpdate>,
    /// Removes all entries first.
    #[prost(bool, tag = "2")]
    pub replace: bool,
}

impl ClassChanges {
    /// Checks what does not depend on the trip.
    pub fn validate(&self) -> Result<(), InvalidOption> {
        let count = self.changes.len();
        let least = usize::from(!self.replace);
        if !(least..=MAX_CLASS_CHANGES).contains(&count) {
            let reason = format!("must have {least} to {MAX_CLASS_CHANGES} entries, not {count}");
            return Err(InvalidOption { field: "changes", reason });
        }
        self.changes.iter().try_for_each(ClassUpdate::validate)
    }
}

/// Why a class cannot sell some places.
pub(crate) enum Obstacle {
    NotInZone(ZoneNo),
    OpensAt(u64),
    HasClosed,
    IsClosed,
    /// The places that it has left.
    SoldOut(u32),
}
