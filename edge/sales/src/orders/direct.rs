//! Payments without a provider: cash, a card terminal, complimentary tickets and free tickets.
//!
//! They are captured when they are recorded. A refund stays due until staff pay it out.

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

use super::bookings::Booking;
use super::change::{Change, Effect};
use super::ledger::Kind;
use super::locked::Locked;
use super::{Order, Purchase};
use crate::app::App;
use crate::ids::OrderId;
use crate::payments::records::{Payment, PaymentMethod};

const DAY_S: u32 = 86_400;

impl Order {
    /// Whether risk rules see it: an order that staff did not sell, or an exchange paid online.
    pub fn is_screened(&self, purchase: Purchase) -> bool {
        let payment = self.lead(purchase).payment_id.and_then(|id| self.payment(id));
        payment.is_some_and(|it| matches!(it.method, PaymentMethod::Online | PaymentMethod::Free))
    }

    /// The payments of which the organisation's staff have yet to hand back an amount.
    pub(crate) fn counter_debts(&self, org: &str) -> impl Iterator<Item = (&Payment, i64)> {
        let own =
            self.payments.iter().filter(move |it| it.method.is_at_counter() && it.tenant_id == org);
        let debts = own.map(|it| (it, self.total(it.id, None, |kind| kind == Kind::Owed)));
        debts.filter(|&(_, owed)| owed > 0)
    }

    pub(crate) fn owed_at_counter(&self, org: &str, method: PaymentMethod) -> i64 {
        self.counter_debts(org).filter(|it| it.0.method == method).map(|(_, owed)| owed).sum()
    }

    /// What the organisation's staff may hand back now. Fails with the cause if that is nothing.
    pub(crate) fn payable_at_counter(&self, org: &str, method: PaymentMethod) -> Result<i64> {
        if self.bookings.iter().all(|booking| booking.tenant_id != org) {
            return Err(Error::not_found("order"));
        }
        let nothing = match method {
            PaymentMethod::Cash => "no cash",
            PaymentMethod::Terminal => "no card refund",
            _ => return Err(Error::invalid("method", "must be cash or terminal")),
        };
        let owed = self.owed_at_counter(org, method);
        if owed == 0 {
            let message = format!("{nothing} is owed; it may have been paid back already");
            return Err(Code::CONFLICT.error(message));
        }
        if self.has_lost_action() {
            let message =
                "this may have been paid back before a restore; resolve its payment issue";
            return Err(Code::CONFLICT.error(message).detail("issue_kind", "lost_action"));
        }
        Ok(owed)
    }
}

impl Change {
    /// `None` if the purchase is paid already or has ended.
    pub(super) fn pay_directly(
        &mut self,
        purchase: Purchase,
        method: PaymentMethod,
        provider: Option<ProviderName>,
    ) -> Option<Payment> {
        let attempt = self.order.payments.last().map_or(1, |payment| payment.attempt + 1);
        // Clients expect a provider.
        self.start_payment(purchase, attempt, provider.unwrap_or(ProviderName::Sandbox), Time(0));
        let id = self.order.id().payment(attempt);
        let payment = self.order.payment_mut(id)?;
        payment.method = method;
        payment.captured_amount = Some(payment.amount);
        self.effects.retain(|effect| !matches!(effect, Effect::SyncPayment(it, _) if *it == id));
        self.payment_captured(id, None);
        self.order.payment(id).cloned()
    }

    pub(super) fn pay_out(&mut self, org: &str, method: PaymentMethod) {
        let debts = self.order.counter_debts(org).filter(|it| it.0.method == method);
        for (before, owed) in Vec::from_iter(debts.map(|(payment, owed)| (payment.clone(), owed))) {
            if let Some(payment) = self.order.payment_mut(before.id) {
                payment.paid_manually += owed;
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
        app.shows.get(&booking.show_id).await?.sale_from(booking.from_stop).ensure_payable()?;
    }
    let mut locked = Locked::begin(app, order.id()).await?;
    locked.change.order.first().ensure_not_amended_since(order.first())?;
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
    let kind = match method {
        PaymentMethod::Cash => "sale",
        PaymentMethod::Terminal => "terminal_sale",
        _ => "complimentary",
    };
    // An exchange sells no further ticket.
    let tickets = if matches!(purchase, Purchase::Original) { order.first().quantity } else { 0 };
    Entry { kind, order, tickets, amount: order.held(payment.id) }
        .record(&mut locked.tx, staff)
        .await?;
    Ok(Some(payment))
}

/// Records that the staff member has handed back `amount`, which must be all that is owed by
/// that method.
#[base::boxed]
pub(crate) async fn pay_out(
    app: &App,
    staff: &Member,
    id: OrderId,
    method: PaymentMethod,
    amount: i64,
) -> Result<()> {
    let mut locked = Locked::begin(app, id).await?;
    let order = &locked.change.order;
    let owed = order.payable_at_counter(&staff.org.id, method)?;
    let currency = &order.first().currency;
    let kind = if method == PaymentMethod::Cash { "payout" } else { "terminal_payout" };
    if owed != amount {
        let message = format!("the amount to pay back is {}", money::format(owed, currency)?);
        return Err(Code::CONFLICT.error(message).detail("amount", owed));
    }
    Entry { kind, order, tickets: 0, amount }.record(&mut locked.tx, staff).await?;
    let details = json!({"amount": amount, "currency": currency, "method": method});
    audit::record(&mut locked.tx, staff.actor(), "order.pay_out", &id.to_string(), details).await?;
    locked.change.pay_out(&staff.org.id, method);
    locked.commit().await?;
    crash::point("payout_recorded");
    Ok(())
}

/// Whether the booking is a sale at the organisation's counter, by `only` that member if given.
pub(crate) async fn has_sold(
    app: &App,
    org: &Org,
    only: Option<&str>,
    booking: &Booking,
) -> Result<bool> {
    // The days let the statement use an index. They allow for a sale around midnight, and for a
    // change of the time zone. The entry of an exchange has no tickets.
    let select = "SELECT COUNT(*) FROM counter_entries WHERE tenant_id = $1 AND day >= $2
        AND day <= $3 AND order_id = $4 AND tickets > 0 AND staff_id = COALESCE($5, staff_id)";
    let around = [booking.created_at.minus_s(DAY_S), booking.created_at.plus_s(DAY_S)];
    let [from, to] = around.map(|at| day_of(org, at).to_string());
    let select = sql!(select, org.id, from, to, OrderId::of_first_booking(booking.id), only);
    Ok(select.count(&app.store.reader).await? > 0)
}

/// The day that the organisation's entries count for at present.
pub(crate) fn today(org: &Org) -> Date {
    day_of(org, Time::now())
}

fn day_of(org: &Org, at: Time) -> Date {
    at.timestamp()
        .to_zoned_datetime(time_zones::get(&org.time_zone).unwrap_or(TimeZone::UTC))
        .date()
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
        let Self { kind, order, tickets, amount } = self;
        let day = today(&staff.org).to_string();
        let row = sql!(insert, ids::new(), staff.org.id, day, staff.user.id, Time::now());
        let row = row.bind(&order.id()).bind(&kind).bind(&tickets).bind(&amount);
        row.bind(&order.first().currency).execute(&mut **tx).await.map(drop)
    }
}
