//! The orders of a search as CSV, with one row per ticket.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Cell, Csv, Query};
use base::store::Store;
use base::time::Time;
use identity::audit;
use jiff::tz::TimeZone;
use sales::orders::reads::Selection;
use sales::orders::reads::export::{self, Line};
use sales::orders::ride::Ride;
use serde::Deserialize;
use serde_json::json;
use tokio::task::spawn_blocking;
use utoipa::IntoParams;
use utoipa_axum::routes;

use super::Seller;
use super::search::{OrderFilter, time_zone};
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
#[utoipa::path(get, path = "/api/v1/operator/orders.csv", security(("token" = ["staff:orders"])),
    params(OrderFilter, ExportOptions),
    responses((status = 200, content_type = "text/csv", body = String)))]
async fn export_orders(
    State(app): State<App>,
    seller: Seller,
    Query(filter): Query<OrderFilter>,
    Query(options): Query<ExportOptions>,
) -> Result<Csv> {
    let selection = filter.selection(&app, &seller).await?;
    let mut lines = read(&app.store, &selection, options.unticketed == Some(true)).await?;
    let net = export::net(&app.store, &selection).await?;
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
            write_row(line, &mut csv, ride, net, &app.store, &zone)?;
        }
        Ok(csv)
    };
    spawn_blocking(write).await.map_err(Error::internal)?
}

async fn read(store: &Store, selection: &Selection, unticketed: bool) -> Result<Vec<Line>> {
    let mut lines = export::lines(store, selection, unticketed, MAX_TICKETS + 1).await?;
    if lines.len() > MAX_TICKETS {
        let reason = format!("more than {MAX_TICKETS} tickets match; export fewer days at a time");
        return Err(Error::invalid("from", reason));
    }
    lines.sort_by_key(|line| (line.created_at, line.id));
    Ok(lines)
}

fn write_row(
    line: Line,
    csv: &mut Csv,
    ride: &Ride,
    net: [i64; 3],
    store: &Store,
    zone: &TimeZone,
) -> Result<()> {
    let vault = &store.vault;
    let Ride { title, origin, destination, .. } = ride;
    let buyer = vault.open(&line.buyer)?;
    let name = vault.open_optional(line.name)?;
    let amount = |minor| amount_cell(minor, &line.currency);
    let stop = |name| Cell::Text(if line.event_id.is_none() { name } else { "" });
    csv.row([
        Cell::Text(&line.reference),
        time(Some(line.created_at), zone),
        Cell::Text(&buyer),
        Cell::Text(&vault.open_optional(line.email)?.unwrap_or_default()),
        Cell::Text(title),
        stop(origin.name.as_str()),
        stop(destination.name.as_str()),
        time(origin.time, &origin.zone()),
        Cell::Text(name.as_ref().unwrap_or(&buyer)),
        Cell::Text(&line.seat.map(|seat| ride.seat_labels.text(&seat)).unwrap_or_default()),
        Cell::Text(&line.zone.unwrap_or_default()),
        Cell::Text(&line.passenger.unwrap_or_default()),
        Cell::Text(line.state.as_deref().unwrap_or("no_ticket")),
        time(line.checked_in_at, zone),
        amount(line.price.unwrap_or(0))?,
        Cell::Text(&line.currency),
        Cell::Text(&line.method),
        amount(net[0])?,
        amount(net[1])?,
        amount(net[2])?,
    ]);
    Ok(())
}

fn time<'a>(at: Option<Time>, zone: &TimeZone) -> Cell<'a> {
    let local = at.map(|at| at.timestamp().to_zoned_datetime(zone.clone()));
    Cell::Number(local.map(|at| at.strftime("%Y-%m-%d %H:%M").to_string()).unwrap_or_default())
}
