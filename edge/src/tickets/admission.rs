//! Online check-in: the booking's present state decides, and each ticket is admitted once.

use std::collections::HashMap;

use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::code::{Claims, FOREIGN_TICKET, TICKET_CANCELLED, TICKET_USED, Ticket};
use super::{content, keys};
use crate::app::App;
use crate::audit;
use crate::auth::users;
use crate::catalog::shows;
use crate::checkout::bookings::{self, Booking};
use crate::error::{Error, Result};
use crate::orgs::Member;
use crate::orgs::usage::{self, Meter};
use crate::personal_data::Table;
use crate::store::{Store, Transaction, row, sql};
use crate::time::Time;

/// Rows outlast an erasure, as bookings do: they name no person, and keep a ticket from reuse.
pub(super) const TABLE: Table = Table {
    name: "check_ins",
    key: "id",
    sealed: &[],
    export: Some(
        "SELECT id, booking_id, checked_in_at FROM check_ins
        WHERE booking_id IN (SELECT id FROM bookings WHERE user_id = $1) ORDER BY id",
    ),
    erase: &[],
};

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CheckInRequest {
    /// The text of the QR code.
    pub(super) code: String,
    /// Refuses tickets for other trips.
    pub(super) trip_id: Option<String>,
}

#[derive(Serialize, ToSchema)]
pub(super) struct Admission {
    /// As it is now, whatever the code says.
    ticket: Ticket,
    title: String,
    /// The buyer's name.
    holder: String,
    /// The seat or the times have changed since the code was issued.
    outdated: bool,
    checked_in_at: Time,
}

pub(super) struct Inspector<'a> {
    pub(super) id: &'a str,
    /// An API key has none, and checks any ticket.
    pub(super) org: Option<&'a str>,
    pub(super) request_id: Option<String>,
}

struct CheckIn {
    id: String,
    request_id: Option<String>,
    checked_in_at: Time,
}
row!(CheckIn: id, request_id, checked_in_at);

pub(super) async fn admit(
    app: &App,
    inspector: Inspector<'_>,
    request: CheckInRequest,
) -> Result<Admission> {
    let store = &app.store;
    let scanned = Claims::verify(&request.code, &keys::public(store).await?)?;
    let booking = bookings::get(store, scanned.id.parse()?).await?;
    if inspector.org.is_some_and(|org| org != booking.tenant_id) {
        return Err(FOREIGN_TICKET.error("the ticket is another operator's"));
    }
    let show = shows::get(store, &booking.show_id).await?;
    let claims = content::claims(&app.config, &booking, &show);
    let present = claims.into_iter().find(|claims| claims.n == scanned.n);
    let Some(present) = present.filter(|_| content::are_issued(&booking, &show)) else {
        return Err(cancelled(&scanned.into()));
    };
    let (outdated, ticket) = (present != scanned, Ticket::from(present));
    ticket.ensure_valid_on(request.trip_id.as_deref())?;
    let holder = users::get(store, &booking.user_id).await?.full_name;
    let checked_in_at = record(store, &inspector, &booking, &ticket).await?;
    Ok(Admission { ticket, title: show.title, holder, outdated, checked_in_at })
}

async fn record(
    store: &Store,
    inspector: &Inspector<'_>,
    booking: &Booking,
    ticket: &Ticket,
) -> Result<Time> {
    let mut tx = store.begin().await?;
    // The order's lock keeps out other check-ins and a cancellation.
    let lock = sql!("UPDATE bookings SET status = status WHERE id = $1", booking.order_id());
    lock.execute(&mut *tx).await?;
    let confirmed = "SELECT COUNT(*) FROM bookings WHERE id = $1 AND status = 'confirmed'";
    if sql!(confirmed, booking.id).count(&mut *tx).await? == 0 {
        return Err(cancelled(ticket));
    }
    let earlier = sql!("SELECT * FROM check_ins WHERE id = $1", ticket.id);
    if let Some(earlier) = earlier.optional::<CheckIn>(&mut *tx).await? {
        let is_retry = earlier.request_id.is_some() && earlier.request_id == inspector.request_id;
        let at = earlier.checked_in_at;
        return if is_retry { Ok(at) } else { Err(ticket.used(at)) };
    }
    let insert = "INSERT INTO check_ins
        (id, tenant_id, booking_id, show_id, admits, inspector_id, request_id, checked_in_at)
        SELECT $2, tenant_id, id, show_id, $3, $4, $5, $6 FROM bookings WHERE id = $1";
    let (Inspector { id, request_id, .. }, now) = (inspector, Time::now());
    sql!(insert, booking.id, ticket.id, ticket.admits, id, request_id, now)
        .execute(&mut *tx)
        .await?;
    usage::add(&mut tx, &booking.tenant_id, Meter::CheckIns, 1).await?;
    tx.commit().await?;
    Ok(now)
}

fn cancelled(ticket: &Ticket) -> Error {
    ticket.refusal(TICKET_CANCELLED, "the ticket was cancelled and refunded")
}

/// Makes a ticket usable again after it was scanned by mistake.
pub(super) async fn undo(store: &Store, staff: &Member, ticket: &str) -> Result<()> {
    let mut tx = store.begin().await?;
    let delete = "DELETE FROM check_ins WHERE id = $1 AND tenant_id = $2 RETURNING *";
    let deleted = sql!(delete, ticket, staff.org.id).optional::<CheckIn>(&mut *tx).await?;
    let deleted = deleted.ok_or_else(|| Error::not_found("check-in"))?;
    let details = json!({ "checked_in_at": deleted.checked_in_at });
    audit::record(&mut tx, staff.actor(), "check_in.undo", ticket, details).await?;
    Ok(tx.commit().await?)
}

/// When each used ticket was checked in, by its id.
pub(super) async fn of_booking(store: &Store, booking: HoldId) -> Result<HashMap<String, Time>> {
    let select = sql!("SELECT * FROM check_ins WHERE booking_id = $1", booking);
    let rows = select.all::<CheckIn>(&store.reader).await?;
    Ok(rows.into_iter().map(|row| (row.id, row.checked_in_at)).collect())
}

/// Keeps a buyer from boarding and then taking a refund. The caller holds the order's lock.
pub(crate) async fn ensure_unused(tx: &mut Transaction, booking: HoldId) -> Result<()> {
    let select = sql!("SELECT COUNT(*) FROM check_ins WHERE booking_id = $1", booking);
    match select.count(&mut **tx).await? {
        0 => Ok(()),
        _ => Err(TICKET_USED.error("a booking cannot be cancelled after check-in")),
    }
}
