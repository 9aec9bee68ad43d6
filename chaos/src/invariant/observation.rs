//! What invariants see in addition to [`super::Event`]s.

use actors::feed::{Definition, FeedChange, FeedInfo};
use actors::ids::{LogPosition, ShardId, TripId};
use actors::seat_map::{Change, Command, EntrySettings, Outcome, OwnerState, ReplyStatus};

/// An observation about entry settings, replay status, deleted trips or the change feed.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub enum Observation<'a> {
    /// Precedes each [`super::Event::Decided`].
    Deciding {
        /// The trip.
        trip: &'a TripId,
        /// The settings of the command's entry.
        settings: EntrySettings,
        /// Outage time since the trip's previous command.
        credit_ms: u64,
        /// The changes of the apply.
        changes: &'a [Change],
    },
    /// A shard answers one copy of a request.
    Replied {
        /// The command.
        command: &'a Command,
        /// The state when the copy reached the shard.
        admission: Admission,
        /// Copies with this id that have reached a shard so far.
        copies: u64,
        /// The position of the outcome.
        position: LogPosition,
        /// The outcome.
        outcome: &'a Outcome,
        /// Its status.
        status: &'a ReplyStatus,
    },
    /// A client is told that a trip does not exist.
    NotFound {
        /// The trip.
        trip: &'a TripId,
        /// Highest position of the trip that any client had seen when the request was first sent.
        floor: LogPosition,
        /// Where the log last opened the trip, if it exists.
        opened_at: Option<LogPosition>,
    },
    /// A replica's final list of trips.
    Listed {
        /// The replica's node.
        node: u64,
        /// Its trips.
        trips: &'a [TripId],
        /// The trips of the replay.
        logged: &'a [TripId],
    },
    /// A replica serves a change from its feed.
    FeedRead {
        /// The replica's node.
        node: u64,
        /// The offset that the reader expects.
        offset: u64,
        /// The change.
        change: &'a FeedChange,
        /// The replay's change at that offset.
        logged: Option<&'a LoggedChange>,
    },
    /// A replica's final feed.
    FeedEnd {
        /// The replica's node.
        node: u64,
        /// The shard.
        shard: ShardId,
        /// Its offsets and groups.
        info: &'a FeedInfo,
        /// The number of changes in the replay.
        logged: u64,
    },
    /// A consumer's claim or commit succeeds.
    Leased {
        /// The shard.
        shard: ShardId,
        /// The group's epoch and offset in the reply.
        state: (u64, u64),
        /// The highest of each that any consumer had seen when the request was sent.
        floor: (u64, u64),
        /// The group has received every change before this offset.
        delivered: u64,
    },
    /// A command adds a change to the feed. Precedes its [`super::Event::Decided`].
    Emitted {
        /// The trip.
        trip: &'a TripId,
        /// The change, without its offset.
        change: &'a FeedChange,
    },
}

impl Observation<'_> {
    pub(super) const REPLIES: &'static str = "replies sent";
    pub(super) const LOOKUPS: &'static str = "missing trips and trip lists";
    pub(super) const CHANGES: &'static str = "changes read";
    pub(super) const LEASES: &'static str = "claims and commits";

    /// The label under which reports count it.
    pub(super) fn unit(&self) -> Option<&'static str> {
        match self {
            Self::Deciding { .. } | Self::Emitted { .. } | Self::FeedEnd { .. } => None,
            Self::Replied { .. } => Some(Self::REPLIES),
            Self::NotFound { .. } | Self::Listed { .. } => Some(Self::LOOKUPS),
            Self::FeedRead { .. } => Some(Self::CHANGES),
            Self::Leased { .. } => Some(Self::LEASES),
        }
    }
}

/// The state of a shard when a copy of a request reaches it.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Admission {
    /// The last entry that any replica had applied.
    pub applied_index: u64,
    /// Highest position of the trip that any client had seen.
    pub floor: LogPosition,
}

/// A change of the replay, as the feed must deliver it.
#[derive(Debug)]
#[non_exhaustive]
pub struct LoggedChange {
    /// The trip.
    pub trip: TripId,
    /// The change.
    pub change: Change,
    /// The names of its seats or zone at the time.
    pub names: Vec<String>,
    pub(crate) owner: Option<OwnerState>,
    pub(crate) definition: Option<Box<Definition>>,
}
