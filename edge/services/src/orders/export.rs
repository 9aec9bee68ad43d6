//! The orders of a search as CSV, with one row per ticket.

use std::collections::BTreeMap;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Cell, Csv, Query};
use base::store::{Sealed, Store, row, sql};
use base::time::Time;
use identity::audit;
use jiff::tz::TimeZone;
use sales::ids::TicketId;
use sales::orders::ledger::{Account, Kind};
use sales::orders::ride::Ride;
use sales::payments::records::PaymentMethod;
use serde::Deserialize;
use serde_json::json;
use sqlx::AssertSqlSafe;
use tokio::task::spawn_blocking;
use utoipa::IntoParams;
use utoipa_axum::routes;

use super::Seller;
use super::search::{OrderFilter, Selection, time_zone};
use crate::app::{App, Routes};
use crate::reports::amount_cell;

const MAX_TICKETS: usize = 50_000;
const COLUMNS: [&str; 20] = [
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
    "net_online",
    "net_cash",
    "net_terminal",
];
const METHODS: [PaymentMethod; 3] =
    [PaymentMethod::Online, PaymentMethod::Cash, PaymentMethod::Terminal];

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(export_orders))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ExportOptions {
    /// Adds a row for each booking that has money but never got tickets.
    unticketed: Option<bool>,
}

/// Download the tickets of the matching orders as CSV, oldest first
#[utoipa::path(get, path = "/api/v1/operator/orders.csv", security(("token" = ["staff:catalog"])),
    params(OrderFilter, ExportOptions),
    responses((status = 200, content_type = "text/csv", body = String)))]
async fn export_orders(
    State(app): State<App>,
    seller: Seller,
    Query(filter): Query<OrderFilter>,
    Query(options): Query<ExportOptions>,
) -> Result<Csv> {
    let selection = Selection::new(&app, &seller, &filter).await?;
    let mut lines = read(&app.store, &selection, options.unticketed == Some(true)).await?;
    let net = read_net(&app.store, &selection).await?;
    lines.retain(|it| it.state.is_some() || net.get(&it.id).is_some_and(|net| *net != [0; 3]));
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
            let net = net.get(&line.id).copied().unwrap_or_default();
            line.write(&mut csv, ride, net, &app.store, &zone)?;
        }
        Ok(csv)
    };
    spawn_blocking(write).await.map_err(Error::internal)?
}

async fn read(store: &Store, selection: &Selection, unticketed: bool) -> Result<Vec<Line>> {
    // SQLite keeps the order of a CROSS JOIN. Sorting here would read all rows despite the limit.
    // A ride has the labels of all its booking's seats, so only the first ticket brings it.
    let select = format!(
        "SELECT o.reference, b.created_at, u.full_name AS buyer, b.currency, t.seat,
            t.zone, t.passenger, t.state, t.checked_in_at, t.price,
            COALESCE(t.id, b.id || '.1') AS id,
            CASE WHEN t.id IS NULL OR t.id = b.id || '.1' THEN b.ride END AS ride,
            (SELECT name FROM ticket_names WHERE id = t.id) AS name,
            (SELECT event_id FROM shows WHERE id = b.show_id) AS event_id,
            (SELECT method FROM payments WHERE id = b.payment_id) AS method,
            COALESCE((SELECT email FROM order_contacts
                WHERE order_id = o.id AND tenant_id = b.tenant_id), u.email) AS email
        FROM (SELECT * FROM {}) AS b CROSS JOIN orders o CROSS JOIN users u
            LEFT JOIN tickets t ON t.order_id = o.id AND t.booking_id = b.id
        WHERE o.id = COALESCE(b.journey_id, b.id) AND u.id = b.user_id
            AND (t.id IS NOT NULL
                OR {unticketed} AND EXISTS (SELECT 1 FROM ledger_entries WHERE order_id = o.id))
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

/// What each ticket has of the money of each of the [`METHODS`]. A booking's other accounts count
/// for its first ticket, so that the rows add up to what the provider and the counter hold.
async fn read_net(store: &Store, selection: &Selection) -> Result<BTreeMap<TicketId, [i64; 3]>> {
    let select = format!(
        "SELECT e.source, e.target, e.amount, p.method
        FROM (SELECT DISTINCT COALESCE(journey_id, id) AS id, currency
            FROM (SELECT * FROM {}) AS b WHERE payment_id IS NOT NULL) AS o
        CROSS JOIN ledger_entries e CROSS JOIN payments p
        WHERE e.order_id = o.id AND p.id = e.payment_id AND p.currency = o.currency",
        selection.source()
    );
    let entries: Vec<Entry> =
        selection.bind(sql!(AssertSqlSafe(select))).all(&store.reader).await?;
    let mut net = BTreeMap::<TicketId, [i64; 3]>::new();
    for Entry { source, target, amount, method } in entries {
        let Some(column) = METHODS.iter().position(|known| *known == method) else { continue };
        for (Account { booking, kind }, amount) in [(source, -amount), (target, amount)] {
            let number = match kind {
                Kind::Provider => continue,
                Kind::Ticket(number) => number,
                _ => 1,
            };
            net.entry(TicketId { booking, number }).or_default()[column] += amount;
        }
    }
    Ok(net)
}

struct Entry {
    source: Account,
    target: Account,
    amount: i64,
    method: PaymentMethod,
}
row!(Entry: source, target, amount, method);

struct Line {
    id: TicketId,
    reference: String,
    created_at: Time,
    buyer: Sealed,
    email: Option<Sealed>,
    ride: Option<Ride>,
    name: Option<Sealed>,
    seat: Option<String>,
    zone: Option<String>,
    passenger: Option<String>,
    /// `None` for a booking without tickets.
    state: Option<String>,
    checked_in_at: Option<Time>,
    price: Option<i64>,
    currency: String,
    method: String,
    event_id: Option<String>,
}
row!(Line: id, reference, created_at, buyer, email, ride, name, seat, zone, passenger, state,
    checked_in_at, price, currency, method, event_id);

impl Line {
    fn write(
        self,
        csv: &mut Csv,
        ride: &Ride,
        net: [i64; 3],
        store: &Store,
        zone: &TimeZone,
    ) -> Result<()> {
        let (vault, Ride { title, origin, destination, .. }) = (&store.vault, ride);
        let (buyer, name) = (vault.open(&self.buyer)?, vault.open_optional(self.name)?);
        let amount = |minor| amount_cell(minor, &self.currency);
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
            Cell::Text(&self.zone.unwrap_or_default()),
            Cell::Text(&self.passenger.unwrap_or_default()),
            Cell::Text(self.state.as_deref().unwrap_or("no_ticket")),
            time(self.checked_in_at, zone),
            amount(self.price.unwrap_or(0))?,
            Cell::Text(&self.currency),
            Cell::Text(&self.method),
            amount(net[0])?,
            amount(net[1])?,
            amount(net[2])?,
        ]);
        Ok(())
    }
}

fn time<'a>(at: Option<Time>, zone: &TimeZone) -> Cell<'a> {
    let local = at.map(|at| at.timestamp().to_zoned(zone.clone()));
    Cell::Number(local.map(|at| at.strftime("%Y-%m-%d %H:%M").to_string()).unwrap_or_default())
}
