//! An order's money, as an append-only list of entries between accounts. It is pure.
//!
//! An entry keeps its payment wherever the money goes. Its accounts name their bookings, which fix
//! the seller and the tax rate. No entry moves money from one seller to another.

mod balancing;
pub(super) mod opening;
pub(super) mod rows;
pub mod summary;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::str::FromStr;

use base::error::{Error, Result};
use base::store::columns::stored_as;
use base::time::Time;
use client_sdk::ids::HoldId;

use super::change::Change;
use super::{Order, tickets};
use crate::ids::{PaymentId, TicketId};

/// What the money in an account is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// The provider, the till or the card terminal. Its balance is minus what that holds.
    Provider,
    /// Paid for places that have no tickets yet.
    Prepaid,
    Ticket(u32),
    Fee,
    /// Granted by staff, so its balance is negative.
    Goodwill,
    /// Outside refunds and chargebacks that cover no refund, so its balance is negative.
    Reversed,
    /// Due to the buyer.
    Owed,
    /// Was due, and staff have decided to keep it.
    Withheld,
}

const NAMES: [(Kind, &str); 7] = [
    (Kind::Provider, "provider"),
    (Kind::Prepaid, "prepaid"),
    (Kind::Fee, "fee"),
    (Kind::Goodwill, "goodwill"),
    (Kind::Reversed, "reversed"),
    (Kind::Owed, "owed"),
    (Kind::Withheld, "withheld"),
];

impl Kind {
    pub fn of(self, booking: HoldId) -> Account {
        Account { booking, kind: self }
    }

    /// Whether it is part of the money from which a seller refunds.
    pub(super) fn is_share(self) -> bool {
        matches!(self, Self::Ticket(_) | Self::Fee | Self::Goodwill)
    }

    /// Whether it is part of what a seller has charged, and not yet lost to a reversal.
    pub(super) fn is_kept(self) -> bool {
        self.is_share() || matches!(self, Self::Prepaid | Self::Withheld)
    }

    /// Whether it is part of a receipt's total.
    pub(crate) fn is_charged(self) -> bool {
        self.is_kept() || self == Self::Reversed
    }
}

/// Stored as `BOOKING.KIND`. A ticket's account has the ticket's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Account {
    pub booking: HoldId,
    pub kind: Kind,
}
stored_as!(Account, String, ToString::to_string, |text: String| Ok(text.parse()?));

impl From<TicketId> for Account {
    fn from(ticket: TicketId) -> Self {
        Kind::Ticket(ticket.number).of(ticket.booking)
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Kind::Ticket(number) = self.kind {
            return TicketId { booking: self.booking, number }.fmt(f);
        }
        let name = NAMES.iter().find(|(kind, _)| *kind == self.kind).map_or("", |it| it.1);
        write!(f, "{}.{name}", self.booking)
    }
}

impl FromStr for Account {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let (booking, name) = text.split_once('.').unwrap_or_default();
        match NAMES.iter().find(|(_, known)| *known == name) {
            Some((kind, _)) => Ok(kind.of(booking.parse()?)),
            None => text.parse::<TicketId>().map(Into::into),
        }
    }
}

/// Moves a positive amount, in minor units.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Entry {
    pub payment_id: PaymentId,
    pub source: Account,
    pub target: Account,
    pub amount: i64,
    pub created_at: Time,
}

#[derive(Clone, Default, PartialEq)]
pub struct Ledger {
    entries: Vec<Entry>,
    /// The sums of `entries`, so that no lookup reads them all.
    balances: BTreeMap<HoldId, BTreeMap<(Kind, PaymentId), i64>>,
}

impl Ledger {
    pub(super) fn entries(&self) -> &[Entry] {
        &self.entries
    }

    fn push(&mut self, entry: Entry) {
        for (account, amount) in [(entry.source, -entry.amount), (entry.target, entry.amount)] {
            let balances = self.balances.entry(account.booking).or_default();
            *balances.entry((account.kind, entry.payment_id)).or_default() += amount;
        }
        self.entries.push(entry);
    }

    pub(super) fn balance(&self, account: Account, payment: PaymentId) -> i64 {
        let balances = self.balances.get(&account.booking);
        balances.and_then(|all| all.get(&(account.kind, payment))).copied().unwrap_or(0)
    }

