//! The sales report: orders and money by period and currency.

use std::collections::BTreeMap;

use base::error::Result;
use base::store::columns::get;
use base::store::{Row, Store, row, sql};
use base::time::Time;
use serde::Serialize;
use sqlx::any::AnyRow;
use sqlx::{AssertSqlSafe, FromRow};
use utoipa::ToSchema;

use super::periods::{Period, Scope};
use super::{cursor, ratio};

/// The columns of [`Counts`]. PostgreSQL sums integers as NUMERIC.
pub(super) const SUMS: &str = "CAST(SUM(reservations) AS BIGINT) AS reservations,
    CAST(SUM(converted) AS BIGINT) AS converted,
    CAST(SUM(bookings) AS BIGINT) AS bookings,
    CAST(SUM(tickets) AS BIGINT) AS tickets,
    CAST(SUM(sales) AS BIGINT) AS sales,
    CAST(SUM(cancelled_tickets) AS BIGINT) AS cancelled_tickets,
    CAST(SUM(cancelled_sales) AS BIGINT) AS cancelled_sales,
    CAST(SUM(paid) AS BIGINT) AS paid,
    CAST(SUM(refunded) AS BIGINT) AS refunded,
    CAST(SUM(other_returns) AS BIGINT) AS other_returns,
    CAST(SUM(exchanges_started) AS BIGINT) AS exchanges_started,
    CAST(SUM(exchanges) AS BIGINT) AS exchanges,
    CAST(SUM(tickets_exchanged_in) AS BIGINT) AS tickets_exchanged_in,
    CAST(SUM(sales_exchanged_in) AS BIGINT) AS sales_exchanged_in,
    CAST(SUM(tickets_exchanged_out) AS BIGINT) AS tickets_exchanged_out,
    CAST(SUM(sales_exchanged_out) AS BIGINT) AS sales_exchanged_out";

/// The parameters are the tenant, start, end and show of a [`Scope`].
pub(super) const IN_SCOPE: &str = "(SELECT *
    FROM (SELECT * FROM report_sales UNION ALL SELECT * FROM report_past_sales) AS sums
    WHERE tenant_id = $1 AND starts_at >= $2 AND starts_at < $3 AND ($4 IS NULL OR show_id = $4)
    ) AS scoped";

/// Amounts are in minor units.
#[derive(Clone, Copy, Default, Serialize, ToSchema)]
#[schema(as = SalesCounts)]
pub(super) struct Counts {
    pub(super) reservations: i64,
    /// Those of the reservations that were confirmed, at whatever time.
    pub(super) converted: i64,
    /// Confirmed bookings.
    pub(super) bookings: i64,
    pub(super) tickets: i64,
    /// The price of the confirmed bookings.
    pub(super) sales: i64,
    pub(super) cancelled_tickets: i64,
    pub(super) cancelled_sales: i64,
    /// Captured online or in cash, including payments that got no seat.
    pub(super) paid: i64,
    /// Returned for places, also by chargeback. A refund that fails is subtracted again.
    pub(super) refunded: i64,
    /// Goodwill, partial chargebacks and overpayments. Absent if zero.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) other_returns: i64,
    /// Exchanges are not counted as reservations. Each of these six is absent if zero.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) exchanges_started: i64,
    /// The part of `bookings` that replaces other tickets.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) exchanges: i64,
    /// The part of `tickets` that replaces others.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) tickets_exchanged_in: i64,
    /// The part of `sales` that replaces other tickets.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) sales_exchanged_in: i64,
    /// The part of `cancelled_tickets` that was replaced.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) tickets_exchanged_out: i64,
    /// The part of `cancelled_sales` that was replaced.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) sales_exchanged_out: i64,
}
row!(Counts: reservations, converted, bookings, tickets, sales, cancelled_tickets, cancelled_sales,
    paid, refunded, other_returns, exchanges_started, exchanges, tickets_exchanged_in,
    sales_exchanged_in, tickets_exchanged_out, sales_exchanged_out);

fn is_zero(amount: &i64) -> bool {
    *amount == 0
}

