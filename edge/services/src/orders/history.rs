//! An order's history, merged from its events, staff actions, messages and check-ins.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Path};
use base::store::{Store, sql};
use base::time::Time;
use identity::accounts::users;
use sales::orders::Order;
use serde::Serialize;
use serde_json::{Value, json};
use sqlx::AssertSqlSafe;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::Seller;
use crate::app::{App, Routes};

/// Of each source.
const MAX_ENTRIES: u32 = 500;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get_order_history))
}

#[derive(Serialize, ToSchema)]
#[schema(as = OrderHistoryEntry)]
struct Entry {
    at: Time,
    /// `event`, `staff`, `email`, `sms`, `push` or `check_in`.
    source: String,
    /// The kind of the event, the audit action, or the template of the message.
    kind: String,
    booking_id: Option<String>,
    /// The name of the staff member that acted.
    by: Option<String>,
    /// Such as `amount`, `quantity`, `seats`, or the `status` of a message.
    details: Value,
}

impl Entry {
    fn new(at: Time, source: &str, kind: &str, booking_id: Option<String>, details: Value) -> Self {
        Self { at, source: source.into(), kind: kind.into(), booking_id, by: None, details }
    }

    async fn by(self, store: &Store, user: Option<&str>) -> Result<Self> {
        let Some(id) = user else { return Ok(self) };
        let name = users::find(store, &store.reader, id).await?.map(|user| user.full_name);
        Ok(Self { by: name.filter(|name| !name.is_empty()), ..self })
    }
}

/// Read what has happened to one of the organisation's orders, oldest first
#[utoipa::path(get, path = "/api/v1/operator/orders/{id}/history",
    security(("token" = ["staff:orders"])), responses((status = 200, body = Data<Vec<Entry>>)))]
async fn get_order_history(
    State(app): State<App>,
    seller: Seller,
    Path(id): Path<String>,
) -> Result<Data<Vec<Entry>>> {
    let store = &app.store;
    let order = super::find(&app, &seller, &id).await?;
    let mut entries = events(store, &order).await?;
    entries.extend(staff_actions(store, &order).await?);
    entries.extend(messages(store, &order).await?);
    entries.extend(check_ins(store, &order).await?);
    entries.sort_by_key(|entry| entry.at);
    Ok(entries.into())
}

async fn events(store: &Store, order: &Order) -> Result<Vec<Entry>> {
    // The index leaves reservations out, so their entries come from the bookings.
    let select = "SELECT at, kind, booking_id, quantity, amount, currency FROM order_events
        WHERE order_id = $1 AND kind <> 'reserved' AND tenant_id = $2
            AND kind NOT IN ('exchange_started', 'exchanged_in', 'exchanged_out')
        ORDER BY at DESC, arrival DESC, seq DESC LIMIT $3";
    let rows: Vec<(i64, String, String, i64, i64, String)> =
        sql!(select, order.id(), order.first().tenant_id, MAX_ENTRIES).all(&store.reader).await?;
    let reserved = order.bookings.iter().map(|booking| {
        Entry::new(booking.created_at, "event", "reserved", Some(booking.id.to_string()), json!({}))
    });
    let later = rows.into_iter().rev().map(|(at, kind, booking, quantity, amount, currency)| {
        let details = json!({"quantity": quantity, "amount": amount, "currency": currency});
        Entry::new(Time(at), "event", &kind, Some(booking), details)
    });
    Ok(reserved.chain(later).collect())
}

/// The ids of the order's bookings as an SQL list.
fn booking_list(order: &Order) -> String {
    Vec::from_iter(order.bookings.iter().map(|booking| format!("'{}'", booking.id))).join(", ")
}

async fn staff_actions(store: &Store, order: &Order) -> Result<Vec<Entry>> {
    let tickets = order.tickets.iter().take(MAX_ENTRIES as usize);
    let tickets = String::from_iter(tickets.map(|ticket| format!(", '{}'", ticket.id)));
    // Appending '' keeps the planner from reading the organisation's whole log.
    let select = format!(
        "SELECT created_at, action, user_id, details FROM audit_entries
        WHERE subject IN ($1, {}{tickets}) AND tenant_id || '' = $2
        ORDER BY sequence DESC LIMIT $3",
        booking_list(order)
    );
    let select = sql!(AssertSqlSafe(select), order.id(), order.first().tenant_id, MAX_ENTRIES);
    let rows: Vec<(i64, String, Option<String>, String)> = select.all(&store.reader).await?;
    let mut entries = Vec::new();
    for (at, action, user, details) in rows.into_iter().rev() {
        let details = serde_json::from_str(&details).unwrap_or_else(|_| json!({}));
        let entry = Entry::new(Time(at), "staff", &action, None, details);
        entries.push(entry.by(store, user.as_deref()).await?);
    }
    Ok(entries)
}

async fn messages(store: &Store, order: &Order) -> Result<Vec<Entry>> {
    let select = format!(
        "SELECT created_at, channel, template, booking_id, status FROM deliveries
        WHERE booking_id IN ({}) ORDER BY created_at + 0 DESC LIMIT $1",
        booking_list(order)
    );
    let rows: Vec<(i64, String, String, String, String)> =
        sql!(AssertSqlSafe(select), MAX_ENTRIES).all(&store.reader).await?;
    let entries = rows.into_iter().map(|(at, channel, template, booking, status)| {
        Entry::new(Time(at), &channel, &template, Some(booking), json!({"status": status}))
    });
    Ok(entries.collect())
}

async fn check_ins(store: &Store, order: &Order) -> Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for ticket in order.tickets.iter().take(MAX_ENTRIES as usize) {
        let Some((at, scan)) = ticket.checked_in_at.zip(ticket.scan.as_ref()) else { continue };
        let booking = order.booking(ticket.id.booking)?;
        let details = booking.ride.seat_labels.add_to(json!({}), ticket.seat.as_slice());
        let entry = Entry::new(at, "check_in", "checked_in", Some(booking.id.to_string()), details);
        entries.push(entry.by(store, Some(&scan.inspector_id)).await?);
    }
    Ok(entries)
}
