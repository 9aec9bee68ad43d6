//! The decisions behind an order's refunds. Each refund takes them to the provider, so that a
//! restored database can tell what the money went back for. It is pure.

use std::collections::{BTreeMap, HashSet};
use std::fmt::Display;

use base::store::columns::to_json;
use base::time::Time;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::bookings::{Booking, BookingStatus};
use super::change::{CANCELLED, Change, Effect};
use super::ledger::Kind;
use super::refunds::{Refund, RefundKind};
use super::repayment::Retained;
use super::terms::Conditions;
use super::tickets::{self, Ticket};
use super::{Order, Purchase};
use crate::ids::PaymentId;
use crate::payments::amounts::Chargeable;
use crate::payments::statement::{MAX_JOURNAL_BYTES, Statement};

const TICKETS_CANCELLED: &str = "tickets were returned or cancelled";

/// A journal is a JSON array of these, oldest first. Providers store it, so later releases must
/// read this format.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Entry {
    Return(Voided),
    Exchange(Voided),
    Goodwill(Goodwill),
    /// The booking's tickets have become cheaper by `total`.
    Compensation {
        booking: Tag,
        total: i64,
    },
}

#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Voided {
    booking: Tag,
    /// Empty if none are left.
    tickets: Vec<u32>,
    /// The booking's live tickets afterwards.
    left: usize,
    fee: i64,
    credit: i64,
}

#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Goodwill {
    payment: Tag,
    booking: Tag,
    seller: Tag,
    /// What the seller had granted from the payment by then, including withheld amounts.
    total: i64,
    /// The payment's `goodwill_due` when the journal was written.
    due: i64,
    request: Option<String>,
}

/// Identifies a row within its order. It includes the creation time, because a restored database
/// can assign an id again.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Tag(u32);

impl Tag {
    fn new(id: impl Display, created_at: Time) -> Self {
        Self(xxh3_64(format!("{id} {}", created_at.0).as_bytes()) as u32)
    }

    fn of_booking(booking: &Booking) -> Self {
        Self::new(booking.id, booking.created_at)
    }

    fn of_seller(booking: &Booking) -> Self {
        Self::new(&booking.tenant_id, Time(0))
    }
}

impl Order {
    /// Has the newest entries that fit; earlier refunds carry the others. It is ASCII.
    pub(super) fn journal(&self) -> String {
        let mut entries = self.decisions();
        let mut room = MAX_JOURNAL_BYTES - 1;
        entries.retain(|entry| {
            room.checked_sub(to_json(entry).len() + 1).inspect(|&rest| room = rest).is_some()
        });
        entries.reverse();
        to_json(&entries)
    }

    /// Whether the journals have a return or an exchange that the order lacks, or has with another
    /// fee. What it takes to be owed is then not certain.
    pub(super) fn differs_from(&self, journals: &[String]) -> bool {
        let outcome = |entry: Entry| {
            let is_exchange = matches!(entry, Entry::Exchange(_));
            let (Entry::Return(it) | Entry::Exchange(it)) = entry else { return None };
            Some((is_exchange, it.booking, it.left, it.fee.saturating_add(it.credit)))
        };
        let own: HashSet<_> = self.decisions().into_iter().filter_map(outcome).collect();
        entries(journals).filter_map(outcome).any(|it| !own.contains(&it))
    }

    /// Newest first.
    fn decisions(&self) -> Vec<Entry> {
        let by_id = BTreeMap::from_iter(self.refunds.iter().map(|it| (it.id, it)));
        let mut live = BTreeMap::new();
        let mut granted = BTreeMap::new();
        let mut entries = Vec::new();
        for refund in (0..by_id.len()).rev().filter_map(|n| by_id.get(&self.id().refund(n))) {
            let Refund { payment_id, kind, amount, fee, credit, ref tickets, .. } = **refund;
            let rows = self.booking(refund.booking_id).ok().zip(self.payment(payment_id));
            let Some((places, payment)) = rows else { continue };
            let booking = Tag::of_booking(places);
            let entry = if kind == RefundKind::Goodwill {
                let all = granted.entry((payment_id, &places.tenant_id));
                let all = all.or_insert_with(|| self.granted(payment_id, &places.tenant_id));
                Entry::Goodwill(Goodwill {
                    payment: Tag::new(payment_id, payment.created_at),
                    booking,
                    seller: Tag::of_seller(places),
                    total: std::mem::replace(all, *all - amount),
                    due: payment.goodwill_due,
                    request: refund.request.clone(),
                })
            } else if kind == RefundKind::Compensation {
                let total = self.compensations(places.id).map(Refund::price).sum();
                Entry::Compensation { booking, total }
            } else if tickets.is_empty() {
                continue;
            } else {
                let live = live.entry(places.id).or_insert_with(|| self.live_tickets(places).len());
                let left = std::mem::replace(live, *live + tickets.len());
                let tickets = if left == 0 { Vec::new() } else { tickets.clone() };
                let voided = Voided { booking, tickets, left, fee, credit };
                match kind {
                    RefundKind::Exchange => Entry::Exchange(voided),
                    _ => Entry::Return(voided),
                }
            };
            entries.push(entry);
        }
        entries
    }

