//! The reports as CSV. Amounts are in major units, so that a spreadsheet can sum them.

use base::error::Result;
use base::http::{Cell, Csv};
use base::money;
use base::store::Store;

use super::breakdown::Breakdown;
use super::load::{self, Load, LoadReport};
use super::periods::Scope;
use super::sales::{SalesFigures, SalesReport};

const SALES_COLUMNS: [&str; 19] = [
    "currency",
    "reservations",
    "converted",
    "conversion",
    "bookings",
    "tickets",
    "cancelled_tickets",
    "sales",
    "cancelled_sales",
    "paid",
    "refunded",
    "revenue",
    "other_returns",
    "exchanges_started",
    "exchanges",
    "tickets_exchanged_in",
    "tickets_exchanged_out",
    "sales_exchanged_in",
    "sales_exchanged_out",
];

pub(super) fn sales(report: &SalesReport) -> Result<Csv> {
    let mut csv = Csv::new("sales.csv", &[&["period"][..], &SALES_COLUMNS].concat());
    for sales in &report.currencies {
        for row in &sales.periods {
            let period = Cell::Number(row.period.period.clone());
            csv.row([period].into_iter().chain(sales_cells(&row.figures, &sales.currency)?));
        }
    }
    Ok(csv)
}

pub(super) async fn breakdown(store: &Store, scope: &Scope, by: Breakdown) -> Result<Csv> {
    let (file, keys): (_, &[&str]) = match by {
        Breakdown::Shows => ("shows.csv", &["id", "name", "starts"]),
        Breakdown::Routes => ("routes.csv", &["id", "name"]),
    };
    let mut csv = Csv::new(file, &[keys, &SALES_COLUMNS].concat());
    for row in by.all(store, scope).await? {
        let starts = Cell::Number(row.starts_at.map(|at| scope.local_time(at)).unwrap_or_default());
        let names = [Cell::Text(row.id.as_deref().unwrap_or("")), Cell::Text(&row.name), starts];
        csv.row(
            names.into_iter().take(keys.len()).chain(sales_cells(&row.figures, &row.currency)?),
        );
    }
    Ok(csv)
}

fn sales_cells<'a>(figures: &SalesFigures, currency: &'a str) -> Result<Vec<Cell<'a>>> {
    let SalesFigures { counts, revenue, conversion } = *figures;
    let mut cells = vec![Cell::Text(currency)];
    cells.extend([counts.reservations, counts.converted].map(number));
    cells.push(fraction(conversion));
    cells.extend([counts.bookings, counts.tickets, counts.cancelled_tickets].map(number));
    for minor in [counts.sales, counts.cancelled_sales, counts.paid, counts.refunded, revenue] {
        cells.push(amount_cell(minor, currency)?);
    }
    cells.push(amount_cell(counts.other_returns, currency)?);
    cells.extend([counts.exchanges_started, counts.exchanges].map(number));
    cells.extend([counts.tickets_exchanged_in, counts.tickets_exchanged_out].map(number));
    for minor in [counts.sales_exchanged_in, counts.sales_exchanged_out] {
        cells.push(amount_cell(minor, currency)?);
    }
    Ok(cells)
}

pub(super) fn load(report: &LoadReport) -> Csv {
    let mut csv = Csv::new("load.csv", &["period", "sold", "capacity", "load_factor"]);
    for row in &report.periods {
        csv.row([Cell::Number(row.period.period.clone())].into_iter().chain(cells(row.load)));
    }
    csv
}

pub(super) async fn legs(store: &Store, scope: &Scope) -> Result<Csv> {
    let columns =
        ["trip_id", "title", "origin", "destination", "departs", "sold", "capacity", "load_factor"];
    let mut csv = Csv::new("legs.csv", &columns);
    load::each_trip(store, scope, |trip| {
        for leg in &trip.legs {
            let names = [&trip.trip_id, &trip.title, &leg.origin, &leg.destination];
            let departs = leg.departs_at.map(|at| scope.local_time(at)).unwrap_or_default();
            let texts = names.into_iter().map(|name| Cell::Text(name));
            csv.row(texts.chain([Cell::Number(departs)]).chain(cells(leg.load)));
        }
    })
    .await?;
    Ok(csv)
}

fn cells<'a>(load: Load) -> [Cell<'a>; 3] {
    [number(load.sold), number(load.capacity), fraction(load.load_factor)]
}

fn number<'a>(value: i64) -> Cell<'a> {
    Cell::Number(value.to_string())
}

fn fraction<'a>(value: Option<f64>) -> Cell<'a> {
    Cell::Number(value.map(|value| format!("{value:.4}")).unwrap_or_default())
}

pub(crate) fn amount_cell<'a>(minor: i64, currency: &str) -> Result<Cell<'a>> {
    let text = money::format(minor.abs(), currency)?;
    let sign = if minor < 0 { "-" } else { "" };
    Ok(Cell::Number(format!("{sign}{}", text.trim_end_matches(currency).trim_end())))
}
