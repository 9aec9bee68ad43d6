//! The ids of orders and their parts.

use std::fmt;
use std::str::FromStr;

use base::error::{Error, Result};
use base::ids;
use base::time::Time;
use client_sdk::ids::{CommandId, HoldId};

/// The most parts that a bundle can have.
pub const MAX_BOOKINGS: usize = 64;
/// The most attempts to change one reservation.
pub(crate) const MAX_AMENDMENTS: usize = 64;
/// The most attempts to hold the places of an exchange with one idempotency key.
const MAX_EXCHANGE_ATTEMPTS: usize = 4;

/// Stores and serialises an id by its text.
macro_rules! as_text {
    ($name:ident) => {
        base::stored_as!($name, String, ToString::to_string, |text: String| Ok(text.parse()?));

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }
    };
}

/// A malformed id is reported as a missing `$noun`.
macro_rules! uuid {
    ($(#[$doc:meta])* $name:ident($inner:ty), $noun:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub struct $name($inner);
        as_text!($name);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl FromStr for $name {
            type Err = Error;

            fn from_str(text: &str) -> Result<Self> {
                text.parse().map(Self).map_err(|_| Error::not_found($noun))
            }
        }
    };
}

uuid!(OrderId(HoldId), "order");
uuid!(PaymentId(CommandId), "payment");
uuid!(RefundId(CommandId), "refund");

impl OrderId {
    pub fn of_first_booking(id: HoldId) -> Self {
        Self(id)
    }

    pub fn booking(self, position: usize) -> HoldId {
        if position == 0 { self.0 } else { self.derive("journey", position).into() }
    }

    /// The ids that the order's bookings can have, in travel order.
    pub fn bookings(self) -> impl Iterator<Item = HoldId> {
        (0..MAX_BOOKINGS).map(move |position| self.booking(position))
    }

    /// The ids that its reservation can have used in the cluster. They include its bookings'.
    pub(crate) fn holds(self) -> impl Iterator<Item = HoldId> {
        let second = HoldIds::Second(self);
        let plain = (0..MAX_BOOKINGS).map(move |position| second.plain(position));
        self.bookings().chain(plain).chain([second.bundle()]).chain(self.all_amended_holds())
    }

    /// The ids that the hold of a reservation on one trip can have, one after the other.
    pub(crate) fn successive_holds(self) -> impl Iterator<Item = HoldId> {
        [self.0, HoldIds::Second(self).plain(0)].into_iter().chain(self.all_amended_holds())
    }

    fn all_amended_holds(self) -> impl Iterator<Item = HoldId> {
        (1..=MAX_AMENDMENTS).flat_map(move |attempt| self.amended_holds(attempt))
    }

    /// The ids that an attempt to change the reservation can give its hold.
    pub(crate) fn amended_holds(self, attempt: usize) -> [HoldId; 2] {
        ["amended hold", "second amended hold"].map(|part| self.derive(part, attempt).into())
    }

    /// The id of the second attempt of the exchange whose booking has this id.
    pub(crate) fn renewed_exchange(self) -> HoldId {
        self.derive("renewed exchange", 0).into()
    }

    pub fn payment(self, attempt: u32) -> PaymentId {
        PaymentId(self.derive("payment", attempt))
    }

    pub fn refund(self, number: usize) -> RefundId {
        RefundId(self.derive("refund", number))
    }

    fn derive(self, part: &str, number: impl ToString) -> CommandId {
        ids::derive(&[part, &self.to_string(), &number.to_string()])
    }
}

impl PaymentId {
    /// An idempotency key for the provider. A restore can repeat the id, but not the time.
    pub(crate) fn key_at(self, created_at: Time) -> String {
        ids::derive(&["payment key", &self.to_string(), &created_at.0.to_string()]).to_string()
    }
}

/// The ids of an order's holds in the cluster.
#[derive(Clone, Copy)]
pub(crate) enum HoldIds {
    First(OrderId),
    /// Of the holds that replace the first ones, if those got a fare class without a discount.
    Second(OrderId),
}

impl HoldIds {
    pub(crate) fn order(self) -> OrderId {
        let (Self::First(order) | Self::Second(order)) = self;
        order
    }

    /// The id of the bundle, and so of the hold on each of its trips.
    pub(crate) fn bundle(self) -> HoldId {
        match self {
            Self::First(order) => order.0,
            Self::Second(order) => order.derive("second bundle", 0).into(),
        }
    }

    /// The ids that an exchange tries in turn, because the cluster keeps its refusal of each.
    pub(crate) fn exchanges(self) -> impl Iterator<Item = HoldId> {
        let first = self.bundle();
        let later = move |attempt| OrderId(first).derive("exchange", attempt).into();
        [first].into_iter().chain((1..MAX_EXCHANGE_ATTEMPTS).map(later))
    }

    /// The id of a hold that is no part of a bundle.
    pub(crate) fn plain(self, position: usize) -> HoldId {
        match self {
            Self::First(order) => order.booking(position),
            Self::Second(order) => order.derive("second hold", position).into(),
        }
    }
}

/// `BOOKING.NUMBER`, counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TicketId {
    pub booking: HoldId,
    pub number: u32,
}
as_text!(TicketId);

impl fmt::Display for TicketId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.booking, self.number)
    }
}

impl FromStr for TicketId {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let parts = text.split_once('.').and_then(|(id, n)| id.parse().ok().zip(n.parse().ok()));
        let (booking, number) = parts.ok_or_else(|| Error::not_found("ticket"))?;
        Ok(Self { booking, number })
    }
}
