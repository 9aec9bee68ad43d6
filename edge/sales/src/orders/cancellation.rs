//! Cancelling, by the buyer or on the operator's side.

use base::crash;
use base::error::{Code, Result};
use client_sdk::ids::HoldId;
use identity::accounts::users::Role;
use identity::audit::{self, Actor};
use identity::auth::Principal;
use serde::Deserialize;
use serde_json::json;
use utoipa::ToSchema;

use super::bookings::{self, BookingStatus};
use super::change::CANCELLED;
use super::locked::Locked;
use super::terms::Conditions;
use super::{Order, driver, kept_seats, places, shown_amount, sync};
use crate::app::App;

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct BookingCancellation {
    /// The refund that the user has confirmed, in minor units. Another gets 409 `AMOUNT_CHANGED`.
    pub(crate) if_refund: Option<i64>,
}

/// Ends a booking in any status and refunds it, once however often this is called. The rest of a
/// confirmed journey stays booked. `reason` is shown to the buyer.
#[base::boxed]
pub async fn end_booking(app: &App, booking: HoldId, reason: &str) -> Result<()> {
    let booking = bookings::get(&app.store, booking).await?;
    if booking.has_ended() {
        return Ok(());
    }
    driver::update(app, booking.order_id(), |it| it.cancel(Some(booking.id), reason)).await
}

/// Cancels the order, or `only` one of its bookings, for its buyer or an admin. The refund policy
/// binds only the buyer. The seats are normally free when this returns; otherwise a job frees them.
pub async fn cancel_as(
    app: &App,
    user: &Principal,
    order: &Order,
    only: Option<HoldId>,
    if_refund: Option<i64>,
) -> Result<()> {
    for booking in order.affected(only) {
        if sync::has_lost_sale(app, booking).await? {
            let message = "these places are sold, but the payment's record is lost; ask the seller";
            return Err(Code::CONFLICT.error(message));
        }
        if booking.status == BookingStatus::Confirmed && user.role != Role::Admin {
            kept_seats::check(app, booking, &booking.seats).await?;
        }
    }
    let mut locked = Locked::begin(app, order.id()).await?;
    if locked.change.order.status() == BookingStatus::Confirming {
        return Err(Code::CONFLICT.error("the booking is being confirmed; retry shortly"));
    }
    locked.change.order.ensure_no_exchange_is_decided()?;
    // The return of one booking would end the broken connection that lifts the terms of the next.
    let before = locked.change.order.clone();
    let mut ending = Vec::from_iter(locked.change.order.affected(only).into_iter().cloned());
    // Two cancellations then lock the audit logs in the same order.
    ending.sort_by(|a, b| a.tenant_id.cmp(&b.tenant_id));
    for booking in &ending {
        if booking.status == BookingStatus::Confirmed {
            let conditions =
                Conditions::new(&app.config, &before, booking, user.role == Role::Admin);
            let tickets = locked.change.order.live_tickets(booking);
            locked.change.return_tickets(booking, &tickets, conditions, only.is_some())?;
        }
        if user.id != booking.user_id {
            let actor = Actor::user(&booking.tenant_id, &user.id);
            let id = booking.id.to_string();
            let details = json!({"amount": booking.amount, "currency": booking.currency});
            audit::record(&mut locked.tx, actor, "booking.cancel", &id, details).await?;
        }
    }
    locked.change.cancel(only, CANCELLED);
    let order = locked.change.order.clone();
    // A retry finds nothing to end, and succeeds.
    if let Some(first) = ending.first() {
        let added = order.refunds.iter().skip(before.refunds.len());
        let own = added.filter(|refund| ending.iter().any(|it| it.id == refund.booking_id));
        let refund = own.map(|refund| refund.amount).sum();
        shown_amount::check("refund", if_refund, refund, &first.currency)?;
    }
    locked.commit().await?;
    crash::point("cancel_recorded");
    for booking in &ending {
        places::release_early(app, order.booking(booking.id)?).await;
    }
    Ok(())
}
