//! Value types: commands, replies, refusals, layouts and sale rules.

mod attributes;
pub(super) mod bounds;
mod change;
mod command;
pub mod derived_id;
mod layout;
mod layout_check;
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
pub use change::{Change, ChangeKind};
pub(crate) use change::{ChangeDetail, Replaced};
pub(super) use command::hold_of;
pub use command::{
    Adjacent, BeginPayment, Block, Cancel, Command, CommandBody, Confirm, ExpireNow, Extend, Hold,
    HoldBest, HoldQuantity, Note, Part, Release, SeatList, Seats, Span, Stock, Swap, Unblock,
    WithOptions, ZoneRef,
};
pub use layout::{Layout, LayoutDigest, LayoutSpec, Place, SeatSpec, ZoneKind, ZoneSpec};
pub use layout_check::LayoutFault;
pub use manage::{Channel, Manage, Receipt, Transfer, TripPolicy, Update};
pub use open::{LatePolicy, Open, Rules, Stop, TripFault};
pub use options::{HoldOptions, InvalidOption};
pub use record::HoldState;
pub(super) use record::{Extra, NONE, Record, RecordExt};
pub use refusal::{
    BatchFault, Blocking, CODES, Class, Refusal, Rejection, RejectionCode, SeatRef, Taken, Winners,
};
pub use reply::{Check, Grant, Lateness, Outcome, Places, Reply, ReplyStatus};
pub use version::{ClusterVersion, EntrySettings};
pub use waitlist::{Join, WaitlistEntry};
