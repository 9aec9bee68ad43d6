//! Value types: commands, replies, refusals, layouts and sale rules.

mod attributes;
pub(super) mod bounds;
mod change;
mod command;
mod layout;
mod layout_check;
pub mod limits;
mod open;
mod options;
mod record;
mod refusal;
mod refusal_text;
mod reply;
mod version;

pub use attributes::Attributes;
pub use change::{Change, ChangeKind};
pub(super) use command::hold_of;
pub use command::{
    Adjacent, BeginPayment, Block, Cancel, Command, CommandBody, Confirm, ExpireNow, Extend, Hold,
    HoldBest, HoldQuantity, Note, Part, Release, SeatList, Seats, Span, Stock, Swap, Unblock,
    WithOptions, ZoneRef,
};
pub use layout::{Layout, LayoutDigest, LayoutSpec, Place, SeatSpec, ZoneKind, ZoneSpec};
pub use layout_check::LayoutFault;
pub use open::{LatePolicy, Open, Rules, Stop, TripFault};
pub use options::{HoldOptions, InvalidOption};
pub use record::HoldState;
pub(super) use record::{Extra, NONE, Record};
pub use refusal::{BatchFault, Blocking, CODES, Class, Refusal, SeatRef, Taken, Winners};
pub use reply::{Check, Grant, Lateness, Outcome, Places, Reply};
pub use version::ClusterVersion;
