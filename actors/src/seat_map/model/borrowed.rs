//! The form in which a command is routed, checked, logged and applied.
//!
//! It borrows a hold's buyer, seat names and options from the request or log entry, so reading it
//! does not allocate. `adapters.rs` converts to and from the owned types of the public API.

use std::borrow::Cow;
use std::sync::Arc;

use proto::commands::{CommandKind, Retry};
use proto::ids::{BuyerRef, CommandId, HoldId, Timestamp};

use super::arguments::{SeatList, Span};
use super::conditions::Conditions;
use super::invalid_option::InvalidOption;
use super::manage::Manage;
use super::open::Open;
use super::operations::{
    BeginPayment, Block, Cancel, Confirm, ExpireNow, Extend, HoldBest, HoldQuantity, Release, Swap,
    Unblock,
};
use super::options::OptionsRef;
use crate::collections::InlineVec;

/// A borrowed [`Command`](super::Command).
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct CommandRef<'a> {
    pub id: CommandId,
    pub body: BodyRef<'a>,
}

/// An operation with its validated options and conditions.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct BodyRef<'a> {
    pub op: OpRef<'a>,
    pub(crate) options: OptionsRef<'a>,
    /// Never empty.
    pub(crate) conditions: Option<Box<Conditions>>,
}

/// The operations of [`CommandBody`](super::CommandBody).
#[doc(hidden)]
#[derive(Clone, Debug)]
#[repr(u8)]
pub enum OpRef<'a> {
    Open(Arc<Open>),
    Hold(HoldRef<'a>),
    HoldBest(HoldBest),
    HoldQuantity(HoldQuantity),
    Extend(Extend),
    BeginPayment(BeginPayment),
    Confirm(Confirm),
    Release(Release),
    Cancel(Cancel),
    Swap(Swap),
    Block(Block),
    Unblock(Unblock),
    Freeze,
    Thaw,
    CloseSales,
    Expire,
    Forget { before: Timestamp },
    ExpireNow(ExpireNow),
    Batch(Vec<CommandRef<'a>>),
    Manage(Cow<'a, Box<Manage>>),
}

/// A borrowed [`Hold`](super::Hold).
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct HoldRef<'a> {
    pub buyer: BuyerRef<'a>,
    pub seats: SeatsRef<'a>,
    pub legs: Span,
    pub ttl_ms: u64,
}

#[doc(hidden)]
pub type SeatNames<'a> = InlineVec<&'a str, 4>;

/// Borrowed [`Seats`](super::Seats).
#[doc(hidden)]
#[derive(Clone, Debug)]
pub enum SeatsRef<'a> {
    Numbers(SeatList),
    Names(SeatNames<'a>),
}

impl SeatsRef<'_> {
    /// # Panics
    /// If the seats are given by name: the command is not in canonical form.
    #[inline]
    pub(crate) fn numbers(&self) -> &SeatList {
        match self {
            Self::Numbers(numbers) => numbers,
            Self::Names(_) => panic!("seats have numbers in the canonical form"),
        }
    }
}

/// A value to decode into.
impl Default for CommandRef<'_> {
    fn default() -> Self {
        Self { id: CommandId::from_u128(1).expect("one is not zero"), body: OpRef::Expire.into() }
    }
}

impl CommandRef<'_> {
    /// The id of the hold that the command creates, unless it is a batch.
    #[inline]
    pub fn new_hold(&self) -> Option<HoldId> {
        self.body.buyer().map(|_| self.id.into())
    }
}

impl<'a> From<OpRef<'a>> for BodyRef<'a> {
    #[inline]
    fn from(op: OpRef<'a>) -> Self {
        Self { op, options: OptionsRef::default(), conditions: None }
    }
}

impl<'a> BodyRef<'a> {
    /// Validates and attaches options.
    #[inline]
    pub fn set_options(&mut self, options: OptionsRef<'a>) -> Result<(), InvalidOption> {
        if !options.is_empty() {
            options.validate_for(self.kind())?;
            self.options = options;
        }
        Ok(())
    }

    /// Validates and attaches conditions.
    #[inline]
    pub fn set_conditions(&mut self, conditions: Conditions) -> Result<(), InvalidOption> {
        if !conditions.is_empty() {
            conditions.validate_for(self.kind())?;
            self.conditions = Some(conditions.into());
        }
        Ok(())
    }

