//! Returning tickets, and refunding an amount.

use base::crash;
use base::error::{Code, Error, Result};
use base::http::IdempotencyKey;
use base::money;
use base::store::created;
use base::time::Time;
use serde::Deserialize;
use serde_json::json;
use utoipa::ToSchema;

use super::agent::Agent;
use crate::app::App;
use crate::orders::locked::Locked;
use crate::orders::{BookingView, payment_sync, places, shown_amount, tickets};
use crate::payments::amounts::Chargeable;

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ReturnRequest {
    /// Ticket ids. Those that were refunded earlier are skipped, so a retry is safe.
    tickets: Vec<String>,
    /// Refunds the whole price, also after the deadline or a check-in. Needs `pricing`.
    #[serde(default)]
    override_policy: bool,
    /// The buyer's consent to give up tickets that cannot be refunded, and to get nothing back.
    /// Refused for a ticket that can be returned.
    #[serde(default)]
    without_refund: bool,
    /// The refund that the user has confirmed, in minor units. Another gets 409 `AMOUNT_CHANGED`.
    if_refund: Option<i64>,
    /// The same for what the seller keeps: the fee, or the price of tickets that are given up.
    if_fee: Option<i64>,
}

/// The tickets are void before their places are freed, so a place never has two valid tickets.
#[base::boxed]
pub(super) async fn return_tickets<'a>(
    app: &'a App,
    agent: Agent<'a>,
    id: &str,
    request: ReturnRequest,
) -> Result<BookingView> {
    let (order, booking) = agent.current(app, id).await?;
    if request.without_refund && !agent.has_bought(&booking) {
        return Err(Code::FORBIDDEN.error("only the buyer can give up a ticket without a refund"));
    }
    let mut named = order.select_tickets(&booking, &request.tickets)?;
    named.retain(|ticket| !ticket.is_void());
    agent.check_kept_seats(app, &booking, &named).await?;
    let mut locked = Locked::begin(app, order.id()).await?;
    let order = &locked.change.order;
    let booking = order.booking(booking.id)?.clone();
    let conditions = agent.conditions(app, order, &booking, request.override_policy)?;
    let mut chosen = order.select_tickets(&booking, &request.tickets)?;
    if chosen.iter().any(|ticket| ticket.is_void() && order.was_replaced(ticket.id)) {
        return Err(Code::CONFLICT.error("the ticket was exchanged; return the new one"));
    }
    chosen.retain(|ticket| !ticket.is_void());
    if chosen.is_empty() {
        drop(locked);
        return booking.view(app).await;
    }
    order.ensure_no_exchange_is_decided()?;
    let returned = if request.without_refund {
        locked.change.forfeit_tickets(&booking, &chosen, conditions)?
    } else {
        locked.change.return_tickets(&booking, &chosen, conditions, true)?
    };
    shown_amount::check("refund", request.if_refund, returned.refund, &booking.currency)?;
    shown_amount::check("fee", request.if_fee, returned.fee, &booking.currency)?;
    let rest = locked.change.order.booking(booking.id)?.clone();
    let details = json!({"quantity": chosen.len(),
        "amount": returned.refund, "fee": returned.fee, "currency": booking.currency,
        "override_policy": request.override_policy});
    let details = booking.ride.seat_labels.add_to(details, &tickets::seats(&chosen));
    agent.commit(locked, &booking, "order.return", details).await?;
    crash::point("return_recorded");
    places::release_early(app, &rest).await;
    rest.view(app).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct GoodwillRequest {
    /// In minor units.
    #[schema(minimum = 1)]
    amount: i64,
}

#[base::boxed]
pub(super) async fn grant_goodwill<'a>(
    app: &'a App,
    agent: Agent<'a>,
    id: &str,
    key: &'a IdempotencyKey,
    request: GoodwillRequest,
) -> Result<BookingView> {
    let booking = agent.booking(app, id).await?;
    key.required(&agent.user().id, "a retry would refund the amount twice")?;
    let amount = request.amount;
    let rounded = Chargeable::or_any(&app.config, &booking.currency).round(amount);
    if amount > 0 && rounded != amount {
        let nearest = money::format(rounded, &booking.currency)?;
        let reason = format!("the payment provider cannot refund this amount; try {nearest}");
        return Err(Error::invalid("amount", reason));
    }
    // Goodwill that a restore has lost would otherwise be taken for this one.
    payment_sync::recover(app, booking.order_id()).await?;
    let mut locked = Locked::begin(app, booking.order_id()).await?;
    let request = created::REQUEST.try_with(String::clone).ok();
    let since = Time::now().minus_s(created::RETENTION_S);
    let mut recent = locked.change.order.refunds.iter().filter(|it| it.created_at >= since);
    // The refund's own copy of the request also survives a restore.
    if let Some(first) = recent.find(|it| request.is_some() && it.request == request) {
        return Err(created::repeated(first.id.to_string()));
    }
    let refund = booking.order_id().refund(locked.change.order.refunds.len());
    created::once(&mut locked.tx, &booking.tenant_id, &refund.to_string()).await?;
    locked.change.grant_goodwill(booking.id, amount, request.as_deref())?;
    let details = json!({"amount": amount, "currency": booking.currency});
    agent.commit(locked, &booking, "order.refund", details).await?;
    crash::point("goodwill_recorded");
    booking.view(app).await
}
