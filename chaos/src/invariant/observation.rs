//! What invariants see in addition to [`super::Event`]s.

use actors::feed::{Definition, FeedChange, FeedInfo};
use actors::ids::{CommandId, HoldId, LogPosition, ShardId, TripId};
use actors::seat_map::{
    Change, Command, EntrySettings, LayoutDigest, Outcome, OwnerState, ReplyStatus,
};

use super::Replaced;

/// An observation about entry settings, calls, session reads, deleted trips, the feed, bundles or
/// reserved stops.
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
    /// A coordinator is asked to hold a bundle.
    #[non_exhaustive]
    BundleRequested {
        /// The bundle.
        bundle: HoldId,
        /// Its trips.
        trips: &'a [TripId],
    },
    /// The bundle is an exchange. Follows its [`Observation::BundleRequested`].
    ExchangeRequested {
        /// The bundle.
        bundle: HoldId,
        /// The trips of its new places.
        trips: &'a [TripId],
        /// Its old side.
        replaces: &'a [Replaced],
    },
    /// The trips of all exchanges were copied as they are now, and the copies have been recovered.
    BackupRecovered {
        /// What the recovery has changed in the copies.
        changes: &'a [FeedChange],
    },
    /// A coordinator's answer says how a bundle ends.
    #[non_exhaustive]
    BundleAnswered {
        /// The bundle.
        bundle: HoldId,
        /// Whether it is confirmed; otherwise it never will be.
        is_confirmed: bool,
    },
    /// The dates of a season were read, in order to hold its best seats.
    #[non_exhaustive]
    SeasonRead {
        /// The bundle that will hold them.
        bundle: HoldId,
        /// The layout of its lead trip.
        layout: LayoutDigest,
        /// The seats that had an owner on any date.
        taken: &'a [String],
    },
    /// A client begins a call.
    #[non_exhaustive]
    CallBegun {
        /// The trip.
        trip: &'a TripId,
        /// The command's id.
        id: CommandId,
    },
    /// The SDK reports that call as refused.
    #[non_exhaustive]
    CallRefused {
        /// The trip.
        trip: &'a TripId,
        /// The command's id.
        id: CommandId,
    },
    /// The answer to a session read reaches a client.
    #[non_exhaustive]
    SessionRead {
        /// The replica's node.
        node: u64,
        /// The trip.
        trip: &'a TripId,
        /// The position of an acknowledged command.
        position: LogPosition,
        /// What the answer says about that command.
        answer: SessionAnswer,
    },
    /// A restore loses an acknowledged command.
    #[non_exhaustive]
    CommandLost {
        /// The trip.
        trip: &'a TripId,
        /// The command's position.
        position: LogPosition,
    },
    /// A node is told that it may stop.
    StopGranted {
        /// The node.
        node: u64,
        /// The nodes that do not run.
        down: &'a [u64],
    },
    /// That node has restarted, or its reservation has ended before it stopped.
    StopEnded {
        /// The node.
        node: u64,
    },
    /// A set of voters of which a group needs a majority now.
    Voters {
        /// The group's first shard.
        group: u32,
        /// The voters.
        voters: &'a [u64],
        /// The nodes that do not run.
        down: &'a [u64],
    },
    /// The faults have ended, all clients have finished, and the whole log is replayed.
    Settled,
}

impl Observation<'_> {
    pub(super) const REPLIES: &'static str = "replies sent";
    pub(super) const LOOKUPS: &'static str = "missing trips and trip lists";
    pub(super) const CHANGES: &'static str = "changes read";
    pub(super) const LEASES: &'static str = "claims and commits";
    pub(super) const BUNDLES: &'static str = "requests for bundles";
    pub(super) const BUNDLE_ANSWERS: &'static str = "final answers about bundles";
    pub(super) const EXCHANGES: &'static str = "requests for exchanges";
    pub(super) const SEASONS: &'static str = "requests for season seats";
    pub(super) const REFUSALS: &'static str = "calls reported as refused";
    pub(super) const SESSION_READS: &'static str = "session reads";
    pub(super) const STOPS: &'static str = "stops that got a yes";

    /// The label under which reports count it.
    pub(super) fn unit(&self) -> Option<&'static str> {
        match self {
            Self::Deciding { .. } | Self::Emitted { .. } | Self::FeedEnd { .. } | Self::Settled => {
                None
            }
            Self::CallBegun { .. } | Self::CommandLost { .. } | Self::BackupRecovered { .. } => {
                None
            }
            Self::StopEnded { .. } | Self::Voters { .. } => None,
            Self::StopGranted { .. } => Some(Self::STOPS),
            Self::ExchangeRequested { .. } => Some(Self::EXCHANGES),
            Self::CallRefused { .. } => Some(Self::REFUSALS),
            Self::SessionRead { .. } => Some(Self::SESSION_READS),
            Self::BundleRequested { .. } => Some(Self::BUNDLES),
            Self::BundleAnswered { .. } => Some(Self::BUNDLE_ANSWERS),
            Self::SeasonRead { .. } => Some(Self::SEASONS),
            Self::Replied { .. } => Some(Self::REPLIES),
            Self::NotFound { .. } | Self::Listed { .. } => Some(Self::LOOKUPS),
            Self::FeedRead { .. } => Some(Self::CHANGES),
            Self::Leased { .. } => Some(Self::LEASES),
        }
    }
}

/// What the answer to a session read says about the command at its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SessionAnswer {
    /// The trip's state includes it.
    Includes,
    /// The trip's state does not include it, or the replica has no such trip.
    Lacks,
    /// The replica lacks it, but claims to be within a staleness that requires it.
    TooStale,
    /// The read failed, because a restore has lost it.
    Lost,
}

/// The state of a shard when a copy of a request reaches it.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Admission {
    /// The last entry that any replica had applied.
    pub applied_index: u64,
    /// Highest position of the trip that any client had seen.
    pub floor: LogPosition,
    /// See [`super::id_scope`].
    pub(crate) id_scope: u64,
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
