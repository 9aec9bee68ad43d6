//! Commands that manage a trip, its bookings or its waitlist. They need cluster version 3.

use std::sync::Arc;

use proto::commands::CommandKind;
use proto::ids::{BuyerId, Fence, HoldId};

use super::attributes::Attributes;
use super::bounds::{check_channel, check_update, check_zone};
use super::bundle::BundleStep;
use super::command::CommandBody;
use super::details::{StopDetails, TripDetails};
use super::fare_class::{ClassChanges, ClassUpdate};
use super::layout::Layout;
use super::layout_match::ZoneMapping;
use super::open::{Open, Rules, Stop, TripFault};
use super::opening::Opening;
use super::refusal::Refusal;
use super::restore::RestoreStep;
use super::stored_wording::{self, invalid_option};
use super::waitlist::Join;

/// A management command. It cannot be part of a batch.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Manage {
    /// Put a trip on sale with a policy.
    Open(Arc<Open>, TripPolicy),
    /// Change the definition and keep the bookings.
    Update(Box<Update>),
    /// End every hold, booking and block, and close the sale.
    CancelTrip,
    /// Remove the trip from its shard.
    Delete {
        /// Report bookings as archived instead of cancelled.
        archive: bool,
        /// Proceed although there are holds or bookings.
        force: bool,
    },
    /// Archive the trip if its policy says so. Not deduplicated.
    ArchiveIfDue,
    /// Create or replace a channel, or remove it if it has no places.
    SetChannel(Channel),
    /// Give a booking to another buyer.
    Transfer(Transfer),
    /// Wait for a hold, or take it at once if its places are free.
    JoinWaitlist(Join),
    /// Remove a waiting party, or release the hold that it was offered.
    LeaveWaitlist(HoldId),
    /// Like [`Manage::Open`], with details.
    OpenDetailed(Arc<Open>, TripPolicy, Arc<TripDetails>),
    /// Like [`Manage::CancelTrip`], unless the trip has changed.
    CancelTripIf(TripGuard),
    /// Create, change or remove a fare class.
    SetClass(ClassUpdate),
    /// Pin, commit, confirm or abort a part of a bundle. Not deduplicated.
    Bundle(BundleStep),
    /// Change several fare classes, all or none.
    SetClasses(ClassChanges),
    /// A step of restoring the trip from a backup. Not deduplicated.
    Restore(Box<RestoreStep>),
    /// Like [`Manage::CancelTripIf`], for a trip that never left, whatever its times say.
    CancelNotDeparted(TripGuard),
}

impl Manage {
    /// Opens a trip. Only details that are set need cluster version 4.
    pub fn open(open: Arc<Open>, policy: TripPolicy, details: TripDetails) -> Self {
        match details.is_empty() {
            true => Self::Open(open, policy),
            false => Self::OpenDetailed(open, policy, Arc::new(details)),
        }
    }

    /// Its row in the command table.
    pub(super) fn kind(&self) -> CommandKind {
        match self {
            Self::Open(..) | Self::OpenDetailed(..) => CommandKind::OpenTrip,
            Self::Update(_) => CommandKind::UpdateTrip,
            Self::CancelTrip | Self::CancelTripIf(_) | Self::CancelNotDeparted(_) => {
                CommandKind::CancelTrip
            }
            Self::Delete { .. } => CommandKind::DeleteTrip,
            Self::ArchiveIfDue => CommandKind::ArchiveIfDue,
            Self::SetChannel(_) => CommandKind::SetChannel,
            Self::Transfer(_) => CommandKind::Transfer,
            Self::JoinWaitlist(_) => CommandKind::JoinWaitlist,
            Self::LeaveWaitlist(_) => CommandKind::LeaveWaitlist,
            Self::SetClass(_) => CommandKind::SetClass,
            Self::SetClasses(_) => CommandKind::SetClasses,
            Self::Bundle(_) => CommandKind::BundleStep,
            Self::Restore(_) => CommandKind::RestoreTrip,
        }
    }

