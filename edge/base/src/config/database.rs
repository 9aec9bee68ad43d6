//! `[edge.database]`

use std::num::NonZeroU32;
use std::time::Duration;

use mutants::ProcessMutant;
use serde::Deserialize;

use super::sections::{positive, section};
use crate::error::{Error, Result};

const MIN_CONNECTIONS: u32 = 4;
const DAY_MS: u32 = 86_400_000;

section!(Database {
    // Connections to PostgreSQL per process, at least 4. A quarter is kept for reads, checkouts and
    // arrivals in waiting rooms.
    max_connections: u32 = 16,
    // The deadline of one statement, including `BEGIN`, `COMMIT` and `ROLLBACK`.
    timeout_ms: NonZeroU32 = positive::<10_000>(),
    // The deadline for migrations, the wait for their lock, the hourly purge and key rotation.
    maintenance_timeout_ms: NonZeroU32 = positive::<3_600_000>(),
});

/// The limits that follow from the settings.
#[derive(Clone, Copy)]
pub struct Timeouts {
    /// For the reply to one statement. After it, the connection counts as lost.
    pub reply: Duration,
    /// PostgreSQL's own limit. It is shorter, so that a slow statement keeps its connection.
    pub statement: Duration,
    /// Longer than `idle_transaction`, so that a waiter outlasts a frozen process.
    pub lock: Duration,
    /// The lock timeout of a transaction that many requests wait for.
    pub priority_lock: Duration,
    pub idle_transaction: Duration,
    pub acquire: Duration,
    pub ping: Duration,
    /// After this, a background loop counts as stalled.
    pub stall: Duration,
    pub maintenance: Duration,
}

impl Database {
    pub(super) fn check(&self) -> Result<()> {
        if self.max_connections < MIN_CONNECTIONS {
            let reason = format!("must be at least {MIN_CONNECTIONS}");
            return Err(Error::invalid("edge.database.max_connections", reason));
        }
        for (key, value) in [
            ("edge.database.timeout_ms", self.timeout_ms),
            ("edge.database.maintenance_timeout_ms", self.maintenance_timeout_ms),
        ] {
            if !(100..=DAY_MS).contains(&value.get()) {
                return Err(Error::invalid(key, format!("must be between 100 and {DAY_MS}")));
            }
        }
        Ok(())
    }

    pub fn timeouts(&self) -> Timeouts {
        let is_unlimited = ProcessMutant::SharesAnOrderLock.is_planted();
        let reply_ms = if is_unlimited { DAY_MS } else { self.timeout_ms.get() };
        let percent = |share: u64| Duration::from_millis(u64::from(reply_ms) * share / 100);
        Timeouts {
            reply: percent(100),
            statement: percent(90),
            lock: percent(60),
            priority_lock: percent(1),
            idle_transaction: percent(40),
            acquire: percent(50),
            ping: percent(10),
            stall: percent(50),
            maintenance: Duration::from_millis(self.maintenance_timeout_ms.get().into()),
        }
    }
}
