//! Metered usage, counted by calendar month in UTC.

use serde::{Deserialize, Serialize};

use super::PLATFORM;
use crate::error::Result;
use crate::store::{Transaction, sql, text_enum};
use crate::time::Time;

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Meter {
    TripsPublished,
    TicketsSold,
    CheckIns,
}
text_enum!(Meter);

/// Counts in the transaction of the metered change, so that a retry cannot count twice.
pub(crate) async fn add(
    tx: &mut Transaction,
    tenant: &str,
    meter: Meter,
    amount: u32,
) -> Result<()> {
    if tenant == PLATFORM || amount == 0 {
        return Ok(());
    }
    let upsert = "INSERT INTO usage_counters (tenant_id, month, meter, amount)
        VALUES ($1, $2, $3, $4) ON CONFLICT (tenant_id, month, meter)
        DO UPDATE SET amount = usage_counters.amount + $4";
    let month = Time::now().timestamp().strftime("%Y-%m").to_string();
    sql!(upsert, tenant, month, meter, amount).execute(&mut **tx).await.map(drop)
}