impl Counts {
    fn add(&mut self, other: &Self) {
        self.reservations += other.reservations;
        self.converted += other.converted;
        self.bookings += other.bookings;
        self.tickets += other.tickets;
        self.sales += other.sales;
        self.cancelled_tickets += other.cancelled_tickets;
        self.cancelled_sales += other.cancelled_sales;
        self.paid += other.paid;
        self.refunded += other.refunded;
        self.other_returns += other.other_returns;
        self.exchanges_started += other.exchanges_started;
        self.exchanges += other.exchanges;
        self.tickets_exchanged_in += other.tickets_exchanged_in;
        self.sales_exchanged_in += other.sales_exchanged_in;
        self.tickets_exchanged_out += other.tickets_exchanged_out;
        self.sales_exchanged_out += other.sales_exchanged_out;
    }
}

#[derive(Serialize, ToSchema)]
pub(super) struct SalesFigures {
    #[serde(flatten)]
    pub(super) counts: Counts,
    /// Paid less refunded and other returns.
    pub(super) revenue: i64,
    /// Converted over reservations. Null without reservations.
    pub(super) conversion: Option<f64>,
}

impl From<Counts> for SalesFigures {
    fn from(counts: Counts) -> Self {
        let conversion = ratio(counts.converted, counts.reservations);
        Self { counts, revenue: counts.paid - counts.refunded - counts.other_returns, conversion }
    }
}

#[derive(Serialize, ToSchema)]
pub(super) struct SalesReport {
    time_zone: String,
    /// False while some of the organisation's orders are not counted yet.
    up_to_date: bool,
    /// The currencies with any activity in the range.
    pub(super) currencies: Vec<CurrencySales>,
}

#[derive(Serialize, ToSchema)]
pub(super) struct CurrencySales {
    pub(super) currency: String,
    total: SalesFigures,
    /// Every period of the range, in order.
    pub(super) periods: Vec<PeriodSales>,
}

#[derive(Serialize, ToSchema)]
pub(super) struct PeriodSales {
    #[serde(flatten)]
    pub(super) period: Period,
    #[serde(flatten)]
    pub(super) figures: SalesFigures,
}

struct Quarter {
    starts_at: Time,
    currency: String,
    counts: Counts,
}

impl FromRow<'_, AnyRow> for Quarter {
    fn from_row(row: &AnyRow) -> sqlx::Result<Self> {
        let starts_at = get(row, "starts_at")?;
        let currency = get(row, "currency")?;
        Ok(Self { starts_at, currency, counts: Counts::from_row(row)? })
    }
}

impl Row for Quarter {}

pub(super) async fn report(store: &Store, scope: &Scope) -> Result<SalesReport> {
    // Read first: what is counted afterwards only makes the figures newer.
    let pending =
        format!("SELECT * FROM {} WHERE tenant_id = $1 LIMIT 1", cursor::UNCOUNTED_EVENTS);
    let pending = sql!(AssertSqlSafe(pending), scope.tenant);
    let up_to_date = pending.optional::<(String,)>(&store.reader).await?.is_none();
    let mut by_currency = BTreeMap::new();
    for quarter in quarters(store, scope).await? {
        let empty = || vec![Counts::default(); scope.periods.len()];
        if let Some(index) = scope.index_of(quarter.starts_at) {
            by_currency.entry(quarter.currency).or_insert_with(empty)[index].add(&quarter.counts);
        }
    }
    let currencies = Vec::from_iter(by_currency.into_iter().map(|(currency, counts)| {
        let mut total = Counts::default();
        counts.iter().for_each(|counts| total.add(counts));
        let periods = scope.periods.iter().cloned().zip(counts);
        let periods =
            periods.map(|(period, counts)| PeriodSales { period, figures: counts.into() });
        CurrencySales { currency, total: total.into(), periods: periods.collect() }
    }));
    Ok(SalesReport { time_zone: scope.time_zone_name(), up_to_date, currencies })
}

async fn quarters(store: &Store, scope: &Scope) -> Result<Vec<Quarter>> {
    let select = AssertSqlSafe(format!(
        "SELECT starts_at, currency, {SUMS} FROM {IN_SCOPE} GROUP BY starts_at, currency"
    ));
    sql!(select, scope.tenant, scope.start, scope.end, scope.show_id).all(&store.reader).await
}
