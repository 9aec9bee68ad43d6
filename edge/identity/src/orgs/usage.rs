//! Metered usage, counted by calendar month in UTC.

use base::error::Result;
use base::store::{Step, Store, Transaction, Write, Writes, counters, fields, row, sql, text_enum};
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

static ADD: Write = Write::new(
    Step::Counter,
    "usage_counters",
    "INSERT INTO usage_counters (tenant_id, month, meter, process, amount)
    SELECT tenant_id, month, meter, process, SUM(amount) FROM {rows}
    GROUP BY 1, 2, 3, 4 ORDER BY 1, 2, 3 ON CONFLICT (tenant_id, month, meter, process)
    DO UPDATE SET amount = usage_counters.amount + excluded.amount",
);

/// Counts in the transaction of the metered change, so that a retry cannot count twice.
pub async fn add(tx: &mut Transaction, tenant: &str, meter: Meter, amount: u32) -> Result<()> {
    let mut writes = Writes::default();
    add_to(&mut writes, tenant, meter, amount);
    writes.run(tx).await
}

pub fn add_to(writes: &mut Writes, tenant: &str, meter: Meter, amount: u32) {
    if tenant != PLATFORM && amount > 0 {
        let month = Time::now().timestamp().strftime("%Y-%m").to_string();
        let row = fields!(
            tenant_id = tenant,
            month = month,
            meter = meter,
            amount = amount,
            process = *counters::PROCESS
        );
        writes.add(&ADD, row);
    }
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
