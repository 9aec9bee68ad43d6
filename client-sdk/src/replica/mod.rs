//! A copy of one trip, rebuilt from the change feed or from a watch.

mod change;
mod definition;
pub(crate) mod event;
mod seats;

use std::collections::BTreeMap;

use bytes::Bytes;
use proto::ids::{HoldId, Legs};
use proto::pb::{self, ChangeKind, SeatState};

use self::event::{Event, Gap};
use self::seats::{ALL_LEGS, Seats};
use crate::request::wire_legs;

/// A trip's definition, and the owner of every place on every leg. Does no I/O.
///
/// Give it the trip's feed from its `OPENED` change on, or the events of a watch
/// [with owners](crate::Watch::with_owners). The feed can also continue from such a snapshot.
///
/// Each segment of a booking is an owner. A displaced booking is none while it has no place.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TripReplica {
    trip_id: String,
    incarnation: u64,
    version: u64,
    /// The log position of the last change or snapshot.
    position: u64,
    title: String,
    stops: Vec<pb::Stop>,
    rules: pb::SaleRules,
    source: u64,
    source_key: String,
    suspensions: Vec<pb::Suspension>,
    zones: Vec<pb::Zone>,
    channels: BTreeMap<String, pb::Channel>,
    classes: Vec<pb::FareClass>,
    seats: Seats,
    owners: BTreeMap<Bytes, pb::Owner>,
    exact: bool,
    frozen: bool,
    closed: bool,
    cancelled: bool,
    removed: bool,
    /// Before cluster version 4: the state of the places just swapped out.
    swapping: Option<SeatState>,
}

