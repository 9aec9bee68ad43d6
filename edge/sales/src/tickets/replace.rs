//! Replaces codes that have leaked or went to a wrong address, and e-mails the new ones.
//!
//! A code and the links to it carry a version, so raising the ticket's version ends them all.

use base::error::Result;
use base::jobs::Payload as _;
use base::store::sql;
use base::time::Time;
use client_sdk::ids::HoldId;
use identity::accounts::address::AddressCorrected;
use identity::accounts::{guests, users};
use identity::auth;
use identity::message::Message;

use crate::app::App;
use crate::ids::TicketId;
use crate::orders::bookings::Booking;
use crate::orders::jobs::RenderTicket;
use crate::orders::locked::Locked;
use crate::orders::{Order, contacts};

pub const TEMPLATE: &str = "ticket_replaced";

/// A time, and not a count, so that a restored database does not issue a version a second time.
#[must_use]
pub fn next_version(order: &Order) -> i64 {
    Time::now().0.max(order.code_version() + 1)
}

/// Gives the booking's codes, or `only` one, this `version`. Does nothing if they have it already.
///
/// The caller must reload the credentials after the commit, because a guest's sessions end.
pub async fn codes(
    app: &App,
    locked: &mut Locked<'_>,
    booking: HoldId,
    only: Option<TicketId>,
    version: i64,
) -> Result<()> {
    let order = &mut locked.change.order;
    let booking = order.booking(booking)?.clone();
    let mut tickets = match only {
        Some(code) => order.tickets_of_code(code),
        None => order.tickets.iter_mut().filter(|it| it.id.booking == booking.id).collect(),
    };
    tickets.retain(|ticket| !ticket.is_void() && ticket.code_version < version);
    if tickets.is_empty() {
        return Ok(());
    }
    let is_partial = tickets.len() < booking.quantity as usize;
    for ticket in tickets {
        ticket.code_version = version;
    }
    let tx = &mut locked.tx;
    if guests::seller(&booking.user_id).is_some() {
        // An earlier link may have started a session, which would show the new codes.
        users::lock(tx, &booking.user_id).await?;
        auth::revoke_access(tx, &booking.user_id).await?;
    }
    RenderTicket(booking.id).job(&booking.tenant_id).unique().enqueue(tx).await?;
    if booking.ride.is_over(Time::now()) {
        return Ok(());
    }
    let mut message = Message::to_user(TEMPLATE, &booking.user_id).tenant(&booking.tenant_id);
    if is_partial {
        message = message.value("ticket_number", only.map(|code| code.number));
    }
    message.booking(booking.id).enqueue(app, tx).await
}

/// Replaces the codes that went to an account's former address.
#[base::boxed]
pub async fn after_correction(app: &App, correction: &AddressCorrected) -> Result<()> {
    let select = "SELECT * FROM bookings WHERE user_id = $1 AND status = 'confirmed'";
    let bookings: Vec<Booking> = sql!(select, correction.user).all(&app.store.reader).await?;
    for booking in bookings {
        // An order with an address of its own has not used the account's since it was given that.
        if contacts::of(&app.store, &booking).await?.is_none() {
            let mut locked = Locked::begin(app, booking.order_id()).await?;
            codes(app, &mut locked, booking.id, None, correction.code_version).await?;
            locked.commit().await?;
        }
    }
    app.auth.credentials.reload().await.map(drop)
}
