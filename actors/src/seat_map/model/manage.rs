//! Commands that manage a trip, its bookings or its waitlist.

use std::sync::Arc;

use proto::commands::CommandKind;
use proto::ids::{BuyerId, Fence, HoldId};

use super::arguments::ZoneMapping;
use super::attributes::Attributes;
use super::bundle_step::BundleStep;
use super::channel::Channel;
use super::details::{StopDetails, TripDetails};
use super::fare_class::{ClassChanges, ClassUpdate};
use super::file_hash::FileHash;
use super::gate;
use super::layout::Layout;
use super::load::Load;
use super::open::{Open, Rules, Stop};
use super::patches::{NewBlock, OtherZone, StopPatch};
use super::pause::SalesPause;
use super::policy::TripPolicy;
use super::refusal::Refusal;
use super::refusal_cause::Cause;
use super::restore::RestoreStep;
use super::rule_scope::RuleScope;
use super::suspension::Suspension;
use super::version::ClusterVersion;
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
    /// Like [`Manage::OpenDetailed`], with a layout that was read from this file.
    OpenFromFile(Arc<Open>, TripPolicy, Arc<TripDetails>, FileHash),
    /// Book given places under the id of the command. Not deduplicated.
    Load(Box<Load>),
    /// Like [`Manage::CancelTripIf`], with the choices of cluster version 8.
    CancelTripWith(Cancellation),
    /// Keep the free places from buyers and the waitlist for a moment. Not deduplicated.
    PauseSales(SalesPause),
}

impl Manage {
    /// Opens a trip.
    pub fn open(open: Arc<Open>, policy: TripPolicy, details: TripDetails) -> Self {
        match details.is_empty() {
            true => Self::Open(open, policy),
            false => Self::OpenDetailed(open, policy, Arc::new(details)),
        }
    }

    /// Its row in the command table.
    pub(super) fn kind(&self) -> CommandKind {
        match self {
            Self::Open(..) | Self::OpenDetailed(..) | Self::OpenFromFile(..) => {
                CommandKind::OpenTrip
            }
            Self::Update(_) => CommandKind::UpdateTrip,
            Self::CancelTrip
            | Self::CancelTripIf(_)
            | Self::CancelNotDeparted(_)
            | Self::CancelTripWith(_) => CommandKind::CancelTrip,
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
            Self::Load(_) => CommandKind::LoadBookings,
            Self::PauseSales(_) => CommandKind::PauseSales,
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

/// How a trip is cancelled.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Cancellation {
    /// The state that the trip must have.
    #[prost(message, required, tag = "1")]
    pub guard: TripGuard,
    /// Whether the trip has left the stops whose times have passed. If false, it has left none.
    #[prost(bool, optional, tag = "2")]
    pub ran: Option<bool>,
    /// Keep the bookings and payments without their places, instead of ending them.
    #[prost(bool, tag = "3")]
    pub displace: bool,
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
    /// The sale rules.
    pub rules: Option<(Rules, TripPolicy)>,
    /// Which of `rules` apply.
    pub rule_scope: RuleScope,
    /// Whether the client may not know the selection rules. If `rules` has both off, they then
    /// keep their value. It is not part of the fingerprint.
    pub may_omit_selection_rules: bool,
    /// New capacities of general-admission zones, by name.
    pub capacities: Vec<(Box<str>, u32)>,
    /// The new vehicle.
    pub layout: Option<Arc<Layout>>,
    /// The file that `layout` was read from. Needs cluster version 8.
    pub layout_file: Option<FileHash>,
    /// Like `displace`, but end the bookings that get no place and are not on board. Before
    /// cluster version 8 it ends all that do not fit.
    pub force: bool,
    /// Keep the bookings and payments that do not fit, end such holds and blocks, and shrink
    /// allocations, instead of refusing. Needs cluster version 8, like the next four fields.
    pub displace: bool,
    /// Changes of single stops. They cannot be combined with `stops`.
    pub stop_patches: Vec<StopPatch>,
    /// A block to make, which may take sold places.
    pub block: Option<NewBlock>,
    /// The blocks to lift.
    pub unblock: Vec<HoldId>,
    /// The zones that the bookings which lack a place may use, in order of preference.
    pub other_zones: Vec<OtherZone>,
    /// Each replaces the suspension of its owner. Needs cluster version 8, like `resume`.
    pub suspend: Vec<Suspension>,
    /// The owners whose suspensions end.
    pub resume: Vec<String>,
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
    /// hall that keeps most seats, if there is no `zone_mapping`.
    pub keep_seats: Option<bool>,
    /// Refuse unless a preview has this plan id.
    pub if_plan: Option<u64>,
    /// Corrects how many of the new stops the trip has left.
    pub departed_stops: Option<u32>,
    /// Whether new planned times are a delay, which leaves past departures alone.
    pub keep_past_departures: bool,
    /// Consents to shorter rides. Before cluster version 8, only if the trip ends early.
    pub shorten_rides: bool,
}

impl Update {
    /// The rules after the update. Refuses to reset a rule that the caller has left out.
    pub(crate) fn rules_after(
        &self,
        rules: &Rules,
        policy: TripPolicy,
    ) -> Result<(Rules, TripPolicy), Refusal> {
        let old = (rules.clone(), policy);
        let Some(mut new) = self.rules.clone() else { return Ok(old) };
        if self.may_omit_selection_rules && !new.1.has_selection_rules() {
            let TripPolicy { whole_units, no_single_gaps, source, .. } = policy;
            new.1 = TripPolicy { whole_units, no_single_gaps, source, ..new.1 };
        }
        match self.rule_scope {
            RuleScope::All => Ok(new),
            RuleScope::Named(named) => Ok(named.merge(old, &new)),
            RuleScope::Given(given) => match given.find_resets(&old, &new) {
                Some(resets) => Err(Cause::ResetsRules(resets.0).into()),
                None => Ok(new),
            },
        }
    }

    /// Whether it can move bookings although the definition stays the same.
    pub(crate) fn changes_occupants(&self) -> bool {
        self.block.is_some() || !self.unblock.is_empty() || !self.other_zones.is_empty()
    }

    /// The lowest cluster version at which it may be logged.
    pub fn min_version(&self) -> ClusterVersion {
        if self.layout_file.is_some() {
            return gate::LAYOUT_FILES;
        }
        if self.rule_scope != RuleScope::All {
            return gate::RULE_SCOPES;
        }
        if !self.stop_patches.is_empty() {
            return gate::STOP_PATCHES;
        }
        if !self.suspend.is_empty() || !self.resume.is_empty() {
            return gate::SUSPENSIONS;
        }
        if self.displace || self.changes_occupants() {
            return gate::DISPLACEMENT;
        }
        ClusterVersion::OLDEST_LIVE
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
