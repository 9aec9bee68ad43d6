//! `[edge.retention]`

use serde::Deserialize;

use super::sections::section;
use crate::time::Time;

section!(Retention {
    // Orders without a captured payment, from the end of the hold. At least one day applies.
    abandoned_orders_days: u32 = 30,
    // Shows without orders whose trip was archived or deleted, from the last departure.
    unsold_shows_days: u32 = 400,
    // Order events that the reports have counted and every order sink has delivered.
    order_events_days: u32 = 400,
    // Stored PDF tickets, from the end of the payment window. A later download renders the file.
    pdfs_days: u32 = 90,
    // The log of e-mails, SMS and push messages.
    deliveries_days: u32 = 90,
    // Fraud checks that are decided.
    risk_checks_days: u32 = 365,
});

/// Data from before this time has been kept for that many days.
pub fn cutoff(days: u32) -> Time {
    Time(Time::now().0 - i64::from(days) * 86_400_000)
}