    #[inline]
    pub(crate) fn conditions(&self) -> &Conditions {
        self.conditions.as_deref().unwrap_or(Conditions::NONE)
    }

    /// Whether it has neither options nor conditions.
    #[inline]
    pub(crate) fn is_plain(&self) -> bool {
        self.conditions.is_none() && self.options.is_empty()
    }

    /// Whether it is a hold that names its stops, or a batch with one.
    #[inline]
    pub(crate) fn names_stops(&self) -> bool {
        match &self.op {
            OpRef::Batch(commands) => commands.iter().any(|command| command.body.names_stops()),
            _ => self.conditions.as_ref().is_some_and(|it| it.names_stops()),
        }
    }

    #[inline]
    pub(crate) fn manage(&self) -> Option<&Manage> {
        if let OpRef::Manage(manage) = &self.op { Some(manage) } else { None }
    }

    /// The buyer, if it is one of the three kinds of hold.
    #[inline]
    pub fn buyer(&self) -> Option<BuyerRef<'_>> {
        match &self.op {
            OpRef::Hold(hold) => Some(hold.buyer),
            OpRef::HoldBest(hold) => Some(hold.buyer.borrowed()),
            OpRef::HoldQuantity(hold) => Some(hold.buyer.borrowed()),
            _ => None,
        }
    }

    /// Whether the command creates a hold: alone, in a batch or by way of the waitlist.
    pub(crate) fn creates_hold(&self) -> bool {
        match &self.op {
            OpRef::Batch(commands) => commands.iter().any(|command| command.body.creates_hold()),
            _ => self.buyer().is_some() || matches!(self.manage(), Some(Manage::JoinWaitlist(_))),
        }
    }

    #[inline]
    pub fn is_checkout(&self) -> bool {
        matches!(
            self.op,
            OpRef::BeginPayment(_) | OpRef::Confirm(_) | OpRef::Release(_) | OpRef::Cancel(_)
        ) || matches!(self.manage(), Some(Manage::Bundle(_)))
    }

    /// Its row in the command table.
    #[inline]
    pub fn kind(&self) -> CommandKind {
        match &self.op {
            OpRef::Open(_) => CommandKind::OpenTrip,
            OpRef::Hold(_) => CommandKind::Hold,
            OpRef::HoldBest(_) => CommandKind::HoldBest,
            OpRef::HoldQuantity(_) => CommandKind::HoldQuantity,
            OpRef::Extend(_) => CommandKind::Extend,
            OpRef::BeginPayment(_) => CommandKind::BeginPayment,
            OpRef::Confirm(_) => CommandKind::Confirm,
            OpRef::Release(_) => CommandKind::Release,
            OpRef::Cancel(_) => CommandKind::Cancel,
            OpRef::Swap(_) => CommandKind::Swap,
            OpRef::Block(_) => CommandKind::Block,
            OpRef::Unblock(_) => CommandKind::Unblock,
            OpRef::Freeze => CommandKind::Freeze,
            OpRef::Thaw => CommandKind::Thaw,
            OpRef::CloseSales => CommandKind::CloseSales,
            OpRef::Expire => CommandKind::Expire,
            OpRef::Forget { .. } => CommandKind::Forget,
            OpRef::ExpireNow(_) => CommandKind::ExpireNow,
            OpRef::Batch(_) => CommandKind::Batch,
            OpRef::Manage(manage) => manage.kind(),
        }
    }

    #[inline]
    pub(crate) fn is_upkeep(&self) -> bool {
        self.kind().retry() == Retry::Never
    }

    #[inline]
    pub(crate) fn is_deduplicated(&self) -> bool {
        self.kind().retry() == Retry::Replay
    }
}

/// The hold or block that a command is about.
#[inline]
pub(crate) fn hold_of(body: &BodyRef<'_>) -> Option<HoldId> {
    match &body.op {
        OpRef::Extend(extend) => Some(extend.hold),
        OpRef::BeginPayment(payment) => Some(payment.hold),
        OpRef::Confirm(confirm) => Some(confirm.hold),
        OpRef::Release(release) => Some(release.hold),
        OpRef::Cancel(cancel) => Some(cancel.hold),
        OpRef::Swap(swap) => Some(swap.hold),
        OpRef::Unblock(unblock) => Some(unblock.block),
        OpRef::Manage(manage) => match &***manage {
            Manage::Transfer(transfer) => Some(transfer.hold),
            _ => None,
        },
        _ => None,
    }
}
