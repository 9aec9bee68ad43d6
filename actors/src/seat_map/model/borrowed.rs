//! The form in which a command is routed, checked, logged and applied.
//!
//! It borrows a hold's buyer, seat names and options from the request or log entry, so reading it
//! does not allocate. `adapters.rs` converts to and from the owned types of the public API.

use std::borrow::Cow;
use std::sync::Arc;

use proto::commands::{CommandKind, Retry};
use proto::ids::{BuyerRef, CommandId, HoldId, Timestamp};

use super::arguments::{SeatList, Span};
use super::command::{
    BeginPayment, Block, Cancel, Confirm, ExpireNow, Extend, HoldBest, HoldQuantity, Release, Swap,
    Unblock,
};
use super::conditions::Conditions;
use super::manage::Manage;
use super::open::Open;
use super::options::{InvalidOption, OptionsRef};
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
    pub op: Op<'a>,
    pub(crate) options: OptionsRef<'a>,
    /// Never empty.
    pub(crate) conditions: Option<Box<Conditions>>,
}

/// The operations of [`CommandBody`](super::CommandBody).
#[doc(hidden)]
#[derive(Clone, Debug)]
#[repr(u8)]
pub enum Op<'a> {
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
        Self { id: CommandId::from_u128(1).expect("one is not zero"), body: Op::Expire.into() }
    }
}

impl CommandRef<'_> {
    /// The id of the hold that the command creates, unless it is a batch.
    #[inline]
    pub fn new_hold(&self) -> Option<HoldId> {
        self.body.buyer().map(|_| self.id.into())
    }
}

impl<'a> From<Op<'a>> for BodyRef<'a> {
    #[inline]
    fn from(op: Op<'a>) -> Self {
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
            Op::Batch(commands) => commands.iter().any(|command| command.body.names_stops()),
            _ => self.conditions.as_ref().is_some_and(|it| it.names_stops()),
        }
    }

    #[inline]
    pub(crate) fn manage(&self) -> Option<&Manage> {
        if let Op::Manage(manage) = &self.op { Some(manage) } else { None }
    }

    /// The buyer, if it is one of the three kinds of hold.
    #[inline]
    pub fn buyer(&self) -> Option<BuyerRef<'_>> {
        match &self.op {
            Op::Hold(hold) => Some(hold.buyer),
            Op::HoldBest(hold) => Some(hold.buyer.borrowed()),
            Op::HoldQuantity(hold) => Some(hold.buyer.borrowed()),
            _ => None,
        }
    }

    /// Whether the command creates a hold: alone, in a batch or by way of the waitlist.
    pub(crate) fn creates_hold(&self) -> bool {
        match &self.op {
            Op::Batch(commands) => commands.iter().any(|command| command.body.creates_hold()),
            _ => self.buyer().is_some() || matches!(self.manage(), Some(Manage::JoinWaitlist(_))),
        }
    }

    #[inline]
    pub fn is_checkout(&self) -> bool {
        matches!(self.op, Op::BeginPayment(_) | Op::Confirm(_) | Op::Release(_) | Op::Cancel(_))
            || matches!(self.manage(), Some(Manage::Bundle(_)))
    }

    /// Its row in the command table.
    #[inline]
    pub fn kind(&self) -> CommandKind {
        match &self.op {
            Op::Open(_) => CommandKind::OpenTrip,
            Op::Hold(_) => CommandKind::Hold,
            Op::HoldBest(_) => CommandKind::HoldBest,
            Op::HoldQuantity(_) => CommandKind::HoldQuantity,
            Op::Extend(_) => CommandKind::Extend,
            Op::BeginPayment(_) => CommandKind::BeginPayment,
            Op::Confirm(_) => CommandKind::Confirm,
            Op::Release(_) => CommandKind::Release,
            Op::Cancel(_) => CommandKind::Cancel,
            Op::Swap(_) => CommandKind::Swap,
            Op::Block(_) => CommandKind::Block,
            Op::Unblock(_) => CommandKind::Unblock,
            Op::Freeze => CommandKind::Freeze,
            Op::Thaw => CommandKind::Thaw,
            Op::CloseSales => CommandKind::CloseSales,
            Op::Expire => CommandKind::Expire,
            Op::Forget { .. } => CommandKind::Forget,
            Op::ExpireNow(_) => CommandKind::ExpireNow,
            Op::Batch(_) => CommandKind::Batch,
            Op::Manage(manage) => manage.kind(),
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
        Op::Extend(extend) => Some(extend.hold),
        Op::BeginPayment(payment) => Some(payment.hold),
        Op::Confirm(confirm) => Some(confirm.hold),
        Op::Release(release) => Some(release.hold),
        Op::Cancel(cancel) => Some(cancel.hold),
        Op::Swap(swap) => Some(swap.hold),
        Op::Unblock(unblock) => Some(unblock.block),
        Op::Manage(manage) => match &***manage {
            Manage::Transfer(transfer) => Some(transfer.hold),
            _ => None,
        },
        _ => None,
    }
}
