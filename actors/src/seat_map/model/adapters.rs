//! Conversions between the owned commands of the public API and the borrowed form.

use std::borrow::Cow;

use proto::commands::CommandKind;

use super::arguments::Seats;
use super::borrowed::{BodyRef, CommandRef, HoldRef, OpRef, SeatsRef};
use super::command::{Command, CommandBody, WithOptions};
use super::operations::Hold;

impl Command {
    #[doc(hidden)]
    pub fn borrowed(&self) -> CommandRef<'_> {
        CommandRef { id: self.id, body: self.body.borrowed() }
    }
}

impl CommandRef<'_> {
    pub fn to_command(&self) -> Command {
        Command { id: self.id, body: self.body.to_body() }
    }
}

impl CommandBody {
    /// Whether the command pays for or ends a hold or booking. These go first under overload.
    #[must_use]
    pub fn is_checkout(&self) -> bool {
        self.borrowed().is_checkout()
    }

    /// Its row in the command table.
    #[doc(hidden)]
    #[inline]
    pub fn kind(&self) -> CommandKind {
        self.borrowed().kind()
    }

    /// Whether this is shard maintenance, which has no waiting client and is not deduplicated.
    #[inline]
    pub fn is_upkeep(&self) -> bool {
        self.borrowed().is_upkeep()
    }

    /// Whether a retry gets the first outcome. Other commands may safely run again.
    #[inline]
    pub fn is_deduplicated(&self) -> bool {
        self.borrowed().is_deduplicated()
    }

    pub(crate) fn borrowed(&self) -> BodyRef<'_> {
        BodyRef::from(match self {
            Self::WithOptions(with) => {
                let WithOptions { base, options, conditions } = &**with;
                let conditions = (!conditions.is_empty()).then(|| conditions.clone().into());
                return BodyRef { op: base.borrowed().op, options: options.borrowed(), conditions };
            }
            &Self::Hold(Hold { ref buyer, ref seats, legs, ttl_ms }) => OpRef::Hold(HoldRef {
                buyer: buyer.borrowed(),
                seats: seats.borrowed(),
                legs,
                ttl_ms,
            }),
            Self::Open(it) => OpRef::Open(it.clone()),
            Self::HoldBest(it) => OpRef::HoldBest(it.clone()),
            Self::HoldQuantity(it) => OpRef::HoldQuantity(it.clone()),
            Self::Extend(it) => OpRef::Extend(it.clone()),
            Self::BeginPayment(it) => OpRef::BeginPayment(it.clone()),
            Self::Confirm(it) => OpRef::Confirm(it.clone()),
            Self::Release(it) => OpRef::Release(it.clone()),
            Self::Cancel(it) => OpRef::Cancel(it.clone()),
            Self::Swap(it) => OpRef::Swap(it.clone()),
            Self::Block(it) => OpRef::Block(it.clone()),
            Self::Unblock(it) => OpRef::Unblock(it.clone()),
            Self::Freeze => OpRef::Freeze,
            Self::Thaw => OpRef::Thaw,
            Self::CloseSales => OpRef::CloseSales,
            Self::Expire => OpRef::Expire,
            &Self::Forget { before } => OpRef::Forget { before },
            &Self::ExpireNow(it) => OpRef::ExpireNow(it),
            Self::Batch(commands) => OpRef::Batch(commands.iter().map(Command::borrowed).collect()),
            Self::Manage(manage) => OpRef::Manage(Cow::Borrowed(manage)),
        })
    }
}

impl BodyRef<'_> {
    pub fn to_body(&self) -> CommandBody {
        let base = match &self.op {
            &OpRef::Hold(HoldRef { buyer, ref seats, legs, ttl_ms }) => CommandBody::Hold(Hold {
                buyer: buyer.to_id(),
                seats: seats.to_seats(),
                legs,
                ttl_ms,
            }),
            OpRef::Open(it) => CommandBody::Open(it.clone()),
            OpRef::HoldBest(it) => CommandBody::HoldBest(it.clone()),
            OpRef::HoldQuantity(it) => CommandBody::HoldQuantity(it.clone()),
            OpRef::Extend(it) => CommandBody::Extend(it.clone()),
            OpRef::BeginPayment(it) => CommandBody::BeginPayment(it.clone()),
            OpRef::Confirm(it) => CommandBody::Confirm(it.clone()),
            OpRef::Release(it) => CommandBody::Release(it.clone()),
            OpRef::Cancel(it) => CommandBody::Cancel(it.clone()),
            OpRef::Swap(it) => CommandBody::Swap(it.clone()),
            OpRef::Block(it) => CommandBody::Block(it.clone()),
            OpRef::Unblock(it) => CommandBody::Unblock(it.clone()),
            OpRef::Freeze => CommandBody::Freeze,
            OpRef::Thaw => CommandBody::Thaw,
            OpRef::CloseSales => CommandBody::CloseSales,
            OpRef::Expire => CommandBody::Expire,
            &OpRef::Forget { before } => CommandBody::Forget { before },
            &OpRef::ExpireNow(it) => CommandBody::ExpireNow(it),
            OpRef::Batch(all) => {
                CommandBody::Batch(all.iter().map(CommandRef::to_command).collect())
            }
            OpRef::Manage(manage) => CommandBody::Manage(Box::clone(manage)),
        };
        if self.is_plain() {
            return base;
        }
        let options = self.options.to_hold_options();
        let conditions = self.conditions().clone();
        CommandBody::WithOptions(Box::new(WithOptions { base, options, conditions }))
    }
}

impl Seats {
    pub(crate) fn borrowed(&self) -> SeatsRef<'_> {
        match self {
            Self::Numbers(numbers) => SeatsRef::Numbers(numbers.clone()),
            Self::Names(names) => SeatsRef::Names(names.iter().map(|name| &**name).collect()),
        }
    }
}

impl SeatsRef<'_> {
    pub(crate) fn to_seats(&self) -> Seats {
        match self {
            Self::Numbers(numbers) => Seats::Numbers(numbers.clone()),
            Self::Names(names) => Seats::Names(names.iter().map(|&name| name.into()).collect()),
        }
    }
}