    /// The total of a booking's accounts of some kinds, for one payment or for all.
    pub(crate) fn sum(
        &self,
        booking: HoldId,
        payment: Option<PaymentId>,
        counts: impl Fn(Kind) -> bool,
    ) -> i64 {
        let all = self.balances.get(&booking).into_iter().flatten();
        let own = all.filter(|((kind, id), _)| counts(*kind) && payment.is_none_or(|it| it == *id));
        own.map(|(_, balance)| balance).sum()
    }
}

/// Money that a change is about to move.
pub(super) struct Funds(VecDeque<(Account, PaymentId, i64)>);

impl Funds {
    /// Removes up to `amount` from the front.
    pub(super) fn take(&mut self, mut amount: i64) -> Vec<(Account, PaymentId, i64)> {
        let mut taken = Vec::new();
        while amount > 0
            && let Some((account, payment, available)) = self.0.pop_front()
        {
            taken.push((account, payment, available.min(amount)));
            if available > amount {
                self.0.push_front((account, payment, available - amount));
            }
            amount -= available;
        }
        taken
    }
}

impl Order {
    /// The total of some kinds of account in one payment, for one seller or for all.
    pub(crate) fn total(
        &self,
        payment: PaymentId,
        seller: Option<&str>,
        counts: impl Fn(Kind) -> bool,
    ) -> i64 {
        let own = self.bookings.iter().filter(|it| seller.is_none_or(|id| it.tenant_id == id));
        own.map(|booking| self.ledger.sum(booking.id, Some(payment), &counts)).sum()
    }

    /// What the provider or the till holds of a payment.
    pub(crate) fn held(&self, payment: PaymentId) -> i64 {
        -self.total(payment, None, |kind| kind == Kind::Provider)
    }

    /// Whether the accounts of each booking's tickets hold exactly the price of the live ones.
    pub(super) fn is_funded(&self) -> bool {
        self.bookings.iter().all(|booking| {
            let funds = self.ledger.sum(booking.id, None, |kind| matches!(kind, Kind::Ticket(_)));
            funds == tickets::total(&self.live_tickets(booking))
        })
    }

    /// The sellers that a payment was started for, or that have had money of it.
    pub fn sellers_of(&self, payment: PaymentId) -> Vec<&str> {
        let purchase = self.purchase_of(payment);
        let has_entries = |id| {
            let mut accounts = self.ledger.balances.get(&id).into_iter().flat_map(BTreeMap::keys);
            accounts.any(|(_, id)| *id == payment)
        };
        let bookings = self.bookings.iter();
        let own = bookings.filter(|it| it.purchase() == purchase || has_entries(it.id));
        let mut sellers = Vec::from_iter(own.map(|booking| booking.tenant_id.as_str()));
        sellers.sort_unstable();
        sellers.dedup();
        sellers
    }

    /// The oldest payment comes first. Disputed ones come last, so that a refund falls on the money
    /// that the bank takes, and what stays is money that the seller has.
    pub(super) fn funds(&self, accounts: &[Account]) -> Funds {
        let mut funds = VecDeque::new();
        let mut payments = Vec::from_iter(&self.payments);
        payments.sort_by_key(|payment| payment.is_disputed() || payment.settled().charged_back > 0);
        for payment in payments {
            let all =
                accounts.iter().map(|&it| (it, payment.id, self.ledger.balance(it, payment.id)));
            funds.extend(all.filter(|&(.., balance)| balance > 0));
        }
        Funds(funds)
    }

    /// Up to an amount from each of these accounts.
    pub(super) fn partial_funds(&self, parts: impl Iterator<Item = (Account, i64)>) -> Funds {
        Funds(parts.flat_map(|(account, amount)| self.funds(&[account]).take(amount)).collect())
    }
}

impl Change {
    /// A negative amount moves the other way.
    pub(super) fn post(&mut self, payment_id: PaymentId, from: Account, to: Account, amount: i64) {
        let (source, target) = if amount < 0 { (to, from) } else { (from, to) };
        if amount != 0 {
            let amount = amount.abs();
            let created_at = self.now;
            self.order.ledger.push(Entry { payment_id, source, target, amount, created_at });
        }
    }

    pub(super) fn spend(&mut self, funds: &mut Funds, target: Account, amount: i64) {
        for (source, payment, amount) in funds.take(amount) {
            self.post(payment, source, target, amount);
        }
    }
}
