//! Seat map commands, as programs build them. They run in the form of `borrowed.rs`.

use std::sync::Arc;

use proto::ids::{CommandId, Timestamp};

use super::conditions::Conditions;
use super::manage::Manage;
use super::open::Open;
use super::operations::{
    BeginPayment, Block, Cancel, Confirm, ExpireNow, Extend, Hold, HoldBest, HoldQuantity, Release,
    Swap, Unblock,
};
use super::options::HoldOptions;

/// A command with its idempotency key.
#[derive(Clone, Debug, PartialEq)]
pub struct Command {
    /// The id that a retry repeats. For [`Hold`], [`HoldBest`], [`HoldQuantity`] and [`Block`] it
    /// is also the id of the hold or block that the command makes.
    pub id: CommandId,
    /// The operation and its arguments.
    pub body: CommandBody,
}

/// The operation and its arguments.
#[derive(Clone, Debug, PartialEq)]
pub enum CommandBody {
    /// Put a trip on sale.
    Open(Arc<Open>),
    /// Hold seats that the caller names.
    Hold(Hold),
    /// Hold seats that the seat map chooses.
    HoldBest(HoldBest),
    /// Hold places of a general-admission zone.
    HoldQuantity(HoldQuantity),
    /// Postpone a hold's expiry.
    Extend(Extend),
    /// Pin a hold while its payment runs.
    BeginPayment(BeginPayment),
    /// Turn a hold into a booking.
    Confirm(Confirm),
    /// Give a hold's seats back.
    Release(Release),
    /// Give a booking's seats back, all or some.
    Cancel(Cancel),
    /// Change seats of a hold or booking in one step.
    Swap(Swap),
    /// Take free seats out of sale.
    Block(Block),
    /// Put blocked seats back on sale.
    Unblock(Unblock),
    /// Suspend sales until [`CommandBody::Thaw`]. Confirm and release still work.
    Freeze,
    /// Resume sales.
    Thaw,
    /// Close sales permanently.
    CloseSales,
    /// Expire everything due at the command's log time. Not deduplicated.
    Expire,
    /// Expire due holds, and move idempotency entries that finished before a cutoff out of memory.
    /// Not deduplicated.
    Forget {
        /// The cutoff, in log time.
        before: Timestamp,
    },
    /// Expire holds early. Intended for testing; the booking service never initiates it.
    ExpireNow(ExpireNow),
    /// Several commands, all or none. They are bounded, have distinct ids and are not batches.
    Batch(Vec<Command>),
    /// A command with optional fields; see [`CommandBody::with_options`].
    WithOptions(Box<WithOptions>),
    /// A management command.
    Manage(Box<Manage>),
}

/// A command with its validated options and conditions, of which at least one is set.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct WithOptions {
    pub(crate) base: CommandBody,
    pub(crate) options: HoldOptions,
    pub(crate) conditions: Conditions,
}

impl CommandBody {
    /// Its conditions; empty if it has none.
    pub fn conditions(&self) -> &Conditions {
        if let Self::WithOptions(with) = self { &with.conditions } else { Conditions::NONE }
    }

    /// The command without its options.
    pub fn base(&self) -> &Self {
        if let Self::WithOptions(with) = self { &with.base } else { self }
    }

    pub(crate) fn base_mut(&mut self) -> &mut Self {
        if let Self::WithOptions(with) = self { &mut with.base } else { self }
    }

    /// The management command, if this is one.
    pub fn manage(&self) -> Option<&Manage> {
        if let Self::Manage(manage) = self.base() { Some(manage) } else { None }
    }
}

impl From<Manage> for CommandBody {
    fn from(manage: Manage) -> Self {
        Self::Manage(Box::new(manage))
    }
}
