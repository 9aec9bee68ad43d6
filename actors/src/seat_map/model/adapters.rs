//! Conversions between the owned commands of the public API and the borrowed form.

use std::borrow::Cow;

use super::arguments::Seats;
use super::borrowed::{BodyRef, CommandRef, HoldRef, Op, SeatsRef};
use super::command::{Command, CommandBody, Hold, WithOptions};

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
    pub(crate) fn borrowed(&self) -> BodyRef<'_> {
        BodyRef::from(match self {
            Self::WithOptions(with) => {
                let WithOptions { base, options, conditions } = &**with;
                let conditions = (!conditions.is_empty()).then(|| conditions.clone().into());
                return BodyRef { op: base.borrowed().op, options: options.borrowed(), conditions };
            }
            &Self::Hold(Hold { ref buyer, ref seats, legs, ttl_ms }) => {
                Op::Hold(HoldRef { buyer: buyer.borrowed(), seats: seats.borrowed(), legs, ttl_ms })
            }
            Self::Open(it) => Op::Open(it.clone()),
            Self::HoldBest(it) => Op::HoldBest(it.clone()),
            Self::HoldQuantity(it) => Op::HoldQuantity(it.clone()),
            Self::Extend(it) => Op::Extend(it.clone()),
            Self::BeginPayment(it) => Op::BeginPayment(it.clone()),
            Self::Confirm(it) => Op::Confirm(it.clone()),
            Self::Release(it) => Op::Release(it.clone()),
            Self::Cancel(it) => Op::Cancel(it.clone()),
            Self::Swap(it) => Op::Swap(it.clone()),
            Self::Block(it) => Op::Block(it.clone()),
            Self::Unblock(it) => Op::Unblock(it.clone()),
            Self::Freeze => Op::Freeze,
            Self::Thaw => Op::Thaw,
            Self::CloseSales => Op::CloseSales,
            Self::Expire => Op::Expire,
            &Self::Forget { before } => Op::Forget { before },
            &Self::ExpireNow(it) => Op::ExpireNow(it),
            Self::Batch(commands) => Op::Batch(commands.iter().map(Command::borrowed).collect()),
            Self::Manage(manage) => Op::Manage(Cow::Borrowed(manage)),
        })
    }
}

impl BodyRef<'_> {
    pub fn to_body(&self) -> CommandBody {
        let base = match &self.op {
            &Op::Hold(HoldRef { buyer, ref seats, legs, ttl_ms }) => CommandBody::Hold(Hold {
                buyer: buyer.to_id(),
                seats: seats.to_seats(),
                legs,
                ttl_ms,
            }),
            Op::Open(it) => CommandBody::Open(it.clone()),
            Op::HoldBest(it) => CommandBody::HoldBest(it.clone()),
            Op::HoldQuantity(it) => CommandBody::HoldQuantity(it.clone()),
            Op::Extend(it) => CommandBody::Extend(it.clone()),
            Op::BeginPayment(it) => CommandBody::BeginPayment(it.clone()),
            Op::Confirm(it) => CommandBody::Confirm(it.clone()),
            Op::Release(it) => CommandBody::Release(it.clone()),
            Op::Cancel(it) => CommandBody::Cancel(it.clone()),
            Op::Swap(it) => CommandBody::Swap(it.clone()),
            Op::Block(it) => CommandBody::Block(it.clone()),
            Op::Unblock(it) => CommandBody::Unblock(it.clone()),
            Op::Freeze => CommandBody::Freeze,
            Op::Thaw => CommandBody::Thaw,
            Op::CloseSales => CommandBody::CloseSales,
            Op::Expire => CommandBody::Expire,
            &Op::Forget { before } => CommandBody::Forget { before },
            &Op::ExpireNow(it) => CommandBody::ExpireNow(it),
            Op::Batch(all) => CommandBody::Batch(all.iter().map(CommandRef::to_command).collect()),
            Op::Manage(manage) => CommandBody::Manage(Box::clone(manage)),
        };
        if self.is_plain() {
            return base;
        }
        let (options, conditions) = (self.options.to_hold_options(), self.conditions().clone());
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
