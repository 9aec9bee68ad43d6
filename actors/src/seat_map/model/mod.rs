//! Value types: commands, replies, refusals, layouts and sale rules.

mod attributes;
pub(super) mod bounds;
mod change;
mod command;
mod conditions;
pub mod derived_id;
mod details;
mod layout;
mod layout_check;
mod layout_match;
pub mod limits;
mod manage;
mod open;
mod options;
mod record;
mod refusal;
mod refusal_text;
mod reply;
mod version;
mod waitlist;

pub use attributes::Attributes;
pub use change::{Change, ChangeKind, OwnerState};
pub(crate) use change::{ChangeDetail, Replaced};
pub(super) use command::hold_of;
pub use command::{
    Adjacent, BeginPayment, Block, Cancel, Command, CommandBody, Confirm, ExpireNow, Extend, Hold,
    HoldBest, HoldQuantity, Note, Part, Release, SeatList, Seats, Span, Stock, Swap, Unblock,
    WithOptions, ZoneRef,
};
pub use conditions::Conditions;
pub(super) use details::Route;
pub use details::{StopDetails, TripDetails};
pub use layout::{Layout, LayoutDigest, LayoutSpec, Place, SeatSpec, ZoneKind, ZoneSpec};
pub(crate) use layout::{Segment, rank_cost};
pub use layout_check::LayoutFault;
pub(super) use layout_match::LayoutMatch;
pub use layout_match::ZoneMapping;
pub use manage::{Channel, Manage, Receipt, Transfer, TripGuard, TripPolicy, Update};
pub use open::{LatePolicy, Open, Rules, Stop, TripFault};
pub use options::{HoldOptions, InvalidOption};
pub use record::HoldState;
pub(super) use record::{Extra, NONE, Record, RecordExt};
pub use refusal::{
    BatchFault, Blocking, CODES, Class, Refusal, Rejection, RejectionCode, SeatRef, Taken, Winners,
};
pub use reply::{Check, Grant, HoldPlaces, Lateness, Outcome, Places, Reply, ReplyStatus};
pub use version::{ClusterVersion, EntrySettings};
pub use waitlist::{Join, WaitlistEntry};