    /// Checks that it is within the log decoder's limits.
    pub(super) fn check_readable(&self) -> Result<(), Refusal> {
        match self {
            Self::Open(..) | Self::OpenDetailed(..) => {
                self.opening().map_or(Ok(()), Opening::check)
            }
            Self::Restore(step) => step.check(),
            Self::Update(update) => check_update(update),
            Self::SetChannel(channel) => check_channel(channel),
            Self::JoinWaitlist(join) => {
                join.options
                    .borrowed()
                    .validate()
                    .and(join.conditions.validate_entry())
                    .map_err(invalid_option)?;
                join.request.zone.as_ref().map_or(Ok(()), check_zone)
            }
            Self::SetClasses(changes) => changes.validate().map_err(invalid_option),
            Self::SetClass(update) => update.validate().map_err(invalid_option),
            Self::Bundle(step) if step.action.is_valid() => Ok(()),
            Self::Bundle(_) => Err(stored_wording::malformed_bundle_step()),
            Self::CancelTrip
            | Self::CancelTripIf(_)
            | Self::CancelNotDeparted(_)
            | Self::Delete { .. }
            | Self::ArchiveIfDue
            | Self::Transfer(_)
            | Self::LeaveWaitlist(_) => Ok(()),
        }
    }
}

/// The state that a trip must have. `None` skips a check.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct TripGuard {
    /// Its version.
    #[prost(uint64, optional, tag = "1")]
    pub version: Option<u64>,
    /// The packed log position at which it was opened.
    #[prost(uint64, optional, tag = "2")]
    pub incarnation: Option<u64>,
}

impl From<Manage> for CommandBody {
    fn from(manage: Manage) -> Self {
        Self::Manage(Box::new(manage))
    }
}

/// Sale rules in addition to [`Rules`]. All are off by default.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct TripPolicy {
    /// Refuse a hold once its boarding stop has been left.
    #[prost(bool, tag = "1")]
    pub close_at_departure: bool,
    /// Added to the departure time.
    #[prost(sint64, tag = "2")]
    pub close_offset_ms: i64,
    /// Bits of the [`Attributes::KEPT`] for which a hold must state an entitlement.
    #[prost(uint32, tag = "3")]
    pub entitlements: u32,
    /// Sell a companion seat only together with its accessible seat.
    #[prost(bool, tag = "4")]
    pub companion_needs_accessible: bool,
    /// Archive the trip this long after the last time in its stops; 0 for never.
    #[prost(uint64, tag = "5")]
    pub archive_after_ms: u64,
    /// An opaque tag for the origin of the trip. Only [`Update::source`] changes it.
    #[prost(fixed64, tag = "6")]
    pub source: u64,
    /// Sell the seats of a [unit](Layout::with_units) only all together.
    #[prost(bool, tag = "7")]
    pub whole_units: bool,
    /// Refuse a choice that isolates a free seat, if another choice would not.
    #[prost(bool, tag = "8")]
    pub no_single_gaps: bool,
}

impl TripPolicy {
    #[inline]
    pub(crate) fn has_selection_rules(&self) -> bool {
        self.whole_units || self.no_single_gaps
    }

    pub(crate) fn check(&self) -> Result<(), TripFault> {
        if !Attributes::KEPT.contains(Attributes::from_bits(self.entitlements)) {
            return Err(TripFault::Rule { rule: "entitlements" });
        }
        Ok(())
    }
}

