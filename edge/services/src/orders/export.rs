//! The orders of a search as CSV, with one row per ticket.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Cell, Csv, Query};
use base::money;
use base::store::{Sealed, Store, row, sql};
use base::time::Time;
use identity::audit;
use jiff::tz::TimeZone;
use sales::ids::TicketId;
use sales::orders::ride::Ride;
use serde_json::json;
use sqlx::AssertSqlSafe;
use tokio::task::spawn_blocking;
use utoipa_axum::routes;

use super::Seller;
use super::search::{OrderFilter, Selection, time_zone};
use crate::app::{App, Routes};

const MAX_TICKETS: usize = 50_000;
const COLUMNS: [&str; 17] = [
    "reference",
    "ordered",
    "buyer",
    "email",
    "title",
    "origin",
    "destination",
    "departs",
    "name",
    "seat",
    "zone",
    "passenger",
    "state",
    "checked_in",
    "price",
    "currency",
    "payment_method",
];

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(export_orders))
}

/// Download the tickets of the matching orders as CSV, oldest first
#[utoipa::path(get, path = "/api/v1/operator/orders.csv", security(("token" = ["staff:catalog"])),
    params(OrderFilter), responses((status = 200, content_type = "text/csv", body = String)))]
async fn export_orders(
    State(app): State<App>,
    seller: Seller,
    Query(filter): Query<OrderFilter>,
) -> Result<Csv> {
    let lines = read(&app.store, &Selection::new(&app, &seller, &filter).await?).await?;
    let OrderFilter { show_id, from, to, .. } = filter;
    let details = json!({"tickets": lines.len(), "show_id": show_id, "from": from, "to": to});
    audit::submit(&app.store, seller.actor(), "orders.export", seller.tenant(), details).await?;
    let zone = time_zone(&app, &seller)?;
    let write = move || {
        let mut csv = Csv::new("orders.csv", &COLUMNS);
        let mut ride = None;
        for mut line in lines {
            ride = line.ride.take().or(ride);
            let ride = ride.as_ref().ok_or_else(|| Error::internal("a booking lacks ticket 1"))?;
            line.write(&mut csv, ride, &app.store, &zone)?;
        }
        Ok(csv)
    };
    spawn_blocking(write).await.map_err(Error::internal)?
}

async fn read(store: &Store, selection: &Selection) -> Result<Vec<Line>> {
    // SQLite keeps the order of a CROSS JOIN. Sorting here would read all rows despite the limit.
    // A ride has the labels of all its booking's seats, so only the first ticket brings it.
    let select = format!(
        "SELECT o.reference, b.created_at, u.full_name AS buyer, b.currency, t.id, t.seat,
            t.zone, t.passenger, t.state, t.checked_in_at, t.price,
            CASE WHEN t.id = b.id || '.1' THEN b.ride END AS ride,
            (SELECT name FROM ticket_names WHERE id = t.id) AS name,
            (SELECT event_id FROM shows WHERE id = b.show_id) AS event_id,
            (SELECT method FROM payments WHERE id = b.payment_id) AS method,
            COALESCE((SELECT email FROM order_contacts
                WHERE order_id = o.id AND tenant_id = b.tenant_id), u.email) AS email
        FROM (SELECT * FROM {}) AS b CROSS JOIN orders o CROSS JOIN users u CROSS JOIN tickets t
        WHERE o.id = COALESCE(b.journey_id, b.id) AND u.id = b.user_id
            AND t.order_id = o.id AND t.booking_id = b.id
        LIMIT {}",
        selection.source(),
        MAX_TICKETS + 1
    );
    let mut lines: Vec<Line> =
        selection.bind(sql!(AssertSqlSafe(select))).all(&store.reader).await?;
    if lines.len() > MAX_TICKETS {
        let reason = format!("more than {MAX_TICKETS} tickets match; export fewer days at a time");
        return Err(Error::invalid("from", reason));
    }
    lines.sort_by_key(|line| (line.created_at, line.id));
    Ok(lines)
}

struct Line {
    id: TicketId,
    reference: String,
    created_at: Time,
    buyer: Sealed,
    email: Option<Sealed>,
    ride: Option<Ride>,
    name: Option<Sealed>,
    seat: Option<String>,
    zone: String,
    passenger: String,
    state: String,
    checked_in_at: Option<Time>,
    price: i64,
    currency: String,
    method: String,
    event_id: Option<String>,
}
row!(Line: id, reference, created_at, buyer, email, ride, name, seat, zone, passenger, state,
    checked_in_at, price, currency, method, event_id);

impl Line {
    fn write(self, csv: &mut Csv, ride: &Ride, store: &Store, zone: &TimeZone) -> Result<()> {
        let (vault, Ride { title, origin, destination, .. }) = (&store.vault, ride);
        let (buyer, name) = (vault.open(&self.buyer)?, vault.open_optional(self.name)?);
        let price = money::format(self.price, &self.currency)?;
        let stop = |name| Cell::Text(if self.event_id.is_none() { name } else { "" });
        csv.row([
            Cell::Text(&self.reference),
            time(Some(self.created_at), zone),
            Cell::Text(&buyer),
            Cell::Text(&vault.open_optional(self.email)?.unwrap_or_default()),
            Cell::Text(title),
            stop(origin.name.as_str()),
            stop(destination.name.as_str()),
            time(origin.time, &origin.zone()),
            Cell::Text(name.as_ref().unwrap_or(&buyer)),
            Cell::Text(&self.seat.map(|seat| ride.seat_labels.text(&seat)).unwrap_or_default()),
            Cell::Text(&self.zone),
            Cell::Text(&self.passenger),
            Cell::Text(&self.state),
            time(self.checked_in_at, zone),
            Cell::Number(price.trim_end_matches(&self.currency).trim_end().to_owned()),
            Cell::Text(&self.currency),
            Cell::Text(&self.method),
        ]);
        Ok(())
    }
}

fn time<'a>(at: Option<Time>, zone: &TimeZone) -> Cell<'a> {
    let local = at.map(|at| at.timestamp().to_zoned(zone.clone()));
    Cell::Number(local.map(|at| at.strftime("%Y-%m-%d %H:%M").to_string()).unwrap_or_default())
}
