//! The steps that restore one trip from a backup.

use std::sync::Arc;

use proto::ids::{BuyerId, CommandId, HoldId, Legs, LogPosition, Timestamp};

use super::arguments::{Note, ZoneMapping};
use super::bundle_links::BundleLinks;
use super::change::Change;
use super::channel::Channel;
use super::details::TripDetails;
use super::fare_class::FareClass;
use super::gate;
use super::hold_state::HoldState;
use super::layout::Layout;
use super::limits::MAX_DISPLACED_SEGMENTS;
use super::open::{Open, Rules, Stop};
use super::options::HoldOptions;
use super::policy::TripPolicy;
use super::record::Record;
use super::refusal::Class;
use super::reply::Places;
use super::ride::Ride;
use super::version::ClusterVersion;
use super::waitlist::WaitlistEntry;

/// The latest restore of a trip.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct RestoreStatus {
    /// The run that began last. The steps of all others are refused.
    #[prost(fixed64, tag = "1")]
    pub(crate) run: u64,
    /// The number of its last applied step.
    #[prost(uint32, tag = "2")]
    pub(crate) last_step: u32,
    /// Whether it has not finished. The trip is then frozen.
    #[prost(bool, tag = "3")]
    pub running: bool,
    /// The trip's incarnation in the backup; 0 until its definition is in place.
    #[prost(uint64, tag = "4")]
    pub source_incarnation: u64,
    /// The packed log position at which the run began.
    #[prost(uint64, tag = "5")]
    pub started_at: u64,
    /// The plan that is partly applied, or 0. A repeated command finds its consent here.
    #[prost(fixed64, tag = "6")]
    pub plan_id: u64,
    /// Whether the trip stays frozen afterwards.
    #[prost(bool, tag = "7")]
    pub(crate) was_frozen: bool,
    /// The packed position of the trip in the backup; 0 before the [`Rearrangement`].
    #[prost(uint64, tag = "8")]
    pub(crate) source_position: u64,
}

/// One step of a restore. The steps of a run are numbered from 0 and apply once each, in order, so
/// they are not deduplicated by their id.
#[derive(Clone, Debug, PartialEq)]
pub struct RestoreStep {
    /// Chosen at random for each attempt.
    pub(crate) run: u64,
    pub(crate) number: u32,
    pub(crate) action: RestoreAction,
}

/// What a [`RestoreStep`] does, in the order of a run. It starts with `Open` or `Begin`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum RestoreAction {
    /// Creates a missing trip, off sale. The flags are those that it has after the restore.
    Open { source: Source, frozen: bool, closed: bool },
    /// Takes an existing trip off sale, and takes over from an unfinished run.
    Begin { incarnation: u64, previous_run: u64 },
    /// Changes the definition and moves the live records, like an update.
    Rearrange(Rearrangement),
    /// Makes bookings and blocks live again. All segments of a split booking are in one step.
    Return(Vec<Claim>),
    /// Puts parties back at their positions on the waitlist, as far as it has room.
    Rejoin(Vec<WaitlistEntry>),
    /// Ends the run. With `thaw` the sale resumes, unless the trip was frozen before.
    Finish { thaw: bool },
}

/// The definition of the trip in the backup, and the plan that restores it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Source {
    pub(crate) open: Arc<Open>,
    pub(crate) policy: TripPolicy,
    pub(crate) details: Arc<TripDetails>,
    pub(crate) incarnation: u64,
    pub(crate) position: LogPosition,
    pub(crate) plan_id: u64,
}

/// An update whose placements are given. A record that is not listed keeps its names.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Rearrangement {
    pub(crate) source: Source,
    pub(crate) channels: Vec<Channel>,
    pub(crate) classes: Vec<FareClass>,
    pub(crate) moves: Vec<(HoldId, Seating)>,
    /// The bookings that get a ride and segments as a whole. Needs cluster version 8.
    pub(crate) rides: Vec<Rebooking>,
    /// Consent to ending a hold does not cover the booking that it has become.
    pub(crate) ends: Vec<(HoldId, Class)>,
    /// Leads from the present definition to that of the backup. Without
    /// it, the stops and zones are matched as in an update.
    pub(crate) mapping: Option<Renaming>,
}

/// The ride that a live booking is to have, and its places. It is displaced where these lack.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Rebooking {
    pub(crate) id: HoldId,
    pub(crate) ride: Ride,
    pub(crate) segments: Vec<Seating>,
}

/// What the stops and zones of one definition become in the next.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Renaming {
    /// The new index of each old stop; `None` if it is removed.
    pub(crate) stops: Vec<Option<u16>>,
    /// The zones that get another name. An empty name removes a zone although its name remains.
    pub(crate) zones: ZoneMapping,
}

/// Places on legs.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Seating {
    pub(crate) places: Places,
    pub(crate) legs: Legs,
}

/// The fields of a record that outlast a restore.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Claim {
    pub(crate) id: HoldId,
    pub(crate) buyer: BuyerId,
    pub(crate) seating: Seating,
    pub(crate) is_block: bool,
    pub(crate) note: Note,
    pub(crate) options: HoldOptions,
    pub(crate) history: HistorySummary,
}

