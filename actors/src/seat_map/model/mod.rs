//! Value types: commands, replies, refusals, layouts and sale rules.
//!
//! A type has its constructors, conversions and the checks of its own fields here. Algorithms are
//! in the folders above. These files import each other without a cycle; a test checks this.

mod adapters;
mod arguments;
mod attributes;
mod borrowed;
mod bundle;
mod bundle_commands;
mod bundle_links;
mod bundle_step;
mod change;
mod channel;
mod command;
mod conditions;
mod details;
mod exchange;
mod fare_class;
mod file_hash;
#[doc(hidden)]
pub mod gate;
mod geometry;
mod hold_state;
mod invalid_option;
mod layout;
mod layout_check;
mod layout_index;
mod layout_spec;
pub mod limits;
mod load;
mod load_commands;
mod manage;
mod min_version;
mod open;
mod opening;
mod operations;
mod options;
mod patches;
mod pause;
mod policy;
mod record;
mod refusal;
mod refusal_cause;
mod refusal_code;
mod refusal_text;
mod reply;
mod restore;
mod retention_lag;
mod ride;
mod ride_note;
mod rule_scope;
mod split;
pub(super) mod stored_wording;
#[cfg(test)]
mod stored_wording_tests;
mod suspension;
mod units;
mod version;
mod waitlist;
mod with_options;

pub use arguments::{Adjacent, Note, Part, SeatList, Seats, Span, Stock, ZoneMapping, ZoneRef};
pub use attributes::Attributes;
pub(super) use borrowed::hold_of;
pub use borrowed::{BodyRef, CommandRef, HoldRef, OpRef, SeatNames, SeatsRef};
pub use bundle::{BundleMark, BundleStage};
pub use bundle_links::{BundleIntent, BundleLinks, IntentKind};
pub use bundle_step::{BundleAction, BundleStep, JoiningPart};
pub use change::{Change, ChangeKind, OwnerState};
pub(crate) use change::{ChangeDetail, Replaced};
pub use channel::Channel;
pub use command::{Command, CommandBody, WithOptions};
pub use conditions::Conditions;
pub(super) use details::{Correction, Route};
pub use details::{StopDetails, TripDetails};
pub(super) use exchange::MAX_ENDS;
pub use exchange::{BookingLink, Exchange, PartForm, Replacement, Successor};
pub use fare_class::*;
pub use file_hash::FileHash;
pub use geometry::Geometry;
pub use hold_state::HoldState;
pub use invalid_option::InvalidOption;
pub use layout::{Layout, LayoutDigest, LayoutHashes};
pub use layout_check::LayoutFault;
pub use layout_index::Place;
pub(crate) use layout_index::{Segment, rank_cost};
pub use layout_spec::{LayoutSpec, SeatSpec, ZoneKind, ZoneSpec};
pub use load::{Load, LoadSegment};
pub use manage::{Cancellation, Manage, Transfer, TripGuard, Update};
pub use open::{LatePolicy, Open, Rules, Stop, TripFault};
pub(super) use open::{check_stops, check_title};
pub(super) use opening::Opening;
pub use operations::{
    BeginPayment, Block, Cancel, Confirm, ExpireNow, Extend, Hold, HoldBest, HoldQuantity, Release,
    Swap, Unblock,
};
pub(crate) use options::KeptOptions;
pub use options::{HoldOptions, OptionsRef};
pub use patches::{NewBlock, OtherZone, StopPatch};
pub use pause::{MAX_PAUSE_MS, SalesPause};
pub use policy::TripPolicy;
pub(super) use record::{Extra, NONE, Record};
pub use refusal::{
    BatchFault, Blocking, Class, Refusal, Rejection, RejectionCode, SeatRef, Taken, Winners,
};
pub(super) use refusal_cause::{Cause, Misfits, PatchFault, PatchFaultKind};
pub(crate) use refusal_code::ALL_CODES;
pub use refusal_code::CODES;
pub use reply::{Check, Grant, HoldPlaces, Lateness, Outcome, Places, Receipt, Reply, ReplyStatus};
pub(super) use restore::{Claim, Rearrangement, Rebooking, RestoreAction, Seating, Source};
pub(crate) use restore::{HistorySummary, NewDefinition, Renaming, TripChange};
pub use restore::{RestoreStatus, RestoreStep};
pub(crate) use retention_lag::{RetentionLag, retention_time};
pub use ride::{MissingPlaces, Ride, RideGroup};
pub(super) use ride::{RideStop, Shortfall};
pub(super) use ride_note::RideNote;
pub use rule_scope::{RuleScope, RuleSet};
pub use split::SeatSegment;
pub(super) use split::Split;
pub use suspension::Suspension;
pub(super) use suspension::{MAX_OWNER_BYTES, MAX_REASON_BYTES, MAX_SUSPENSIONS};
pub use version::{ClusterVersion, EntrySettings};
pub use waitlist::*;
