//! A hold, booking or block that a restore has to seat, and the result.

use proto::ids::{LogPosition, Timestamp};

use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::model::{Claim, HoldState, Record, Ride, Seating};

/// A hold, block or booking with all its segments.
pub(super) struct Group<'a> {
    pub(super) segments: Vec<Segment<'a>>,
    /// How the layout and stops that the claims refer to relate to those of the backup.
    pub(super) basis: &'a Redefinition,
    /// Whether it chose its places after the mistake.
    pub(super) is_later: bool,
    pub(super) presence: Presence<'a>,
    /// Its ride in the numbering of the backup, if it is planned as a whole. Without places it is
    /// then displaced, and does not end.
    pub(super) ride: Option<&'a Ride>,
}

/// What the present trip has of a [`Group`].
pub(super) enum Presence<'a> {
    /// A record for each segment, unless the group has a ride.
    Live {
        state: HoldState,
        /// Whether an earlier restore has placed it, so that it keeps its places in any case.
        is_settled: bool,
    },
    /// A booking whose segments an update has joined. A step cannot divide a ride, so these records
    /// end, and the segments return.
    Joined(Vec<&'a Record>),
    /// Nothing. It is a booking or block that is to return.
    Ended,
}

pub(super) struct Segment<'a> {
    pub(super) claim: Claim,
    /// Its live record; `None` if it is to return, or its booking has other segments now.
    pub(super) present: Option<&'a Record>,
}

impl Segment<'_> {
    pub(super) fn returning(claim: Claim) -> Self {
        Self { claim, present: None }
    }
}

impl Group<'_> {
    pub(super) fn is_unpaid(&self) -> bool {
        matches!(self.presence, Presence::Live { state, .. } if state.can_expire())
    }

    pub(super) fn is_settled(&self) -> bool {
        matches!(self.presence, Presence::Live { is_settled: true, .. })
    }

    /// Whether it is live, and none of its segments occupies a place.
    pub(super) fn is_unseated(&self) -> bool {
        self.segments.iter().all(|one| one.present.is_some_and(Record::is_unseated))
    }

    pub(super) fn is_booking(&self) -> bool {
        !self.is_unpaid() && !self.segments[0].claim.is_block
    }
}

/// Where a [`Group`] goes.
#[derive(Clone, Default)]
pub(super) struct Seated {
    /// One for each segment; `None` if there is no room.
    pub(super) seatings: Option<Vec<Seating>>,
    /// `None` if it gets what it chose.
    pub(super) conflict: Option<Conflict>,
}

/// Why a [`Group`] does not get what it chose.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Conflict {
    /// It cannot have its places, for this reason.
    Places(&'static str),
    /// It loses a unit that was sold whole, which needs consent.
    LostUnit,
}

impl Conflict {
    pub(super) fn reason(self) -> &'static str {
        match self {
            Self::Places(reason) => reason,
            Self::LostUnit => "its party no longer has a table or compartment to itself",
        }
    }
}

/// A record for the rules of reseating, which ignore its time and position.
pub(super) fn record_of(claim: &Claim) -> Record {
    claim.to_record(Timestamp::default(), LogPosition::default())
}
