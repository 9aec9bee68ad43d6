//! Payments without a provider: cash, complimentary tickets and free tickets.
//!
//! They are captured when they are recorded. A cash refund stays due until staff pay it out.

use base::config::ProviderName;
use base::error::{Code, Error, Result};
use base::store::{Transaction, sql};
use base::time::Time;
use base::{crash, ids, money};
use identity::audit;
use identity::orgs::{Member, Org};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde_json::json;

use super::bookings;
use super::change::{Change, Effect};
use super::locked::Locked;
use super::{Order, Purchase};
use crate::app::App;
use crate::ids::OrderId;
use crate::payments::records::{Payment, PaymentMethod};

impl Order {
    /// Whether staff sold it, so that there is no payment to check for fraud.
    pub fn is_counter_sale(&self) -> bool {
        let method = self.payments.first().map(|payment| payment.method);
        matches!(method, Some(PaymentMethod::Cash | PaymentMethod::Complimentary))
    }

    /// What the organisation's staff have yet to hand back.
    pub(crate) fn cash_owed(&self, org: &str) -> i64 {
        self.cash_payments(org).map(|payment| payment.expected().owed()).sum()
    }

    fn cash_payments(&self, org: &str) -> impl Iterator<Item = &Payment> {
        self.payments
            .iter()
            .filter(move |it| it.method == PaymentMethod::Cash && it.tenant_id == org)
    }
}

impl Change {
    /// `None` if the purchase is paid already or has ended.
    fn pay_directly(
        &mut self,
        purchase: Purchase,
        method: PaymentMethod,
        provider: Option<ProviderName>,
    ) -> Option<Payment> {
        let attempt = self.order.payments.last().map_or(1, |payment| payment.attempt + 1);
        // Clients expect a provider.
        self.start_payment(purchase, attempt, provider.unwrap_or(ProviderName::Sandbox), Time(0));
        let id = self.order.id().payment(attempt);
        let seller = self.order.lead(purchase).tenant_id.clone();
        let payment = self.order.payment_mut(id)?;
        // In a journey, the organisation that takes the cash also owes it back.
        payment.tenant_id = seller;
        (payment.method, payment.captured_amount) = (method, Some(payment.amount));
        self.effects.retain(|effect| !matches!(effect, Effect::SyncPayment(it, _) if *it == id));
        self.payment_captured(id, None);
        self.order.payment(id).cloned()
    }

    fn pay_out_cash(&mut self, org: &str) {
        for before in Vec::from_iter(self.order.cash_payments(org).cloned()) {
            if let Some(payment) = self.order.payment_mut(before.id) {
                payment.paid_manually += before.expected().owed();
            }
            self.settle(&before);
        }
    }
}

/// Completes the checkout of an order that costs nothing. A job confirms it.
#[base::boxed]
pub(super) async fn pay_nothing(app: &App, order: &Order) -> Result<Payment> {
    order.representative().ensure_live()?;
    for booking in &order.bookings {
        if !app.shows.get(&booking.show_id).await?.sells_from(booking.from_stop) {
            return Err(bookings::departed());
        }
    }
    let mut locked = Locked::begin(app, order.id()).await?;
    let provider = app.config.payments.provider;
    let payment = locked.change.pay_directly(Purchase::Original, PaymentMethod::Free, provider);
    let payment = payment.ok_or_else(|| Code::CONFLICT.error("the booking is paid already"))?;
    locked.commit().await?;
    crash::point("direct_payment_recorded");
    Ok(payment)
}

/// Pays for a purchase and adds it to the staff member's totals. `None` if it is not unpaid.
pub(crate) async fn pay_at_counter(
    locked: &mut Locked<'_>,
    staff: &Member,
    purchase: Purchase,
    method: PaymentMethod,
) -> Result<Option<Payment>> {
    let provider = locked.app.config.payments.provider;
    let Some(payment) = locked.change.pay_directly(purchase, method, provider) else {
        return Ok(None);
    };
    let order = &locked.change.order;
    let kind = if method == PaymentMethod::Cash { "sale" } else { "complimentary" };
    // An exchange sells no further ticket.
    let tickets = if matches!(purchase, Purchase::Original) { order.first().quantity } else { 0 };
    Entry { kind, order, tickets, amount: payment.amount }.record(&mut locked.tx, staff).await?;
    Ok(Some(payment))
}

/// Records that the staff member has handed back `amount`, which must be all the cash that is owed.
#[base::boxed]
pub(crate) async fn pay_out(app: &App, staff: &Member, id: OrderId, amount: i64) -> Result<()> {
    let mut locked = Locked::begin(app, id).await?;
    let order = &locked.change.order;
    if order.bookings.iter().all(|booking| booking.tenant_id != staff.org.id) {
        return Err(Error::not_found("order"));
    }
    let (owed, currency) = (order.cash_owed(&staff.org.id), &order.first().currency);
    if owed == 0 {
        return Err(Code::CONFLICT.error("no cash is owed; it may have been paid back already"));
    }
    if owed != amount {
        let message = format!("the amount to pay back is {}", money::format(owed, currency)?);
        return Err(Code::CONFLICT.error(message).detail("amount", owed));
    }
    Entry { kind: "payout", order, tickets: 0, amount }.record(&mut locked.tx, staff).await?;
    let details = json!({"amount": amount, "currency": currency});
    audit::record(&mut locked.tx, staff.actor(), "order.pay_out", &id.to_string(), details).await?;
    locked.change.pay_out_cash(&staff.org.id);
    locked.commit().await?;
    crash::point("payout_recorded");
    Ok(())
}

/// The day that the organisation's entries count for at present.
pub(crate) fn today(org: &Org) -> Date {
    Time::now().timestamp().to_zoned(TimeZone::get(&org.time_zone).unwrap_or(TimeZone::UTC)).date()
}

/// A row of `counter_entries`.
struct Entry<'a> {
    kind: &'static str,
    order: &'a Order,
    tickets: u32,
    amount: i64,
}

impl Entry<'_> {
    async fn record(self, tx: &mut Transaction, staff: &Member) -> Result<()> {
        let insert = "INSERT INTO counter_entries (id, tenant_id, day, staff_id, created_at,
                order_id, kind, tickets, amount, currency)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)";
        let (Self { kind, order, tickets, amount }, day) = (self, today(&staff.org).to_string());
        let row = sql!(insert, ids::new(), staff.org.id, day, staff.user.id, Time::now());
        let row = row.bind(&order.id()).bind(&kind).bind(&tickets).bind(&amount);
        row.bind(&order.first().currency).execute(&mut **tx).await.map(drop)
    }
}
