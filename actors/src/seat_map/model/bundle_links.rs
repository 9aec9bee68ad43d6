//! What each part knows about its bundle from cluster version 5 on.

use proto::ids::{CommandId, TripId};
use proto::limits::MAX_BUNDLE_TRIPS;

/// Lets any part find the others. Every part has a copy, so each list is one string of ids that
/// are separated by spaces.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct BundleLinks {
    #[prost(string, tag = "1")]
    held: String,
    #[prost(string, tag = "2")]
    added: String,
    /// The season of a ticket, and empty for another bundle. `None` if it was not recorded.
    #[prost(string, optional, tag = "3")]
    pub season: Option<String>,
    #[prost(string, tag = "4")]
    ending: String,
}

impl BundleLinks {
    /// For a bundle that was held on these trips.
    pub fn new(trips: &[String], season: Option<String>) -> Self {
        Self { held: trips.join(" "), season, ..Self::default() }
    }

    /// For an exchange that also has parts without new places on these trips.
    #[must_use]
    pub fn with_ending(self, trips: &[String]) -> Self {
        Self { ending: trips.join(" "), ..self }
    }

    /// Whether the part on the trip only ends bookings.
    pub fn is_ending(&self, trip: &str) -> bool {
        self.ending.split_whitespace().any(|own| own == trip)
    }

    /// The trips of the hold, in the order of its request.
    pub fn held(&self) -> impl Iterator<Item = &str> {
        self.held.split_whitespace()
    }

    /// The trips of the hold, those that were added, and those on which it only ends bookings.
    pub fn trips(&self) -> impl Iterator<Item = &str> {
        self.held().chain(self.added.split_whitespace()).chain(self.ending.split_whitespace())
    }

    /// Adds a trip, unless it is listed.
    pub fn add(&mut self, trip: &str) {
        if self.trips().all(|own| own != trip) {
            self.added.extend([if self.added.is_empty() { "" } else { " " }, trip]);
        }
    }

    /// Adds what another part of the same bundle knows. Returns whether any of it was new.
    pub fn merge(&mut self, other: &Self) -> bool {
        let before = (self.added.len(), self.season.is_some());
        other.added.split_whitespace().for_each(|trip| self.add(trip));
        self.season = self.season.take().or_else(|| other.season.clone());
        before != (self.added.len(), self.season.is_some())
    }

    /// Whether its lists are bounded and have valid ids.
    pub fn is_valid(&self) -> bool {
        let is_list = |list: &str, max: usize| {
            list.split(' ').count() <= max && list.split(' ').all(|id| TripId::new(id).is_ok())
        };
        is_list(&self.held, MAX_BUNDLE_TRIPS)
            && (self.added.is_empty() || is_list(&self.added, MAX_BUNDLE_TRIPS))
            && (self.ending.is_empty() || is_list(&self.ending, MAX_BUNDLE_TRIPS))
            && self.season.as_ref().is_none_or(|name| name.is_empty() || is_list(name, 1))
    }
}

/// A command for all parts that has begun. A part that keeps one for too long asks for recovery.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct BundleIntent {
    /// An [`IntentKind`].
    #[prost(enumeration = "IntentKind", tag = "1")]
    pub(super) kind: i32,
    /// The id of an extension or payment.
    #[prost(bytes = "vec", tag = "2")]
    pub(super) command_id: Vec<u8>,
    /// Its time to live or window.
    #[prost(uint64, tag = "3")]
    pub(super) duration_ms: u64,
}

/// The command of a [`BundleIntent`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[non_exhaustive]
pub enum IntentKind {
    /// Releases the bundle, unless a confirm commits first.
    Release = 0,
    /// Cancels the parts that were not transferred.
    Cancel = 1,
    /// Extends every part.
    Extend = 2,
    /// Begins the payment of every part.
    BeginPayment = 3,
    /// Makes a new part known to the others.
    Join = 4,
}

impl From<IntentKind> for BundleIntent {
    fn from(kind: IntentKind) -> Self {
        Self { kind: kind.into(), ..Self::default() }
    }
}

impl BundleIntent {
    /// Whether it announces this command, whose default duration has been filled in.
    pub(crate) fn announces(&self, id: CommandId, duration_ms: u64) -> bool {
        self.command_id == id.as_bytes() && [0, duration_ms].contains(&self.duration_ms)
    }

    pub(super) fn is_valid(&self) -> bool {
        match IntentKind::try_from(self.kind) {
            Ok(IntentKind::Extend | IntentKind::BeginPayment) => {
                CommandId::from_slice(&self.command_id).is_ok()
            }
            kind => kind.is_ok_and(|kind| *self == kind.into()),
        }
    }
}