/// A change to a trip's definition. `None` keeps the current value.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Update {
    /// The display title.
    pub title: Option<Box<str>>,
    /// All stops. They are matched to the current ones by id, name and time.
    pub stops: Option<Box<[Stop]>>,
    /// Match stops by index instead.
    pub rename_stops: bool,
    /// All sale rules.
    pub rules: Option<(Rules, TripPolicy)>,
    /// Whether the client may not know the selection rules. If `rules` has both off, they then
    /// keep their value. It is not part of the fingerprint.
    pub may_omit_selection_rules: bool,
    /// New capacities of general-admission zones, by name.
    pub capacities: Vec<(Box<str>, u32)>,
    /// The new vehicle.
    pub layout: Option<Arc<Layout>>,
    /// End what does not fit and shrink allocations, instead of refusing.
    pub force: bool,
    /// Refuse unless the trip has this version.
    pub if_version: Option<u64>,
    /// See [`TripPolicy::source`].
    pub source: Option<u64>,
    /// The details of `stops`, by index. May be shorter.
    pub stop_details: Vec<StopDetails>,
    /// See [`TripDetails::source_key`].
    pub source_key: Option<String>,
    /// Where the zones go in `layout`, if that is not evident.
    pub zone_mapping: ZoneMapping,
    /// Whether owners keep seats that `layout` has in another zone or unit. By default they do in a
    /// hall that keeps most seats, if there is no `zone_mapping`. Needs cluster version 5.
    pub keep_seats: Option<bool>,
    /// Refuse unless a preview has this plan id.
    pub if_plan: Option<u64>,
    /// Corrects how many of the new stops the trip has left. Needs cluster version 7, like the
    /// following fields.
    pub departed_stops: Option<u32>,
    /// Whether new planned times are a delay, which leaves past departures alone.
    pub keep_past_departures: bool,
    /// Whether rides are shortened if the trip ends before their destination.
    pub shorten_rides: bool,
}

impl Update {
    /// The rules after the update.
    pub(crate) fn rules_after(&self, rules: &Rules, old: TripPolicy) -> (Rules, TripPolicy) {
        let Some((new_rules, new)) = self.rules.clone() else { return (rules.clone(), old) };
        let TripPolicy { whole_units, no_single_gaps, source, .. } = old;
        let kept = TripPolicy { whole_units, no_single_gaps, source, ..new };
        let is_omitted = self.may_omit_selection_rules && !new.has_selection_rules();
        (new_rules, if is_omitted { kept } else { new })
    }
}

/// Seats or a quota reserved for one seller. It uses names, which survive a change of layout.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Channel {
    /// Unique in the trip.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The reserved seats; empty for a quota.
    #[prost(string, repeated, tag = "2")]
    pub seats: Vec<String>,
    /// The zone of the quota.
    #[prost(string, tag = "3")]
    pub zone: String,
    /// Places per leg.
    #[prost(uint32, tag = "4")]
    pub quota: u32,
    /// When unsold places go on general sale, in Unix milliseconds; 0 for never.
    #[prost(uint64, tag = "5")]
    pub release_at_ms: u64,
}

impl Channel {
    /// The number of its seats, or its quota.
    pub(crate) fn places(&self) -> u32 {
        self.quota.max(self.seats.len() as u32)
    }
}

/// Gives a booking to another buyer, under a new fence.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Transfer {
    /// The booking.
    pub hold: HoldId,
    /// The new buyer.
    pub buyer: BuyerId,
    /// The booking's fence; `None` skips the comparison.
    pub fence: Option<Fence>,
    /// The new buyer's entitlements.
    pub entitlements: Attributes,
}

impl Transfer {
    /// A transfer without a fence or entitlements.
    pub fn new(hold: HoldId, buyer: BuyerId) -> Self {
        Self { hold, buyer, fence: None, entitlements: Attributes::NONE }
    }
}

/// The result of a management command.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Receipt {
    /// The trip's version after the command.
    #[prost(uint64, tag = "1")]
    pub version: u64,
    /// Holds, bookings and blocks that got other places.
    #[prost(uint32, tag = "2")]
    pub moved: u32,
    /// Holds, bookings and blocks that were ended or archived.
    #[prost(uint32, tag = "3")]
    pub ended: u32,
    /// The position of a party that joined the waitlist, from 1; 0 if it got its hold at once.
    #[prost(uint32, tag = "4")]
    pub queue_position: u32,
    /// Holds and bookings whose ride was shortened.
    #[prost(uint32, tag = "5")]
    pub shortened: u32,
    /// The records that an update has unseated, or the bookings whose ride was over when their trip
    /// was cancelled. 0 before cluster version 7.
    #[prost(uint32, tag = "6")]
    pub rides_over: u32,
}
