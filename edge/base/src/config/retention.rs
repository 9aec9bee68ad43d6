//! `[edge.retention]`

use serde::Deserialize;

use super::sections::section;

section!(Retention { deliveries_days: u32 = 90, risk_checks_days: u32 = 365 });