    fn granted(&self, payment: PaymentId, seller: &str) -> i64 {
        let is_own = |it: &&Refund| {
            (it.payment_id, it.kind) == (payment, RefundKind::Goodwill)
                && self.booking(it.booking_id).is_ok_and(|booking| booking.tenant_id == seller)
        };
        self.refunds.iter().filter(is_own).map(|refund| refund.amount).sum()
    }

    fn tagged(&self, tag: Tag, of: fn(&Booking) -> Tag) -> Option<Booking> {
        self.bookings.iter().find(|booking| of(booking) == tag).cloned()
    }

    /// Those of the entry's tickets that are still live. The shop may have voided others in their
    /// place, because the cluster does not tell which standing place was cancelled.
    fn still_live(&self, entry: &Voided) -> Option<(Booking, Vec<Ticket>)> {
        let booking = self.tagged(entry.booking, Tag::of_booking)?;
        let mut tickets = self.live_tickets(&booking);
        let surplus = tickets.len().checked_sub(entry.left).filter(|&count| count > 0)?;
        tickets.retain(|it| entry.left == 0 || entry.tickets.contains(&it.id.number));
        tickets.truncate(surplus);
        (!tickets.is_empty()).then_some((booking, tickets))
    }
}

/// Whether money has gone back for tickets that stayed valid.
pub(super) fn has_refund_of_valid_tickets(journals: &[String]) -> bool {
    entries(journals).any(|entry| matches!(entry, Entry::Goodwill(_) | Entry::Compensation { .. }))
}

/// Yields each entry once. A journal that cannot be read counts as absent.
fn entries(journals: &[String]) -> impl Iterator<Item = Entry> {
    let all = journals.iter().filter_map(|text| serde_json::from_str::<Vec<Entry>>(text).ok());
    let mut seen = HashSet::new();
    all.flatten().filter(move |entry| seen.insert(entry.clone()))
}

impl Change {
    /// An entry proves that the order had its tickets. The caller must restore their places.
    pub(super) fn replay_sale(&mut self, id: PaymentId, read: &Statement) {
        let purchase = self.order.purchase_of(id);
        let is_paid = self.order.payment(id).is_some_and(|payment| read.intent.matches(payment));
        if !is_paid || purchase != Purchase::Original || entries(&read.journals).next().is_none() {
            return;
        }
        self.payment_captured(id, None);
        if matches!(self.order.status(), BookingStatus::Confirming | BookingStatus::Review) {
            self.effects.push(Effect::WithdrawReviews(purchase));
            self.confirm(purchase);
        }
    }

    /// Repeats the decisions that the order lacks, which makes their refunds due again.
    pub(super) fn replay(&mut self, journals: &[String]) {
        for entry in entries(journals) {
            match entry {
                Entry::Return(entry) => self.replay_return(&entry),
                // Its new tickets cannot be rebuilt, and may have been used.
                Entry::Exchange(_) => {}
                Entry::Goodwill(entry) => self.replay_goodwill(&entry),
                Entry::Compensation { booking, total } => {
                    if let Some(booking) = self.order.tagged(booking, Tag::of_booking) {
                        self.replay_compensation(booking, total);
                    }
                }
            }
        }
    }

    fn replay_return(&mut self, entry: &Voided) {
        let Some((booking, given)) = self.order.still_live(entry) else { return };
        let kept = entry.fee.saturating_add(entry.credit).clamp(0, tickets::total(&given));
        let conditions = Conditions::with(Chargeable::ANY, &booking, false);
        let mut surcharges = self.order.surcharges_on_return(&given, conditions);
        let mut credit = entry.credit.clamp(0, kept);
        surcharges.retain_mut(|(_, amount)| {
            *amount = credit.min(*amount);
            credit -= *amount;
            *amount > 0
        });
        let mut retained = Retained::default();
        retained.fee = kept - self.surcharge_season(&booking, surcharges, &mut retained);
        let reason = if entry.left == 0 { CANCELLED } else { TICKETS_CANCELLED };
        self.give_up(&booking, &given, retained, reason);
        self.end_stale_exchanges();
    }

    fn replay_goodwill(&mut self, entry: &Goodwill) {
        let order = &self.order;
        let payment =
            order.payments.iter().find(|it| Tag::new(it.id, it.created_at) == entry.payment);
        // The booking can be that of a lost exchange.
        let booking = order.tagged(entry.booking, Tag::of_booking);
        let booking = booking.or_else(|| order.tagged(entry.seller, Tag::of_seller));
        let Some((id, booking)) = payment.map(|it| it.id).zip(booking) else { return };
        let missing = entry.total.saturating_sub(order.granted(id, &booking.tenant_id));
        let amount = missing.min(order.total(id, Some(&booking.tenant_id), Kind::is_share));
        if amount > 0 {
            self.grant_from(id, &booking, amount, entry.request.as_deref());
            if let Some(payment) = self.order.payment_mut(id) {
                payment.goodwill_due = entry.due.clamp(0, payment.amount);
            }
        }
    }
}