/// Why a [`TripReplica`] cannot apply a change of the feed. The replica is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReplicaError {
    /// Earlier changes are missing.
    #[error(transparent)]
    Gap(#[from] Gap),
    /// The change belongs to the trip with this id.
    #[error("the change belongs to another trip, {0}")]
    OtherTrip(String),
    /// The change or the replica lacks data. Continue from the snapshot of a watch with owners.
    #[error("cannot rebuild the trip: {0}")]
    Incomplete(&'static str),
}

impl TripReplica {
    /// Applies an event of a watch.
    ///
    /// # Errors
    /// Fails if a change is out of sequence, which never happens with a [`Watch`](crate::Watch).
    pub fn apply(&mut self, event: &Event) -> Result<(), Gap> {
        match event {
            Event::Snapshot(trip) => *self = Self::of_snapshot(trip),
            Event::Change(change) => {
                self.check_next(change)?;
                self.advance(change);
            }
        }
        Ok(())
    }

    /// Applies a change of the feed. `OPENED` restarts the replica, and a change that is delivered
    /// again is ignored.
    ///
    /// # Errors
    /// See [`ReplicaError`].
    pub fn apply_feed(&mut self, record: &pb::FeedChange) -> Result<(), ReplicaError> {
        let change =
            record.change.as_ref().ok_or(ReplicaError::Incomplete("the change is empty"))?;
        if !self.trip_id.is_empty() && record.trip_id != self.trip_id {
            return Err(ReplicaError::OtherTrip(record.trip_id.clone()));
        }
        // Versions restart when a trip is opened again, but log positions do not.
        let position = change.position.unwrap_or_default().index;
        if position < self.incarnation
            || position <= self.position && change.version <= self.version
        {
            return Ok(());
        }
        if change.kind() == ChangeKind::Opened {
            let mut opened =
                Self { trip_id: record.trip_id.clone(), exact: true, ..Self::default() };
            opened.redefine(record)?;
            *self = opened;
        } else {
            self.check_next(change)?;
            if change.kind() == ChangeKind::Updated {
                self.redefine(record)?;
            }
        }
        self.advance(change);
        Ok(())
    }

    fn check_next(&self, change: &pb::Change) -> Result<(), Gap> {
        let gap = Gap { after: self.version, found: change.version };
        if change.version == self.version + 1 { Ok(()) } else { Err(gap) }
    }

    /// The version of the last change.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Distinguishes trips that had the same id at different times.
    #[must_use]
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// The display title.
    #[must_use]
    pub fn title(&self) -> &str {
        &self.title
    }

    /// The stops that legs refer to.
    #[must_use]
    pub fn stops(&self) -> &[pb::Stop] {
        &self.stops
    }

    /// The sale rules.
    #[must_use]
    pub fn rules(&self) -> &pb::SaleRules {
        &self.rules
    }

    /// The tag of the trip's origin, and its key there.
    #[must_use]
    pub fn source(&self) -> (u64, &str) {
        (self.source, &self.source_key)
    }

    /// What is off sale, and why.
    #[must_use]
    pub fn suspensions(&self) -> &[pb::Suspension] {
        &self.suspensions
    }

    /// The zones of the layout.
    #[must_use]
    pub fn zones(&self) -> &[pb::Zone] {
        &self.zones
    }

    /// Whether all owners and their legs are known. A snapshot without owners lacks them.
    #[must_use]
    pub fn is_exact(&self) -> bool {
        self.exact
    }

    /// Whether the sale is paused.
    #[must_use]
    pub fn is_frozen(&self) -> bool {
        self.frozen
    }

    /// Whether the sale is permanently closed.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.closed
    }

    /// Whether the trip is cancelled.
    #[must_use]
    pub fn is_cancelled(&self) -> bool {
        self.cancelled
    }

    /// Whether the trip was deleted or archived. Archived bookings remain as owners.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        self.removed
    }

    /// The sales channels, ordered by name and without `used`.
    pub fn channels(&self) -> impl Iterator<Item = &pb::Channel> {
        self.channels.values()
    }

    /// The fare classes, ordered by zone and then cheapest first, without `used` and `available`.
    #[must_use]
    pub fn classes(&self) -> &[pb::FareClass] {
        &self.classes
    }

    /// Every hold, booking and block that has places, ordered by id.
    pub fn owners(&self) -> impl Iterator<Item = &pb::Owner> {
        self.owners.values()
    }

    /// A live hold, booking or block.
    #[must_use]
    pub fn owner(&self, id: HoldId) -> Option<&pb::Owner> {
        self.owners.get(&id.as_bytes()[..])
    }

    /// The seats of the layout in order, each with the state of its least available leg.
    pub fn seats(&self) -> impl Iterator<Item = &pb::SeatInfo> {
        self.seats.iter().map(|seat| &seat.info)
    }

    /// A seat by its number.
    #[must_use]
    pub fn seat(&self, number: u32) -> Option<&pb::SeatInfo> {
        self.seats.get(number).map(|seat| &seat.info)
    }

    /// A seat's state on the least available of `legs`, or of all legs.
    #[must_use]
    pub fn seat_state(&self, number: u32, legs: Option<Legs>) -> Option<SeatState> {
        Some(self.seats.get(number)?.state(wire_legs(legs).unwrap_or(ALL_LEGS)))
    }

    /// The places of a zone that are free on all of `legs`, or on the whole trip. Unsold places of
    /// channels count as free. `None` if the zone is unknown or the replica is not exact.
    #[must_use]
    pub fn free(&self, zone: &str, legs: Option<Legs>) -> Option<u32> {
        let found = self.zones.iter().find(|found| self.exact && found.name == zone)?;
        let legs = wire_legs(legs).unwrap_or(ALL_LEGS);
        let Some(capacity) = found.general_admission_capacity else {
            let seats = self.seats.iter().filter(|seat| seat.info.zone == zone);
            return Some(seats.filter(|seat| seat.state(legs) == SeatState::Free).count() as u32);
        };
        let mut taken = vec![0; self.stops.len()];
        for owner in self.owners().filter(|owner| owner.zone == zone) {
            let own = owner.legs.unwrap_or(ALL_LEGS);
            let from = own.from.max(legs.from) as usize;
            let to = own.to.min(legs.to) as usize;
            taken.iter_mut().take(to).skip(from).for_each(|count| *count += owner.quantity);
        }
        Some(capacity.saturating_sub(taken.into_iter().max().unwrap_or(0)))
    }
}
