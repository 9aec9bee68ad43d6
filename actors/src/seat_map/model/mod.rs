//! Value types: commands, replies, refusals, layouts and sale rules.

mod adapters;
mod arguments;
mod attributes;
mod borrowed;
pub(super) mod bounds;
mod bundle;
mod bundle_links;
mod change;
mod command;
mod conditions;
pub mod derived_id;
mod details;
mod fare_class;
#[doc(hidden)]
pub mod gate;
mod geometry;
mod label_match;
#[cfg(test)]
mod label_match_tests;
mod layout;
mod layout_check;
mod layout_hashes;
mod layout_match;
mod layout_spec;
pub mod limits;
mod manage;
mod min_version;
mod names_id;
mod open;
mod opening;
mod options;
mod progress;
mod record;
mod refusal;
mod refusal_code;
mod refusal_text;
mod reply;
mod restore;
mod retention_lag;
mod ride_note;
mod seat_identity;
#[cfg(test)]
mod seat_identity_tests;
mod seat_links;
mod section_match;
mod shown_seats;
mod split;
mod stage;
pub(super) mod stored_wording;
#[cfg(test)]
mod stored_wording_tests;
mod units;
mod version;
mod waitlist;

pub use arguments::{Adjacent, Note, Part, SeatList, Seats, Span, Stock, ZoneRef};
pub use attributes::Attributes;
pub(super) use borrowed::hold_of;
pub use borrowed::{BodyRef, CommandRef, HoldRef, OpRef, SeatNames, SeatsRef};
pub use bundle::{BundleAction, BundleMark, BundleStage, BundleStep};
pub use bundle_links::{BundleIntent, BundleLinks, IntentKind, JoiningPart};
pub use change::{Change, ChangeKind, OwnerState};
pub(crate) use change::{ChangeDetail, Replaced};
pub use command::{
    BeginPayment, Block, Cancel, Command, CommandBody, Confirm, ExpireNow, Extend, Hold, HoldBest,
    HoldQuantity, Release, Swap, Unblock, WithOptions,
};
pub use conditions::Conditions;
pub(super) use details::Route;
pub use details::{StopDetails, TripDetails};
pub use fare_class::*;
pub use geometry::Geometry;
pub(crate) use geometry::{without_geometry, without_stage_ranks};
pub(super) use label_match::match_by_labels;
pub use layout::{Layout, LayoutDigest, Place};
pub(crate) use layout::{Segment, rank_cost};
pub use layout_check::LayoutFault;
pub use layout_hashes::LayoutHashes;
pub use layout_match::ZoneMapping;
pub(super) use layout_match::{LayoutMatch, SeatMatch};
pub use layout_spec::{LayoutSpec, SeatSpec, ZoneKind, ZoneSpec};
pub use manage::*;
pub use open::{LatePolicy, Open, Rules, Stop, TripFault};
pub(super) use opening::Opening;
pub(crate) use options::KeptOptions;
pub use options::{HoldOptions, InvalidOption, OptionsRef};
pub(super) use progress::Correction;
pub use progress::Progress;
pub use record::HoldState;
pub(super) use record::{Extra, NONE, Record};
pub(super) use refusal::Cause;
pub use refusal::{
    BatchFault, Blocking, Class, Refusal, Rejection, RejectionCode, SeatRef, Taken, Winners,
};
pub(crate) use refusal_code::ALL_CODES;
pub use refusal_code::CODES;
pub use reply::{Check, Grant, HoldPlaces, Lateness, Outcome, Places, Reply, ReplyStatus};
pub(super) use restore::{Claim, Rearrangement, RestoreAction, Seating, Source};
pub(crate) use restore::{HistorySummary, NewDefinition, Renaming, TripChange};
pub use restore::{RestoreStatus, RestoreStep};
pub(crate) use retention_lag::{RetentionLag, retention_time};
pub(super) use seat_identity::renamed_seats;
pub use split::SeatSegment;
pub(super) use split::Split;
pub use version::{ClusterVersion, EntrySettings};
pub use waitlist::*;