/// The part of a record's history on which later commands depend. Most records have none.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct HistorySummary {
    /// The buyer before its first transfer. Cancelling a bundle spares a part that has another.
    pub(crate) first_buyer: Option<BuyerId>,
    /// Its swaps, transfers, partial cancels and unblocks, which a retry must not run again.
    pub(crate) commands: Vec<CommandId>,
    /// Whether the cancellation of its whole bundle has begun. Giving one date back does not count.
    pub(crate) is_bundle_cancelled: bool,
    /// The trips of its bundle, if any was added after the sale. A backup can lack that one.
    pub(crate) extended_links: Option<BundleLinks>,
}

/// A change as a restore reads it from the feed.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TripChange {
    pub(crate) change: Change,
    /// The names of its seats at the time, or the name of its general-admission zone.
    pub(crate) names: Vec<String>,
    pub(crate) options: HoldOptions,
    pub(crate) note: Note,
    /// Set for an opening or update, from cluster version 4 on.
    pub(crate) definition: Option<Box<NewDefinition>>,
    /// Set when a booking or block ends, from cluster version 6 on.
    pub(crate) history: HistorySummary,
}

/// A trip after an opening or update.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct NewDefinition {
    pub(crate) title: Box<str>,
    pub(crate) stops: Box<[Stop]>,
    pub(crate) rules: Rules,
    /// `None` if it is unchanged.
    pub(crate) layout: Option<Arc<Layout>>,
    pub(crate) policy: TripPolicy,
    pub(crate) details: TripDetails,
    /// Those that were set. One without places was removed.
    pub(crate) channels: Vec<Channel>,
    pub(crate) classes: Vec<FareClass>,
    /// For a [`Rearrangement`], the position of its backup.
    pub(crate) restored_from: Option<LogPosition>,
    /// The mapping of an update. It has no stops if all keep their index.
    pub(crate) mapping: Renaming,
}

impl RestoreStep {
    /// The definition that it carries, whose layout every replica must be able to decode.
    pub(crate) fn source(&self) -> Option<&Source> {
        match &self.action {
            RestoreAction::Open { source, .. } => Some(source),
            RestoreAction::Rearrange(rearrangement) => Some(&rearrangement.source),
            _ => None,
        }
    }

    /// The lowest cluster version at which it may be logged.
    pub(crate) fn min_version(&self) -> ClusterVersion {
        if self.has_exchanges() {
            return gate::EXCHANGES;
        }
        if self.has_rides() { gate::DISPLACEMENT } else { ClusterVersion::OLDEST_LIVE }
    }

    pub(crate) fn has_exchanges(&self) -> bool {
        let RestoreAction::Return(claims) = &self.action else { return false };
        claims.iter().any(|claim| claim.options.exchange.is_some())
    }

    pub(crate) fn has_rides(&self) -> bool {
        match &self.action {
            RestoreAction::Rearrange(rearrangement) => !rearrangement.rides.is_empty(),
            RestoreAction::Return(claims) => {
                claims.iter().any(|it| it.options.sold_ride().is_some())
            }
            _ => false,
        }
    }
}

impl Rebooking {
    pub(crate) fn is_valid(&self) -> bool {
        self.ride.is_valid() && self.segments.len() <= MAX_DISPLACED_SEGMENTS
    }
}

impl Seating {
    pub(crate) fn of(record: &Record) -> Self {
        Self { places: record.places.clone(), legs: record.legs }
    }
}

impl Claim {
    /// Leaves out the history, and the unfinished commands of a bundle, which have ended long ago.
    pub(crate) fn of(record: &Record) -> Self {
        let mut options = record.options().map(|it| it.to_hold_options()).unwrap_or_default();
        if let Some(mark) = &mut options.bundle {
            mark.intents = Vec::new();
            mark.check_at_ms = 0;
        }
        // A claim asks for places, and the plan decides its ride.
        let booked_to = options.ride.take().and_then(|note| note.booked_to);
        if booked_to.is_some() {
            options.ride.get_or_insert_default().booked_to = booked_to;
        }
        Self {
            id: record.id,
            buyer: record.buyer.clone(),
            seating: Seating::of(record),
            is_block: record.state.is_block(),
            note: Note::new(record.note()),
            options,
            history: HistorySummary::default(),
        }
    }

    /// Takes over what the change that ended its record has stored.
    pub(crate) fn set_history(&mut self, mut history: HistorySummary) {
        if let Some((mark, links)) = self.options.bundle.as_mut().zip(history.extended_links.take())
        {
            mark.links = Some(links);
        }
        self.history = history;
    }

    /// Whether it belongs to another buyer than the one who held it.
    pub(crate) fn is_transferred(&self) -> bool {
        self.history.first_buyer.as_ref().is_some_and(|first| *first != self.buyer)
    }

    /// A booking or block that is granted at this time and position.
    pub(crate) fn to_record(&self, at: Timestamp, position: LogPosition) -> Record {
        let mut record = Record {
            id: self.id,
            buyer: self.buyer.clone(),
            places: self.seating.places.clone(),
            legs: self.seating.legs,
            state: if self.is_block { HoldState::Blocked } else { HoldState::Sold },
            fence: position.into(),
            granted_at: at,
            ttl_ms: 0,
            deadline: at,
            // No command has it, so a retry of the original one cannot get the new fence.
            fingerprint: 0,
            version: 0,
            revision: 0,
            extra: None,
        };
        if !self.note.as_str().is_empty() {
            record.extra_mut().note = self.note.clone();
        }
        if !self.options.is_empty() {
            *record.options_mut() = self.options.borrowed().convert();
        }
        record
    }
}
