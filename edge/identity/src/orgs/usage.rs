//! Metered usage, counted by calendar month in UTC.

use base::error::Result;
use base::store::{Store, Transaction, counters, row, sql, text_enum};
use base::tenant::PLATFORM;
use base::time::Time;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Meter {
    TripsPublished,
    TicketsSold,
    CheckIns,
}
text_enum!(Meter);

/// Counts in the transaction of the metered change, so that a retry cannot count twice.
#[base::boxed]
pub async fn add(tx: &mut Transaction, tenant: &str, meter: Meter, amount: u32) -> Result<()> {
    if tenant == PLATFORM || amount == 0 {
        return Ok(());
    }
    let upsert = "INSERT INTO usage_counters (tenant_id, month, meter, amount, process)
        VALUES ($1, $2, $3, $4, $5) ON CONFLICT (tenant_id, month, meter, process)
        DO UPDATE SET amount = usage_counters.amount + $4";
    let month = Time::now().timestamp().strftime("%Y-%m").to_string();
    sql!(upsert, tenant, month, meter, amount, *counters::PROCESS)
        .execute(&mut **tx)
        .await
        .map(drop)
}

#[derive(Serialize, ToSchema)]
pub(super) struct MonthlyUsage {
    /// In UTC.
    #[schema(example = "2027-01")]
    month: String,
    trips_published: i64,
    /// Including tickets that were refunded later.
    tickets_sold: i64,
    check_ins: i64,
}
row!(MonthlyUsage: month, trips_published, tickets_sold, check_ins);

pub(super) async fn by_month(store: &Store, org: &str) -> Result<Vec<MonthlyUsage>> {
    let select = "SELECT month,
            MAX(CASE WHEN meter = 'trips_published' THEN amount ELSE 0 END) AS trips_published,
            MAX(CASE WHEN meter = 'tickets_sold' THEN amount ELSE 0 END) AS tickets_sold,
            MAX(CASE WHEN meter = 'check_ins' THEN amount ELSE 0 END) AS check_ins
        FROM (SELECT month, meter, CAST(SUM(amount) AS BIGINT) AS amount FROM usage_counters
            WHERE tenant_id = $1 GROUP BY month, meter) AS sums
        GROUP BY month ORDER BY month DESC LIMIT 24";
    sql!(select, org).all(&store.reader).await
}
