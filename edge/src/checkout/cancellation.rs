//! Cancelling, by the buyer or on the operator's side.

use client_sdk::ids::HoldId;
use serde_json::json;

use super::bookings::{self, BookingStatus};
use super::locked::Locked;
use super::orders::Order;
use super::saga;
use super::transitions::{self, CANCELLED};
use crate::app::App;
use crate::audit::{self, Actor};
use crate::auth::Principal;
use crate::auth::users::Role;
use crate::error::{Code, Result};
use crate::{crash, tickets};

/// Ends a booking in any status and refunds it, once however often this is called. The rest of a
/// confirmed journey stays booked. `reason` is shown to the buyer.
pub(crate) async fn end_booking(app: &App, booking: HoldId, reason: &str) -> Result<()> {
    let booking = bookings::get(&app.store, booking).await?;
    if booking.has_ended() {
        return Ok(());
    }
    let locked = Locked::begin(app, booking.order_id()).await?;
    transitions::cancel(locked, Some(booking.id), reason).await
}

/// Cancels the order, or `only` one of its bookings, for its buyer or an admin. The seats are
/// normally free when this returns; otherwise a job frees them.
pub(crate) async fn cancel_as(
    app: &App,
    user: &Principal,
    order: &Order,
    only: Option<HoldId>,
) -> Result<()> {
    for booking in order.affected(only) {
        let departed = app.shows.get(&booking.show_id).await?.has_departed(booking.from_stop);
        if departed && booking.status == BookingStatus::Confirmed && user.role != Role::Admin {
            return Err(Code::FORBIDDEN.error("a ticket cannot be cancelled after its start time"));
        }
    }
    let mut locked = Locked::begin(app, order.id()).await?;
    if locked.order.status() == BookingStatus::Confirming {
        return Err(Code::CONFLICT.error("the booking is being confirmed; retry shortly"));
    }
    let mut ending = Vec::from_iter(locked.order.affected(only).into_iter().cloned());
    // Two cancellations then lock the audit logs in the same order.
    ending.sort_by(|a, b| a.tenant_id.cmp(&b.tenant_id));
    for booking in &ending {
        if user.role != Role::Admin {
            tickets::ensure_unused(&mut locked.tx, booking.id).await?;
        }
        if user.id != booking.user_id {
            let (actor, id) = (Actor::user(&booking.tenant_id, &user.id), booking.id.to_string());
            let details = json!({"amount": booking.amount, "currency": booking.currency});
            audit::record(&mut locked.tx, actor, "booking.cancel", &id, details).await?;
        }
    }
    transitions::cancel(locked, only, CANCELLED).await?;
    crash::point("cancel_recorded");
    for booking in &ending {
        if let Err(error) = saga::release_seats(app, booking.id).await {
            tracing::warn!(booking = %booking.id, %error, "seats will be released later");
        }
    }
    Ok(())
}
