//! `[edge.retention]`

use serde::Deserialize;

use super::sections::section;
use crate::time::Time;

section!(Retention {
    abandoned_orders_days: u32 = 30,
    unsold_shows_days: u32 = 400,
    order_events_days: u32 = 400,
    pdfs_days: u32 = 90,
    deliveries_days: u32 = 90,
    risk_checks_days: u32 = 365,
});

/// Data from before this time has been kept for that many days.
pub fn cutoff(days: u32) -> Time {
    Time(Time::now().0 - i64::from(days) * 86_400_000)
}
